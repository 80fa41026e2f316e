//! Repeats the queries for which an overloaded node had no time.
//!
//! The queries of a batch share the processors of the node, with each other and with a service that starts. While those
//! are saturated, a late query may not hang at all. It gets a second attempt, with a longer limit.

use std::time::Duration;

use futures::future::BoxFuture;

use super::batch::TimedOutcome;
use crate::model::{Command, Effect, Failure, Program};

/// The share of the last 10 s, in percent, in which programs have waited for a processor.
const SATURATED: f32 = 80.0;
const SECOND_DEADLINE: Duration = Duration::from_secs(90);

/// `run` sends further queries to the node that has answered `commands` with `outcomes`.
pub(super) async fn repeat_late<'a>(
    commands: &[Command],
    mut outcomes: Vec<TimedOutcome>,
    run: impl Fn(Vec<Command>) -> BoxFuture<'a, Vec<TimedOutcome>>,
) -> Vec<TimedOutcome> {
    let is_late = |at: &usize| {
        matches!(outcomes[*at].outcome, Err(Failure::TimedOut(_))) && commands[*at].deadline < SECOND_DEADLINE
    };
    let late: Vec<usize> = (0..commands.len()).filter(is_late).collect();
    if late.is_empty() || commands.iter().any(|it| it.effect == Effect::Changes) {
        return outcomes;
    }
    let pressure = run(vec![Command::reads(Program::Tool("cat"), ["/proc/pressure/cpu"])]).await;
    if pressure.iter().flat_map(|it| &it.outcome).any(|it| is_saturated(&it.stdout)) {
        let again = late.iter().map(|at| commands[*at].clone().within(SECOND_DEADLINE)).collect();
        for (at, outcome) in late.into_iter().zip(run(again).await) {
            outcomes[at] = outcome;
        }
    }
    outcomes
}

fn is_saturated(pressure: &str) -> bool {
    let percent = pressure.strip_prefix("some avg10=").and_then(|rest| rest.split(' ').next()?.parse::<f32>().ok());
    percent.is_some_and(|it| it >= SATURATED)
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;
    use crate::model::Output;

    const BUSY: &str = "some avg10=97.60 avg60=50.12 avg300=64.70 total=1393064023\n";

    /// Whether a late `command` has an answer in the end.
    fn is_answered(command: &Command, pressure: &str) -> bool {
        let late = TimedOutcome { outcome: Err(Failure::TimedOut(command.deadline)), took: None };
        let outcomes = repeat_late(std::slice::from_ref(command), vec![late], |queries| {
            assert!(queries[0].program.name() == "cat" || queries == [command.clone().within(SECOND_DEADLINE)]);
            let output = Output { status: 0, stdout: pressure.to_owned(), stderr: String::new() };
            std::future::ready(vec![TimedOutcome { outcome: Ok(output), took: None }]).boxed()
        });
        pollster::block_on(outcomes)[0].outcome.is_ok()
    }

    #[test]
    fn a_late_query_is_repeated_only_on_saturated_processors() {
        let query = Command::reads(Program::Tool("podman"), ["images"]);
        assert!(is_answered(&query, BUSY));
        assert!(!is_answered(&query, &BUSY.replace("97.60", "3.10")), "it hangs");
        assert!(!is_answered(&query, ""), "the kernel does not measure that");
        assert!(!is_answered(&Command { effect: Effect::Changes, ..query.clone() }, BUSY));
        assert!(!is_answered(&query.within(SECOND_DEADLINE), BUSY));
    }
}
