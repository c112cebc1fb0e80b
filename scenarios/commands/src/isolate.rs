//! Child processes for runs that may crash or hang (`--isolate`), and for writing the artifacts of a failure.
//!
//! Both kinds run this same binary with the hidden `worker` command. Whatever happens to the process that writes the
//! trace, the page and the smallest capsule, the sweep and its verdict are unaffected.

use super::artifacts;
use super::error::CliError;
use super::journal::Header;
use super::output;
use super::shrink::{self, ShrinkSummary};
use super::signals;
use super::subject::Subject;
use super::{Done, Global, ProgressMode, exit, seed};
use clap::{Args, Subcommand};
use serde::{Deserialize, Serialize};
use squall_engine::shrink::Options;
use squall_engine::verdict::Failure;
use squall_search::sweep::isolate::{Isolation, Limits, PROCESS, one, work};
use squall_search::sweep::{Group, Seeds, Sweep};
use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::time::Duration;

/// The interval for polling signals while a failure is being saved.
const TICK: Duration = Duration::from_millis(100);

/// Options for process isolation and per-run resource limits.
#[derive(Args, Clone, Debug, Default)]
pub struct IsolateArgs {
    /// Execute each run in its own process, so that an abort, stack overflow, infinite loop or memory blowup fails only
    /// that seed (`process/aborted`, `process/timeout`, …)
    #[arg(long)]
    isolate: bool,
    /// With --isolate: CPU time limit per run; the wall-clock limit is ten times as long (default: 60s)
    #[arg(long, value_name = "TIME", value_parser = seed::parse_time, requires = "isolate")]
    run_time: Option<Duration>,
    /// With --isolate: address space limit per run, such as 512MiB or 2GiB (default: 4GiB)
    #[arg(long, value_name = "SIZE", value_parser = parse_memory, requires = "isolate")]
    run_memory: Option<u64>,
}

impl IsolateArgs {
    /// The limits, if runs are isolated.
    pub fn limits(&self) -> Option<Limits> {
        self.isolate.then(|| Limits {
            time: self.run_time.unwrap_or(Limits::DEFAULT.time),
            memory: self.run_memory.unwrap_or(Limits::DEFAULT.memory),
        })
    }
}

/// Formats `limits` as command-line options, each preceded by a space.
pub fn options_of(limits: Limits) -> String {
    let mut line = " --isolate".to_owned();
    if limits.time != Limits::DEFAULT.time {
        line += &format!(" --run-time {}ms", limits.time.as_millis());
    }
    if limits.memory != Limits::DEFAULT.memory {
        line += &format!(" --run-memory {}MiB", limits.memory >> 20);
    }
    line
}

/// The minimum memory limit of a run, in bytes.
const MEMORY_LEAST: u64 = 64 << 20;

fn parse_memory(text: &str) -> Result<u64, String> {
    let bytes = seed::parse_size(text)?;
    (bytes >= MEMORY_LEAST)
        .then_some(bytes)
        .ok_or_else(|| "a run needs at least 64MiB".to_owned())
}

/// Returns the configuration for starting a sweep's worker processes.
///
/// # Errors
/// Fails if the path of the current executable is unknown.
pub fn isolation(header: &Header, limits: Limits) -> Result<Isolation, CliError> {
    let brief = WorkerConfig {
        header: header.clone(),
        memory: limits.memory,
    };
    Ok(Isolation {
        program: std::env::current_exe().map_err(CliError::NoProcess)?,
        arguments: ["worker", "run"].map(OsString::from).to_vec(),
        brief: json(&brief),
        limits,
    })
}

fn json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("strings and numbers are JSON")
}

/// Runs a seed in a child process and returns its process-level failure. Returns `None` if there is none or isolation
/// is off.
///
/// # Errors
/// Fails if the path of the current executable is unknown.
pub fn process_failure(subject: &Subject, of: u64) -> Result<Option<Failure>, CliError> {
    let Some(limits) = subject.isolated else {
        return Ok(None);
    };
    let header = Header::new(std::slice::from_ref(subject), &Seeds::List(vec![of]), (0, 0), None);
    let isolation = isolation(&header, limits)?;
    let plan = Sweep {
        scenarios: std::slice::from_ref(&subject.scenario),
        seeds: header.seeds.clone(),
        bug: subject.bug,
        jobs: 1,
        time: None,
        max_fail: 0,
        verify_every: 0,
        isolation: Some(&isolation),
    };
    let failure = one(&plan);
    Ok(failure.filter(|failure| failure.property == PROCESS))
}

