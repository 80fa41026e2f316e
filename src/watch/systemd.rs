//! Notifies systemd, if it started this process as a service of `Type=notify`.

use std::time::Duration;

use sd_notify::NotifyState;
use tokio::time::{Interval, MissedTickBehavior, interval};

#[derive(Debug)]
pub struct SystemdNotifier {
    /// When to send the next keep-alive message. `None` if the service has no watchdog.
    keep_alive: Option<Interval>,
    status: String,
}

impl SystemdNotifier {
    #[must_use]
    pub fn from_env() -> Self {
        let keep_alive = sd_notify::watchdog_enabled().filter(|time| *time > Duration::ZERO).map(|time| {
            // Half of the watchdog time, as sd_watchdog_enabled(3) recommends.
            let mut keep_alive = interval(time / 2);
            keep_alive.set_missed_tick_behavior(MissedTickBehavior::Delay);
            keep_alive
        });
        Self { keep_alive, status: String::new() }
    }

    pub fn ready() {
        notify(&[NotifyState::Ready]);
    }

    /// Notifies systemd that a reload has begun. Must be followed by [`ready`](Self::ready).
    pub fn reloading() {
        let now = NotifyState::monotonic_usec_now().ok();
        let states: Vec<NotifyState<'_>> = std::iter::once(NotifyState::Reloading).chain(now).collect();
        notify(&states);
    }

    pub fn stopping() {
        notify(&[NotifyState::Stopping]);
    }

    /// Sets the text that `systemctl status` shows.
    pub fn set_status(&mut self, status: String) {
        if self.status != status {
            notify(&[NotifyState::Status(&status)]);
            self.status = status;
        }
    }

    /// Sends keep-alive messages to the watchdog. Never returns.
    pub async fn send_keep_alives(&mut self) {
        let Some(keep_alive) = &mut self.keep_alive else { return std::future::pending().await };
        loop {
            keep_alive.tick().await;
            notify(&[NotifyState::Watchdog]);
        }
    }
}

fn notify(states: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(states) {
        tracing::debug!(target: "bricklayer::watch", %error, "systemd could not be notified");
    }
}
