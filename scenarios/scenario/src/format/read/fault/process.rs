//! The keys and settings of process faults.

use super::{Kind, lasts, target};
use crate::format::error::ReadError;
use crate::format::fault::{FaultKind, Identity};
use crate::format::flips;
use crate::format::read::section::Section;
use crate::format::read::{HOUR, WHOLE, millis};
use crate::format::spec::Cluster;
use crate::format::{MAX_NODES, Result};

pub(crate) const KINDS: [Kind; 8] = [
    ("crash", &["kind", "at", "every", "for", "target", "max_down"]),
    ("pause", &["kind", "at", "every", "for", "target"]),
    ("rolling-restart", &["kind", "at", "every", "for", "gap", "max_down"]),
    ("power-loss", &["kind", "at", "every", "for"]),
    (
        "crash-at-disk",
        &["kind", "at", "every", "for", "target", "within", "middle", "max_down"],
    ),
    (
        "crash-loop",
        &["kind", "at", "every", "for", "target", "up", "times", "max_down"],
    ),
    (
        "wipe",
        &["kind", "at", "every", "for", "identity", "target", "max_down"],
    ),
    ("upgrade", &["kind", "at", "every", "for", "gap", "flips", "max_down"]),
];

pub(crate) const IDENTITIES: [(&str, Identity); 2] = [("new", Identity::New), ("old", Identity::Old)];

/// Reads the settings of `kind`, or returns `None` if it is not a process fault.
pub(crate) fn settings(section: &Section<'_>, kind: &str, cluster: &Cluster) -> Result<Option<FaultKind>> {
    let target = || target(section, cluster);
    let lasts = || lasts(section);
    Ok(Some(match kind {
        "crash" => FaultKind::Crash {
            target: target()?,
            lasts: lasts()?,
            max_down: {
                let most = section.count("max_down", 1, 1..=MAX_NODES)?;
                section.get("max_down").map(|_| most)
            },
        },
        "pause" => FaultKind::Pause {
            target: target()?,
            lasts: lasts()?,
        },
        "rolling-restart" => FaultKind::RollingRestart {
            lasts: lasts()?,
            gap: section.durations("gap", millis(200, 1_000), 0..=HOUR)?,
        },
        "power-loss" => FaultKind::PowerLoss { lasts: lasts()? },
        "crash-at-disk" => FaultKind::CrashAtDisk {
            target: target()?,
            lasts: lasts()?,
            within: section.count("within", 20, 1..=100_000)?,
            middle_ppm: section.ratio("middle", WHOLE / 2, 0..=WHOLE)?,
        },
        "crash-loop" => FaultKind::CrashLoop {
            target: target()?,
            lasts: lasts()?,
            up: section.durations("up", millis(0, 100), 0..=HOUR)?,
            times: section.count("times", 5, 2..=1_000)?,
        },
        "wipe" => FaultKind::Wipe {
            lasts: lasts()?,
            identity: identity(section, cluster)?,
        },
        "upgrade" => FaultKind::Upgrade {
            lasts: lasts()?,
            gap: section.durations("gap", millis(200, 1_000), 0..=HOUR)?,
            flips: flips::read(section)?,
        },
        _ => return Ok(None),
    }))
}

fn identity(section: &Section<'_>, cluster: &Cluster) -> Result<Identity> {
    let identity = section.word("identity", Identity::New, &IDENTITIES)?;
    let is_strict = section.get("when").is_some();
    if identity == Identity::New && is_strict {
        return Err(ReadError::unfit(
            section.mark_of(&["when"]),
            format!(
                "`{}` waits for a situation, and the operator must know beforehand whom to replace",
                section.path("when")
            ),
            "write `at` or `every` in its place, or identity = \"old\"",
        ));
    }
    if identity == Identity::New && cluster.spares.smallest() == 0 {
        return Err(ReadError::unfit(
            section.mark_of(&["identity", "kind"]),
            "a node that comes back under a new name takes that of a spare, and `cluster.spares` may be 0",
            "write spares = 1 or more in [cluster], or identity = \"old\"",
        ));
    }
    Ok(identity)
}
