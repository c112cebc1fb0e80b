//! A server that drives the library with the loop from its documentation: handle the input, execute the actions in
//! order, and continue once the writes are durable.

use super::log::{self, Commands, Configuration, Entries, Saved, Snapshot, describe, mark, marks, position};
use super::{Mutant, Settings, message::Message};
use noraft::Message::{AppendEntriesCall, AppendEntriesReply};
use noraft::{Action, ClusterConfig, Log, LogEntries, LogIndex, LogPosition, Node, Term};
use squall::kit::{Journal, Mistake, Options, Request, Response, Service, require};
use squall::logbook::{LogWrite, Logbook, RecoveredState};
use squall::prelude::*;
use std::collections::{BTreeMap, VecDeque};

#[expect(clippy::large_enum_variant, reason = "nearly every input is a message")]
enum Input {
    Timeout,
    Message(Message),
    Request(ClientId, Request),
}

/// What a request waits for: its entry, or for a read, a quorum's answer to a heartbeat.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Awaited {
    Entry(LogPosition),
    Round(u64),
}

/// A write, and the messages that wait for its sync.
type Unsynced = (LogWrite, Vec<(NodeId, noraft::Message)>);

/// A server of the key-value service.
pub struct Server {
    options: Options,
    settings: Settings,
    mutant: Option<Mutant>,
    pub(super) raft: Node,
    pub(super) commands: Commands,
    pub(super) book: Logbook,
    journal: Journal<Saved, Message, Unsynced>,
    pub(super) service: Service<Awaited>,
    inbox: VecDeque<Input>,
    pub(super) snapshot: Snapshot,
    /// Heartbeat numbers: the last one sent, the last one each peer acknowledged, and the last one each peer sent.
    pub(super) round: u64,
    answered: BTreeMap<noraft::NodeId, u64>,
    pub(super) heard: BTreeMap<noraft::NodeId, u64>,
}

pub(super) type Ctx<'a> = Context<'a, Server>;

impl Process for Server {
    type Config = (Options, Settings, Option<Mutant>);
    type Message = Message;
    type Request = Request;
    type Response = Response;

    fn boot(&(options, settings, mutant): &Self::Config, image: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        let (journal, records) = Journal::<Saved, _, _>::recover(image, &options);
        let (mut commands, mut snapshot, mut hard) = (Commands::new(), Snapshot::default(), (0, None));
        let mut log = Log::new(ClusterConfig::new(), LogEntries::new(LogPosition::ZERO));
        for saved in &records {
            hard = saved.hard.unwrap_or(hard);
            if let Some(taken) = &saved.snapshot {
                let last = position(taken.last);
                let behind = log.entries().since(last).unwrap_or(LogEntries::new(last));
                log = Log::new(taken.members.unpack(), behind);
                snapshot = taken.clone();
            }
            if let Some(entries) = &saved.entries {
                log.append_suffix(&entries.unpack(&mut commands));
            }
        }
        let found = RecoveredState {
            term: hard.0,
            vote: None,
            snapshot: snapshot.last,
            entries: marks(log.entries(), &commands),
            commit: snapshot.last.index,
        };
        let id = noraft::NodeId::new(ctx.id().0.into());
        let mut server = Self {
            options,
            settings,
            mutant,
            raft: match records.is_empty() {
                true => Node::start(id),
                false => Node::restart(id, Term::new(hard.0), hard.1.map(noraft::NodeId::new), log),
            },
            commands,
            book: Logbook::new(found, ctx),
            journal,
            service: Service::new(&options, ctx),
            inbox: VecDeque::new(),
            snapshot: Snapshot::default(),
            // This keeps a late reply from an earlier boot from matching a new heartbeat.
            round: u64::from(ctx.boots()) << 32,
            answered: BTreeMap::new(),
            heard: BTreeMap::new(),
        };
        if snapshot.last.index > 0 {
            server.restore(snapshot, ctx);
        } else if records.is_empty() && id.get() == 0 {
            let founders = (0..options.founders.into()).map(noraft::NodeId::new);
            server.raft.create_cluster(&Vec::from_iter(founders));
        }
        server.report(ctx);
        server.act(None, ctx);
        server.work(None, ctx);
        server
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.work(Some(Input::Timeout), ctx);
    }

    fn on_message(&mut self, _: NodeId, message: Message, ctx: &mut Ctx<'_>) {
        self.work(Some(Input::Message(message)), ctx);
    }

