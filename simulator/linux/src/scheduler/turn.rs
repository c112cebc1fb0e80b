//! Runs one thread, and answers its calls, until it waits or gives way. Also finds the threads whose waits are over.

use super::throttle::{BUSY_TIME, CALLS_MAX};
use crate::clock::{KernelTime, Timeline};
use crate::exit::Exit;
use crate::fd::table::Fd;
use crate::fd::{File, Poller};
use crate::host::{End, Host};
use crate::intercept::Interference;
use crate::kernel::Kernel;
use crate::outcome::{Answer, Effect, Restart, SyscallError, encode_answer};
use crate::pid::Pid;
use crate::signal::delivery::Signals;
use crate::thread::{Progress, Resumption, State, ThreadId, Wait};
use rustix::io::Errno;
use simulator::internal::delays::Moment;
use squall_tracer::{Call, Stop};
use std::os::unix::process::ExitStatusExt;
use std::time::Duration;

/// What a call takes on a node that is not throttled.
const CALL_TIME: Duration = BUSY_TIME.checked_div(CALLS_MAX as u32).unwrap();
/// The clocks show that time once a thread has made this many calls that others could notice, and has not waited.
/// Before that they stand still, so that a short piece of work is one instant whatever else the C library calls.
const INSTANT_CALLS_MAX: u32 = 32;
/// How often in a row a thread may look in vain whether something has changed, before time passes.
const IDLE_CALLS_MAX: u32 = 32;
/// It first waits for this time, and then twice as long each time, up to this many times.
const IDLE_TIME: Duration = Duration::from_micros(10);
const IDLE_DOUBLINGS_MAX: u32 = 7;
/// A handler of an invalid address that sleeps for this long does not mean to go on.
const HANDLER_SLEEP_MAX: Duration = Duration::from_secs(1);

const KILLED_FROM_OUTSIDE: &str = "the real machine has killed one of its processes, as it does when it runs out of \
                                   memory or at `ulimit -t`. Give Squall more memory, or fewer --jobs";

/// What becomes of a thread after a stop.
#[derive(PartialEq, Eq)]
pub(crate) enum Next {
    GoesOn,
    GivesWay,
}

impl Kernel {
    pub(crate) fn give_turn(&mut self, id: ThreadId, host: &mut dyn Host) -> Result<(), End> {
        self.fork_advice.clear();
        let leader = self.processes[self.threads[id].pid].leader;
        host.note_running(Some(self.threads[leader].tracee.id()));
        let result = self.run_thread(id, host);
        if self.threads.has(id) {
            self.threads[id].tracee.flush_output();
        }
        self.clock.return_to_present(&self.clock_page);
        self.clock.close_past();
        host.note_running(None);
        result
    }

    fn run_thread(&mut self, id: ThreadId, host: &mut dyn Host) -> Result<(), End> {
        let State::Ready(resumption) = std::mem::replace(&mut self.threads.get(id).schedule.state, State::Running)
        else {
            unreachable!("only a ready thread gets a turn");
        };
        let schedule = &mut self.threads.get(id).schedule;
        schedule.is_at_hold = false;
        let mut last_spin = schedule.spin.take();
        self.begin_catching_up(id);
        self.check_slow_clock(id)?;
        self.begin_stretch(id);
        // A thread that has been killed or stopped must not carry out its call first.
        let mut next = self.take_signals(id, Signals::WithoutHandlers, resumption, host)?;
        if next == Next::GoesOn {
            next = match resumption {
                Resumption::Plain => Next::GoesOn,
                Resumption::Answer(result) => self.answer(id, result),
                Resumption::Retry => self.handle_call(id, host)?,
            };
        }
        let mut offered_at = None;
        while next == Next::GoesOn && !host.has_lost_power() {
            // The last call may have closed a file. Its peer must be able to see that before any more code runs.
            self.release_files();
            if self.events.is_cut_short() {
                self.threads.make_ready(id, Resumption::Plain);
                break;
            }
            // signal(7): handlers start whenever a thread returns to user mode.
            if self.take_signals(id, Signals::All, Resumption::Plain, host)? == Next::GivesWay {
                break;
            }
            // Private calls are not counted, and so they renew no offer.
            let is_renewed = offered_at.replace(self.threads.calls) != Some(self.threads.calls);
            let read = self.offer_answers(id, is_renewed, host);
            let sleeps = self.offer_missed_sleeps();
            let stop = self.run_stretch(id, host);
            self.withdraw_missed_sleeps(sleeps);
            self.withdraw_answers(id, read, host);
            let Some(stop) = stop? else {
                break;
            };
            next = match stop {
                Stop::Call(call) => {
                    // A call is progress, so the same loop afterwards counts as a new one.
                    last_spin = None;
                    self.threads.get(id).call = Some(call);
                    self.handle_call(id, host)?
                }
                Stop::Spinning(spin) => {
                    self.threads.get(id).schedule.spin = Some(spin);
                    self.threads.make_wait(id, Wait::Memory);
                    // Two threads that only spin as before must not keep waking each other.
                    self.threads.has_progressed |= last_spin != Some(spin);
                    return Ok(());
                }
                Stop::Counter => self.answer_counter(id),
                Stop::Random => self.answer_random(id),
                Stop::Fault(signal) => self.take_fault(id, signal, host)?,
                // Only the real machine ends a thread unasked, as it does when it runs out of memory.
                Stop::Ended(status) => {
                    let signal = status.signal().unwrap_or(libc::SIGKILL);
                    if signal == libc::SIGKILL {
                        return Err(crate::limits::exceed(KILLED_FROM_OUTSIDE));
                    }
                    self.exit_process(self.threads[id].pid, Exit::Signal(signal), host)?;
                    Next::GivesWay
                }
                Stop::Computing => unreachable!("`run_to_stop` goes on from there"),
            };
        }
        self.release_files();
        // The turn may have changed memory on which another thread spins.
        self.threads.has_progressed = true;
        Ok(())
    }

