//! Measures how long planning takes and how that grows with the cluster: bricklayer plans again after every round of
//! steps, so planning must be fast.
//!
//! Objects are nodes, volumes, bricks and mounts. The nodes' answers have the same text as the output of the real
//! programs, so parsing is part of the measurement; fetching them is not. `cargo bench` prints the times. Each run also
//! asserts that the plan for a cluster that matches its spec is empty, and that the plan for an empty cluster has more
//! steps than objects.

mod answers;
mod spec_gen;

use std::hint::black_box;

use answers::{Nodes, facts};
use bricklayer::desired::Spec;
use bricklayer::desired::check_all;
use bricklayer::model::{Allow, Facts, Intent};
use bricklayer::observed::PlanContext;
use bricklayer::report::status;
use bricklayer::{plan, spec};
use divan::Bencher;
use divan::counter::BytesCount;
use spec_gen::Shape;

/// The benchmarked cluster sizes, from a test cluster to a large site.
const SIZES: [Shape; 3] =
    [Shape::many_volumes(10, 2), Shape::many_volumes(1_000, 20), Shape::many_volumes(10_000, 100)];
/// A benchmark cluster with very many nodes. It is expensive to plan, because every node reports all others as peers.
const MANY_NODES: Shape = Shape::many_volumes(10_000, 500);
/// A benchmark cluster in which most objects are bricks of one volume.
const ONE_VOLUME: Shape = Shape::one_volume(10_000, 100);
const ALL_SHAPES: [Shape; 5] = [SIZES[0], SIZES[1], SIZES[2], MANY_NODES, ONE_VOLUME];

fn intent() -> Intent {
    Intent { allow: Allow::all(), ..Intent::default() }
}

/// Generates a cluster's spec and its nodes' answers, and checks the resulting plan.
fn spec_and_facts(shape: Shape, nodes: Nodes) -> (Spec, Facts) {
    let spec = shape.spec();
    let facts = facts(&spec, nodes);
    let plan = plan::plan(&spec, &facts, &intent());
    match nodes {
        Nodes::Converged => assert!(plan.is_empty() && plan.findings.is_empty(), "{:#?}", plan.steps.first()),
        Nodes::Empty => {
            assert!(plan.steps.len() > shape.objects() && plan.blocked().count() == 0, "{}", plan.steps.len());
        }
    }
    (spec, facts)
}

fn planning(bencher: Bencher, shape: Shape, nodes: Nodes) {
    let (spec, facts) = spec_and_facts(shape, nodes);
    bencher.counter(shape.objects()).bench_local(|| plan::draft(black_box(&spec), black_box(&facts), &intent()));
}

#[divan::bench(args = ALL_SHAPES, sample_count = 10)]
fn plan_without_changes(bencher: Bencher, shape: Shape) {
    planning(bencher, shape, Nodes::Converged);
}

#[divan::bench(args = ALL_SHAPES, sample_count = 10)]
fn plan_for_empty_nodes(bencher: Bencher, shape: Shape) {
    planning(bencher, shape, Nodes::Empty);
}

#[divan::bench(args = SIZES, sample_count = 10)]
fn first_queries(bencher: Bencher, shape: Shape) {
    let spec = shape.spec();
    bencher.bench_local(|| plan::draft(black_box(&spec), &Facts::default(), &intent()));
}

#[divan::bench(args = SIZES, sample_count = 10)]
fn status_report(bencher: Bencher, shape: Shape) {
    let (spec, facts) = spec_and_facts(shape, Nodes::Converged);
    bencher.bench_local(|| status(&PlanContext::new(black_box(&spec), black_box(&facts), &Intent::default())));
}

#[divan::bench(args = SIZES, sample_count = 10)]
fn load_spec(bencher: Bencher, shape: Shape) {
    let text = shape.yaml();
    let bencher = bencher.counter(BytesCount::of_str(&text));
    bencher.bench_local(|| spec::from_bytes("bench.yaml", black_box(&text).clone().into_bytes()));
}

#[divan::bench(args = SIZES, sample_count = 10)]
fn check_spec(bencher: Bencher, shape: Shape) {
    let spec = shape.spec();
    bencher.counter(BytesCount::of_str(&shape.yaml())).bench_local(|| check_all(black_box(&spec)));
}

fn main() {
    divan::main();
}
