//! The one host of a kernel, for system files, `--native` and the processes of Tokio hosts.
//!
//! A [`HostedKernel`] boots a kernel and runs its events. `host` is what the kernel calls back: that gives all output
//! to the `monitor`, which finds crashes in it, and passes the rest on to the [`Owner`]. The owner is whoever has
//! booted the kernel. It has the simulator's context, and knows what the programs are for.

mod host;
mod monitor;
mod unfit;

pub use host::{Owner, find_running_process};

use crate::endings::{Cause, Crash, JobEnd, blame_gap, describe_halt, describe_unstarted};
use crate::panics::Panic;
use crate::settings::TIMER_SLACK;
use host::{AfterRun, EventHost};
use monitor::Monitor;
use simulator::{Context, Endpoint, Process};
use squall_engine::internal::machine;
use squall_fs::VolumeCopy;
use squall_linux::{
    Boot, Command, End, Gap, Identity, JobId, Kernel, Launcher, Loop, MEMORY_BYTES, Reading, Rules, SharedDisk,
    Suspicion,
};
use squall_net::packet::Packet;
use squall_net::sockets::LinkCopies;
use squall_run::system::Cluster;
use squall_run::verdict::Failure;
use squall_run::watchdog;
use std::io;
use std::ops::{Deref, DerefMut};

/// A kernel, and what its processes have printed. It dereferences to the [`Kernel`] for all that needs no host.
pub struct HostedKernel {
    kernel: Kernel,
    monitor: Monitor,
    /// What failures call the machine.
    name: String,
    /// What a user is told to do where tracing is forbidden.
    remedy: &'static str,
}

/// What has happened in one event.
pub struct Event {
    /// The crashes of all processes, in their order. Judge them before an end, which may follow from one.
    pub crashes: Vec<Crash>,
    /// Why the kernel cannot go on, if it cannot.
    pub stop: Option<Stop>,
    /// The endless loop that is the reason for that.
    pub endless: Option<Box<Loop>>,
}

/// Why a kernel cannot go on.
pub enum Stop {
    /// Its first process has ended. A kernel with jobs has none, and outlives its jobs.
    Ended(Box<JobEnd>),
    /// A refused call, a limit or an endless loop ends the whole run like this.
    Halted(Box<Failure>),
}

impl HostedKernel {
    /// Boots the machine `name`. If tracing is forbidden, the failure says what to allow, and then `remedy`.
    ///
    /// # Errors
    /// Returns the end of the run if there is no launcher, or if the system refuses another process.
    pub fn boot(
        name: String,
        boot: Boot,
        launcher: Result<&Launcher, &io::Error>,
        remedy: &'static str,
    ) -> Result<Self, Box<Failure>> {
        let launcher = launcher
            .map_err(|error| unfit::describe(error, remedy).unwrap_or_else(|| describe_unstarted(error, remedy)))?;
        Ok(Self {
            kernel: Kernel::boot(boot, launcher).map_err(|error| describe_unstarted(&error, remedy))?,
            monitor: Monitor::default(),
            name,
            remedy,
        })
    }

    /// Starts a job, whose code runs in the next event.
    ///
    /// # Errors
    /// Returns the end of the run if the system refuses another process.
    pub fn start_job(&mut self, id: JobId, command: Command, launcher: &Launcher) -> Result<(), Box<Failure>> {
        // A first process needs no such limit: the watchdog of its run asks `find_running_process`.
        self.kernel.limit_computing(watchdog::limit());
        self.monitor.add_job(id);
        let started = self.kernel.start_job(id, command, launcher);
        started.map_err(|error| Box::new(describe_unstarted(&error, self.remedy)))
    }

    /// Kills all processes of a job, if it runs. The owner is not told of that end.
    pub fn kill_job(&mut self, id: JobId, owner: &mut dyn Owner) {
        self.kernel.kill_job(id, &mut EventHost::new(&mut self.monitor, owner));
        self.monitor.forget_ended_jobs(&self.kernel);
    }

