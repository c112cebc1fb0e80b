//! The timers of connections: when to send something again, when to give up, and when held bytes become readable.
//!
//! There are no acknowledgements. In their place a sender *looks* from time to time at how much has arrived.

use super::{Key, Sockets, Wiring};
use crate::Environment;
use crate::chance::draw_break;
use crate::connection::{Connection, Retry};
use crate::packet::Signal;
use serde_json::json;
use std::cmp::Reverse;
use std::io::ErrorKind;
use std::time::Duration;

/// The longest time in nanoseconds until a sender notices that something has arrived.
const LOOK_MAX: u64 = 400_000_000;
/// When TCP gives up on data and on connecting, as Linux does.
const PATIENCE: Duration = Duration::from_secs(900);
const PATIENCE_CONNECTING: Duration = Duration::from_secs(127);

impl Sockets {
    /// Returns the time by which every connection that has backed off will have tried again.
    pub fn stalled_until(&self) -> Option<u64> {
        let waiting = self.connections.list().filter(|it| !it.is_settled());
        waiting.filter_map(|it| Some(it.retry?.resend_at)).max()
    }

    #[inline]
    pub fn deadline(&self) -> Option<u64> {
        self.timers.peek().map(|Reverse((at, _))| *at)
    }

    /// Returns whether [`expire`](Self::expire) has anything to do.
    #[inline]
    pub fn is_due(&mut self, now: u64) -> bool {
        self.prune();
        self.deadline().is_some_and(|at| at <= now)
    }

    /// Forgets the first timers as long as they have nothing to do, and the connections that only waited for them.
    #[inline]
    pub(super) fn prune(&mut self) {
        if !self.timers.is_empty() {
            self.pop_outdated();
        }
    }

    fn pop_outdated(&mut self) {
        while let Some(&Reverse((at, key))) = self.timers.peek() {
            if let Some(connection) = self.connections.get_mut(key) {
                let is_retry = connection.retry.is_some_and(|retry| retry.at == at);
                // The timer is needed if it releases held bytes, waits for the peer, or probes that.
                if connection.held_until == Some(at) || is_retry && !connection.is_settled() || connection.probes_at(at)
                {
                    return;
                }
                if is_retry {
                    connection.retry = None;
                }
                if connection.is_dropped {
                    self.remove_if_over(key);
                }
            }
            self.timers.pop();
        }
    }

    /// Handles the timers that are due: makes held bytes readable, and sends again what has not arrived.
    #[inline]
    pub fn expire(&mut self, now: u64, env: &mut impl Environment) {
        self.now = now;
        while self.is_due(now) {
            let Some(Reverse((at, key))) = self.timers.pop() else {
                return;
            };
            let connection = self.get(key);
            if connection.held_until == Some(at) {
                connection.release();
            }
            if let Some(retry) = connection.retry.take_if(|retry| retry.at == at) {
                self.retry(key, retry, now, env);
            }
            if self.get(key).probes_at(at) {
                self.probe(key, now, env);
            }
        }
    }

    /// Handles a connection's retransmission timer.
    ///
    /// No acknowledgements are simulated: the sender looks directly at how much has arrived. If something is still
    /// missing, it sends that again with an exponential back-off, or breaks the connection after too long a wait.
    #[cold]
    fn retry(&mut self, key: Key, mut retry: Retry, now: u64, env: &mut impl Environment) {
        let Wiring {
            retry: first_pause,
            retry_max,
            resets,
            ..
        } = self.wiring;
        let patience = self.choose_patience(key);
        let connection = self.touch(key);
        let Some(missing) = connection.find_missing(retry) else {
            return;
        };
        let arrived = connection.measure_arrived();
        if arrived > retry.arrived {
            // The link works again, so the back-off starts over.
            retry = Retry {
                resend_at: now,
                pause: first_pause,
                since: now,
                arrived,
                ..retry
            };
        }
        // A peer that only reads slowly has lost nothing.
        let is_lost = !matches!(missing, Signal::Window);
        let is_due = now >= retry.resend_at;
        let gives_up = Duration::from_nanos(now - retry.since) > patience;
        // tcp(7): `TCP_USER_TIMEOUT` also limits the wait for room. Nor does a closed socket wait for ever.
        let is_impatient = connection.is_window_full() && (connection.user_timeout.is_some() || connection.is_dropped);
        // Beside the timeout, each resend may break the connection at random, as an injected fault.
        if gives_up && (is_lost || is_impatient) || is_lost && is_due && draw_break(resets, env.stream()) {
            env.note("connection-breaks", json!({ "tcp": key.id(), "to": connection.peer }));
            connection.fail(choose_error(connection, gives_up));
            // If this is lost too, the connection stays half open.
            return self.signal(key, Signal::Reset);
        }
        if is_due {
            retry.pause = (2 * retry.pause).min(retry_max);
            retry.resend_at = now + retry.pause;
            self.signal(key, missing);
        }
        // Look again before a long pause is over, to notice if the link has recovered.
        retry.at = retry.resend_at.min(now + LOOK_MAX.max(first_pause));
        self.get(key).retry = Some(retry);
        self.timers.push(Reverse((retry.at, key)));
    }

    /// Returns how long a connection may go without progress before it times out.
    fn choose_patience(&mut self, key: Key) -> Duration {
        let connection = self.get(key);
        if connection.is_connecting {
            return PATIENCE_CONNECTING;
        }
        connection.user_timeout.unwrap_or(PATIENCE)
    }
}

/// Returns the error of a connection that breaks, because it has timed out or else by an injected fault.
fn choose_error(connection: &Connection, has_timed_out: bool) -> ErrorKind {
    if has_timed_out {
        ErrorKind::TimedOut
    } else if connection.is_connecting {
        // Before its time is up, only a router's answer ends an attempt.
        ErrorKind::HostUnreachable
    } else {
        ErrorKind::ConnectionReset
    }
}
