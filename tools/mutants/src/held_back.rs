//! The held-back half of the mutants, whose score says how the harness does on bugs that nobody has tuned it for.
//!
//! That holds only while nobody knows which of them survive. So their trials stay in memory, and nothing but counts
//! leaves this module: they are in no report, journal or list of remembered kills.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Result;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::journal;
use crate::protocol::View;
use crate::tree::Mutant;

/// The number of blocks in which the half is tested. An interrupted pass repeats only the block that was under way.
const BLOCKS: u64 = 8;

/// Returns whether the mutant of this name is held back: the highest bit of the name's XXH3-64 (seed 0) is set.
///
/// A name is the function and the change, without a line number, so a mutant stays in its half as other code changes.
/// Changing this rule would put mutants that were read into the held-back half.
pub fn is_held_back(name: &str) -> bool {
    xxh3_64(name.as_bytes()) >> 63 == 1
}

/// How many mutants there are, and how many of them each view kills.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Score {
    pub mutants: usize,
    pub killed: BTreeMap<View, usize>,
}

/// A line of the journal.
#[derive(Serialize, Deserialize)]
struct Finished {
    /// The options that a score depends on.
    options: String,
    block: u64,
    score: Score,
}

/// Adds up what `test` scores on each block of `mutants`. The journal at `path` supplies the blocks that were finished
/// with the same `options`.
///
/// # Errors
/// Fails if `test` does, or the journal cannot be read or written.
pub fn score(
    mutants: &[Mutant],
    path: &Path,
    options: &str,
    mut test: impl FnMut(&[Mutant]) -> Result<Score>,
) -> Result<Score> {
    let finished: Vec<Finished> = journal::read(path)?;
    let mut total = Score::default();
    for block in 0..BLOCKS {
        let known = finished
            .iter()
            .find(|known| known.block == block && known.options == options);
        let score = match known {
            Some(known) => known.score.clone(),
            None => {
                eprintln!("held-back half: block {} of {BLOCKS}", block + 1);
                // The low bits of the hash choose the parts of `--part`.
                let is_in_block = |mutant: &&Mutant| (xxh3_64(mutant.name.as_bytes()) >> 32) % BLOCKS == block;
                let score = test(&Vec::from_iter(mutants.iter().filter(is_in_block).cloned()))?;
                let options = options.to_owned();
                let finished = Finished { options, block, score };
                journal::append(path, &finished)?;
                finished.score
            }
        };
        total.mutants += score.mutants;
        for (view, killed) in score.killed {
            *total.killed.entry(view).or_default() += killed;
        }
    }
    Ok(total)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::survivors::Survivors;

    fn mutant(number: usize) -> Mutant {
        Mutant {
            number,
            place: number,
            file: "a.rs".to_owned(),
            line: 1,
            name: format!("`secret`: change {number}"),
        }
    }

    #[test]
    fn the_halves_are_fixed() {
        let held: Vec<usize> = (0..16).filter(|number| is_held_back(&mutant(*number).name)).collect();
        assert_eq!(held, [0, 2, 3, 5, 10, 12]);
    }

    #[test]
    fn the_files_of_the_repository_know_only_the_open_half() {
        let survivors = Survivors::read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("survivors.toml")).unwrap();
        let names = survivors.reasons.iter().flat_map(|reason| &reason.mutants);
        assert_eq!(names.filter(|name| is_held_back(name)).count(), 0);
        // A line begins with the highest digits of the same hash.
        let kills = include_str!("../kills.tsv").lines().skip(1);
        assert_eq!(kills.filter(|line| *line >= "8").count(), 0);
    }

    #[test]
    fn a_pass_resumes_from_a_journal_that_names_no_mutant() {
        let path = std::env::temp_dir().join(format!("mutants-held-back-{}.jsonl", std::process::id()));
        let mutants: Vec<Mutant> = (0..100).map(mutant).collect();
        let kill_even = |block: &[Mutant]| Score {
            mutants: block.len(),
            killed: [(
                View::Generic,
                block.iter().filter(|mutant| mutant.number % 2 == 0).count(),
            )]
            .into(),
        };
        let mut blocks = 0;
        let mut run = |options, limit| {
            score(&mutants, &path, options, |block| {
                anyhow::ensure!(blocks < limit, "interrupted");
                blocks += 1;
                Ok(kill_even(block))
            })
        };
        run("a", 3).unwrap_err();
        assert_eq!(run("a", BLOCKS).unwrap(), kill_even(&mutants));
        run("other options", BLOCKS).unwrap_err();
        assert!(!std::fs::read_to_string(&path).unwrap().contains("secret"));
        std::fs::remove_file(path).unwrap();
    }
}
