//! `replay --break-at`: stops the process in its debugger just before a node handles an event.
//!
//! The world gives an event to the trace's sink before it calls the handler, so a sink raises `SIGTRAP` there. A
//! debugger keeps that signal from the process. If it arrives, there is none.
//!
//! The processes of a system file have `squall debug` instead. With `--dump`, the sink has their state written to a
//! folder.

use crate::error::CliError;
use crate::terminal::output::{self, print_error};
use crate::terminal::shutdown::exit_now;
use simulator::{EventLine, NodeId, TraceSink};
use squall_base::file_error::FileError;
use squall_base::plain;
use squall_base::shell::quote_argument;
use squall_run::run::registry::Info;
use squall_run::run::sandbox::Sandbox;
use squall_run::run::{Handler, find_sandbox, list_handlers};
use squall_run::{binding, watchdog};
use squall_scenario::scenario::Scenario;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Duration;

const NEEDS_DUMP: &str = "--break-at cannot stop in a simulated process: use `squall debug --at`, or add --dump DIR";
const CANNOT_DUMP: &str = "--dump is for the runs of a system file: omit it to stop in a debugger";

/// Makes sure that a dump has a folder in which it replaces nothing.
pub(crate) fn check_dump(folder: &Path, system: &Info) -> Result<(), CliError> {
    if !binding::traits_of(system.name).can_be_dumped {
        return Err(CliError::Usage(CANNOT_DUMP.to_owned()));
    }
    let listed = std::fs::create_dir_all(folder).and_then(|()| std::fs::read_dir(folder));
    match listed.map(|mut entries| entries.next()) {
        Ok(None) => Ok(()),
        Ok(Some(_)) => Err(FileError::bad(folder, "it is not empty: name a new directory".to_owned()).into()),
        Err(error) => Err(FileError::bad(folder, format!("it cannot be made a directory: {error}")).into()),
    }
}

/// An event to stop at.
#[derive(Clone, Debug)]
pub(crate) struct Breakpoint {
    event: u64,
    dump: Option<PathBuf>,
    /// The number of the run's last event so far.
    last: Arc<AtomicU64>,
}

impl Breakpoint {
    /// Also lifts the limit after which a run is stuck, since an event now lasts as long as a person looks at it.
    pub(crate) fn new(event: u64, dump: Option<PathBuf>) -> Self {
        watchdog::set_limit(Duration::from_secs(u32::MAX.into()));
        Self {
            event,
            dump,
            last: Arc::default(),
        }
    }

    pub(crate) fn sink(&self, scenario: &Scenario) -> Box<dyn TraceSink> {
        let sandbox = find_sandbox(scenario);
        if let Some(sandbox) = sandbox {
            sandbox.stay_in_process();
        }
        Box::new(Sink {
            breakpoint: self.clone(),
            dumper: sandbox.and_then(Sandbox::find_dumper),
            handlers: list_handlers(scenario),
            last_handled: None,
        })
    }

    /// Fails if the run has ended before the event.
    pub(crate) fn check_reached(&self) -> Result<(), CliError> {
        let (event, last) = (self.event, self.last.load(SeqCst));
        if last >= event {
            return Ok(());
        }
        Err(CliError::Usage(format!(
            "--break-at {event}: this run ends with event {last}; take the number from the story or the trace of the \
             same capsule or seed"
        )))
    }
}

struct Sink {
    breakpoint: Breakpoint,
    dumper: Option<fn(&Path)>,
    handlers: Vec<Handler>,
    /// The last event of a kind that has a handler.
    last_handled: Option<u64>,
}

impl TraceSink for Sink {
    fn record(&mut self, line: EventLine<'_>) {
        self.breakpoint.last.store(line.seq, SeqCst);
        if line.seq == self.breakpoint.event {
            match (self.dumper, &self.breakpoint.dump) {
                (None, None) => self.stop(line),
                (Some(dump), Some(folder)) => dump(folder),
                (Some(_), None) => exit_now(refuse(NEEDS_DUMP.to_owned())),
                (None, Some(_)) => exit_now(refuse(CANNOT_DUMP.to_owned())),
            }
        }
        if self.find_handler(line.kind).is_some() {
            self.last_handled = Some(line.seq);
        }
    }
}

impl Sink {
    fn find_handler(&self, kind: &str) -> Option<&Handler> {
        self.handlers.iter().find(|handler| handler.kinds.contains(&kind))
    }

    /// Ends the process if it cannot stop: the rest of the run is of no use then, and may not end.
    fn stop(&self, line: EventLine<'_>) {
        let (event, seq) = (line.parsed(), line.seq);
        let (Some(node), Some(handler)) = (event.node.map(NodeId), self.find_handler(line.kind)) else {
            let place = squall_story::timeline::place(&event);
            let place = place.map_or_else(String::new, |place| format!(" at {place}"));
            let is_effect = event.node.is_some() && event.cause.is_some() && event.cause == self.last_handled;
            let remedy = match self.last_handled.filter(|_| is_effect) {
                Some(step) => format!("it comes of event {step}, so use --break-at {step}"),
                None => "choose an event in which a node starts, or gets a message, a timer or a sync".to_owned(),
            };
            let kind = plain::line(line.kind);
            let what = format!("--break-at {seq}: no node handles this event, `{kind}`{place}; {remedy}");
            exit_now(refuse(what));
        };
        let Handler { name, address, .. } = handler;
        output::print_aside(&format!(
            "event {seq} is next: {node} handles it in `{name}`. To go there, type `tbreak *{address:#x}` in gdb or \
             `tbreak {address:#x}` in lldb, then `continue`"
        ));
        if !trap() {
            let code = refuse("--break-at needs a debugger, and none is attached; run one of these:".to_owned());
            output::print_aside(&advise_debuggers());
            exit_now(code);
        }
    }
}

/// Prints a usage error and returns its exit code.
fn refuse(what: String) -> u8 {
    let error = CliError::Usage(what);
    print_error(&error);
    error.exit_code()
}

/// Returns the commands that make this call again in gdb and in lldb.
fn advise_debuggers() -> String {
    let program = std::env::current_exe().ok().map(Into::into);
    let words = program.into_iter().chain(std::env::args_os().skip(1));
    let words: Vec<String> = words.map(|word| quote_argument(&word.to_string_lossy())).collect();
    let call = words.join(" ");
    format!("  gdb -ex run --args {call}\n  lldb -o run -- {call}")
}

/// Stops in the debugger, and returns whether there is one.
#[cfg(unix)]
fn trap() -> bool {
    use signal_hook::consts::SIGTRAP;
    let has_arrived = Arc::default();
    let raised = signal_hook::flag::register(SIGTRAP, Arc::clone(&has_arrived))
        .and_then(|_| signal_hook::low_level::raise(SIGTRAP));
    raised.is_ok() && !has_arrived.load(SeqCst)
}

#[cfg(not(unix))]
fn trap() -> bool {
    false
}