    fn answer_counter(&mut self, id: ThreadId) -> Next {
        // The processor runs at one gigahertz.
        let count = self.clock.read(Timeline::Monotonic).as_nanos() as u64;
        self.threads.get(id).tracee.answer_counter(count);
        self.clock.note_reading();
        let of_slow_clock = self.threads.get(id).looping.time_reading();
        self.count_instruction(id, of_slow_clock.map(|it| self.clock.after(it).at))
    }

    /// Counts an instruction that has stopped a thread like a call, since the thread may be in a loop of those until
    /// time passes. It takes time only if it `lasts_until` some time, or if there have been too many.
    pub(crate) fn count_instruction(&mut self, id: ThreadId, lasts_until: Option<KernelTime>) -> Next {
        self.threads.calls += 1;
        let Some(until) = lasts_until.or_else(|| self.find_throttle(id)) else {
            return Next::GoesOn;
        };
        self.threads.get(id).schedule.state = State::Late(until, Resumption::Plain);
        Next::GivesWay
    }

    fn answer(&mut self, id: ThreadId, result: Answer) -> Next {
        // A host excuses a job that stops soon after an error of the disk, so the time is kept.
        if matches!(result, Err(Errno::IO | Errno::NOSPC)) {
            self.note_disk_error(self.threads[id].pid);
        }
        let interference = self.threads[id].progress.interference;
        // An error that a host has injected at one call has damaged nothing.
        if matches!(result, Err(Errno::IO)) && !matches!(interference, Some(Interference::Fail(_))) {
            self.note_io_error(self.threads[id].pid);
        }
        let thread = self.threads.get(id);
        thread.progress = Progress::default();
        thread.tracee.answer(encode_answer(result));
        // ppoll(2): the call's own mask holds only until it returns.
        self.restore_mask(id);
        match interference {
            Some(Interference::Kill) => self.note_strike(self.threads[id].pid),
            Some(Interference::Hold(length)) => {
                self.threads.get(id).schedule.state = State::Late(self.clock.now() + length, Resumption::Plain);
                return Next::GivesWay;
            }
            _ => {}
        }
        Next::GoesOn
    }

