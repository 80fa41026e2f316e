//! Lets a test keep its cluster for the next test, because a deployment takes a third of a typical test.
//!
//! Only a test that has passed and has restored its cluster does that. A test that runs alone, or after a failure,
//! deploys a new cluster.

use std::io::Write;
use std::process::{Child, Stdio};
use std::sync::Mutex;

use super::{Lab, SCRIPT, report};

/// Removes a lab and its temporary folder, unless it reads a line before its input ends.
const CLEAN_UP: &str = r#"read -r _ || { "$0" down; rm -rf -- "$1"; }"#;

static KEPT: Mutex<Option<KeptCluster>> = Mutex::new(None);

/// A running cluster between two tests.
struct KeptCluster {
    lab: Lab,
    /// Static variables are never dropped, so this process removes the lab if the test program ends first.
    cleaner: Child,
}

impl Lab {
    /// Keeps this cluster for the next test. It must match its spec, and no fault may be left.
    pub fn keep_for_next_test(self) {
        let mut cleaner = self.command("sh");
        cleaner.args(["-c", CLEAN_UP, SCRIPT]).arg(self.folder.path());
        let cleaner = cleaner.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().expect("sh is installed");
        drop(replace_kept(Some(KeptCluster { lab: self, cleaner })));
    }

    /// The cluster that the previous test has kept, if its spec is `file` with these edits.
    #[track_caller]
    pub fn reuse(file: &str, edits: &[(&str, &str)]) -> Option<Self> {
        let lab = replace_kept(None)?;
        if std::fs::read_to_string(lab.spec_path()).ok()? != lab.edited_spec(file, edits) {
            return None;
        }
        report("continuing with the cluster of the previous test");
        assert_eq!(lab.plan(&lab.spec_path()).code, 0, "the previous test has not restored its cluster");
        // Tests wait for new entries in this history.
        lab.sh("node01", "stonith_admin --history '*' --cleanup");
        for node in &lab.nodes {
            lab.wait_until(node, "crm_mon -1 --output-as=xml >/run/status && ! grep -q fence_event /run/status");
        }
        Some(lab)
    }
}

/// Removes a cluster that no test has reused. It would use processor time during later tests.
pub fn remove_kept() {
    drop(replace_kept(None));
}

fn replace_kept(new: Option<KeptCluster>) -> Option<Lab> {
    let KeptCluster { lab, mut cleaner } =
        std::mem::replace(&mut *KEPT.lock().expect("no thread panics with it"), new)?;
    writeln!(cleaner.stdin.take().expect("it is piped")).expect("the process waits for a line");
    cleaner.wait().expect("it is a child process");
    Some(lab)
}
