//! Reads `[time]` and `[recovery]`, and checks that a cluster can meet their bounds.
//!
//! An impossible bound would fail every run, regardless of the code under test. This module rejects bounds that are
//! certainly impossible and explains why; bounds that are merely tight are left to the run. It also rejects
//! configurations in which Raft itself does not guarantee progress.

use super::Result;
use super::error::ReadError;
use super::fault::{Fault, FaultKind};
use super::flips::Flip;
use super::log::LogRules;
use super::pace::{CHANCE_MIN, Pace};
use super::read::document::{SourceMark, TomlValue};
use super::read::section::Section;
use super::read::{HOUR, MILLISECOND, MINUTE, PERMANENT_LOSSES, SECOND, duration};
use super::spec::{Cluster, Operator, Order, PermanentLoss, Recovery, Scenario, ScriptedOrder, Timing, Verdict};

/// The longest `time.settle`.
const LONGEST: u64 = 10 * MINUTE;
/// The largest bound of `[recovery]`, in election timeouts.
const BOUND_MAX: u32 = 100_000;

/// Rejects a cluster whose elections cannot complete.
pub(crate) fn elections(top: &Section<'_>, cluster: &Cluster, pace: &Pace) -> Result<()> {
    if pace.votes_ns < cluster.election.max_ns {
        return timeout_spread(top, cluster, pace);
    }
    let section = |name, prefix, title| top.child(name, prefix, title);
    let network = section("network", "network.", "[network]")?;
    let disk = section("disk", "disk.", "[disk]")?;
    let of_cluster = section("cluster", "cluster.", "[cluster]")?;
    let mark = [(network, "latency"), (disk, "sync"), (of_cluster, "election")]
        .into_iter()
        .find_map(|(section, key)| section.get(key).map(|node| node.mark))
        .unwrap_or_else(|| network.mark_of(&["latency"]));
    let (votes, longest) = (duration(pace.votes_ns), duration(cluster.election.max_ns));
    Err(ReadError::unfit(
        mark,
        format!(
            "no election can end: asking for votes takes about {votes} with this `network.latency` and `disk.sync`, and a \
             candidate starts over after at most {longest} (`cluster.election`)"
        ),
        "raise `cluster.election` to several times that, or lower `network.latency` or `disk.sync`",
    ))
}

/// Rejects a cluster whose nodes would keep campaigning simultaneously. Their timeouts must differ by more than the
/// time a vote request takes.
fn timeout_spread(top: &Section<'_>, cluster: &Cluster, pace: &Pace) -> Result<()> {
    if pace.chance_ppm >= CHANCE_MIN {
        return Ok(());
    }
    let spread = cluster.election.max_ns - cluster.election.min_ns;
    Err(ReadError::unfit(
        top.child("cluster", "cluster.", "[cluster]")?.mark_of(&["election"]),
        format!(
            "hardly any election can end: the nodes' timeouts differ by {} at most (`cluster.election`), so others campaign while the \
             first one's request for votes is in flight",
            duration(spread)
        ),
        "write `cluster.election` as a range that is several times as wide as `network.latency` and `disk.sync` together, or lower those",
    ))
}

/// Rejects member removal unless pre-vote or check-quorum is always on. Without either, a server that misses its own
/// removal stops hearing from the leader, campaigns repeatedly and deposes every leader (Raft thesis, section 4.2.3). A
/// scenario that expects this failure is allowed.
pub(crate) fn removals(top: &Section<'_>, read: &Removals<'_>) -> Result<()> {
    let Some(removes) = read.removal_source() else {
        return Ok(());
    };
    if read.verdict == Verdict::LivenessViolation {
        return Ok(());
    }
    let LogRules {
        pre_vote, check_quorum, ..
    } = read.rules;
    let (Some((fault, no_pre_vote)), Some((_, no_check_quorum))) = (
        read.disabled_by(Flip::PreVote, "pre_vote", pre_vote),
        read.disabled_by(Flip::CheckQuorum, "check_quorum", check_quorum),
    ) else {
        return Ok(());
    };
    let mark = match fault {
        Some(index) => mark_of_flips(top, index)?,
        None => top.child("cluster", "cluster.", "[cluster]")?.mark_of(&["pre_vote"]),
    };
    Err(ReadError::unfit(
        mark,
        format!(
            "{no_pre_vote} and {no_check_quorum}, while {removes} takes nodes out of the cluster: one that misses its removal may \
             campaign forever and depose every leader (Raft thesis, section 4.2.3)"
        ),
        "keep pre-vote on in all nodes all the time (check-quorum alone only makes this rare), or remove no nodes, or \
         write verdict = \"liveness-violation\" in [expect] if that is what the scenario should show",
    ))
}

