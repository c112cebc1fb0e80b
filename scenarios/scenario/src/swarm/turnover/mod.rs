//! The seeds of a swarm in which leaders change all the time (`swarm.turnover`).
//!
//! Most bugs of a replication protocol need two to four changes of leader in a row, each with some work left half
//! done. Independent faults seldom give that, and a busy workload overwrites the damage before a client reads it. So
//! these seeds have a pattern of `faults` that deposes leaders, few other faults, and few operations on many keys.
//!
//! All times are percentages of the system's *failover*, the time that it needs for a new leader.

mod faults;

use crate::spec::range::Choice;
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Model, Swarm};
use crate::swarm::classes::apply_classes;
use crate::swarm::draws::{Draws, SwarmMask};
use crate::swarm::editions;
use crate::swarm::masks::{self, draw_own_settings};
use crate::swarm::probe::SystemPace;
use crate::swarm::scales::{Scales, within};

const PERCENT: u32 = 10_000;

/// The length of the fault phase, in failovers.
const FAILOVERS: u64 = 20;

/// The longest `workload.think` that a file may have, in nanoseconds.
const THINK_MAX: u64 = 60_000_000_000;

/// The classes that go well with changes of leader, each with the percentage of seeds that have it.
const COMPANIONS: [(&str, u32); 5] = [
    ("old-messages", 15),
    ("loss", 15),
    ("power-loss", 10),
    ("pause", 5),
    ("torn-writes", 20),
];

/// The percentage of seeds that have any one other class. More would often leave the cluster without any leader.
const OTHERS: u32 = 1;

/// Draws the scenario of one seed.
pub(super) fn draw(scenario: &mut Scenario, swarm: &Swarm, seed: u64, pace: SystemPace) {
    let given = scenario.clone();
    let allowed: Vec<&str> = editions::list_classes(scenario, swarm)
        .iter()
        .map(|(_, class)| class.name)
        .collect();
    let mut draws = Draws::new(seed, "swarm-turnover", 1);
    let mut classes = allowed.clone();
    classes.retain(|class| {
        let companion = COMPANIONS.iter().find(|(name, _)| name == class);
        draws.chance(companion.map_or(OTHERS, |(_, percent)| *percent) * PERCENT)
    });

    // The settings of the cluster are drawn as for any seed. Its size, its clients and its losses are not.
    let mask = masks::apply(scenario, &classes, &mut draws, &mut Draws::new(seed, "swarm-masks", 1));
    scenario.cluster.nodes = Choice::one(draws.of(given.cluster.nodes.options()));
    scenario.workload = given.workload.clone();
    scenario.recovery.lasting = given.recovery.lasting;
    // Slow syncs stretch every exchange, and pay only where a crash can come before them.
    if !allowed.contains(&"crash") || draws.chance(70 * PERCENT) {
        scenario.disk = given.disk;
    }
    // The file's own faults and commands have their times within its own fault phase.
    if given.faults.is_empty() && given.orders.is_empty() && given.operator.is_none() {
        scenario.time.chaos_ns = FAILOVERS * pace.failover;
    }
    scenario.settings.extensions.failover_ns = Some(pace.failover);
    scenario.settings.extensions.strictness.infers_leader = true;
    let scales = Some(Scales::of(scenario));
    apply_classes(scenario, &classes, SwarmMask { scales, ..mask }, seed);
    draw_own_settings(scenario, seed);

    let mut turnover = Turnover {
        scenario,
        draws,
        pace,
        allowed,
    };
    turnover.draw_clients();
    turnover.draw_values();
    turnover.draw_faults();
}

/// One seed while it is drawn.
struct Turnover<'a> {
    scenario: &'a mut Scenario,
    draws: Draws,
    pace: SystemPace,
    /// The classes that the swarm may draw.
    allowed: Vec<&'static str>,
}

impl Turnover<'_> {
    /// Draws one of these percentages of the failover, and returns it in nanoseconds.
    fn draw_time(&mut self, percentages: &[u64]) -> u64 {
        self.pace.failover * self.draws.of(percentages) / 100
    }

    fn draw_clients(&mut self) {
        // A patient client is still there when a later leader decides its request. An impatient one retries.
        let timeout = self.draw_time(&[50, 100, 400, 400, 400]);
        // Many of them wait at any time, and each leader should still get requests.
        let clients = self.draws.of(&[6, 12, 12]);
        let operations_per_failover = self.draws.of(&[5, 12, 12, 12, 40]);
        let think = 2 * self.pace.failover * u64::from(clients) / operations_per_failover;

        let workload = &mut self.scenario.workload;
        workload.clients = Choice::one(clients);
        workload.keys = Choice::one(self.draws.of(&[4, 8, 12]));
        // A client that stays with a deposed leader gives it entries that no other node has.
        workload.sticky = Choice::one(self.draws.flag());
        workload.think = within(think.min(THINK_MAX));
        workload.timeout_ns = if self.pace.clients_back_off {
            timeout
        } else {
            timeout.max(workload.timeout_ns)
        };
        if self.draws.chance(20 * PERCENT) {
            self.scenario.settings.extensions.strictness.late_requests_ppm = self.draws.of(&[5, 20]) * PERCENT;
        }
    }

    fn draw_values(&mut self) {
        if !self.draws.chance(20 * PERCENT) || self.scenario.system_shape().needs_unique_values() {
            return;
        }
        self.scenario.settings.extensions.strictness.edge_values_ppm = 20 * PERCENT;
        // Only a workload without compare-and-sets has empty values.
        let workload = &mut self.scenario.workload;
        if workload.model == Model::Kv && workload.mix.write > 0 && self.draws.flag() {
            workload.mix.cas = 0;
        }
    }
}
