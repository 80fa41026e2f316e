//! Measures how long planning takes and how that grows with the cluster: bricklayer plans again after every round of
//! steps, so planning must be fast.
//!
//! Objects are nodes, volumes, bricks and mounts. The nodes' answers have the same text as the output of the real
//! programs, so parsing is part of the measurement; fetching them is not. `cargo bench` prints the times. Each run also
//! asserts that the plan for a cluster that matches its spec is empty, and that the plan for an empty cluster has more
//! steps than objects.

mod fake_command_output;
mod spec_gen;

use std::hint::black_box;

use bricklayer::desired::Spec;
use bricklayer::desired::check_all;
use bricklayer::model::{Allow, Facts, Intent};
use bricklayer::observed::PlanContext;
use bricklayer::report::status;
use bricklayer::{plan, spec};
use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use fake_command_output::{Nodes, facts};
use spec_gen::Shape;

/// The benchmarked cluster sizes, from a test cluster to a large site.
const SIZES: [Shape; 3] =
    [Shape::many_volumes(10, 2), Shape::many_volumes(1_000, 20), Shape::many_volumes(10_000, 100)];
/// A benchmark cluster with very many nodes. It is expensive to plan, because every node reports all others as peers.
const MANY_NODES: Shape = Shape::many_volumes(10_000, 500);
/// A benchmark cluster in which most objects are bricks of one volume.
const ONE_VOLUME: Shape = Shape::one_volume(10_000, 100);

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

fn planning(c: &mut Criterion) {
    let named = SIZES.map(|shape| (shape.objects().to_string(), shape));
    let unusual = [("10000, 500 nodes".to_owned(), MANY_NODES), ("10000, one volume".to_owned(), ONE_VOLUME)];
    for (group, nodes) in [("plan without changes", Nodes::Converged), ("plan for empty nodes", Nodes::Empty)] {
        let mut group = c.benchmark_group(group);
        group.sample_size(10);
        for (name, shape) in named.iter().chain(&unusual) {
            let (spec, facts) = spec_and_facts(*shape, nodes);
            group.throughput(Throughput::Elements(shape.objects() as u64));
            group.bench_function(BenchmarkId::from_parameter(name), |b| {
                b.iter(|| plan::draft(black_box(&spec), black_box(&facts), &intent()));
            });
        }
        group.finish();
    }
}

fn first_queries(c: &mut Criterion) {
    let mut group = c.benchmark_group("first queries");
    group.sample_size(10);
    for shape in SIZES {
        let spec = shape.spec();
        group.bench_function(BenchmarkId::from_parameter(shape.objects()), |b| {
            b.iter(|| plan::draft(black_box(&spec), &Facts::default(), &intent()));
        });
    }
    group.finish();
}

fn status_report(c: &mut Criterion) {
    let mut group = c.benchmark_group("status");
    group.sample_size(10);
    for shape in SIZES {
        let (spec, facts) = spec_and_facts(shape, Nodes::Converged);
        group.bench_function(BenchmarkId::from_parameter(shape.objects()), |b| {
            b.iter(|| status(&PlanContext::new(black_box(&spec), black_box(&facts), &Intent::default())));
        });
    }
    group.finish();
}

fn spec_loading(c: &mut Criterion) {
    let mut group = c.benchmark_group("spec");
    group.sample_size(10);
    for shape in SIZES {
        let text = shape.yaml();
        let bytes = text.len() as u64;
        group.throughput(Throughput::Bytes(bytes));
        group.bench_function(BenchmarkId::new("load", shape.objects()), |b| {
            b.iter(|| spec::from_bytes("bench.yaml", black_box(&text).clone().into_bytes()));
        });
        let spec = shape.spec();
        group.bench_function(BenchmarkId::new("check", shape.objects()), |b| b.iter(|| check_all(black_box(&spec))));
    }
    group.finish();
}

criterion_group!(benches, planning, first_queries, status_report, spec_loading);
criterion_main!(benches);
