//! Tests the derivation. The questions in `recorded/` are from `node/tests/test_notify_situations.py`.

#![cfg(test)]

use std::path::Path;
use std::{env, fs};

use situation::{Activity, Fault, Impact, NodeFault, Picture, Problem, Situation, Workload, derive};

fn of(activities: [Activity; 2], problems: impl IntoIterator<Item = Problem>) -> Situation {
    let workload = |(name, activity): (&str, _)| Workload { name: name.into(), activity, volumes: vec![name.into()] };
    let workloads = ["db", "files"].into_iter().zip(activities).map(workload).collect();
    derive(&Picture { workloads, problems: problems.into_iter().collect(), ..Picture::default() })
}

fn running() -> [Activity; 2] {
    ["b", "b"].map(|node| Activity::Running(Some(node.into())))
}

fn found(fault: Fault) -> Problem {
    fault.because("a detail".into())
}

/// One fault of each kind.
fn all_faults() -> Vec<Fault> {
    use NodeFault::{Awaited, Drained, Fenced, Lost, Outside, Replaced, Silent, Unfenced};
    let fields = r#""node": "a", "service": "db", "volume": "db", "backup": "n", "reason": "r", "cause": "c",
                    "command": "x", "error": "e", "path": "/p", "free": 0, "host": "h""#;
    let kinds = "notSetUp removed stopped noQuorum noWitness noManager failed crashed unresponsive outage waiting moved \
                 unwritable storageFull diskFull diskFailing brickDown stale resync backupFails backupSymptom drift symptom";
    let parse = |kind| serde_json::from_str(&format!(r#"{{"kind": "{kind}", {fields}}}"#)).unwrap();
    let mut all: Vec<Fault> = kinds.split(' ').map(parse).collect();
    assert!(!all.contains(&Fault::Other));
    assert_eq!(parse("ofALaterRelease"), Fault::Other);
    all.extend([Replaced, Awaited, Unfenced, Drained, Lost, Outside, Fenced, Silent].map(|it| Fault::node(&"a", it)));
    all.push(Fault::Symptom { node: None });
    all
}

#[test]
fn the_notifier_gets_the_recorded_answers() {
    let files = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recorded")).unwrap();
    let files = files.map(|it| it.unwrap().path().display().to_string());
    let names: Vec<_> = files.filter_map(|it| Some(it.strip_suffix(".question.json")?.to_owned())).collect();
    assert!(!names.is_empty());
    for name in names {
        let picture = serde_json::from_slice(&fs::read(format!("{name}.question.json")).unwrap()).unwrap();
        let (answer, file) = (serde_json::to_string_pretty(&derive(&picture)).unwrap() + "\n", name + ".answer.json");
        if env::var_os("RENEW_DOCS").is_some() {
            fs::write(&file, &answer).unwrap();
        }
        assert_eq!(answer, fs::read_to_string(&file).unwrap(), "renew {file} with RENEW_DOCS=1");
    }
}

#[test]
fn any_three_faults_have_a_cause_and_hide_no_plain_sentence() {
    let all = all_faults();
    for one in &all {
        for two in &all {
            for three in &all {
                let problems = [one, two, three].map(|it| found(it.clone()));
                let situation = of(running(), problems.into_iter().chain(["plain".to_owned().into()]));
                let mut shown = situation.cause.iter().chain(&situation.other_problems);
                assert!(shown.any(|it| it == "plain") && situation.severity != Impact::Healthy, "{situation:?}");
            }
        }
    }
}

#[test]
fn a_lost_node_hides_its_consequences_but_not_a_fault_of_the_other_node() {
    let brick = |node: &str| Fault::BrickDown { node: node.into(), volume: "files".into() };
    let (silent, lost) = (Fault::node(&"a", NodeFault::Silent), Fault::node(&"a", NodeFault::Lost));
    let faults = [Fault::Stale { volume: "db".into() }, silent, Fault::symptom_of(&"a"), brick("a"), lost, brick("b")];
    let Situation { severity, effect, cause, other_problems, .. } = of(running(), faults.map(found));
    assert_eq!((severity, effect.as_str()), (Impact::AtRisk, "db and files are running on b"));
    assert_eq!(cause.unwrap(), "a is off or disconnected");
    assert!(matches!(&other_problems[..], [only] if only.starts_with("a copy of the data of files is offline on b;")));
}

#[test]
fn the_cause_of_an_outage_comes_before_a_lost_node() {
    let failed = Fault::Failed { service: "db".into(), reason: "no such file".into() };
    let [_, files] = running();
    let situation = of([Activity::Down, files], [Fault::node(&"a", NodeFault::Lost), failed].map(found));
    assert_eq!((situation.severity, situation.effect.as_str()), (Impact::Down, "db is down; files is running on b"));
    assert_eq!(situation.action.unwrap().command.unwrap().line, "bricklayer service enable db");
    assert_eq!(situation.other_problems, ["a is off or disconnected; check the power and the network of a"]);
}

#[test]
fn what_could_not_be_checked_is_neither_a_risk_nor_healthy() {
    let silent = |node| Problem { is_doubt: true, ..found(Fault::node(&node, NodeFault::Silent)) };
    assert_eq!(of(running(), [silent("a")]).severity, Impact::Unknown);
    let situation = of([Activity::Unknown, Activity::Unknown], ["a", "b"].map(silent));
    assert_eq!(situation.effect, "it is not known whether db and files are running");
    assert_eq!((situation.severity, situation.cause.unwrap().as_str()), (Impact::Unknown, "a and b do not answer"));
}

#[test]
fn a_stopped_service_is_neither_down_nor_healthy() {
    let [_, files] = running();
    let situation = of([Activity::Stopped, files], []);
    assert_eq!((situation.severity, situation.cause), (Impact::Stopped, None));
    assert_eq!(of(running(), []).severity, Impact::Healthy);
}

#[test]
fn a_path_stays_one_word_of_its_command() {
    let full = Fault::DiskFull { node: "a".into(), path: "/ann's disk".into(), free: 0 };
    let command = of(running(), [found(full)]).action.unwrap().command.unwrap();
    assert_eq!(
        (command.line.as_str(), command.node),
        (r"du -hxd 3 '/ann'\''s disk' | sort -h | tail", Some("a".into()))
    );
}
