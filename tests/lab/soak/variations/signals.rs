//! Tests the signals that let `apply` end by itself. The gate tests SIGKILL.

use crate::lab::functional::interrupted::{started_steps, wait_for_step};
use crate::lab::harness::{Lab, PAIR};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn sigterm_and_ctrl_c_let_the_running_step_finish_and_the_next_apply_continues() {
    let lab = Lab::up(&["node01", "node02"]);
    let spec = lab.spec(&["node01", "node02"], PAIR);
    for signal in ["TERM", "INT"] {
        let already_started = started_steps(&lab);
        let mut run = lab.start(&["apply", "--yes", &spec]);
        wait_for_step(&lab, &mut run, already_started + 2);
        run.signal(signal);
        run.end().exits(2).prints("not finished yet");
        let journal = lab.journal();
        let ended = journal.iter().filter(|line| !line["outcome"].is_null()).count();
        assert_eq!(ended * 2, journal.len(), "a started step did not finish: {journal:#?}");
        lab.assert_no_lease();
        assert_eq!(lab.plan(&spec).code, 2, "the interrupted run left nothing to change");
    }
    lab.apply(&spec).exits(0);
    lab.assert_pair_is_up();
}
