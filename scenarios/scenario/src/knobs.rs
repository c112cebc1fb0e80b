//! The scenario keys that enable each fault class, with their units and defaults, for `squall list faults`.

use crate::keys::fault::is_common;
use crate::keys::form::SchemaKey;
use crate::spec::fault::FaultKind;
use simulator::FaultClass;

/// Returns the keys that enable faults of this class. `schema` has all keys of a scenario.
///
/// `kind: …` names a `[[fault]]`. The brackets after it list the kind's own keys.
pub fn knobs(class: FaultClass, schema: &[SchemaKey]) -> String {
    let mut knobs = Vec::new();
    for kind in FaultKind::ALL {
        if kind.describe().classes.contains(&class) {
            knobs.push(format!(
                "kind: {} [{}]",
                kind.name(),
                list_keys(kind, schema).join(", ")
            ));
        }
    }
    knobs.extend(find_settings(class).map(str::to_owned));
    knobs.join("; ")
}

/// Lists the keys of a kind, each with its default if it has one.
fn list_keys(kind: &FaultKind, schema: &[SchemaKey]) -> Vec<String> {
    let mut listed = Vec::new();
    for key in schema {
        match key.of_fault() {
            Some((of, name)) if of != kind.name() || is_common(name) => {}
            Some((_, name)) if key.default.is_empty() => listed.push(name.to_owned()),
            Some((_, name)) => listed.push(format!("{name} = {}", key.default)),
            None => {}
        }
    }
    listed
}

/// Returns the keys outside `[[fault]]` that enable a class, or that bear on it.
const fn find_settings(class: FaultClass) -> Option<&'static str> {
    Some(match class {
        FaultClass::Loss => "network.loss (ratio, 0%)",
        FaultClass::Duplicate => "network.duplicate (ratio, 0%), network.duplicate_delay (duration up to 10m, 100ms)",
        FaultClass::Reorder => "network.reorder (ratio, 0%), network.reorder_delay (duration up to 10m, 50ms)",
        FaultClass::DelayTail => "network.tail (ratio, 0%), network.tail_max (duration up to 10m, ten times latency)",
        FaultClass::IsolatePrimary => "with target = \"leader\"",
        FaultClass::FarLatency => "network.shape (\"long-tailed\", \"bimodal\" or \"mixed\"; \"uniform\")",
        FaultClass::SlowLink => "network.slow_links (ratio, 0%), network.slow_factor (count, 10)",
        FaultClass::HugeDelay => "network.huge (ratio, 0%), network.huge_max (duration up to 10m, 1m)",
        FaultClass::Bandwidth => "network.bandwidth (size per second, \"off\")",
        FaultClass::Overflow => "with a bandwidth: network.queue (messages, 1000), network.queue_bytes (size, 1MiB)",
        FaultClass::Corrupt => "network.corrupt (ratio, 0%)",
        FaultClass::Restart => "as crash: `for` is the time until the restart",
        FaultClass::ReorderedWrite => "with crashes: disk.reorder (ratio of crashes, 0%; 30% with files)",
        FaultClass::SyncError => "disk.error (ratio of syncs, 0%)",
        FaultClass::LyingSync => "with crashes; disk.distrust (false); budget.damage (\"minority\"; \"unlimited\")",
        FaultClass::BitRot | FaultClass::UnreadableSector | FaultClass::MisdirectedWrite => {
            "disk.rot_age (duration, 1s); budget.damage"
        }
        FaultClass::LostWrite => "with crashes: disk.lost (ratio, 50%)",
        FaultClass::TornWrite => "with crashes: disk.torn (ratio, 0%; 25% with files)",
        FaultClass::KeptWrite => "with crashes: 100% minus disk.lost and disk.torn",
        FaultClass::SlowSync => "disk.slow (ratio, 0%), disk.slow_max (duration up to 1m, ten times sync)",
        FaultClass::ClockOffset => "clock.offset (duration up to 1h, 0ms)",
        FaultClass::ClockDrift => "clock.drift (ratio up to 10%, 0%)",
        FaultClass::Wipe => "budget.damage; a new identity needs [operator] and cluster.spares",
        FaultClass::Upgrade => "cluster.codec (\"off\")",
        FaultClass::SlowApply => "cluster.apply (duration or range up to 10s, 0ms)",
        _ => return None,
    })
}
