//! The properties of what servers have synced: a write quorum holds what is decided, and no promise is taken back.

use super::Server;
use super::members::node_of;
use omnipaxos::ballot_leader_election::Ballot;
use squall::prelude::*;
use std::collections::BTreeMap;

/// A server's state as of its last completed sync, or as it was recovered.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Durable {
    /// The configuration, and the ballot promised in it.
    pub promise: (u32, Ballot),
    /// The accepted entries of all configurations.
    pub entries: u64,
}

/// Compares lengths only; `decided-agrees` compares contents.
#[derive(Clone, Debug, Default)]
pub(crate) struct DecidedDurable {
    /// The entries on each disk, including those of servers that are down.
    disks: BTreeMap<NodeId, u64>,
}

impl DecidedDurable {
    pub const NAME: &str = "decided-durable";
    pub const ABOUT: &str = "the disks of a write quorum hold as many entries as a server takes for decided";
}

impl Property<Server> for DecidedDurable {
    fn judge(&mut self, moment: &Moment<'_, Server>) -> Result<(), Broken> {
        let Some((node, server)) = moment.node() else {
            return Ok(());
        };
        self.disks.insert(node, server.durable.entries);
        let (decided, quorum) = (server.progress().decided, server.write_quorum());
        let holders = server
            .members()
            .filter(|member| self.disks.get(member) >= Some(&decided))
            .count();
        // The entries before this configuration were decided by other members.
        if holders >= quorum || decided == server.start.decided.0 {
            return Ok(());
        }
        let message =
            format!("{node} takes {decided} entries for decided; {holders} disks hold them, and {quorum} must");
        Err(Broken::new("no-quorum", message).of(node))
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct PromiseKept {
    promises: BTreeMap<NodeId, (u32, Ballot)>,
}

impl PromiseKept {
    pub const NAME: &str = "promise-kept";
    pub const ABOUT: &str = "a server's durable ballot never falls, even over a restart";
}

impl Property<Server> for PromiseKept {
    fn judge(&mut self, moment: &Moment<'_, Server>) -> Result<(), Broken> {
        let Some((node, server)) = moment.node() else {
            return Ok(());
        };
        let now = server.durable.promise;
        match self.promises.insert(node, now) {
            Some(before) if now < before => {
                let (before, now) = (describe(before), describe(now));
                Err(Broken::new("fell", format!("{node} had promised {before}, and now {now}")).of(node))
            }
            _ => Ok(()),
        }
    }
}

fn describe((configuration, ballot): (u32, Ballot)) -> String {
    match ballot.pid {
        0 => format!("nothing in configuration {configuration}"),
        pid => format!(
            "ballot {} of {} in configuration {configuration}",
            ballot.n,
            node_of(pid)
        ),
    }
}
