//! Checks between sections. They reject a scenario whose runs would fail whatever the code under test does, such as
//! one in which Raft itself does not guarantee progress. What is merely tight is left to the run.

use crate::spec::fault::{Fault, FaultKind};
use crate::spec::flips::Flip;
use crate::spec::log::LogRules;
use crate::spec::pace::{CHANCE_MIN, Pace};
use crate::spec::progress::ProgressTimes;
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Cluster, Operator, Order, ProgressDemand, Verdict};
use crate::syntax::document::TomlValue;
use crate::syntax::error::{ReadError, Result, SourceMark};
use crate::syntax::quantity::duration;
use crate::syntax::section::{Section, numbered};
use squall_base::names::RECOVERS;

/// Rejects a cluster whose elections cannot complete.
pub(crate) fn check_elections(top: &Section<'_>, cluster: &Cluster, pace: &Pace) -> Result<()> {
    if pace.votes_ns < cluster.election.max_ns {
        return check_timeout_spread(top, cluster, pace);
    }
    let section = |name, prefix, title| top.child(name, prefix, title);
    let network = section("network", "network.", "[network]")?;
    let disk = section("disk", "disk.", "[disk]")?;
    let of_cluster = section("cluster", "cluster.", "[cluster]")?;
    let mark = [(network, "latency"), (disk, "sync"), (of_cluster, "election")]
        .into_iter()
        .find_map(|(section, key)| section.get(key).map(|node| node.mark))
        .unwrap_or_else(|| network.mark_of(&["latency"]));
    let votes = duration(pace.votes_ns);
    let longest = duration(cluster.election.max_ns);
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
fn check_timeout_spread(top: &Section<'_>, cluster: &Cluster, pace: &Pace) -> Result<()> {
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
pub(crate) fn check_removals(top: &Section<'_>, scenario: &Scenario, rules: LogRules) -> Result<()> {
    // Such removals are safe, and a swarm draws them for runs that need not recover.
    let must_recover = scenario.expect.properties.iter().any(|name| name == RECOVERS);
    if scenario.known.properties.contains(&RECOVERS) && !must_recover {
        return Ok(());
    }
    let Some(removes) = removal_source(scenario) else {
        return Ok(());
    };
    if scenario.expect.verdict == Verdict::LivenessViolation {
        return Ok(());
    }
    let Some((fault, no_pre_vote)) = disabled_by(scenario, Flip::PreVote, "pre_vote", rules.pre_vote) else {
        return Ok(());
    };
    let Some((_, no_check_quorum)) = disabled_by(scenario, Flip::CheckQuorum, "check_quorum", rules.check_quorum)
    else {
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
    let title = numbered("fault", index);
    let section = Section::of(&items[index], "", &title, "[[fault]] above the keys of each")?;
    Ok(section.mark_of(&["flips", "kind"]))
}

/// Rejects upgrades that disable check-quorum on some voters while leases depend on it.
pub(crate) fn check_upgrades(top: &Section<'_>, rules: LogRules, faults: &[Fault]) -> Result<()> {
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

/// If a setting can be off on some node at some time, returns the index of the fault that flips it (if any) and a
/// description of the cause.
fn disabled_by(scenario: &Scenario, flip: Flip, key: &str, is_on: bool) -> Option<(Option<usize>, String)> {
    let flips = |fault: &Fault| matches!(fault.kind, FaultKind::Upgrade { flips, .. } if flips.has(flip));
    if let Some(index) = scenario.faults.iter().position(flips) {
        return Some((Some(index), format!("{} flips `{key}`", numbered("fault", index))));
    }
    (!is_on).then(|| (None, format!("`cluster.{key}` may be false")))
}

/// Names the section whose commands may remove a node from the cluster, if any.
fn removal_source(scenario: &Scenario) -> Option<&'static str> {
    let at_random = |operator: Operator| operator.mix.change + operator.mix.replace + operator.mix.single > 0;
    if scenario.operator.is_some_and(at_random) {
        return Some("[operator]");
    }
    let founders = (0..scenario.cluster.nodes.largest()).filter_map(|node| u16::try_from(node).ok());
    let mut members: Vec<u16> = founders.collect();
    for scripted in &scenario.orders {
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

/// Rejects leases without check-quorum, because voters would not honour them.
pub(crate) fn check_lease(section: &Section<'_>, rules: LogRules) -> Result<()> {
    if !rules.lease || rules.check_quorum {
        return Ok(());
    }
    Err(ReadError::unfit(
        section.mark_of(&["lease", "check_quorum"]),
        "`cluster.lease` may be on while `check_quorum` may be false",
        "write check_quorum = true, without which voters do not honour a lease, or lease = \"off\"",
    ))
}

/// Rejects final refusals for clients without connections.
pub(crate) fn check_refusals(top: &Section<'_>, scenario: &Scenario) -> Result<()> {
    if scenario.workload.is_refusal_final && !scenario.network.client_connections {
        let workload = top.child("workload", "workload.", "[workload]")?;
        return Err(ReadError::unfit(
            workload.mark_of(&["refusals"]),
            "`workload.refusals` is \"final\", but clients send datagrams, and a refused one may arrive again",
            "set `network.clients` to \"connections\", or remove `refusals`",
        ));
    }
    Ok(())
}

/// Rejects a bound on progress that the scenario's timeouts and latencies cannot meet.
pub(crate) fn check_progress(top: &Section<'_>, scenario: &Scenario) -> Result<()> {
    let ProgressDemand::Within(bound_ns) = scenario.expect.progress else {
        return Ok(());
    };
    let times = ProgressTimes::new(scenario, scenario.cluster.election);
    if bound_ns >= times.least_ns {
        return Ok(());
    }
    let least = duration(times.least_ns);
    Err(ReadError::unfit(
        top.child("expect", "expect.", "[expect]")?.mark_of(&["progress"]),
        format!(
            "`expect.progress` is {}, and to replace a leader and get a write to the next may take {least}",
            duration(bound_ns)
        ),
        format!("write {least} or more, or \"auto\"; or lower `cluster.election` or `workload.timeout`"),
    ))
}
