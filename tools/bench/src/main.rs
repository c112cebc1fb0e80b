//! The benchmark behind `make bench` and `make instructions`. `tools/bench/README.md` has its results.

#![expect(clippy::float_arithmetic, reason = "a benchmark computes rates")]

mod bare;
mod instructions;
mod ping;
mod turns;
mod workloads;

use clap::Parser;
use std::process::ExitCode;
use workloads::Workload;

type Outcome<T> = Result<T, Box<dyn std::error::Error>>;

/// Measures Squall's throughput on one thread
#[derive(Debug, Parser)]
enum Command {
    /// Print rates per CPU-second, and ratios to other programs
    Time(turns::Args),
    /// Count instructions and compare them with a baseline
    Instructions(instructions::Args),
    /// Run one workload once and print the measurement as JSON
    Once {
        workload: Workload,
        /// The amount of work
        #[arg(value_parser = scale())]
        scale: u64,
    },
}

fn scale() -> clap::builder::RangedU64ValueParser {
    clap::value_parser!(u64).range(1..=100_000)
}

fn run(command: Command) -> Outcome<()> {
    match command {
        Command::Time(args) => turns::print(&args)?,
        Command::Instructions(args) => instructions::check(&args)?,
        Command::Once { workload, scale } => println!("{}", serde_json::to_string(&workload.run(scale))?),
    }
    Ok(())
}

fn main() -> ExitCode {
    let Err(error) = run(Command::parse()) else {
        return ExitCode::SUCCESS;
    };
    eprintln!("error: {error}");
    ExitCode::FAILURE
}
