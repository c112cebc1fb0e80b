//! `squall explain --when`: finds the moment at which a failure became inevitable.
//!
//! The world is forked at checkpoints along the run, and many random futures of each are followed until slightly after
//! the original failure. The share that fails in the same way measures how much was already decided at that checkpoint.

use super::output::{DIM, Table, notice};
use super::signals::interruption;
use super::subject::Subject;
use super::{Global, ProgressMode};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use serde::Serialize;
use simulator::Time;
use squall_base::clock::Stopwatch;
use squall_engine::capsule::Capsule;
use squall_engine::run::{Fork, LINEARIZABLE};
use squall_engine::scenario::ScenarioError;
use squall_engine::setup::Parameters;
use squall_engine::swarm;
use squall_story::explain::{Sentence, between, span};
use squall_story::timeline::Timeline;
use std::fmt::Write as _;
use std::io::IsTerminal as _;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// The distance from the last checkpoint to the failure, in nanoseconds. It doubles for each earlier checkpoint.
const NEAREST: u64 = 500_000;
/// The number of extra checkpoints between the last avoidable moment and the first inevitable one.
const FINER: u64 = 8;
/// The maximum number of events shown between those two moments.
const EVENTS_SHOWN_MAX: usize = 12;

/// The limits of the search.
#[derive(Clone, Copy, Debug)]
pub struct ForkBudget {
    /// The number of futures per checkpoint.
    pub futures: u32,
    /// The wall time after which no more futures start.
    pub time: Duration,
    /// How much later than the run itself a future may fail, in nanoseconds.
    pub slack: u64,
    /// The number of threads.
    pub jobs: usize,
}

/// The JSON output of `squall explain --when`.
#[derive(Debug, Serialize)]
pub struct WhenResult {
    /// `squall-when/1`.
    schema: &'static str,
    signature: String,
    /// The true time of the failure, in nanoseconds.
    failed_at: u64,
    /// The true time at which a future that has not failed is abandoned, in nanoseconds.
    until: u64,
    /// The results of each checkpoint, in time order.
    checkpoints: Vec<Checkpoint>,
    /// The first checkpoint from which every future had the same failure; null if there is none.
    inevitable_from: Option<u64>,
    /// The last checkpoint at which some future avoided the failure; null if there is none.
    avoidable_until: Option<u64>,
    /// The events between those two checkpoints.
    between: Vec<Sentence>,
    /// Whether the time was up before all futures had been tried.
    incomplete: bool,
}

/// The outcomes of the futures forked at one moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
struct Checkpoint {
    /// True time, in nanoseconds.
    t: u64,
    /// Futures that were followed.
    futures: u64,
    /// Futures that failed with the same signature.
    same: u64,
    /// Futures that failed with a different signature.
    otherwise: u64,
}

impl Checkpoint {
    fn is_certain(&self) -> bool {
        self.futures > 0 && self.same == self.futures
    }
}

/// Finds when the failure at `failed_at` became inevitable.
pub fn when(
    fork_source: &ForkSource,
    timeline: &Timeline<'_>,
    failed_at: u64,
    effort: ForkBudget,
    global: &Global,
) -> WhenResult {
    let signature = timeline.trace.footer.verdict.clone();
    let search = ForkSearch {
        fork_source,
        draw: fork_source.draw(),
        judge: signature.starts_with(LINEARIZABLE),
        signature: &signature,
        until: failed_at.saturating_add(effort.slack),
        effort,
        watch: Stopwatch::start(),
        interrupted: interruption(),
        done: AtomicU64::new(0),
    };
    let bar = bar(global);
    let mut times: Vec<u64> = std::iter::successors(Some(NEAREST), |before| before.checked_mul(2))
        .map_while(|before| failed_at.checked_sub(before))
        .collect();
    times.push(0);
    times.reverse();
    let mut checkpoints = search.tried(&times, bar.as_ref());
    let (mut avoidable, mut inevitable) = turn(&checkpoints);
    if let (Some(low), Some(high)) = (avoidable, inevitable) {
        let step = (high - low) / (FINER + 1);
        let finer: Vec<u64> = (1..=FINER)
            .map(|at| low + at * step)
            .filter(|at| (low + 1..high).contains(at))
            .collect();
        checkpoints.extend(search.tried(&finer, bar.as_ref()));
        checkpoints.sort_by_key(|checkpoint| checkpoint.t);
        (avoidable, inevitable) = turn(&checkpoints);
    }
    if let Some(bar) = bar {
        bar.finish_and_clear();
    }
    let told = match (avoidable, inevitable) {
        (Some(low), Some(high)) => between(timeline, low, high),
        _ => Vec::new(),
    };
    let incomplete = checkpoints
        .iter()
        .any(|checkpoint| checkpoint.futures < u64::from(effort.futures));
    if incomplete {
        notice(
            global,
            &"the time was up before all futures had been followed: increase --time",
        );
    }
    WhenResult {
        schema: "squall-when/1",
        failed_at,
        until: search.until,
        checkpoints,
        inevitable_from: inevitable,
        avoidable_until: avoidable,
        between: told,
        incomplete,
        signature: signature.clone(),
    }
}

