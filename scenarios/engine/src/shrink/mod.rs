//! Shrinks a capsule to a small one that fails in the same way.
//!
//! A capsule is a run as data: its scenario, faults, operations and *decisions*, which are the outcomes of random draws
//! such as a message's delay. *Fresh* decisions are drawn anew from a seed. A failure is known by its *signature*,
//! `property/rule`.
//!
//! The search edits the capsule, runs the result, and goes on from it if it is smaller and fails with the same
//! signature. A successful candidate is recorded anew from its actual run, which drops unreached operations and faults
//! with no target.
//!
//! | module | owns |
//! |---|---|
//! | `search` | the loop |
//! | `passes` | the table of what is tried |
//! | `agenda` | whose turn it is, and when to stop |
//! | `cuts`, `excerpt`, `large`, `remix`, `settings`, `slow` | the edits of the passes, made from those of `change` |
//! | `pool` | the threads |
//! | `jury`, `cost`, `limits` | what is acceptable, what is smaller, and what is allowed |
//!
//! The search takes the first candidate in the agenda's order, regardless of which finished first. The result is
//! therefore deterministic for a given number of attempts, and depends on the machine only if the time limit is too
//! short. No result has more events than the given run, or for real servers more faults. The recovery bound is never
//! reduced, because a bound that is too short causes spurious failures.
//!
//! No edit may cause a failure by itself, so every accepted candidate is within the `limits` of the given run. Its
//! decisions are only proposed: losses and long delays that an edit has moved past the end of the faults are left out.
//! No node is removed if a majority of the rest could lose its data. An edit may also change the members, so a run
//! skips any given permanent loss that the cluster cannot do without.
//!
//! `nearby` goes the other way. It makes somewhat larger runs from a shrunk capsule, within the same limits.
//! `file_rules` says which rules of the file system the shrunk run needs.

mod agenda;
mod change;
mod cost;
mod cuts;
mod excerpt;
mod file_rules;
mod jury;
mod large;
mod limits;
mod nearby;
mod passes;
mod periods;
mod pool;
mod remix;
mod search;
mod settings;
mod slow;

use crate::capsule::{Capsule, Size};
use crate::divergence::CAUSES;
use squall_run::run::RunOptions;
use squall_run::verdict::{Failure, UNDECIDED};
use squall_run::watchdog::{self, Cut, PoolOptions};

/// Single edits of a capsule, for this crate's tests, which need a system and therefore stand outside it.
pub mod edits {
    pub use super::change::without_node;
    pub use super::excerpt::excerpt;
    pub use super::limits::Limits;
    pub use super::passes::sample_candidates;
    pub use super::remix::Mixer;
    pub use super::settings::{plainer, quieter, sooner_snapshots};
}
use cost::Measure;
#[doc(hidden)]
pub use cost::is_smaller;
#[doc(hidden)]
pub use file_rules::describe_needed_rules;
use jury::{Jury, Variant};
use limits::Limits;
pub use nearby::{NearbyRun, list_nearby};
use pool::Pool;
use search::Search;
#[doc(hidden)]
pub use slow::has_real_servers;
use squall_base::clock::Stopwatch;
use squall_base::deadlines;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// Resource limits for shrinking.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// The number of worker threads, at least 1.
    pub jobs: usize,
    /// The time for the search and for confirming its result. Attempts that are under way at its end are given up.
    pub time: Option<Duration>,
    /// The maximum number of attempts, or `u64::MAX` for no limit.
    pub attempts: u64,
}

/// Receives progress updates while a capsule is shrunk.
pub trait ShrinkObserver {
    /// Called after each attempt that succeeds, and several times a second in between.
    fn progress(&mut self, progress: &ShrinkProgress);
    /// Called if a run made no progress: that of the given capsule, which is then stale, or of a candidate, which is
    /// rejected.
    fn note_stuck(&mut self, _failure: &Failure) {}
    /// Called if there was no time to verify the result. It then has the digest and the marks of its attempt.
    fn note_unverified(&mut self) {}
}

impl ShrinkObserver for () {
    fn progress(&mut self, _: &ShrinkProgress) {}
}

/// The progress of shrinking.
#[derive(Clone, Copy, Debug)]
pub struct ShrinkProgress {
    /// The label of the current pass.
    pub pass: &'static str,
    /// The size of the capsule that was given.
    pub before: Size,
    /// The size of the smallest run so far.
    pub now: Size,
    /// The number of candidates tried so far.
    pub attempts: u64,
    /// Wall time so far.
    pub elapsed: Duration,
}

