//! Makes a new cluster of one from a node's files, when no majority is left to do better.
//!
//! This leaves Raft's guarantees. What only other nodes had is lost, and the node's uncommitted entries take effect.

use crate::disk::{self, Folder, Writer};
use crate::roster::Roster;
use raft_core::replica::Replica;
use raft_core::{Config, Configuration, Content, Entry, HardState, Machine, NodeId, Raft, Time};
use std::io::{self, Error};
use std::net::SocketAddr;

/// Returns what was done, for the operator. If this is interrupted, it can be repeated.
pub(crate) async fn recover<M: Machine>(folder: &Folder, id: NodeId, address: SocketAddr) -> io::Result<String> {
    let path = folder.path.display();
    let mut found = disk::read(folder, id).await?;
    if found.lacks_log && found.damage.is_none() {
        return Err(Error::other(format!("{path} has no log; check `--data`")));
    }
    // The core completes a write that a crash has cut short, so its log is the one to go on from.
    let raft = Raft::restore(Config::new(id, Vec::new(), 0), found.state.clone(), Time(0)).map_err(Error::other)?;
    let explain = |error| Error::other(format!("{path}: {error}"));
    let replica = Replica::<M>::new(raft).map_err(explain)?;
    replica.check_log().map_err(explain)?;
    let (log, term) = (replica.raft().log(), replica.raft().term() + 1);
    let kept = log.last_index();

    let state = &mut found.state;
    let lost = state.fence.take().filter(|fence| *fence > kept);
    state.hard_state = HardState {
        term,
        voted_for: Some(id),
    };
    state.start = log.start();
    state.entries = log.from(state.start.index + 1).cloned().collect();
    state.entries.push(Entry {
        index: kept + 1,
        term,
        content: Content::Configuration(Box::new(Configuration::of(vec![id]))),
    });

    let mut report = String::new();
    if let Some(damage) = &found.damage {
        report += &format!("{}. What was left of the log is kept as `log.damaged`. ", damage.why);
    }
    if let Some(lost) = lost {
        report += &format!("The entries {} to {lost} are lost, if there were so many. ", kept + 1);
    }
    // The identity changes first, so the old cluster never takes the changed log for one of its own.
    let roster = Roster::found_anew(id, address);
    roster.store(folder).await?;
    Writer::begin(folder, found).await?;
    Ok(format!(
        "{report}{id} is now the only member of the new cluster {}, with the entries up to {kept}. Start it, start the \
         others with `--join` and empty directories, and add them with `members`.",
        roster.name_cluster()
    ))
}
