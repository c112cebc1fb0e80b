//! `squall-generators`: one subcommand for each generated file or table. Each prints to standard output.

mod risk;
mod search;
mod shares;

use clap::Parser;
use squall_generators::{digests, faults};
use std::process::ExitCode;

/// Print a generated file of the project, or the table of a measurement
#[derive(Parser)]
enum Generator {
    /// Print squall/tests/digests.txt
    Digests,
    /// Print docs/reference/faults.md
    Faults,
    /// Look for alarms without a bug in generated scenario files
    Alarms(search::Arguments),
    /// Compare the forecasts of campaigns with what further runs find
    Risk(risk::Arguments),
    /// Print the shares of a sweep that is given only a time
    Shares(shares::Arguments),
}

fn main() -> ExitCode {
    match Generator::parse() {
        Generator::Digests => print!("{}", digests::lines()),
        Generator::Faults => print!("{}", faults::file()),
        Generator::Alarms(arguments) => return search::search(&arguments),
        Generator::Risk(arguments) => risk::print_table(&arguments),
        Generator::Shares(arguments) => shares::print_table(&arguments),
    }
    ExitCode::SUCCESS
}
