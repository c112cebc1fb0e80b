//! `squall check`: checks a recorded history against a model.

mod args;
mod isolation;

pub(crate) use args::CheckArgs;

use crate::check::args::{AUTO, Consistency, HistoryTimeUnit, KeysIn};
use crate::error::{CliError, Done};
use crate::terminal::options::Global;
use crate::terminal::output::{self, layout, notice};
use crate::terminal::progress;
use checker::consistency::{SequentialVerdict, check_sequential_history, with_stale_reads};
use checker::history::{Clock, Format, History, HistoryError, Keys};
use checker::linearizability::{
    CheckError, Guide, Options, Report, Spent, Verdict, check_history, check_history_guided, has_answers, page,
    picture, verify_history,
};
use checker::models;
use checker::recorded::balances;
use checker::recorded::test_directory::{self, HISTORIES};
use squall_base::clock::Stopwatch;
use squall_base::text::plural;
use squall_base::text::style::{BAD, GOOD};
use squall_base::{TOOL, exit, notices};
use squall_engine::verdict::FailureKind;
use squall_report::check::document::{CheckResult, SequentialResult, VerifyResult};
use squall_report::check::{TestDirectory, count_operations, render_left_out, render_report};
use squall_search::error::LoadError;
use squall_search::store::draft::Draft;
use squall_search::store::{files, history};
use std::fs;
use std::io::{BufRead, BufReader, Read as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The maximum number of client names to print.
const NAMES_SHOWN_MAX: usize = 16;

/// Runs `squall check`.
pub(crate) fn check(args: &CheckArgs, global: &Global) -> Done {
    let started = Stopwatch::start();
    let limit = args.time.map(Duration::from_secs);
    let should_stop = || limit.is_some_and(|limit| started.elapsed() >= limit);
    let mut options = Options {
        initial: args.initial.clone(),
        ..Options::default()
    };
    let is_bank = |model: &str| model.starts_with("bank");
    if args.model != AUTO && !(is_bank(&args.model) && args.initial.is_none()) {
        // Validate the model before reading a potentially large file.
        check_history(&History::new(), &args.model, &options)?;
    }
    let store = Some(Path::new(&args.history))
        .filter(|path| path.is_dir())
        .map(find_directory)
        .transpose()?;
    let (mut history, format) = match &store {
        Some(store) => {
            let name = store
                .name
                .as_deref()
                .map_or_else(String::new, |name| format!("{}: ", squall_base::plain::line(name)));
            notice(global, &format_args!("test: {name}{}", store.shown()));
            read_directory(store, args.keys.into())?
        }
        None => read_file(args, global)?,
    };
    if format.has_operations() && args.keys != KeysIn::Auto {
        return Err(CliError::Usage(format!(
            "{}: --keys is for Jepsen files, but this is JSON Lines, where each line names its key; leave it out",
            args.history
        )));
    }
    // In Jepsen files, event positions serve as times.
    if format.has_operations() {
        history.set_clock(args.unit.clock(&history));
    }
    options.steps_max = args.budget(&history);
    report_interpretation(global, args, &history);
    let (model, is_guessed) = choose_model(args, &history)?;
    if is_guessed {
        notice(
            global,
            &format_args!("model {model}: guessed, the first that all operations fit (`--model` overrides)"),
        );
    }
    let has_versions = history.import().versions > 0;
    let mut checked = "the versions are not checked";
    if model == "versioned-register" {
        history = history.with_versions();
        checked = "the versions of reads are checked";
    } else if args.keep_nil_reads {
        history.keep_nil_reads();
    } else if history.import().nil_reads > 0 {
        notice(
            global,
            &"reads of nil: they match any value, as in Knossos (`--keep-nil-reads` overrides)",
        );
    }
    if has_versions {
        notice(
            global,
            &format_args!("values: with versions, [version value]; {checked}"),
        );
    }
    if is_bank(model) && options.initial.is_none() {
        options.initial = balances::at_start(&history, model);
        if let Some(initial) = &options.initial {
            notice(
                global,
                &format_args!("initial balances: {initial}, inferred from the first reads (`--initial` overrides)"),
            );
        } else if model == "bank" && balances::are_overdrawn(&history) {
            return Err(CliError::Usage(format!(
                "{}: the first read shows an account below zero, which the model bank forbids but bank-overdraft \
                 allows; choose that, or give the starting balances with --initial",
                args.history
            )));
        }
    }
    if let Some(path) = &args.verify {
        return verify(args, global, &history, model, path);
    }
    let history = match args.consistency {
        Consistency::Sequential => {
            return check_sequential(args, global, &history, model, &options, &should_stop);
        }
        Consistency::Stale(bound) => {
            let by = match (format.has_operations(), history.has_event_times()) {
                (true, _) => history.clock().time(bound),
                (false, true) => Clock::Nanoseconds.time(bound),
                (false, false) => format!("{bound} events, as these have no times of their own"),
            };
            notice(
                global,
                &format_args!("reads may be stale by {by}: their calls are treated as that much earlier"),
            );
            with_stale_reads(&history, bound)
        }
        Consistency::Isolation(level) => {
            return isolation::check_isolation(args, global, &history, model, level, &should_stop);
        }
        Consistency::Linearizable => history,
    };
    let guide = Guide {
        should_stop: Some(&should_stop),
        ..Guide::default()
    };
    let report = check_history_guided(&history, model, &options, guide)?;
    let stale = match args.consistency {
        Consistency::Stale(bound) => Some(bound),
        _ => None,
    };
    let result = CheckResult {
        model_guessed: is_guessed,
        store,
        anomalies: isolation::name_anomalies(args, &history, &report, &should_stop),
        ..CheckResult::new(&args.history, stale, &report, history.clock(), layout())
    };
    output::verdict(global, &result, result.verdict, || {
        render_report(&report, result.verdict, layout())
            + &squall_report::check::isolation::render_anomalies(&result.anomalies)
    });
    if let Some(compared) = result
        .store
        .as_ref()
        .and_then(|store: &TestDirectory| store.compared(result.exit_code))
    {
        notice(global, &compared);
    }
    write_files(args, global, &history, &report);
    Ok(result.exit_code)
}

/// Reports how the file's values and times were interpreted, where that is not obvious.
fn report_interpretation(global: &Global, args: &CheckArgs, history: &History) {
    let import = history.import();
    if import.has_keys_in_values {
        let why = if args.keys == KeysIn::Auto {
            " (reads are invoked as [key nil]; `--keys none` overrides)"
        } else {
            ""
        };
        notice(global, &format_args!("keys: in the values, [key value]{why}"));
    }
    if !import.client_names.is_empty() {
        let clients = import.client_names.iter().take(NAMES_SHOWN_MAX);
        let clients: Vec<String> = clients
            .map(|(number, name)| format!("{number} is {}", squall_base::plain::line(name)))
            .collect();
        let more = match import.client_names.len().saturating_sub(NAMES_SHOWN_MAX) {
            0 => String::new(),
            more => format!(", and {more} more"),
        };
        notice(global, &format_args!("clients: {}{more}", clients.join(", ")));
    }
    if global.verbose && import.passed_fields > 0 {
        let names: Vec<String> = import
            .passed_names
            .iter()
            .map(|(name, count)| format!("{} ({count})", squall_base::plain::line(name)))
            .collect();
        notice(
            global,
            &format_args!(
                "ignored: {} field{} that say nothing about an operation: {}",
                import.passed_fields,
                plural(import.passed_fields as u64),
                names.join(", ")
            ),
        );
    }
    if args.unit == HistoryTimeUnit::Auto && history.clock().is_known() {
        notice(
            global,
            &"times: read as nanoseconds, shown in seconds (`--unit` overrides)",
        );
    }
}

fn read_file(args: &CheckArgs, global: &Global) -> Result<(History, Format), CliError> {
    let keys = args.keys.into();
    if args.history == "-" {
        return Ok(history::read_history("-", Box::new(std::io::stdin()), keys)?);
    }
    let file = files::open(Path::new(&args.history))?;
    let size = file.metadata().map_or(0, |metadata| metadata.len());
    if size < LARGE_HISTORY {
        return Ok(history::read_history(&args.history, Box::new(file), keys)?);
    }
    let bar = progress::reading(global, size);
    if bar.is_none() {
        notice(global, &format_args!("{}: reading {} MiB", args.history, size >> 20));
    }
    let source: Box<dyn std::io::Read + Send> = match &bar {
        Some(bar) => Box::new(bar.wrap_read(file)),
        None => Box::new(file),
    };
    let history = history::read_history(&args.history, source, keys);
    if let Some(bar) = bar {
        bar.finish_and_clear();
    }
    Ok(history?)
}

/// Returns the model to use and whether it was guessed.
fn choose_model<'a>(args: &'a CheckArgs, history: &History) -> Result<(&'a str, bool), CliError> {
    if args.model != AUTO {
        return Ok((&args.model, false));
    }
    let nothing = || {
        let nearest = models::nearest_mismatch(history).map_or_else(
            || "name one with --model".to_owned(),
            |mismatch| format!("the nearest is {}, and {mismatch}", mismatch.model),
        );
        CliError::Usage(format!(
            "{}: no model fits all operations of this history; {nearest}",
            args.history
        ))
    };
    let guessed = match &args.initial {
        Some(initial) => models::guess_with_initial(history, initial),
        None => models::guess(history),
    };
    guessed.map(|model| (model.name, true)).ok_or_else(nothing)
}

