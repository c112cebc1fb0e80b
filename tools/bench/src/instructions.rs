//! Counts instructions with Valgrind. Unlike time, the count does not depend on a machine's load, so CI can hold it to
//! a baseline.

use crate::Outcome;
use crate::workloads::Workload;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;

/// CI counts in the build that its tests use, where only raft-kv's runs are optimised.
const WORKLOADS: [Workload; 4] = [Workload::Storm, Workload::Full, Workload::Swarm, Workload::Replay];
/// How far a count may exceed its baseline. C libraries and processor features differ a little between machines.
const TOLERANCE_PERCENT: u64 = 3;

/// Options of `squall-bench instructions`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The JSON file with the counts to compare with
    baseline: PathBuf,
    /// Write the counts to the file instead
    #[arg(long)]
    update: bool,
}

#[derive(Debug, Serialize, Deserialize)]
struct Counts {
    /// The compiler and the architecture. Counts are only comparable if these are equal.
    toolchain: String,
    instructions: BTreeMap<String, u64>,
}

/// Prints the counts, and fails if one exceeds its baseline.
pub fn check(args: &Args) -> Outcome<()> {
    let file = args.baseline.display();
    if args.update {
        let text = serde_json::to_string_pretty(&Counts::measure()?)? + "\n";
        return Ok(std::fs::write(&args.baseline, text).map_err(|error| format!("cannot write {file}: {error}"))?);
    }
    let read = || -> Outcome<Counts> { Ok(serde_json::from_slice(&std::fs::read(&args.baseline)?)?) };
    let baseline = read().map_err(|error| format!("cannot read {file}: {error}; --update writes it"))?;
    let counts = Counts::measure()?;
    for (name, count) in &counts.instructions {
        let before = baseline
            .instructions
            .get(name)
            .map_or("none".to_owned(), u64::to_string);
        println!("{name:<10} {count:>12} instructions, baseline {before:>12}");
    }
    if counts.toolchain != baseline.toolchain {
        println!(
            "not compared: the baseline is of {}, and this is {}",
            baseline.toolchain, counts.toolchain
        );
        return Ok(());
    }
    let grown = counts.above(&baseline).join(", ");
    if grown.is_empty() {
        return Ok(());
    }
    Err(format!("not within {TOLERANCE_PERCENT} % of the baseline: {grown}; if that is intended, run `make instructions UPDATE=1`").into())
}

impl Counts {
    fn measure() -> Outcome<Self> {
        let rustc = Command::new("rustc")
            .arg("--version")
            .output()
            .map_err(|error| format!("cannot run rustc: {error}"))?;
        // The difference between two scales leaves out the program's start and the workload's preparation.
        let count = |workload: &Workload| Ok((workload.name(), count(*workload, 2)? - count(*workload, 1)?));
        Ok(Self {
            toolchain: format!(
                "{} on {}",
                String::from_utf8_lossy(&rustc.stdout).trim(),
                std::env::consts::ARCH
            ),
            instructions: WORKLOADS.iter().map(count).collect::<Outcome<_>>()?,
        })
    }

    /// Returns the workloads that exceed `baseline` or are missing from it.
    fn above(&self, baseline: &Self) -> Vec<&str> {
        let limit = |name| {
            baseline
                .instructions
                .get(name)
                .map_or(0, |count| count / 100 * (100 + TOLERANCE_PERCENT))
        };
        let above = self.instructions.iter().filter(|(name, count)| **count > limit(*name));
        above.map(|(name, _)| name.as_str()).collect()
    }
}

fn count(workload: Workload, scale: u64) -> Outcome<u64> {
    let output = Command::new("valgrind")
        .args(["--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=/dev/null"])
        .arg(std::env::current_exe()?)
        .args(["once", &workload.name(), &scale.to_string()])
        .output()
        .map_err(|error| format!("cannot run valgrind: {error}; install Debian's valgrind"))?;
    let report = String::from_utf8_lossy(&output.stderr);
    let count = report
        .lines()
        .find_map(|line| line.split_once(" refs:")?.1.trim().replace(',', "").parse().ok());
    Ok(count
        .filter(|_| output.status.success())
        .ok_or_else(|| format!("valgrind gave no count:\n{report}"))?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn growth_beyond_the_tolerance_and_a_missing_baseline_are_named() {
        let counts = |counts: &[(&str, u64)]| Counts {
            toolchain: String::new(),
            instructions: counts.iter().map(|&(name, count)| (name.to_owned(), count)).collect(),
        };
        let baseline = counts(&[("a", 1_000), ("b", 1_000), ("c", 1_000)]);
        assert_eq!(
            counts(&[("a", 500), ("b", 1_030), ("c", 1_031), ("d", 1)]).above(&baseline),
            ["c", "d"]
        );
    }
}
