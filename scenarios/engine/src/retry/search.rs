//! The order of a retry's runs, and what each of them settles. A search makes one run at a time, so that a caller with
//! several findings can take turns among them.

use super::attempt::Input;
use super::{Attempt, EndedAttempt, Finding, Hit, Outcome, Retry, Runner, Tried};
use crate::account::NOT_EXERCISED;
use crate::capsule::{Expectation, is_same_digest};
use crate::shrink::{NearbyRun, list_nearby};
use squall_base::signatures;
use squall_run::binding;
use squall_run::run::activity::Counter;
use squall_run::run::find_sandbox;
use squall_run::verdict::{Failure, FailureKind};
use squall_run::watchdog::{Cut, Position};
use std::sync::Arc;

/// The most seeds that follow the original one.
const MORE_SEEDS_MAX: u64 = 128;
/// The same for a program or a Tokio service, whose runs start processes and take far longer for each event.
const MORE_HOSTED_SEEDS_MAX: u64 = 24;
/// So many of them run however long they are. The rest run only while all have taken fewer than [`SEED_EVENTS_MAX`].
const MORE_SEEDS_MIN: u64 = 3;
const SEED_EVENTS_MAX: u64 = 250_000;

/// Why a run is made.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// The finding's capsule.
    Capsule,
    /// The original seed, in place of a capsule that is missing or checks nothing.
    OwnSeed,
    /// The finding's own run again, which has passed. If the code is not deterministic, that was luck and no fix.
    Repeat,
    /// The original seed of a finding whose own run is its capsule.
    OriginalSeed,
    Nearby,
    MoreSeed,
}

enum State {
    Due(Role, Attempt),
    /// A run has settled the outcome.
    Settled(Box<Outcome>),
    /// All runs have been made, and none had the finding's failure.
    Exhausted,
}

/// A retry under way.
pub struct Search {
    finding: Finding,
    open: Vec<String>,
    state: State,
    tried: Tried,
    /// The first failure that is neither the finding's nor known.
    another: Option<Hit>,
    /// Whether the capsule has run and passed, so that the runs near it are worth making.
    has_capsule_passed: bool,
    /// Those of them that are left. They are listed when the first is due.
    nearby: Option<Box<dyn Iterator<Item = NearbyRun>>>,
    /// The events of the seeds that follow the original one.
    seed_events: u64,
}

impl Search {
    /// Prepares to look for the failure of `finding`. `open` is as in [`retry`](super::retry).
    pub fn new(finding: Finding, open: Vec<String>) -> Self {
        let mut search = Self {
            finding,
            open,
            state: State::Exhausted,
            tried: Tried::default(),
            another: None,
            has_capsule_passed: false,
            nearby: None,
            seed_events: 0,
        };
        search.state = match (search.finding.attempt_capsule(), search.attempt_original_seed()) {
            (Some(_), Some(seed)) if search.finding.begins_with_seed => State::Due(Role::OriginalSeed, seed),
            (Some(capsule), _) => State::Due(Role::Capsule, capsule),
            (None, Some(seed)) => State::Due(Role::OwnSeed, seed),
            (None, None) => search.alternate(Role::Repeat),
        };
        search
    }

    /// Returns whether no run is left to make.
    pub fn is_settled(&self) -> bool {
        !matches!(self.state, State::Due(..))
    }

    /// Makes the next run, if there is one.
    ///
    /// # Errors
    /// Fails with the run's position if `runner` has stopped it. It is then still due, and is not counted.
    pub fn advance(&mut self, runner: Runner<'_>) -> Result<(), Position> {
        let State::Due(role, attempt) = &self.state else {
            return Ok(());
        };
        let ended = match runner(attempt) {
            Ok(ended) => ended,
            Err(Cut::Stuck(failure)) => EndedAttempt::without_events(*failure),
            Err(Cut::Stopped(position)) => return Err(position),
        };
        let role = *role;
        let attempt = attempt.clone();
        self.count(role, &attempt, &ended);
        self.state = match ended.failure {
            Some(failure) => self.follow_failure(role, Hit { attempt, failure }),
            None => self.follow(role, attempt),
        };
        Ok(())
    }

    /// Returns what the runs so far have shown. If the search is not settled, a later run might still have found the
    /// failure.
    pub fn conclude(&self) -> Retry {
        let outcome = match &self.state {
            State::Settled(outcome) => Outcome::clone(outcome),
            State::Due(..) | State::Exhausted => self.another.clone().map_or(Outcome::Passes, Outcome::FoundAnother),
        };
        let mut tried = self.tried.clone();
        // Only the run that is reported counts as failed. A pass must not show failures in its totals.
        tried.tally.failed = u64::from(outcome.hit().is_some());
        let also = self.another.clone().filter(|_| matches!(outcome, Outcome::Fails(_)));
        Retry { outcome, tried, also }
    }

    fn count(&mut self, role: Role, attempt: &Attempt, ended: &EndedAttempt) {
        match role {
            Role::Capsule | Role::Repeat => {}
            Role::OwnSeed | Role::OriginalSeed => self.tried.has_original_seed = true,
            Role::Nearby => self.tried.nearby += 1,
            Role::MoreSeed => {
                self.tried.more_seeds += 1;
                self.seed_events += ended.tally.events;
            }
        }
        if let Some(capsule) = attempt.capsule() {
            self.tried.is_capsule_unchanged = Some(is_same_digest(&ended.digest, &capsule.outcome.digest));
        }
        // A repeat is counted as in a sweep: as a run that was verified, and not as a second run.
        if role == Role::Repeat {
            self.tried.tally.verified += 1;
        } else {
            self.tried.tally.merge(&ended.tally);
            self.tried.excused += u64::from(Counter::KnownOutage.list(&ended.tally.activity).next().is_some());
        }
    }

