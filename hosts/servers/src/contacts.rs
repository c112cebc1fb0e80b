//! Which servers have had to do with other programs. The outage of one that has not excuses nobody.

use crate::file::{File, Process};
use simulator::NodeId;
use squall_linux::{Contact, JobId};
use std::collections::BTreeSet;

#[derive(Clone, Default)]
pub(crate) struct Contacts {
    /// The TCP ports that each server has bound, on any node.
    bound: BTreeSet<(JobId, u16)>,
    /// The TCP ports to which any program has tried to connect.
    called: BTreeSet<u16>,
    /// The servers that have called another, as a worker does, or whose sockets cannot be followed.
    involved: BTreeSet<JobId>,
}

impl Contacts {
    /// `server` is `None` for a client or a test.
    pub(crate) fn note(&mut self, server: Option<JobId>, contact: Contact) {
        match contact {
            Contact::Binds(port) => self.bound.extend(server.map(|job| (job, port))),
            Contact::Calls(port) => {
                self.called.insert(port);
                self.involved.extend(server);
            }
            Contact::Other => self.involved.extend(server),
        }
    }

    /// Returns the process of a node that has bound a TCP port.
    pub(crate) fn find_listener<'f>(&self, file: &'f File, node: NodeId, port: u16) -> Option<&'f Process> {
        let mut processes = (0..).zip(&file.processes);
        let found =
            processes.find(|(job, process)| process.nodes.contains(&node) && self.bound.contains(&(*job, port)));
        found.map(|(_, process)| process)
    }

    /// Returns whether another program can miss a server that is down. None can if the server has only listened, and
    /// nobody has called it.
    pub(crate) fn may_be_missed(&self, server: JobId) -> bool {
        let has_listened = self.bound.iter().any(|(job, _)| *job == server);
        !has_listened || self.involved.contains(&server) || self.called.iter().any(|port| self.may_serve(server, *port))
    }

    /// A port that nobody has bound may be one that the server would have bound next.
    fn may_serve(&self, server: JobId, port: u16) -> bool {
        self.bound.contains(&(server, port)) || self.bound.iter().all(|(_, bound)| *bound != port)
    }
}