/// Arguments of the hidden `squall worker` command.
#[derive(Args, Debug)]
pub struct WorkerArgs {
    #[command(subcommand)]
    what: WorkerCommand,
}

#[derive(Debug, Subcommand)]
enum WorkerCommand {
    /// Execute the runs requested on standard input
    Run,
    /// Save the failure described on standard input
    Keep,
}

impl WorkerArgs {
    /// Returns whether the worker keeps the default signal handlers, because the way it exits is part of the run's
    /// result.
    pub fn is_bare(&self) -> bool {
        matches!(self.what, WorkerCommand::Run)
    }
}

/// The first message that a sweep sends to each worker.
#[derive(Serialize, Deserialize)]
struct WorkerConfig {
    header: Header,
    memory: u64,
}

/// Runs `squall worker`.
pub fn worker(args: &WorkerArgs, global: &Global) -> Done {
    end_with_the_parent();
    match args.what {
        WorkerCommand::Run => run(),
        WorkerCommand::Keep => keep(global),
    }
}

/// Makes this process die with its parent, the only consumer of its results.
fn end_with_the_parent() {
    #[cfg(target_os = "linux")]
    {
        use rustix::process::{Signal, set_parent_process_death_signal};
        // If this fails, EOF on standard input still ends the worker after its current run.
        let _ = set_parent_process_death_signal(Some(Signal::KILL));
    }
}

fn run() -> Done {
    let mut stdin = BufReader::new(io::stdin());
    let brief: WorkerConfig = read_request(&mut stdin)?;
    limit(brief.memory);
    let subjects = brief.header.subjects()?;
    let scenarios: Vec<_> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let plan = Sweep {
        scenarios: &scenarios,
        seeds: brief.header.seeds.clone(),
        bug: subjects.iter().find_map(|subject| subject.bug),
        jobs: 1,
        time: None,
        max_fail: 0,
        verify_every: brief.header.verify_every,
        isolation: None,
    };
    work(&plan, stdin, io::stdout()).map_err(CliError::Stdout)?;
    Ok(exit::PASSED)
}

fn read_request<T: for<'a> Deserialize<'a>>(stdin: &mut impl BufRead) -> Result<T, CliError> {
    let mut line = String::new();
    stdin.read_line(&mut line).map_err(CliError::NoProcess)?;
    serde_json::from_str(&line).map_err(|error| {
        CliError::Usage(format!(
            "this command is for squall itself, which sends it instructions on standard input: {error}"
        ))
    })
}

/// Limits this process's memory on platforms that support it.
fn limit(memory: u64) {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, Rlimit, setrlimit};
        let to = |most| Rlimit {
            current: Some(most),
            maximum: Some(most),
        };
        let _ = setrlimit(Resource::As, to(memory));
        // No core dumps: a run that dies can be rerun for inspection.
        let _ = setrlimit(Resource::Core, to(0));
    }
    #[cfg(not(unix))]
    let _ = memory;
}

/// A request to write a failure's artifacts.
#[derive(Serialize, Deserialize)]
struct SaveRequest {
    header: Header,
    group: Group,
    seed: u64,
    out: PathBuf,
    /// The time limit and thread count for shrinking, or `None` to skip it.
    shrink: Option<(Duration, usize)>,
    limits: Option<Limits>,
}

/// A reply from the worker, sent as one line as soon as each result is ready.
#[derive(Serialize, Deserialize)]
enum SaveReply {
    Artefacts(PathBuf),
    Shrunk(ShrinkSummary),
}

/// Writes a failure's artifacts and shrinks it, both in a child process.
pub fn save_failure(
    global: &Global,
    subject: &Subject,
    (group, of): (&Group, u64),
    out: &Path,
    (shrink, interrupted): (Option<&Options>, &AtomicBool),
) -> (Option<PathBuf>, Option<ShrinkSummary>) {
    let shrink = shrink.filter(|_| group.failure.property != PROCESS && !interrupted.load(Ordering::Relaxed));
    let order = SaveRequest {
        header: Header::new(std::slice::from_ref(subject), &Seeds::List(vec![of]), (0, 0), None),
        group: group.clone(),
        seed: of,
        out: out.to_owned(),
        shrink: shrink.map(|options| (options.time.unwrap_or(Duration::MAX), options.jobs)),
        limits: subject.isolated,
    };
    let mut made = (None, None);
    let lost = |why: String| {
        let signature = group.failure.signature.clone();
        output::warn(&CliError::NotKept { signature, why });
    };
    match ask(global, &order, interrupted, &mut made) {
        Ok(None) => {}
        Ok(Some(why)) => lost(why),
        Err(error) => lost(error.to_string()),
    }
    made
}