/// Returns the source location of a fault's `flips`.
fn mark_of_flips(top: &Section<'_>, index: usize) -> Result<SourceMark> {
    let faults = top.get("fault").map(|node| &node.value);
    let Some(TomlValue::List(items)) = faults else {
        unreachable!("[[fault]] {index} was read");
    };
    let title = super::numbered("fault", index);
    let section = Section::of(&items[index], "", &title, "[[fault]] above the keys of each")?;
    Ok(section.mark_of(&["flips", "kind"]))
}

/// Rejects upgrades that disable check-quorum on some voters while leases depend on it.
pub(crate) fn leases(top: &Section<'_>, rules: LogRules, faults: &[Fault]) -> Result<()> {
    let flips = |fault: &Fault| matches!(fault.kind, FaultKind::Upgrade { flips, .. } if flips.has(Flip::CheckQuorum));
    let Some(index) = faults.iter().position(flips).filter(|_| rules.lease) else {
        return Ok(());
    };
    Err(ReadError::unfit(
        mark_of_flips(top, index)?,
        "an upgrade that flips `check-quorum` stops some voters from honouring leases, and `cluster.lease` may be on",
        "list other settings in `flips`, or write lease = \"off\" in [cluster]",
    ))
}

/// The parts of a scenario that [`removals`] inspects.
pub(crate) struct Removals<'a> {
    pub cluster: &'a Cluster,
    pub rules: LogRules,
    pub faults: &'a [Fault],
    pub operator: Option<&'a Operator>,
    pub orders: &'a [ScriptedOrder],
    pub verdict: Verdict,
}

impl Removals<'_> {
    /// If a setting can be off on some node at some time, returns the index of the fault that flips it (if any) and a
    /// description of the cause.
    fn disabled_by(&self, flip: Flip, key: &str, is_on: bool) -> Option<(Option<usize>, String)> {
        let flips = |fault: &Fault| matches!(fault.kind, FaultKind::Upgrade { flips, .. } if flips.has(flip));
        if let Some(index) = self.faults.iter().position(flips) {
            return Some((
                Some(index),
                format!("{} flips `{key}`", super::numbered("fault", index)),
            ));
        }
        (!is_on).then(|| (None, format!("`cluster.{key}` may be false")))
    }

    /// Names the section whose commands may remove a node from the cluster, if any.
    fn removal_source(&self) -> Option<&'static str> {
        let at_random = |operator: &Operator| operator.mix.change + operator.mix.replace + operator.mix.single > 0;
        if self.operator.is_some_and(at_random) {
            return Some("[operator]");
        }
        let founders = (0..self.cluster.nodes.largest()).filter_map(|node| u16::try_from(node).ok());
        let mut members: Vec<u16> = founders.collect();
        for scripted in self.orders {
            match &scripted.order {
                Order::Remove(_) => return Some("an [[operator]]"),
                Order::Members { voters, learners } => {
                    if members
                        .iter()
                        .any(|member| !voters.contains(member) && !learners.contains(member))
                    {
                        return Some("an [[operator]]");
                    }
                    members.extend(voters.iter().chain(learners));
                }
                Order::Add(node) | Order::AddLearner(node) => members.push(*node),
                Order::Transfer(_) | Order::Campaign(_) => {}
            }
        }
        None
    }
}

/// Reads `[time]`.
pub(crate) fn time(section: &Section<'_>, pace: &Pace) -> Result<Timing> {
    section.only(&["chaos", "settle", "max_events", "max_time", "allow_late"])?;
    let least = pace.first_service_ns().min(LONGEST);
    let usual = (10 * SECOND).max(least.saturating_mul(2)).min(LONGEST);
    let timing = Timing {
        chaos_ns: section.duration("chaos", 20 * SECOND, Timing::CHAOS_MIN_NS..=Timing::CHAOS_MAX_NS)?,
        settle_ns: section.duration("settle", usual, 100 * MILLISECOND..=LONGEST)?,
        max_events: section.count("max_events", Timing::MAX_EVENTS, 1..=u32::MAX)?,
        max_time_ns: section.duration("max_time", Timing::MAX_TIME_NS, SECOND..=24 * HOUR)?,
    };
    if timing.settle_ns < least {
        return Err(ReadError::unfit(
            section.mark_of(&["settle"]),
            format!(
                "`time.settle` is {}, and one election and one operation may take {}",
                duration(timing.settle_ns),
                duration(least)
            ),
            format!("write {} or more, or leave it out", duration(usual)),
        ));
    }
    Ok(timing)
}

