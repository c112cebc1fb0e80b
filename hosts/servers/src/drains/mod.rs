//! The requests that the servers of one machine have read and not yet answered, for the key `drains`.
//!
//! It follows the bytes that a server really reads and writes, so a request that still waits in a socket's buffer does
//! not count. It knows HTTP/1, Redis and PostgreSQL. Protocols of text lines are left out, since many of their commands
//! have no answer.

mod http;
#[cfg(test)]
mod tests;

use crate::packets::requests::{self, Dialect};
use http::Exchanges;
use squall_linux::{JobId, Traffic};
use squall_net::packet::Link;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The end of a link that has connected, and the one that has accepted.
const CLIENT: usize = 0;
const SERVER: usize = 1;
/// The connections that have ended are forgotten once there are this many, or twice as many as last time.
const CONNECTIONS_FEW: usize = 64;

#[derive(Default)]
pub(crate) struct OpenRequests {
    /// By the numbers of the connections.
    connections: BTreeMap<u64, Connection>,
    tidied_at: usize,
}

struct Connection {
    job: JobId,
    link: Arc<Link>,
    protocol: Protocol,
}

/// How far the talk on one connection has come.
#[derive(Default)]
struct Protocol {
    http: Exchanges,
    dialect: Dialect,
    /// The first command of Redis or PostgreSQL since the server has last written anything.
    command: Option<String>,
}

impl Protocol {
    fn note(&mut self, traffic: Traffic<'_>) {
        match traffic {
            Traffic::Read(bytes) => {
                if !self.http.read(bytes) && self.command.is_none() {
                    self.command = requests::name_whole_command(bytes, &mut self.dialect);
                }
            }
            Traffic::Written(bytes) => {
                self.http.write(bytes);
                self.command = None;
            }
        }
    }

    fn list_unanswered(&self) -> impl Iterator<Item = &str> {
        self.http.list_unanswered().chain(self.command.as_deref())
    }
}

impl OpenRequests {
    /// Follows a connection. Returns whether it now has a request that waits for its answer.
    pub(crate) fn note(&mut self, job: JobId, link: &Arc<Link>, traffic: Traffic<'_>) -> bool {
        if self.connections.len() >= CONNECTIONS_FEW.max(2 * self.tidied_at) {
            // What the server has left may be a request that it has dropped in its shutdown.
            let is_needed = |it: &Connection| match it.link.first_to_leave.get() {
                None => true,
                Some(end) => *end == SERVER && it.protocol.list_unanswered().next().is_some(),
            };
            self.connections.retain(|_, it| is_needed(it));
            self.tidied_at = self.connections.len();
        }
        let connection = self.connections.entry(link.id).or_insert_with(|| Connection {
            job,
            link: Arc::clone(link),
            protocol: Protocol::default(),
        });
        connection.protocol.note(traffic);
        connection.protocol.list_unanswered().next().is_some()
    }

    /// Forgets a connection on which a fault has taken the place of the server.
    pub(crate) fn forget(&mut self, id: u64) {
        self.connections.remove(&id);
    }

    /// Forgets the connections of a job that either end has left. Call it before a stop signal, which is not to blame
    /// for those.
    pub(crate) fn forget_ended(&mut self, job: JobId) {
        self.connections
            .retain(|_, it| it.job != job || it.link.first_to_leave.get().is_none());
    }

    pub(crate) fn forget_job(&mut self, job: JobId) {
        self.connections.retain(|_, it| it.job != job);
    }

    /// Returns the requests that a job has read and not answered, unless their clients have given up.
    pub(crate) fn list_unanswered(&self, job: JobId) -> Vec<&str> {
        let is_awaited = |it: &&Connection| it.job == job && it.link.first_to_leave.get() != Some(&CLIENT);
        let awaited = self.connections.values().filter(is_awaited);
        awaited.flat_map(|it| it.protocol.list_unanswered()).collect()
    }
}
