//! The keys of `[time]` and `[recovery]`. Their defaults and their least values follow from the cluster's [`Pace`].

use crate::keys::key::Key;
use crate::keys::pass::{Keys, Pass};
use crate::spec::pace::Pace;
use crate::spec::progress::raise_progress_bound;
use crate::spec::scenario::{DEADLINES, Scenario};
use crate::spec::sections::{PermanentLoss, Timing};
use crate::syntax::error::{ReadError, Result, SourceMark};
use crate::syntax::quantity::{DURATION, duration};
use crate::syntax::section::Section;
use crate::syntax::units::{HOUR, MILLISECOND, MINUTE, SECOND};

/// The longest `time.settle`.
const LONGEST: u64 = 10 * MINUTE;

/// The largest bound of `[recovery]`, in election timeouts.
const BOUND_MAX: u32 = 100_000;

const PERMANENT_LOSSES: [(&str, PermanentLoss); 4] = [
    ("none", PermanentLoss::None),
    ("down", PermanentLoss::Down),
    ("cut", PermanentLoss::Cut),
    ("any", PermanentLoss::Any),
];

pub(super) fn declare_time(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    // Only the reader needs the pace, and only its scenario is sure to have one.
    let (first_service_ns, least) = match keys.pass {
        Pass::Read => (
            Pace::of_scenario(scenario).first_service_ns().min(LONGEST),
            find_required_pace(scenario).first_service_ns().min(LONGEST),
        ),
        Pass::Write | Pass::Describe => (0, 0),
    };
    let usual = (2 * first_service_ns).clamp(10 * SECOND, LONGEST);
    let timing = &mut scenario.time;
    keys.key(
        "chaos",
        "the length of the fault phase, in which faults fire while clients work",
    )
    .duration(
        &mut timing.chaos_ns,
        20 * SECOND,
        Timing::CHAOS_MIN_NS..=Timing::CHAOS_MAX_NS,
    )?;
    keys.key(
        "settle",
        "the time after the fault phase within which the cluster must recover or still be making progress",
    )
    .default_in_words("10s, or twice the time for one election and one operation if that is longer")
    .duration(&mut timing.settle_ns, usual, 100 * MILLISECOND..=LONGEST)?;
    keys.key(
        "max_events",
        "the number of events after which a run ends as inconclusive",
    )
    .count(&mut timing.max_events, Timing::MAX_EVENTS, 1..=u32::MAX)?;
    keys.key("max_time", "the simulated time after which a run ends as inconclusive")
        .duration(&mut timing.max_time_ns, Timing::MAX_TIME_NS, SECOND..=24 * HOUR)?;
    if let Some(section) = keys.reading()
        && timing.settle_ns < least
    {
        let election = if scenario.known.has_elections() {
            "one election and "
        } else {
            ""
        };
        return Err(ReadError::unfit(
            section.mark_of(&["settle"]),
            format!(
                "`time.settle` is {}, and {election}one operation may take {}",
                duration(timing.settle_ns),
                duration(least)
            ),
            format!("write {} or more, or leave it out", duration(usual)),
        ));
    }

    // This key has no field. It is written when it is needed, and `latest_start` looks it up in the file.
    let mut is_needed = scenario.has_late_events();
    keys.key(
        "allow_late",
        "whether a fault or command that is due after `chaos` gets a warning instead of an error",
    )
    .default_in_words("true if `--set` gives `chaos`, and otherwise false")
    .written_if(is_needed)
    .flag(&mut is_needed, false)?;
    keys.key(
        "heal_majority",
        "when a majority that the seed chooses is healed; the other faults then stay as they are until `chaos` ends",
    )
    .quantity_or_off(
        &DURATION,
        &mut scenario.time.heal_majority_ns,
        MILLISECOND..=Timing::CHAOS_MAX_NS,
    )
}

