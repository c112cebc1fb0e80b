//! The thread that makes a call, as a handler sees it. This module is the border between the handlers and the kernel.
//!
//! A handler gets at processes, files, sockets and timers. It can look at the threads and the clock. It cannot reach
//! the [`Kernel`] itself, and so neither the scheduler's queue nor the jobs nor the crashes: for whatever it needs of
//! those, the [`Caller`] has a method.

pub(super) mod dispatch;
mod files;
mod intercept;
mod lifecycle;
mod memory;
mod setbacks;
mod signals;
mod waits;

pub(super) use memory::{BYTES_MAX, measure, to_iovecs};

use crate::clock::Clock;
use crate::gaps::Occasion;
use crate::host::{Contact, Destination, Host, disturb};
use crate::kernel::{Identity, Kernel};
use crate::outcome::{Effect, Outcome, decode_answer, fail, lose_control, require};
use crate::pid::Pid;
use crate::process::{Process, Processes};
use crate::scheduler::Threads;
use crate::thread::{Thread, ThreadId};
use crate::timer::Timers;
use rustix::io::Errno;
use squall_tracer::{Call, SCRATCH, SCRATCH_BYTES};

pub(super) struct Caller<'a> {
    kernel: &'a mut Kernel,
    host: &'a mut dyn Host,
    pub id: ThreadId,
    pub pid: Pid,
    pub call: Call,
    /// The name of the call.
    name: &'static str,
    /// What the call means for the schedule, by what it has touched so far. Digests depend on it.
    effect: Effect,
    /// Whether the call has sent the node's pending packets.
    has_flushed: bool,
}

impl Caller<'_> {
    pub(crate) fn thread(&mut self) -> &mut Thread {
        self.thread_by_id(self.id)
    }

    pub(crate) fn thread_by_id(&mut self, id: ThreadId) -> &mut Thread {
        self.kernel.threads.get(id)
    }

    pub(crate) fn threads(&self) -> &Threads {
        &self.kernel.threads
    }

    pub(crate) fn process(&mut self) -> &mut Process {
        self.kernel.processes.get(self.pid)
    }

    pub(crate) fn processes(&self) -> &Processes {
        &self.kernel.processes
    }

    pub(crate) fn processes_mut(&mut self) -> &mut Processes {
        &mut self.kernel.processes
    }

    /// Returns the ID that the caller means by a number.
    pub(crate) fn to_pid(&self, number: i32) -> Pid {
        self.pid.namespace.pid(number)
    }

    /// Returns the number by which the caller knows an ID, or 0 if it cannot see that one.
    pub(crate) fn show_pid(&self, pid: Pid) -> i32 {
        self.pid.namespace.show(pid)
    }

    pub(crate) fn host_name(&self) -> &str {
        self.kernel.find_host_name(self.pid)
    }

    pub(crate) fn timers(&mut self) -> &mut Timers {
        &mut self.kernel.timers
    }

    pub(crate) fn clock(&self) -> &Clock {
        &self.kernel.clock
    }

    pub(crate) fn identity(&self) -> &Identity {
        &self.kernel.identity
    }

    /// Returns bytes that the program takes for random.
    pub(crate) fn draw_bytes(&mut self, len: usize) -> Vec<u8> {
        let bytes = self.kernel.draw_bytes(len);
        self.kernel.note_draw(self.pid, &bytes);
        bytes
    }

    /// Takes back that the call has looked at the simulated disk, as far as the schedule goes.
    pub(crate) fn undo_scheduling_point(&mut self) {
        if self.effect == Effect::SeenByOthers {
            self.effect = Effect::Counted;
        }
    }

    /// Shows the host what the process has written to a file that may get the report of a crash.
    pub(crate) fn announce_redirected_output(&mut self, bytes: &[u8]) {
        let writer = self.kernel.describe_process(self.pid);
        self.host.take_output(writer, Destination::Redirected, bytes);
    }

    /// Tells the host that the caller's job, if it has one, uses the network.
    pub(crate) fn announce_socket(&mut self) {
        if let Some(job) = self.process().job {
            self.host.note_socket(job);
        }
    }

    /// Tells the host how the caller's job, if it has one, gets in touch with others.
    pub(crate) fn announce_contact(&mut self, contact: Contact) {
        if let Some(job) = self.process().job {
            self.host.note_contact(job, contact);
        }
    }

    /// Tells the host that the caller's job, if it has one, listens on a TCP port.
    pub(crate) fn announce_listening(&mut self) {
        if let Some(job) = self.process().job {
            self.host.note_listening(job);
        }
    }

    /// Remembers that the call succeeds without an effect that the program could notice on Linux.
    pub(crate) fn note_ignored(&mut self, why: &'static str) {
        self.note_gap(why, false);
    }

    /// Remembers that the call has failed only because the simulation lacks something.
    pub(crate) fn note_failed_for_gap(&mut self, why: &'static str) {
        self.note_gap(why, true);
    }

    fn note_gap(&mut self, why: &'static str, has_failed: bool) {
        let occasion = self.find_occasion();
        if let Some(gap) = self.kernel.gaps.note(self.name, why, has_failed, occasion) {
            disturb(self.host, "unsupported-call", None, &|| gap.to_string());
        }
    }

    fn find_occasion(&self) -> Occasion {
        Occasion {
            pid: self.pid,
            thread: self.id,
            now: self.kernel.clock.now(),
        }
    }

    /// Has Linux carry out a call for the thread.
    pub(crate) fn inject(&mut self, number: i64, arguments: &[u64]) -> Outcome {
        let result = self.thread().tracee.inject(Call::new(number, arguments));
        decode_answer(result.map_err(lose_control)?).or_else(fail)
    }

    /// Puts an argument for such a call into the thread's memory, in place of the last one. Returns its address.
    pub(crate) fn put_in_scratch(&self, bytes: &[u8]) -> Outcome<u64> {
        require(bytes.len() <= SCRATCH_BYTES, Errno::NAMETOOLONG)?;
        self.memory().write(SCRATCH, bytes).map_err(lose_control)?;
        Ok(SCRATCH)
    }
}
