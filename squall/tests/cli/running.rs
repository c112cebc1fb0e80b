//! Commands that a test signals or kills while they run.
//!
//! A test waits for something that the command does, or for processor time that it uses, and never for wall time. So a
//! busy machine makes it wait longer, and changes nothing else.

use super::{BINARY, Called, start};
use rustix::process::{Pid, Signal, kill_process};
use squall_base::clock::cpu_time_of;
use std::ffi::OsStr;
use std::fs;
use std::io::Read as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// The interval between looks at the command.
const POLL: Duration = Duration::from_millis(10);

/// The signals with which people and schedulers end a command.
pub const SIGNALS: [Signal; 3] = [Signal::INT, Signal::TERM, Signal::HUP];

/// Returns the exit code of a command that has heeded `signal`.
pub fn code_after(signal: Signal) -> i32 {
    128 + signal.as_raw()
}

/// Returns a command for the binary that hears every signal, even if the tests run under `nohup`.
pub fn listening_command() -> Command {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).unwrap();
    let mask = u64::from_str_radix(mask.trim(), 16).unwrap();
    // A child inherits ignored signals. Squall leaves these two ignored, and takes the others that we send in any case.
    let is_ignored = |signal: Signal| mask & (1 << (signal.as_raw() - 1)) != 0;
    if is_ignored(Signal::HUP) || is_ignored(Signal::USR1) {
        // Only GNU's `env` has this option, so it is not used without need.
        let mut command = start("env");
        command.args(["--default-signal", BINARY]);
        command
    } else {
        start(BINARY)
    }
}

/// A command that is under way. It is killed if its test fails.
pub struct Running {
    child: Option<Child>,
    /// What has been read of its standard output.
    printed: Vec<u8>,
}

impl Running {
    pub fn start(args: &[impl AsRef<OsStr>]) -> Self {
        Self::spawn(listening_command().args(args))
    }

    pub fn spawn(command: &mut Command) -> Self {
        let piped = command.stdout(Stdio::piped()).stderr(Stdio::piped());
        Self {
            child: Some(piped.spawn().expect("the binary starts")),
            printed: Vec::new(),
        }
    }

    pub fn child(&mut self) -> &mut Child {
        self.child.as_mut().expect("it has not been waited for")
    }

    /// Waits until `holds` is true of the process's ID, or the command has ended. Returns whether it holds.
    fn poll(&mut self, holds: impl Fn(u32) -> bool) -> bool {
        while !holds(self.child().id()) {
            if self.child().try_wait().unwrap().is_some() {
                return holds(self.child().id());
            }
            std::thread::park_timeout(POLL);
        }
        true
    }

    /// Waits until `holds` is true of the process's ID, and fails if the command ends first.
    pub fn wait_until(&mut self, holds: impl Fn(u32) -> bool) -> &mut Self {
        assert!(self.poll(holds), "it ended too soon: {:?}", self.finish());
        self
    }

    /// Waits until the file exists and contains `text`.
    pub fn wait_for_file(&mut self, path: &Path, text: &str) -> &mut Self {
        self.wait_until(|_| fs::read_to_string(path).is_ok_and(|content| content.contains(text)))
    }

    /// Waits until the command has printed `text` to standard output.
    pub fn wait_for_output(&mut self, text: &str) -> &mut Self {
        let mut piece = [0; 1024];
        while !String::from_utf8_lossy(&self.printed).contains(text) {
            let length = self.child().stdout.as_mut().unwrap().read(&mut piece).unwrap();
            assert!(length > 0, "it ended without {text:?}: {:?}", self.finish());
            self.printed.extend(&piece[..length]);
        }
        self
    }

    /// Waits until the threads that make runs, in the process or its workers, have used this much processor time.
    pub fn wait_for_work(&mut self, millis: u64) -> &mut Self {
        self.wait_until(|process| measure_work(process) >= Duration::from_millis(millis))
    }

    /// Waits until the process has used this much more processor time. Returns false if it has ended first.
    fn outlives_cpu(&mut self, millis: u64) -> bool {
        let goal = cpu_time_of(self.child().id()).unwrap() + Duration::from_millis(millis);
        self.poll(|process| cpu_time_of(process) >= Some(goal))
    }

    /// Waits until the process has used this much more processor time, and fails if it ends first.
    pub fn wait_for_cpu(&mut self, millis: u64) -> &mut Self {
        assert!(self.outlives_cpu(millis), "it ended too soon: {:?}", self.finish());
        self
    }

    pub fn signal(&mut self, signal: Signal) -> &mut Self {
        // Once a process has been waited for, its ID may be another's. Its exit code then tells the test what happened.
        if self.child().try_wait().unwrap().is_none() {
            kill_process(Pid::from_child(self.child()), signal).unwrap();
        }
        self
    }

    pub fn finish(&mut self) -> Called {
        let mut output = self.child.take().unwrap().wait_with_output().unwrap();
        self.printed.append(&mut output.stdout);
        output.stdout = std::mem::take(&mut self.printed);
        output.into()
    }

    /// Sends a signal, and returns the result.
    pub fn stop(&mut self, signal: Signal) -> Called {
        self.signal(signal).finish()
    }

    /// Sends a signal after this much more processor time, unless the command ends first, and returns the result.
    pub fn stop_after_cpu(&mut self, millis: u64, signal: Signal) -> Called {
        self.outlives_cpu(millis);
        self.stop(signal)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            let _ = (child.kill(), child.wait());
        }
    }
}

fn measure_work(process: u32) -> Duration {
    let Ok(tasks) = fs::read_dir(format!("/proc/{process}/task")) else {
        return Duration::ZERO;
    };
    let mut sum = Duration::ZERO;
    for task in tasks.flatten().map(|task| task.path()) {
        let read = |name| fs::read_to_string(task.join(name)).unwrap_or_default();
        if read("comm").starts_with("sweep-") {
            sum += read_user_time(&read("stat")).unwrap_or_default();
        }
        for child in read("children").split_whitespace() {
            sum += measure_work(child.parse().unwrap());
        }
    }
    sum
}

/// Reads field 14 of a thread's `stat`, which counts hundredths of a second. The name, field 2, may contain spaces.
fn read_user_time(stat: &str) -> Option<Duration> {
    let (_, from_field_3) = stat.rsplit_once(") ")?;
    let ticks: u64 = from_field_3.split(' ').nth(14 - 3)?.parse().ok()?;
    Some(Duration::from_millis(10 * ticks))
}
