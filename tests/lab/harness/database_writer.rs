//! A database client that measures outages and detects data loss. It inserts a row every 20 ms through the floating
//! address and records each acknowledged row, so a test can check that none was lost.

use std::io::{BufRead, BufReader, Write};
use std::iter::once;
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Stdio};
use std::sync::{Arc, Weak};
use std::thread::{JoinHandle, sleep, spawn};
use std::time::{Duration, SystemTime};

use super::witness::Witness;
use super::{Lab, SCRIPT, now, report};

const INSERT_INTERVAL: Duration = Duration::from_millis(20);
/// Each try starts `psql` and a server process, which would slow down the recovery that the client measures.
const RECONNECT_DELAY: Duration = Duration::from_millis(200);

/// Opens a session with `psql`. It first checks the port with a short time limit, because `psql` would wait longer. The
/// session ends after two seconds if the server's host does not respond; if the host responds but the server does not,
/// it waits.
const SESSION: &str = "\
for _ in 1 2 3 4 5; do
  timeout 0.3 bash -c \": <>/dev/tcp/$1/5432\" 2>/dev/null && exec psql -XqAt -v ON_ERROR_STOP=1 \"host=$1 \
    user=postgres dbname=postgres connect_timeout=2 keepalives_idle=1 keepalives_interval=1 keepalives_count=2 \
    tcp_user_timeout=2000\" 2>/dev/null
  sleep 0.05
done
exit 1";

/// A database client that inserts rows in the background.
pub struct Client {
    /// The thread ends when this is dropped, also if a test fails.
    running: Arc<()>,
    thread: JoinHandle<Log>,
    witness: Option<Witness>,
}

/// The rows that the test's database client sent, and when each was acknowledged.
#[derive(Default)]
pub struct Log {
    /// The acknowledged rows in order, each with the time of the acknowledgement.
    acknowledged: Vec<(u64, SystemTime)>,
    /// The number of rows sent. A row without acknowledgement may or may not have been stored.
    sent: u64,
    sessions: u64,
    was_witness_disturbed: bool,
}

/// A period without acknowledged rows.
pub struct Outage {
    /// When the last row before the outage was acknowledged.
    pub start: SystemTime,
    /// The length of the outage: the time until the database acknowledged the next row.
    pub duration: Duration,
}

impl Client {
    /// Creates an empty table and starts to insert rows.
    #[track_caller]
    pub fn start(lab: &Lab, address: &str) -> Self {
        lab.psql(address, "DROP TABLE IF EXISTS rows");
        lab.psql(address, "CREATE TABLE rows (n bigint PRIMARY KEY, at timestamptz DEFAULT clock_timestamp())");
        let running = Arc::new(());
        let (watched, address) = (Arc::downgrade(&running), address.to_owned());
        let environment = lab.environment();
        let open = move || {
            #[expect(clippy::disallowed_methods, reason = "a lab is made of programs")]
            let mut command = std::process::Command::new(SCRIPT);
            command.envs(environment.clone()).args(["admin", "sh", "-c", SESSION, "sh", &address]);
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("the lab's script exists")
        };
        let pause = lab.pause_file();
        Self { running, thread: spawn(move || insert(&watched, &pause, open)), witness: None }
    }

    /// Also runs the witness on the database's volume, until the client stops.
    #[track_caller]
    pub fn start_with_witness(lab: &Lab, address: &str) -> Self {
        let client = Self::start(lab, address);
        Self { witness: Some(Witness::start(lab)), ..client }
    }

    /// Stops the client and returns its records. Asserts that the witness finds all that it has synced.
    #[track_caller]
    pub fn stop(self) -> Log {
        drop(self.running);
        let log = self.thread.join().expect("the client does not panic");
        Log { was_witness_disturbed: !self.witness.is_none_or(Witness::stop), ..log }
    }
}

