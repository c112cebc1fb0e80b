//! System calls. `table` says of each whether it is simulated, passed on to Linux or refused, and `reference` writes
//! that down for the manual.
//!
//! A handler is a function named as in Linux's manual. It takes the [`Caller`] and typed `arguments`, checks them, and
//! leaves the rest to the kernel's objects. A call that must wait is usually made again from its start, so a handler
//! changes nothing before its last chance to wait, or keeps count in the thread's `Progress`.

mod arguments;
mod caller;
mod clone;
mod contents;
mod control;
mod copy;
mod descriptors;
mod exec;
mod futex;
mod inotify;
mod io;
mod locks;
mod machine;
mod memory;
mod messages;
mod names;
mod open;
mod poll;
mod process;
pub(crate) mod reference;
mod signals;
mod socket_options;
mod sockets;
mod status;
pub(crate) mod table;
mod time;
mod timers;
mod wait;

use crate::fd::table::Fd;
use crate::gaps::Occasion;
use crate::host::{End, Host, HypercallReply, disturb};
use crate::kernel::Kernel;
use crate::outcome::{Outcome, SyscallError, encode_answer, refuse, unsupported};
use crate::thread::ThreadId;
use arguments::Ptr;
use caller::Caller;
use rustix::io::Errno;
use serde_json::json;
use squall_tracer::{Call, MESSAGE};
use table::{Entry, Support};

/// A thread that makes this many private calls in one event is in a loop, and must give way like any other.
const PRIVATE_CALLS_MAX: u64 = 200_000;

/// What a call means for the order of the threads.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// It concerns only its caller, and how many such calls there are may depend on the real machine. So it takes no
    /// time and uses up no decision.
    Private,
    Counted,
    /// Another thread could notice it, so it matters who runs next.
    SeenByOthers,
}

/// Carries out the call at which a thread has stopped, as far as that is possible now.
pub(crate) fn dispatch(kernel: &mut Kernel, thread: ThreadId, call: Call, host: &mut dyn Host) -> (Outcome, Effect) {
    let entry = table::find(call.number);
    let name = entry.map_or("syscall", Entry::name);
    let caller = &mut Caller::new(kernel, thread, call, name, host);
    // The call may end the thread, or replace the memory in which its arguments lie.
    let shown = caller
        .kernel
        .traces_calls
        .then(|| (caller.thread().tid, show_call(caller, entry)));
    let occasion = find_occasion(caller);
    let outcome = match entry.map(|entry| &entry.support) {
        Some(Support::Simulated { run, .. }) => run(caller),
        Some(Support::Native) => Err(SyscallError::Native),
        Some(Support::Absent { errno, why }) => unsupported(*errno, why),
        Some(Support::Refused { why }) => refuse(*why),
        None if call.number == MESSAGE => arguments::run(hypercall, caller),
        // Programs try calls that are newer than the kernel, and expect this.
        None => unsupported(
            Errno::NOSYS,
            "Linux 6.1, which is simulated, has no call with that number",
        ),
    };
    if let Some((tid, shown)) = shown {
        let fields = json!({ "pid": caller.pid.0, "tid": tid.0, "call": shown, "result": show_outcome(&outcome) });
        caller.host.trace("syscall", &|| fields.clone());
    }
    // A program says why it ends, and that may take many calls.
    let has_printed = caller.kernel.has_printed;
    let effect = find_effect(caller, entry, &outcome);
    let is_counted = effect != Effect::Private && !has_printed;
    caller.kernel.gaps.end_call(name, is_counted, occasion);
    let outcome = outcome.map_err(|error| match error {
        SyscallError::Unsupported(errno, why) => {
            note_gap(caller, why, true);
            SyscallError::Failed(errno)
        }
        SyscallError::Refused(why) if caller.pid == caller.kernel.processes.first && caller.kernel.jobs.is_empty() => {
            End::Refused(name, why).into()
        }
        SyscallError::Refused(why) => {
            let program = caller.process().name();
            End::Refused(name, format!("{why}. The caller was its process \"{program}\"")).into()
        }
        other => other,
    });
    (outcome, effect)
}

