//! Arguments that several commands take.

use crate::error::CliError;
use crate::parse;
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::builder::{PathBufValueParser, TypedValueParser};
use clap::parser::ValueSource;
use clap::{Arg, Args, Command, ValueEnum};
use squall_base::seed::parse_seed;
use squall_engine::internal::shrink::has_real_servers;
use squall_run::shorthands;
use squall_run::system::PlantedBug;
use squall_scenario::scenario::{SKIP_ALSO, Scenario};
use squall_search::explore::Strategy;
use squall_search::findings::OUT_DEFAULT;
use squall_search::store::failures::file_of;
use squall_search::subject::{GENERIC_ONLY, Loader};
use squall_search::sweep::Seeds;
use squall_search::sweep::isolate::{GivenLimits, Limits};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

/// Options that modify a scenario.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Changes {
    /// Override a scenario setting by its dotted path, as in `cluster.nodes=5`; may be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_override)]
    set: Vec<(String, String)>,
    #[command(flatten)]
    skipped: Skipped,
    /// Enable a planted bug (`squall list bugs`)
    #[arg(long, value_name = "NAME")]
    pub(crate) bug: Option<String>,
    /// The overrides of `--set` and `--skip-property` in one list, for loaders to borrow.
    #[arg(skip)]
    overrides: OnceLock<Vec<(String, String)>>,
}

/// The properties that are left out.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Skipped {
    /// Do not check this property (`squall list properties`); may be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    skip_property: Vec<String>,
    /// Skip the system's own properties; check only the log's properties, the history, recovery and panics
    #[arg(long)]
    pub(crate) generic_only: bool,
}

impl Skipped {
    /// Returns the overrides that leave them out.
    pub(crate) fn overrides(&self) -> Vec<(String, String)> {
        let skip = |name: &String| (SKIP_ALSO.to_owned(), name.clone());
        let generic = self.generic_only.then(|| (GENERIC_ONLY.to_owned(), String::new()));
        self.skip_property.iter().map(skip).chain(generic).collect()
    }
}

pub(crate) fn parse_override(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err("write KEY=VALUE, as in cluster.nodes=5".to_owned()),
    }
}

impl Changes {
    /// Returns a loader that applies these changes.
    pub(crate) fn loader(&self, global: &Global) -> Loader<'_> {
        Loader {
            system: global.system(),
            set: self.overrides(),
            bug: self.bug.as_deref(),
        }
    }

    /// Returns whether the command line changes nothing.
    pub(crate) fn is_empty(&self) -> bool {
        self.overrides().is_empty() && self.bug.is_none() && shorthands::find_any_given().is_none()
    }

    fn overrides(&self) -> &[(String, String)] {
        self.overrides
            .get_or_init(|| [self.set.clone(), self.skipped.overrides()].concat())
    }

    /// Looks up the planted bug.
    ///
    /// # Errors
    /// Fails if this build has no bug with that name.
    pub(crate) fn bug(&self, global: &Global) -> Result<Option<&'static PlantedBug>, CliError> {
        Ok(self.bug.as_deref().map(|bug| global.system().bug(bug)).transpose()?)
    }
}

/// Returns the output directory of a sweep without `--out`, for the commands that have no such option.
pub(crate) fn find_usual_out() -> PathBuf {
    std::env::var_os("SQUALL_OUT").map_or_else(|| OUT_DEFAULT.into(), PathBuf::from)
}

/// Points out that `--seeds 100` is one seed. It is easily meant as a count, and then passes on a single run.
pub(crate) fn notice_single_seed(seeds: &Seeds, global: &Global) {
    /// A larger number is a seed that was copied from somewhere.
    const COUNT_MAX: u64 = 1_000_000_000;
    if let Seeds::List(list) = seeds
        && let [seed @ 2..=COUNT_MAX] = list[..]
    {
        let text = format_args!("--seeds {seed} is the one seed {seed}; for {seed} seeds, write --seeds 0..{seed}");
        output::notice(global, &text);
    }
}

/// Options for process isolation and per-run resource limits.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct IsolateArgs {
    /// Execute each run in its own process, so that an abort, stack overflow, infinite loop or memory blowup fails only
    /// that seed (`process/aborted`, `process/timeout`, …)
    #[arg(long)]
    isolate: bool,
    /// With --isolate: CPU time limit per run; a blocked run gets ten times as long (default: 60s)
    #[arg(long, value_name = "TIME", value_parser = parse::parse_time, requires = "isolate")]
    run_time: Option<Duration>,
    /// With --isolate: address space limit per run, such as 512MiB or 2GiB (default: 4GiB)
    #[arg(long, value_name = "SIZE", value_parser = parse_memory, requires = "isolate")]
    pub(crate) run_memory: Option<u64>,
}

impl IsolateArgs {
    /// The limits, if runs are isolated.
    pub(crate) fn limits(&self) -> Option<Limits> {
        self.given().apply(None)
    }

    /// Returns the limits that the command line gives.
    pub(crate) fn given(&self) -> GivenLimits {
        GivenLimits {
            isolate: self.isolate,
            time: self.run_time,
            memory: self.run_memory,
        }
    }
}

