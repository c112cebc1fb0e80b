//! Cuts a sweep's seeds into shards: which part is this machine's (`--shard 2/8`, or `--shard auto` to ask the
//! scheduler), and how many parts there should be.

use crate::error::LoadError;
use crate::store::header::Header;
use crate::subject::Subject;
use crate::sweep::{Seeds, Sweep, sweep};
use squall_scenario::scenario::Scenario;
use std::fmt;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// One of `of` parts of a seed range. The parts differ in size by at most one seed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Shard {
    /// The shard's number, starting at 1.
    number: u64,
    /// The total number of shards.
    of: u64,
}

/// A job scheduler, and the environment variables in which it tells a job its index and the number of jobs.
struct Scheduler {
    name: &'static str,
    index_variable: &'static str,
    count_variable: &'static str,
    first_index: u64,
}

const SCHEDULERS: [Scheduler; 6] = [
    Scheduler {
        name: "Slurm",
        index_variable: "SLURM_ARRAY_TASK_ID",
        count_variable: "SLURM_ARRAY_TASK_COUNT",
        first_index: 0,
    },
    Scheduler {
        name: "GitLab",
        index_variable: "CI_NODE_INDEX",
        count_variable: "CI_NODE_TOTAL",
        first_index: 1,
    },
    Scheduler {
        name: "CircleCI",
        index_variable: "CIRCLE_NODE_INDEX",
        count_variable: "CIRCLE_NODE_TOTAL",
        first_index: 0,
    },
    Scheduler {
        name: "Buildkite",
        index_variable: "BUILDKITE_PARALLEL_JOB",
        count_variable: "BUILDKITE_PARALLEL_JOB_COUNT",
        first_index: 0,
    },
    Scheduler {
        name: "Kubernetes",
        index_variable: "JOB_COMPLETION_INDEX",
        count_variable: "SQUALL_SHARDS",
        first_index: 0,
    },
    Scheduler {
        name: "GNU parallel",
        index_variable: "PARALLEL_SEQ",
        count_variable: "SQUALL_SHARDS",
        first_index: 1,
    },
];

impl Shard {
    /// Parses `K/N` or `auto`.
    ///
    /// # Errors
    /// Returns a message that explains the expected syntax.
    pub fn parse(text: &str) -> Result<Self, String> {
        if text == "auto" {
            return Self::scheduled(variable);
        }
        let numbers = text.split_once('/');
        let shard = numbers.and_then(|(number, of)| Self::new(number.parse().ok()?, of.parse().ok()?));
        shard.ok_or_else(|| "write K/N for the K-th of N shards, as in 2/8, or `auto`".to_owned())
    }

    /// The shard `number`, counted from 1; `None` if there is no such shard.
    pub fn new(number: u64, of: u64) -> Option<Self> {
        (1..=of).contains(&number).then_some(Self { number, of })
    }

    /// Reads the shard from a scheduler's environment variables.
    fn scheduled(variable: impl Fn(&str) -> Option<u64>) -> Result<Self, String> {
        for Scheduler {
            name,
            index_variable,
            count_variable,
            first_index,
        } in SCHEDULERS
        {
            let (Some(index), Some(total)) = (variable(index_variable), variable(count_variable)) else {
                continue;
            };
            let number = match name {
                // A Slurm array may start at any index, and have a step.
                "Slurm" => number_slurm_task(index, total, &variable)?,
                _ => index.checked_sub(first_index).and_then(|offset| offset.checked_add(1)),
            };
            let shard = number.and_then(|number| Self::new(number, total));
            return shard
                .ok_or_else(|| format!("{name} says that this is job {index} of {total}, which is out of range"));
        }
        let known: Vec<String> = SCHEDULERS
            .iter()
            .map(|one| format!("{} ({} and {})", one.name, one.index_variable, one.count_variable))
            .collect();
        Err(format!(
            "no scheduler says which shard this is; supported: {}. Write K/N instead",
            known.join(", ")
        ))
    }

    /// Returns this shard's part of `seeds`.
    ///
    /// # Errors
    /// Fails if the seeds are not a bounded range, or if there are fewer seeds than shards.
    pub fn part(self, seeds: &Seeds) -> Result<Seeds, String> {
        let Seeds::Range { first, count } = *seeds else {
            return Err("--shard splits a range of seeds: give one with --seeds A..B".to_owned());
        };
        // This count stands for a sweep that only time limits.
        if count == u64::MAX {
            return Err("--shard needs to know where the seeds end: give them with --seeds A..B".to_owned());
        }
        if count < self.of {
            return Err(format!("{count} seeds cannot be split among {} shards", self.of));
        }
        let from = self.seeds_in_first(self.number - 1, count);
        let to = self.seeds_in_first(self.number, count);
        Ok(Seeds::Range {
            first: first.wrapping_add(from),
            count: to - from,
        })
    }

    /// Returns how many of `count` seeds the first `shards` shards have together. Three shards divide 10 seeds at 3 and
    /// 6.
    fn seeds_in_first(self, shards: u64, count: u64) -> u64 {
        (u128::from(count) * u128::from(shards) / u128::from(self.of)) as u64
    }
}

