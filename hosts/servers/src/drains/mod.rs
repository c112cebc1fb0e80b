//! The requests that the servers of one machine have read and not yet answered, for the key `drains`.
//!
//! It follows the bytes that a server really reads and writes, so a request that still waits in a socket's buffer does
//! not count. It knows HTTP/1, Redis and PostgreSQL. Protocols of text lines are left out, since many of their commands
//! have no answer.

mod commands;
mod http;
mod pieces;
#[cfg(test)]
mod tests;

use commands::Commands;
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
    /// Once the connection has turned out to be one of Redis or PostgreSQL.
    commands: Option<Commands>,
}

impl Protocol {
    fn note(&mut self, traffic: Traffic<'_>) {
        if let (Traffic::Read(bytes), None) = (traffic, &self.commands)
            && self.http.is_idle()
        {
            self.commands = Commands::recognize(bytes);
        }
        match (traffic, &mut self.commands) {
            (Traffic::Read(bytes), Some(commands)) => commands.read(bytes),
            (Traffic::Written(bytes), Some(commands)) => commands.write(bytes),
            (Traffic::Read(bytes), None) => self.http.read(bytes),
            (Traffic::Written(bytes), None) => self.http.write(bytes),
        }
    }

    fn list_unanswered(&self) -> impl Iterator<Item = &str> {
        let commands = self.commands.iter().flat_map(Commands::list_unanswered);
        self.http.list_unanswered().chain(commands)
    }
}

impl OpenRequests {
    /// Follows a connection. Returns whether it now has a request that waits for its answer.
    pub(crate) fn note(&mut self, job: JobId, link: &Arc<Link>, traffic: Traffic<'_>) -> bool {
        if self.connections.len() >= CONNECTIONS_FEW.max(2 * self.tidied_at) {
            // What the server has left may be a request that it has dropped in its shutdown.
            self.connections.retain(|_, it| match it.link.first_to_leave.get() {
                None => true,
                Some(end) => {
                    it.protocol.http.close();
                    *end == SERVER && it.protocol.list_unanswered().next().is_some()
                }
            });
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

    /// Notes the end of a job, before its connections are closed. An answer that lasts until the close is cut short
    /// only if a signal brings that about.
    pub(crate) fn note_end(&mut self, job: JobId, is_by_signal: bool) {
        for connection in self.connections.values_mut().filter(|it| it.job == job) {
            if !is_by_signal || connection.link.first_to_leave.get().is_some() {
                connection.protocol.http.close();
            }
        }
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