/// Returns the time before which faults and commands must begin: the end of the fault phase, unless `[time]` allows
/// late ones or an override has set that end. See `late`.
pub(crate) fn latest_start(section: &Section<'_>, time: &Timing) -> Result<u64> {
    let is_overridden = section
        .get("chaos")
        .is_some_and(|node| matches!(node.mark, SourceMark::Override(_)));
    let allows_late = section.flag("allow_late", false)? || is_overridden;
    Ok(if allows_late { u64::MAX } else { time.chaos_ns })
}

/// Reads `[recovery]`.
pub(crate) fn recovery(section: &Section<'_>, cluster: &Cluster, pace: &Pace) -> Result<Recovery> {
    section.only(&["lasting", "elect", "converge", "serve", "durable"])?;
    let bound = |key: &'static str, default: u32, least_ns: u64| {
        let least = count_timeouts(least_ns, cluster.election.max_ns);
        let bound = section.count(key, default.max(least.min(BOUND_MAX)), 1..=BOUND_MAX)?;
        if bound >= least.min(BOUND_MAX) {
            return Ok(bound);
        }
        Err(ReadError::unfit(
            section.mark_of(&[key]),
            format!(
                "`recovery.{key}` is {bound} election timeouts, {}, and it may take {}",
                duration(u64::from(bound).saturating_mul(cluster.election.max_ns)),
                duration(least_ns)
            ),
            format!("write {least} or more, or leave it out"),
        ))
    };
    let [elect, converge, serve, durable] = list_least_times(pace);
    Ok(Recovery {
        lasting: section.word("lasting", PermanentLoss::None, &PERMANENT_LOSSES)?,
        elect: bound("elect", 20, elect)?,
        converge: bound("converge", 40, converge)?,
        serve: bound("serve", 40, serve)?,
        durable: bound("durable", 60, durable)?,
    })
}

/// Raises the bounds that a swarm's draw has made impossible, so that what it drew can be read again. The run is the
/// same, because no deadline comes before its pace allows.
pub(crate) fn raise_bounds(scenario: &mut Scenario) {
    let pace = Pace::of_scenario(scenario);
    let (timeout_ns, recovery) = (scenario.cluster.election.max_ns, &mut scenario.recovery);
    let bounds = [
        &mut recovery.elect,
        &mut recovery.converge,
        &mut recovery.serve,
        &mut recovery.durable,
    ];
    for (bound, least_ns) in bounds.into_iter().zip(list_least_times(&pace)) {
        *bound = count_timeouts(least_ns, timeout_ns).min(BOUND_MAX).max(*bound);
    }
    scenario.time.settle_ns = pace.first_service_ns().min(LONGEST).max(scenario.time.settle_ns);
}

/// Returns the least time for `elect`, `converge`, `serve` and `durable`.
fn list_least_times(pace: &Pace) -> [u64; 4] {
    let service = pace.first_service_ns();
    [pace.election_ns, pace.election_ns + pace.trip_ns, service, service]
}

fn count_timeouts(time_ns: u64, timeout_ns: u64) -> u32 {
    u32::try_from(time_ns.div_ceil(timeout_ns)).unwrap_or(u32::MAX)
}

/// Formats a range that fits within a fault phase of `chaos_ns`.
pub(crate) fn soon(chaos_ns: u64) -> String {
    format!("{}..{}", duration(chaos_ns / 4), duration(chaos_ns / 2))
}

/// Suggests fixes for an event scheduled too late: a longer fault phase, or a value that fits within it.
pub(crate) fn in_time(sooner: &str, path: &str, late_ns: u64, fits: &str) -> String {
    format!(
        "make `time.chaos` longer than {}, or {sooner} sooner, as with --set {path}={fits}",
        duration(late_ns)
    )
}
