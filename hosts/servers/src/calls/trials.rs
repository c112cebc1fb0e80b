//! Gives each call each effect in turn, with nothing kept from one run to the next.
//!
//! A *trial* is a strike and the wait until the system serves again. A hash puts each pair of a call and an effect into
//! one of [`CLASSES`] classes, and the seed says which class goes first. A pair of that class is struck the first time
//! that its call comes by, so a call that a run makes only once gets all its effects within a round of seeds. A call
//! that comes by again is given the effects of the further classes. Each round has another hash.
//!
//! Seeds take three [shapes](Shape) in turn, so a round has 24 seeds.

use super::Surroundings;
use super::call::{Effects, Party, Stage, needs_reply};
use super::table::Row;
use crate::file::File;
use simulator::internal::call::CallEffect;
use simulator::{Duration, Stream, Time};
use squall_scenario::scenario::Scenario;

const CLASSES: u64 = 8;
/// A run gets through a few classes, so the next run of its shape begins this many further on.
const STRIDE: u64 = 3;
/// A run gets through this many times as many classes of the effects that its shape favours.
const FAVOUR: u64 = 3;
pub(crate) const SHAPES: u64 = 3;
/// The longest time for which the other calls wait for one whose pair comes first.
const AWAITED_MAX: Duration = Duration::from_millis(4_000);
/// After this time without a pair that is due, all pairs get another trial, in another state of the system.
const RENEWED_AFTER: Duration = Duration::from_millis(3_000);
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
/// The most kills and errors before the system has served again. More would keep it from ever recovering.
const CHAIN_MAX: u32 = 8;
/// The end of the fault phase has no strikes, so that clients still write and read after the last.
const LAST_PAUSE: Duration = Duration::from_millis(1_000);

/// Which effects a run has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    /// All, and mostly kills. The first such run has no power cut, whose common losses would hide rarer ones.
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
    /// Whether the caller is shutting down, for which it counts as ready.
    pub is_stopping: bool,
    /// Whether a process under test is down, other than the caller.
    pub is_other_down: bool,
    /// When a client or a test was last served.
    pub served_at: Time,
}