    /// Handles an event: lets time pass, delivers the packet if there is one, and runs the threads until all wait.
    pub fn run(&mut self, reading: Reading, packet: Option<(Endpoint, Packet)>, owner: &mut dyn Owner) -> Event {
        let result = self
            .kernel
            .run(reading, packet, &mut EventHost::new(&mut self.monitor, owner));
        // After a cut of the power, a call fails only because the disk is gone.
        let end = result.err().filter(|_| !owner.has_lost_power());
        let crashes = self.monitor.take_crashes(&self.kernel, end.is_some());
        self.monitor.forget_ended_jobs(&self.kernel);
        let endless = match &end {
            Some(End::Stuck(found)) => Some(found.clone()),
            _ => None,
        };
        let stop = end.map(|end| match describe_halt(&self.name, &end) {
            Some(mut failure) => {
                if endless.as_ref().is_some_and(|found| found.is_timed) {
                    failure.message += &format!(". {}", watchdog::DECIDED_BY_TIMER);
                }
                Stop::Halted(Box::new(failure))
            }
            None => {
                let first = self.kernel.first_process().expect("only a first process ends a kernel");
                Stop::Ended(Box::new(self.monitor.describe_end(first, end)))
            }
        });
        Event { crashes, stop, endless }
    }

    /// Does what Linux does after a [`Stop`]: the stores and the last bytes of the programs are not lost.
    pub fn shut_down(&mut self, owner: &mut dyn Owner) {
        self.kernel.shut_down(&mut EventHost::new(&mut self.monitor, owner));
    }

    /// Wakes the first process's thread with this name after the run, and returns the hypercalls that follow. Nothing
    /// else that the processes do has an effect, and the kernel cannot go on afterwards.
    pub fn run_once_more(&mut self, thread: &str) -> Vec<Vec<u8>> {
        let mut owner = AfterRun::new();
        self.kernel
            .run_once_more(thread, &mut EventHost::new(&mut self.monitor, &mut owner));
        owner.hypercalls
    }

    /// Returns a copy, as [`Kernel::copy`] does. The copy also finds a panic that the original had begun to print.
    ///
    /// # Errors
    /// Fails if the kernel is in a state that cannot be copied, or if the system refuses another process.
    pub fn copy(
        &mut self,
        volume: &mut VolumeCopy,
        shared: Option<&SharedDisk>,
        links: &mut LinkCopies,
    ) -> io::Result<Self> {
        Ok(Self {
            kernel: self.kernel.copy(volume, shared, links)?,
            monitor: self.monitor.clone(),
            name: self.name.clone(),
            remedy: self.remedy,
        })
    }

    /// Returns the last lines that a running job has printed.
    pub fn job_tail(&self, id: JobId) -> String {
        self.monitor.job_tail(id)
    }

    /// Returns the crash of a panic that the first process has reported by a hypercall, and has not printed.
    pub fn report_panic(&self, panic: Panic) -> Crash {
        let (gap, output_tail) = self.find_gap_of_first().unzip();
        Crash {
            job: None,
            child: None,
            cause: Cause::Panic(panic),
            output_tail: output_tail.unwrap_or_default(),
            gap: gap.cloned(),
            connection: squall_linux::Connection::Untried,
            missing_code: None,
        }
    }

    /// Returns the end of the run if a call of the first process has just failed for lack of support. `how` says what
    /// the process has done since, and follows "has".
    pub fn blame_gap(&self, how: &str) -> Option<Failure> {
        let (gap, output_tail) = self.find_gap_of_first()?;
        Some(blame_gap(gap, &self.name, how, &output_tail))
    }

    fn find_gap_of_first(&self) -> Option<(&Gap, String)> {
        let first = self.kernel.first_process()?;
        let output_tail = self.monitor.shared_output(first).output_tail(first.now());
        Some((first.find_gap(Suspicion::Exit, &output_tail)?, output_tail))
    }
}

impl Deref for HostedKernel {
    type Target = Kernel;

    fn deref(&self) -> &Kernel {
        &self.kernel
    }
}

impl DerefMut for HostedKernel {
    fn deref_mut(&mut self) -> &mut Kernel {
        &mut self.kernel
    }
}

/// Returns whether the user wants each system call in the trace.
pub fn traces_calls() -> bool {
    std::env::var_os("SQUALL_CALLS").is_some_and(|value| value == "all")
}

/// Returns the kernel's form of an identity.
pub fn convert_identity(identity: machine::Identity) -> Identity {
    Identity {
        epoch: identity.epoch,
        uptime: identity.uptime,
        process_id: identity.process_id,
        host_name: identity.host_name,
        cores: identity.cores,
        memory_bytes: MEMORY_BYTES,
    }
}

/// Returns how the kernels of a run simulate.
pub fn find_rules(cluster: &Cluster<'_>) -> Rules {
    Rules {
        timer_slack: cluster.number(TIMER_SLACK.name),
        has_clock_nudges: false,
        user_scheduler: None,
    }
}

/// Reads a node's clock for its kernel.
pub fn read_clock<P: Process>(ctx: &mut Context<'_, P>) -> Reading {
    Reading {
        local: ctx.now(),
        stepped: ctx.watch_clock_steps(),
    }
}
