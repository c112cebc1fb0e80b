//! What a generated file says for each key of the schema, and how often. A new key needs a line here, unless it
//! is a flag or a choice of words in a fault.
//!
//! The ranges are those in which people write scenarios, with a few extremes, and keep most runs to a few thousand
//! events.

use Value::{Amount, Count, OfSchema, OneOf, Rarely, Span, Word};
use squall_scenario::scenario::{Form, SchemaKey};

/// A way to draw a value. Numbers are log-uniform between their bounds.
#[derive(Clone, Copy, Debug)]
pub(super) enum Value {
    /// A flag, or one of the words that the schema lists.
    OfSchema,
    /// One of these, as it is.
    OneOf(&'static [&'static str]),
    /// One of these, in quotes.
    Word(&'static [&'static str]),
    /// A list of some of these.
    Some(&'static [&'static str]),
    /// The first, and now and then the second.
    Rarely(&'static Value, &'static Value),
    Count(u64, u64),
    /// A number with this unit.
    Amount(u64, u64, &'static str),
    /// A range of durations that starts between these numbers of microseconds.
    Span(u64, u64),
    Election,
    /// A clock step of up to this many microseconds.
    Step(u64),
    /// A time in the fault phase.
    Moment,
    Node,
    Nodes,
    Target,
    Groups,
    Links,
    Kind,
    System,
    Situation,
    Situations,
    Properties,
    FaultClasses,
    /// This percentage of a swarm's classes.
    SwarmClasses(u64),
}

const MS: u64 = 1_000;
const SECOND: u64 = 1_000 * MS;
const SHARE: Value = Rarely(&Amount(1_000, 300_000, "ppm"), &Word(&["0%", "50%", "100%"]));
const WEIGHT: Value = Count(0, 8);
const DELAY: Value = Rarely(&Amount(1, 2_000, "ms"), &Amount(2, 60, "s"));
const TIMEOUT: Value = Rarely(&Amount(50, 4_000, "ms"), &Amount(2, 50, "ms"));
const BOUND: Value = Count(2, 200);
const BANDWIDTH: Value = Rarely(&Amount(16, 4_096, "KiB"), &Word(&["off", "2KiB"]));
const LASTS: Value = Rarely(&Span(10 * MS, 2 * SECOND), &Span(1, 10 * MS));

