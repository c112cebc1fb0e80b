//! The seeds of a swarm in which leaders change all the time (`swarm.turnover`).
//!
//! Most bugs of a replication protocol need two to four changes of leader in a row, each with some work left half
//! done. Independent faults seldom give that, and a busy workload overwrites the damage before a client reads it. So
//! these seeds have a pattern of `faults` that deposes leaders, few other faults, and `clients` to match (`themes`).
//!
//! All times are percentages of the system's *failover*, the time that it needs for a new leader.
//!
//! Squall times these faults by measuring an election in up to three extra runs, so a change to the system's timeouts
//! may change the faults that a seed draws.
//!
//! Most of these seeds cut off each new leader, with aimed requests and `chained` updates. A system without leaders
//! gets more and longer outages instead.

mod chase;
mod clients;
mod faults;
mod stale;
mod themes;

use crate::spec::range::Choice;
use crate::spec::scenario::Scenario;
use crate::spec::sections::{PermanentLoss, Swarm};
use crate::swarm::classes::apply_classes;
use crate::swarm::draws::{Draws, SwarmMask};
use crate::swarm::masks::{self, draw_own_settings};
use crate::swarm::probe::SystemPace;
use crate::swarm::scales::Scales;
use crate::swarm::suited;
use crate::syntax::units::SECOND;
use themes::{Pattern, Theme};

const PERCENT: u32 = 10_000;

/// How often a fault may follow its cue. A system without a leader gives far more cues than there are failovers.
const LIMIT: u32 = 40;

/// The classes that go well with changes of leader, each with the percentage of seeds that have it.
const COMPANIONS: [(&str, u32); 14] = [
    ("old-messages", 15),
    ("power-loss", 10),
    ("pause", 5),
    ("torn-writes", 20),
    // No pattern has these faults, and at the rate of the other classes two of them would meet once in 10,000 seeds.
    ("crash-at-disk", 10),
    ("reordered-writes", 10),
    ("slow-disk", 10),
    ("disk-stall", 10),
    ("sync-error", 10),
    ("kill", 10),
    ("phantom", 10),
    ("directory-sync", 10),
    ("cut-clients", 10),
    ("clock-step", 10),
];

/// The percentage of seeds that have any one other class. More would often leave the cluster without any leader.
const OTHERS: u32 = 1;

/// Draws the scenario of one seed.
pub(super) fn draw(scenario: &mut Scenario, swarm: &Swarm, seed: u64, mut pace: SystemPace) {
    let given = scenario.clone();
    let allowed: Vec<&str> = suited::list_classes(scenario, swarm)
        .iter()
        .map(|(_, class)| class.name)
        .collect();
    let mut draws = Draws::new(seed, "swarm-turnover", 1);
    let can_aim = pace.has_leaders && clients::is_store(scenario);
    // A single node has no leader to change, so the themes would only narrow what it gets.
    let own_theme = Theme::of_seed(seed, can_aim, &mut draws).filter(|_| given.cluster.nodes.largest() > 1);
    let theme = own_theme.unwrap_or_else(|| Theme::draw_mixture(&mut draws));
    pace.failover = pace.failover.max(theme.seconds_min * SECOND);
    let mut classes = allowed.clone();
    classes.retain(|class| draws.chance(find_percentage(class) * PERCENT));

    // The settings of the cluster are drawn as for any seed. Its size and its clients are not.
    let mask = masks::apply(scenario, &classes, &mut draws, &mut Draws::new(seed, "swarm-masks", 1));
    scenario.cluster.nodes = Choice::one(theme.size.draw(&given.cluster.nodes, &mut draws));
    scenario.workload = given.workload.clone();
    // A follower that never catches up does visible harm only once another is gone for good. A file that lists its
    // classes has not asked for that.
    let loses_nodes =
        swarm.classes.is_none() && (matches!(theme.pattern, Pattern::Laggards) || draws.chance(20 * PERCENT));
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
    scenario.failover_ns = Some(pace.failover);
    scenario.network.infers_leader = true;
    let scales = Some(Scales::of(scenario));
    apply_classes(scenario, &classes, SwarmMask { scales, ..mask }, seed);
    draw_own_settings(scenario, seed);

    let mut turnover = Turnover {
        scenario,
        draws,
        pace,
        allowed,
        theme,
        can_aim,
        is_mixture: own_theme.is_none(),
    };
    turnover.draw_clients();
    turnover.draw_values();
    turnover.draw_faults();
}

/// Returns the percentage of seeds that have a class beside their pattern of faults.
fn find_percentage(class: &str) -> u32 {
    let companion = COMPANIONS.iter().find(|(name, _)| *name == class);
    companion.map_or(OTHERS, |(_, percent)| *percent)
}

/// One seed while it is drawn.
struct Turnover<'a> {
    scenario: &'a mut Scenario,
    draws: Draws,
    pace: SystemPace,
    /// The classes that the swarm may draw.
    allowed: Vec<&'static str>,
    theme: Theme,
    /// Whether the system has leaders to aim requests at, and a workload that suits that.
    can_aim: bool,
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
}
