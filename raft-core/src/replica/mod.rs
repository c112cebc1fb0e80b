//! A replica of any [`Machine`]: the core, with sessions, linearizable reads and snapshots. It has no I/O either.
//!
//! The contract is the core's: **after each input, drain [`Replica::poll_output`], and call [`Replica::timeout`] at
//! [`Replica::next_deadline`].** The README's rules for messages, writes and restarts hold. Those for the state machine
//! are kept here, so a driver only sends, writes and responds.
//!
//! | module | owns |
//! |---|---|
//! | `machine`, `io` | the trait that an application implements, and the requests and outputs |
//! | `proposal`, `state` | the layout of entries and of snapshots, and what applying an entry does |
//! | `snapshot_job` | a snapshot that is made on another thread |
//! | `receiving` | keeps what the machine cannot read from being acknowledged |
//! | `unread`, `differences`, `items` | finds the part of an encoded value that decoding drops |
//! | `cbor` | the default encoding |

mod cbor;
mod differences;
mod io;
mod items;
mod machine;
mod proposal;
mod receiving;
mod snapshot_job;
mod state;
mod unread;

pub use io::{Error, Output, Request, Response};
pub use machine::Machine;
pub use proposal::{Proposal, Unreadable};
pub use snapshot_job::SnapshotJob;
pub use state::{decode_command, decode_snapshot};
pub use unread::decode_request;

use crate::io::{Answer, Input, Outcome, Output as CoreOutput};
use crate::message::Message;
use crate::raft::Raft;
use crate::sessions::Sessions;
use crate::types::{Entry, Index, RequestId, Time, WriteId};
use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::String;
use state::{State, decode_checked_entry, decode_entry};

/// One node's copy of a machine, with the core that feeds it.
///
/// **Inputs** are [`request`](Self::request), [`receive`](Self::receive), [`persisted`](Self::persisted),
/// [`write_failed`](Self::write_failed), [`timeout`](Self::timeout) and [`campaign`](Self::campaign). **Outputs** come
/// from [`poll_output`](Self::poll_output). The other methods only look. No call gives the core more than one input, so
/// whoever looks at [`raft`](Self::raft) after each call sees every step.
#[derive(Clone, Debug)]
pub struct Replica<M: Machine> {
    raft: Raft,
    state: State<M>,
    /// The last entry that `state` covers.
    applied: Index,
    /// The last entry that was on the disk at the start. Later ones were checked when they came.
    last_stored: Index,
    /// The requests that the core has not answered.
    waiting: BTreeMap<RequestId, Waiting<M::Query>>,
    /// The response to the proposal in entry `applied`, until it is given out.
    latest: Option<Response<M::Reply>>,
    /// Outputs about requests and messages that never reached the core.
    rejected: VecDeque<Output<M::Reply>>,
    /// The leader's snapshot that ends at this index, from when it was checked until it replaces the state.
    received: Option<(Index, State<M>)>,
    /// What a leader has last sent that cannot be read. It is reported once, and not decoded again.
    unreadable: Option<receiving::Part>,
    /// Set once, when the replica stops.
    error: Option<Error>,
}

#[derive(Clone, Debug)]
enum Waiting<Q> {
    Proposal,
    Query(Q),
    Read,
    Operator,
}

impl<M: Machine> Replica<M> {
    /// Starts a replica on a core that has just been restored. The machine starts from that core's snapshot.
    ///
    /// # Errors
    /// If the snapshot does not decode in full.
    pub fn new(raft: Raft) -> Result<Self, Error> {
        let (applied, state) = match raft.snapshot() {
            Some(snapshot) => (snapshot.last.index, State::decode(snapshot.last.index, &snapshot.data)?),
            None => (0, State::new()),
        };
        let last_stored = raft.log().last_index();
        Ok(Self {
            raft,
            state,
            applied,
            last_stored,
            waiting: BTreeMap::new(),
            latest: None,
            rejected: VecDeque::new(),
            received: None,
            unreadable: None,
            error: None,
        })
    }

    /// Takes a request, which gets one [`Output::Respond`] with this `id`.
    ///
    /// # Panics
    /// If another request with this `id` still waits.
    pub fn request(&mut self, now: Time, id: RequestId, request: Request<M>) {
        assert!(!self.waiting.contains_key(&id), "{id:?} is still in use");
        let (waiting, input) = match request {
            Request::Open => return self.propose(now, id, Proposal::open::<M>(None)),
            Request::Command {
                session,
                sequence,
                command,
            } => return self.propose(now, id, Proposal::command::<M>(session, sequence, &command)),
            Request::Propose(proposal) => return self.propose(now, id, Ok(proposal)),
            Request::Read => (Waiting::Read, Input::Read { id }),
            Request::Query(query) => (Waiting::Query(query), Input::Read { id }),
            Request::Members(members) => (Waiting::Operator, Input::ChangeMembership { id, members }),
            Request::Transfer(to) => (Waiting::Operator, Input::Transfer { id, to }),
        };
        self.waiting.insert(id, waiting);
        self.raft.handle(now, input);
    }

    fn propose(&mut self, now: Time, id: RequestId, proposal: Result<Proposal, String>) {
        match proposal {
            Ok(Proposal { payload }) => {
                self.waiting.insert(id, Waiting::Proposal);
                self.raft.handle(now, Input::Propose { id, payload });
            }
            Err(why) => self.rejected.push_back(Output::Respond(id, Response::BadCommand(why))),
        }
    }

