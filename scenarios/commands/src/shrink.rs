//! `squall shrink`: finds the smallest capsule with the same failure as a seed or a capsule.

use super::error::CliError;
use super::files::{self, Draft};
use super::output::{self, BAD, DIM, GOOD, Table, grouped, notice};
use super::progress;
use super::run::capsule_of;
use super::signals::{self, interruption};
use super::subject::{Changes, Subject, quoted};
use super::sweep::processors;
use super::{Done, Global, exit, failure_path, seed};
use clap::Args;
use indicatif::ProgressBar;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_base::TOOL;
use squall_base::atomic_file;
use squall_base::program;
use squall_engine::capsule::{Capsule, Outcome, Size, compare, to_rust_test, to_scenario};
use squall_engine::run::RunOptions;
use squall_engine::shrink::{Options, ShrinkObserver, ShrinkProgress, Shrunk};
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const EXAMPLES: &str = "\
Faults, operations, clients, nodes, time, noise and settings are removed as long as the run fails with the same signature.

Examples:
  squall shrink storm --seed 0x3f7 --bug E7            writes shrunk.capsule.json
  squall shrink bug.capsule.json -o small.capsule.json
  squall shrink storm --seed 7 --bug D1 --toml small.toml --rust-test small.rs";

/// Arguments of `squall shrink`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ShrinkArgs {
    /// A capsule (.capsule.json) or its directory, or with --seed a scenario: a built-in name or a path to a .toml file
    #[arg(value_name = "CAPSULE|SCENARIO")]
    what: String,
    /// The scenario's seed: decimal, hexadecimal with 0x, or a git hash
    #[arg(long, value_parser = seed::parse, allow_negative_numbers = true)]
    seed: Option<u64>,
    /// Output file for the capsule, or `-` for standard output
    #[arg(short, long, value_name = "FILE", default_value = "shrunk.capsule.json")]
    output: PathBuf,
    /// Stop shrinking after this long (500ms, 60s, 10m)
    #[arg(long, value_name = "TIME", value_parser = seed::parse_time, default_value = "60s")]
    time: Duration,
    /// Stop after this many attempts, which gives the same result on every machine that is fast enough
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    attempts: Option<u64>,
    /// Number of threads (default: one per CPU)
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), env = "SQUALL_JOBS")]
    jobs: Option<u16>,
    /// Also write a readable scenario file with the faults at their times; anything it cannot express becomes a comment
    #[arg(long, value_name = "FILE")]
    toml: Option<PathBuf>,
    /// Also write a Rust test that replays the capsule
    #[arg(long, value_name = "FILE")]
    rust_test: Option<PathBuf>,
    #[command(flatten)]
    changes: Changes,
}

/// Runs `squall shrink`.
pub fn shrink(args: &ShrinkArgs, global: &Global) -> Done {
    // On a signal, keep the smallest capsule found so far.
    let interrupted = interruption();
    let capsule = capsule(args)?;
    // An old file stays as it is until there is something better to put in its place.
    let draft = (args.output != Path::new("-"))
        .then(|| Draft::create(&args.output))
        .transpose()?;
    if draft.is_none() && args.rust_test.is_some() {
        return Err(CliError::Usage(
            "--rust-test needs the capsule in a file: leave out `-o -`".to_owned(),
        ));
    }
    let toml = args.toml.as_deref().map(Draft::create).transpose()?;
    let rust_test = args.rust_test.as_deref().map(Draft::create).transpose()?;
    let options = Options {
        jobs: args.jobs.map_or_else(processors, usize::from),
        time: Some(args.time),
        attempts: args.attempts.unwrap_or(u64::MAX),
    };
    if let (Some(of), Some(signature), Some(_)) = (args.seed, capsule.signature(), &draft) {
        let subject = Subject::of_capsule(&capsule);
        let replay = Subject::load(&args.what, &args.changes)?.replay_line(of);
        output::found(global, args.seed, &subject.scenario.name, &signature, &replay);
    }
    let mut display = ShrinkDisplay::new(global);
    let shrunk = squall_engine::shrink::shrink(&capsule, &options, &interrupted, &mut display);
    display.finish();
    let shrunk = shrunk.map_err(|error| CliError::Nothing(format!("{}: {error}", args.what)))?;
    let result = ShrinkResult::new(&shrunk, &args.output, interrupted.load(Ordering::Relaxed));
    if let Some(draft) = draft {
        draft.write_capsule(&shrunk.capsule)?;
        let line = format!("shrunk  {}  {}", result.signature, result.replay);
        output::verdict(global, &result, &line, || result.text());
    } else {
        output::raw(shrunk.capsule.to_json().as_bytes())?;
    }
    if let Some(draft) = toml {
        draft.write(|out| out.write_all(to_scenario(&shrunk.capsule).as_bytes()))?;
    }
    if let (Some(draft), Some(test)) = (rust_test, &args.rust_test) {
        let text = to_rust_test(&shrunk.capsule, &seen_from(test, &args.output));
        draft.write(|out| out.write_all(text.as_bytes()))?;
    }
    Ok(if result.interrupted {
        signals::exit_code()
    } else {
        exit::PASSED
    })
}

