//! An ordinary node in Python or JavaScript. A wrapper (see `wrappers/`) runs it in the user's own interpreter, with
//! the simulator's clocks and randomness.
//!
//! | module | owns |
//! |---|---|
//! | `invocation` | which commands get a wrapper, and how it is started |
//! | `launchers` | which interpreter pyenv, `uv run` and their like would start |
//! | `trial` | whether the node is an ordinary one, and can run |
//! | `rehearsal` | whether a node that has ended in its trial speaks lock-step |
//! | `step` | what Squall and a wrapper say to each other |
//!
//! An interpreter takes longer to start than a short run. So Python starts once and forks for each boot. Node.js cannot
//! fork: its processes are reused, and their wrapper undoes what the last boot did.
//!
//! In Python, the wrapper simulates `sys`, `input`, `open`, `os`, `select`, `selectors`, `asyncio`, `threading`,
//! `queue`, `ThreadPoolExecutor`, the `ThreadPool`, locks and queues of `multiprocessing`, `time`, `datetime`,
//! `random`, `uuid`, `secrets`, `os.urandom` and the order of sets. In JavaScript, it simulates `readline`, streams,
//! `console`, `fs`, promises, `nextTick`, all timers, `Date`, `Temporal.Now`, `performance.now`, `hrtime`,
//! `Math.random` and `crypto`. Time is in UTC.
//!
//! The wrapper has these limits:
//!
//! - Input comes one whole line at a time, so a node that takes each chunk for one message passes.
//! - Strings hash alike on all Python nodes, so a node that wrongly relies on that passes.
//! - `/proc/cpuinfo`, `os.freemem()` and the like show the real machine. `Intl.DateTimeFormat`, `File` and the entries
//!   of a ZIP archive read the real clock unless they are given a date, and so does the `timeStamp` of an `Event`.
//! - Real addresses order a set of functions, classes, objects of a type written in C or, before Python 3.12, `None`.
//! - A CommonJS module that an ES module imports runs before the ES modules around it.
//!
//! What Python's `logging` would write to a file goes to standard error, and native code such as `ctypes` gets an error
//! from Linux.
//!
//! Time stands still while a node computes, except that each reading of a clock adds a microsecond.

mod invocation;
mod launchers;
mod rehearsal;
mod step;
mod trial;

pub(crate) use invocation::Invocation;
pub(crate) use trial::{Finding, examine, open_untried};

use super::child::{Child, count_step};
use super::confinement::Confinement;
use super::{Boot, Clocks, Ending, Guest, NodeContext, Output, Stop};
use invocation::Language;
use squall_engine::internal::machine::Identity;
use std::collections::VecDeque;
use std::io::{self, Read as _};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

/// A node that is ready to be started many times.
pub(crate) struct Program {
    invocation: Invocation,
    confinement: Confinement,
    /// Only for Python.
    server: Option<Mutex<ForkServer>>,
    idle: Mutex<Vec<Child>>,
}

impl Program {
    /// Prepares a node for its boots. For Python, that starts the fork server.
    fn open(invocation: Invocation, output: &mut Output) -> Result<Arc<Self>, Ending> {
        let confinement = Confinement::new(&invocation.to_words());
        let mut server = None;
        if invocation.language == Language::Python {
            let started = Child::spawn_listening(&mut invocation.to_command(), &confinement);
            let (mut child, socket) = started.map_err(|error| describe_unstarted(&error))?;
            // The server needs no request: it reports once it is ready.
            step::take(&mut child, Language::Python, "", output)?;
            server = Some(Mutex::new(ForkServer { child, socket }));
        }
        let idle = Mutex::default();
        Ok(Arc::new(Self {
            invocation,
            confinement,
            server,
            idle,
        }))
    }

    pub(crate) fn start(self: &Arc<Self>, boot: &Boot) -> Wrapped {
        self.start_with(boot.random.clone().next_u64(), &boot.identity)
    }