    /// Answers the call at which a thread has stopped, or makes the thread wait.
    fn handle_call(&mut self, id: ThreadId, host: &mut dyn Host) -> Result<Next, End> {
        let call = self.threads[id].call.expect("it has stopped at one");
        let pid = self.threads[id].pid;
        let failed_before = self.disk_failed_at();
        let (outcome, effect) = self.dispatch_at_its_time(id, call, host);
        self.clock_page.forget_operands();
        let must_switch = effect != Effect::Private && self.note_for_fast_path(id, call, &outcome)?;
        if call.number == libc::SYS_mmap && call.arguments[2] as i32 & libc::PROT_EXEC != 0 {
            // The new code may have a known spin loop.
            self.processes[pid].space.code.borrow_mut().spins = None;
        }
        if effect != Effect::Private && !reads_clock(call) && self.threads.has(id) {
            let has_received = outcome.as_ref().is_ok_and(|len| *len > 0) && self.is_receiving(pid, call);
            self.threads.get(id).looping.note_call(has_received);
            self.begin_stretch(id);
        }
        // A short write has no error number.
        if self.disk_failed_at() != failed_before {
            self.note_disk_error(pid);
        }
        self.release_files();
        self.threads.calls += u64::from(effect != Effect::Private);
        let result = match outcome {
            Ok(result) => Ok(result),
            Err(SyscallError::Failed(errno)) => Err(errno),
            Err(SyscallError::Unsupported(..) | SyscallError::Refused(_)) => {
                unreachable!("`dispatch` turns those into others")
            }
            // The thread goes on without an answer: Linux carries out its call, or its registers are set already.
            Err(SyscallError::Native | SyscallError::RegistersReplaced) => return Ok(Next::GoesOn),
            Err(SyscallError::Exited) => return Ok(Next::GivesWay),
            Err(SyscallError::Blocked(wait)) => {
                // A handler may wait for a debugger. One that only waits for other threads or for a file may yet
                // return.
                let deadline = self.threads[id].progress.deadline;
                let is_long = deadline.is_none_or(|it| it.at.since(self.clock.now()) >= HANDLER_SLEEP_MAX);
                if matches!(wait, Wait::Time | Wait::Signal(_)) && is_long {
                    self.examine_abandoned_handler(id, host);
                }
                let thread = self.threads.get(id);
                // A thread that waits is in no busy loop, so its counts begin anew.
                thread.schedule.busy_calls = 0;
                thread.schedule.cpu_readings = 0;
                thread.schedule.idle_calls = 0;
                thread.schedule.overruns = 0;
                self.threads.make_wait(id, wait);
                return Ok(Next::GivesWay);
            }
            Err(SyscallError::Interrupted(restart)) => return Ok(self.interrupt(id, call, restart)),
            Err(SyscallError::Yielded(result)) => return Ok(self.give_way(id, result)),
            Err(SyscallError::Delayed { until, result }) => return Ok(self.hold(id, until, Ok(result))),
            Err(SyscallError::End(end)) => return Err(end),
        };
        let is_work = result.is_ok_and(|result| has_moved_data(call, result));
        if is_work {
            // Each line of a log reads the clock, and a debug log must not make that move.
            self.renew_readings(id);
            self.gaps.note_work(id);
            self.threads.get(id).schedule.idle_calls = 0;
        }
        // A private call must draw no decision: their number would then depend on the real machine.
        if effect == Effect::Private {
            return Ok(self.answer(id, result));
        }
        // The call has had its effect. Only its return is put off.
        if let Some(until) = self.find_throttle(id) {
            return Ok(self.hold(id, until, result));
        }
        if effect == Effect::SeenByOthers {
            self.charge_call(id);
        }
        if let Some(until) = self.pass_site(id, call.number, is_work, host) {
            return Ok(self.hold(id, until, result));
        }
        // With shared memory, another thread can notice where any call is made.
        let answer = Resumption::Answer(result);
        let now = self.clock.now();
        if self.threads.hold_if_hit(id, Moment::Operation, answer, now, host) {
            return Ok(Next::GivesWay);
        }
        // A thread that this one has just woken may run first. One that polls under a lock must let it: at the
        // place of its loop, it may hold that lock again.
        let polls = call.number == libc::SYS_futex && self.threads[id].looping.has_given_way();
        if self.threads.has_ready() && (polls || must_switch || self.threads.delays.draw_switch(host.stream())) {
            self.threads.make_ready(id, answer);
            return Ok(Next::GivesWay);
        }
        Ok(self.answer(id, result))
    }

    /// Counts a `read` that a thread has answered itself.
    pub(super) fn note_caught_up(&mut self, id: ThreadId, read: Call) {
        let has_received = self.is_receiving(self.threads[id].pid, read);
        self.threads.get(id).looping.note_call(has_received);
        if has_moved_data(read, read.arguments[2] as i64) {
            self.gaps.note_work(id);
            self.threads.get(id).schedule.idle_calls = 0;
        }
    }

    /// Returns whether a call of a process reads from a socket.
    fn is_receiving(&self, pid: Pid, call: Call) -> bool {
        match call.number {
            libc::SYS_recvfrom | libc::SYS_recvmsg => true,
            libc::SYS_read | libc::SYS_readv => {
                let found = self.processes[pid].descriptors.find(Fd(call.arguments[0] as i32));
                found.is_some_and(|open| matches!(*open.file.borrow(), File::Socket(_)))
            }
            _ => false,
        }
    }