/// Verifies a witness file against the history. An invalid witness proves nothing about the history.
fn verify(args: &CheckArgs, global: &Global, history: &History, model: &str, path: &Path) -> Done {
    let witness = history::read_witness(path, history)?;
    let verified = verify_history(history, model, args.initial.as_ref(), &witness).map_err(CheckError::from)?;
    let operations = history.operations().len();
    let (verdict, exit_code, reason) = match verified {
        Ok(()) => ("linearizable", exit::PASSED, None),
        Err(error) => (
            "unknown",
            FailureKind::Inconclusive.exit_code(),
            Some(format!(
                "the witness is invalid: {error}; that says nothing about the history"
            )),
        ),
    };
    let document = VerifyResult {
        schema: "squall-verify/1",
        tool: TOOL,
        history: args.history.clone(),
        model: model.to_owned(),
        verdict,
        exit_code,
        operations,
        reason: reason.clone(),
    };
    output::verdict(global, &document, verdict, || {
        let style = if reason.is_none() { GOOD } else { BAD };
        let reason = reason.unwrap_or_else(|| "the witness was verified".to_owned());
        let operations = count_operations(operations);
        format!("{style}{verdict}{style:#}: {operations}, model {model}: {reason}\n")
    });
    Ok(exit_code)
}

/// Checks sequential consistency, which has its own JSON output.
fn check_sequential(
    args: &CheckArgs,
    global: &Global,
    history: &History,
    model: &str,
    options: &Options,
    should_stop: &dyn Fn() -> bool,
) -> Done {
    let verdict = check_sequential_history(history, model, options, Some(should_stop))
        .map_err(CheckError::from)?
        .map_err(CheckError::from)?;
    let (verdict, exit_code, reason) = match verdict {
        SequentialVerdict::Consistent(_) if !has_answers(history) => (
            "unknown",
            FailureKind::Inconclusive.exit_code(),
            Some("nothing succeeded, so nothing was checked".to_owned()),
        ),
        SequentialVerdict::Consistent(_) => ("sequentially-consistent", exit::PASSED, None),
        SequentialVerdict::Inconsistent(dead) => (
            "not-sequentially-consistent",
            FailureKind::Safety.exit_code(),
            Some(dead.to_string()),
        ),
        SequentialVerdict::Unknown { steps_max, spent } => (
            "unknown",
            FailureKind::Inconclusive.exit_code(),
            Some(match spent {
                Spent::Steps => format!("the budget of {steps_max} steps was spent; a larger --budget would help"),
                spent => format!("the budget was spent ({spent})"),
            }),
        ),
    };
    if args.witness.is_some() || args.svg.is_some() || args.html.is_some() {
        notice(
            global,
            &"--witness, --svg and --html are for linearizability; nothing is written",
        );
    }
    let document = SequentialResult {
        schema: "squall-sequential/1",
        tool: TOOL,
        history: args.history.clone(),
        model: model.to_owned(),
        verdict,
        exit_code,
        operations: history.operations().len(),
        left_out: history.import().into(),
        reason,
    };
    output::verdict(global, &document, verdict, || {
        let style = if exit_code == exit::PASSED { GOOD } else { BAD };
        let reason = document
            .reason
            .as_ref()
            .map_or_else(String::new, |reason| format!("\n{reason}"));
        let words = verdict.replace('-', " ");
        let left_out = render_left_out(history.import());
        format!(
            "{style}{words}{style:#}: {}, model {model}{left_out}{reason}\n",
            count_operations(document.operations)
        )
    });
    Ok(exit_code)
}

