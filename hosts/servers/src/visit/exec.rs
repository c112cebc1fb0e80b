//! `replay --exec`: runs the user's command as one more job, from a boundary on.
//!
//! The world goes on without the run's checks, so that servers answer. It stands still while the command waits for
//! nothing but input. While that waits for input among other things, it goes at about the speed of the real clock.

use super::survey::survey;
use super::{Machines, Visitor, lock, replay_with};
use crate::console::{self, JOB};
use crate::file::{Command, File};
use crate::machine::Machine;
use simulator::{ClientId, Duration, Endpoint, NodeId};
use squall_base::plain;
use squall_hosting::hosted::PausedWorld;
use squall_hosting::programs::list_usual_variables;
use squall_linux::{End, InputWait, JobId};
use squall_run::run::inspection::{Moment, Visit};
use std::cell::Cell;
use std::io::{self, IsTerminal, Read};
use std::ops::ControlFlow;
use std::path::Path;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::sync::{Arc, Mutex};

/// The simulated time that passes between two looks for input.
const SLICE: Duration = Duration::from_millis(20);
/// The simulated time after which a command that does not wait for input is taken to hang.
const PATIENCE: Duration = Duration::from_millis(600_000);
const INPUT_BYTES_MAX: usize = 64 << 10;

/// A command line with any of these characters, or with one of these first words, needs a shell.
const SHELL_SYNTAX: &str = "|&;<>()$`*?[#~=\n";
const SHELL_WORDS: [&str; 12] = [
    "!", ".", "cd", "command", "exec", "exit", "export", "read", "set", "type", "ulimit", "umask",
];
const SHELLS: [&str; 4] = ["sh", "ash", "bash", "dash"];

struct Executor {
    file: &'static File,
    visit: Visit,
    line: String,
    /// The boundaries that are still to pass.
    boundaries: Cell<u64>,
    result: Arc<Mutex<Option<Result<u8, String>>>>,
}

/// Where the command runs.
struct Host {
    machine: Endpoint,
    /// It has the image, the environment variables and the working directory of this. Built-in clients have none.
    model: Option<&'static Command>,
    /// The job of that on a node. The command joins its container, if it runs.
    job: Option<JobId>,
}

/// Returns the command's exit code.
pub(super) fn run(visit: &Visit, line: &str) -> Result<u8, String> {
    let boundaries = survey(visit)?.boundary.tick.boundary;
    let result: Arc<Mutex<_>> = Arc::default();
    let shared = Arc::clone(&result);
    let own = visit.clone();
    let line = line.to_owned();
    let report = replay_with(&*visit.replay, move |file| {
        Rc::new(Executor {
            file,
            visit: own.clone(),
            line: line.clone(),
            boundaries: Cell::new(boundaries),
            result: Arc::clone(&shared),
        })
    });
    let result = lock(&result).take();
    result.unwrap_or_else(|| {
        let summary = visit.replay.summarize(&report);
        Err(format!("the run has ended before the command: {summary}"))
    })
}

impl Visitor for Executor {
    fn pass_boundary(&self, world: &mut dyn PausedWorld, machines: Machines<'_>) -> ControlFlow<()> {
        self.boundaries.update(|left| left - 1);
        if self.boundaries.get() > 0 {
            return ControlFlow::Continue(());
        }
        let (result, failure) = console::open(|| self.execute(world, machines));
        if let Some(message) = failure.filter(|_| result.is_ok()) {
            (self.visit.notify)(&format!("while the command ran: {message}"));
        }
        *lock(&self.result) = Some(result);
        ControlFlow::Break(())
    }
}

impl Executor {
    fn execute(&self, world: &mut dyn PausedWorld, machines: Machines<'_>) -> Result<u8, String> {
        let host = self.choose_host(world)?;
        world.freeze_faults();
        machines(&mut |machine| _ = machine.kernel.end_races());
        if let Moment::Time(time) = self.visit.moment {
            while world.step_until(time) {}
        }
        let at = host.machine;
        let is_running = at.node().is_none_or(|node| world.is_running(node));
        let started = with_machine(machines, at, |machine| is_running.then(|| self.start(&host, machine)));
        started.flatten().ok_or_else(|| {
            format!("{at} is down or paused at that moment: choose another with --at, or another machine with --node")
        })??;
        world.wake(at);
        match follow(world, machines, at)? {
            End::Exited(code) => Ok(code as u8),
            // That is what a shell reports.
            End::Killed(signal) => Ok(128 + signal as u8),
            end => unreachable!("no job ends with {end:?}"),
        }
    }

