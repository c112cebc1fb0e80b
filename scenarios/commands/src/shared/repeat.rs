//! The run that `replay` and `debug` repeat: a capsule, a trace, a failure's directory or a seed.

use crate::error::CliError;
use crate::shared::args::{self, Changes};
use crate::shared::memory_cap;
use crate::terminal::options::Global;
use crate::terminal::output::notice;
use checker::internal::sort;
use clap::Args;
use simulator::trace::format::{TraceFooter, TraceHeader};
use squall_base::plain;
use squall_base::seed::parse_seed;
use squall_engine::internal::capsule::Capsule;
use squall_run::run::registry;
use squall_search::findings::{Findings, StoredFinding};
use squall_search::store::files;
use squall_search::store::rerun::{open_run, read_embedded_capsule, read_subject};
use squall_search::store::trace::TraceReader;
use squall_search::subject::{self, Subject};
use squall_search::sweep::isolate::GivenLimits;
use std::fs;
use std::path::Path;

/// The arguments that name a run.
#[derive(Args, Debug)]
pub(crate) struct RunToRepeat {
    /// A capsule, a trace, a failure directory from a sweep, or a seed
    #[arg(value_name = "CAPSULE|TRACE|SEED", value_parser = args::parse_or_seed)]
    pub(crate) what: String,
    /// With a seed: a built-in scenario or a .toml file (default: that of the seed's open failure, or else storm)
    scenario: Option<String>,
    #[command(flatten)]
    changes: Changes,
}

/// A run that has been made before.
pub(crate) enum Recorded {
    Capsule {
        capsule: Box<Capsule>,
        /// Whether the user has named a trace that holds it.
        is_in_trace: bool,
    },
    Seed {
        subject: Box<Subject>,
        seed: u64,
        /// The ends of its trace, if the user has named that.
        trace: Option<Box<(TraceHeader, TraceFooter)>>,
    },
}

impl RunToRepeat {
    /// Reads the run.
    pub(crate) fn load(&self, global: &Global) -> Result<Recorded, CliError> {
        let path = Path::new(&self.what);
        // A file whose name is a seed is reached as `./NAME`.
        match parse_seed(&self.what) {
            Ok(seed) => {
                let subject = Box::new(choose_subject(self, seed, global)?);
                let trace = None;
                return Ok(Recorded::Seed { subject, seed, trace });
            }
            Err(why) if !path.exists() => {
                let what = &self.what;
                return Err(CliError::Usage(format!("`{what}` is neither a file nor a seed: {why}")));
            }
            Err(_) => {}
        }
        let input = open_run(path)?;
        if files::is_capsule(&input) {
            reject_overrides(self, "a capsule")?;
            return Ok(Recorded::Capsule {
                capsule: Box::new(files::parse_capsule(input)?),
                is_in_trace: false,
            });
        }
        reject_overrides(self, "a trace")?;
        let (header, footer) = TraceReader::new(input)?.ends()?;
        if let Some(embedded) = read_embedded_capsule(path, &header)? {
            return Ok(Recorded::Capsule {
                capsule: Box::new(embedded),
                is_in_trace: true,
            });
        }
        let (subject, seed) = read_subject(path, &header, global.system())?;
        Ok(Recorded::Seed {
            subject: Box::new(subject),
            seed,
            trace: Some(Box::new((header, footer))),
        })
    }
}

/// Returns what to run a seed with. A seed on its own stands for the open failure that it has had, if there is one.
fn choose_subject(args: &RunToRepeat, seed: u64, global: &Global) -> Result<Subject, CliError> {
    let out = args::find_usual_out();
    let mut failed = Findings::at(&out, global).list_open().unwrap_or_default();
    // A capsule on its own does not say how to run its seed.
    failed.retain(|finding| finding.record.seed() == seed && !finding.record.is_capsule_only);
    // The user has chosen a system, so a failure of another is not meant.
    if global.system().name != registry::default().name {
        failed.retain(|finding| finding.record.run.system.as_deref() == Some(global.system().name));
    }
    sort::by_any_key(&mut failed, |finding| {
        fs::metadata(&finding.path).and_then(|file| file.modified()).ok()
    });
    let is_bare = args.scenario.is_none() && args.changes.is_empty();
    let chosen = failed.pop_if(|_| is_bare);
    if let Some(limits) = chosen.as_ref().and_then(|finding| finding.record.limits) {
        memory_cap::enter(limits)?;
    }
    for other in &failed {
        // With a scenario the user has said what to run, and needs no other suggestion.
        if args.scenario.is_none()
            && let Ok(subject) = other.record.load_subject(global.system())
        {
            let signature = plain::line(&other.record.signature);
            let replay = subject.replay_line(seed);
            notice(
                global,
                &format_args!("this seed has failed as {signature} in: {replay}"),
            );
        }
    }
    let Some(StoredFinding { record, .. }) = chosen else {
        let name = args
            .scenario
            .as_deref()
            .unwrap_or(subject::find_default(global.system()));
        return Ok(args.changes.loader(global).load(name)?);
    };
    let signature = plain::line(&record.signature);
    notice(
        global,
        &format_args!(
            "this seed has failed as {signature} in {}, and runs as it did there",
            out.display()
        ),
    );
    let mut subject = record.load_subject(global.system())?;
    let current = record.run.load(global.system());
    if !current.is_ok_and(|current| !record.differs_from(&current.scenario)) {
        let name = plain::line(&subject.name);
        notice(
            global,
            &format_args!("{name} has changed or is gone since, so only this command repeats the run"),
        );
    }
    record.restore_limits(&mut subject, GivenLimits::default());
    squall_run::watchdog::set_limit(subject.stuck_after);
    Ok(subject)
}

/// Rejects a scenario, `--set` or `--bug` for an input that already defines its run.
pub(crate) fn reject_overrides(args: &RunToRepeat, what: &str) -> Result<(), CliError> {
    if args.scenario.is_some() || !args.changes.is_empty() {
        return Err(CliError::Usage(format!(
            "{what} already defines its run: omit the scenario, --skip-property, --set and --bug, or give its seed instead"
        )));
    }
    Ok(())
}