/// Returns the path of `file` relative to the directory of `viewer`.
fn seen_from(viewer: &Path, file: &Path) -> PathBuf {
    let directory = |path: &Path| std::path::absolute(path).ok()?.parent()?.canonicalize().ok();
    let (Some(from), Some(to), Some(name)) = (directory(viewer), directory(file), file.file_name()) else {
        return file.to_owned();
    };
    let shared = from.iter().zip(&to).take_while(|(one, other)| one == other).count();
    let up = from.iter().skip(shared).map(|_| "..".as_ref());
    up.chain(to.iter().skip(shared)).chain([name]).collect()
}

fn capsule(args: &ShrinkArgs) -> Result<Capsule, CliError> {
    if let Some(of) = args.seed {
        let subject = Subject::load(&args.what, &args.changes)?;
        return capsule_of(&subject, of);
    }
    let path = &failure_path::file_of(args.what.clone().into())
        .map_err(|why| CliError::Usage(format!("{}: {why}", args.what)))?;
    if !files::is_capsule(path) {
        return Err(CliError::Usage(format!(
            "`{}` is not a capsule (a .json file): for a scenario, say which --seed fails",
            args.what
        )));
    }
    if !args.changes.set.is_empty() || args.changes.bug.is_some() {
        let what = "a capsule already defines its run: omit --set and --bug, or give a scenario and a --seed";
        return Err(CliError::Usage(what.to_owned()));
    }
    files::capsule(path)
}

/// The result of shrinking a sweep's failure.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ShrinkSummary {
    /// The path of the shrunk capsule.
    pub capsule: PathBuf,
    /// The size of the seed's run.
    before: Size,
    /// The size of the shrunk run.
    after: Size,
    /// Whether the shrinker ran out of candidates.
    finished: bool,
    /// Wall time, in milliseconds.
    wall_ms: u64,
    /// The command line that replays the capsule.
    replay: String,
}

impl ShrinkSummary {
    /// Updates the paths after the capsule has been copied to `folder`.
    pub fn moved(self, folder: &Path) -> Self {
        let capsule = folder.join(self.capsule.file_name().unwrap_or_default());
        Self {
            replay: replay_line(&capsule),
            capsule,
            ..self
        }
    }

    /// Renders the size reduction and the replay command.
    pub fn text(&self) -> String {
        let Self {
            before, after, wall_ms, ..
        } = self;
        let stopped = if self.finished {
            String::new()
        } else {
            let capsule = quoted(&self.capsule.display().to_string());
            format!(
                "\n        stopped before it was done; continue with: {} shrink {capsule}",
                program::name()
            )
        };
        let counts = |of: fn(&Size) -> u64| format!("{} → {}", grouped(of(before)), grouped(of(after)));
        format!(
            "{} events, {} faults, {} operations in {}.{} s\n        {}{stopped}",
            counts(|size| size.events),
            counts(|size| size.faults as u64),
            counts(|size| size.operations as u64),
            wall_ms / 1000,
            wall_ms % 1000 / 100,
            self.replay,
        )
    }
}

