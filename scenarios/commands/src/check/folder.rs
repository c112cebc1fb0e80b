//! Finds the histories in a directory, and the one whose verdict stands for them all.
//!
//! `squall check` may be given a directory. Among subdirectories, it follows the symlink `latest`, or takes the last
//! that is named by a date. It checks all others, such as Jepsen's `independent/KEY`, and reports on the first that
//! fails.

use crate::check::args::CheckArgs;
use crate::check::attempt::Session;
use crate::error::CliError;
use checker::history::Note;
use checker::internal::recorded::test_directory::{self, FoundHistory, HISTORIES};
use squall_report::check::Conclusion;
use std::path::Path;

/// What a directory with several histories has shown, beyond the one that is reported.
pub(super) struct Others {
    pub(super) note: Note,
    /// Whether the same options state the guesses about each of them.
    pub(super) share_command: bool,
}

/// The verdicts, from the one that says least about the whole directory.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Passes,
    Inconclusive,
    Refused,
    Fails,
}

/// If `args` name a directory, gives them the test in it to report on: the first that fails, or else the first
/// without a pass.
pub(super) fn choose_test(session: &Session<'_>, args: &mut CheckArgs) -> Result<Option<Others>, CliError> {
    let mut tests = match &args.paths[..] {
        [path] if path != "-" && Path::new(path).is_dir() => find_tests(Path::new(path))?,
        _ => return Ok(None),
    };
    if tests.len() == 1 {
        args.test = tests.pop();
        return Ok(None);
    }
    let mut ranks = Vec::new();
    let mut commands = Vec::new();
    for test in &tests {
        args.test = Some(test.clone());
        let rank = session.attempt(args, |decided| {
            commands.push(decided.question.args.stating(&decided.notes).command_line());
            match decided.conclusion {
                Conclusion::Holds => Rank::Passes,
                Conclusion::Unknown(_) => Rank::Inconclusive,
                Conclusion::Fails => Rank::Fails,
            }
        });
        ranks.push(rank.unwrap_or(Rank::Refused));
    }
    let worst = ranks.iter().max().expect("there are several");
    let chosen = tests.swap_remove(ranks.iter().position(|rank| rank == worst).expect("it is one of them"));
    let passes = ranks.iter().filter(|rank| **rank == Rank::Passes).count();
    let text = format!(
        "{passes} of its {} histories pass; this report is on the one in {}",
        ranks.len(),
        chosen.folder.display()
    );
    args.test = Some(chosen);
    Ok(Some(Others {
        note: Note::new("directory", text),
        share_command: commands.len() == ranks.len() && commands.iter().all(|command| *command == commands[0]),
    }))
}

fn find_tests(folder: &Path) -> Result<Vec<FoundHistory>, CliError> {
    let tests = test_directory::find_histories(folder);
    let lacking = tests.iter().find(|test| test.files.is_empty());
    let what = match lacking {
        None if !tests.is_empty() => return Ok(tests),
        Some(FoundHistory { empty, .. }) if !empty.is_empty() => {
            format!("{} is empty; check that the test ran to its end", empty[0].display())
        }
        _ => format!(
            "neither {} nor client-*/operations.json is in it, or in its latest subdirectory; name the file or files",
            HISTORIES.join(", ")
        ),
    };
    let folder = lacking.map_or(folder, |test| &test.folder).display();
    Err(CliError::Usage(format!(
        "{folder}: this directory holds no history: {what}"
    )))
}
