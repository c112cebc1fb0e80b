//! The next version of the ticket office, for trying an upgrade. A ticket can be urgent, and all can be withdrawn.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default, Serialize, Deserialize)]
struct Office {
    issued: u64,
    holders: BTreeMap<u64, String>,
    /// Left out while it is unused, so that the earlier version can still read the snapshots.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    urgent: BTreeSet<u64>,
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case")]
enum Command {
    Issue {
        holder: String,
        /// A default that is false, zero or empty needs no `skip_serializing_if` in a command.
        #[serde(default)]
        urgent: bool,
    },
    Return {
        ticket: u64,
    },
    Withdraw,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Query {
    Issued,
    Holders,
    Urgent,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Reply {
    Ticket(u64),
    Returned(bool),
    Issued(u64),
    Holders(Vec<String>),
    Urgent(BTreeSet<u64>),
}

impl raft_server::Machine for Office {
    type Command = Command;
    type Query = Query;
    type Reply = Reply;

    fn apply(&mut self, command: Command) -> Reply {
        match command {
            Command::Issue { holder, urgent } => {
                self.issued += 1;
                self.holders.insert(self.issued, holder);
                if urgent {
                    self.urgent.insert(self.issued);
                }
                Reply::Ticket(self.issued)
            }
            Command::Return { ticket } => {
                self.urgent.remove(&ticket);
                Reply::Returned(self.holders.remove(&ticket).is_some())
            }
            Command::Withdraw => {
                self.urgent.clear();
                Reply::Returned(!std::mem::take(&mut self.holders).is_empty())
            }
        }
    }

    fn query(&self, query: Query) -> Reply {
        match query {
            Query::Issued => Reply::Issued(self.issued),
            Query::Holders => Reply::Holders(self.holders.values().cloned().collect()),
            Query::Urgent => Reply::Urgent(self.urgent.clone()),
        }
    }
}

fn main() -> std::process::ExitCode {
    raft_server::cli::main::<Office>()
}