/// Shrinks the failure of a sweep's seed and writes it to `folder`, unless a smaller capsule with the same signature is
/// already there. Errors are reported but do not fail the sweep.
pub fn in_sweep(
    global: &Global,
    subject: &Subject,
    of: u64,
    folder: &Path,
    (options, interrupted): (&Options, &AtomicBool),
) -> Option<ShrinkSummary> {
    let mut display = ShrinkDisplay::new(global);
    let mut shrunk = || -> Result<ShrinkSummary, Box<dyn std::error::Error>> {
        let capsule = capsule_of(subject, of)?;
        let shrunk = squall_engine::shrink::shrink(&capsule, options, interrupted, &mut display)?;
        let path = folder.join("capsule.json");
        let kept = files::capsule(&path).ok().filter(|kept| {
            let is_smaller =
                kept.size().events <= shrunk.after.events && kept.signature() == shrunk.capsule.signature();
            is_smaller
                && kept.bug == shrunk.capsule.bug
                && compare(kept, RunOptions::default()).0.outcome == Outcome::Reproduced
        });
        let after = kept.as_ref().map_or(shrunk.after, Capsule::size);
        if kept.is_none() {
            set_aside(&path, &shrunk.capsule)?;
            Draft::create(&path)?.write_capsule(&shrunk.capsule)?;
        }
        Ok(ShrinkSummary {
            before: shrunk.before,
            after,
            finished: shrunk.finished,
            wall_ms: u64::try_from(shrunk.elapsed.as_millis()).unwrap_or(u64::MAX),
            replay: replay_line(&path),
            capsule: path,
        })
    };
    let shrunk = shrunk();
    display.finish();
    shrunk
        .map_err(|error| notice(global, &format_args!("not shrunk: {error}")))
        .ok()
}

/// Renames the capsule that an earlier sweep left at `path` if its planted bug differs from that of `next`. The same
/// property can fail for two reasons.
fn set_aside(path: &Path, next: &Capsule) -> Result<(), CliError> {
    let Some(earlier) = files::capsule(path).ok().filter(|earlier| earlier.bug != next.bug) else {
        return Ok(());
    };
    let bug = earlier.bug.map_or("unplanted", |bug| bug.id);
    let name = format!("capsule-{bug}-{}.json", earlier.origin.seed);
    atomic_file::rename(path, &path.with_file_name(name)).map_err(|error| CliError::NotCreatable {
        path: path.to_owned(),
        error,
    })
}

fn replay_line(capsule: &Path) -> String {
    format!("{} replay {}", program::name(), quoted(&capsule.display().to_string()))
}

/// The JSON output of `squall shrink`.
#[derive(Debug, Serialize)]
struct ShrinkResult<'a> {
    /// `squall-shrink/1`.
    schema: &'static str,
    /// The name and version of the tool that wrote this.
    tool: &'static str,
    /// The failure's signature, which shrinking preserves.
    signature: &'a str,
    /// The size of the original run.
    before: Size,
    /// The size of the shrunk run.
    after: Size,
    /// Runs tried.
    attempts: u64,
    /// Whether the shrinker ran out of candidates.
    finished: bool,
    /// Whether a signal ended it.
    interrupted: bool,
    /// Wall time, in milliseconds.
    wall_ms: u64,
    /// CPU time in milliseconds; null if the platform does not report it.
    cpu_ms: Option<u64>,
    /// The path of the shrunk capsule.
    capsule: &'a Path,
    /// The command line that replays the capsule.
    replay: String,
}