fn write_files(args: &CheckArgs, global: &Global, history: &History, report: &Report) {
    let tell = |what: &str, written: Result<PathBuf, String>| match written {
        Ok(path) => notice(global, &format_args!("{what}: {}", path.display())),
        Err(error) => output::warn(&error),
    };
    // The page would claim something about the history that holds only with its reads moved earlier.
    let is_stale = matches!(args.consistency, Consistency::Stale(_));
    if is_stale && args.html.is_some() {
        notice(global, &"--html is for linearizability; no page is written");
    }
    match (&args.witness, &report.verdict) {
        (Some(path), Verdict::Linearizable(witness)) => {
            let what = if is_stale {
                "witness, in which reads may be stale"
            } else {
                "witness"
            };
            tell(
                what,
                notices::catch_panic(|| history::write_witness(Draft::create(path)?, witness)),
            );
        }
        (Some(_), _) => notice(global, &"no witness is written: no order was found"),
        (None, _) => {}
    }
    write_picture(
        args,
        global,
        report.refusal().map(|refusal| move || picture(history, refusal)),
    );
    if let Some(path) = args.html.as_ref().filter(|_| !is_stale) {
        let draw = || {
            let html = page(history, report, &args.history);
            Draft::create(path)?.write(|out| out.write_all(html.as_bytes()))
        };
        tell("page", notices::catch_panic(draw));
    }
}

