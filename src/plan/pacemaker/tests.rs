//! Tests how the Pacemaker planner splits its changes into CIB transactions, using fake nodes.

use jiff::Timestamp;

use super::*;
use crate::model::{Answer, Command, Condition, Facts, Intent, Output, Stdin, SubjectKind, SubjectState, Work};
use crate::tools::recorded_output;

const ABSENT: &str = "absent\t-\t-\tno";
const THERE: &str = "present\t15\t7711868116490944626\tno";
const FOREIGN: &str = "foreign\t-\t-\tno";

/// Two fake nodes that answer the Pacemaker planner's queries.
struct FakeNodes {
    /// What the bricks have at the path of the data directory.
    bricks: &'static str,
    /// The CIB configuration that the fake nodes report. `None` if Pacemaker runs on neither.
    configuration: Option<String>,
    /// The recorded output of `crm_mon` if Pacemaker runs.
    status: &'static str,
}

impl FakeNodes {
    fn new(bricks: &'static str, configuration: Option<String>) -> Self {
        Self { bricks, configuration, status: "74-empty/crm_mon.txt" }
    }

    fn answer(&self, command: &Command) -> Output {
        let say = |status: i32, stdout: String, stderr: &str| Output { status, stdout, stderr: stderr.to_owned() };
        let args: Vec<&str> = command.args.iter().map(String::as_str).collect();
        match (command.program.name(), &self.configuration) {
            ("query-node", _) => {
                let head =
                    "os\tdebian 12\nfamily\tdebian\nhostname\tx\nclock\t1\nuptime\t1\nmemory\t1\nhold\tno\n".to_owned();
                let line = |package: &&str| format!("package\t{package}\t-\n");
                say(0, args.iter().map(line).fold(head, |text, line| text + &line), "")
            }
            ("query-database", _) => {
                let line = |path: &&str| format!("{path}\t{}\n", self.bricks);
                say(0, args.iter().map(line).fold(String::new(), |text, line| text + &line), "")
            }
            ("cat", _) => say(1, String::new(), "cat: x: No such file or directory"),
            ("cibadmin", Some(configuration)) => {
                let cib = "<cib epoch=\"7\" admin_epoch=\"0\" have-quorum=\"1\">".to_owned();
                say(0, cib + configuration + "</cib>", "")
            }
            ("crm_mon", Some(_)) => recorded_output::read(self.status),
            ("cibadmin" | "crm_mon", None) => recorded_output::read("71-configured-off/cibadmin-Q.txt"),
            ("check-cib", _) => say(0, "0\t7\t0\t0\n--\n<pacemaker-result/>\n".to_owned(), ""),
            _ => say(1, String::new(), "nobody knows"),
        }
    }

    /// Runs the Pacemaker planner until all its queries are answered. Also returns the number of dry runs.
    fn assess(&self) -> (Assessment, usize) {
        let text = include_bytes!("../../../specs/postgres-ha-tuned.yaml").to_vec();
        let spec = crate::spec::from_bytes("postgres-ha-tuned.yaml", text).spec.unwrap();
        let (mut facts, intent, mut simulated) = (Facts::default(), Intent::default(), 0);
        loop {
            let cx = PlanContext::new(&spec, &facts, &intent);
            let mut found = Assessment::default();
            PacemakerPlanner.assess(&cx, &mut found);
            let queries = cx.into_queries();
            if queries.is_empty() {
                return (found, simulated);
            }
            for (node, commands) in queries {
                for command in commands {
                    simulated += usize::from(command.program.name() == "check-cib");
                    let outcome = Ok(self.answer(&command));
                    facts.record(&node, command, Answer::new(outcome, Timestamp::UNIX_EPOCH));
                }
            }
        }
    }

    /// The planned steps that change the CIB, in order.
    fn transactions(&self) -> Vec<Step> {
        let (found, simulated) = self.assess();
        assert_eq!(simulated, usize::from(self.configuration.is_some()), "only the next transaction is simulated");
        found.steps.into_iter().filter(|step| step.subject.kind == SubjectKind::Cib).collect()
    }
}

/// The XML configuration that a step writes to the CIB, and the CIB epoch that the step expects.
fn pushed(step: &Step) -> (&str, &str) {
    let Work::Run(run) = &step.work else { panic!("{step:?}") };
    let Stdin::Text(text) = &run.command.stdin else { panic!("{step:?}") };
    (text, &run.command.args[1])
}

fn ids(transactions: &[Step]) -> Vec<&str> {
    transactions.iter().map(|step| step.id.0.as_str()).collect()
}