    fn choose_host(&self, world: &dyn PausedWorld) -> Result<Host, String> {
        let file = self.file;
        let name = self.visit.node.as_deref();
        let of_client = file
            .tests
            .first()
            .map(|test| &test.command)
            .or(file.list_commands_of_clients().next());
        let has_machine = world.has_clients() && (of_client.is_some() || file.client.is_some());
        if has_machine && name.is_none_or(|name| name == "c0") {
            return Ok(Host {
                machine: ClientId(0).into(),
                model: of_client,
                job: None,
            });
        }
        let nodes = (0..file.nodes).map(NodeId);
        let mut placed = nodes.flat_map(|node| file.list_processes(node).map(move |(job, it)| (node, job, it)));
        let found = placed.find(|(node, _, it)| name.is_none_or(|name| name == it.name || name == node.to_string()));
        let Some((node, job, process)) = found else {
            let names: Vec<&str> = file.processes.iter().map(|it| it.name.as_str()).collect();
            return Err(format!(
                "--node {}: this system has no such node. Name one from n0 to n{}, or one of its processes: {}",
                plain::line(name.unwrap_or_default()),
                file.nodes - 1,
                names.join(", ")
            ));
        };
        Ok(Host {
            machine: node.into(),
            model: Some(&process.command),
            job: Some(job as JobId),
        })
    }

    fn start(&self, host: &Host, machine: &mut Machine) -> Result<(), String> {
        let has_input = true;
        let mut command = match host.model {
            Some(model) => model.fill(&machine.setup.names_on(machine.me), has_input),
            None => squall_linux::Command {
                variables: list_usual_variables(Path::new("/bin/sh")),
                has_input,
                ..squall_linux::Command::default()
            },
        };
        command.words = split(&self.line, command.container.is_some())?;
        command.joins = host.job.filter(|job| machine.is_running(*job));
        machine.start(JOB, "exec", command, None);
        Ok(())
    }
}

/// Returns the program and the arguments of a command line.
fn split(line: &str, is_in_image: bool) -> Result<Vec<String>, String> {
    let words = shlex::split(line).unwrap_or_default();
    let first = words.first().map_or("", String::as_str);
    // The input is a pipe, for which a shell would show no prompt.
    if words.len() == 1 && SHELLS.contains(&first.rsplit('/').next().unwrap_or(first)) && io::stdin().is_terminal() {
        return Ok([first, "-i", "+m"].map(str::to_owned).to_vec());
    }
    if line.trim().is_empty() {
        return Err("--exec is empty: name a command, such as sh".to_owned());
    }
    // An image may have no shell.
    let needs_shell = words.is_empty() || SHELL_WORDS.contains(&first) || line.contains(|it| SHELL_SYNTAX.contains(it));
    Ok(if is_in_image && !needs_shell {
        words
    } else {
        ["/bin/sh", "-c", line].map(str::to_owned).to_vec()
    })
}

fn with_machine<T>(machines: Machines<'_>, at: Endpoint, mut act: impl FnMut(&mut Machine) -> T) -> Option<T> {
    let mut result = None;
    machines(&mut |machine| {
        if machine.me == at {
            result = Some(act(machine));
        }
    });
    result
}

/// Steps the world until the job on the machine `at` has ended.
fn follow(world: &mut dyn PausedWorld, machines: Machines<'_>, at: Endpoint) -> Result<End, String> {
    let mut input = None;
    let mut next_look = world.now();
    let mut deadline = world.now() + PATIENCE;
    loop {
        if let Some(end) = console::take_end() {
            return end;
        }
        let wait = with_machine(machines, at, |machine| machine.kernel.find_input_wait(JOB));
        let Some(wait) = wait.filter(|_| !world.has_halted()) else {
            return Err(format!("{at} has stopped while the command ran"));
        };
        if wait == InputWait::Alone || wait == InputWait::AmongOthers && world.now() >= next_look {
            let input = input.get_or_insert_with(read_input);
            let received = match wait {
                InputWait::Alone => input.recv().map_err(RecvTimeoutError::from),
                _ => input.recv_timeout(std::time::Duration::from_nanos(SLICE.0)),
            };
            with_machine(machines, at, |machine| match &received {
                Ok(bytes) => _ = machine.kernel.feed_job(JOB, bytes),
                Err(RecvTimeoutError::Disconnected) => machine.kernel.close_input(JOB),
                Err(RecvTimeoutError::Timeout) => {}
            });
            world.wake(at);
            next_look = world.now() + SLICE;
            deadline = world.now() + PATIENCE;
        } else if world.now() >= deadline {
            return Err(format!(
                "the command has not ended in {PATIENCE} of simulated time. The faults of that moment stay in force, \
                 so it may wait for a node that it cannot reach"
            ));
        }
        world.step_until(world.now() + SLICE);
    }
}

/// Reads the standard input on a thread of its own. The channel closes at its end.
fn read_input() -> Receiver<Vec<u8>> {
    let (sender, receiver) = sync_channel(0);
    let read = move || {
        let mut buffer = vec![0; INPUT_BYTES_MAX];
        while let Ok(len @ 1..) = io::stdin().read(&mut buffer)
            && sender.send(buffer[..len].to_vec()).is_ok()
        {}
    };
    // Without a thread, the command finds its input empty.
    _ = std::thread::Builder::new().name("input".to_owned()).spawn(read);
    receiver
}