    /// Returns what follows a run that has failed.
    fn follow_failure(&mut self, role: Role, hit: Hit) -> State {
        let failure = &hit.failure;
        let is_of_own_run = matches!(role, Role::Capsule | Role::OwnSeed | Role::Repeat);
        let is_known = !is_of_own_run && self.open.contains(&failure.signature);
        if !is_known && self.finding.is_own(failure) {
            return State::Settled(Box::new(Outcome::Fails(hit)));
        }
        // A panic may have been shrunk to no operation at all. Once it is mended, its capsule checks nothing.
        if role == Role::Capsule
            && has_checked_nothing(failure)
            && let Some(seed) = self.attempt_original_seed()
        {
            return State::Due(Role::OwnSeed, seed);
        }
        if is_of_own_run {
            return State::Settled(Box::new(Outcome::FailsOtherwise(hit)));
        }
        if is_known || !is_bug(&hit.attempt, failure) {
            self.tried.void += 1;
            self.tried
                .void_signature
                .get_or_insert_with(|| failure.signature.clone());
        } else if self.another.is_none() {
            self.another = Some(hit.clone());
        }
        // Each such run takes the whole of its time limit, and may leave a thread spinning. So the search ends here.
        if failure.is_endless() || failure.property == squall_run::watchdog::PROCESS {
            return State::Settled(Box::new(Outcome::FailsOtherwise(hit)));
        }
        self.follow(role, hit.attempt)
    }

    /// Returns what follows a run that has settled nothing.
    fn follow(&mut self, role: Role, attempt: Attempt) -> State {
        if role == Role::Capsule {
            if self.is_capsule_enough() {
                return State::Exhausted;
            }
            self.has_capsule_passed = true;
        }
        if matches!(role, Role::Capsule | Role::OwnSeed) && !self.finding.needs_two_runs {
            return State::Due(Role::Repeat, attempt.twice());
        }
        // The capsule and the original seed may come in either order, and both come before the rest.
        if self.tried.is_capsule_unchanged.is_none()
            && let Some(capsule) = self.finding.attempt_capsule()
        {
            return State::Due(Role::Capsule, capsule);
        }
        if !self.tried.has_original_seed
            && let Some(seed) = self.attempt_original_seed()
        {
            return State::Due(Role::OriginalSeed, seed);
        }
        self.alternate(role)
    }

    /// Returns whether the pass of the capsule's run needs no search.
    fn is_capsule_enough(&self) -> bool {
        let is_fixed = self.finding.capsule.as_ref().map(|capsule| capsule.outcome.verdict) == Some(Expectation::Pass);
        // A capsule without a signature is of a run that never failed, so there is nothing to look for.
        is_fixed && self.tried.is_capsule_unchanged == Some(true)
            || self.finding.signature.is_empty()
            || self.has_met_it_as_known()
    }

    /// Returns whether a run has had the finding's failure, and has passed because `expect.known` accepts that now.
    fn has_met_it_as_known(&self) -> bool {
        let own = &self.finding.signature;
        let mut known = Counter::Known.list(&self.tried.tally.activity);
        known.any(|(signature, _)| signature == own || signatures::was_once(own, signature))
    }

    fn attempt_original_seed(&self) -> Option<Attempt> {
        self.finding.attempt_seed(self.finding.seed)
    }

    /// Takes turns between runs near the capsule and new seeds. Either may be the only kind that finds the failure, so
    /// neither waits until the other is done.
    fn alternate(&mut self, last: Role) -> State {
        let next = if last == Role::Nearby {
            self.take_seed().or_else(|| self.take_nearby())
        } else {
            self.take_nearby().or_else(|| self.take_seed())
        };
        next.unwrap_or(State::Exhausted)
    }

    fn take_nearby(&mut self) -> Option<State> {
        let capsule = self.finding.capsule.as_ref().filter(|_| self.has_capsule_passed)?;
        let original = self.finding.original.as_ref();
        let runs = self
            .nearby
            .get_or_insert_with(|| Box::new(list_nearby(capsule, original)));
        let attempt = Attempt::new(Input::Nearby(Arc::new(runs.next()?)));
        Some(State::Due(Role::Nearby, attempt))
    }

    /// Returns the next seed after the original one, unless those so far are enough.
    fn take_seed(&mut self) -> Option<State> {
        let is_hosted = self.finding.original.as_ref().is_some_and(|scenario| {
            find_sandbox(scenario).is_some() || binding::list_options(scenario).next().is_some()
        });
        let count = if is_hosted {
            MORE_HOSTED_SEEDS_MAX
        } else {
            MORE_SEEDS_MAX
        };
        let done = self.tried.more_seeds;
        if done >= count || done >= MORE_SEEDS_MIN && self.seed_events >= SEED_EVENTS_MAX || self.has_met_it_as_known()
        {
            return None;
        }
        let seed = self.finding.attempt_seed(self.finding.seed.wrapping_add(done + 1));
        self.tried.lacks_original = seed.is_none();
        Some(State::Due(Role::MoreSeed, seed?))
    }
}

fn has_checked_nothing(failure: &Failure) -> bool {
    let is_idle = failure.property == NOT_EXERCISED || failure.signature.ends_with("/undecided");
    failure.kind == FailureKind::Inconclusive && is_idle
}

/// Returns whether a failure that the search has come upon is a bug to report.
fn is_bug(attempt: &Attempt, failure: &Failure) -> bool {
    // Any edit may change the behaviour that a conformance check pins down.
    if failure.kind == FailureKind::Inconclusive || failure.is_conformance() {
        return false;
    }
    // The bounds on recovery and the thresholds were chosen for the scenario's own runs, not for those made from one.
    attempt.seed().is_some() || failure.kind != FailureKind::Liveness
}
