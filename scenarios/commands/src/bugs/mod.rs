//! `squall bugs`: the planted bugs, and how long it takes to find each.
//!
//! `run` measures each bug, and `compare` compares whole measurements across strategies or ablations.

mod compare;
mod measuring;
mod run;

use crate::bugs::compare::{AblateArgs, CompareArgs};
use crate::bugs::run::BugsRunArgs;
use crate::error::Done;
use crate::shared::publish::publish_bug_list;
use crate::terminal::options::Global;
use clap::{Args, Subcommand};

const EXAMPLES: &str = "\
Examples:
  squall bugs list                                 the planted bugs, and why others are not planted
  squall bugs run                                  every bug, 120 s of CPU time per trial
  squall bugs run E7 R1 --budget 10s --ranges 5    two bugs
  squall bugs run --format markdown --svg all.svg  a table for a README, and a chart
  squall bugs run --list canaries.txt --must-find  fails if one of these is not found
  squall bugs run --out trials.jsonl               records each trial as it ends
  squall bugs run --resume trials.jsonl            resumes after a kill or an interruption
  squall bugs compare                              the strategies of `squall explore`, side by side
  squall bugs compare --ladder --budget 300s       the same on deep bugs
  squall bugs ablate                               what is found without crashes, without disk faults, …";

/// Arguments of `squall bugs`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct BugsArgs {
    #[command(subcommand)]
    action: BugsCommand,
}

#[derive(Debug, Subcommand)]
enum BugsCommand {
    /// List the planted bugs, and explain why others are not planted
    List,
    /// Sweep each bug until it is found or its budget runs out
    Run(BugsRunArgs),
    /// Compare the strategies of `squall explore` at equal CPU time
    Compare(CompareArgs),
    /// Measure detection with one part of the harness disabled at a time
    Ablate(AblateArgs),
}

/// Runs `squall bugs`.
pub(crate) fn bugs(args: &BugsArgs, global: &Global) -> Done {
    match &args.action {
        BugsCommand::List => publish_bug_list(global),
        BugsCommand::Run(args) => run::run(args, global),
        BugsCommand::Compare(args) => compare::compare(args, global),
        BugsCommand::Ablate(args) => compare::ablate(args, global),
    }
}