/// Writes the picture from `draw` to the `--svg` file, if one was requested and there is a refusal to draw.
fn write_picture(args: &CheckArgs, global: &Global, draw: Option<impl FnOnce() -> String>) {
    let Some(path) = &args.svg else { return };
    let Some(draw) = draw else {
        return notice(global, &"no picture is drawn: there is no refusal");
    };
    match notices::catch_panic(|| Draft::create(path)?.write(|out| out.write_all(draw().as_bytes()))) {
        Ok(path) => notice(global, &format_args!("picture: {}", path.display())),
        Err(error) => output::warn(&error),
    }
}

/// The size in bytes at which reading a history prints a notice.
const LARGE_HISTORY: u64 = 64 << 20;

/// Looks for a history in `folder`.
pub(crate) fn find_directory(folder: &Path) -> Result<TestDirectory, CliError> {
    test_directory::find_history(folder).map(TestDirectory::from).ok_or_else(|| {
        CliError::Usage(format!(
            "{}: this directory holds no history: neither {} nor client-*/operations.json is in it, or in its latest \
             subdirectory; name the file",
            folder.display(),
            HISTORIES.join(", ")
        ))
    })
}

/// Reads the history of a test directory.
pub(crate) fn read_directory(directory: &TestDirectory, keys: Keys) -> Result<(History, Format), LoadError> {
    let mut whole: Box<dyn BufRead> = Box::new(std::io::empty());
    for path in &directory.files {
        let file = fs::File::open(path).map_err(|error| LoadError::History {
            path: path.display().to_string(),
            error: Box::new(HistoryError::Io(error)),
        })?;
        whole = Box::new(whole.chain(BufReader::new(file)));
    }
    History::read_with(whole, keys).map_err(|error| LoadError::History {
        path: directory.shown(),
        error: Box::new(error),
    })
}
