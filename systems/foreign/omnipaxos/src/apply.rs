//! Applies decided entries to the store, and compacts the log behind them.

use super::Entry;
use super::disk::Checkpoint;
use super::node::{Ctx, Server};
use super::settings::Mutant;
use omnipaxos::storage::StopSign;
use omnipaxos::util::LogEntry;
use squall::kit::{self, State};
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
        let Command { session, sequence, .. } = *command;
        // Session and sequence number identify a command.
        let content = (u64::from(session) << 48 | sequence).to_le_bytes();
        self.service.decide_named(&content, command.clone());
        if let Some(reply) = self.service.execute(command) {
            self.service.answer(Attempt { session, sequence }, reply, ctx);
        }
    }

    fn stop(&mut self, sign: StopSign, ctx: &mut Ctx<'_>) {
        let by = sign.metadata.expect("it names the operator's request");
        let (session, sequence) = kit::decode(&by);
        let name = format!("the stop sign that command {sequence} of session {session} asked for");
        self.service.decide_named(&by, name);
        self.service.answer(Attempt { session, sequence }, Reply::Done, ctx);
        self.begin(Checkpoint {
            members: sign.next_config,
            applied: 0,
            ..self.checkpoint()
        });
    }

    pub(super) fn checkpoint(&self) -> Checkpoint {
        let State { store, hash, .. } = self.service.snapshot();
        Checkpoint {
            members: self.start.members.clone(),
            applied: self.applied,
            store,
            decided: (self.service.applied(), hash),
        }
    }

    pub(super) fn restore(&mut self, checkpoint: Checkpoint) {
        let (entries, hash) = checkpoint.decided;
        self.service.restore(entries, State::new(checkpoint.store, hash));
        self.applied = checkpoint.applied;
    }

    /// Takes a snapshot or trims the log, if that is due.
    pub(super) fn compact(&mut self, me: NodeId) {
        let peers = self.members().filter(|member| *member != me);
        let decided = peers.map(|peer| self.peers_decided.get(&peer).copied().unwrap_or_default());
        let (everywhere, leads) = (decided.fold(self.applied, usize::min), self.is_primary());
        let Some(paxos) = &mut self.paxos else { return };
        let (config, every) = (&self.config.settings, self.config.settings.snapshot_every as usize);
        let is_due = |index| every > 0 && index >= paxos.get_compacted_idx() + every;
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