    fn start_with(self: &Arc<Self>, seed: u64, identity: &Identity) -> Wrapped {
        Wrapped {
            program: Arc::clone(self),
            child: None,
            is_reusable: false,
            input: VecDeque::from([step::write_boot(seed, identity)]),
            clocks: Clocks::default(),
            wake_at: None,
            steps: 0,
        }
    }

    /// Returns a process for a boot: a fork for Python, and an idle or a new one for JavaScript.
    fn take_child(&self) -> io::Result<Child> {
        if let Some(server) = &self.server {
            return ForkServer::fork(server, &self.confinement);
        }
        let idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
        idle.map_or_else(
            || Child::spawn(&mut self.invocation.to_command(), &self.confinement),
            Ok,
        )
    }
}

fn describe_unstarted(error: &io::Error) -> Ending {
    Ending::Unavailable(format!("could not be started: {error}"))
}

/// A process that forks for each pair of connections: one for standard input and output, and one for standard error.
struct ForkServer {
    child: Child,
    socket: PathBuf,
}

impl ForkServer {
    /// Has the server fork. The new process first sends its ID.
    fn fork(server: &Mutex<Self>, confinement: &Confinement) -> io::Result<Child> {
        // The lock keeps the two connections together.
        let server = server.lock().unwrap_or_else(PoisonError::into_inner);
        let mut messages = UnixStream::connect(&server.socket)?;
        let mut id = [0; 4];
        let logs = UnixStream::connect(&server.socket)?;
        drop(server);
        messages.read_exact(&mut id)?;
        Child::adopt(
            u32::from_le_bytes(id),
            [messages.try_clone()?.into(), messages.into(), logs.into()],
            confinement,
        )
    }
}

impl Drop for ForkServer {
    fn drop(&mut self) {
        // At the end of its input it ends its children, which it could not do if it were killed.
        self.child.close_input();
        step::await_end(&mut self.child);
    }
}

/// One boot of a node.
pub(crate) struct Wrapped {
    program: Arc<Program>,
    /// `None` before the first step, and after a step has failed.
    child: Option<Child>,
    is_reusable: bool,
    input: VecDeque<String>,
    clocks: Clocks,
    wake_at: Option<u64>,
    steps: u32,
}

impl Wrapped {
    /// Gives the wrapper one line, and waits for its report. A child whose step fails is dropped, and so never reused.
    fn step(&mut self, line: &str, output: &mut Output) -> Result<(), Ending> {
        count_step(&mut self.steps)?;
        let child = self.child.take().map_or_else(|| self.program.take_child(), Ok);
        let mut child = child.map_err(|error| describe_unstarted(&error))?;
        let request = step::write_request(self.clocks, line);
        let report = step::take(&mut child, self.program.invocation.language, &request, output)?;
        self.wake_at = report.wake_at;
        self.is_reusable = report.reusable;
        self.child = Some(child);
        Ok(())
    }
}

impl Guest for Wrapped {
    fn push(&mut self, line: &str) {
        self.input.push_back(line.to_owned());
    }

    fn begin_event(&mut self, clocks: Clocks) {
        self.clocks = clocks;
        self.steps = 0;
    }

    fn run(&mut self, output: &mut Output, _: &mut dyn NodeContext) -> Stop {
        self.resume(output)
    }
}

impl Wrapped {
    /// Runs it until it stops. A trial does that without a node.
    fn resume(&mut self, output: &mut Output) -> Stop {
        // Every step fires the timers that are due, so they need one of their own only if there is no input.
        if self.input.is_empty() && self.wake_at.is_some_and(|at| at <= self.clocks.monotonic) {
            self.input.push_back(String::new());
        }
        while let Some(line) = self.input.pop_front() {
            if let Err(ending) = self.step(&line, output) {
                return Stop::Ended(ending);
            }
        }
        Stop::Waits(self.wake_at)
    }
}

impl Drop for Wrapped {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            child.count_time();
        }
        if self.is_reusable {
            let mut idle = self.program.idle.lock().unwrap_or_else(PoisonError::into_inner);
            idle.extend(self.child.take());
        }
    }
}