fn find_effect(caller: &mut Caller<'_>, entry: Option<&Entry>, outcome: &Outcome) -> Effect {
    let kernel = &mut *caller.kernel;
    let has_used_disk = std::mem::take(&mut kernel.files.has_used_disk);
    let has_used_real = std::mem::take(&mut kernel.files.has_used_real);
    // A debug log must not change the run that it is to explain.
    let has_printed = std::mem::take(&mut kernel.has_printed) && !kernel.rules.is_second_edition;
    let usual = entry.map_or(Effect::Counted, |entry| entry.effect);
    if matches!(outcome, Err(SyscallError::Native)) {
        // Most of these stop only for a trace of calls, which must not change the run.
        return Effect::Private;
    } else if has_printed && kernel.threads.private_calls < PRIVATE_CALLS_MAX {
        kernel.threads.private_calls += 1;
        return Effect::Private;
    } else if has_used_disk || caller.has_started_process || usual == Effect::SeenByOthers {
        return Effect::SeenByOthers;
    } else if (has_used_real || usual == Effect::Private) && kernel.threads.private_calls < PRIVATE_CALLS_MAX {
        kernel.threads.private_calls += 1;
        return Effect::Private;
    }
    Effect::Counted
}

fn find_occasion(caller: &Caller<'_>) -> Occasion {
    Occasion {
        pid: caller.pid,
        thread: caller.id,
        now: caller.kernel.clock.now(),
    }
}

/// Remembers that the current call has failed, or has had no effect, because the simulation lacks something.
fn note_gap(caller: &mut Caller<'_>, why: &'static str, has_failed: bool) {
    let occasion = find_occasion(caller);
    if let Some(gap) = caller.kernel.gaps.note(caller.name, why, has_failed, occasion) {
        disturb(caller.host, "unsupported-call", None, &|| gap.to_string());
    }
}

/// The call by which the host's own code in a process talks to the host.
fn hypercall(caller: &mut Caller<'_>, message: Ptr<u8>, len: usize, reply: Ptr<u8>, room: usize) -> Outcome {
    let message = caller.load_bytes(message, len)?;
    let answer = match caller.process().job {
        Some(job) => caller.kernel.answer_hypercall_of_job(job, &message),
        None => caller.host.answer_hypercall(&message),
    };
    match answer {
        HypercallReply::Bytes(bytes) => caller.store_bytes(reply, &bytes[..bytes.len().min(room)]),
        HypercallReply::AllowReading(path) => {
            caller.kernel.files.real.declare(&path);
            Ok(0)
        }
        HypercallReply::CreateFolder(path) => {
            let place = caller.place_of(Fd::CWD, &path)?;
            let path = caller.kernel.expand(place, true)?.absolute;
            caller
                .kernel
                .on_disk(caller.host, async |files| files.adopt_directories(&path).await)?;
            Ok(0)
        }
        HypercallReply::End(end) => Err(end.into()),
    }
}

fn show_call(caller: &Caller<'_>, entry: Option<&Entry>) -> String {
    let arguments = match entry.map(|entry| &entry.support) {
        Some(Support::Simulated { show, .. }) => show(caller),
        _ => caller.call.arguments[..3].iter().map(|it| format!("{it:#x}")).collect(),
    };
    let name = entry.map_or_else(|| format!("syscall_{}", caller.call.number), |it| it.name().to_owned());
    format!("{name}({})", arguments.join(", "))
}

fn show_outcome(outcome: &Outcome) -> String {
    match outcome {
        // Like the addresses among the arguments.
        Ok(0x1_0000_0000..) => "*".to_owned(),
        Ok(result) | Err(SyscallError::Delayed { result, .. }) => result.to_string(),
        Err(SyscallError::Yielded(answer)) => encode_answer(*answer).to_string(),
        Err(SyscallError::Failed(errno) | SyscallError::Unsupported(errno, _)) => {
            std::io::Error::from(*errno).to_string()
        }
        Err(SyscallError::Refused(_) | SyscallError::End(End::Refused(..) | End::Exceeded(..))) => {
            "is refused".to_owned()
        }
        Err(SyscallError::Blocked(_)) => "waits".to_owned(),
        Err(SyscallError::Interrupted(_)) => "is interrupted by a signal".to_owned(),
        Err(SyscallError::Native) => "is passed on to Linux".to_owned(),
        Err(SyscallError::RegistersReplaced | SyscallError::Exited | SyscallError::End(_)) => {
            "does not return".to_owned()
        }
    }
}