    fn on_request(&mut self, client: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        self.work(Some(Input::Request(client, request)), ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.journal.synced(token);
        self.work(None, ctx);
    }

    fn on_sync_failed(&mut self, token: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        self.journal.sync_failed(token, ctx);
    }

    fn is_primary(&self) -> bool {
        self.raft.role().is_leader()
    }
}

impl Server {
    /// Handles the queued inputs and this one, unless the writes of earlier inputs are still syncing.
    fn work(&mut self, input: Option<Input>, ctx: &mut Ctx<'_>) {
        self.inbox.extend(input);
        loop {
            let (written, sent) = self.journal.release(ctx).unwrap_or_default();
            if !self.journal.is_idle() {
                return;
            }
            self.report(ctx);
            self.book.durable(written);
            sent.iter().for_each(|(to, call)| self.report_sent(*to, call));
            self.finish(ctx);
            let Some(input) = self.inbox.pop_front() else { return };
            let covered = self.snapshot.last;
            self.handle(input, ctx);
            // Commands that are proposed one after the other share their actions: "pipelining".
            // A sole voter's commands count once they are durable, which must be before its members change.
            let is_alone = self.raft.config().voters.len() == 1;
            let replaces = |raft: &Node, by| raft.actions().append_log_entries.is_some() && by > raft.current_term();
            while let Some(next) = self.inbox.pop_front_if(|next| match next {
                Input::Request(_, request) => !(is_alone && request.operation.changes_members()),
                Input::Message(next) if replaces(&self.raft, next.call.term()) => self.settings.merges_messages,
                _ => self.settings.merges_messages || self.settings.merges_safely,
            }) {
                self.handle(next, ctx);
            }
            self.act((self.snapshot.last != covered).then(|| self.snapshot.clone()), ctx);
        }
    }

    fn handle(&mut self, input: Input, ctx: &mut Ctx<'_>) {
        match input {
            Input::Timeout => self.raft.handle_election_timeout(),
            Input::Request(client, request) => self.request(client, request, ctx),
            Input::Message(message) => self.receive(message, ctx),
        }
        self.report(ctx);
    }

    fn receive(&mut self, message: Message, ctx: &mut Ctx<'_>) {
        let (call, config, id) = (&message.call, self.raft.config(), self.raft.id());
        let filters = !self.settings.non_voters_vote || config.voters.contains(&id) || config.new_voters.contains(&id);
        if self.settings.ignores_disruption && filters && self.raft.could_be_disruptive_request_vote(call) {
            return;
        }
        require(self.raft.handle_message(call), "the message is of no valid execution");
        if let Some(entries) = message.entries {
            entries.unpack(&mut self.commands);
            self.heard.insert(call.from(), message.round);
        } else if matches!(call, AppendEntriesReply { term, .. } if *term == self.raft.current_term()) {
            let last = self.answered.entry(call.from()).or_default();
            *last = message.round.max(*last);
        } else if let Some(snapshot) = message.snapshot
            && let last = position(snapshot.last)
            && !self.raft.log().entries().contains(last)
            && self.raft.handle_snapshot_installed(last, snapshot.members.unpack())
        {
            self.book.installed(snapshot.last, ctx);
            self.restore(snapshot, ctx);
        }
    }

    fn restore(&mut self, snapshot: Snapshot, ctx: &mut Ctx<'_>) {
        self.service.restore(snapshot.last.index, snapshot.state.clone());
        self.book
            .configured(snapshot.last.index, &snapshot.members.members(), ctx);
        self.snapshot = snapshot;
    }

    fn request(&mut self, client: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        let leader = self.raft.voted_for().map(|id| NodeId(id.get() as u16));
        let awaited = match &request.operation {
            Operation::Campaign => {
                self.raft.handle_election_timeout();
                return self.service.respond(client, &request, Reply::Done, ctx);
            }
            _ if !self.is_primary() => return self.service.refuse(client, &request, leader, ctx),
            Operation::Read { .. } => {
                self.raft.heartbeat();
                self.round += 1;
                Awaited::Round(self.round)
            }
            order if order.changes_members() => match log::plan_change(self.raft.config(), order) {
                Some(config) => Awaited::Entry(self.raft.propose_config(config)),
                None => return self.service.respond(client, &request, Reply::Refused, ctx),
            },
            _ => {
                let position = self.raft.propose_command();
                self.commands.insert(position, request.command());
                Awaited::Entry(position)
            }
        };
        self.service.proposed(awaited, client, request, ctx);
    }

