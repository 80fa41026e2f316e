//! Damaged output of programs on the nodes. One faulty node must not crash a `watch` that handles many clusters.

use std::sync::LazyLock;

use jiff::Timestamp;

use super::mutator::mutate;
use super::samples;
use crate::desired::Spec;
use crate::model::{Answer, Command, Facts, Intent, NodeName, Output, Query, Stdin};
use crate::observed::PlanContext;
use crate::simulation::harness;
use crate::simulation::seeds::{Rng, check_seeds};
use crate::simulation::{cluster_gen, quickstart_spec};
use crate::tools::{corosync, gluster, logs, mount, pacemaker, recorded_output, systemd};
use crate::transport::simulated::Simulated;
use crate::view::{self, TextStyle, plan_text};
use crate::{plan, report};

/// Parses an output, and returns whether it was valid.
type Parser = fn(&Output) -> bool;

fn accepts<T>(query: &Query<T>, output: &Output) -> bool {
    (query.read)(output).is_ok()
}

/// Parsers with a part of the names of their recordings.
const PARSERS: [(&str, Parser); 15] = [
    ("pool-list", |output| accepts(&gluster::pool(), output)),
    ("volume-info", |output| accepts(&gluster::volumes(), output)),
    ("volume-heal", |output| accepts(&gluster::heal("vol"), output)),
    ("rebalance", |output| accepts(&gluster::transfer::rebalance_status("vol"), output)),
    ("cmapctl", |output| accepts(&corosync::cmap(), output)),
    ("qdevice-tool", |output| accepts(&corosync::device(), output)),
    ("certutil", |output| accepts(&corosync::certificate(), output)),
    ("cibadmin-Q", |output| accepts(&pacemaker::cib(), output)),
    ("crm_mon", |output| accepts(&pacemaker::state(), output)),
    ("crm_verify-xml", |output| accepts(&pacemaker::dry_run(""), output)),
    ("metadata-", |output| accepts(&pacemaker::ocf_metadata("a:b"), output)),
    ("systemctl-show", |output| accepts(&systemd::units([]), output)),
    ("findmnt", |output| accepts(&mount::gluster_mounts(), output)),
    ("95-history", |output| accepts(&logs::node_history(), output)),
    ("rgmanager", |output| accepts(&crate::tools::rgmanager::clustat::state(), output)),
];

/// For each of the [`PARSERS`], the recordings of its real program.
static RECORDINGS: LazyLock<[Vec<Output>; 15]> = LazyLock::new(|| {
    let all = samples("tests/samples", "txt");
    PARSERS.map(|(part, _)| {
        let names = all.iter().filter_map(|path| path.to_str()?.rsplit("tests/samples/").next());
        let outputs: Vec<Output> = names
            .filter(|name| name.contains(part) && !name.contains("over-time"))
            .map(recorded_output::read)
            .collect();
        assert!(!outputs.is_empty(), "no recording has `{part}` in its name");
        outputs
    })
});

fn damaged(rng: &mut Rng, output: &Output) -> Output {
    Output {
        status: if rng.chance(5) { *rng.pick(&[0, 1, 2, 127]) } else { output.status },
        stdout: mutate(rng, &output.stdout),
        stderr: if rng.chance(20) { mutate(rng, &output.stderr) } else { output.stderr.clone() },
    }
}

#[test]
fn no_damaged_recording_makes_its_parser_panic() {
    check_seeds(20, &[], "no_damaged_recording_makes_its_parser_panic", |seed| {
        let rng = &mut Rng::new(seed);
        for ((_, parse), recordings) in PARSERS.iter().zip(&*RECORDINGS) {
            let recording = rng.pick(recordings);
            parse(&damaged(rng, recording));
        }
        Ok(())
    });
}

/// The answers of all nodes of a cluster.
type Answers = Vec<(NodeName, Command, Output)>;

/// The spec of the quickstart, with the answers of its cluster before and after `apply`.
static CLUSTER: LazyLock<(Spec, [Answers; 2])> = LazyLock::new(|| {
    let spec = quickstart_spec();
    let sim = Simulated::new(cluster_gen::blank([&spec]));
    let blank = answers(&spec, &sim);
    _ = harness::run(&sim, &spec, None).expect("bricklayer does not crash");
    let deployed = answers(&spec, &sim);
    (spec, [blank, deployed])
});

/// Runs all queries of a plan, a status and a history.
fn answers(spec: &Spec, sim: &Simulated) -> Answers {
    let (mut facts, mut answers) = (Facts::default(), Answers::new());
    loop {
        let (_, mut queries) = plan::draft(spec, &facts, &Intent::default());
        if answers.is_empty() {
            for commands in queries.values_mut() {
                commands.insert(logs::node_history().command);
            }
        } else if queries.is_empty() {
            return answers;
        }
        for (node, commands) in queries {
            for command in commands {
                let args: Vec<&str> = command.args.iter().map(String::as_str).collect();
                let stdin = if let Stdin::Text(text) = &command.stdin { text.as_str() } else { "" };
                let ran = sim.by_hand_with(&(&node).into(), command.program.name(), &args, stdin);
                let output = Output { status: ran.status, stdout: ran.stdout, stderr: ran.stderr };
                facts.record(&node, command.clone(), Answer::new(Ok(output.clone()), Timestamp::UNIX_EPOCH));
                answers.push((node.clone(), command, output));
            }
        }
    }
}

/// This also reaches the parsers of bricklayer's own scripts, and the code that calculates with the parsed values.
#[test]
fn no_damaged_answer_makes_a_plan_or_a_status_panic() {
    check_seeds(20, &[], "no_damaged_answer_makes_a_plan_or_a_status_panic", |seed| {
        let (rng, (spec, clusters)) = (&mut Rng::new(seed), &*CLUSTER);
        let answers = &clusters[usize::from(rng.chance(80))];
        let mut facts = Facts::default();
        for (node, command, output) in answers {
            let output = if rng.chance(8) { damaged(rng, output) } else { output.clone() };
            facts.record(node, command.clone(), Answer::new(Ok(output), Timestamp::UNIX_EPOCH));
        }
        let intent = Intent::default();
        _ = plan_text::plan(&plan::draft(spec, &facts, &intent).0, &plan_text::Caption::default(), TextStyle::plain());
        let cx = PlanContext::new(spec, &facts, &intent);
        _ = (view::status::status(&report::status(&cx), None, TextStyle::plain()), report::history(&cx));
        Ok(())
    });
}