/// The result of shrinking.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// The smallest capsule that was found.
    pub capsule: Capsule,
    /// The size of the capsule that was given.
    pub before: Size,
    /// The size of the shrunk run.
    pub after: Size,
    /// The number of candidates tried.
    pub attempts: u64,
    /// Whether the search ran to completion, or to where it gained no more.
    pub finished: bool,
    /// Wall time.
    pub elapsed: Duration,
    /// CPU time, if the OS reports it.
    pub cpu: Option<Duration>,
}

/// The reason a capsule cannot be shrunk.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ShrinkError {
    /// The run does not fail.
    #[error("its run passes, so there is no failure to keep: shrink one that fails")]
    Passes,
    /// The run's failure differs from the recorded one.
    #[error("its failure ({now}) differs from the recorded one ({before}): recreate it from its seed")]
    Stale {
        /// The recorded signature.
        before: String,
        /// The failure that occurs now.
        now: String,
    },
    /// Two runs of one capsule differed.
    #[error("{0}")]
    NonDeterminism(String),
}

/// Shrinks a capsule. When `interrupted` is set, returns the best result so far.
///
/// The result is verified by running it twice more, unless that takes over a second after an interruption. A system in
/// Rust also has only seconds for that after the time is up.
///
/// # Errors
/// Fails if the capsule does not reproduce a failure.
pub fn shrink(
    capsule: &Capsule,
    options: &Options,
    interrupted: &AtomicBool,
    observer: &mut dyn ShrinkObserver,
) -> Result<Shrunk, ShrinkError> {
    assert!(options.jobs > 0, "shrinking needs a thread to run on");
    let recorded = capsule.signature().ok_or(ShrinkError::Passes)?;
    let stale = |now| ShrinkError::Stale {
        before: recorded.to_owned(),
        now,
    };
    let watch = Stopwatch::start();
    let unchanged = Variant::unchanged(capsule.clone());
    let time_limit = PoolOptions {
        time: options.time,
        ..PoolOptions::new(interrupted)
    };
    let conclude = |smallest: Capsule, attempts, finished| Shrunk {
        before: capsule.size(),
        after: smallest.size(),
        capsule: smallest,
        attempts,
        finished,
        elapsed: watch.elapsed(),
        cpu: watch.cpu(),
    };
    // Such a run shows no bug, and each attempt would use up the whole budget of the check.
    if recorded == UNDECIDED {
        return Ok(conclude(capsule.clone(), 0, true));
    }
    // First make sure that the capsule still fails as it was recorded.
    let replay = move || {
        let replayed = jury::evaluate(unchanged, None)?;
        // This may run the code under test too, so it belongs under the watchdog.
        // Without a scenario that this build can read, the capsule itself is the limit.
        let original = replayed.capsule.read_original().ok().flatten();
        let limits = Limits::new(&replayed.capsule, original.as_ref());
        Ok((replayed, limits))
    };
    let (mut replayed, limits) = match watchdog::watch(time_limit, replay, |_| {}) {
        Ok(Ok(replayed)) => replayed,
        Ok(Err(None)) => return Err(ShrinkError::Passes),
        Ok(Err(Some(abort_message))) => return Err(stale(abort_message)),
        Err(Cut::Stuck(failure)) => {
            observer.note_stuck(&failure);
            return Err(stale(failure.to_string()));
        }
        Err(Cut::Stopped(_)) => {
            observer.note_unverified();
            // Interrupted or out of time: the search ends unfinished, before its first attempt.
            return Ok(conclude(capsule.clone(), 0, false));
        }
    };
    let signature = replayed.capsule.signature().ok_or(ShrinkError::Passes)?.to_owned();
    if !replayed.capsule.outcome.ends_like(&capsule.outcome) {
        return Err(stale(signature));
    }
    // Such a system brings its own clients, in place of Squall's.
    let has_own_workload = squall_run::run::find_own_workload(&capsule.scenario).is_some();
    // A threshold bounds a figure of the whole run, such as its messages per operation. A smaller run has other
    // figures, and could miss a threshold that the real test meets, so there is nothing to search for.
    if has_own_workload && signature.split('/').next() == Some(squall_base::names::THRESHOLD) {
        return Ok(conclude(capsule.clone(), 0, true));
    }
    let measure = Measure::for_system_of(capsule);
    let pool = Pool {
        jury: Arc::new(Jury {
            signature: signature.clone(),
            limits: Arc::new(limits),
            measure,
            events_max: replayed.capsule.size().events,
            // A trial saves only the checks and the recording. A stall is too long to run twice for that, and a program
            // spends its time in its own code.
            has_trials: !jury::is_stall(&signature) && !has_own_workload && measure == Measure::Events,
        }),
        options,
        interrupted,
        watch,
        reserve: Duration::ZERO,
        stuck: Vec::new(),
    };
    change::trim_fault_phase(&mut replayed.capsule);
    let given = replayed.clone();
    let mut search = Search::new(pool, replayed, capsule.size(), observer);
    let finished = search.run();
    let Search {
        pool: Pool { jury, stuck, .. },
        current,
        last_exact,
        attempts,
        ..
    } = search;
    for failure in &stuck {
        observer.note_stuck(failure);
    }
    // Some passes lengthen the run so that later ones can gain, and the search may have ended in between.
    let is_longer = |other: &Capsule| measure == Measure::Events && is_smaller(&given.capsule, other);
    let mut best = if is_longer(&current.capsule) {
        given.clone()
    } else {
        current
    };
    // The mended code runs on after the failure, where the plan no longer says when a fault ends.
    jury.limits.shorten_faults(&mut best.capsule);
    let time_left = options.time.map(|time| time.saturating_sub(watch.elapsed()));
    let smallest = match verify(best.capsule.clone(), time_left, interrupted)? {
        Some(sealed) => sealed,
        None => {
            observer.note_unverified();
            let exact = if best.is_exact { Some(best.capsule) } else { last_exact };
            let mut unsealed = exact.filter(|exact| !is_longer(exact)).unwrap_or(given.capsule);
            jury.limits.shorten_faults(&mut unsealed);
            unsealed
        }
    };
    if smallest.signature() != Some(&*signature) {
        let again = smallest.signature().unwrap_or("a pass");
        let text = format!("a capsule's run ended once in {signature}, and then in {again}");
        return Err(blame_non_determinism(&text));
    }
    Ok(conclude(smallest, attempts, finished))
}

