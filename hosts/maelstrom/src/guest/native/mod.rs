//! Any executable, on a simulated Linux of its own. Its messages are its standard input and output.

use super::readable::{self, CLASS_PATHS};
use super::{Boot, Clocks, Crash, Ending, Guest, NodeContext, OUTPUT_MAX, Output, Stop, confinement};
use serde_json::Value;
use simulator::{Endpoint, LocalTime, Ratio, Stream, SyncToken};
use squall_fs::{Controller, Device, FileError};
use squall_hosting::endings::{
    self, Cause, JobEnd, add_gaps, describe_crash, describe_death, describe_exit, find_excuse,
};
use squall_hosting::linux::{self, Event, HostedKernel, Owner};
use squall_hosting::programs::{self, SEARCH_PATHS};
use squall_linux::{Channel, Command, End, JobId, Launcher, Reading};
use squall_net::addresses::Directory;
use squall_net::packet::Packet;
use squall_net::sockets::Wiring;
use squall_run::verdict::Failure;
use std::io;
use std::path::Path;
use std::sync::{Arc, OnceLock};

const JOB: JobId = 0;
/// The most bytes that may wait for a program that does not read them.
const INPUT_MAX: usize = 64 << 20;

/// What the nodes of one run start from. The first of them makes it.
#[derive(Clone, Default)]
pub(crate) struct Starter(Arc<OnceLock<io::Result<Launcher>>>);

/// A command, and the real files and folders that it may read.
pub(crate) struct Program {
    command: Command,
    declared: Vec<String>,
}

impl Program {
    /// Finds the program. A node works on its own disk, so the real files among the arguments get absolute paths.
    pub(crate) fn open(words: &[String]) -> Result<Self, String> {
        let path = programs::locate(&words[0]).ok_or("there is no such program: build or install it")?;
        if !programs::is_executable(&path) {
            return Err("it is not executable: use `chmod +x`, or name its interpreter before it".to_owned());
        }
        let mut command = Command {
            words: vec![to_absolute(&path)],
            variables: programs::list_usual_variables(&path),
            has_input: true,
            ..Command::default()
        };
        for pair in words.windows(2) {
            command.words.push(if CLASS_PATHS.contains(&pair[0].as_str()) {
                to_absolute_list(&pair[1])
            } else if Path::new(&pair[1]).is_file() {
                to_absolute(Path::new(&pair[1]))
            } else {
                pair[1].clone()
            });
        }
        for name in SEARCH_PATHS.into_iter().filter(|name| *name != "PATH") {
            if let Some(value) = std::env::var_os(name) {
                let value = to_absolute_list(&value.to_string_lossy());
                command.variables.push((name.to_owned(), value));
            }
        }
        let declared = readable::list_declared(&command.words);
        let declared = declared.iter().map(|path| to_absolute(path)).collect();
        Ok(Self { command, declared })
    }

    pub(crate) fn start(&self, boot: Boot) -> Box<dyn Guest> {
        Box::new(Native {
            name: boot.node.to_string(),
            kernel: None,
            unstarted: Some((boot, self.command.clone(), self.declared.clone())),
            input: Vec::new(),
            clocks: Clocks::default(),
        })
    }
}

fn to_absolute(path: &Path) -> String {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    path.to_string_lossy().into_owned()
}

fn to_absolute_list(list: &str) -> String {
    let paths = list.split(':').filter(|path| !path.is_empty());
    let absolute: Vec<String> = paths.map(|path| to_absolute(Path::new(path))).collect();
    absolute.join(":")
}

struct Native {
    name: String,
    /// It boots in the first event, which tells it the time.
    kernel: Option<HostedKernel>,
    unstarted: Option<(Boot, Command, Vec<String>)>,
    input: Vec<u8>,
    clocks: Clocks,
}

fn start_kernel(
    boot: Boot,
    command: Command,
    declared: Vec<String>,
    reading: Reading,
) -> Result<HostedKernel, Box<Failure>> {
    let launcher = boot.starter.0.get_or_init(|| Launcher::for_jobs(linux::traces_calls()));
    let launcher = launcher.as_ref();
    let wiring = Wiring {
        me: boot.node.into(),
        // It has sockets, which reach only itself.
        directory: Directory {
            nodes: 0,
            resolve: |_| None,
            names: &[],
        },
        clients: Arc::default(),
        connections: Arc::default(),
        cuts_made: Arc::default(),
        describe: |_| None,
        retry: 20_000_000,
        retry_max: 1_000_000_000,
        partial: Ratio::ZERO,
        resets: Ratio::ZERO,
        accept_errors: Ratio::ZERO,
    };
    let of_kernel = squall_linux::Boot {
        node: boot.node.0,
        identity: linux::convert_identity(boot.identity),
        wiring,
        reading,
        random: boot.random,
        delays: boot.delays,
        rules: squall_linux::Rules::default(),
        volume: boot.volume,
        declared,
        has_program: false,
    };
    let mut kernel = HostedKernel::boot(boot.node.to_string(), of_kernel, launcher, "")?;
    if !confinement::is_lifted() {
        kernel.confine_reads();
    }
    kernel.start_job(JOB, command, launcher.expect("the kernel has booted"))?;
    Ok(kernel)
}

