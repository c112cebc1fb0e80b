//! `mutants`: automatic mutants of the core and of what the service keeps, judged by the harness.
//!
//! Unlike the planted bugs, nobody chose them. They are compiled into one binary, each behind a switch, so that
//! thousands need one build. Each is tried by sweeps of all scenarios; what survives shows a property that nobody asks
//! for, a limit that no scenario reaches, or code that nobody needs.

mod edits;
mod places;
mod report;
mod tree;
mod trials;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use clap::Parser;

/// Mutates the core and what the service keeps, and has the harness judge each mutant
#[derive(Parser, Debug)]
struct Arguments {
    /// The folder for the mutated workspace, its build, and trials.jsonl, from which an interrupted run goes on
    #[arg(long, default_value = "target/mutants")]
    out: PathBuf,
    /// Seeds of every scenario that each mutant must outlive
    #[arg(long, default_value_t = 10)]
    seeds: u64,
    /// How many are tried at once; as many as there are processors if not given
    #[arg(long)]
    jobs: Option<usize>,
    /// Try only every N-th mutant, from the K-th on
    #[arg(long, value_name = "K/N", value_parser = part)]
    part: Option<(usize, usize)>,
    /// Try no mutant: write the report of what has been tried
    #[arg(long)]
    report: bool,
}

fn part(text: &str) -> Result<(usize, usize), String> {
    let numbers = text
        .split_once('/')
        .and_then(|(k, n)| Some((k.parse().ok()?, n.parse().ok()?)));
    numbers
        .filter(|(k, n)| (1..=*n).contains(k))
        .ok_or_else(|| "write K/N, with K from 1 to N".to_owned())
}

fn main() -> Result<()> {
    let arguments = Arguments::parse();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize()?;
    std::fs::create_dir_all(&arguments.out).with_context(|| arguments.out.display().to_string())?;
    let folder = arguments.out.canonicalize()?;
    if !arguments.report {
        let mut tree = tree::Tree::new(&root, &folder.join("tree"))?;
        let binary = tree.build()?;
        let (first, step) = arguments.part.unwrap_or((1, 1));
        let mutants: Vec<tree::Mutant> = tree.mutants().into_iter().skip(first - 1).step_by(step).collect();
        let plan = trials::Plan {
            binary,
            folder: folder.clone(),
            seeds: arguments.seeds,
            jobs: match arguments.jobs {
                Some(jobs) => jobs,
                None => std::thread::available_parallelism()?.get(),
            },
        };
        plan.tried(&mutants)?;
    }
    let trials = trials::trials(&folder.join("trials.jsonl"))?;
    print!("{}", report::of(&trials, &report::reasons()?));
    Ok(())
}
