//! What an operator does to a node before and while it runs: forget a flag or a volume, let its log rot, and change
//! its version.

use crate::bugs::Bug;
use crate::versions::{New, Old};
use raft_core::{NodeId, Status};
use raft_server::{Options, serve, serve_machine};
use squall::prelude::*;
use squall_tokio::fs::{self, OpenOptions};
use squall_tokio::io::{AsyncSeekExt, AsyncWriteExt};
use squall_tokio::random;
use squall_tokio::sim::Host;
use squall_tokio::time::{Duration, sleep, timeout};
use std::io::{self, SeekFrom};

pub(crate) const OMITS_FOUNDERS: Setting = Setting::flag(
    "omits_founders",
    false,
    "spares start late, and are told that all nodes are founders",
)
.cluster_wide();
pub(crate) const OMITS_VOLUMES: Setting = Setting::flag(
    "omits_volumes",
    false,
    "n0 and n1 restart on empty directories for a while, and the other nodes restart late",
)
.cluster_wide();
pub(crate) const DAMAGES_LOG: Setting = Setting::flag(
    "damages_log",
    false,
    "the end of n1's log is damaged before most of its starts",
)
.cluster_wide();
pub(crate) const UPGRADES: Setting = Setting::flag(
    "upgrades",
    false,
    "a node starts with an old version if it can, and is upgraded within seconds",
)
.cluster_wide();

pub(crate) const SITUATIONS: [Sometimes; 3] = [
    Sometimes {
        name: "empty-node-stops",
        about: "a node on an empty directory stops, because another has known it with its data",
    },
    Sometimes {
        name: "fenced",
        about: "a node starts with a log that has lost what it had acknowledged",
    },
    Sometimes {
        name: "old-version-refuses",
        about: "the old version refuses files that it cannot read in full",
    },
];

/// The longest time for which a node runs the old version, in milliseconds.
pub(crate) const OLD_VERSION_MAX: u64 = 3_000;

/// The longest time for which a node runs without its volume, in milliseconds.
pub(crate) const UNMOUNTED_MAX: u64 = 2_000;

pub(crate) async fn run_node(host: &Host, mut options: Options, observe: impl Fn(&Status)) -> io::Result<()> {
    let cluster = host.cluster();
    if cluster.flag(OMITS_FOUNDERS.name) && host.id() >= cluster.founders() {
        if !fs::try_exists(&options.directory).await? {
            sleep(Duration::from_millis(500)).await;
        }
        options.raft.members.voters = (0..cluster.nodes().into()).map(NodeId).collect();
    }
    if cluster.flag(OMITS_VOLUMES.name) && knows_its_cluster(&options).await? {
        omit_volume(host, &options, &observe).await?;
    }
    // One node only, so that the others can always elect a leader.
    if cluster.flag(DAMAGES_LOG.name) && host.id() == 1 && !random().is_multiple_of(4) {
        damage_log(host, &options).await?;
    }
    if !cluster.flag(UPGRADES.name) {
        return serve(options, observe).await;
    }
    let patience = Duration::from_millis(random() % OLD_VERSION_MAX);
    let old = if Bug::of(&cluster) == Some(Bug::SkippedField) {
        timeout(patience, serve_machine::<Old<true>>(options.clone(), &observe)).await
    } else {
        timeout(patience, serve_machine::<Old<false>>(options.clone(), &observe)).await
    };
    match old {
        Ok(Err(error)) if error.to_string().contains("has no field `append`") => host.sometimes("old-version-refuses"),
        Ok(ended) => return ended,
        Err(_) => {}
    }
    // No process ends here, so the old version's last write and its port take a moment to go.
    sleep(Duration::from_millis(100)).await;
    host.trace("upgrade", ());
    serve_machine::<New>(options, observe).await
}

/// Returns whether the node has stored that its cluster is founded. Until then, an empty directory is as good.
async fn knows_its_cluster(options: &Options) -> io::Result<bool> {
    let path = options.directory.join("peers");
    if !fs::try_exists(&path).await? {
        return Ok(false);
    }
    let roster: serde_json::Value = serde_json::from_slice(&fs::read(&path).await?)?;
    Ok(roster["cluster"]["is_founded"] == true)
}

/// Runs n0 and n1 on empty directories for a while. The others stay down for most of that time.
async fn omit_volume(host: &Host, options: &Options, observe: impl Fn(&Status)) -> io::Result<()> {
    if host.id() >= 2 {
        sleep(Duration::from_millis(UNMOUNTED_MAX * 3 / 4)).await;
        return Ok(());
    }
    let mut unmounted = options.clone();
    unmounted.directory = "unmounted".into();
    host.trace("unmounted", ());
    match timeout(Duration::from_millis(UNMOUNTED_MAX), serve(unmounted, observe)).await {
        Ok(Err(error)) if error.to_string().contains("has lost its data") => host.sometimes("empty-node-stops"),
        Ok(ended) => return ended,
        Err(_) => {}
    }
    // No process ends here, so the port takes a moment to go.
    sleep(Duration::from_millis(100)).await;
    Ok(())
}

/// Cuts off, zeroes or flips something in the last 16 KiB of the log's records.
async fn damage_log(host: &Host, options: &Options) -> io::Result<()> {
    let path = options.directory.join("log");
    if !fs::try_exists(&path).await? {
        return Ok(());
    }
    let bytes = fs::read(&path).await?;
    let end = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    let from = end.saturating_sub(1 + random() as usize % (16 << 10));
    let mut file = OpenOptions::new().write(true).open(&path).await?;
    file.seek(SeekFrom::Start(from as u64)).await?;
    match (random() % 3, bytes.get(from)) {
        (0, Some(byte)) => file.write_all(&[byte ^ 1]).await?,
        (1, _) => file.write_all(&vec![0; end - from]).await?,
        _ => file.set_len(from as u64).await?,
    }
    host.trace("damage", serde_json::json!({ "file": "log", "from": from, "of": end }));
    file.flush().await?;
    file.sync_all().await
}
