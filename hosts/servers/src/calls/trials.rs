//! Gives each call each effect in turn, with nothing kept from one run to the next.
//!
//! A *trial* is a strike and the wait until the system serves again. A hash puts each pair of a call and an effect into
//! one of [`CLASSES`] classes, and the seed says which class goes first. A pair of that class is struck the first time
//! that its call comes by, so a call that a run makes only once gets all its effects within a round of seeds. A call
//! that comes by again is given the effects of the further classes. Each round has another hash.
//!
//! Seeds take three [shapes](Shape) in turn, so a round has 24 seeds.

use super::call::{Effects, Party, Stage, needs_reply};
use super::choice::Choice;
use super::table::Row;
use crate::setup::Setup;
use simulator::internal::call::CallEffect;
use simulator::{Duration, Stream, Time};
use squall_scenario::scenario::Scenario;

const CLASSES: u64 = 8;
/// A run gets through a few classes, so the next run of its shape begins this many further on.
const STRIDE: u64 = 3;
pub(crate) const SHAPES: u64 = 3;
/// After this time without a pair that is due, the frequent calls get the effects of one more class.
const CLASS_TIME: Duration = Duration::from_millis(250);
/// Until then, a call that is new need not be a rare one.
const WARM_UP: Duration = Duration::from_millis(1_000);
/// A call is rare if it comes by less than once in this time.
const RARE_EVERY: Duration = Duration::from_millis(2_000);
/// The time for a strike's first consequences, such as an exit.
const PAUSE: Duration = Duration::from_millis(30);
/// How long a trial of a lone server waits for a client to be served.
const SERVED_WITHIN: Duration = Duration::from_millis(300);
/// How long a trial waits for a process to get ready. A server need not print its `ready` line twice.
const READY_WITHIN: Duration = Duration::from_millis(6_000);
/// The most strikes before the system has served again. More would keep it from ever recovering.
const CHAIN_MAX: u32 = 3;
/// The end of the fault phase has no strikes, so that clients still write and read after the last.
const LAST_PAUSE: Duration = Duration::from_millis(1_000);

/// Which effects a run has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    /// All but power cuts, whose common losses would hide rarer ones.
    Kills,
    /// None that ends a process, since a restart would cure a server that has not got over an error. In every other
    /// such run there is no `EIO` either, after which a server is restarted in the end.
    Errors,
    /// All. The first half of the run strikes only rare calls, which a process may make only once it has run for long.
    Patient,
}

impl Shape {
    pub(crate) fn of(seed: u64) -> Self {
        [Self::Kills, Self::Errors, Self::Patient][(seed % SHAPES) as usize]
    }
}

/// How the system is at a call.
#[derive(Clone, Copy)]
pub(super) struct Health {
    pub is_all_ready: bool,
    /// Whether a process under test is down, other than the caller.
    pub is_other_down: bool,
    /// When a client or a test was last served.
    pub served_at: Time,
}

impl Health {
    pub(super) fn of(caller: Party, setup: &Setup, served_at: Time) -> Self {
        let mut health = Self {
            is_all_ready: caller.stage == Stage::Serving,
            is_other_down: false,
            served_at,
        };
        for (node, job, process) in setup.record().order.list_unready(setup.file) {
            health.is_all_ready = false;
            let is_caller = caller.at == node.into() && caller.job == job;
            health.is_other_down |= !process.is_dependency && !is_caller;
        }
        health
    }
}

pub(super) struct Trials {
    shape: Shape,
    /// The number of earlier seeds with this shape.
    turn: u64,
    begins_at: Time,
    ends_at: Time,
    /// How long a system that is ready gets to serve a client.
    patience: Duration,
    /// By the rows of the table.
    calls: Vec<CallState>,
    /// The last of the classes whose effects the frequent calls get, counted from the seed's own.
    level: u64,
    /// Since when nothing has been struck although all was well.
    idle_since: Option<Time>,
    /// The latest strike, and the end of its effect.
    struck_at: Option<Time>,
    effect_ends_at: Time,
    /// Whether all processes are ready, and since when that is so or not so.
    is_all_ready: bool,
    changed_at: Time,
    /// The strikes since all was last well.
    chain: u32,
}

#[derive(Clone, Default)]
struct CallState {
    /// The class of its first effect, counted from the seed's own. The others follow one by one.
    first_class: Option<u64>,
    /// How often it has come by while all was well.
    made_in_service: u64,
    tried: Effects,
}

impl Trials {
    pub(super) fn new(seed: u64, begins_at: Time, scenario: &Scenario, nodes: u16) -> Self {
        let election = Duration(scenario.cluster.election.max_ns);
        let chaos = scenario.time.chaos_ns;
        Self {
            shape: Shape::of(seed),
            turn: seed / SHAPES,
            begins_at,
            ends_at: Time(chaos - LAST_PAUSE.0.min(chaos / 10)),
            patience: if nodes > 1 { election } else { SERVED_WITHIN },
            calls: Vec::new(),
            level: 0,
            idle_since: Some(begins_at),
            struck_at: None,
            effect_ends_at: begins_at,
            is_all_ready: true,
            changed_at: begins_at,
            chain: 0,
        }
    }