fn service() -> ServiceName {
    ServiceName::new("service01").unwrap()
}

/// Whether a CIB update waits until the test service's database or its configuration files exist.
fn waits_for_database(step: &Step) -> bool {
    let is_of_database = |need: &Condition| {
        *need == conditions::database_made(&service()) || need.subject.name.starts_with("/etc/bricklayer/postgresql")
    };
    step.requires.iter().any(is_of_database)
}

const FIRST: &str = "cib/cluster01-tuned/first/configure";
const LAST: &str = "cib/cluster01-tuned/configure";
const EMPTY: &str = "<configuration><crm_config/><nodes/><resources/><constraints/></configuration>";
const GROUP: &str = "<group id=\"service01\"";

#[test]
fn objects_without_a_database_do_not_wait_for_one() {
    for configuration in [None, Some(EMPTY.to_owned())] {
        let runs = configuration.is_some();
        let transactions = FakeNodes::new(ABSENT, configuration).transactions();
        assert_eq!(ids(&transactions), [FIRST, LAST]);
        let [first, then] = &transactions[..] else { unreachable!() };
        assert!(!waits_for_database(first) && waits_for_database(then));
        assert!(first.provides.is_empty() && then.provides.iter().any(|given| given.state == SubjectState::Configured));
        let (before, after) = (pushed(first).0, pushed(then).0);
        for early in ["id=\"kvmhost01\"", "stonith-enabled"] {
            assert!(before.contains(early) && after.contains(early), "{early}: {before}");
        }
        assert!(!before.contains(GROUP) && after.contains(GROUP));
        assert_eq!((first.provisional, then.provisional), (!runs, true));
    }
}

#[test]
fn a_transaction_is_provisional_and_has_no_dry_run_until_there_is_a_dc() {
    let electing = FakeNodes { status: "73-no-dc-yet/crm_mon.txt", ..FakeNodes::new(THERE, Some(EMPTY.to_owned())) };
    let (found, dry_runs) = electing.assess();
    let transaction = found.steps.iter().find(|step| step.id.0 == LAST).unwrap();
    assert_eq!((transaction.provisional, dry_runs), (true, 0));
}

#[test]
fn one_transaction_is_enough_once_the_database_exists() {
    let first = FakeNodes::new(ABSENT, Some(EMPTY.to_owned())).transactions().remove(0);
    let prepared = pushed(&first).0;
    for configuration in [EMPTY, prepared] {
        let transactions = FakeNodes::new(THERE, Some(configuration.to_owned())).transactions();
        assert_eq!(ids(&transactions), [LAST]);
        assert!(!transactions[0].provisional && waits_for_database(&transactions[0]));
        let (after, epoch) = pushed(&transactions[0]);
        assert!(after.contains(GROUP) && after.contains("7711868116490944626"));
        assert_eq!(epoch, "7");
        let new = |what: &str| transactions[0].why.iter().any(|difference| difference.field == what);
        assert!(new("service01") && new("kvmhost01") == (configuration == EMPTY));
    }
    // A service that is configured stays in every transaction, even if its database is unknown.
    let whole = FakeNodes::new(THERE, Some(prepared.to_owned())).transactions().remove(0);
    let lost = FakeNodes::new(ABSENT, Some(pushed(&whole).0.replace("IPaddr2", "IPaddr")));
    let transactions = lost.transactions();
    assert_eq!(ids(&transactions), [LAST]);
    assert!(pushed(&transactions[0]).0.contains(GROUP) && waits_for_database(&transactions[0]));
}

#[test]
fn a_database_that_cannot_be_made_blocks_only_its_service() {
    let blocked = |configuration: &str| FakeNodes::new(FOREIGN, Some(configuration.to_owned()));
    let transactions = blocked(EMPTY).transactions();
    assert_eq!(ids(&transactions), [FIRST, LAST]);
    let [first, then] = &transactions[..] else { unreachable!() };
    assert!(!waits_for_database(first) && !first.provisional && waits_for_database(then));
    let prepared = blocked(pushed(first).0);
    let transactions = prepared.transactions();
    assert_eq!(ids(&transactions), [LAST]);
    assert!(waits_for_database(&transactions[0]));
    let (found, _) = prepared.assess();
    assert!(!found.met.iter().any(|met| met.state == SubjectState::Configured));
    let waits = found.steps.iter().find(|step| step.subject.kind == SubjectKind::Service).unwrap();
    assert!(waits.requires.iter().any(|need| need.state == SubjectState::Configured));
}
