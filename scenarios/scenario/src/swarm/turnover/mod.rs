//! The seeds of a swarm in which leaders change all the time (`swarm.turnover`).
//!
//! Most bugs of a replication protocol need two to four changes of leader in a row, each with some work left half
//! done. Independent faults seldom give that, and a busy workload overwrites the damage before a client reads it. So
//! these seeds have a pattern of `faults` that deposes leaders, few other faults, and clients to match (`themes`).
//!
//! All times are percentages of the system's *failover*, the time that it needs for a new leader.

mod chase;
mod faults;
mod kinds;
mod themes;

use crate::spec::range::Choice;
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Model, PermanentLoss, Swarm};
use crate::swarm::classes::apply_classes;
use crate::swarm::draws::{Draws, SwarmMask};
use crate::swarm::editions;
use crate::swarm::masks::{self, draw_own_settings};
use crate::swarm::probe::{self, SystemPace};
use crate::swarm::scales::{Scales, within};
use crate::syntax::units::SECOND;
use themes::{Links, Pattern, Theme};

const PERCENT: u32 = 10_000;

/// The longest `workload.think` that a file may have, in nanoseconds.
const THINK_MAX: u64 = 60_000_000_000;

/// The classes that go well with changes of leader, each with the percentage of seeds that have it.
const COMPANIONS: [(&str, u32); 4] = [
    ("old-messages", 15),
    ("power-loss", 10),
    ("pause", 5),
    ("torn-writes", 20),
];

/// The percentage of seeds that have any one other class. More would often leave the cluster without any leader.
const OTHERS: u32 = 1;

