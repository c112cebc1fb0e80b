//! Applies decided entries to the store, and compacts the log behind them.

use super::Entry;
use super::disk::Checkpoint;
use super::mutants::Mutant;
use super::node::{Ctx, Server};
use omnipaxos::storage::StopSign;
use omnipaxos::util::LogEntry;
use squall::prelude::*;

impl Server {
    /// Applies decided entries and responds to clients.
    pub(super) fn apply(&mut self, ctx: &mut Ctx<'_>) {
        for entry in self.unapplied() {
            match entry {
                LogEntry::Decided(Entry(command)) | LogEntry::Undecided(Entry(command)) => self.execute(&command, ctx),
                LogEntry::Snapshotted(entry) => {
                    // The snapshot holds the whole prefix, part of which is already applied.
                    for command in entry.snapshot.0.iter().skip(self.applied) {
                        self.execute(command, ctx);
                    }
                    self.applied = entry.trimmed_idx;
                }
                LogEntry::StopSign(sign, _) => self.stop(sign, ctx),
                LogEntry::Trimmed(index) => panic!("{index} entries are trimmed, and {} applied", self.applied),
            }
        }
    }

    fn unapplied(&self) -> Vec<LogEntry<Entry>> {
        let Some(paxos) = &self.paxos else { return Vec::new() };
        if self.has(Mutant::AppliedWhenAccepted) {
            return paxos.read_entries(self.applied..).unwrap_or_default();
        }
        paxos.read_decided_suffix(self.applied).unwrap_or_default()
    }

    fn execute(&mut self, command: &Command, ctx: &mut Ctx<'_>) {
        self.applied += 1;
        // Session and sequence number identify a command.
        self.decided
            .push(&(u64::from(command.session) << 48 | command.sequence).to_le_bytes());
        if let Some(reply) = self.store.apply(command) {
            self.respond((command.session, command.sequence), reply, ctx);
        }
    }

    fn stop(&mut self, sign: StopSign, ctx: &mut Ctx<'_>) {
        let by = sign.metadata.expect("it names the operator's request");
        self.decided.push(&by);
        self.respond(
            postcard::from_bytes(&by).expect("a server of this service wrote it"),
            Reply::Done,
            ctx,
        );
        self.begin(Checkpoint {
            members: sign.next_config,
            applied: 0,
            ..self.checkpoint()
        });
    }

    pub(super) fn checkpoint(&self) -> Checkpoint {
        Checkpoint {
            members: self.start.members.clone(),
            applied: self.applied,
            store: self.store.clone(),
            decided: (self.decided.len(), self.decided.hash()),
        }
    }

    pub(super) fn restore(&mut self, checkpoint: Checkpoint) {
        (self.store, self.applied) = (checkpoint.store, checkpoint.applied);
        // Otherwise keep the entries that were just applied, which are not checked yet.
        if checkpoint.decided != (self.decided.len(), self.decided.hash()) {
            self.decided.install(checkpoint.decided.0, checkpoint.decided.1);
        }
    }

    /// Takes a snapshot or trims the log, if that is due.
    pub(super) fn compact(&mut self, me: NodeId) {
        let peers = self.members().filter(|member| *member != me);
        let decided = peers.map(|peer| self.peers_decided.get(&peer).copied().unwrap_or_default());
        let (everywhere, leads) = (decided.fold(self.applied, usize::min), self.is_primary());
        let (Some(paxos), config) = (&mut self.paxos, &self.config) else {
            return;
        };
        let is_due = |index| config.snapshot_every > 0 && index >= paxos.get_compacted_idx() + config.snapshot_every;
        // An error means that it is too early.
        if config.sends_snapshots {
            if is_due(self.applied) {
                let _ = paxos.snapshot(Some(self.applied), !leads);
            }
        } else if leads && config.trims_decided && is_due(everywhere) {
            let _ = paxos.trim(Some(everywhere));
        } else if leads && !config.trims_decided && is_due(self.applied) {
            let _ = paxos.trim(None);
        }
    }
}