/// Returns the position of task `index` in a Slurm array of `count` tasks, counted from 1, or `None` if the index lies
/// before the array's first.
///
/// # Errors
/// Fails if the array looks like a selection from a larger one, whose size Slurm does not tell.
fn number_slurm_task(index: u64, count: u64, variable: impl Fn(&str) -> Option<u64>) -> Result<Option<u64>, String> {
    let first = variable("SLURM_ARRAY_TASK_MIN").unwrap_or(0);
    let step = variable("SLURM_ARRAY_TASK_STEP").unwrap_or(1).max(1);
    let last = first.saturating_add(count.saturating_sub(1).saturating_mul(step));
    // Evenly spaced tasks would end at `last`. Those of `--array=1,2,7` do not.
    let has_holes = variable("SLURM_ARRAY_TASK_MAX").is_some_and(|max| max != last);
    // `--array=5` is how one task is run again. As shard 1 of 1, it would sweep the seeds of all the others.
    let is_lone = count == 1 && index > 1;
    if has_holes || is_lone {
        return Err(format!(
            "Slurm's array has only some tasks of a range, so it does not say which shard task {index} is. Write K/N \
             instead: with --array=1-N, that is --shard $SLURM_ARRAY_TASK_ID/N"
        ));
    }
    Ok(index.checked_sub(first).and_then(|index| (index / step).checked_add(1)))
}

#[expect(
    clippy::disallowed_methods,
    reason = "the choice of shard does not affect any run, and clap reads only the variables declared to it"
)]
fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

/// The duration of the sample used to size the shards.
const SAMPLE: Duration = Duration::from_secs(3);

/// Returns how many shards the sweep that `header` defines needs, for each to take `time` on one thread. It times the
/// first seeds on this machine, and extrapolates.
///
/// # Errors
/// Fails if runs are isolated and the path of the current executable is unknown.
pub fn count_shards(subjects: &[Subject], header: &Header, time: Duration) -> Result<u64, LoadError> {
    let scenarios: Vec<Scenario> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let isolation = header.isolation()?;
    let plan = Sweep {
        scenarios: &scenarios,
        seeds: header.seeds.clone(),
        bug: subjects.iter().find_map(|subject| subject.bug),
        jobs: 1,
        time: Some(SAMPLE),
        // No limit on failures, and no second runs to verify determinism.
        max_fail: 0,
        verify_every: 0,
        isolation: isolation.as_ref(),
    };
    let report = sweep(&plan, &AtomicBool::new(false), &mut ());
    let sample_runs: u64 = report.scenarios.iter().map(|tally| tally.runs).sum();
    let sample_ms = report.cpu.unwrap_or(report.wall).as_millis();
    let total_runs = u128::from(header.seeds.count()) * scenarios.len() as u128;
    let total_ms = total_runs * sample_ms / u128::from(sample_runs.max(1));
    Ok(u64::try_from(total_ms.div_ceil(time.as_millis().max(1))).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_shard_is_counted_from_one() {
        assert_eq!(Shard::parse("2/8"), Ok(Shard { number: 2, of: 8 }));
        for wrong in ["0/8", "9/8", "2", "2/", "/8", "-1/8", "a/b", ""] {
            assert!(Shard::parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn schedulers_number_their_jobs_in_their_own_ways() {
        let among = |variables: &[(&str, u64)]| {
            Shard::scheduled(|name| {
                variables
                    .iter()
                    .find(|(known, _)| *known == name)
                    .map(|(_, value)| *value)
            })
        };
        let slurm = [
            ("SLURM_ARRAY_TASK_ID", 14),
            ("SLURM_ARRAY_TASK_COUNT", 4),
            ("SLURM_ARRAY_TASK_MIN", 10),
            ("SLURM_ARRAY_TASK_STEP", 2),
        ];
        assert_eq!(among(&slurm), Ok(Shard { number: 3, of: 4 }));
        let array = |[id, count, min, max]: [u64; 4]| {
            among(&[
                ("SLURM_ARRAY_TASK_ID", id),
                ("SLURM_ARRAY_TASK_COUNT", count),
                ("SLURM_ARRAY_TASK_MIN", min),
                ("SLURM_ARRAY_TASK_MAX", max),
            ])
        };
        assert_eq!(array([1, 1, 1, 1]), Ok(Shard { number: 1, of: 1 }));
        assert_eq!(array([5, 8, 0, 7]), Ok(Shard { number: 6, of: 8 }));
        // `--array=5`, and the first task of `--array=1,2,7`.
        for selection in [[5, 1, 5, 5], [1, 3, 1, 7]] {
            assert!(array(selection).unwrap_err().contains("$SLURM_ARRAY_TASK_ID/N"));
        }
        let gitlab = [("CI_NODE_INDEX", 1), ("CI_NODE_TOTAL", 5)];
        assert_eq!(among(&gitlab), Ok(Shard { number: 1, of: 5 }));
        let kubernetes = [("JOB_COMPLETION_INDEX", 0), ("SQUALL_SHARDS", 3)];
        assert_eq!(among(&kubernetes), Ok(Shard { number: 1, of: 3 }));
        assert!(
            among(&[("CI_NODE_INDEX", 6), ("CI_NODE_TOTAL", 5)])
                .unwrap_err()
                .contains("GitLab")
        );
        assert!(among(&[]).unwrap_err().contains("no scheduler"));
    }

    proptest! {
        #[test]
        fn the_shards_have_every_seed_once_and_are_alike_in_size(first: u64, count in 1_u64..10_000, of in 1_u64..100) {
            prop_assume!(count >= of);
            let all = Seeds::Range { first, count };
            let mut next = first;
            for number in 1..=of {
                let Seeds::Range { first, count: of_part } = Shard { number, of }.part(&all).unwrap() else { unreachable!() };
                prop_assert_eq!(first, next);
                prop_assert!((count / of..=count.div_ceil(of)).contains(&of_part));
                next = next.wrapping_add(of_part);
            }
            prop_assert_eq!(next, first.wrapping_add(count));
        }
    }
}
