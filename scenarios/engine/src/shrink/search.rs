//! The search for a smaller capsule: takes the first attempt that succeeds, and goes on from its run.

use super::agenda::{Agenda, Ledger};
use super::cost::cost;
use super::jury::is_stall;
use super::passes::{BEFORE_SLOW, BEFORE_STALL, PASSES, Pass, Source};
use super::pool::Pool;
use super::{ShrinkObserver, ShrinkProgress};
use crate::capsule::{Capsule, Size};

/// The events from which a stall is long. A shorter one is cheap enough for the whole search.
const LONG_STALL: u64 = 3_000;
/// The search in a long stall ends if attempts with so many events in all have gained nothing.
const FUTILE_EVENTS: u64 = 500_000;
/// However long the stall is, it gets this many attempts to gain something.
const FUTILE_ATTEMPTS_LEAST: u64 = 40;

/// The events from which a run of a Tokio service or of a program is slow. One of a system file always is.
const SLOW_RUN: u64 = 3_000;

/// The state of a search for a smaller capsule.
pub(super) struct Search<'a> {
    pub pool: Pool<'a>,
    /// The smallest capsule so far.
    pub current: Capsule,
    pub attempts: u64,
    /// The size of the given capsule.
    before: Size,
    observer: &'a mut dyn ShrinkObserver,
    last_gain: Gain,
}

/// The state of the search when the cost last fell by a twentieth.
struct Gain {
    cost: u64,
    attempts: u64,
}

impl<'a> Search<'a> {
    pub(super) fn new(pool: Pool<'a>, current: Capsule, before: Size, observer: &'a mut dyn ShrinkObserver) -> Self {
        Self {
            pool,
            last_gain: Gain {
                cost: cost(&current.size()),
                attempts: 0,
            },
            current,
            attempts: 0,
            before,
            observer,
        }
    }

    /// Searches until no pass gains any more. Returns false if a limit has stopped it before.
    pub(super) fn run(&mut self) -> bool {
        let sandbox = squall_run::run::find_sandbox(&self.current.scenario);
        if sandbox.is_some_and(|sandbox| sandbox.keeps_boots() || self.current.outcome.events >= SLOW_RUN) {
            self.exhaust(BEFORE_SLOW);
            self.note_gain();
        }
        if is_stall(&self.pool.jury.signature) {
            self.exhaust(BEFORE_STALL);
            // Those passes gain by removing things, even if the cost does not show it.
            self.note_gain();
        }
        // Giving up on a long stall that gains no more counts as finishing.
        self.exhaust(PASSES) || self.count_hopeful_attempts() == 0
    }

    /// Runs these passes until they are done, and returns whether they got that far.
    fn exhaust(&mut self, passes: &'static [Pass]) -> bool {
        let mut ledger = Ledger::new(passes);
        while !self.pool.is_over() {
            let attempts_max = (self.pool.options.attempts - self.attempts).min(self.count_hopeful_attempts());
            let mut agenda = Agenda::new(&self.current, ledger.clone(), &self.pool.jury.limits);
            if passes.iter().any(|pass| matches!(pass.source, Source::Timed(..))) {
                agenda.timetable = self.pool.measure_timetable(&self.current);
            }
            let start = self.describe_progress(ledger.label());
            let watch = self.pool.watch;
            let ending = self.pool.work_through(agenda, attempts_max, &mut |begun, pass| {
                self.observer.progress(&ShrinkProgress {
                    pass,
                    attempts: start.attempts + begun,
                    elapsed: watch.elapsed(),
                    ..start
                });
            });
            self.attempts += ending.attempts;
            let Some(success) = ending.success else {
                self.observer.progress(&self.describe_progress(ledger.label()));
                return ending.is_exhausted;
            };
            let new_cost = cost(&success.capsule.size());
            ledger = success.ledger;
            ledger.note_success(cost(&start.now), new_cost);
            self.current = success.capsule;
            if new_cost < self.last_gain.cost / 20 * 19 {
                self.note_gain();
            }
            self.observer.progress(&self.describe_progress(ledger.label()));
        }
        false
    }

    fn note_gain(&mut self) {
        self.last_gain = Gain {
            cost: cost(&self.current.size()),
            attempts: self.attempts,
        };
    }

    /// Returns how many more attempts may be made in vain. Only a long stall has a limit.
    fn count_hopeful_attempts(&self) -> u64 {
        let events = self.current.outcome.events;
        if !is_stall(&self.pool.jury.signature) || events < LONG_STALL {
            return u64::MAX;
        }
        let allowed = (FUTILE_EVENTS / events).max(FUTILE_ATTEMPTS_LEAST);
        allowed.saturating_sub(self.attempts - self.last_gain.attempts)
    }

    fn describe_progress(&self, pass: &'static str) -> ShrinkProgress {
        ShrinkProgress {
            pass,
            before: self.before,
            now: self.current.size(),
            attempts: self.attempts,
            elapsed: self.pool.watch.elapsed(),
        }
    }
}
