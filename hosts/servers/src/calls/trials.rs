//! Gives each call each effect in turn, with nothing kept from one run to the next.
//!
//! A *trial* is a strike and the wait until the system serves again. A hash puts each pair of a call and an effect into
//! one of [`CLASSES`] classes, and the seed says which class goes first. A pair of that class is struck the first time
//! that its call comes by, so a call that a run makes only once gets all its effects within a round of seeds. A call
//! that comes by again is given the effects of the further classes. Each round has another hash.
//!
//! An *unusual* call first comes by in a shutdown, or after the run's first restart, as those of a snapshot's transfer
//! do. Such calls come in a sequence, which a program often begins again after a strike. Each gets the effects of a few
//! classes at once, and then lets the sequence go on to the next call.
//!
//! Seeds take three [shapes](Shape) in turn, so a round has 24 seeds.
//!
//! In a follow-up, the pairs that are [wanted](Wanted) go before all others.

use super::Surroundings;
use super::call::{Effects, Party, Stage, needs_reply};
use super::table::Row;
use super::wanted::Wanted;
use crate::file::File;
use simulator::internal::call::CallEffect;
use simulator::{Duration, Stream, Time};
use squall_hosting::workload::Durability;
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
    /// All, but only at rare calls, which a process may make only once it has run for long.
    Patient,
}

impl Shape {
    pub(crate) fn of(seed: u64) -> Self {
        [Self::Kills, Self::Errors, Self::Patient][(seed % SHAPES) as usize]
    }
}

/// Which calls the trials are for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    All,
    /// Those that the user's pattern selects.
    Chosen,
    /// The unusual calls on files, beside the faults of another scenario.
    Unusual,
    /// Only the pairs of a follow-up, in a run that would have no trials without them.
    Wanted,
}

/// How the system is at a call.
#[derive(Clone, Copy)]
pub(super) struct Health {
    pub is_all_ready: bool,
    /// That of the caller. A process that is shutting down counts as ready.
    pub stage: Stage,
    /// Whether a process under test is down, other than the caller.
    pub is_other_down: bool,
    /// When a client or a test was last served.
    pub served_at: Time,
}