/// Draws the scenario of one seed.
pub(super) fn draw(scenario: &mut Scenario, swarm: &Swarm, seed: u64, mut pace: SystemPace) {
    let given = scenario.clone();
    let allowed: Vec<&str> = editions::list_classes(scenario, swarm)
        .iter()
        .map(|(_, class)| class.name)
        .collect();
    let mut draws = Draws::new(seed, "swarm-turnover", 1);
    // A single node has no leader to change, so the themes would only narrow what it gets.
    let own_theme = Theme::of_seed(seed).filter(|_| given.cluster.nodes.largest() > 1);
    let theme = own_theme.unwrap_or_else(|| Theme::draw_mixture(&mut draws));
    if matches!(theme.pattern, Pattern::Outage) {
        // Limits on retries and on the age of data are seconds, however quickly a system elects.
        pace.failover = pace.failover.max(SECOND);
    }
    let mut classes = allowed.clone();
    classes.retain(|class| {
        let companion = COMPANIONS.iter().find(|(name, _)| name == class);
        draws.chance(companion.map_or(OTHERS, |(_, percent)| *percent) * PERCENT)
    });

    // The settings of the cluster are drawn as for any seed. Its size and its clients are not.
    let mask = masks::apply(scenario, &classes, &mut draws, &mut Draws::new(seed, "swarm-masks", 1));
    scenario.cluster.nodes = Choice::one(theme.size.draw(&given.cluster.nodes, &mut draws));
    scenario.workload = given.workload.clone();
    // A follower that never catches up does visible harm only once another is gone for good. A file that lists its
    // classes has not asked for that.
    let loses_nodes = matches!(theme.pattern, Pattern::Laggards) && swarm.classes.is_none();
    scenario.recovery.lasting = match given.recovery.lasting {
        PermanentLoss::None if loses_nodes => PermanentLoss::Cut,
        lasting => lasting,
    };
    // Slow syncs stretch every exchange, and pay only where a crash can come before them.
    if !allowed.contains(&"crash") || draws.chance(70 * PERCENT) {
        scenario.disk = given.disk;
    }
    // The file's own faults and commands have their times within its own fault phase.
    if given.faults.is_empty() && given.orders.is_empty() && given.operator.is_none() {
        scenario.time.chaos_ns = theme.load.failovers * pace.failover;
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
        theme,
        is_mixture: own_theme.is_none(),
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
    theme: Theme,
    /// Whether the parts of the theme were drawn one by one. More of the details are then drawn too.
    is_mixture: bool,
}

impl Turnover<'_> {
    /// Returns a percentage of the failover, in nanoseconds.
    fn time(&self, percentage: u64) -> u64 {
        self.pace.failover * percentage / 100
    }

    /// Draws one of these percentages of the failover, and returns it in nanoseconds.
    fn draw_time(&mut self, percentages: &[u64]) -> u64 {
        let percentage = self.draws.of(percentages);
        self.time(percentage)
    }

    /// Returns whether this seed has something that belongs to one theme, and to a quarter of the mixtures.
    fn is_in_theme_or_drawn(&mut self, is_in_theme: bool) -> bool {
        if self.is_mixture {
            self.draws.chance(25 * PERCENT)
        } else {
            is_in_theme
        }
    }

    fn draw_clients(&mut self) {
        let mut load = self.theme.load;
        // A patient client is still there when a later leader decides its request. An impatient one retries.
        let timeout = self.draw_time(if self.is_mixture {
            &[50, 100, 400, 400, 400]
        } else {
            &[400]
        });
        // Many of them wait at any time, and each leader should still get requests.
        let mut clients = self.draws.of(if self.is_mixture { &[6, 12, 12] } else { &[24] });
        // So many open operations on a key are known to be quick to check only for this model.
        if self.scenario.workload.model != Model::Kv {
            clients = clients.min(12);
            load.keys = load.keys.clamp(4, 12);
        }
        if let Some(chains) = load.chains.filter(|_| probe::can_chain(self.scenario)) {
            load.keys = chains.keys;
            self.chain_updates(chains.read_percent);
        }
        let think = 2 * self.pace.failover * u64::from(clients) / load.operations_per_failover;
        // Otherwise most events of a slow system would be requests that it refuses for want of a leader.
        self.scenario.settings.extensions.strictness.retry_pause_ns = self.time(20);

        let workload = &mut self.scenario.workload;
        workload.clients = Choice::one(clients);
        workload.keys = Choice::one(load.keys);
        // A client that stays with a deposed leader gives it entries that no other node has.
        workload.sticky = Choice::one(self.is_mixture && self.draws.flag());
        workload.think = within(think.min(THINK_MAX));
        workload.timeout_ns = if self.pace.clients_back_off {
            timeout
        } else {
            timeout.max(workload.timeout_ns)
        };
        if self.is_in_theme_or_drawn(matches!(self.theme.links, Links::Lossy)) {
            self.scenario.settings.extensions.strictness.late_requests_ppm = self.draws.of(&[5, 20]) * PERCENT;
        }
    }

    /// Turns on `workload.chained`, and weights the kinds of operation that the scenario has.
    fn chain_updates(&mut self, read_percent: u32) {
        self.scenario.settings.extensions.strictness.is_chained = true;
        let mix = &mut self.scenario.workload.mix;
        mix.read = mix.read.min(1) * read_percent;
        // Writes are only needed to begin the chains.
        mix.write = mix.write.min(1);
        mix.append = mix.append.min(1) * 15;
        mix.cas = 100 - mix.read - mix.write - mix.append;
    }

    fn draw_values(&mut self) {
        // A repeated value can hide a stale read. An empty one is most at risk in a snapshot.
        let is_in_theme = matches!(self.theme.pattern, Pattern::Laggards);
        if !self.is_in_theme_or_drawn(is_in_theme) || self.scenario.system_shape().needs_unique_values() {
            return;
        }
        self.scenario.settings.extensions.strictness.edge_values_ppm = 20 * PERCENT;
        let is_chained = self.scenario.strictness().is_chained;
        // Only a workload without compare-and-sets has empty values.
        let workload = &mut self.scenario.workload;
        if workload.model == Model::Kv && workload.mix.write > 0 && !is_chained && self.draws.flag() {
            workload.mix.cas = 0;
        }
    }
}
