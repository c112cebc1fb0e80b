//! What a node of a replicated log does, told once: for the properties and the situations, which go by
//! [`Observation`]s, and for the trace, by which stories and pages go.
//!
//! A node of somebody else's library says here what it does as it does it, in the order of the algorithm, and passes
//! everything on from [`System::observe`](crate::system::System::observe) with [`tell`](Logbook::tell). What needs
//! knowledge of the library (what its messages mean) it notes itself, with [`note`](Logbook::note).

use crate::system::Tell;
use checker::properties::{EntryMark, Observation, Role};
use simulator::trace::events::{
    Append, Apply, Commit, Configured, Install, LogHeld, LogMark, Part, Recovered, Snapshot, Stand, Truncate, Vote,
    spans,
};
use simulator::{Context, Process};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// What a node of a replicated log has done and not told yet, and the part of its state by which changes are
/// recognised.
#[derive(Clone, Debug)]
pub struct Logbook {
    notes: Vec<Note>,
    role: Role,
    term: u64,
    vote: Option<u32>,
    commit: u64,
    /// The log in memory, and the end of the one on the disk.
    log: Log,
    durable_last: u64,
}

/// What a node found on its disk.
#[derive(Clone, Debug, Default)]
pub struct Found {
    /// Its term.
    pub term: u64,
    /// Whom it voted for in that term.
    pub vote: Option<u32>,
    /// Index and term of the last entry that its snapshot stands for; zeros without one.
    pub snapshot: LogMark,
    /// The entries behind it.
    pub entries: Vec<EntryMark>,
    /// How far it is known to be committed.
    pub commit: u64,
}

/// What a write holds: told with [`Logbook::durable`] when a sync has covered it.
#[derive(Clone, Debug, Default)]
pub struct Written {
    /// Term and vote.
    pub hard: Option<(u64, Option<u32>)>,
    /// The last entry for which a leader's snapshot stands that takes the place of the log.
    pub installed: Option<LogMark>,
    /// Entries, in the place of whatever was there and behind them.
    pub entries: Vec<EntryMark>,
}

/// A configuration, by the numbers of its nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The voters; while joint, the incoming ones.
    pub voters: Vec<u32>,
    /// While joint, the outgoing voters.
    pub outgoing: Vec<u32>,
    /// Those that get the log and do not vote.
    pub learners: Vec<u32>,
}

/// A digest of an entry's content, for [`EntryMark`]: of its bytes, and of a number for what sort of entry it is. Also
/// good for chaining the hash of a state machine over what it has applied.
pub fn digest(content: &[u8], sort: u64) -> u64 {
    xxh3_64_with_seed(content, sort)
}

#[derive(Clone, Debug)]
enum Note {
    Plain(Observation<'static>),
    Booted(Found),
    Configuration(u64, Members),
}

#[derive(Clone, Debug, Default)]
struct Log {
    start: LogMark,
    terms: Vec<u64>,
}

impl Log {
    fn last(&self) -> u64 {
        self.start.index + self.terms.len() as u64
    }

    fn held(&self) -> LogHeld {
        LogHeld::new(self.start, self.terms.iter().copied())
    }
}

impl Logbook {
    /// A node has started, and this is what its disk had.
    pub fn new<P: Process>(found: Found, ctx: &mut Context<'_, P>) -> Self {
        let log = Log {
            start: found.snapshot,
            terms: found.entries.iter().map(|entry| entry.term).collect(),
        };
        let Found {
            term,
            vote,
            snapshot,
            commit,
            ..
        } = found;
        ctx.tell(|| Recovered {
            term,
            vote: vote.map(u64::from),
            snapshot,
            log: log.held(),
            commit,
            applied: snapshot.index,
        });
        Self {
            notes: vec![Note::Booted(found)],
            role: Role::Follower,
            term,
            vote,
            commit: snapshot.index,
            durable_last: log.last(),
            log,
        }
    }

    /// The part that the node plays.
    pub fn role(&self) -> Role {
        self.role
    }

    /// The term in which it does.
    pub fn term(&self) -> u64 {
        self.term
    }

    /// An observation of which this knows nothing: a read, a vote that leaves, a command of a session.
    pub fn note(&mut self, observation: Observation<'static>) {
        self.notes.push(Note::Plain(observation));
    }

    /// The node plays this part in this term, and has voted for `vote` in it.
    pub fn stands<P: Process>(&mut self, role: Role, term: u64, vote: Option<u32>, ctx: &mut Context<'_, P>) {
        let is_entered = term != self.term;
        if is_entered {
            self.note(Observation::Term { term });
        }
        if is_entered || role != self.role {
            self.note(Observation::Role { role, term });
            let role = match role {
                Role::Follower | Role::Learner => Part::Follower,
                Role::PreCandidate => Part::PreCandidate,
                Role::Candidate => Part::Candidate,
                Role::Leader => Part::Leader,
            };
            ctx.tell(|| Stand { role, term });
        }
        if vote != self.vote && vote.is_some() || is_entered && vote.is_some() {
            let candidate = vote.map(u64::from);
            ctx.tell(|| Vote { term, candidate });
        }
        (self.role, self.term, self.vote) = (role, term, vote);
    }