/// Runs a request in a child process. Returns the reason if the child ended abnormally.
fn ask(
    global: &Global,
    order: &SaveRequest,
    interrupted: &AtomicBool,
    made: &mut (Option<PathBuf>, Option<ShrinkSummary>),
) -> io::Result<Option<String>> {
    let mut command = Command::new(std::env::current_exe()?);
    command
        .args(["worker", "keep"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped());
    if global.quiet {
        command.arg("--quiet");
    }
    command.arg("--progress").arg(match global.progress {
        ProgressMode::Auto => "auto",
        ProgressMode::Plain => "plain",
        ProgressMode::None => "none",
    });
    super::pass_on_faults(global, &mut command);
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut command, 0);
    let was_interrupted = interrupted.load(Ordering::Relaxed);
    let mut child = command.spawn()?;
    if let Some(mut stdin) = child.stdin.take() {
        // If the child is already dead, its exit status reports that.
        let _ = writeln!(stdin, "{}", json(order));
    }
    let (sender, lines) = sync_channel(1);
    if let Some(out) = child.stdout.take() {
        std::thread::Builder::new().name("kept".to_owned()).spawn(move || {
            for line in BufReader::new(out).lines() {
                if !line.is_ok_and(|line| sender.send(line).is_ok()) {
                    return;
                }
            }
        })?;
    }
    let mut is_told = was_interrupted;
    loop {
        match lines.recv_timeout(TICK) {
            Ok(line) => match serde_json::from_str(&line) {
                Ok(SaveReply::Artefacts(path)) => made.0 = Some(path),
                Ok(SaveReply::Shrunk(smallest)) => made.1 = Some(smallest),
                // Output from the code under test.
                Err(_) => {}
            },
            Err(RecvTimeoutError::Disconnected) => break,
            Err(RecvTimeoutError::Timeout) => {}
        }
        if !is_told && interrupted.load(Ordering::Relaxed) {
            is_told = true;
            interrupt(&child);
        }
    }
    let status = child.wait()?;
    Ok((!status.success()).then(|| format!("its process ended with {status}")))
}

fn interrupt(child: &Child) {
    #[cfg(unix)]
    {
        use rustix::process::{Pid, Signal, kill_process};
        let pid = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
        if let Some(pid) = pid {
            // The child may have just exited.
            let _ = kill_process(pid, Signal::TERM);
        }
    }
    #[cfg(not(unix))]
    let _ = child;
}

fn keep(global: &Global) -> Done {
    // From here on, a signal stops the shrinking but lets file writes finish.
    let interrupted = signals::interruption();
    let order: SaveRequest = read_request(&mut BufReader::new(io::stdin()))?;
    let mut subjects = order.header.subjects()?;
    let mut subject = subjects.remove(0);
    subject.isolated = order.limits;
    let written = artifacts::write_failure(&order.out, &subject, &order.group, order.seed)?;
    say(&SaveReply::Artefacts(written.folder.clone()))?;
    let mut smallest = None;
    if let Some((time, jobs)) = order.shrink {
        let options = Options {
            jobs,
            time: Some(time),
            attempts: u64::MAX,
        };
        let shrunk = shrink::in_sweep(global, &subject, order.seed, &written.folder, (&options, &interrupted));
        if let Some(shrunk) = shrunk {
            smallest = Some(shrunk.capsule.clone());
            say(&SaveReply::Shrunk(shrunk))?;
        }
    }
    artifacts::show_smaller(global, &written, smallest.as_deref());
    Ok(exit::PASSED)
}

fn say(made: &SaveReply) -> Result<(), CliError> {
    let mut out = io::stdout().lock();
    writeln!(out, "\n{}", json(made))
        .and_then(|()| out.flush())
        .map_err(CliError::Stdout)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_has_a_least_memory() {
        assert_eq!(parse_memory("512MiB"), Ok(512 << 20));
        assert!(parse_memory("2").is_err() && parse_memory("1MiB").is_err());
    }

    #[test]
    fn limits_are_said_again_where_they_are_not_the_usual_ones() {
        assert_eq!(options_of(Limits::DEFAULT), " --isolate");
        let limits = Limits {
            time: Duration::from_secs(2),
            memory: 1 << 30,
        };
        assert_eq!(options_of(limits), " --isolate --run-time 2000ms --run-memory 1024MiB");
    }
}
