//! Finds and reads the history of `squall check`: files, standard input, or the directory of a test.

use crate::check::args::{self, CheckArgs, KeysIn, OrderBy};
use crate::check::inputs::Inputs;
use crate::error::CliError;
use checker::history::{Format, History, Note};
use checker::internal::kafka;
use checker::internal::recorded::test_directory::FoundHistory;
use checker_readings::{mapping, names};
use squall_report::check::TestDirectory;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// A history and where it came from.
pub(super) struct Source {
    pub(super) history: History,
    pub(super) format: Format,
    pub(super) store: Option<TestDirectory>,
    /// What was guessed or not read.
    pub(super) notes: Vec<Note>,
}

/// Reads the history. `args` gets the options that the detection proposes, and the level of a test directory.
pub(super) fn read(args: &mut CheckArgs, inputs: &Inputs<'_>) -> Result<Source, CliError> {
    let paths: Vec<PathBuf> = args.paths.iter().map(PathBuf::from).collect();
    let mut seen = BTreeSet::new();
    if let Some(twice) = paths
        .iter()
        .find(|path| !seen.insert(path.canonicalize().unwrap_or_else(|_| path.into())))
    {
        return Err(CliError::Usage(format!(
            "{} is named twice; name each file of the history once",
            twice.display()
        )));
    }
    let source = match args.test.clone() {
        Some(found) => read_test(found, args, inputs)?,
        None => read_files(&paths, args, inputs)?,
    };
    for (option, is_given) in [
        ("--keys", args.keys != KeysIn::Auto),
        ("--order", args.order != OrderBy::Auto),
    ] {
        if is_given && source.format.has_operations() {
            return Err(CliError::Usage(format!(
                "{}: {option} is for files of events, but this has whole operations, as JSON Lines does, each with its \
                 key and times; leave it out",
                args.name()
            )));
        }
    }
    Ok(source)
}

fn read_files(paths: &[PathBuf], args: &mut CheckArgs, inputs: &Inputs<'_>) -> Result<Source, CliError> {
    let given = args.clone();
    let source = import(paths, args, inputs, true);
    // Options that only repeat Porcupine's format leave the file to its importer. If that knows too little of the
    // file, they describe it as any other driver's.
    let may_describe = !given.no_guess || !given.field.is_empty();
    if source.is_err() && args.unused.has_repetitions && may_describe && inputs.can_repeat() {
        *args = given;
        return import(paths, args, inputs, false);
    }
    source
}

fn import(
    paths: &[PathBuf],
    args: &mut CheckArgs,
    inputs: &Inputs<'_>,
    drops_repetitions: bool,
) -> Result<Source, CliError> {
    args.unused = names::Unused::default();
    inputs.read(paths, |files| {
        args.exact_names = names::list_exact_names(files, &args.read_options())?;
        let mut options = args.read_options();
        args.unused = names::drop_unused(files, &mut options, drops_repetitions)?;
        args.field.clone_from(&options.fields);
        args.op.clone_from(&options.operations);
        let mut notes = args.unused.notes.clone();
        if !args.no_guess {
            notes.extend(names::propose(files, &mut options)?);
            args.adopt(options);
        }
        // The importer sees only the arguments, so the command that is printed reads the file in the same way.
        let (history, format) = mapping::import(files, &args.read_options())?;
        notes.extend_from_slice(&history.import().notes);
        Ok(Source {
            history,
            format,
            store: None,
            notes,
        })
    })
}

fn read_test(found: FoundHistory, args: &mut CheckArgs, inputs: &Inputs<'_>) -> Result<Source, CliError> {
    let mut notes = Vec::new();
    if let Some(empty) = found.empty.first() {
        notes.push(Note::new("skipped", format!("{}, which is empty", empty.display())));
    }
    notes.extend(follow_workload(args, &found)?);
    let other = found.others.first().cloned();
    let mut test = TestDirectory::from(found);
    let name = test.name.as_deref().map(squall_base::plain::line);
    let name = name.map_or_else(String::new, |name| format!("{name}: "));
    inputs.notice(&format!("test: {name}{}", test.shown()));
    let given = args.clone();
    let mut source = read_files(&test.files, args, inputs)?;
    // Maelstrom leaves the results of its final polls out of history.edn.
    if let Some(other) = other.filter(|_| kafka::lacks_results(&source.history)) {
        let text = format!(
            "{}, which lacks the results of some polls; {} is read instead",
            test.shown(),
            other.display()
        );
        notes.push(Note::new("skipped", text));
        drop(source);
        test.files = vec![other];
        *args = given;
        source = read_files(&test.files, args, inputs)?;
    }
    source.notes.splice(..0, notes);
    source.store = Some(test);
    Ok(source)
}

/// Takes the level that the test asks for, unless the user has chosen one.
fn follow_workload(args: &mut CheckArgs, test: &FoundHistory) -> Result<Option<Note>, CliError> {
    if test.name.as_deref() == Some("lin-kv") && args.model == args::AUTO {
        // Maelstrom's keys start absent.
        args.initial.get_or_insert(args::Initial::Empty);
    }
    if test.levels.is_empty() || args.given.consistency || args.verify.is_some() {
        return Ok(None);
    }
    let name = squall_base::plain::line(&test.levels.join(" and ")).into_owned();
    args.consistency = args::consistency(&name).map_err(|expected| {
        CliError::Usage(format!(
            "{}: this test asks for {name}; give `--consistency`: {expected}",
            args.name()
        ))
    })?;
    Ok(Some(Note::new(
        "consistency",
        format!("{name}, as the test's workload has it (`--consistency` overrides)"),
    )))
}
