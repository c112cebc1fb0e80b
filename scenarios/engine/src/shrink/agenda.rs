//! Decides which pass makes the next attempt, and when the search is over.
//!
//! The passes have no fixed order, because the edits that keep a failure differ from bug to bug.
//!
//! Each pass has a *debt*, which is the work that it has done in vain. The next attempt goes to the pass with the least
//! debt for its patience. A gain forgives the debts of all passes, since the smaller run is a new chance for each, and
//! most of all that of the pass which made it. So passes that have gained lately get most attempts, and a pass that is
//! useless for this failure cannot hold up the others.
//!
//! Work is estimated from the candidate, never measured. So the order of attempts is known before any of them has run,
//! and threads can run ahead without changing the result.

use super::change::Edit;
use super::cost::{Measure, cost, estimate_events};
use super::jury::{Attempt, FailingRun, Jury, Variant};
use super::limits::Limits;
use super::passes::{Demand, Pass, Source};
use super::remix::Mixer;
use super::slow::{Evidence, holds};
use crate::capsule::{Capsule, Size};
use squall_run::timetable::Timetable;
use std::sync::Arc;

/// The work of an attempt that is as long as the current run.
const ONE_RUN: u64 = 100;
/// Starting a run takes about as long as this many events.
const START_EVENTS: u64 = 100;
/// The cost of a run on which passes have just their own patience. They have more on a longer one, where there is more
/// to gain.
const SHORT_RUN: u64 = 1_800;
/// The bounds of that factor, in per cent.
const PATIENCE_LEAST: u64 = 50;
const PATIENCE_MOST: u64 = 800;
/// The work that a pass is forgiven for each thousandth of the cost that it saves.
const REWARD: u64 = ONE_RUN / 5;
/// A pass that has tried all its edits tries them again once the cost has fallen below this many per cent.
const REPEAT_BELOW: u64 = 98;
/// The same for the passes of a slow run, which cannot afford to repeat their guesses so often.
const SLOW_REPEAT_BELOW: u64 = 90;
/// After a gain that leaves less than this many thousandths of the cost, the guesses about a slow run begin anew.
const GUESS_ANEW_BELOW: u64 = 750;
/// A run with fewer events is not remixed: edits of it keep its failure often enough.
const REMIXED_EVENTS_MIN: u64 = 100;

/// What the search remembers of its passes.
#[derive(Clone)]
pub(super) struct Ledger {
    passes: &'static [Pass],
    /// One for each pass.
    accounts: Vec<Account>,
    /// The position of the pass that made the last attempt.
    latest: usize,
    /// The last seed of fresh decisions. None is used twice.
    seed: u64,
    /// The candidates of a slow run that were tried with their own decisions. Several edits may give the same.
    tried: Vec<Arc<Capsule>>,
}

#[derive(Clone, Copy, Default)]
struct Account {
    debt: u64,
    /// The position of the edit that was tried last, plus one.
    next: usize,
    /// The number of edits in a row that were of no use.
    tried: usize,
    /// The cost of the run on which the pass has run out of edits, if it has.
    exhausted_at: Option<u64>,
}

impl Ledger {
    pub(super) fn new(passes: &'static [Pass]) -> Self {
        Self {
            passes,
            accounts: vec![Account::default(); passes.len()],
            latest: 0,
            seed: 0,
            tried: Vec::new(),
        }
    }