    /// Takes a message from another node.
    pub fn receive(&mut self, now: Time, message: Message) {
        if let Some(message) = self.keep_readable(message) {
            self.raft.handle(now, Input::Message(message));
        }
    }

    /// Learns that this write, and every write before it, is durable.
    pub fn persisted(&mut self, now: Time, id: WriteId) {
        self.raft.handle(now, Input::Persisted(id));
    }

    /// Learns that this write has failed. See [`Input::WriteFailed`] for how to go on.
    pub fn write_failed(&mut self, now: Time, id: WriteId) {
        self.raft.handle(now, Input::WriteFailed(id));
    }

    /// Learns that the clock has reached [`next_deadline`](Self::next_deadline).
    pub fn timeout(&mut self, now: Time) {
        self.raft.handle(now, Input::Timeout);
    }

    /// Campaigns now, on an operator's order. See [`Input::Campaign`].
    pub fn campaign(&mut self, now: Time) {
        self.raft.handle(now, Input::Campaign);
    }

    /// Returns the next action or news. Committed entries are applied here, one in a call.
    ///
    /// # Errors
    /// If an entry or a snapshot does not decode in full. Stop the node: every later call returns the same error.
    pub fn poll_output(&mut self, now: Time) -> Result<Option<Output<M::Reply>>, Error> {
        if let Some(error) = &self.error {
            return Err(error.clone());
        }
        if let Some(output) = self.rejected.pop_front() {
            return Ok(Some(output));
        }
        let Some(output) = self.raft.poll_output() else {
            return Ok(None);
        };
        let carried_out = self.carry_out(now, output);
        carried_out
            .map(Some)
            .inspect_err(|error| self.error = Some(error.clone()))
    }

    fn carry_out(&mut self, now: Time, output: CoreOutput) -> Result<Output<M::Reply>, Error> {
        Ok(match output {
            CoreOutput::Send(message) => Output::Send(message),
            CoreOutput::Persist(persist) => Output::Persist(persist),
            CoreOutput::Apply(entry) => self.apply(now, entry)?,
            CoreOutput::Restore(snapshot) => {
                self.state = match self.received.take() {
                    Some((index, state)) if index == snapshot.last.index => state,
                    _ => State::decode(snapshot.last.index, &snapshot.data)?,
                };
                self.applied = snapshot.last.index;
                self.raft.handle(now, Input::Applied(self.applied));
                Output::Restored(snapshot)
            }
            CoreOutput::TakeSnapshot { .. } => {
                let index = self.applied;
                let data = self.state.encode(index)?;
                State::<M>::check(index, &data)?;
                let taken = Input::SnapshotTaken {
                    index,
                    data: data.clone(),
                };
                self.raft.handle(now, taken);
                Output::SnapshotTaken { index, data }
            }
            CoreOutput::Answer(answer) => Output::Respond(answer.id, self.respond(answer)),
        })
    }

    fn apply(&mut self, now: Time, entry: Entry) -> Result<Output<M::Reply>, Error> {
        let mut reply = None;
        let operation = if entry.index <= self.last_stored {
            decode_entry::<M>(&entry)?
        } else {
            decode_checked_entry::<M>(&entry)?
        };
        if let Some(operation) = operation {
            let effect = self.state.apply(entry.index, operation);
            self.latest = Some(effect.response);
            reply = effect.executed;
        }
        self.applied = entry.index;
        self.raft.handle(now, Input::Applied(entry.index));
        Ok(Output::Applied { entry, reply })
    }

    fn respond(&mut self, answer: Answer) -> Response<M::Reply> {
        let waiting = self.waiting.remove(&answer.id);
        match (waiting.expect("the core answers each request once"), answer.outcome) {
            (Waiting::Query(query), Outcome::Readable { .. }) => Response::Reply {
                reply: self.state.machine.query(query),
                index: self.applied,
            },
            (Waiting::Read, Outcome::Readable { .. }) => Response::Readable,
            (Waiting::Proposal, Outcome::Committed { .. }) => {
                self.latest.take().expect("the answer comes right after its entry")
            }
            (Waiting::Operator, Outcome::Committed { .. } | Outcome::Transferred) => Response::Done,
            (_, Outcome::Refused(refusal)) => Response::Refused(refusal),
            _ => Response::Unknown,
        }
    }

    /// Checks that the machine reads every entry after its snapshot in full. A driver does so at its start, to refuse
    /// a later version's log before it acknowledges any of it.
    ///
    /// # Errors
    /// Names the first entry that it cannot read.
    pub fn check_log(&self) -> Result<(), Error> {
        for entry in self.raft.log().from(self.applied + 1) {
            decode_entry::<M>(entry)?;
        }
        Ok(())
    }

    /// When to call [`timeout`](Self::timeout), if ever.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Time> {
        self.raft.next_deadline()
    }

    /// The core, for its status and its log.
    #[must_use]
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// The machine, which may be behind other replicas. Only a [`Request::Query`] reads it linearizably.
    #[must_use]
    pub fn machine(&self) -> &M {
        &self.state.machine
    }

    /// The sessions, as of the same entry as the machine.
    #[must_use]
    pub fn sessions(&self) -> &Sessions<M::Reply> {
        &self.state.sessions
    }

    /// The last entry that the machine has applied.
    #[must_use]
    pub fn applied(&self) -> Index {
        self.applied
    }

    /// Reseeds the core. See [`Raft::reseed`].
    pub fn reseed(&mut self, seed: u64) {
        self.raft.reseed(seed);
    }
}