    /// The log in memory ends at `last` now, if it was longer.
    pub fn truncated<P: Process>(&mut self, last: u64, ctx: &mut Context<'_, P>) {
        let was = self.log.last();
        if last < was {
            self.note(Observation::Truncated { from: last + 1 });
            ctx.tell(|| Truncate { last, was });
            self.log.terms.truncate((last - self.log.start.index) as usize);
        }
    }

    /// The log in memory holds these entries now, which follow each other, and nothing behind them.
    pub fn appended<P: Process>(&mut self, entries: &[EntryMark], ctx: &mut Context<'_, P>) {
        let Some(first) = entries.first().map(|entry| entry.index) else {
            return;
        };
        self.truncated(first - 1, ctx);
        for entry in entries {
            self.note(Observation::Appended(*entry));
            self.log.terms.push(entry.term);
        }
        ctx.tell(|| Append {
            last: first - 1 + entries.len() as u64,
            was: first - 1,
            terms: spans(first, entries.iter().map(|entry| entry.term)),
        });
    }

    /// A leader's snapshot takes the place of state and log, of which nothing stays.
    pub fn installed<P: Process>(&mut self, last: LogMark, ctx: &mut Context<'_, P>) {
        let LogMark { index, term } = last;
        self.note(Observation::Installed { term, index });
        self.log = Log {
            start: last,
            terms: Vec::new(),
        };
        self.commit = index;
        let log = self.log.held();
        ctx.tell(|| Install { index, term, log });
    }

    /// The node has made a snapshot of its own state, of so many bytes.
    pub fn snapshot<P: Process>(&mut self, last: LogMark, bytes: u64, ctx: &mut Context<'_, P>) {
        let LogMark { index, term } = last;
        ctx.tell(|| Snapshot { index, term, bytes });
    }

    /// The node's commit index is this now.
    pub fn committed<P: Process>(&mut self, index: u64, ctx: &mut Context<'_, P>) {
        if index != self.commit {
            let was = std::mem::replace(&mut self.commit, index);
            self.note(Observation::Committed { index });
            ctx.tell(|| Commit { index, was });
        }
    }

    /// The state machine has applied an entry, and this is the hash of its state.
    pub fn applied<P: Process>(&mut self, entry: EntryMark, state_hash: u64, ctx: &mut Context<'_, P>) {
        self.note(Observation::Applied { entry, state_hash });
        let EntryMark { index, term, .. } = entry;
        ctx.tell(|| Apply { index, term });
    }

    /// The entry at `index` of the log in memory, or the snapshot that it begins with, holds a configuration: told
    /// right behind the entry or the snapshot.
    pub fn holds(&mut self, index: u64, members: &Members) {
        self.notes.push(Note::Configuration(index, members.clone()));
    }

    /// The node acts under the configuration of the entry or the snapshot at `index` from here on.
    pub fn acts_under<P: Process>(&mut self, index: u64, members: &Members, ctx: &mut Context<'_, P>) {
        self.note(Observation::ConfigurationActive { index });
        let ids = |nodes: &[u32]| nodes.iter().copied().map(u64::from).collect();
        ctx.tell(|| Configured {
            index,
            voters: ids(&members.voters),
            outgoing: ids(&members.outgoing),
            learners: ids(&members.learners),
        });
    }

    /// A sync has covered this write, and all before it.
    pub fn durable(&mut self, written: Written) {
        if let Some((term, voted_for)) = written.hard {
            self.note(Observation::DurableHardState { term, voted_for });
        }
        if let Some(LogMark { index, term }) = written.installed {
            self.durable_last = index;
            self.note(Observation::DurableInstalled { term, index });
        }
        for entry in written.entries {
            if entry.index <= self.durable_last {
                self.note(Observation::DurableTruncated { from: entry.index });
            }
            self.durable_last = entry.index;
            self.note(Observation::DurableAppended(entry));
        }
    }

    /// Tells everything that was noted, in order, and forgets it.
    ///
    /// # Errors
    /// The first error of `tell`; the rest is then forgotten too.
    pub fn tell<T: Tell>(&mut self, tell: &mut T) -> Result<(), T::Stop> {
        self.notes.drain(..).try_for_each(|note| match &note {
            Note::Plain(observation) => tell.observation(observation),
            Note::Booted(found) => tell.observation(&Observation::Booted {
                term: found.term,
                voted_for: found.vote,
                snapshot: found.snapshot.index,
                entries: &found.entries,
            }),
            Note::Configuration(index, members) => tell.observation(&Observation::ConfigurationAppended {
                index: *index,
                voters: &members.voters,
                outgoing: &members.outgoing,
                learners: &members.learners,
            }),
        })
    }
}
