//! Starts a node: judges its files, and runs its tasks until one of them fails.

use crate::dialect::Dialect;
use crate::disk::{self, Damage, Folder, Found, Writer};
use crate::driver::{Driver, Links};
use crate::greeting::Introductions;
use crate::options::Options;
use crate::peers::Peers;
use crate::protocol::LINE_BYTES_MAX;
use crate::roster::{self, Cluster, Keeper, Roster};
use crate::{founding, listener, version};
use raft_core::replica::Replica;
use raft_core::{Machine, Members, NodeId, Raft, Status, Time};
use std::io::{self, Error, ErrorKind};
use tokio::net::TcpListener;
use tokio::sync::mpsc;

pub(crate) async fn run<M: Machine, L: Dialect<M>>(
    mut options: Options,
    mut observe: impl FnMut(&Status),
) -> io::Result<()> {
    options.raft.validate().map_err(Error::other)?;
    let id = options.raft.id;
    let address = options.addresses.get(&id);
    let address = *address.ok_or_else(|| Error::other(format!("{id} has no address")))?;
    let bound = TcpListener::bind(address).await;
    let port = bound.map_err(|error| Error::new(error.kind(), format!("cannot listen on {address}: {error}")))?;
    let version = options.version.get_or_insert_with(version::identify::<M>);
    log::info!("{id} listens on {address}, without authentication; its version is {version}");

    let mut cluster = Cluster::intended(&options.raft.members.voters);
    loop {
        // A node that joins another cluster than it was told has nothing stored yet. It starts again, so that no
        // connection or election of the first is left.
        cluster = run_in::<M, L>(cluster, &options, &port, &mut observe).await?;
    }
}

/// Returns the cluster that the node must join in the place of `intended`.
async fn run_in<M: Machine, L: Dialect<M>>(
    intended: Cluster,
    options: &Options,
    port: &TcpListener,
    observe: impl FnMut(&Status),
) -> io::Result<Cluster> {
    let id = options.raft.id;
    let folder = Folder {
        path: options.directory.clone(),
        mistake: options.mistake,
    };
    folder.create().await?;
    let found = disk::read(&folder, id).await?;
    let roster = Roster::open(&folder, options, &found, intended).await?;
    judge_damage(&found, &roster, options)?;
    // Nothing is changed before this, so a version that cannot read the files leaves them as they are.
    let replica = restore::<M>(options, &found, roster.founders())?;
    let has_past = found.state.hard_state.term > 0;
    let fence = found.state.fence;
    if has_past && !found.is_current {
        // The earliest servers kept no roster, but a converted log without one looks as if that had been lost.
        roster.store(&folder).await?;
    }
    let writer = Writer::begin(&folder, found).await?;
    let (keeper, roster) = Keeper::start(folder, roster, options.addresses.clone()).await?;

    let (events, inbox) = mpsc::channel(1_024);
    let (jobs, undone) = mpsc::unbounded_channel();
    let addresses = keeper.addresses();
    let mut introductions = Introductions::start(addresses.clone(), &roster);
    let links = Links::<L> {
        peers: Peers::start(options, &addresses, roster.clone()),
        roster: roster.clone(),
        jobs,
        snapshots: writer.snapshots(),
        events: events.clone(),
    };
    let drive = async {
        // A node without a past may have lost it, or be meant for a cluster that exists. A node that is no founder
        // may be the only one that can tell it so.
        if !has_past {
            introductions.wait_for_first_round().await;
        }
        let founded = founding::found_cluster(&addresses, &roster);
        let driver = Driver::new(options, replica, fence, links);
        driver.run(founded, inbox, observe).await
    };
    let write = writer.run(undone, roster.clone(), events.clone());
    let listen = listener::run(port, options.connections_max, roster.clone(), events.clone());
    tokio::select! {
        biased;
        // None of these three ends but with an error.
        failed = async { tokio::try_join!(drive, write, listen) } => Err(failed.expect_err("the listener never ends")),
        joined = keeper.run(events.clone()) => joined,
    }
}

/// A damaged node goes on if a leader can give it back what it has lost.
fn judge_damage(found: &Found, roster: &Roster, options: &Options) -> io::Result<()> {
    let id = options.raft.id;
    let Some(Damage { why, is_measured }) = &found.damage else {
        if let Some(fence) = found.state.fence {
            log::warn!("{id} was damaged, and does not vote until it has the entries up to {fence} again");
        }
        return Ok(());
    };
    let recover = "`recover` makes a new cluster of what is left, or of a backup";
    let is_alone = roster.nodes.len() == 1 && options.addresses.len() == 1;
    let remedy = if is_alone {
        format!("{id} knows no other node that could mend it. {recover}")
    } else if !is_measured {
        format!(
            "{id} cannot tell what it has lost, so {}. Without a majority, {recover}",
            roster::REPLACE
        )
    } else {
        log::warn!(
            "{why}, and what {id} has acknowledged may be lost here. It does not vote until a leader has sent it the \
             entries up to {} again. If the other voters cannot elect one, {recover}",
            found.state.fence.unwrap_or_default()
        );
        return Ok(());
    };
    Err(Error::new(ErrorKind::InvalidData, format!("{why}; {remedy}")))
}

fn restore<M: Machine>(options: &Options, found: &Found, founders: &[NodeId]) -> io::Result<Replica<M>> {
    let mut config = options.raft.clone();
    // A command may grow when it is encoded again, and an entry that fits into no frame would block the log.
    config.max_entry_bytes = config.max_entry_bytes.min(LINE_BYTES_MAX as usize);
    // The driver decides when a snapshot is due.
    config.snapshot_threshold = None;
    if Cluster::intended(&config.members.voters).founders != founders {
        config.members = Members::default();
        if founders.contains(&config.id) {
            config.members.voters = founders.to_vec();
        }
    }
    let raft = Raft::restore(config, found.state.clone(), Time(0)).map_err(Error::other)?;
    let explain = |error| Error::other(format!("{}: {error}", options.directory.display()));
    let replica = Replica::new(raft.with_options(options.core)).map_err(explain)?;
    replica.check_log().map_err(explain)?;
    Ok(replica)
}
