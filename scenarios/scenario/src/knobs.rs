//! The scenario keys that enable each fault class, with their units and defaults, for `squall list faults`.

use simulator::FaultClass;

/// Returns the keys that enable faults of this class.
///
/// `kind: …` names a `[[fault]]`. The brackets after it list its keys other than `at` or `every`.
pub const fn knobs(class: FaultClass) -> &'static str {
    match class {
        FaultClass::Loss => "network.loss (ratio, 0%); kind: impair with `loss`",
        FaultClass::Duplicate => "network.duplicate (ratio, 0%), network.duplicate_delay (duration up to 10m, 100ms)",
        FaultClass::Reorder => "network.reorder (ratio, 0%), network.reorder_delay (duration up to 10m, 50ms)",
        FaultClass::DelayTail => "network.tail (ratio, 0%), network.tail_max (duration up to 10m, ten times latency)",
        FaultClass::Partition => {
            "kind: partition [for, split = \"random\" or named groups, clients = false]; kind: cut-clients [for]; \
             kind: cut-links [for, links such as [\"n0-n1\"]]"
        }
        FaultClass::OneWayPartition => {
            "kind: one-way [for, target = \"any\", direction = \"any\", clients = false]; kind: cut-links [for, links such as \
             [\"n0>n1\"]]"
        }
        FaultClass::IsolatePrimary => "kind: isolate [for, target, clients = false], with target = \"leader\"",
        FaultClass::FarLatency => "network.shape (\"long-tailed\", \"bimodal\" or \"mixed\"; \"uniform\")",
        FaultClass::SlowLink => "network.slow_links (ratio, 0%), network.slow_factor (count, 10)",
        FaultClass::HugeDelay => "network.huge (ratio, 0%), network.huge_max (duration up to 10m, 1m)",
        FaultClass::Bandwidth => "network.bandwidth (size per second, \"off\"); kind: impair with `bandwidth`",
        FaultClass::Overflow => {
            "with network.bandwidth or an impaired one: network.queue (messages, 1000), network.queue_bytes (size, 1MiB)"
        }
        FaultClass::Clog => {
            "kind: clog [for, target = \"any\", side = \"both\", clients = false]; kind: clog-link [for]; \
             kind: swizzle-clog [for, gap = \"10ms..200ms\"]"
        }
        FaultClass::Hold => {
            "kind: hold [for, target = \"any\", side = \"out\", message = any kind, skip = 0, count = 1, reversed = false]"
        }
        FaultClass::Replay => "kind: replay-old [messages = 5]",
        FaultClass::Corrupt => "network.corrupt (ratio, 0%)",
        FaultClass::Crash => {
            "kind: crash [for, target = \"any\", max_down = half of the nodes]; kind: rolling-restart [for, gap = \
             \"200ms..1s\"]; kind: power-loss [for]; kind: stop [for, target = \"any\", signal = \"TERM\"]"
        }
        FaultClass::Restart => "as crash: `for` is the time until the restart",
        FaultClass::Pause => "kind: pause [for, target = \"any\"]; kind: hold-thread [for, when]",
        FaultClass::ReorderedWrite => "with crashes: disk.reorder (ratio of crashes, 0%; 30% with files)",
        FaultClass::DiskStall => "kind: disk-stall [for, target = \"any\"]",
        FaultClass::SyncError => "disk.error (ratio of syncs, 0%); kind: disk-error [for, target = \"any\"]",
        FaultClass::DiskFull => "kind: disk-full [for, target = \"any\"]",
        FaultClass::LyingSync => {
            "kind: disk-lie [for, target = \"any\"], with crashes; disk.distrust (false); budget.damage (\"minority\"; \"unlimited\")"
        }
        FaultClass::BitRot => {
            "kind: disk-rot [how = \"any\", \"bits\", \"tail\" or \"sector\"; target]; disk.rot_age (duration, 1s); budget.damage"
        }
        FaultClass::UnreadableSector => "as bit-rot",
        FaultClass::MisdirectedWrite => "kind: disk-misdirect [target]; disk.rot_age (duration, 1s); budget.damage",
        FaultClass::LostWrite => "with crashes: disk.lost (ratio, 50%)",
        FaultClass::TornWrite => "with crashes: disk.torn (ratio, 0%; 25% with files)",
        FaultClass::KeptWrite => "with crashes: 100% minus disk.lost and disk.torn",
        FaultClass::SlowSync => "disk.slow (ratio, 0%), disk.slow_max (duration up to 1m, ten times sync)",
        FaultClass::ClockOffset => "clock.offset (duration up to 1h, 0ms)",
        FaultClass::ClockDrift => "clock.drift (ratio up to 10%, 0%); kind: clock-drift [for, target = \"any\", drift]",
        FaultClass::ClockStep => "kind: clock-step [by = a range up to 1h either way, target = \"any\"]",
        FaultClass::ClockFreeze => "kind: clock-freeze [for, target = \"any\", then = \"any\", \"leap\" or \"on\"]",
        FaultClass::ClockLeap => "as clock-freeze, where `then` allows a leap",
        FaultClass::DiskCrash => {
            "kind: crash-at-disk [for, target = \"any\", within = 20 disk operations, middle = 50% of them]"
        }
        FaultClass::CutWrite => "as disk-crash, where it is in the middle of a write",
        FaultClass::CrashLoop => "kind: crash-loop [for, target = \"any\", up = \"0ms..100ms\", times = 5]",
        FaultClass::Wipe => {
            "kind: wipe [for, target, identity = \"new\" (with [operator] and cluster.spares) or \"old\"]; budget.damage"
        }
        FaultClass::Upgrade => {
            "kind: upgrade [for, gap = \"200ms..1s\", flips = all of \"pre-vote\", \"check-quorum\", \"batches\", \"window\", \
             \"compression\"]; cluster.codec (\"off\")"
        }
        FaultClass::ImpairedLink => {
            "kind: impair [for, target = \"any\" with side = \"both\" and clients = false, or between = \"n0 n1 | n2\", or links such \
             as [\"n0-n1\"]; loss = 0%, latency = a range up to 10m, bandwidth = \"off\"]"
        }
        FaultClass::SlowApply => "cluster.apply (duration or range up to 10s, 0ms)",
    }
}
