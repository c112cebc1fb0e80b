//! How a default sweep spends its runs: which scenarios come first, and how many seeds each gets.
//!
//! Both follow a tally of 50 first finds: for each documented bug or new defect, the scenario and the seed that showed
//! it. They are those that `systems/servers/bugs` (with `unseen` and `hunt`), `docs/measurements/bugs.md` and its
//! history record. A bug that several builds have found counts once, for the latest. The tally is older than `calls`.
//!
//! | scenario | finds on one node (their seeds) | on several nodes |
//! |---|---|---|
//! | `kills` | 3 (0, 0, 40) | 5 (all 0) |
//! | `deploys` | 1 (2) | 4 (0, 0, 1, 2) |
//! | `crashes` | 5 (all 0) | |
//! | `unsynced-names` | 4 (0, 0, 0, 3) | 1 (0) |
//! | `first-boot` | 3 (0, 2, 7) | 2 (0, 0) |
//! | `races` | 3 (0, 1, 5) | |
//! | `swarm` | 3 (1, 3, 5) | |
//! | `disk-errors` | 2 (0, 3) | |
//! | `pauses` | | 2 (0, 2) |
//! | `partitions`, `unlike-links` | | 2 each (all 0) |
//! | `calm`, `situations` | 1 each (0) | |
//! | `failing-disks` | 1 (2) | |
//! | `bad-network`, `power-loss`, `crash-in-a-write` | | 1 each (0) |
//! | `impaired-links` | | 1 (2) |
//! | `clients-apart` | | 1 (5) |
//!
//! A scenario gets enough seeds to reach its finds (but for `kills` 40), and at least two. The opening has the
//! scenarios with finds at seed 0, between the first seeds of `calls`. To renew the tally, sweep each row of those
//! folders, and note the first run whose cause is the bug's.

use super::{CALLS, Catalogue};
use crate::file::File;

/// The seeds of each scenario in a round: on one node, and on several.
const SEEDS: [(&str, u32, u32); 17] = [
    // Follow-ups try the pairs that these leave. On several nodes, one of its runs costs as much as three others, and
    // further ones would keep the sweep from the last seeds of those for minutes.
    (CALLS.0, 24, 12),
    // Their lists have five shapes of outage.
    ("kills", 5, 5),
    ("deploys", 5, 5),
    ("races", 6, 2),
    ("swarm", 6, 2),
    ("first-boot", 8, 2),
    ("crashes", 4, 2),
    ("unsynced-names", 4, 2),
    ("disk-errors", 4, 2),
    ("failing-disks", 3, 2),
    ("situations", 3, 3),
    ("pauses", 3, 4),
    ("partitions", 2, 3),
    ("unlike-links", 2, 3),
    ("impaired-links", 2, 3),
    ("clients-apart", 2, 6),
    ("broken-connections", 3, 2),
];
const SEEDS_USUAL: u32 = 2;

/// Nothing goes wrong in `calm`.
pub(crate) const UNFOLLOWED: &[&str] = &["calm"];

// The first runs of a round. A name that comes again stands for the next seed. Seed 0 of all other scenarios follows,
// and a sweep whose time is up before that is inconclusive, so openings are short. A run of `calls` costs as much
// as several others, so the cheap finds come between its seeds.
#[rustfmt::skip]
const OPENING_OF_SINGLE: &[&str] = &[
    "calm", "calls", "situations", "kills", "crashes", "calls", "races", "unsynced-names", "pauses", "calls", "deploys",
    "disk-errors", "disk-errors", "disk-errors", "disk-errors",
];
#[rustfmt::skip]
const OPENING_OF_CLUSTER: &[&str] = &[
    "calm", "calls", "kills", "partitions", "pauses", "unlike-links", "bad-network", "unsynced-names", "calls",
    "deploys", "calls", "pauses", "pauses", "crashes", "power-loss", "races", "crash-in-a-write", "calls",
];
/// An application has a dependency, whose errors the second seed of `calls` is for. The finds in its libraries need the
/// long outages of `kills` and `deploys`.
#[rustfmt::skip]
const OPENING_OF_APPLICATION: &[&str] = &[
    "calm", "calls", "calls", "kills", "deploys", "kills", "deploys", "calls", "kills", "deploys", "races", "calls",
    "partitions", "broken-connections", "calls", "impaired-links", "calls",
];

pub(crate) fn choose_opening(file: &File) -> &'static [&'static str] {
    if file.processes.iter().any(|process| process.is_dependency) {
        OPENING_OF_APPLICATION
    } else if file.nodes == 1 {
        OPENING_OF_SINGLE
    } else {
        OPENING_OF_CLUSTER
    }
}

/// Returns the number of seeds that each scenario has in a round.
pub(crate) fn list_shares(file: &File, catalogue: &Catalogue) -> Vec<(&'static str, u32)> {
    let mut shares = Vec::new();
    for (name, _) in &catalogue.fitted {
        let share = match SEEDS.iter().find(|(listed, ..)| listed == name) {
            Some((_, of_single, _)) if file.nodes == 1 => *of_single,
            Some((_, _, of_cluster)) => *of_cluster,
            None => SEEDS_USUAL,
        };
        shares.push((*name, share));
    }
    shares
}