/// The minimum memory limit of a run, in bytes.
pub(crate) const MEMORY_LEAST: u64 = 64 << 20;

fn parse_memory(text: &str) -> Result<u64, String> {
    let bytes = parse::parse_size(text)?;
    (bytes >= MEMORY_LEAST)
        .then_some(bytes)
        .ok_or_else(|| "a run needs at least 64MiB".to_owned())
}

/// Whether failures are shrunk, and for how long.
#[derive(Args, Debug)]
pub(crate) struct AutoShrinkArgs {
    /// Which failures to shrink to a capsule.json in their directory (default: first)
    #[arg(long, value_enum, value_name = "WHICH", env = "SQUALL_SHRINK")]
    shrink: Option<Shrink>,
    #[arg(help = "Time limit for shrinking each signature [default: 20s] [default for a system file: 60s]")]
    #[arg(long, value_name = "TIME", value_parser = ShrinkTimeParser, default_value = "20s", hide_default_value = true)]
    shrink_time: ShrinkTime,
}

/// The default time for shrinking a failure of real servers, where one attempt takes about a second.
const SERVERS_SHRINK_TIME: Duration = Duration::from_secs(60);

/// The value of `--shrink-time`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ShrinkTime {
    time: Duration,
    is_default: bool,
}

impl ShrinkTime {
    /// Returns a limit that is the same for all systems.
    pub(crate) fn exactly(time: Duration) -> Self {
        Self {
            time,
            is_default: false,
        }
    }

    /// Returns the limit for a failure of this scenario.
    pub(crate) fn for_scenario(self, scenario: &Scenario) -> Duration {
        if self.is_default && has_real_servers(scenario) {
            self.time.max(SERVERS_SHRINK_TIME)
        } else {
            self.time
        }
    }
}

/// Parses a [`ShrinkTime`]. A plain function would not be told whether its text is the default.
#[derive(Clone)]
pub(crate) struct ShrinkTimeParser;

impl TypedValueParser for ShrinkTimeParser {
    type Value = ShrinkTime;

    fn parse_ref(&self, command: &Command, arg: Option<&Arg>, text: &OsStr) -> Result<ShrinkTime, clap::Error> {
        self.parse_ref_(command, arg, text, ValueSource::CommandLine)
    }

    fn parse_ref_(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        text: &OsStr,
        source: ValueSource,
    ) -> Result<ShrinkTime, clap::Error> {
        Ok(ShrinkTime {
            time: parse::parse_time.parse_ref(command, arg, text)?,
            is_default: source == ValueSource::DefaultValue,
        })
    }
}

impl AutoShrinkArgs {
    /// Returns the user's choice of whether to shrink, if there is one.
    pub(crate) fn is_wanted(&self) -> Option<bool> {
        self.shrink.map(|which| which == Shrink::First)
    }

    /// Returns the time limit and the number of threads for shrinking, or `None` if it is off.
    pub(crate) fn options(&self, by_default: bool, jobs: usize) -> Option<(ShrinkTime, usize)> {
        self.is_wanted()
            .unwrap_or(by_default)
            .then_some((self.shrink_time, jobs))
    }
}

/// Selects the failures to shrink.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Shrink {
    /// Shrink the first failure of each signature
    First,
    /// Do not shrink
    Off,
}

/// Returns the default number of threads.
pub(crate) fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, Into::into)
}

/// Parses the name of a strategy.
pub(crate) fn parse_strategy(text: &str) -> Result<Strategy, String> {
    let named = Strategy::ALL.into_iter().find(|strategy| strategy.name() == text);
    named.ok_or_else(|| "write branch or random".to_owned())
}

/// Parses the path of a capsule, a trace, or a directory that holds exactly one saved failure.
pub(crate) fn failure_parser() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(file_of)
}

/// Like [`failure_parser`], for an argument that may also be a seed.
pub(crate) fn parse_or_seed(text: &str) -> Result<String, String> {
    let path = Path::new(text);
    if parse_seed(text).is_ok() || !path.exists() {
        return Ok(text.to_owned());
    }
    Ok(file_of(path.to_owned())?.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_override_needs_a_key_and_keeps_later_equal_signs() {
        assert_eq!(parse_override("a.b=c=d"), Ok(("a.b".to_owned(), "c=d".to_owned())));
        assert!(parse_override("a.b").is_err());
        assert!(parse_override("=5").is_err());
    }

    #[test]
    fn a_shrink_time_knows_whether_it_is_the_default() {
        for (line, is_default) in [(&["sweep"][..], true), (&["sweep", "--shrink-time", "20s"], false)] {
            let matches = AutoShrinkArgs::augment_args(Command::new("sweep")).get_matches_from(line);
            let limit = matches.get_one::<ShrinkTime>("shrink_time").unwrap();
            assert_eq!((limit.time.as_secs(), limit.is_default), (20, is_default));
        }
    }

    #[test]
    fn a_run_has_a_least_memory() {
        assert_eq!(parse_memory("512MiB"), Ok(512 << 20));
        assert!(parse_memory("2").is_err() && parse_memory("1MiB").is_err());
    }
}
