//! `mutants`: mutation testing of the core and the service's storage, with the harness as the test suite.
//!
//! Unlike planted bugs, mutants are not hand-picked. All are compiled into one binary behind runtime switches, so
//! thousands need only one build. Each is tested by sweeping all scenarios. A survivor points to an unchecked property,
//! a limit that no scenario reaches, or unnecessary code.

mod edits;
mod places;
mod report;
mod tree;
mod trials;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use clap::Parser;

/// Mutate the core and the service's storage, and test each mutant with the harness
#[derive(Parser, Debug)]
struct Arguments {
    /// Directory for the mutated workspace, its build, and trials.jsonl, from which an interrupted run resumes
    #[arg(long, default_value = "target/mutants")]
    out: PathBuf,
    /// Number of seeds per scenario that a mutant must survive
    #[arg(long, default_value_t = 10)]
    seeds: u64,
    /// Number of mutants to test in parallel; defaults to the number of CPUs
    #[arg(long)]
    jobs: Option<usize>,
    /// Test only every N-th mutant, starting with the K-th
    #[arg(long, value_name = "K/N", value_parser = part)]
    part: Option<(usize, usize)>,
    /// Only write the report for the mutants tested so far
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
