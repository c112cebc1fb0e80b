//! An office that issues numbered tickets, and takes them back.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Office {
    issued: u64,
    holders: BTreeMap<u64, String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case")]
pub enum Command {
    Issue { holder: String },
    Return { ticket: u64 },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Query {
    Issued,
    Holders,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reply {
    Ticket(u64),
    Returned(bool),
    Issued(u64),
    Holders(Vec<String>),
}

impl raft_server::Machine for Office {
    type Command = Command;
    type Query = Query;
    type Reply = Reply;

    fn apply(&mut self, command: Command) -> Reply {
        match command {
            Command::Issue { holder } => {
                self.issued += 1;
                self.holders.insert(self.issued, holder);
                Reply::Ticket(self.issued)
            }
            Command::Return { ticket } => Reply::Returned(self.holders.remove(&ticket).is_some()),
        }
    }

    fn query(&self, query: Query) -> Reply {
        match query {
            Query::Issued => Reply::Issued(self.issued),
            Query::Holders => Reply::Holders(self.holders.values().cloned().collect()),
        }
    }
}