/// Each key with the percentage of sections that set it. Keys with 0 are set only together with others. `fault.*`
/// stands for every kind, and a key of `[[node]]` follows the rule of its setting.
#[rustfmt::skip]
const RULES: &[(&str, u64, Value)] = &[
    ("system.name", 100, Value::System),
    ("system.max_inflight_bytes", 10, Amount(1, 65_536, "B")),
    ("system.max_uncommitted_bytes", 10, Amount(1, 65_536, "B")),
    ("system.max_unapplied", 10, Count(1, 64)),
    ("system.max_promotion_lag", 10, Count(0, 64)),
    ("system.snapshot_chunks_inflight", 10, Count(1, 16)),
    ("system.max_entry_bytes", 5, Amount(8, 4_096, "B")),
    ("system.session_lifetime", 10, Count(0, 100)),
    ("system.driver", 30, OfSchema),
    ("system.core_options", 30, OfSchema),
    ("system.flow_control", 30, OfSchema),
    ("system.liberties", 20, OfSchema),
    ("system.fast_reads", 50, OfSchema),

    ("cluster.nodes", 60, OneOf(&["1", "2", "3", "3", "4", "5", "5", "6", "7"])),
    ("cluster.spares", 30, Count(0, 3)),
    ("cluster.election", 20, Value::Election),
    ("cluster.heartbeat", 20, Amount(10, 200, "ms")),
    ("cluster.apply", 15, Span(100, 300 * MS)),
    ("cluster.pre_vote", 25, OfSchema),
    ("cluster.check_quorum", 25, OfSchema),
    ("cluster.lease", 20, Word(&["off", "0%", "1%", "10%", "25%", "50%"])),
    ("cluster.priorities", 25, OfSchema),
    ("cluster.quiesce", 25, Rarely(&Amount(5, 1_000, "ms"), &Word(&["off", "1ms"]))),
    ("cluster.follower_reads", 40, OfSchema),
    ("cluster.max_entries_per_append", 20, Count(1, 64)),
    ("cluster.max_bytes_per_append", 15, Amount(64, 65_536, "B")),
    ("cluster.max_inflight", 20, Count(1, 16)),
    ("cluster.snapshot_threshold", 35, Count(0, 64)),
    ("cluster.snapshot_tail", 25, Count(0, 16)),
    ("cluster.snapshot_chunk", 20, Amount(16, 4_096, "B")),
    ("cluster.codec", 15, OfSchema),
    ("node.N.nodes", 100, Value::Nodes),

    ("time.chaos", 100, Rarely(&Amount(1_000, 3_000, "ms"), &Amount(100, 8_000, "ms"))),
    ("time.settle", 15, Amount(300, 30_000, "ms")),
    // Without a limit, a few storms of messages would take most of the time.
    ("time.max_events", 100, OneOf(&["300000"])),
    ("time.max_time", 3, Amount(10, 600, "m")),
    ("time.allow_late", 10, OfSchema),
    ("time.heal_majority", 10, Amount(100, 3_000, "ms")),

    ("network.latency", 35, Rarely(&Span(200, 40 * MS), &Span(0, 300 * MS))),
    ("network.tail", 12, SHARE),
    ("network.tail_max", 8, DELAY),
    ("network.loss", 30, SHARE),
    ("network.duplicate", 20, SHARE),
    ("network.duplicate_delay", 10, DELAY),
    ("network.reorder", 20, SHARE),
    ("network.reorder_delay", 10, DELAY),
    ("network.client_latency", 20, Rarely(&Span(200, 100 * MS), &Span(0, SECOND))),
    ("network.infer_leader", 20, OfSchema),
    ("network.clients", 30, OfSchema),
    ("network.shape", 15, OfSchema),
    ("network.slow_links", 10, SHARE),
    ("network.slow_factor", 8, Count(2, 200)),
    ("network.huge", 10, SHARE),
    ("network.huge_max", 8, DELAY),
    ("network.bandwidth", 10, BANDWIDTH),
    ("network.queue", 6, Count(1, 1_000)),
    ("network.queue_bytes", 6, Amount(64, 1 << 20, "B")),
    ("network.corrupt", 10, SHARE),

    ("disk.sync", 30, Rarely(&Span(100, 40 * MS), &Span(0, 300 * MS))),
    ("disk.slow", 12, SHARE),
    ("disk.slow_max", 8, DELAY),
    ("disk.lost", 20, Word(&["0%", "20%", "80%", "100%"])),
    ("disk.torn", 25, SHARE),
    ("disk.reorder", 20, Word(&["10%", "50%", "100%"])),
    ("disk.error", 12, Rarely(&Amount(1_000, 50_000, "ppm"), &SHARE)),
    ("disk.rot_age", 50, Amount(0, 500, "ms")),
    ("disk.distrust", 30, OfSchema),
    ("disk.wipe_notice", 50, OfSchema),
    ("disk.kill", 30, Word(&["30%", "70%", "100%"])),
    ("disk.phantom", 15, Word(&["50%", "100%"])),
    ("disk.directory_sync", 5, OfSchema),
    ("disk.tear_sectors", 1, OfSchema),
    ("disk.safe_append", 1, OfSchema),
    ("disk.safe_replace", 1, OfSchema),
    ("disk.range_sync", 1, OfSchema),
    ("disk.ordered_listings", 1, OfSchema),
    ("budget.damage", 6, OfSchema),
    ("clock.offset", 25, Rarely(&Amount(1, 20_000, "ms"), &Word(&["1h"]))),
    ("clock.drift", 20, Amount(100, 100_000, "ppm")),

    ("workload.model", 50, OfSchema),
    ("workload.clients", 85, Rarely(&Count(1, 3), &Count(4, 16))),
    ("workload.keys", 60, Rarely(&Count(1, 6), &Count(8, 64))),
    ("workload.mix.read", 80, WEIGHT),
    ("workload.mix.write", 80, WEIGHT),
    ("workload.mix.cas", 40, WEIGHT),
    ("workload.mix.append", 40, WEIGHT),
    ("workload.think", 50, Rarely(&Span(15 * MS, 500 * MS), &Span(0, 15 * MS))),
    ("workload.timeout", 35, TIMEOUT),
    ("workload.operations", 20, Count(1, 200)),
    ("workload.value_bytes", 20, Rarely(&Amount(1, 1_024, "B"), &Amount(1, 64, "KiB"))),
    ("workload.sticky", 40, OfSchema),
    ("workload.refusals", 40, OfSchema),
    ("workload.retry_pause", 10, Amount(10, 500, "ms")),
    ("workload.late_requests", 20, Amount(1, 20, "%")),
    ("workload.edge_values", 20, Amount(1, 30, "%")),
    ("workload.aimed", 15, Amount(1, 200, "ms")),
    ("workload.chained", 20, OfSchema),

    ("operator.every", 90, Span(50 * MS, SECOND)),
    ("operator.mix.change", 60, WEIGHT),
    ("operator.mix.replace", 60, WEIGHT),
    ("operator.mix.transfer", 60, WEIGHT),
    ("operator.mix.campaign", 60, WEIGHT),
    ("operator.mix.single", 60, WEIGHT),
    ("operator.min_voters", 40, Count(1, 5)),
    ("operator.timeout", 50, TIMEOUT),
    ("operator.N.at", 100, Value::Moment),
    ("operator.N.timeout", 50, TIMEOUT),
    ("operator.N.add", 0, Value::Node),
    ("operator.N.add_learner", 0, Value::Node),
    ("operator.N.remove", 0, Value::Node),
    ("operator.N.members", 0, Value::Nodes),
    ("operator.N.learners", 0, Value::Nodes),
    ("operator.N.transfer", 0, Value::Node),
    ("operator.N.campaign", 0, Value::Node),

    ("recovery.lasting", 40, OfSchema),
    // A firm deadline may be too short for a correct system, as its documentation says.
    ("recovery.firm", 0, OneOf(&["[\"time.settle\"]"])),
    ("recovery.elect", 8, BOUND),
    ("recovery.converge", 8, BOUND),
    ("recovery.serve", 8, BOUND),
    ("recovery.durable", 8, BOUND),

    ("swarm.share", 40, Amount(5, 60, "%")),
    ("swarm.classes", 30, Value::SwarmClasses(30)),
    ("swarm.pairwise", 50, OfSchema),
    ("swarm.beyond_assumptions", 15, OfSchema),
    ("swarm.turnover", 30, Amount(5, 100, "%")),
    ("swarm.favour", 25, Value::SwarmClasses(5)),

    ("expect.properties", 4, Value::Properties),
    ("expect.skip", 4, Value::Some(&["linearizable", "recovers"])),
    ("expect.fired", 4, Value::FaultClasses),
    ("expect.reach", 4, Value::Situations),
    ("expect.never", 3, Value::Situations),
    ("expect.never_from", 20, Amount(1, 3_000, "ms")),
    // An entry that a run could meet would hide its alarm.
    ("expect.known", 3, Value::Some(&["test/audit", "panic/app.py"])),
    ("expect.verdict", 2, OfSchema),
    ("expect.online", 15, OfSchema),
    ("expect.bounded", 60, OfSchema),
    ("expect.generic", 10, OfSchema),
    ("expect.steady", 60, OfSchema),
    // Most generated clusters do not claim progress, so a failure would be no false alarm.
    ("expect.progress", 5, Word(&["off"])),
    // Nor are their windows wide enough for every load.
    ("expect.catch_up", 5, Word(&["off"])),

    ("fault.*.kind", 100, Value::Kind),
    ("fault.*.at", 0, Value::Moment),
    ("fault.*.every", 0, Rarely(&Span(100 * MS, SECOND), &Span(3 * MS, 100 * MS))),
    ("fault.*.when", 0, Value::Situation),
    ("fault.*.after", 0, Span(0, 200 * MS)),
    ("fault.*.probability", 0, Amount(5, 100, "%")),
    ("fault.*.limit", 0, Count(1, 30)),
    ("fault.*.fires", 15, Word(&["off", "1/50", "2%"])),
    ("fault.*.for", 95, LASTS),
    ("fault.*.until", 15, Value::Situation),
    ("fault.*.around_observed", 0, OfSchema),
    ("fault.*.exclusive", 30, OfSchema),
    ("fault.*.until_on_target", 0, OfSchema),
    ("fault.*.linger", 0, Span(0, 500 * MS)),
    ("fault.*.target", 60, Value::Target),
    ("fault.*.clients", 40, OfSchema),
    ("fault.*.side", 40, OfSchema),
    ("fault.*.gap", 70, Span(0, 500 * MS)),
    ("fault.partition.split", 70, OfSchema),
    ("fault.cut-links.links", 100, Value::Links),
    ("fault.isolate.keeps", 30, Count(0, 3)),
    ("fault.one-way.direction", 60, OfSchema),
    ("fault.impair.between", 40, Value::Groups),
    ("fault.impair.links", 40, Value::Links),
    ("fault.impair.loss", 60, SHARE),
    ("fault.impair.latency", 60, Span(MS, 2 * SECOND)),
    ("fault.impair.bandwidth", 30, BANDWIDTH),
    ("fault.hold.message", 50, OfSchema),
    ("fault.hold.skip", 30, Count(0, 10)),
    ("fault.hold.count", 60, Count(1, 100)),
    ("fault.hold.reversed", 50, OfSchema),
    ("fault.replay-old.messages", 60, Count(1, 200)),
    ("fault.*.stream", 15, Count(0, 8)),
    ("fault.*.max_down", 40, Count(1, 7)),
    ("fault.stop.signal", 50, OfSchema),
    ("fault.crash-at-disk.within", 60, Count(1, 30)),
    ("fault.crash-at-disk.middle", 50, Word(&["0%", "50%", "100%"])),
    ("fault.crash-loop.up", 60, Span(0, 300 * MS)),
    ("fault.crash-loop.times", 60, Count(2, 20)),
    ("fault.wipe.identity", 70, OfSchema),
    ("fault.upgrade.flips", 70, Value::Some(&["pre-vote", "check-quorum", "batches", "window", "compression"])),
    ("fault.disk-rot.how", 70, OfSchema),
    ("fault.*.file", 25, Count(0, 1)),
    ("fault.*.region", 40, Word(&["0B..64B", "512B..4KiB", "0%..10%", "90%..100%"])),
    ("fault.clock-step.by", 100, Rarely(&Value::Step(10 * SECOND), &Value::Step(3_600 * SECOND))),
    ("fault.clock-drift.drift", 100, Amount(100, 100_000, "ppm")),
];

/// Returns how often a key is set and how its value is drawn, or `None` if it has no rule.
pub(super) fn find(key: &SchemaKey) -> Option<(u64, Value)> {
    let named = |path: &str| {
        let rule = RULES.iter().find(|(known, ..)| *known == path);
        rule.map(|(_, percent, value)| (*percent, *value))
    };
    let of_any_fault = || named(&format!("fault.*.{}", key.of_fault()?.1));
    let of_setting = || {
        let name = key.path.strip_prefix("node.N.")?;
        named(&format!("cluster.{name}")).or_else(|| named(&format!("system.{name}")))
    };
    // The schema lists all values of such a key.
    let is_listed = key.of_fault().is_some() && matches!(key.form, Form::Word(_) | Form::Flag);
    let rule = named(&key.path).or_else(of_any_fault).or_else(of_setting);
    rule.or(is_listed.then_some((60, OfSchema)))
}
