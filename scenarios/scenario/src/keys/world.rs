//! The keys of the simulated world: `[cluster]`, `[network]`, `[disk]`, `[budget]` and `[clock]`.

use crate::keys::pass::Keys;
use crate::spec::disk_defaults::DiskDefaults;
use crate::spec::limits::MAX_NODES;
use crate::spec::links::{Links, Shape};
use crate::spec::range::{DurationRange, NO_TIME, millis};
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Cluster, Damage, Disk};
use crate::syntax::error::{ReadError, Result};
use crate::syntax::quantity::{SIZE, duration, ratio};
use crate::syntax::section::Section;
use crate::syntax::units::{HOUR, MIB, MILLISECOND, MINUTE, SECOND, WHOLE};
use simulator::Ratio;
use std::ops::RangeInclusive;

/// The bounds of a link's bandwidth and of its queue, in bytes.
pub(super) const LINK_BYTES: RangeInclusive<u64> = 64..=1_024 * MIB;

/// The values of `network.clients`, mapped to whether clients use connections.
const CLIENT_LINKS: [(&str, bool); 2] = [("connections", true), ("datagrams", false)];

const DAMAGES: [(&str, Damage); 2] = [("minority", Damage::Minority), ("unlimited", Damage::Unlimited)];

const SHAPES: [(&str, Shape); 4] = [
    ("uniform", Shape::Uniform),
    ("long-tailed", Shape::LongTailed),
    ("bimodal", Shape::Bimodal),
    ("mixed", Shape::Mixed),
];

const WIPE_NOTICES: [(&str, bool); 2] = [("every-boot", false), ("once", true)];

/// Declares the keys of `[cluster]` that all systems have.
pub(super) fn declare_cluster(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    let cluster = &mut scenario.cluster;
    keys.key("nodes", "the number of initial voters, named n0, n1 and so on")
        .count_choice(&mut cluster.nodes, 3, 1..=MAX_NODES)?;
    keys.key(
        "spares",
        "the number of extra nodes that run but are not members at first",
    )
    .count_choice(&mut cluster.spares, 0, 0..=4)?;
    keys.key("election", "the election timeout, drawn for each wait")
        .durations(&mut cluster.election, millis(150, 300), MILLISECOND..=MINUTE)?;
    keys.key(
        "heartbeat",
        "the leader's heartbeat interval, which must be below the shortest election timeout",
    )
    .duration(&mut cluster.heartbeat_ns, 50 * MILLISECOND, MILLISECOND..=10 * SECOND)?;
    keys.key(
        "apply",
        "how long the state machine takes to apply a batch during the fault phase",
    )
    .durations(&mut cluster.apply, NO_TIME, 0..=10 * SECOND)?;
    if let Some(section) = keys.reading() {
        if scenario.known.has_elections() {
            check_heartbeat(&section, cluster)?;
        }
        check_size(&section, cluster)?;
    }
    Ok(())
}

fn check_heartbeat(section: &Section<'_>, cluster: &Cluster) -> Result<()> {
    if cluster.heartbeat_ns >= cluster.election.min_ns {
        let heartbeat = duration(cluster.heartbeat_ns);
        let election = duration(cluster.election.min_ns);
        return Err(ReadError::unfit(
            section.mark_of(&["heartbeat", "election"]),
            format!("`cluster.heartbeat` is {heartbeat}, not below the shortest election timeout, {election}"),
            "lower `heartbeat`, to a third of the shortest election timeout or less, or raise `election`",
        ));
    }
    Ok(())
}

fn check_size(section: &Section<'_>, cluster: &Cluster) -> Result<()> {
    // Choices are drawn independently, so every combination must be valid.
    let nodes = cluster.nodes.largest();
    let spares = cluster.spares.largest();
    if nodes + spares > MAX_NODES {
        return Err(ReadError::unfit(
            section.mark_of(&["spares", "nodes"]),
            format!(
                "`cluster.nodes` (up to {nodes}) and `cluster.spares` (up to {spares}) add up to more than {MAX_NODES}"
            ),
            "lower the largest value of one of them",
        ));
    }
    Ok(())
}