/// Returns the last checkpoint at which the failure was avoidable, and the one after it, if any.
fn turn(checkpoints: &[Checkpoint]) -> (Option<u64>, Option<u64>) {
    let tried: Vec<&Checkpoint> = checkpoints.iter().filter(|one| one.futures > 0).collect();
    let last = tried.iter().rposition(|checkpoint| !checkpoint.is_certain());
    let next = last.map_or(0, |last| last + 1);
    (
        last.map(|last| tried[last].t),
        tried.get(next).map(|checkpoint| checkpoint.t),
    )
}

/// The run to fork.
#[derive(Debug)]
pub enum ForkSource {
    /// A seed, with the scenario that it draws.
    Seed(Box<Subject>, u64),
    /// A capsule.
    Capsule(Box<Capsule>),
}

impl ForkSource {
    /// Resolves the scenario that `seed` draws.
    pub fn of_seed(mut subject: Subject, seed: u64) -> Result<Self, ScenarioError> {
        subject.scenario = swarm::resolve(&subject.scenario, seed)?.into_owned();
        Ok(Self::Seed(Box::new(subject), seed))
    }

    fn draw(&self) -> Parameters {
        match self {
            Self::Seed(subject, seed) => Parameters::new(&subject.scenario, *seed),
            Self::Capsule(capsule) => Parameters {
                damageable: capsule.run_plan.damageable,
                ..Parameters::new(&capsule.scenario, 0)
            },
        }
    }

    fn begun<'a>(&'a self, draw: &'a Parameters) -> Option<Fork<'a>> {
        match self {
            Self::Seed(subject, seed) => Fork::new(&subject.scenario, draw, *seed, subject.bug),
            Self::Capsule(capsule) => Fork::with_run_plan((&capsule.scenario, &capsule.run_plan), draw, capsule.bug),
        }
        .ok()
    }
}

struct ForkSearch<'s> {
    fork_source: &'s ForkSource,
    draw: Parameters,
    judge: bool,
    signature: &'s str,
    until: u64,
    effort: ForkBudget,
    watch: Stopwatch,
    interrupted: std::sync::Arc<AtomicBool>,
    done: AtomicU64,
}

impl ForkSearch<'_> {
    /// Follows futures from each of these times, on all threads.
    #[expect(clippy::disallowed_methods, reason = "futures of one moment are independent")]
    fn tried(&self, times: &[u64], bar: Option<&ProgressBar>) -> Vec<Checkpoint> {
        if let Some(bar) = bar {
            bar.inc_length(times.len() as u64 * u64::from(self.effort.futures));
        }
        let jobs = self.effort.jobs.max(1);
        let parts: Vec<Vec<Checkpoint>> = std::thread::scope(|scope| {
            let threads: Vec<_> = (0..jobs)
                .map(|job| scope.spawn(move || self.share(times, job, jobs, bar)))
                .collect();
            threads
                .into_iter()
                .map(|thread| thread.join().expect("a future's panic is its failure"))
                .collect()
        });
        let sum = |at: usize| {
            let zero = Checkpoint {
                t: times[at],
                ..Checkpoint::default()
            };
            parts
                .iter()
                .filter_map(|part| part.get(at))
                .fold(zero, |sum, one| Checkpoint {
                    t: sum.t,
                    futures: sum.futures + one.futures,
                    same: sum.same + one.same,
                    otherwise: sum.otherwise + one.otherwise,
                })
        };
        (0..times.len()).map(sum).collect()
    }

    /// Runs one thread's share: every `jobs`th future, cycling through the checkpoints.
    fn share(&self, times: &[u64], job: usize, jobs: usize, bar: Option<&ProgressBar>) -> Vec<Checkpoint> {
        let Some(mut run) = self.fork_source.begun(&self.draw) else {
            return Vec::new();
        };
        let mut forks = Vec::new();
        for &t in times {
            if run.advance(Time(t)).is_err() {
                break;
            }
            forks.push((
                run.copied(),
                Checkpoint {
                    t,
                    ..Checkpoint::default()
                },
            ));
        }
        for number in (job..self.effort.futures as usize).step_by(jobs) {
            for (fork, checkpoint) in &mut forks {
                if self.watch.elapsed() > self.effort.time || self.interrupted.load(Ordering::Relaxed) {
                    return forks.into_iter().map(|(_, checkpoint)| checkpoint).collect();
                }
                let failure = fork.future(number as u64, Time(self.until), self.judge);
                let is_same = failure
                    .as_ref()
                    .is_some_and(|failure| failure.signature == self.signature);
                checkpoint.futures += 1;
                checkpoint.same += u64::from(is_same);
                checkpoint.otherwise += u64::from(failure.is_some() && !is_same);
                let done = self.done.fetch_add(1, Ordering::Relaxed) + 1;
                if let Some(bar) = bar {
                    bar.set_position(done);
                }
            }
        }
        forks.into_iter().map(|(_, checkpoint)| checkpoint).collect()
    }
}