    /// Returns the effect that a call gets now, out of the `fair` ones. `row` has the place `index` in the table.
    pub(super) fn choose(
        &mut self,
        index: usize,
        row: &Row,
        fair: Effects,
        health: Health,
        now: Time,
    ) -> Option<CallEffect> {
        let is_well = self.follow(health, now);
        if self.calls.len() <= index {
            self.calls.resize(index + 1, CallState::default());
        }
        let elapsed = now.0 - self.begins_at.0;
        let state = &mut self.calls[index];
        // The calls of a recovery, a shutdown or an outage would never be struck if they had to wait for its end.
        let is_rare = elapsed >= WARM_UP.0 && (state.made_in_service == 0 || row.made * RARE_EVERY.0 < elapsed);
        state.made_in_service += u64::from(is_well);
        let may_overlap = is_rare && self.chain < CHAIN_MAX && self.struck_at != Some(now);
        let is_patient = self.shape == Shape::Patient && 2 * elapsed < self.ends_at.0.saturating_sub(self.begins_at.0);
        if now >= self.ends_at || !is_well && !may_overlap {
            return None;
        } else if is_patient && !is_rare {
            // The frequent calls have not had their turn, so the level must not rise.
            self.idle_since = self.idle_since.map(|_| now);
            return None;
        }
        let first_class = self.find_first_class(index, &row.name);
        let last_class = if is_rare { CLASSES } else { self.level };
        let mut best: Option<(u64, CallEffect)> = None;
        for (place, effect) in (0..).zip(row.fair.list()) {
            let class = (first_class + place) % CLASSES;
            // The further classes leave a call's first occurrences to the pairs of the seed's own class. A strike at
            // the first of a few calls in a row often keeps the others from being made.
            let is_due = class <= last_class && class < row.made && !self.calls[index].tried.has(effect);
            let has_reply = !needs_reply(effect) || row.is_answered || row.made == 1;
            let is_allowed = fair.has(effect) && self.allows(effect) && !(effect.kills() && health.is_other_down);
            if is_due && has_reply && is_allowed && best.is_none_or(|(other, _)| class < other) {
                best = Some((class, effect));
            }
        }
        let (_, effect) = best?;
        self.calls[index].tried.add(effect);
        self.chain += 1;
        self.struck_at = Some(now);
        self.idle_since = None;
        self.effect_ends_at = self.effect_ends_at.max(now + PAUSE);
        Some(effect)
    }

    /// Makes the trial last for as long as a strike that has its effect now.
    pub(super) fn wait_for(&mut self, choice: Choice, now: Time) {
        self.effect_ends_at = self.effect_ends_at.max(now + choice.lasts + PAUSE);
        self.idle_since = None;
    }

    /// Follows the system's recovery, and returns whether all is well.
    fn follow(&mut self, health: Health, now: Time) -> bool {
        if std::mem::replace(&mut self.is_all_ready, health.is_all_ready) != health.is_all_ready {
            self.changed_at = now;
            self.idle_since = None;
        }
        let since = self.effect_ends_at.max(self.changed_at);
        let is_over = if health.is_all_ready {
            health.served_at > since || now >= since + self.patience
        } else {
            now >= since + READY_WITHIN
        };
        let idle_since = match self.idle_since {
            Some(idle_since) => idle_since,
            None if is_over => *self.idle_since.insert(now),
            None => return false,
        };
        self.chain = 0;
        let classes = (now.0 - idle_since.0) / CLASS_TIME.0;
        if classes > 0 {
            self.idle_since = Some(now);
            self.level += classes;
        }
        // All pairs of a small system have had their trial, so they get another, in another state.
        if self.level > 2 * CLASSES {
            self.level = 0;
            for state in &mut self.calls {
                state.tried = Effects::default();
            }
        }
        true
    }

    fn allows(&self, effect: CallEffect) -> bool {
        match self.shape {
            Shape::Kills => effect != CallEffect::PowerCut,
            Shape::Errors => !effect.kills() && (effect != CallEffect::IoError || self.turn % 2 == 1),
            Shape::Patient => true,
        }
    }

    fn find_first_class(&mut self, index: usize, name: &str) -> u64 {
        let round = self.turn / CLASSES;
        // The shapes begin at classes far apart, so that the first few seeds overlap little.
        let own = (STRIDE * (self.turn % CLASSES) + [0, 2, 5][self.shape as usize]) % CLASSES;
        *self.calls[index]
            .first_class
            .get_or_insert_with(|| (Stream::new(round, name, 0).below(CLASSES) + CLASSES - own) % CLASSES)
    }
}
