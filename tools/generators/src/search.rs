//! The command `alarms`: runs a range of generated files, and prints each finding and the counts.

use squall_base::clock::Stopwatch;
use squall_generators::alarms::{Counts, list_generators};
use std::process::ExitCode;

#[derive(clap::Args)]
pub struct Arguments {
    /// Number of files
    #[arg(default_value_t = 1_000)]
    files: u64,
    /// The number of the first file
    #[arg(long, default_value_t = 0)]
    first: u64,
    /// Seeds for each file
    #[arg(long, default_value_t = 10)]
    seeds: u64,
    /// Begin no further file after this many seconds
    #[arg(long)]
    seconds: Option<u64>,
    /// Print the files instead of running them
    #[arg(long)]
    print: bool,
}

/// Runs the files. Exits with 1 if there is a finding.
pub fn search(arguments: &Arguments) -> ExitCode {
    let (generators, watch) = (list_generators(), Stopwatch::start());
    let mut counts = Counts::default();
    let has_time = |_: &u64| {
        arguments
            .seconds
            .is_none_or(|seconds| watch.elapsed().as_secs() < seconds)
    };
    for number in (arguments.first..).take(arguments.files as usize).take_while(has_time) {
        let file = generators[number as usize % generators.len()].generate(number);
        if arguments.print {
            print!("{}", file.text);
            continue;
        }
        let known = counts.findings.len();
        counts.add_file(&file, arguments.seeds);
        counts.findings[known..]
            .iter()
            .for_each(|finding| println!("{finding}"));
    }
    if !arguments.print {
        println!("{counts}");
    }
    ExitCode::from(u8::from(!counts.findings.is_empty()))
}