fn bar(global: &Global) -> Option<ProgressBar> {
    let draws = !global.quiet && global.progress == ProgressMode::Auto && std::io::stderr().is_terminal();
    draws.then(|| {
        let bar = ProgressBar::with_draw_target(Some(0), ProgressDrawTarget::stderr_with_hz(5));
        let style = ProgressStyle::with_template("{wide_bar} {human_pos}/{human_len} futures  ETA {eta}");
        bar.with_style(style.expect("the template is a constant"))
    })
}

impl WhenResult {
    /// Renders the result for the terminal.
    pub fn text(&self) -> String {
        const BAR: u64 = 30;
        let mut table = Table::new(0, ["from", "before the failure", "same", "of", "different"]);
        for one in &self.checkpoints {
            table.row([
                seconds(one.t),
                span(self.failed_at - one.t),
                one.same.to_string(),
                one.futures.to_string(),
                one.otherwise.to_string(),
            ]);
        }
        let mut text = format!(
            "{DIM}Futures from moments of the run, until {}: how many fail with {}{DIM:#}\n",
            seconds(self.until),
            self.signature
        );
        let bars = self
            .checkpoints
            .iter()
            .map(|one| "█".repeat((one.same * BAR / one.futures.max(1)) as usize));
        let rows = table.text();
        for (line, bar) in rows.lines().zip(std::iter::once(String::new()).chain(bars)) {
            let _ = writeln!(text, "  {}", format!("{line}  {bar}").trim_end());
        }
        text.push('\n');
        match (self.avoidable_until, self.inevitable_from) {
            (Some(low), Some(high)) => {
                let _ = writeln!(
                    text,
                    "Inevitable from {} on, {} before the failure; at {} it could still be avoided. In between:",
                    seconds(high),
                    span(self.failed_at - high),
                    seconds(low)
                );
                text +=
                    &super::explain::sentences(&self.between[self.between.len().saturating_sub(EVENTS_SHOWN_MAX)..]);
            }
            (None, Some(_)) => text += "Inevitable from the start: every future fails this way.\n",
            _ => text += "Not inevitable at any checkpoint: the failure depends on what happens just before it.\n",
        }
        text
    }
}

fn seconds(t: u64) -> String {
    format!("{}.{:06} s", t / 1_000_000_000, t % 1_000_000_000 / 1_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_turn_is_after_the_last_checkpoint_that_leaves_a_way_out() {
        let checkpoint = |t: u64, futures: u64, same: u64| Checkpoint {
            t,
            futures,
            same,
            otherwise: 0,
        };
        let of = |shares: &[(u64, u64)]| {
            let all: Vec<_> = (0..)
                .zip(shares)
                .map(|(t, (futures, same))| checkpoint(t, *futures, *same))
                .collect();
            turn(&all)
        };
        assert_eq!(of(&[(9, 1), (9, 9), (9, 8), (9, 9), (9, 9)]), (Some(2), Some(3)));
        assert_eq!(of(&[(9, 9), (9, 9)]), (None, Some(0)));
        assert_eq!(of(&[(9, 1), (9, 2)]), (Some(1), None));
        assert_eq!(
            of(&[(9, 1), (0, 0), (9, 9)]),
            (Some(0), Some(2)),
            "what was not tried says nothing"
        );
        assert_eq!(of(&[]), (None, None));
    }
}