    /// Returns the label of the pass that made the last attempt.
    pub(super) fn label(&self) -> &'static str {
        self.passes[self.latest].label
    }

    /// Notes that the last attempt has taken the cost from `before` to `after`.
    pub(super) fn note_success(&mut self, before: u64, after: u64) {
        let left = (after * 1_000 / before).min(1_000);
        for (pass, account) in self.passes.iter().zip(&mut self.accounts) {
            // A gain of a tenth forgives about a quarter, and one of a half nearly all.
            account.debt = account.debt * left.pow(3) / 1_000_u64.pow(3);
            // An edit that may cost more is there to help the other passes, which then deserve another try.
            let percent = if pass.source.is_slow() {
                SLOW_REPEAT_BELOW
            } else {
                REPEAT_BELOW
            };
            let is_outdated = |cost| after * 100 < cost * percent || after > before;
            if account.exhausted_at.is_none_or(is_outdated) {
                account.exhausted_at = None;
                account.tried = 0;
            }
        }
        let winner = &mut self.accounts[self.latest];
        winner.debt = winner.debt.saturating_sub(ONE_RUN + (1_000 - left) * REWARD);
        // What was removed has made room in the list, so the next edit is now where the last one was.
        winner.next = winner.next.saturating_sub(1);
        for (pass, account) in self.passes.iter().zip(&mut self.accounts) {
            // These passes list their best guesses first.
            if pass.source.is_slow() && left < GUESS_ANEW_BELOW {
                account.next = 0;
            }
        }
    }

    /// Returns the position of the pass whose turn it is on a run of this cost, or `None` if all are done.
    fn choose(&self, cost: u64) -> Option<usize> {
        let percent = (cost * 100 / SHORT_RUN).clamp(PATIENCE_LEAST, PATIENCE_MOST);
        let is_open = |index: &usize| self.accounts[*index].exhausted_at.is_none();
        let all = 0..self.passes.len();
        let has_patience = |index: &usize| {
            let allowed = self.passes[*index].patience * ONE_RUN * percent / 100;
            self.accounts[*index].debt < allowed
        };
        // With the next attempt counted in, a pass of little patience does not even begin before the others.
        let rank = |index: &usize| (self.accounts[*index].debt + ONE_RUN) * 1_000 / self.passes[*index].patience;
        let due = all.clone().filter(is_open).filter(has_patience).min_by_key(rank);
        // What is left are the edits that keep the decisions. They go round, and each pass is finished before the next.
        let in_turn = all.clone().skip(self.latest).chain(all);
        let keeps_decisions = |index: &usize| self.passes[*index].source.keeps_decisions();
        due.or_else(|| in_turn.filter(is_open).find(keeps_decisions))
    }
}

/// The attempts on one capsule, in the order in which they are made as long as none succeeds.
pub(super) struct Agenda {
    /// As it is after the attempts that were handed out.
    pub ledger: Ledger,
    limits: Arc<Limits>,
    pub current: Capsule,
    /// The current capsule without its decisions, which fresh ones replace. It is far cheaper to edit.
    bare: Capsule,
    size: Size,
    measure: Measure,
    cost: u64,
    /// The edits of each pass, once it has needed them.
    edits: Vec<Option<Vec<Edit>>>,
    mixer: Option<Mixer>,
    timetable: Arc<Timetable>,
}

impl Agenda {
    pub(super) fn new(current: &FailingRun, ledger: Ledger, jury: &Jury) -> Self {
        let capsule = &current.capsule;
        let mut bare = capsule.clone();
        bare.run_plan.decisions = Arc::default();
        if holds::count(capsule) == 0 {
            bare = holds::without_holds(&bare);
        }
        Self {
            edits: ledger.passes.iter().map(|_| None).collect(),
            ledger,
            limits: Arc::clone(&jury.limits),
            current: capsule.clone(),
            bare,
            size: capsule.size(),
            measure: jury.measure,
            cost: jury.measure.cost(capsule),
            mixer: None,
            timetable: Arc::clone(&current.timetable),
        }
    }

    /// Returns the next attempt and charges its pass for it, or returns `None` if the search is over.
    pub(super) fn next_attempt(&mut self) -> Option<Attempt> {
        loop {
            let index = self.ledger.choose(self.cost)?;
            self.ledger.latest = index;
            let pass = self.ledger.passes[index];
            let Some(candidate) = self.make_candidate(index) else {
                self.ledger.accounts[index].exhausted_at = Some(self.cost);
                continue;
            };
            let events = estimate_events(&self.current, &candidate);
            self.ledger.accounts[index].debt += ONE_RUN * (events + START_EVENTS) / (self.size.events + START_EVENTS);
            let variant = if pass.source.keeps_decisions() {
                Variant::own(candidate, &self.limits)
            } else {
                self.ledger.seed += 1;
                Variant::fresh(candidate, self.ledger.seed)
            };
            return Some(Attempt {
                variant,
                cost_to_beat: self.find_cost_to_beat(pass.demand, events),
                before: self.size,
            });
        }
    }

