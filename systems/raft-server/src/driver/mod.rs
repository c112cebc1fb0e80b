//! The task that owns the replica. It never waits for a disk, a socket or a snapshot, only for its next event.
//!
//! | module | owns |
//! |---|---|
//! | `clients` | requests and their answers |
//! | `upgrades` | asks members of other versions before a command is proposed |
//! | `members` | lets a new member catch up before it votes |
//! | `snapshots` | has snapshots made beside the driver |
//! | `heartbeats` | saves the heartbeats that the next entries make needless |
//! | `repairs` | follows up on a node that has lost entries |

mod clients;
mod heartbeats;
mod members;
mod repairs;
mod snapshots;
mod upgrades;

use crate::dialect::Dialect;
use crate::disk::{Job, SnapshotFile};
use crate::event::Event;
use crate::notes::Note;
use crate::options::Options;
use crate::peers::Peers;
use crate::protocol::{Answer, Asked, Response, Upkeep};
use crate::roster;
use raft_core::replica::{Error, Output, Replica};
use raft_core::{Index, Machine, Message, NodeId, Raft, RequestId, Role, Status, Time};
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::pin::pin;
use tokio::sync::mpsc;
use tokio::time::{Duration, Instant, timeout_at};

/// The most events that are handled together. Their proposals share one write and one message to each peer.
const BATCH_MAX: usize = 256;

/// The driver's ways to the other tasks.
pub(crate) struct Links<L> {
    pub(crate) peers: Peers,
    pub(crate) roster: roster::Handle,
    pub(crate) jobs: mpsc::UnboundedSender<Job>,
    pub(crate) snapshots: SnapshotFile,
    /// Leads to the driver itself.
    pub(crate) events: mpsc::Sender<Event<L>>,
}

pub(crate) struct Driver<M: Machine, L> {
    replica: Replica<M>,
    links: Links<L>,
    directory: PathBuf,
    start: Instant,
    /// The clients that wait for an answer, and the number of the last request.
    waiting: BTreeMap<RequestId, clients::Waiting<M::Query>>,
    requests: u64,
    polls: upgrades::Polls,
    changes: members::Changes,
    snapshots: snapshots::Snapshots,
    heartbeats: heartbeats::Heartbeats,
    /// When each peer was last heard, and when this node last did not lead.
    heard: BTreeMap<NodeId, Time>,
    followed_until: Time,
    /// After damage, the entry that the node must have again before it votes.
    fence: Option<Index>,
    /// What a leader has sent that this version cannot read: its index, and the reason.
    unreadable: Option<(Index, String)>,
}

impl<M: Machine, L: Dialect<M>> Driver<M, L> {
    pub(crate) fn new(options: &Options, replica: Replica<M>, fence: Option<Index>, links: Links<L>) -> Self {
        Self {
            replica,
            links,
            directory: options.directory.clone(),
            start: Instant::now(),
            waiting: BTreeMap::new(),
            requests: 0,
            polls: upgrades::Polls::new(),
            changes: members::Changes::default(),
            snapshots: snapshots::Snapshots::new(options),
            heartbeats: heartbeats::Heartbeats::default(),
            heard: BTreeMap::new(),
            followed_until: Time(0),
            fence,
            unreadable: None,
        }
    }

    /// Runs the replica, from the moment at which its cluster is `founded`.
    pub(crate) async fn run(
        mut self,
        founded: impl Future<Output = io::Result<()>>,
        mut inbox: mpsc::Receiver<Event<L>>,
        mut observe: impl FnMut(&Status),
    ) -> io::Result<()> {
        let mut events = Vec::new();
        let mut observed = Some(self.raft().status());
        observe(&self.raft().status());
        self.stand_by(founded, &mut inbox).await?;
        loop {
            let status = self.raft().status();
            if observed.replace(status) != Some(status) {
                observe(&status);
            }
            self.lift_fence(&status)?;
            // Receiving is safe to cancel: an event is either in the channel or in `events`.
            let receive = inbox.recv_many(&mut events, BATCH_MAX);
            let deadlines = [self.replica.next_deadline(), self.heartbeats.next_deadline()];
            match deadlines.into_iter().flatten().min() {
                Some(Time(deadline)) => _ = timeout_at(self.start + Duration::from_nanos(deadline), receive).await,
                None => _ = receive.await,
            }
            if status.role != Role::Leader {
                self.followed_until = self.now();
            }
            if events.is_empty() {
                self.replica.timeout(self.now());
            }
            for event in events.drain(..) {
                self.take(event)?;
            }
            self.close_polls();
            self.change_members();
            while let Some(output) = self.replica.poll_output(self.now()).map_err(io::Error::other)? {
                self.carry_out(output)?;
            }
            for heartbeat in self.heartbeats.take_due(self.now()) {
                self.links.peers.send(heartbeat);
            }
            self.begin_snapshot_if_due()?;
        }
    }