impl Guest for Native {
    fn push(&mut self, line: &str) {
        self.input.extend(line.bytes().chain(*b"\n"));
    }

    fn begin_event(&mut self, clocks: Clocks) {
        self.clocks = clocks;
    }

    fn end_sync(&mut self, token: SyncToken, result: Result<(), FileError>, now: LocalTime) {
        if let Some(kernel) = &mut self.kernel {
            kernel.end_sync(token, result, now);
        }
    }

    fn run(&mut self, output: &mut Output, node: &mut dyn NodeContext) -> Stop {
        let (local, stepped) = node.read_clock();
        let reading = Reading { local, stepped };
        if let Some((boot, command, declared)) = self.unstarted.take() {
            match start_kernel(boot, command, declared, reading) {
                Ok(kernel) => self.kernel = Some(kernel),
                Err(failure) => return Stop::Ended(Ending::Halted(failure)),
            }
        }
        let kernel = self.kernel.as_mut().expect("an ended guest is not run");
        if kernel.feed_job(JOB, &std::mem::take(&mut self.input)) > INPUT_MAX {
            let what = format!("has left {} MiB of its input unread", INPUT_MAX >> 20);
            return Stop::Ended(Ending::Flood(what));
        }
        let mut owner = NodeOwner {
            name: &self.name,
            node,
            output,
            ending: None,
        };
        let Event { crashes, stop, .. } = kernel.run(reading, None, &mut owner);
        let ending = match stop {
            Some(linux::Stop::Halted(failure)) => Some(Ending::Halted(failure)),
            _ => owner.ending,
        };
        for crash in &crashes {
            output
                .crashes
                .push(convert_crash(crash, &self.name, &kernel.describe_gaps()));
        }
        if let Some(ending) = ending {
            return Stop::Ended(ending);
        }
        let wait = kernel.deadline().map(|at| at.0.saturating_sub(local.0));
        Stop::Waits(wait.map(|wait| self.clocks.monotonic.saturating_add(wait)))
    }
}

fn convert_crash(crash: &endings::Crash, name: &str, gaps: &[String]) -> Crash {
    let mut what = describe_death(crash);
    if let Some(child) = &crash.child {
        what = format!("has a child \"{child}\" that {what}");
    }
    let failure = describe_crash(crash, "it");
    let identity = failure.rule().to_owned();
    let mut report = failure.message;
    // The node shows its standard error in any case, but only the last lines.
    if crash.child.is_some() || matches!(crash.cause, Cause::Sanitizer(_)) {
        report = format!("{report}\n{}", failure.details);
    }
    add_gaps(&mut report, "it", gaps);
    Crash {
        ending: match (&crash.gap, &crash.cause) {
            (Some(_), _) => Ending::Halted(Box::new(describe_crash(crash, name))),
            (None, Cause::Panic(_) | Cause::Sanitizer(_)) => Ending::Panic(what),
            (None, _) => Ending::Trap(what),
        },
        identity: match &crash.cause {
            Cause::Signal(signal) => signal
                .function
                .clone()
                .unwrap_or_else(|| format!("signal-{}", signal.number)),
            _ => identity,
        },
        report,
        excuse: find_excuse(crash, false),
        excuse_after_disk_error: find_excuse(crash, true),
    }
}

/// It lasts for one event.
struct NodeOwner<'a> {
    name: &'a str,
    node: &'a mut dyn NodeContext,
    output: &'a mut Output,
    ending: Option<Ending>,
}

impl Owner for NodeOwner<'_> {
    fn send(&mut self, to: Endpoint, _: Packet) {
        unreachable!("its sockets have no link to {to}");
    }

    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value) {
        self.node.trace(kind, fields);
    }

    fn stream(&mut self) -> &mut Stream {
        self.node.stream()
    }

    fn serve_disk(&mut self, _: &mut Controller, device: &Device) -> bool {
        self.node.serve_disk(device)
    }

    fn has_lost_power(&self) -> bool {
        self.node.has_lost_power()
    }

    fn note_refusal(&mut self, path: &str) {
        readable::warn_of_hidden(path);
    }

    fn take_output(&mut self, _: JobId, channel: Channel, bytes: &[u8]) -> bool {
        match channel {
            Channel::Output => self.output.stdout.extend(bytes),
            Channel::Errors => self.output.stderr.extend(bytes),
            Channel::Assertions => {}
        }
        let is_flood = self.output.stdout.len() + self.output.stderr.len() > OUTPUT_MAX;
        if is_flood {
            self.ending = Some(Ending::flood());
        }
        is_flood
    }

    fn end_job(&mut self, _: JobId, ended: JobEnd) {
        let how = describe_exit(&ended.end);
        self.ending = Some(match (ended.blame_gap(self.name, &how), ended.end) {
            (Some(failure), _) => Ending::Halted(Box::new(failure)),
            (None, End::Exited(_)) => Ending::Exit(how),
            (None, _) => Ending::Trap(how),
        });
    }
}
