//! TCP's keep-alive (RFC 1122, section 4.2.3.6): probes a connection that has been silent, and ends it if its peer is.

use super::{Key, Sockets};
use crate::Environment;
use crate::connection::{KeepAlive, Probing};
use crate::packet::Signal;
use serde_json::json;
use std::cmp::Reverse;
use std::io::ErrorKind;

impl Sockets {
    /// Turns a connection's keep-alive on or off. Its timer is set at the next flush.
    pub fn set_keep_alive(&mut self, key: Key, settings: Option<KeepAlive>) {
        let me = self.wiring.me;
        let connection = self.get(key);
        // Within one machine nothing is lost, and the end of a process closes its connections.
        let settings = settings.filter(|_| connection.peer != me);
        if connection.probing.as_ref().map(|probing| probing.settings) != settings {
            connection.probing = settings.map(|settings| Probing {
                settings,
                at: None,
                unanswered: 0,
            });
            self.touch(key);
        }
    }

    /// Sets the timer of a connection's keep-alive.
    #[cold]
    pub(super) fn schedule_probe(&mut self, key: Key, at: u64) {
        if let Some(probing) = &mut self.get(key).probing {
            probing.at = Some(at);
            self.timers.push(Reverse((at, key)));
        }
    }

    /// Handles that timer.
    #[cold]
    pub(super) fn probe(&mut self, key: Key, now: u64, env: &mut impl Environment) {
        let connection = self.get(key);
        let is_sending = !connection.is_settled();
        let silence = now - connection.heard_at;
        let user_timeout = connection.user_timeout;
        let Some(probing) = &mut connection.probing else { return };
        let KeepAlive {
            idle,
            interval,
            probes_max,
        } = probing.settings;
        // While something is on its way, the timer of retries watches over the connection.
        if is_sending || silence < idle {
            probing.unanswered = 0;
            return self.schedule_probe(key, now + if is_sending { idle } else { idle - silence });
        }
        // As on Linux, `TCP_USER_TIMEOUT` takes the place of the count.
        let gives_up = match user_timeout {
            Some(timeout) => probing.unanswered > 0 && u128::from(silence) >= timeout.as_nanos(),
            None => probing.unanswered >= probes_max,
        };
        if gives_up {
            env.note("connection-breaks", json!({ "tcp": key.id(), "to": connection.peer }));
            connection.fail(ErrorKind::TimedOut);
            return self.signal(key, Signal::Reset);
        }
        probing.unanswered += 1;
        self.signal(key, Signal::Probe);
        self.schedule_probe(key, now + interval);
    }
}