/// Returns the time before which faults and commands must begin: the end of the fault phase, unless `[time]` allows
/// late ones or an override has set that end. See `spec/late`.
pub(crate) fn latest_start(section: &Section<'_>, time: &Timing) -> u64 {
    let is_overridden = section
        .get("chaos")
        .is_some_and(|node| matches!(node.mark, SourceMark::Override(_)));
    let allows_late = section.is_on("allow_late") || is_overridden;
    if allows_late { u64::MAX } else { time.chaos_ns }
}

pub(super) fn declare_recovery(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    let (usual_ns, least_ns) = match keys.pass {
        Pass::Read => (
            list_least_times(&Pace::of_scenario(scenario)),
            list_least_times(&find_required_pace(scenario)),
        ),
        Pass::Write | Pass::Describe => ([0; 4], [0; 4]),
    };
    let timeout_ns = scenario.cluster.election.max_ns.max(1);
    let [elect, converge, serve, durable] = usual_ns.map(|time_ns| count_timeouts(time_ns, timeout_ns).min(BOUND_MAX));
    let [elect_ns, converge_ns, serve_ns, durable_ns] = least_ns;
    let recovery = &mut scenario.recovery;
    keys.key(
        "lasting",
        "whether some nodes stay down or cut off after the fault phase; a quorum always remains",
    )
    .word(&mut recovery.lasting, PermanentLoss::None, &PERMANENT_LOSSES)?;
    keys.key(
        "elect",
        "the deadline for electing a leader, in election timeouts after the fault phase",
    )
    .deadline(&mut recovery.elect, elect.max(20), elect_ns, timeout_ns)?;
    keys.key(
        "converge",
        "the deadline for all members to reach the leader's state, in election timeouts",
    )
    .deadline(&mut recovery.converge, converge.max(40), converge_ns, timeout_ns)?;
    keys.key(
        "serve",
        "the deadline for each client to complete a new operation, in election timeouts",
    )
    .deadline(&mut recovery.serve, serve.max(40), serve_ns, timeout_ns)?;
    keys.key(
        "durable",
        "the deadline for reading every key back, in election timeouts",
    )
    .deadline(&mut recovery.durable, durable.max(60), durable_ns, timeout_ns)?;
    let firm = &mut recovery.firm_deadlines;
    let listed = keys
        .key(
            "firm",
            "the deadlines that are never extended, even if a correct system may then miss them",
        )
        .default_in_words("for a Tokio service, a program or a system file, those that its file or `--set` gives")
        .names(Some(firm), &DEADLINES, "[\"time.settle\"]")?;
    if let Some(listed) = listed {
        *firm = listed;
    }
    Ok(())
}

impl Key<'_, '_> {
    /// A number of election timeouts of `timeout_ns` each, which must cover `least_ns`.
    fn deadline(self, field: &mut u32, default: u32, least_ns: u64, timeout_ns: u64) -> Result<()> {
        let least = count_timeouts(least_ns, timeout_ns);
        let path = self.path();
        let given = self.given();
        self.count(field, default, 1..=BOUND_MAX)?;
        if let Some(node) = given
            && *field < least.min(BOUND_MAX)
        {
            return Err(ReadError::unfit(
                node.mark,
                format!(
                    "`{path}` is {field} election timeouts, {}, and it may take {}",
                    duration(u64::from(*field).saturating_mul(timeout_ns)),
                    duration(least_ns)
                ),
                format!("write {least} or more, or leave it out"),
            ));
        }
        Ok(())
    }
}

/// Raises the bounds that a swarm's draw has made impossible, so that what it drew can be read again. The run is the
/// same, because no deadline comes before its pace allows.
pub(crate) fn raise_bounds(scenario: &mut Scenario) {
    let pace = Pace::of_scenario(scenario);
    let timeout_ns = scenario.cluster.election.max_ns;
    let recovery = &mut scenario.recovery;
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
    raise_progress_bound(scenario);
}

/// Returns the pace that a written bound must allow for. It has no time for an election if the system holds none.
fn find_required_pace(scenario: &Scenario) -> Pace {
    let mut pace = Pace::of_scenario(scenario);
    if !scenario.known.has_elections() {
        pace.election_ns = 0;
    }
    pace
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
