//! Threads that each have connections of their own. They overlap the waits for disks and for the network.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, mpsc};
use std::thread;

use crate::error::{Outcome, Result};

const MOST_WAITING: usize = 64;

/// What each thread works with. The members outlast a run, and so do their connections.
pub struct Crew<M>(Vec<M>);

impl<M: Send> Crew<M> {
    pub fn of(threads: usize, member: impl FnMut() -> M) -> Self {
        Self(std::iter::repeat_with(member).take(threads).collect())
    }

    /// Calls `finish` for each item with its outcome, in order, and takes only a few items ahead. The loss of a connection
    /// ends the run. No work is under way when it returns, so the caller can then release a lock.
    pub fn run<I: Send, T: Send>(
        &mut self,
        items: impl IntoIterator<Item = Result<I>>,
        work: impl Fn(&M, &I) -> Result<T> + Sync,
        mut finish: impl FnMut(I, Result<T>) -> Result<()>,
    ) -> Result<()> {
        let (queue, jobs) = mpsc::channel::<(I, mpsc::SyncSender<(I, Result<T>)>)>();
        let (jobs, is_over) = (Mutex::new(jobs), AtomicBool::new(false));
        let next_job = || jobs.lock().ok()?.recv().ok().filter(|_| !is_over.load(Ordering::Relaxed));
        let serve = |member: &mut M| {
            while let Some((item, answer)) = next_job() {
                let outcome = work(member, &item);
                _ = answer.send((item, outcome));
            }
        };
        thread::scope(|scope| {
            let (queue, mut idle, mut waiting) = (queue, self.0.iter_mut(), VecDeque::new());
            let mut take = |answer: mpsc::Receiver<(I, Result<T>)>| {
                let (item, outcome) = answer.recv().expect("a panic ends the program");
                finish(item, outcome.attempt()?)
            };
            let feed = items.into_iter().try_for_each(|item| {
                let (answer, receiver) = mpsc::sync_channel(1);
                _ = queue.send((item?, answer));
                waiting.push_back(receiver);
                if let Some(member) = idle.next() {
                    scope.spawn(|| serve(member));
                }
                waiting.drain(..waiting.len().saturating_sub(MOST_WAITING)).try_for_each(&mut take)
            });
            let result = feed.and_then(|()| waiting.into_iter().try_for_each(take));
            is_over.store(true, Ordering::Relaxed);
            result
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::Kind;

    #[test]
    fn outcomes_arrive_in_order_and_only_a_lost_connection_ends_the_run() {
        let work = |(): &(), item: &u32| match item {
            3 => Err(Kind::Other.because("one")),
            200 => Err(Kind::Link.because("all")),
            _ => Ok(*item),
        };
        let mut seen = Vec::new();
        let result = Crew::of(4, || ()).run((0..).map(Ok), work, |item, outcome| {
            seen.push((item, outcome.ok()));
            Ok(())
        });
        assert_eq!(result, Err(Kind::Link.because("all")));
        assert_eq!(seen, (0..200).map(|it| (it, Some(it).filter(|it| *it != 3))).collect::<Vec<_>>());
    }
}