impl Health {
    pub(super) fn of(caller: Party, run: Surroundings<'_>, served_at: Time) -> Self {
        let mut health = Self {
            is_all_ready: caller.stage != Stage::Starting,
            is_stopping: caller.stage == Stage::Stopping,
            is_other_down: false,
            served_at,
        };
        for (node, job, process) in run.record().order.list_unready(run.file) {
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
    /// Until when only rare calls are struck.
    patient_until: Time,
    /// How long a system that is ready gets to serve a client.
    patience: Duration,
    /// By the rows of the table.
    calls: Vec<CallState>,
    /// The last of the classes whose effects the calls of a recovery get, counted from the seed's own. It rises with
    /// each recovery that had no pair left to try.
    recovery_class: u64,
    /// Whether the system has served since the latest strike.
    is_well: bool,
    /// The latest strike, and the end of its effect.
    struck_at: Option<Time>,
    effect_ends_at: Time,
    /// Whether all processes are ready, and since when that is so or not so.
    is_all_ready: bool,
    changed_at: Time,
    /// The row and the error of the latest strike, if that was at an open and no call has come by since.
    failed_open: Option<(usize, CallEffect)>,
    /// The kills and errors since all was last well.
    chain: u32,
}

#[derive(Clone, Default)]
struct CallState {
    /// The class of its first effect, counted from the seed's own. The others follow one by one.
    first_class: Option<u64>,
    /// How often it has come by while all was well.
    made_in_service: u64,
    tried: Effects,
    /// The rank of the pair that it would get next, and until when it is expected to come by for that.
    awaited: Option<(u64, Time)>,
}

/// An effect that a call may get.
struct Pair {
    effect: CallEffect,
    /// Counted from the seed's own.
    class: u64,
    /// Pairs of a lower rank go first.
    rank: u64,
}

impl Trials {
    pub(super) fn new(seed: u64, begins_at: Time, scenario: &Scenario, file: &File) -> Self {
        let election = Duration(scenario.cluster.election.max_ns);
        let chaos = scenario.time.chaos_ns;
        let shape = Shape::of(seed);
        // A test that runs once may be over long before the middle of the run.
        let is_patient = shape == Shape::Patient && !file.has_work_of_fixed_length();
        Self {
            shape,
            patient_until: if is_patient {
                Time(begins_at.0.midpoint(chaos))
            } else {
                begins_at
            },
            turn: seed / SHAPES,
            begins_at,
            ends_at: Time(chaos - LAST_PAUSE.0.min(chaos / 10)),
            patience: if file.nodes > 1 { election } else { SERVED_WITHIN },
            calls: Vec::new(),
            recovery_class: 0,
            is_well: true,
            struck_at: None,
            effect_ends_at: begins_at,
            is_all_ready: true,
            changed_at: begins_at,
            failed_open: None,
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
        // Whatever has kept a file from opening is still there a moment later. A program that tries again at once often
        // asks for less, as SQLite does, and would take its success for a file that is read-only.
        if let Some((_, error)) = self.failed_open.take().filter(|(failed, _)| *failed == index)
            && now < self.effect_ends_at
        {
            return Some(error);
        }
        if self.calls.len() <= index {
            self.calls.resize(index + 1, CallState::default());
        }
        let elapsed = now.0 - self.begins_at.0;
        let state = &mut self.calls[index];
        // The calls of a recovery, a shutdown or an outage would never be struck if they had to wait for its end.
        let is_rare = elapsed >= WARM_UP.0 && (state.made_in_service == 0 || row.made * RARE_EVERY.0 < elapsed);
        state.made_in_service += u64::from(is_well);
        let is_routine = state.made_in_service >= 2;
        let may_overlap = is_rare && self.chain < CHAIN_MAX && self.struck_at != Some(now);
        if now >= self.ends_at || !is_well && !may_overlap || now < self.patient_until && !is_rare {
            return None;
        }
        // A strike at the first of a few calls in a row often keeps the others from being made. So a call lets those
        // go first whose pairs have a lower rank.
        self.calls[index].awaited = None;
        let awaited = self.calls.iter().filter_map(|it| it.awaited);
        let of_others = awaited.filter(|(_, until)| now < *until).map(|(rank, _)| rank).min();
        let recovery_class = self.recovery_class;
        let has_turn = |pair: &Pair| match of_others {
            _ if !is_routine => pair.class <= recovery_class,
            Some(rank) => pair.rank <= rank,
            None => true,
        };
        let first_class = self.find_first_class(index, &row.name);
        let mut pairs = self.list_untried(index, first_class, row, fair);
        // The further classes leave a call's first occurrences to the seed's own, since later calls are not known yet.
        let is_due = |pair: &Pair| pair.class < row.made && !(pair.effect.kills() && health.is_other_down);
        let chosen = pairs.iter().position(|pair| is_due(pair) && has_turn(pair));
        let effect = chosen.map(|place| pairs.remove(place).effect);
        if is_routine && is_well {
            let patience = Duration(AWAITED_MAX.0.min(2 * elapsed / row.made));
            let next = pairs.iter().find(|pair| pair.class <= row.made);
            self.calls[index].awaited = next.map(|pair| (pair.rank, now + patience));
        }
        match effect {
            Some(effect) => self.begin_trial(index, effect, fair, now),
            None if is_well && pairs.is_empty() && of_others.is_none() => self.renew_if_idle(now),
            None => {}
        }
        effect
    }

    /// Returns the pairs of a call that this run may still try, the lowest rank first.
    fn list_untried(&self, index: usize, first_class: u64, row: &Row, fair: Effects) -> Vec<Pair> {
        let mut pairs = Vec::new();
        for (place, effect) in (0..).zip(row.fair.list()) {
            let has_reply = !needs_reply(effect) || row.is_answered || row.made == 1;
            if has_reply && fair.has(effect) && self.allows(effect) && !self.calls[index].tried.has(effect) {
                let class = (first_class + place) % CLASSES;
                let rank = if self.favours(effect) {
                    class
                } else {
                    FAVOUR * class + 1
                };
                pairs.push(Pair { effect, class, rank });
            }
        }
        // A request of HTTP has more effects than there are classes. Its errors come last, and would lose each tie.
        if self.shape == Shape::Errors {
            pairs.reverse();
        }
        pairs.sort_by_key(|pair| pair.rank);
        pairs
    }

    fn begin_trial(&mut self, index: usize, effect: CallEffect, fair: Effects, now: Time) {
        self.calls[index].tried.add(effect);
        self.chain += u32::from(!is_slowing(effect));
        let is_error = matches!(effect, CallEffect::IoError | CallEffect::TooManyFiles);
        self.failed_open = (is_error && fair.has(CallEffect::TooManyFiles)).then_some((index, effect));
        self.struck_at = Some(now);
        self.wait_for(effect, Duration::ZERO, now);
    }

    /// Makes the trial last for as long as a strike that has its effect now.
    pub(super) fn wait_for(&mut self, effect: CallEffect, lasts: Duration, now: Time) {
        // A hold leaves nothing to recover from, and the calls that follow it may not come by again soon.
        if effect != CallEffect::Hold {
            self.effect_ends_at = self.effect_ends_at.max(now + lasts + PAUSE);
            self.is_well = false;
        }
    }

    fn renew_if_idle(&mut self, now: Time) {
        if now >= self.effect_ends_at.max(self.patient_until) + RENEWED_AFTER {
            self.effect_ends_at = now;
            self.recovery_class = 0;
            for state in &mut self.calls {
                state.tried = Effects::default();
            }
        }
    }

    /// Follows the system's recovery, and returns whether all is well.
    fn follow(&mut self, health: Health, now: Time) -> bool {
        if std::mem::replace(&mut self.is_all_ready, health.is_all_ready) != health.is_all_ready {
            self.recovery_class += u64::from(health.is_all_ready && self.chain < CHAIN_MAX);
            self.changed_at = now;
            self.is_well = false;
        }
        if !self.is_well {
            let since = self.effect_ends_at.max(self.changed_at);
            self.is_well = if health.is_all_ready {
                health.served_at > since || now >= since + self.patience
            } else {
                now >= since + READY_WITHIN
            };
            if self.is_well {
                self.resume(now);
            }
        }
        self.is_well && !health.is_stopping
    }

    /// Ends a trial. The calls that were awaited could not come by in it, so the wait for them goes on.
    fn resume(&mut self, now: Time) {
        self.chain = 0;
        let began = self.struck_at.take().unwrap_or(now);
        for (_, until) in self.calls.iter_mut().filter_map(|it| it.awaited.as_mut()) {
            if *until > began {
                *until += Duration(now.0 - began.0);
            }
        }
    }

    fn allows(&self, effect: CallEffect) -> bool {
        match self.shape {
            Shape::Kills => effect != CallEffect::PowerCut || self.turn > 0,
            Shape::Errors => !effect.kills() && (effect != CallEffect::IoError || self.turn % 2 == 1),
            Shape::Patient => true,
        }
    }

    /// Returns whether an effect is what this shape is for. Holds and delays take most of a run's time.
    fn favours(&self, effect: CallEffect) -> bool {
        match self.shape {
            Shape::Kills | Shape::Patient => effect.kills(),
            Shape::Errors => !is_slowing(effect),
        }
    }

    fn find_first_class(&mut self, index: usize, name: &str) -> u64 {
        let round = self.turn / CLASSES;
        // The shapes begin at classes far apart, so that the first few seeds overlap little.
        let own = (STRIDE * (self.turn % CLASSES) + [0, 2, 4][self.shape as usize]) % CLASSES;
        *self.calls[index]
            .first_class
            .get_or_insert_with(|| (Stream::new(round, name, 0).below(CLASSES) + CLASSES - own) % CLASSES)
    }
}

fn is_slowing(effect: CallEffect) -> bool {
    matches!(effect, CallEffect::Hold | CallEffect::Delay | CallEffect::LateReply)
}