impl Health {
    pub(super) fn of(caller: Party, run: Surroundings<'_>, served_at: Time) -> Self {
        let mut health = Self {
            is_all_ready: caller.stage != Stage::Starting,
            stage: caller.stage,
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

/// A call that has just come by.
#[derive(Clone, Copy)]
pub(super) struct Candidate<'a> {
    /// The place of its row in the table.
    pub index: usize,
    pub row: &'a Row,
    /// The effects that it may get.
    pub fair: Effects,
    pub is_on_file: bool,
}

pub(super) struct Trials {
    shape: Shape,
    scope: Scope,
    wanted: Wanted,
    /// The number of earlier seeds with this shape.
    turn: u64,
    begins_at: Time,
    ends_at: Time,
    /// Whether only rare calls are struck, and none that every start makes.
    is_patient: bool,
    /// How long a system that is ready gets to serve a client.
    patience: Duration,
    /// Whether the servers claim to survive a kill of all at once.
    survives_outage: bool,
    /// Two for each row of the table: a file is used for something else in a start than in service.
    calls: Vec<CallState>,
    /// Whether the run has been through a restart, after which a new call is an unusual one.
    has_recovered: bool,
    /// How many classes of effects the unusual calls get.
    unusual_classes: u64,
    /// Whether the system has yet to recover from a strike at an unusual call. Other calls are spared until then.
    is_pursuing: bool,
    /// Until then, a sequence that has had a wanted strike may begin again, and must get through to its wanted calls.
    unusual_spared_until: Time,
    /// When the shutdown that is under way got an error.
    shutdown_failed_at: Option<Time>,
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
    /// How often it has come by, and how often while all was well.
    made: u64,
    made_in_service: u64,
    is_unusual: bool,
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
    pub(super) fn new(seed: u64, scope: Scope, begins_at: Time, scenario: &Scenario, file: &File) -> Self {
        let election = Duration(scenario.cluster.election.max_ns);
        let chaos = scenario.time.chaos_ns;
        let shape = Shape::of(seed);
        Self {
            shape,
            scope,
            wanted: Wanted::of(scenario),
            // A test that runs once is over too soon for that.
            is_patient: scope == Scope::All && shape == Shape::Patient && !file.has_work_of_fixed_length(),
            turn: seed / SHAPES,
            begins_at,
            ends_at: Time(chaos - LAST_PAUSE.0.min(chaos / 10)),
            patience: if file.nodes > 1 { election } else { SERVED_WITHIN },
            survives_outage: Durability::of(scenario) >= Durability::Kill,
            calls: Vec::new(),
            // Trials that begin late leave the restarts before them to show what is usual.
            has_recovered: begins_at > Time::ZERO,
            unusual_classes: STRIDE,
            is_pursuing: false,
            unusual_spared_until: Time::ZERO,
            shutdown_failed_at: None,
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

    /// Returns the effect that a call gets now.
    pub(super) fn choose(&mut self, call: Candidate<'_>, health: Health, now: Time) -> Option<CallEffect> {
        let is_well = self.follow(health, now);
        let index = self.count(call, health.stage);
        // Whatever has kept a file from opening is still there a moment later. A program that tries again at once often
        // asks for less, as SQLite does, and would take its success for a file that is read-only.
        if let Some((_, error)) = self.failed_open.take().filter(|(failed, _)| *failed == index)
            && now < self.effect_ends_at
        {
            return Some(error);
        }
        let elapsed = now.0 - self.begins_at.0;
        let state = &mut self.calls[index];
        // The calls of a recovery, a shutdown or an outage would never be struck if they had to wait for its end.
        let is_rare = elapsed >= WARM_UP.0 && (state.made_in_service == 0 || state.made * RARE_EVERY.0 < elapsed);
        state.made_in_service += u64::from(is_well);
        let is_routine = state.made_in_service >= 2;
        let is_unusual = state.is_unusual && !is_routine;
        // A rare call often comes from all nodes at once, or only while one of them is down.
        let may_kill = !health.is_other_down || self.survives_outage && (is_rare || is_unusual);
        let may_overlap = is_rare && self.chain < CHAIN_MAX && self.struck_at != Some(now) && !self.is_pursuing;
        let must_wait = self.is_patient && (!is_rare || health.stage == Stage::Starting);
        // A routine call comes by again when the system has recovered.
        let is_due = is_well || is_rare || !is_routine;
        // A wanted call may come by only in the last pause, when the strikes at those before it have ended.
        let effect = if is_due && let Some(effect) = self.choose_wanted(call, health.stage, may_kill, now) {
            Some(effect)
        } else if now >= self.ends_at || is_unusual && now < self.unusual_spared_until {
            None
        } else if is_unusual {
            self.choose_for_unusual(index, call, health.stage, may_kill, now)
        } else if self.is_shutdown_given_up(health.stage, now) && call.fair.has(CallEffect::Kill) {
            Some(CallEffect::Kill)
        } else if matches!(self.scope, Scope::Unusual | Scope::Wanted) || must_wait || !is_well && !may_overlap {
            None
        } else {
            self.choose_in_turn(index, call, is_well, may_kill, now)
        }?;
        self.begin_trial(index, effect, call.fair, now);
        Some(effect)
    }

    /// Counts a call, and returns the place of its state.
    fn count(&mut self, call: Candidate<'_>, stage: Stage) -> usize {
        let first = 2 * call.index;
        if self.calls.len() <= first {
            self.calls.resize(first + 2, CallState::default());
        }
        let may_be_unusual = match self.scope {
            Scope::All => self.has_recovered || stage == Stage::Stopping,
            Scope::Chosen | Scope::Wanted => false,
            // After another scenario's faults, an application makes many new requests.
            Scope::Unusual => (self.has_recovered || stage == Stage::Stopping) && call.is_on_file,
        };
        self.calls[first].is_unusual |= may_be_unusual && call.row.made == 1;
        let is_of_start = stage == Stage::Starting && call.is_on_file && !self.calls[first].is_unusual;
        let index = first + usize::from(is_of_start);
        self.calls[index].made += 1;
        index
    }

    /// Returns whether a process serves on after an error in its shutdown, as Redis does if it cannot save. The wait
    /// for its SIGKILL would leave a patient run few further shutdowns.
    fn is_shutdown_given_up(&self, stage: Stage, now: Time) -> bool {
        let is_overdue = self.shutdown_failed_at.is_some_and(|at| now >= at + SERVED_WITHIN);
        self.is_patient && stage == Stage::Stopping && is_overdue
    }

    /// Returns the effect for a call that is not unusual, if it has a pair whose turn has come.
    fn choose_in_turn(
        &mut self,
        index: usize,
        call: Candidate<'_>,
        is_well: bool,
        may_kill: bool,
        now: Time,
    ) -> Option<CallEffect> {
        let elapsed = now.0 - self.begins_at.0;
        let state = &mut self.calls[index];
        let is_routine = state.made_in_service >= 2;
        let made = state.made;
        // A strike at the first of a few calls in a row often keeps the others from being made. So a call lets those
        // go first whose pairs have a lower rank.
        state.awaited = None;
        let awaited = self.calls.iter().filter_map(|it| it.awaited);
        let of_others = awaited.filter(|(_, until)| now < *until).map(|(rank, _)| rank).min();
        let recovery_class = self.recovery_class;
        let has_turn = |pair: &Pair| match of_others {
            _ if !is_routine => pair.class <= recovery_class,
            Some(rank) => pair.rank <= rank,
            None => true,
        };
        let mut pairs = self.list_untried(index, call);
        // The further classes leave a call's first occurrences to the seed's own, since later calls are not known yet.
        let is_due = |pair: &Pair| pair.class < made && (may_kill || !pair.effect.kills());
        let chosen = pairs.iter().position(|pair| is_due(pair) && has_turn(pair));
        let effect = chosen.map(|place| pairs.remove(place).effect);
        if is_routine && is_well {
            let patience = Duration(AWAITED_MAX.0.min(2 * elapsed / made));
            let next = pairs.iter().find(|pair| pair.class <= made);
            self.calls[index].awaited = next.map(|pair| (pair.rank, now + patience));
        }
        if effect.is_none() && is_well && pairs.is_empty() && of_others.is_none() {
            self.renew_if_idle(now);
        }
        effect
    }

    fn choose_for_unusual(
        &mut self,
        index: usize,
        call: Candidate<'_>,
        stage: Stage,
        may_kill: bool,
        now: Time,
    ) -> Option<CallEffect> {
        // No other run may ever have the damage that this start repairs, and each strike makes it begin again.
        let is_last_chance = self.scope == Scope::Unusual && stage == Stage::Starting;
        // A sequence that begins again after a quiet time has been through all its calls.
        let has_struck = self.calls[index].tried != Effects::default();
        if self.scope == Scope::All && has_struck && now >= self.effect_ends_at + RARE_EVERY {
            self.unusual_classes += STRIDE;
            self.effect_ends_at = now;
        }
        let classes = if is_last_chance { CLASSES } else { self.unusual_classes };
        let mut pairs = self.list_untried(index, call);
        pairs.retain(|pair| pair.class < classes && (may_kill || !pair.effect.kills()));
        // An effect that lets the sequence go on comes last, since it may then never begin again.
        let first = pairs.iter().min_by_key(|pair| (is_slowing(pair.effect), pair.class));
        let effect = first?.effect;
        self.pursue(effect, stage, now);
        Some(effect)
    }

    fn choose_wanted(&mut self, call: Candidate<'_>, stage: Stage, may_kill: bool, now: Time) -> Option<CallEffect> {
        let mut allowed = Effects::default();
        for effect in call.fair.list().filter(|effect| may_kill || !effect.kills()) {
            allowed.add(effect);
        }
        let effect = self.wanted.take(call.index, call.row, allowed)?;
        self.unusual_spared_until = now + READY_WITHIN;
        self.pursue(effect, stage, now);
        Some(effect)
    }

    /// Spares the other calls after a strike that may make a sequence begin again.
    fn pursue(&mut self, effect: CallEffect, stage: Stage, now: Time) {
        self.is_pursuing |= !is_slowing(effect);
        if stage == Stage::Stopping && !is_slowing(effect) {
            self.shutdown_failed_at = Some(now);
        }
    }

    /// Returns the pairs of a call that this run may still try, the lowest rank first.
    fn list_untried(&mut self, index: usize, Candidate { row, fair, .. }: Candidate<'_>) -> Vec<Pair> {
        let first_class = self.find_first_class(index, &row.name);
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
        if now >= self.effect_ends_at + RENEWED_AFTER {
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
            self.has_recovered |= health.is_all_ready;
            self.shutdown_failed_at = None;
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
        self.is_well && health.stage != Stage::Stopping
    }

    /// Ends a trial. The calls that were awaited could not come by in it, so the wait for them goes on.
    fn resume(&mut self, now: Time) {
        self.chain = 0;
        self.is_pursuing = false;
        let began = self.struck_at.take().unwrap_or(now);
        for (_, until) in self.calls.iter_mut().filter_map(|it| it.awaited.as_mut()) {
            if *until > began {
                *until += Duration(now.0 - began.0);
            }
        }
    }

    fn allows(&self, effect: CallEffect) -> bool {
        match self.shape {
            _ if self.scope == Scope::Unusual => true,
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
        let hash = || Stream::new(round, name, index as u64 % 2).below(CLASSES);
        *self.calls[index]
            .first_class
            .get_or_insert_with(|| (hash() + CLASSES - own) % CLASSES)
    }
}

fn is_slowing(effect: CallEffect) -> bool {
    matches!(effect, CallEffect::Hold | CallEffect::Delay | CallEffect::LateReply)
}
