//! Times programs in turns, so that a machine's changing load affects all of them alike.

use crate::Outcome;
use crate::workloads::{Sample, Workload};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Options of `squall-bench time`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The workloads [default: all]
    workloads: Vec<Workload>,
    /// A program to compare with: the peer, or this benchmark from another commit
    #[arg(long, value_name = "PROGRAM")]
    against: Vec<PathBuf>,
    /// How often each program runs each workload
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..))]
    turns: u32,
    /// The amount of work per turn
    #[arg(long, default_value_t = 20, value_parser = crate::scale())]
    scale: u64,
}

/// Prints a Markdown table of median rates, and of the median ratio to each other program within a turn.
pub fn print(args: &Args) -> Outcome<()> {
    let programs = [&[std::env::current_exe()?], &args.against[..]].concat();
    let heading = |program: &PathBuf| format!(" {} | ratio |", program.file_name().unwrap_or_default().display());
    println!(
        "| workload  | per CPU-second    | this build |{}",
        args.against.iter().map(heading).collect::<String>()
    );
    println!(
        "|-----------|-------------------|-----------:|{}",
        "--:|--:|".repeat(args.against.len())
    );
    let all = <Workload as clap::ValueEnum>::value_variants();
    for workload in if args.workloads.is_empty() {
        all
    } else {
        &args.workloads
    } {
        let turn = |_| {
            programs
                .iter()
                .map(|program| sample(program, *workload, args.scale))
                .collect()
        };
        let turns: Vec<Vec<Sample>> = (0..args.turns).map(turn).collect::<Outcome<_>>()?;
        for unit in turns[0][0].counts.keys() {
            println!("| {:<9} | {unit:<17} |{}", workload.name(), cells(&turns, unit));
        }
    }
    Ok(())
}

fn sample(program: &Path, workload: Workload, scale: u64) -> Outcome<Sample> {
    let (name, shown) = (workload.name(), program.display());
    let output = Command::new(program)
        .args(["once", &name, &scale.to_string()])
        .stderr(Stdio::inherit())
        .output();
    let output = output.map_err(|error| format!("cannot run {shown}: {error}"))?;
    let sample = serde_json::from_slice(&output.stdout);
    Ok(sample.map_err(|error| format!("`{shown} once {name} {scale}` printed no measurement: {error}"))?)
}

/// Returns one row's cells. They are empty for a program that does not count `unit`.
fn cells(turns: &[Vec<Sample>], unit: &str) -> String {
    let rate = |sample: &Sample| Some(*sample.counts.get(unit)? as f64 * 1e9 / sample.cpu_ns as f64);
    let cell = |program: usize| {
        let own = median(turns.iter().filter_map(|turn| rate(&turn[program])));
        let ratio = median(
            turns
                .iter()
                .filter_map(|turn| Some(rate(&turn[0])? / rate(&turn[program])?)),
        );
        match own.zip(ratio) {
            Some((rate, _)) if program == 0 => format!(" {rate:>10.0} |"),
            Some((rate, ratio)) => format!(" {rate:>10.0} | {ratio:>5.2} |"),
            None => format!(" {:10} | {:5} |", "", ""),
        }
    };
    (0..turns[0].len()).map(cell).collect()
}

fn median(values: impl Iterator<Item = f64>) -> Option<f64> {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    let lower = values.len().checked_sub(1)? / 2;
    Some(values[lower].midpoint(values[values.len() / 2]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratios_are_taken_within_a_turn() {
        let sample = |unit: &str, count| Sample {
            cpu_ns: 1_000_000_000,
            counts: [(unit.to_owned(), count)].into(),
        };
        let turn = |(own, other)| vec![sample("runs", own), sample("runs", other), sample("events", 1)];
        let turns = [(20, 10), (40, 40), (60, 30)].map(turn);
        assert_eq!(cells(&turns, "runs").replace(' ', ""), "40|30|2.00|||");
    }
}