pub(super) fn declare_network(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    let network = &mut scenario.network;
    keys.key(
        "latency",
        "the usual one-way delay between nodes, drawn for each message",
    )
    .durations(&mut network.latency, millis(1, 10), 0..=MINUTE)?;
    keys.key(
        "tail",
        "the share of messages with a delay between the largest `latency` and `tail_max`",
    )
    .ratio(&mut network.tail_ppm, 0, 0..=WHOLE)?;
    let tail_max = network.latency.max_ns.saturating_mul(10).min(10 * MINUTE);
    keys.key("tail_max", "the longest delay of a `tail` message")
        .default_in_words("ten times the largest `latency`")
        .duration(&mut network.tail_max_ns, tail_max, 0..=10 * MINUTE)?;
    if let Some(section) = keys.reading() {
        check_tail(&section, "tail_max", network.tail_max_ns, "latency", network.latency)?;
    }
    keys.key("loss", "the share of messages that are dropped")
        .ratio(&mut network.loss_ppm, 0, 0..=WHOLE)?;
    keys.key("duplicate", "the share of messages that arrive twice")
        .ratio(&mut network.duplicate_ppm, 0, 0..=WHOLE)?;
    keys.key("duplicate_delay", "the longest delay of the second copy")
        .duration(&mut network.duplicate_delay_ns, 100 * MILLISECOND, 0..=10 * MINUTE)?;
    keys.key(
        "reorder",
        "the share of messages that later ones on the same link may overtake",
    )
    .ratio(&mut network.reorder_ppm, 0, 0..=WHOLE)?;
    keys.key("reorder_delay", "the longest delay of a reordered message")
        .duration(&mut network.reorder_delay_ns, 50 * MILLISECOND, 0..=10 * MINUTE)?;
    keys.key("client_latency", "the one-way delay between a client and a node")
        .durations(&mut network.client_latency, millis(1, 5), 0..=MINUTE)?;
    keys.key(
        "clients",
        "whether client messages arrive in order and at most once, or suffer the same faults as those of \
         nodes",
    )
    .word(
        &mut network.client_connections,
        scenario.known.client_connections,
        &CLIENT_LINKS,
    )?;
    keys.key(
        "infer_leader",
        "whether `target = \"leader\"` and `leader:new` find the leader by its messages, if no node \
         reports its role",
    )
    .flag(&mut network.infers_leader, false)?;
    declare_link_quality(keys, &mut network.links)
}

fn declare_link_quality(keys: &mut Keys<'_>, links: &mut Links) -> Result<()> {
    keys.key(
        "shape",
        "how a link's delays are distributed within `latency`; `mixed` draws a shape for each link",
    )
    .word(&mut links.shape, Shape::Uniform, &SHAPES)?;
    keys.key(
        "slow_links",
        "the share of links that are slow, drawn once for each direction",
    )
    .ratio(&mut links.slow_ppm, 0, 0..=WHOLE)?;
    keys.key("slow_factor", "the latency multiplier of a slow link")
        .count(&mut links.slow_factor, 10, 2..=1_000)?;
    keys.key(
        "huge",
        "the share of messages that are delayed by up to `huge_max` while others overtake them",
    )
    .ratio(&mut links.huge_ppm, 0, 0..=WHOLE)?;
    keys.key("huge_max", "the longest delay of a `huge` message").duration(
        &mut links.huge_max_ns,
        MINUTE,
        MILLISECOND..=10 * MINUTE,
    )?;
    keys.key("bandwidth", "the bytes per second that a link carries")
        .quantity_or_off(&SIZE, &mut links.bandwidth, LINK_BYTES)?;
    keys.key(
        "queue",
        "the most messages that can wait on a link with limited bandwidth",
    )
    .count(&mut links.queue, 1_000, 1..=1_000_000)?;
    keys.key(
        "queue_bytes",
        "the most bytes that can wait on a link with limited bandwidth",
    )
    .size(&mut links.queue_bytes, MIB, LINK_BYTES)?;
    keys.key(
        "corrupt",
        "the share of messages that are truncated or have bits flipped",
    )
    .ratio(&mut links.corrupt_ppm, 0, 0..=WHOLE)
}

pub(super) fn declare_disk(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    let disk = &mut scenario.disk;
    keys.key("sync", "how long a sync takes, drawn for each").durations(
        &mut disk.sync,
        millis(0, 1),
        0..=10 * SECOND,
    )?;
    keys.key(
        "slow",
        "the share of syncs that take between the longest `sync` and `slow_max`",
    )
    .ratio(&mut disk.slow_ppm, 0, 0..=WHOLE)?;
    let slow_max = disk.sync.max_ns.saturating_mul(10).min(MINUTE);
    keys.key("slow_max", "the longest time that a slow sync takes")
        .default_in_words("ten times the longest `sync`, at most 1m")
        .duration(&mut disk.slow_max_ns, slow_max, 0..=MINUTE)?;
    if let Some(section) = keys.reading() {
        check_tail(&section, "slow_max", disk.slow_max_ns, "sync", disk.sync)?;
    }
    keys.key("lost", "the share of unsynced writes that vanish in a crash")
        .ratio(&mut disk.lost_ppm, WHOLE / 2, 0..=WHOLE)?;
    let defaults = DiskDefaults::new(&scenario.known, disk.lost_ppm);
    keys.key(
        "torn",
        "the share of unsynced writes of which a crash leaves only a part",
    )
    .default_in_words("0%; for programs with files 25%, or what `lost` leaves")
    .ratio(&mut disk.torn_ppm, defaults.torn_ppm, 0..=WHOLE)?;
    keys.key(
        "reorder",
        "the share of crashes in which an unsynced write may survive although an earlier one is lost",
    )
    .default_in_words("0%; for programs with files 30%")
    .ratio(&mut disk.reorder_ppm, defaults.reorder_ppm, 0..=WHOLE)?;
    keys.key("error", "the share of syncs that fail with an I/O error")
        .ratio(&mut disk.error_ppm, 0, 0..=WHOLE)?;
    keys.key(
        "rot_age",
        "how long data must have been durable before rot or a misdirected write can hit it",
    )
    .duration(&mut disk.rot_age_ns, SECOND, 0..=MINUTE)?;
    keys.key(
        "distrust",
        "whether nodes within `budget.damage` assume after a restart that they lost data, and never vote \
         again",
    )
    .flag(&mut disk.distrust, false)?;
    keys.key(
        "wipe_notice",
        "how often a node is told that its disk was wiped: at every boot, or once, until its first \
         successful sync",
    )
    .word(&mut disk.is_wipe_said_once, false, &WIPE_NOTICES)?;
    if let Some(section) = keys.reading() {
        check_disk(&section, disk)?;
    }
    declare_disk_model(keys, &mut disk.model, defaults)
}