    /// Returns the next candidate of a pass, or `None` if it has none left.
    fn make_candidate(&mut self, index: usize) -> Option<Capsule> {
        let Pass { source, demand, .. } = self.ledger.passes[index];
        let is_fresh = !source.keeps_decisions();
        // Fresh decisions would bring back more holds than are left.
        if is_fresh && self.measure == Measure::Plan && holds::are_few(&self.current) {
            return None;
        }
        if matches!(source, Source::Remixes) {
            return self.make_remix();
        }
        let edits = self.edits[index].get_or_insert_with(|| match source {
            Source::Own(list_edits) | Source::Fresh(list_edits) => list_edits(&self.current),
            Source::SlowOwn(list_edits) | Source::SlowFresh(list_edits) => list_edits(&Evidence {
                capsule: &self.current,
                timetable: &self.timetable,
                limits: &self.limits,
            }),
            Source::Remixes => Vec::new(),
        });
        let account = &mut self.ledger.accounts[index];
        let base = if is_fresh { &self.bare } else { &self.current };
        while account.tried < edits.len() {
            // After a success the list may be shorter than it was.
            let position = if account.next < edits.len() { account.next } else { 0 };
            account.next = position + 1;
            account.tried += 1;
            let Some(candidate) = edits[position](base) else {
                continue;
            };
            if is_fresh {
                // The same edit may succeed with another seed.
                account.tried = 0;
                return Some(candidate);
            }
            // The jury would reject a setting beyond the limits too, but only after a run.
            let changes_plan = candidate.run_plan != self.current.run_plan;
            let changes_scenario = || candidate.scenario != self.current.scenario;
            if !(changes_plan || changes_scenario() && self.limits.admits_scenario(&candidate)) {
                continue;
            }
            if source.is_slow() {
                let is_same =
                    |old: &Arc<Capsule>| old.run_plan == candidate.run_plan && old.scenario == candidate.scenario;
                if self.ledger.tried.iter().any(is_same) {
                    continue;
                }
                self.ledger.tried.push(Arc::new(candidate.clone()));
            } else if self.measure == Measure::Plan
                && matches!(demand, Demand::Less)
                && self.measure.cost(&candidate) >= self.cost
            {
                // The edit could only save events, which do not count.
                continue;
            }
            return Some(candidate);
        }
        None
    }

    fn make_remix(&mut self) -> Option<Capsule> {
        if self.size.events < REMIXED_EVENTS_MIN {
            return None;
        }
        let mixer = self.mixer.get_or_insert_with(|| Mixer::new(&self.bare, &self.limits));
        Some(mixer.mix(self.ledger.seed))
    }

    /// Returns the cost that a candidate must stay below, if it is estimated to have so many `events`.
    fn find_cost_to_beat(&self, demand: Demand, events: u64) -> u64 {
        let now = self.cost;
        match demand {
            Demand::Less => now,
            Demand::Percent(percent) => now * percent / 100,
            Demand::Slack(slack) => now + slack,
            Demand::AsEstimated if self.measure == Measure::Plan => now,
            Demand::AsEstimated => cost(&Size {
                // Leave a margin above the estimate.
                events: self.size.events.min(events * 3 / 2 + 50),
                ..self.size
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn pass(source: Source, patience: u64) -> Pass {
        Pass {
            label: "",
            source,
            demand: Demand::Less,
            patience,
        }
    }

    const TWO_FRESH: &[Pass] = &[pass(Source::Remixes, 30), pass(Source::Remixes, 10)];

    /// Lets up to so many attempts fail on a short run, and returns the passes that have made them.
    fn fail(ledger: &mut Ledger, attempts: usize) -> Vec<usize> {
        let mut turns = Vec::new();
        while turns.len() < attempts
            && let Some(index) = ledger.choose(SHORT_RUN)
        {
            ledger.latest = index;
            ledger.accounts[index].debt += ONE_RUN;
            turns.push(index);
        }
        turns
    }

    fn count(turns: &[usize], index: usize) -> usize {
        turns.iter().filter(|turn| **turn == index).count()
    }

    #[test]
    fn passes_take_turns_by_their_patience_and_then_give_up() {
        let turns = fail(&mut Ledger::new(TWO_FRESH), usize::MAX);
        assert_eq!((count(&turns, 0), count(&turns, 1)), (30, 10));
        assert_eq!(count(&turns[..12], 1), 3, "no pass waits until the other is done");
    }

    #[test]
    fn the_pass_that_has_gained_gets_the_next_attempts() {
        let mut ledger = Ledger::new(TWO_FRESH);
        assert_eq!(fail(&mut ledger, 36).last(), Some(&1));
        ledger.note_success(1_000, 950);
        assert_eq!(fail(&mut ledger, 5), [1; 5]);
    }

    #[test]
    fn a_large_gain_gives_every_pass_a_new_start() {
        let mut ledger = Ledger::new(TWO_FRESH);
        fail(&mut ledger, usize::MAX);
        ledger.note_success(1_000, 100);
        assert_eq!(fail(&mut ledger, usize::MAX).len(), 40);
    }

    #[test]
    fn edits_that_keep_the_decisions_are_tried_beyond_their_patience() {
        const MIXED: &[Pass] = &[pass(Source::Own(|_| Vec::new()), 0), pass(Source::Remixes, 2)];
        assert_eq!(fail(&mut Ledger::new(MIXED), 4), [1, 1, 0, 0]);
    }
}
