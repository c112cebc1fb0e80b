//! Measures how long a system needs to replace its leader.
//!
//! A system need not take its timeouts from the scenario: one Raft elects in 200 ms, and another in 3 s. So a probe
//! cuts off each new leader until the next appears, and the times between the cuts give the pace. The probe has a fixed
//! seed and no planted bug, so the same code always has the same pace. Its verdict is ignored.

use crate::spec::cue::Cue;
use crate::spec::range::Choice;
use crate::spec::scenario::Scenario;
use crate::spec::sections::{ProgressDemand, Workload};
use crate::spec::target::Target;
use crate::swarm::classes::cued::{add_after, at_cue, end_last};
use crate::swarm::kinds;
use crate::swarm::scales::{Scales, around, within};
use crate::syntax::units::{MILLISECOND, SECOND};
use std::sync::{Mutex, OnceLock, PoisonError};

/// The lengths of the probes. A longer one is made only if the one before has seen too few leaders.
const LENGTHS: [u64; 3] = [3 * SECOND, 12 * SECOND, 48 * SECOND];
const FAILOVERS_MIN: usize = 4;

/// The bounds of a pace. Within them, all that a swarm derives from it is within the bounds of the format.
const FAILOVER_MIN: u64 = 50 * MILLISECOND;
const FAILOVER_MAX: u64 = 10 * SECOND;

/// The most scenarios whose pace is remembered.
const REMEMBERED_MAX: usize = 256;

/// What the crate that makes runs does for a probe. This one cannot depend on it.
#[derive(Clone, Copy, Debug)]
pub struct Prober {
    /// Runs a scenario, and returns the times at which a node was isolated, in nanoseconds.
    pub list_isolations: fn(&Scenario) -> Vec<u64>,
    /// Returns whether clients wait longer and longer for their last operations.
    pub clients_back_off: fn(&Scenario) -> bool,
    /// Returns whether `workload.chained` would have an effect on the clients.
    pub can_chain: fn(&Scenario) -> bool,
    /// Returns whether the operations are those of `workload.model`.
    pub follows_model: fn(&Scenario) -> bool,
}

static PROBER: OnceLock<Prober> = OnceLock::new();

/// Lets swarms make probes. The first call wins.
pub fn install(prober: Prober) {
    PROBER.get_or_init(|| prober);
}

/// Returns whether `workload.chained` would have an effect. A system may bring a workload that ignores the mix.
pub(super) fn can_chain(scenario: &Scenario) -> bool {
    PROBER.get().is_some_and(|prober| (prober.can_chain)(scenario))
}

/// Returns whether the operations are those of `workload.model`, and not of a workload that the system brings.
pub(super) fn follows_model(scenario: &Scenario) -> bool {
    PROBER.get().is_some_and(|prober| (prober.follows_model)(scenario))
}

/// What a swarm must know of a system's timing.
#[derive(Clone, Copy, Debug)]
pub(super) struct SystemPace {
    /// The usual time from the loss of a leader to the next one, in nanoseconds.
    pub failover: u64,
    /// Whether the probe has seen leaders come and go. If not, `failover` is only assumed.
    pub has_leaders: bool,
    /// If not, a short `workload.timeout` could keep a slow but correct system from ever serving them.
    pub clients_back_off: bool,
}

/// Returns the pace that the scenario and the system's declarations suggest.
pub(super) fn assume(scenario: &Scenario) -> SystemPace {
    SystemPace {
        failover: (Scales::of(scenario).timeout * 3 / 2).clamp(FAILOVER_MIN, FAILOVER_MAX),
        has_leaders: false,
        clients_back_off: PROBER.get().is_some_and(|prober| (prober.clients_back_off)(scenario)),
    }
}

/// Returns the pace that the system shows, or the assumed one if it shows no leaders.
pub(super) fn measure(scenario: &Scenario) -> SystemPace {
    static MEASURED: Mutex<Vec<(Scenario, SystemPace)>> = Mutex::new(Vec::new());
    let measured = MEASURED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((_, pace)) = measured.iter().find(|(known, _)| known == scenario) {
        return *pace;
    }
    // The system may hang in the probe, and other threads must not wait for that. They come to the same result.
    drop(measured);
    let mut pace = assume(scenario);
    if let Some(failover) = LENGTHS.into_iter().find_map(|length| observe(scenario, length)) {
        pace.failover = round_up(failover);
        pace.has_leaders = true;
    }
    let mut measured = MEASURED.lock().unwrap_or_else(PoisonError::into_inner);
    if measured.len() < REMEMBERED_MAX {
        measured.push((scenario.clone(), pace));
    }
    pace
}

/// Makes one probe, and returns the median time between two leaders if there were enough.
fn observe(scenario: &Scenario, length: u64) -> Option<u64> {
    // Fewer nodes cannot replace a leader.
    let sizes = scenario.cluster.nodes.options().iter();
    let nodes = sizes.copied().filter(|nodes| *nodes >= 3).min()?;
    let round_trip = Scales::of(scenario).round_trip;
    let cuts = (PROBER.get()?.list_isolations)(&write_probe(scenario, nodes, length));
    let mut gaps: Vec<u64> = cuts.windows(2).map(|pair| pair[1] - pair[0]).collect();
    // During one election several nodes may look like the leader in quick succession. No timeout lies between them.
    gaps.retain(|gap| *gap > 4 * round_trip);
    gaps.sort_unstable();
    (gaps.len() >= FAILOVERS_MIN).then(|| gaps[gaps.len() / 2])
}

fn write_probe(scenario: &Scenario, nodes: u32, length: u64) -> Scenario {
    let mut probe = scenario.clone();
    probe.swarm = None;
    probe.operator = None;
    probe.orders.clear();
    probe.faults.clear();
    probe.expect.properties.clear();
    probe.expect.never.clear();
    probe.cluster.nodes = Choice::one(nodes);
    probe.time.chaos_ns = length;
    // The recovery would tell nothing more.
    probe.time.max_time_ns = length;
    // Some protocols elect only when a client waits.
    probe.workload.clients = Choice::one(3);
    probe.workload.think = around(length / 12);
    // Unusual requests would blur the pace, and a demand that fails would cut the probe short.
    probe.workload = Workload {
        is_refusal_final: false,
        late_requests_ppm: 0,
        edge_values_ppm: 0,
        is_chained: false,
        aimed_ns: 0,
        retry_pause_ns: 0,
        ..probe.workload
    };
    probe.expect.is_growth_bounded = false;
    probe.expect.is_steady = false;
    probe.expect.progress = ProgressDemand::Off;
    probe.expect.catch_up = ProgressDemand::Off;
    probe.network.infers_leader = true;
    let cut = kinds::isolate(Target::Observed, around(2 * length), 0);
    add_after(
        &mut probe,
        at_cue(Cue::NewLeader, 100, 100),
        around(2 * Scales::of(scenario).round_trip),
        cut,
    );
    end_last(&mut probe, Cue::NewLeader.name(), within(0));
    probe
}

/// Rounds up to a coarse step, so that most edits of a system leave the pace, and with it the seeds, as they were.
fn round_up(failover: u64) -> u64 {
    const STEPS_MS: [u64; 17] = [
        50, 75, 100, 150, 200, 250, 300, 400, 500, 750, 1_000, 1_500, 2_000, 3_000, 4_000, 5_000, 7_000,
    ];
    let mut steps = STEPS_MS.into_iter().map(|step| step * MILLISECOND);
    steps.find(|step| *step >= failover).unwrap_or(FAILOVER_MAX)
}
