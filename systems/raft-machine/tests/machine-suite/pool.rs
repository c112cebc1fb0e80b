//! A pool of leases with a hash map and a hash set in its state, and one command for each usual mistake.
//!
//! The mistakes are commands and not types, so that the run loop is compiled once.

#![expect(clippy::disallowed_types, reason = "users have these")]

use crate::terms::{Terms, Unreadable};
use raft_machine::{Machine, Past, Request, Simulation, Stream};
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};
use std::time::SystemTime;

const LEASES_MAX: usize = 6;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Pool {
    leases: HashMap<u64, Lease>,
    tags: HashSet<u64>,
    padding: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Lease {
    since: u64,
    #[serde(skip)]
    renewals: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Command {
    Take(u64),
    Release(u64),
    Tag(HashSet<u64>),
    /// Makes the state large.
    Pad,
    /// These are mistakes only with some terms.
    Offer(Terms),
    Extend(u64),
    // The mistakes.
    RenewUnsaved(u64),
    StampWithClock(u64),
    EvictAny,
    Explode,
    TakeUnchecked(u64),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Query {
    Tags,
    Count,
    Echo(u128),
    /// These are mistakes only with some terms.
    Quote(Terms),
    TermsFor(u64),
    // The mistakes.
    Code,
    AnyLease,
    Implode,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Reply {
    Done,
    Taken(u64),
    Refused,
    Number(Option<u64>),
    Tags(HashSet<u64>),
    Echo(u128),
    Terms(Terms),
    Code(Unreadable),
}

impl Machine for Pool {
    type Command = Command;
    type Query = Query;
    type Reply = Reply;

    fn apply(&mut self, command: Command) -> Reply {
        match command {
            Command::Take(id) if self.leases.len() >= LEASES_MAX || self.leases.contains_key(&id) => {
                return Reply::Refused;
            }
            Command::Take(id) | Command::TakeUnchecked(id) => {
                self.leases.insert(id, Lease::default());
                return Reply::Taken(id);
            }
            Command::Release(id) => return self.leases.remove(&id).map_or(Reply::Refused, |_| Reply::Done),
            Command::Tag(tags) => self.tags = &self.tags ^ &tags,
            Command::Pad => self.padding.push("x".repeat(200)),
            Command::Offer(_) => {}
            Command::Extend(seconds) => return self.query(Query::TermsFor(seconds)),
            Command::RenewUnsaved(id) => {
                self.leases.entry(id).and_modify(|lease| lease.renewals += 1);
            }
            Command::StampWithClock(id) => {
                let now = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_nanos() as u64;
                self.leases.entry(id).and_modify(|lease| lease.since = now);
            }
            Command::EvictAny => {
                let any = self.leases.keys().next().copied();
                self.leases.retain(|id, _| Some(*id) != any);
            }
            Command::Explode => assert!(self.leases.is_empty(), "boom"),
        }
        Reply::Done
    }

    fn query(&self, query: Query) -> Reply {
        match query {
            Query::Tags => Reply::Tags(self.tags.clone()),
            Query::Count => Reply::Number(Some(self.leases.len() as u64)),
            Query::Echo(number) => Reply::Echo(number),
            Query::Quote(_) => Reply::Done,
            Query::TermsFor(seconds) => Reply::Terms(Terms {
                seconds,
                ..Terms::default()
            }),
            Query::Code => Reply::Code(Unreadable::Old),
            Query::AnyLease => Reply::Number(self.leases.keys().next().copied()),
            Query::Implode => panic!("bang"),
        }
    }
}

/// Draws a request that is no mistake.
pub fn draw(random: &mut Stream, past: &Past<Pool>) -> Request<Pool> {
    let id = random.below(10);
    match (random.below(6), past.replies().next_back()) {
        (0, Some(Reply::Taken(taken))) => Request::Command(Command::Release(*taken)),
        (0, _) => Request::Command(Command::Release(id)),
        (1 | 2, _) => Request::Command(Command::Take(id)),
        (3, _) => Request::Command(Command::Tag([id, id + 1, id + 5].into())),
        (4, _) => Request::Query(Query::Tags),
        _ => Request::Query(Query::Count),
    }
}

/// Returns a system in which every tenth request is `extra`, which gets the number of a lease.
pub fn system(name: &'static str, extra: fn(u64) -> Request<Pool>) -> squall::Registered {
    let simulation = Simulation::new(name, move |random, past| match random.below(10) {
        0 => extra(random.below(10)),
        _ => draw(random, past),
    });
    let simulation = simulation.invariant("within-limit", |pool| pool.leases.len() <= LEASES_MAX);
    simulation.into()
}