fn check_disk(section: &Section<'_>, disk: &Disk) -> Result<()> {
    if disk.lost_ppm + disk.torn_ppm > WHOLE {
        return Err(ReadError::unfit(
            section.mark_of(&["torn", "lost"]),
            format!(
                "`disk.lost` ({}) and `disk.torn` ({}) add up to more than 100%",
                ratio(disk.lost_ppm),
                ratio(disk.torn_ppm)
            ),
            "lower one of them: each unsynced write is lost, torn or kept",
        ));
    }
    Ok(())
}

/// Declares the keys that put a page cache and a directory between a process and its disk.
fn declare_disk_model(keys: &mut Keys<'_>, model: &mut simulator::DiskModel, defaults: DiskDefaults) -> Result<()> {
    let mut kill_ppm = model.kill.ppm();
    keys.key(
        "kill",
        "the share of crashes that kill only the process, and leave its unsynced writes in the page cache",
    )
    .ratio(&mut kill_ppm, 0, 0..=WHOLE)?;
    model.kill = Ratio::from_ppm(kill_ppm);

    let mut phantom_ppm = model.phantom.ppm();
    keys.key(
        "phantom",
        "the share of syncs with an I/O error whose lost writes stay readable until the power is cut",
    )
    .default_in_words("0%; for programs with files 70%")
    .ratio(&mut phantom_ppm, defaults.phantom_ppm, 0..=WHOLE)?;
    model.phantom = Ratio::from_ppm(phantom_ppm);

    keys.key(
        "directory_sync",
        "whether creating, renaming or removing a file is durable only after a sync of the directory",
    )
    .flag(&mut model.directory_sync, false)?;

    keys.key(
        "tear_sectors",
        "whether a write to a program's file may tear inside a sector",
    )
    .flag(&mut model.tear_sectors, false)?;
    keys.key(
        "safe_append",
        "whether a power cut never leaves a program's file longer than the data that was appended to it",
    )
    .flag(&mut model.safe_append, false)?;
    keys.key(
        "safe_replace",
        "whether a rename that replaces a program's file first saves the data of the new one, as ext4 usually does",
    )
    .flag(&mut model.safe_replace, false)?;
    keys.key(
        "range_sync",
        "whether a `sync_file_range` that waits makes its range durable",
    )
    .flag(&mut model.range_sync, false)?;
    keys.key(
        "ordered_listings",
        "whether a program's directories are listed in the order of creation, and not in one that the seed draws",
    )
    .flag(&mut model.ordered_listings, false)
}

pub(super) fn declare_budget(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    keys.key(
        "damage",
        "which nodes may lose durable data; with `unlimited`, even a correct protocol can fail",
    )
    .word(&mut scenario.budget.damage, Damage::Minority, &DAMAGES)
}

pub(super) fn declare_clock(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    keys.key("offset", "each node's clock starts ahead by a random amount up to this")
        .duration(&mut scenario.clock.offset_max_ns, 0, 0..=HOUR)?;
    keys.key(
        "drift",
        "each node's clock runs fast or slow by a random rate up to this",
    )
    .ratio(&mut scenario.clock.drift_max_ppm, 0, 0..=WHOLE / 10)
}

/// Rejects a long tail whose `end`, set by `key`, lies within the `usual` range, set by `usual_key`.
fn check_tail(section: &Section<'_>, key: &str, end: u64, usual_key: &str, usual: DurationRange) -> Result<()> {
    if end < usual.max_ns {
        return Err(ReadError::unfit(
            section.mark_of(&[key, usual_key]),
            format!(
                "`{}` is {}, less than the largest `{usual_key}`, {}",
                section.path(key),
                duration(end),
                duration(usual.max_ns)
            ),
            format!("raise `{key}` or lower `{usual_key}`"),
        ));
    }
    Ok(())
}
