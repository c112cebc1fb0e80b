//! Detects faults and settings that are enabled but cannot have an effect under any seed.
//!
//! Only certain cases are reported: a sweep detects the ones that are merely unlikely to have an effect. Each rule
//! names the missing prerequisite, so the fix is to add it.

use crate::spec::disk_defaults::DiskDefaults;
use crate::spec::fault::{Fault, FaultKind, Fires, Split, When};
use crate::spec::flips::Flip;
use crate::spec::impair::Impaired;
use crate::spec::links::Shape;
use crate::spec::log;
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Damage, PermanentLoss};
use crate::spec::setting::{Setting, SettingValue};
use crate::syntax::document;
use crate::syntax::error::{ReadError, ScenarioError};
use simulator::{DiskEffect, Domain, FaultClass};
use squall_base::program;
use std::fmt;

/// A fault, setting or expectation that is enabled but cannot have an effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ineffective {
    /// The name of the fault class or situation that never occurs, or a fault's index as in `fault.2`.
    pub subject: String,
    /// The dotted path of the key, such as `disk.torn`, `fault.2` or `fault.2.when`.
    pub path: String,
    /// The reason there can be no effect.
    pub why: String,
    /// The suggested fix.
    pub remedy: String,
}

impl fmt::Display for Ineffective {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` can have no effect: {}", self.path, self.why)
    }
}

impl Ineffective {
    /// Converts this into an error that points into the scenario's source text.
    pub fn located(&self, source_name: &str, text: &str, overrides: &[(String, String)]) -> ScenarioError {
        let error = ReadError::unfit(
            document::mark_of(text, overrides, &self.path),
            self.to_string(),
            self.remedy.clone(),
        );
        ScenarioError::new(source_name, text, overrides, error)
    }
}

/// Returns everything in a scenario that cannot have an effect, in section order.
///
/// Returns nothing if seeds decide what is enabled, through `[swarm]` or through lists in place of single values. Lists
/// for system settings are the exception: all their values are considered.
pub fn idle(scenario: &Scenario) -> Vec<Ineffective> {
    idle_after_runs(scenario, false)
}

/// Like [`idle`], once it is known whether any run `has_crashed` a node. A test's own code can do that, although its
/// scenario has no such fault.
pub fn idle_after_runs(scenario: &Scenario, has_crashed: bool) -> Vec<Ineffective> {
    if scenario.swarm.is_some() || scenario.alternatives.iter().any(|list| !list.is_system_setting()) {
        return Vec::new();
    }
    let prerequisites = Prerequisites::of(scenario, has_crashed);
    let mut all = settings(scenario, &prerequisites);
    for (index, fault) in scenario.faults.iter().enumerate() {
        all.extend(of_fault(scenario, &prerequisites, index, fault));
    }
    all.extend(expected(scenario, &prerequisites));
    all
}

/// The prerequisites that a scenario provides for at least one seed.
struct Prerequisites {
    operator: bool,
    snapshots: bool,
    lease: bool,
    follower_reads: bool,
    pre_vote: bool,
    pauses: bool,
    cuts: bool,
    /// Whether any fault terminates processes, including through disk failure. Only then is unsynced data at risk.
    ends: bool,
    /// The same, without the faults by which a disk only lies or stalls.
    ends_beside_lies: bool,
    /// The maximum number of nodes, including spares.
    nodes: u32,
    /// Whether the budget allows damage to at least one disk.
    damage: bool,
}

impl Prerequisites {
    fn of(scenario: &Scenario, has_crashed: bool) -> Self {
        let cluster = &scenario.cluster;
        let any = |is: fn(&FaultKind) -> bool| scenario.faults.iter().any(|fault| is(&fault.kind));
        let flips_pre_vote = scenario.faults.iter().any(|fault| match fault.kind {
            FaultKind::Upgrade { flips, .. } => flips.has(Flip::PreVote),
            _ => false,
        });
        let fewest = scenario.fewest_voters(cluster.nodes.largest());
        // A system may have a feature even if it exposes no setting for it.
        let may_be = |setting: &Setting, is_such: fn(SettingValue) -> bool| {
            let is_set = scenario.known.settings.iter().any(|own| own.name == setting.name);
            !is_set || scenario.options(setting).into_iter().any(is_such)
        };
        let is_on = |value| value == SettingValue::Flag(true);
        Self {
            operator: scenario.operator.is_some() || !scenario.orders.is_empty(),
            snapshots: may_be(&log::SNAPSHOT_THRESHOLD, |after| after != SettingValue::Number(0)),
            lease: may_be(&log::LEASE, |lease| lease != SettingValue::Off),
            follower_reads: may_be(&log::FOLLOWER_READS, is_on),
            pre_vote: may_be(&log::PRE_VOTE, is_on) || flips_pre_vote,
            pauses: any(|kind| kind.may_cause(FaultClass::Pause)),
            cuts: any(cuts_links),
            ends: has_crashed || any(ends_processes) || scenario.disk.error_ppm > 0,
            ends_beside_lies: has_crashed || ends_beside_lies(scenario),
            nodes: cluster.nodes.largest() + cluster.spares.largest(),
            damage: scenario.budget.damage == Damage::Unlimited
                || fewest >= 3
                || scenario.list_victims().next().is_some(),
        }
    }
}

fn cuts_links(kind: &FaultKind) -> bool {
    matches!(
        kind,
        FaultKind::Partition { .. } | FaultKind::CutLinks { .. } | FaultKind::Isolate { .. } | FaultKind::OneWay { .. }
    )
}

/// Returns whether the fault terminates a process, directly or through its disk.
fn ends_processes(kind: &FaultKind) -> bool {
    kind.restarts_nodes()
        || kind.describe().domain == Domain::Disk
        || matches!(kind, FaultKind::Call { effect: None, .. })
}

fn settings(scenario: &Scenario, prerequisites: &Prerequisites) -> Vec<Ineffective> {
    let mut all = Vec::new();
    let crashes = "add a fault that crashes nodes (kind = \"crash\"), or let syncs fail (`disk.error`)";
    let defaults = DiskDefaults::of(scenario);
    let of_crashes = [
        ("torn", scenario.disk.torn_ppm, defaults.torn_ppm, "torn-write"),
        (
            "reorder",
            scenario.disk.reorder_ppm,
            defaults.reorder_ppm,
            "reordered-write",
        ),
    ];
    for (key, ppm, default_ppm, class) in of_crashes {
        if ppm > 0 && ppm != default_ppm && !prerequisites.ends {
            all.push(Ineffective {
                subject: class.to_owned(),
                path: format!("disk.{key}"),
                why: "nothing crashes a node, and no sync fails".to_owned(),
                remedy: format!("{crashes}; or remove `{key}`"),
            });
        }
    }
    let model = scenario.disk.model;
    let mut kinds = scenario.faults.iter().map(|fault| fault.kind);
    let has_errors = scenario.disk.error_ppm > 0 || kinds.any(|kind| kind.may_cause(FaultClass::SyncError));
    if !model.kill.is_zero() && !prerequisites.ends {
        all.push(Ineffective {
            subject: DiskEffect::RestartedFromCache.name().to_owned(),
            path: "disk.kill".to_owned(),
            why: "nothing crashes a node, and no sync fails".to_owned(),
            remedy: format!("{crashes}; or remove `kill`"),
        });
    }
    if !model.phantom.is_zero() && model.phantom.ppm() != defaults.phantom_ppm && !has_errors {
        all.push(Ineffective {
            subject: DiskEffect::PhantomWrite.name().to_owned(),
            path: "disk.phantom".to_owned(),
            why: "no sync fails with an I/O error".to_owned(),
            remedy: "set `disk.error`, or add a `disk-error` fault; or remove `phantom`".to_owned(),
        });
    }
    all
}

/// Returns the reason a fault cannot have an effect, if there is one.
fn of_fault(scenario: &Scenario, prerequisites: &Prerequisites, index: usize, fault: &Fault) -> Option<Ineffective> {
    let idle = |key: &str, why: &str, remedy: &str| {
        Some(Ineffective {
            subject: format!("fault.{index}"),
            path: format!("fault.{index}{key}"),
            why: why.to_owned(),
            remedy: remedy.to_owned(),
        })
    };
    if fault.fires == Fires::Off {
        return None;
    }
    const COUNTED_LATER: &str = "outcome-unknown";
    let starts_then = matches!(fault.when, When::Reached(trigger) if trigger.situation == COUNTED_LATER);
    if starts_then || fault.until == Some(COUNTED_LATER) {
        let why = format!("`{COUNTED_LATER}` is counted only when the run is over");
        return idle(
            if starts_then { ".when" } else { ".until" },
            &why,
            "wait for another situation",
        );
    }
    if let When::Reached(trigger) = fault.when
        && let Some(why) = unreachable_because(trigger.situation, prerequisites)
    {
        let why = format!("`{}` is never reached: {why}", trigger.situation);
        return idle(".when", &why, "add what is missing, or wait for another situation");
    }
    if let Some(situation) = fault.until
        && let Some(why) = unreachable_because(situation, prerequisites)
    {
        let why = format!("`{situation}` is never reached: {why}");
        return idle(
            ".until",
            &why,
            "add what is missing, or name another situation, or leave `until` out",
        );
    }
    let alone = prerequisites.nodes == 1;
    let more_nodes = "write nodes = 2 or more in [cluster]";
    if fault.kind.victims().is_some() && !prerequisites.damage {
        let why = "with fewer than three voters there is no minority whose disks may be damaged";
        return idle("", why, &scenario.advise_more_voters());
    }
    match fault.kind {
        FaultKind::Partition { split, clients, .. } if !clients && cuts_no_link(split, prerequisites.nodes) => {
            let why = format!("in this shape it cuts no link between {} nodes", prerequisites.nodes);
            idle(
                ".split",
                &why,
                "choose another `split`, or more nodes, or clients = true",
            )
        }
        FaultKind::Isolate { clients, keeps, .. } if !clients && keeps + 1 >= prerequisites.nodes => {
            let why = format!("the node keeps its links to all of {} nodes", prerequisites.nodes);
            idle(".keeps", &why, "lower `keeps`, or write clients = true, or more nodes")
        }
        FaultKind::OneWay { clients: false, .. }
        | FaultKind::Clog { clients: false, .. }
        | FaultKind::ClogLink { .. }
        | FaultKind::Hold { .. }
        | FaultKind::Impair {
            links: Impaired::Around { clients: false, .. },
            ..
        } if alone => idle("", "there is one node, and no link between nodes", more_nodes),
        FaultKind::Impair {
            links: Impaired::Around { .. },
            by,
            ..
        } if alone => {
            let only_loses = by.latency.max_ns == 0 && by.bandwidth.is_none();
            if !(only_loses && scenario.network.client_connections) {
                return None;
            }
            idle(
                ".loss",
                "there is one node, and client connections lose no messages",
                more_nodes,
            )
        }
        FaultKind::Hold {
            message: Some(message), ..
        } => {
            let why = never_sent_because(message, prerequisites)?;
            let why = format!("no message of kind `{message}` is ever sent: {why}");
            idle(".message", &why, "add what is missing, or hold another kind")
        }
        FaultKind::DiskLie { .. } if !prerequisites.ends_beside_lies => {
            let why = "falsely synced data is only lost in a crash, and nothing crashes a node";
            idle("", why, "add a fault that crashes nodes (kind = \"crash\")")
        }
        _ => None,
    }
}

fn ends_beside_lies(scenario: &Scenario) -> bool {
    let is_lie = |kind: &FaultKind| matches!(kind, FaultKind::DiskLie { .. } | FaultKind::DiskStall { .. });
    let mut kinds = scenario.faults.iter().map(|fault| &fault.kind);
    scenario.disk.error_ppm > 0 || kinds.any(|kind| ends_processes(kind) && !is_lie(kind))
}

fn cuts_no_link(split: Split, nodes: u32) -> bool {
    let fewest = match split {
        // The parser already rejects groups that separate no nodes.
        Split::Named(_) => return false,
        Split::Ring => 4,
        Split::Bridge => 3,
        Split::Random | Split::Even | Split::Minority | Split::Thirds => 2,
    };
    nodes < fewest
}

/// Returns the expected fault classes that can never fire and the expected situations that are unreachable.
fn expected(scenario: &Scenario, prerequisites: &Prerequisites) -> Vec<Ineffective> {
    let fired = scenario.expect.fired.iter().flatten();
    let fired = fired.filter(|expected| !can_fire(&expected.name, scenario, prerequisites));
    let fired = fired.map(|expected| Ineffective {
        subject: expected.name.clone(),
        path: "expect.fired".to_owned(),
        why: format!("nothing in the scenario triggers `{}`", expected.name),
        remedy: program::named("switch it on (`squall list faults` says how), or remove it from the list").into_owned(),
    });
    let reached = scenario.expect.reach.iter().filter_map(|expected| {
        let why = unreachable_because(&expected.name, prerequisites)?;
        Some(Ineffective {
            subject: expected.name.clone(),
            path: "expect.reach".to_owned(),
            why: format!("`{}` is never reached: {why}", expected.name),
            remedy: "add what is missing, or remove it from the list".to_owned(),
        })
    });
    fired.chain(reached).collect()
}

/// Returns the reason a situation is unreachable, if there is one.
fn unreachable_because(situation: &str, prerequisites: &Prerequisites) -> Option<&'static str> {
    const OF_OPERATOR: [&str; 13] = [
        "joint-configuration",
        "joint-under-partition",
        "joint-leader-crashed",
        "joint-inherited",
        "learner-promoted",
        "voter-demoted",
        "node-returned",
        "leader-removed-itself",
        "change-refused",
        "transfer-started",
        "transfer-received",
        "transfer-aborted",
        "update-held-up",
    ];
    let missing = [
        (
            !prerequisites.operator && OF_OPERATOR.contains(&situation),
            "no operator commands are issued (no [operator])",
        ),
        (
            !prerequisites.snapshots && situation.starts_with("snapshot-"),
            "no node takes snapshots (`cluster.snapshot_threshold` is 0)",
        ),
        (
            !prerequisites.lease && situation.starts_with("lease-"),
            "there are no leases (`cluster.lease` is off)",
        ),
        (
            !prerequisites.follower_reads && situation == "read-forwarded",
            "clients read from the leader alone (`cluster.follower_reads` is off)",
        ),
        (
            !prerequisites.pre_vote && situation == "pre-vote-lost",
            "there are no pre-votes (`cluster.pre_vote` is off)",
        ),
        (
            !prerequisites.pauses
                && [
                    "leader-paused",
                    "paused-leader-superseded",
                    "lease-held-across-pause",
                    "lease-ran-out-in-pause",
                ]
                .contains(&situation),
            "nothing pauses a node",
        ),
        (
            !prerequisites.cuts
                && [
                    "leader-isolated",
                    "leader-reaches-one",
                    "leader-mute",
                    "leader-deaf",
                    "partial-partition",
                    "elected-under-partition",
                    "snapshot-under-partition",
                    "joint-under-partition",
                ]
                .contains(&situation),
            "nothing cuts links between nodes",
        ),
        (
            !prerequisites.ends
                && [
                    "leader-crashed",
                    "leader-crashed-with-tail",
                    "crashed-before-sync",
                    "torn-tail-recovered",
                    "rewritten-log-recovered",
                    "rewrite-cut-short",
                    "restarted-with-tail",
                    "stale-node-rejoined",
                    "mass-restart",
                    "whole-cluster-down",
                    "snapshot-cut-short",
                    "joint-leader-crashed",
                ]
                .contains(&situation),
            "nothing crashes a node",
        ),
    ];
    missing.into_iter().find(|(is_so, _)| *is_so).map(|(_, why)| why)
}

/// Returns the reason a kind of message is never sent, if there is one.
fn never_sent_because(message: &str, prerequisites: &Prerequisites) -> Option<&'static str> {
    match message {
        "install-snapshot" | "snapshot-progress" if !prerequisites.snapshots => {
            Some("no node takes snapshots (`cluster.snapshot_threshold` is 0)")
        }
        "pre-vote" | "pre-vote-reply" if !prerequisites.pre_vote => {
            Some("there are no pre-votes (`cluster.pre_vote` is off)")
        }
        "timeout-now" if !prerequisites.operator => Some("leadership is never transferred (no [operator])"),
        "read-index" | "read-index-reply" if !prerequisites.follower_reads => {
            Some("clients read from the leader alone (`cluster.follower_reads` is off)")
        }
        _ => None,
    }
}

/// Returns whether anything in the scenario can cause a fault of this class.
fn can_fire(class: &str, scenario: &Scenario, prerequisites: &Prerequisites) -> bool {
    let Scenario {
        network,
        disk,
        clock,
        cluster,
        faults,
        recovery,
        ..
    } = scenario;
    let links = &network.links;
    let Some(class) = FaultClass::from_name(class) else {
        return true;
    };
    let loses_nodes = recovery.lasting != PermanentLoss::None;
    let is_of_sections = match class {
        FaultClass::Loss => network.loss_ppm > 0,
        FaultClass::Duplicate => network.duplicate_ppm > 0,
        // Anything that delays a message more than its successors causes reordering.
        FaultClass::Reorder => network.reorder_ppm > 0 || links.huge_ppm > 0,
        FaultClass::DelayTail => network.tail_ppm > 0,
        FaultClass::Partition | FaultClass::IsolatePrimary => loses_nodes,
        FaultClass::FarLatency => links.shape != Shape::Uniform,
        FaultClass::SlowLink => links.slow_ppm > 0,
        FaultClass::HugeDelay => links.huge_ppm > 0,
        FaultClass::Bandwidth | FaultClass::Overflow => links.bandwidth.is_some(),
        FaultClass::Corrupt => links.corrupt_ppm > 0,
        FaultClass::Crash => loses_nodes || faults.iter().any(|fault| ends_processes(&fault.kind)),
        FaultClass::Restart => loses_nodes || prerequisites.ends,
        FaultClass::LostWrite => disk.lost_ppm > 0 && prerequisites.ends,
        FaultClass::KeptWrite => disk.lost_ppm + disk.torn_ppm < 1_000_000 && prerequisites.ends,
        FaultClass::TornWrite => disk.torn_ppm > 0 && prerequisites.ends,
        FaultClass::ReorderedWrite => disk.reorder_ppm > 0 && prerequisites.ends,
        FaultClass::SlowSync => disk.slow_ppm > 0,
        FaultClass::SyncError => disk.error_ppm > 0,
        FaultClass::ClockOffset => clock.offset_max_ns > 0,
        FaultClass::ClockDrift => clock.drift_max_ppm > 0,
        FaultClass::SlowApply => cluster.apply.max_ns > 0,
        _ => false,
    };
    is_of_sections || faults.iter().any(|fault| fault.kind.may_cause(class))
}