/// Runs the result at least twice more and records its outcome. Returns `None` if that is cut off.
fn verify(
    mut sealed: Capsule,
    time: Option<Duration>,
    interrupted: &AtomicBool,
) -> Result<Option<Capsule>, ShrinkError> {
    // The time of a hosted run varies with the machine's load, so no reserve is sure to be enough.
    let is_hosted = squall_run::run::find_sandbox(&sealed.scenario).is_some();
    let limit = time.filter(|_| !is_hosted);
    let limits = PoolOptions {
        grace: deadlines::after(Duration::from_secs(1)),
        // Without any time, the work would not even begin.
        time: limit.map(|time| time.max(deadlines::after(Duration::from_secs(1)))),
        ..PoolOptions::new(interrupted)
    };
    let confirm = move || {
        let watch = Stopwatch::start();
        // Sealing runs the capsule twice, and stores the outcome with its digest, a hash of all events.
        sealed.seal()?;
        // A small run makes few choices, so two runs of a non-deterministic system may well agree. Repeat it more
        // often.
        let repeats_max = if has_real_servers(&sealed.scenario) {
            SERVERS_REPEATS_MAX
        } else {
            REPEATS_MAX
        };
        let repeats = (REPEATED_EVENTS / sealed.outcome.events.max(1)).min(repeats_max);
        for _ in 0..repeats {
            // A run of few events can still be slow, as when its history is hard to check.
            if watch.elapsed() >= time.map_or(Duration::MAX, |time| time.max(REPEATS_TIME_LEAST)) {
                break;
            }
            if sealed.run(RunOptions::default()).digest.to_string() != sealed.outcome.digest {
                return Err("two runs of the capsule differ".to_owned());
            }
        }
        Ok(sealed)
    };
    match watchdog::watch(limits, confirm, |_| {}) {
        Ok(sealed) => sealed.map(Some).map_err(|text| blame_non_determinism(&text)),
        Err(Cut::Stuck(failure)) => Err(ShrinkError::NonDeterminism(format!(
            "a capsule's run ended once, but not again: {}",
            failure.message
        ))),
        Err(Cut::Stopped(_)) => Ok(None),
    }
}

fn blame_non_determinism(observation: &str) -> ShrinkError {
    ShrinkError::NonDeterminism(format!("{observation}, so the system is not deterministic\n{CAUSES}"))
}

/// The most runs that confirm a result, besides the two that seal it.
const REPEATS_MAX: u64 = 16;
/// The same for real servers, whose few events say little about the time of a run.
const SERVERS_REPEATS_MAX: u64 = 2;
/// The time that those runs get even if the limit is reached.
const REPEATS_TIME_LEAST: Duration = Duration::from_millis(250);
/// The event budget for those runs.
const REPEATED_EVENTS: u64 = 5_000;