    /// Ends a call that a signal has interrupted. The handler starts before the thread goes on.
    fn interrupt(&mut self, id: ThreadId, call: Call, restart: Restart) -> Next {
        // Without a handler, as after a stop, the program must not notice.
        let restarts = self
            .find_next_handler(id)
            .is_none_or(|action| restart == Restart::IfAsked && action.has_flag(libc::SA_RESTART));
        let thread = self.threads.get(id);
        thread.progress = Progress::default();
        // signal(7): with `SA_RESTART` the call is made again after the handler, and otherwise it fails with `EINTR`.
        if restarts {
            thread.tracee.restart(call.number);
        } else {
            thread.tracee.answer(encode_answer(Err(Errno::INTR)));
        }
        Next::GoesOn
    }

    fn charge_call(&mut self, id: ThreadId) {
        self.charge(id, CALL_TIME);
        let thread = self.threads.get(id);
        thread.schedule.busy_calls = thread.schedule.busy_calls.saturating_add(1);
        if thread.schedule.busy_calls > INSTANT_CALLS_MAX {
            self.clock.advance(CALL_TIME);
            self.clock.publish(&self.clock_page);
        }
    }

    /// Adds to the CPU time of a thread and of its process.
    pub(crate) fn charge(&mut self, id: ThreadId, time: Duration) {
        let thread = self.threads.get(id);
        thread.cpu_time += time;
        self.processes.get(thread.pid).cpu_time += time;
    }

    fn hold(&mut self, id: ThreadId, until: KernelTime, result: Answer) -> Next {
        self.threads.get(id).schedule.state = State::Late(until, Resumption::Answer(result));
        Next::GivesWay
    }

    /// Lets the other threads run. If this one keeps spinning, time must pass, since it may wait for a timer.
    fn give_way(&mut self, id: ThreadId, result: Answer) -> Next {
        let thread = self.threads.get(id);
        thread.schedule.idle_calls = thread.schedule.idle_calls.saturating_add(1);
        // The pauses grow, so that a long wait by polling takes few events.
        if let Some(doublings) = thread.schedule.idle_calls.checked_sub(IDLE_CALLS_MAX) {
            let pause = IDLE_TIME * (1 << doublings.min(IDLE_DOUBLINGS_MAX));
            return self.hold(id, self.clock.now() + pause, result);
        }
        self.threads.make_ready(id, Resumption::Answer(result));
        Next::GivesWay
    }

    /// Makes the threads ready whose time has come, or whose files have something for them.
    pub(crate) fn wake_threads(&mut self) {
        let now = self.clock.now();
        let mut woken = Vec::new();
        for (id, thread) in self.threads.list() {
            let is_due = thread.progress.deadline.is_some_and(|deadline| deadline.at <= now);
            let resumption = match &thread.schedule.state() {
                State::Late(until, resumption) if *until <= now => *resumption,
                State::Late(_, resumption) if thread.schedule.is_at_hold && self.has_signal(id) => *resumption,
                // These two have their answer without another try. A futex call that was made again would compare its
                // word again.
                State::Waiting(Wait::Futex { .. }) if is_due => Resumption::Answer(Err(Errno::TIMEDOUT)),
                State::Waiting(Wait::Time) if is_due => Resumption::Answer(Ok(0)),
                // Any other handler finds out by itself that its deadline has passed.
                State::Waiting(wait) if is_due && wait.is_interruptible() => Resumption::Retry,
                State::Waiting(Wait::Events(wanted))
                    if Poller::new(&mut self.network.sockets, &self.processes, thread).has_any(wanted) =>
                {
                    Resumption::Retry
                }
                _ => continue,
            };
            // A thread that has slept or waited for input has survived the calls that failed before.
            if matches!(thread.schedule.state(), State::Waiting(Wait::Time | Wait::Events(_))) {
                self.gaps.note_woken(id);
            }
            woken.push((id, resumption));
        }
        for (id, resumption) in woken {
            self.threads.make_ready(id, resumption);
        }
    }
}

fn reads_clock(call: Call) -> bool {
    [libc::SYS_clock_gettime, libc::SYS_getrusage, libc::SYS_times].contains(&call.number)
}

/// Returns whether the call was work, and no part of waiting. A thread wakes another with up to eight bytes.
fn has_moved_data(call: Call, result: i64) -> bool {
    match call.number {
        libc::SYS_read | libc::SYS_write => result > 8,
        libc::SYS_pread64
        | libc::SYS_pwrite64
        | libc::SYS_writev
        | libc::SYS_sendto
        | libc::SYS_recvfrom
        | libc::SYS_io_submit => result > 0,
        _ => false,
    }
}