    /// Keeps the replica from all input until its cluster is `founded`, and meanwhile tells clients to try again.
    async fn stand_by(
        &mut self,
        founded: impl Future<Output = io::Result<()>>,
        inbox: &mut mpsc::Receiver<Event<L>>,
    ) -> io::Result<()> {
        let mut founded = pin!(founded);
        loop {
            let event = tokio::select! {
                biased;
                result = &mut founded => {
                    // The replica's time is still 0, and its first election timeout begins now.
                    self.start = Instant::now();
                    return result;
                }
                Some(event) = inbox.recv() => event,
            };
            match event {
                Event::Request(Asked::Upkeep(Upkeep::Status {}), _) | Event::Address(..) => self.take(event)?,
                Event::Request(_, client) => _ = client.send(Answer::Plain(Response::Retry(None))),
                // Raft survives the loss of messages, and no write or snapshot has begun.
                Event::Message(_) | Event::Note(..) | Event::Durable(..) | Event::Snapshot(_) => {}
            }
        }
    }

    fn now(&self) -> Time {
        Time(self.start.elapsed().as_nanos() as u64)
    }

    fn raft(&self) -> &Raft {
        self.replica.raft()
    }

    /// Whether `time` is less than the longest election timeout ago.
    fn is_recent(&self, time: Time) -> bool {
        self.now() < time.after(self.raft().config().election_timeout_max)
    }

    /// Whether this leader's heartbeats to a node are being answered.
    fn is_answering(&self, node: NodeId) -> bool {
        node == self.raft().config().id || self.heard.get(&node).is_some_and(|heard| self.is_recent(*heard))
    }

    fn take(&mut self, event: Event<L>) -> io::Result<()> {
        match event {
            Event::Message(message) => self.receive(message),
            Event::Note(from, Note::CanRead { question, entry }) => self.answer_question(from, question, &entry),
            Event::Note(from, Note::Read { question, failure }) => self.count_answer(from, question, failure),
            Event::Note(_, Note::Fenced(index)) => self.fill_log_up_to(index),
            Event::Note(from, Note::Acknowledged(term, index)) => self.check_acknowledged(from, term, index)?,
            Event::Request(asked, client) => self.admit(asked, client),
            Event::Durable(id, messages) => {
                for message in messages {
                    self.links.peers.send(message);
                }
                self.replica.persisted(self.now(), id);
            }
            Event::Address(node, address) => self.links.peers.add(node, address),
            Event::Snapshot(made) => self.end_snapshot(made?),
        }
        Ok(())
    }

    fn receive(&mut self, message: Message) {
        let now = self.now();
        if self.links.peers.knows(message.from) {
            self.heard.insert(message.from, now);
        }
        self.look_for_loss(&message);
        self.replica.receive(now, message);
    }

    fn carry_out(&mut self, output: Output<M::Reply>) -> io::Result<()> {
        match output {
            Output::Send(message) => {
                if let Some(message) = self.heartbeats.hold(self.now(), message) {
                    self.links.peers.send(message);
                }
            }
            Output::Persist(persist) => self.give_to_disk(Job::Write(persist))?,
            Output::Respond(id, response) => self.respond(id, response),
            Output::Applied { entry, .. } => self.snapshots.count(&entry),
            Output::Restored(_) => self.snapshots.reset(),
            Output::Unreadable(error) => {
                log::error!("{} stays behind, since {error}", self.raft().config().id);
                if let Error::Entry(index, _) | Error::Snapshot(index, _) = error {
                    self.unreadable = Some((index, format!("it stays behind, since {error}")));
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn give_to_disk(&self, job: Job) -> io::Result<()> {
        let sent = self.links.jobs.send(job);
        sent.map_err(|_| io::Error::other("the server has stopped"))
    }
}
