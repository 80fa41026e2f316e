//! Handles Ctrl-C and SIGTERM: bricklayer exits at once, or after the running steps while it changes nodes.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;

use super::{CliError, Exit};

/// Whether the user has asked this process to stop.
#[derive(Clone)]
pub struct Interrupt {
    stop: Arc<watch::Sender<bool>>,
    /// The number of runs that are changing nodes. While there is one, a signal does not end the process.
    deferred: Arc<AtomicUsize>,
}

impl Interrupt {
    /// Creates an `Interrupt` without installing signal handlers.
    pub fn without_signals() -> Self {
        Self { stop: Arc::new(watch::Sender::new(false)), deferred: Arc::default() }
    }

    /// Installs the handlers for Ctrl-C and SIGTERM. Needs a multi-threaded runtime, because a prompt blocks the main
    /// thread.
    pub fn listen() -> Result<Self, CliError> {
        let (mut ctrl_c, mut terminate) = (listen(SignalKind::interrupt())?, listen(SignalKind::terminate())?);
        let interrupt = Self::without_signals();
        let handler = interrupt.clone();
        tokio::spawn(async move {
            loop {
                tokio::select! {
                    _ = ctrl_c.recv() => {}
                    _ = terminate.recv() => {}
                }
                if handler.deferred.load(Ordering::SeqCst) == 0 {
                    std::process::exit(i32::from(Exit::Differs.code()));
                }
                handler.stop.send_replace(true);
            }
        });
        Ok(interrupt)
    }

    /// From now on, the loss of the terminal only requests a stop.
    pub fn stop_on_hangup(&self) -> Result<(), CliError> {
        let (mut hangup, stop) = (listen(SignalKind::hangup())?, Arc::clone(&self.stop));
        tokio::spawn(async move {
            hangup.recv().await;
            stop.send_replace(true);
        });
        Ok(())
    }

    /// Requests a stop once `limit` has passed.
    pub fn stop_after(&self, limit: Duration) {
        let stop = Arc::clone(&self.stop);
        tokio::spawn(async move {
            tokio::time::sleep(limit).await;
            stop.send_replace(true);
        });
    }

    /// Until the returned value is dropped, a signal does not end the process. It only requests a stop.
    #[must_use]
    pub fn defer(&self) -> DeferredInterrupts {
        self.deferred.fetch_add(1, Ordering::SeqCst);
        DeferredInterrupts(Arc::clone(&self.deferred))
    }

    /// Becomes `true` when a stop is requested.
    pub fn stop(&self) -> watch::Receiver<bool> {
        self.stop.subscribe()
    }

    pub fn is_requested(&self) -> bool {
        *self.stop.borrow()
    }
}

fn listen(kind: SignalKind) -> Result<Signal, CliError> {
    signal(kind).map_err(|error| CliError::new(format!("cannot listen for signals: {error}")))
}

/// A guard during whose lifetime Ctrl-C and SIGTERM only request a stop instead of ending the process.
pub struct DeferredInterrupts(Arc<AtomicUsize>);

impl Drop for DeferredInterrupts {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_time_limit_requests_a_stop() {
        let interrupt = Interrupt::without_signals();
        interrupt.stop_after(Duration::from_secs(60));
        for is_over in [false, true] {
            tokio::time::sleep(Duration::from_secs(40)).await;
            assert_eq!(interrupt.is_requested(), is_over);
        }
    }
}
