//! Corrects the messages that synchronize logs, so that snapshots and reconfiguration can be tested beyond the defects
//! that `docs/foreign` describes.

use super::node::Paxos;
use super::settings::ServerConfig;
use super::{Entry, Snapshot};
use omnipaxos::messages::Message;
use omnipaxos::messages::sequence_paxos::PaxosMsg;
use omnipaxos::storage::SnapshotType;
use omnipaxos::util::LogEntry;

/// Corrects a message that `paxos` has just produced.
pub(crate) fn correct(message: &mut Message<Entry>, paxos: &Paxos, config: &ServerConfig) {
    let Message::SequencePaxos(message) = message else {
        return;
    };
    let sync = match &mut message.msg {
        PaxosMsg::AcceptSync(sync) => Some(&mut sync.log_sync),
        PaxosMsg::Promise(promise) => promise.log_sync.as_mut(),
        _ => None,
    };
    let Some(sync) = sync else { return };
    // omnipaxos-1: the receiver would merge a delta onto the wrong entries.
    if config.settings.whole_snapshots && matches!(sync.decided_snapshot, Some(SnapshotType::Delta(_))) {
        sync.decided_snapshot = Some(SnapshotType::Complete(prefix(paxos, sync.sync_idx)));
    }
    // omnipaxos-4: a receiver that has the stop sign would count it twice.
    if config.settings.stop_sign_once && sync.stopsign.is_some() {
        sync.sync_idx = sync.sync_idx.min(paxos.get_accepted_idx() - 1);
    }
}

/// Returns whether `message` answers an old promise (omnipaxos-2) with entries that have been compacted since. The
/// library would ask its storage to rewrite them.
pub(crate) fn is_obsolete(message: &Message<Entry>, paxos: &Paxos) -> bool {
    let Message::SequencePaxos(message) = message else {
        return false;
    };
    matches!(&message.msg, PaxosMsg::AcceptSync(sync) if sync.log_sync.sync_idx < paxos.get_compacted_idx())
}

/// Returns whether `message` would make a preparing leader forget a promise whose snapshot it may still adopt
/// (omnipaxos-10). It can be dropped, because its sender repeats it.
pub(crate) fn withdraws_promise(message: &Message<Entry>, paxos: &Paxos, config: &ServerConfig) -> bool {
    config.settings.keeps_promises
        && config.settings.sends_snapshots
        && paxos.get_current_leader() == Some((config.paxos.pid, false))
        && matches!(message, Message::SequencePaxos(message) if matches!(message.msg, PaxosMsg::PrepareReq { .. }))
}

/// Returns whether `message` shows that the leader waits for an answer that this follower will never give.
pub(crate) fn is_stranded(message: &Message<Entry>, paxos: &Paxos, config: &ServerConfig) -> bool {
    let Message::SequencePaxos(message) = message else {
        return false;
    };
    let last = || paxos.read(paxos.get_accepted_idx().saturating_sub(1));
    let ballot = match &message.msg {
        // omnipaxos-2: the follower has taken the answer to an earlier promise, and its latest was lost.
        PaxosMsg::Prepare(prepare) => prepare.n,
        // omnipaxos-9: its acknowledgement of the stop sign was lost.
        PaxosMsg::AcceptStopSign(sign)
            if config.settings.answers_stop_sign && matches!(last(), Some(LogEntry::StopSign(..))) =>
        {
            sign.n
        }
        _ => return false,
    };
    ballot == paxos.get_promise() && paxos.get_current_leader() == Some((message.from, true))
}

/// Returns the first `len` decided entries.
fn prefix(paxos: &Paxos, len: usize) -> Snapshot {
    let entries = paxos.read_decided_suffix(0).unwrap_or_default();
    let commands = entries.into_iter().flat_map(|entry| match entry {
        LogEntry::Decided(Entry(command)) => vec![command],
        LogEntry::Snapshotted(entry) => entry.snapshot.0,
        _ => Vec::new(),
    });
    Snapshot(commands.take(len).collect())
}