    /// Executes the actions in the library's order: writes first, then sends.
    fn act(&mut self, installed: Option<Snapshot>, ctx: &mut Ctx<'_>) {
        let (mut saved, mut written, mut outbox) = (Saved::default(), LogWrite::default(), Vec::new());
        let makes = |mistake| self.options.mistake == Some(mistake);
        saved.snapshot = installed.filter(|_| !makes(Mistake::SnapshotNotWritten));
        written.installed = saved.snapshot.as_ref().map(|snapshot| snapshot.last);
        let applied = LogIndex::new(self.service.applied());
        for action in std::mem::take(self.raft.actions_mut()) {
            match action {
                Action::SetElectionTimeout => {
                    let timeout = match self.is_primary() {
                        true => self.options.heartbeat,
                        false => self.options.draw_election_timeout(ctx),
                    };
                    // "An existing timeout is cancelled when a new one is set."
                    self.inbox.retain(|input| !matches!(input, Input::Timeout));
                    ctx.set_timer(Some(ctx.now() + timeout));
                }
                Action::SaveCurrentTerm | Action::SaveVotedFor => {
                    let (term, vote) = (self.raft.current_term().get(), self.raft.voted_for());
                    saved.hard = (!makes(Mistake::TermForgotten)).then(|| (term, vote.map(noraft::NodeId::get)));
                    written.hard = Some((term, None));
                }
                Action::AppendLogEntries(entries) => {
                    let is_forgotten = self.is_primary() && makes(Mistake::OwnEntriesForgotten);
                    saved.entries = (!is_forgotten).then(|| Entries::pack(&entries, &self.commands));
                    written.entries = marks(&entries, &self.commands);
                }
                Action::BroadcastMessage(call) => {
                    // "Integrations may pipeline outbound messages earlier", but must not expose non-durable state.
                    let is_safe = matches!(call, AppendEntriesCall { commit_index, .. } if commit_index <= applied);
                    let messages = self.raft.peers().map(|peer| self.pack(peer, call.clone()));
                    match self.settings.broadcasts_early && is_safe && saved.hard.is_none() {
                        true => messages.for_each(|(to, message)| ctx.send(to, message)),
                        false => outbox.extend(messages),
                    }
                }
                Action::SendMessage(to, call) => outbox.push(self.pack(to, call)),
                Action::InstallSnapshot(to) => outbox.push(self.pack_snapshot(to)),
            }
        }
        let others = outbox.iter().filter(|(_, message)| message.entries.is_none());
        let receipt = (written, others.map(|(to, sent)| (*to, sent.call.clone())).collect());
        if saved == Saved::default() {
            return self.journal.defer(outbox, receipt, ctx);
        }
        self.journal.append(&saved, ctx);
        self.journal.flush(outbox, receipt, ctx);
    }

    /// Applies committed entries, answers clients and takes a snapshot if one is due, now that the writes are durable.
    fn finish(&mut self, ctx: &mut Ctx<'_>) {
        let (commit, first) = (self.raft.commit_index().get(), self.service.applied() + 1);
        self.book.committed(commit, ctx);
        let due = match self.mutant {
            Some(Mutant::AppliedWhenAppended) => first..=self.raft.log().last_position().index.get(),
            Some(Mutant::AppliedAsShown) => first - 1..=commit,
            _ => first..=commit,
        };
        due.for_each(|index| self.apply(index, ctx));
        for (client, request) in self.service.take_if(|awaited| match awaited {
            Awaited::Entry(at) => self.raft.get_commit_status(*at).is_rejected(),
            Awaited::Round(_) => !self.raft.role().is_leader(),
        }) {
            self.service.refuse(client, &request, None, ctx);
        }
        // The steps in `Node::heartbeat`: await a quorum of replies to a heartbeat, and run the query.
        let (raft, members) = (&self.raft, self.book.members());
        let has_own_entry = raft.log().entries().get_term(raft.commit_index()) == Some(raft.current_term());
        let has_heard = |node, round| node == raft.id() || self.answered.get(&node) >= Some(&round);
        let is_heard = |round| members.has_quorum(|node| has_heard(u64::from(node).into(), round));
        let is_due = |awaited: &Awaited| matches!(awaited, Awaited::Round(round) if is_heard(*round));
        let may_read = has_own_entry || !self.settings.reads_after_own_entry;
        for (client, request) in self.service.take_if(|awaited| may_read && is_due(awaited)) {
            self.service.serve(client, &request, ctx);
        }
        if self.service.is_snapshot_due(self.snapshot.last.index) {
            let applied = LogIndex::new(self.service.applied());
            let (at, config) = self.raft.log().get_position_and_config(applied).expect("it is held");
            let (last, members, state) = (mark(at), Configuration::pack(config), self.service.snapshot());
            assert!(self.raft.handle_snapshot_installed(at, members.unpack()));
            self.snapshot = Snapshot { last, members, state };
            self.commands.retain(|place, _| place.index > at.index);
            self.book.snapshot(last, 0, ctx);
            self.book.compacted(last.index);
            let (snapshot, nothing) = (Some(self.snapshot.clone()), Saved::default());
            self.journal.append(&Saved { snapshot, ..nothing }, ctx);
        }
    }

    fn apply(&mut self, index: u64, ctx: &mut Ctx<'_>) {
        let described = describe(self.raft.log().entries(), index, &self.commands);
        let Some((entry, _)) = described else { return };
        let at = LogPosition::new(Term::new(entry.term), LogIndex::new(index));
        let is_meant = |key: &LogPosition| key.index == at.index && self.mutant == Some(Mutant::CommandsByIndex);
        let command = self.commands.iter().find(|(key, _)| **key == at || is_meant(key));
        let reply = command.map_or(Some(Reply::Done), |(_, command)| self.service.execute(command));
        self.service.advance(entry, &reply, &mut self.book, ctx);
        if let Some(((client, request), reply)) = self.service.take(&Awaited::Entry(at)).zip(reply) {
            self.service.respond(client, &request, reply, ctx);
        }
    }
}