impl<'a> ShrinkResult<'a> {
    fn new(shrunk: &'a Shrunk, path: &'a Path, interrupted: bool) -> Self {
        let ms = |span: Duration| u64::try_from(span.as_millis()).unwrap_or(u64::MAX);
        Self {
            schema: "squall-shrink/1",
            tool: TOOL,
            signature: shrunk.capsule.signature().unwrap_or_default(),
            before: shrunk.before,
            after: shrunk.after,
            attempts: shrunk.attempts,
            finished: shrunk.finished,
            interrupted: interrupted && !shrunk.finished,
            wall_ms: ms(shrunk.elapsed),
            cpu_ms: shrunk.cpu.map(ms),
            capsule: path,
            replay: replay_line(path),
        }
    }

    fn text(&self) -> String {
        let mut text = String::new();
        if self.interrupted {
            let _ = writeln!(
                text,
                "{BAD}INTERRUPTED{BAD:#} after {} attempts",
                grouped(self.attempts)
            );
        }
        let _ = writeln!(text, "{GOOD}shrunk{GOOD:#}  {}", self.signature);
        let mut table = Table::new(
            1,
            ["", "nodes", "clients", "faults", "operations", "decisions", "events"],
        );
        for (name, size) in [("before", &self.before), ("after", &self.after)] {
            let numbers = [
                size.nodes.into(),
                size.clients.into(),
                size.faults as u64,
                size.operations as u64,
                size.decisions as u64,
                size.events,
            ];
            table.row(std::iter::once(name.to_owned()).chain(numbers.map(grouped)));
        }
        text += &table.text();
        let end = match (self.finished, self.interrupted) {
            (true, _) => "nothing left to try",
            (false, true) => "interrupted: this is the smallest so far",
            (false, false) => "stopped",
        };
        let _ = writeln!(
            text,
            "{DIM}{} attempts in {}.{} s, {end}; confirmed by two more runs{DIM:#}",
            grouped(self.attempts),
            self.wall_ms / 1000,
            self.wall_ms % 1000 / 100,
        );
        let _ = writeln!(text, "replay      {}", self.replay);
        text
    }
}

/// Displays the shrinker's progress.
pub struct ShrinkDisplay<'a> {
    global: &'a Global,
    bar: Option<ProgressBar>,
    plain: bool,
    last_line: Duration,
}

impl<'a> ShrinkDisplay<'a> {
    /// Creates a display in the requested style.
    pub fn new(global: &'a Global) -> Self {
        let (bar, plain) = progress::spinner(global);
        Self {
            global,
            bar,
            plain,
            last_line: Duration::ZERO,
        }
    }

    /// Clears the progress bar.
    pub fn finish(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

impl ShrinkObserver for ShrinkDisplay<'_> {
    fn progress(&mut self, progress: &ShrinkProgress) {
        let ShrinkProgress {
            pass,
            before,
            now,
            attempts,
            elapsed,
        } = progress;
        let line = || {
            format!(
                "{} → {} events, {} → {} faults, {} → {} operations  ({pass}, {} attempts)",
                grouped(before.events),
                grouped(now.events),
                before.faults,
                now.faults,
                before.operations,
                now.operations,
                grouped(*attempts),
            )
        };
        if let Some(bar) = &self.bar {
            let gone = before.events.saturating_sub(now.events);
            bar.set_length(before.events.max(1));
            bar.set_position(gone);
            bar.set_message(line());
        } else if self.plain && *elapsed >= self.last_line + progress::HEARTBEAT {
            self.last_line = *elapsed;
            notice(self.global, &format_args!("{} s: {}", elapsed.as_secs(), line()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_finds_its_capsule_in_another_directory() {
        let root = tempfile::tempdir().unwrap();
        let at = |path: &str| root.path().join(path);
        std::fs::create_dir_all(at("tests/deep")).unwrap();
        std::fs::create_dir(at("capsules")).unwrap();
        let capsule = at("capsules/a.json");
        assert_eq!(seen_from(&at("capsules/a.rs"), &capsule), Path::new("a.json"));
        assert_eq!(
            seen_from(&at("tests/deep/a.rs"), &capsule),
            Path::new("../../capsules/a.json")
        );
    }
}