fn insert(running: &Weak<()>, pause: &Path, open: impl Fn() -> Child) -> Log {
    let mut log = Log::default();
    while running.strong_count() > 0 {
        let mut psql = open();
        log.sessions += 1;
        let (mut ask, answers) = (psql.stdin.take().expect("a pipe"), psql.stdout.take().expect("a pipe"));
        let mut answers = BufReader::new(answers);
        while running.strong_count() > 0 && (pause.exists() || insert_one(&mut log, &mut ask, &mut answers)) {
            sleep(INSERT_INTERVAL);
        }
        drop((ask, answers));
        psql.wait().expect("psql is a child process");
        sleep(RECONNECT_DELAY);
    }
    log
}

/// Inserts a row. Returns whether the session is still open.
fn insert_one(log: &mut Log, ask: &mut ChildStdin, answers: &mut BufReader<ChildStdout>) -> bool {
    log.sent += 1;
    let asked = writeln!(ask, "INSERT INTO rows VALUES ({}) RETURNING n;", log.sent).and_then(|()| ask.flush());
    let mut answer = String::new();
    let answered = asked.is_ok() && answers.read_line(&mut answer).is_ok_and(|read| read > 0);
    if answered && answer.trim() == log.sent.to_string() {
        log.acknowledged.push((log.sent, now()));
    }
    answered
}

impl Log {
    /// How often the client connected, or tried to.
    pub fn sessions(&self) -> u64 {
        self.sessions
    }

    #[track_caller]
    pub fn assert_undisturbed(&self) {
        assert_eq!(self.sessions, 1, "the client has lost its session");
        assert!(!self.was_witness_disturbed, "the witness got an error, or was ended");
    }

    /// The number of periods in which rows failed, including those at the start and at the end.
    pub fn interruptions(&self) -> usize {
        let rows = || self.acknowledged.iter().map(|(n, _)| *n);
        once(0).chain(rows()).zip(rows().chain(once(self.sent + 1))).filter(|(row, next)| row + 1 != *next).count()
    }

    #[track_caller]
    pub fn longest_outage(&self) -> Outage {
        self.outages().max_by_key(|outage| outage.duration).expect("rows were acknowledged")
    }

    /// The longest outage that overlaps a period.
    #[track_caller]
    pub fn longest_outage_between(&self, from: SystemTime, to: SystemTime) -> Outage {
        let within = self.outages().filter(|outage| outage.start <= to && outage.start + outage.duration >= from);
        within.max_by_key(|outage| outage.duration).expect("rows were acknowledged")
    }

    fn outages(&self) -> impl Iterator<Item = Outage> {
        self.acknowledged
            .windows(2)
            .map(|pair| Outage { start: pair[0].1, duration: pair[1].1.duration_since(pair[0].1).unwrap_or_default() })
    }

    /// Asserts that every acknowledged row is in the database, and that there were enough rows for a meaningful result.
    #[track_caller]
    pub fn assert_no_rows_lost(&self, lab: &Lab, address: &str) {
        let lost = self.lost_rows(lab, address);
        assert!(lost.is_empty(), "{} acknowledged rows are lost: {lost:?}", lost.len());
    }

    /// The rows that were acknowledged before `time`.
    pub fn until(&self, time: SystemTime) -> Self {
        Self { acknowledged: self.acknowledged.iter().copied().filter(|(_, at)| *at < time).collect(), ..*self }
    }

    /// The acknowledged rows that are missing from the database.
    #[track_caller]
    pub fn lost_rows(&self, lab: &Lab, address: &str) -> Vec<u64> {
        let rows = lab.query_numbers(address, "SELECT n FROM rows");
        report(&format!(
            "{} rows sent in {} sessions, {} acknowledged, {} in the database, longest outage {:.1?}",
            self.sent,
            self.sessions,
            self.acknowledged.len(),
            rows.len(),
            self.longest_outage().duration
        ));
        assert!(self.acknowledged.len() > 100, "too few rows for a meaningful result");
        self.acknowledged.iter().map(|(n, _)| *n).filter(|n| !rows.contains(n)).collect()
    }
}
