//! Carries out one call: finds its handler, traces it, and says what it means for the schedule.

use super::Caller;
use crate::fd::table::Fd;
use crate::host::{End, Host, HypercallReply};
use crate::kernel::Kernel;
use crate::outcome::{Effect, Outcome, SyscallError, encode_answer, lose_control, refuse, unsupported};
use crate::syscall::arguments::{self, Ptr};
use crate::syscall::table::{self, Entry, Support};
use crate::thread::{ThreadId, Wait};
use rustix::io::Errno;
use serde_json::json;
use squall_tracer::{Call, MESSAGE};

/// Carries out the call at which a thread has stopped, as far as that is possible now. The effect is never `Printing`.
pub(crate) fn dispatch(kernel: &mut Kernel, thread: ThreadId, call: Call, host: &mut dyn Host) -> (Outcome, Effect) {
    if kernel.awaits_release(kernel.threads[thread].pid, call) {
        return (Err(SyscallError::Blocked(Wait::Peer)), Effect::Private);
    }
    let entry = table::find(call.number);
    let name = entry.map_or("syscall", Entry::name);
    let caller = &mut Caller {
        pid: kernel.threads[thread].pid,
        kernel,
        host,
        id: thread,
        call,
        name,
        effect: entry.map_or(Effect::Counted, |entry| entry.effect),
        has_flushed: false,
    };
    // The call may end the thread, or replace the memory in which its arguments lie.
    let shown = caller
        .kernel
        .traces_calls
        .then(|| (caller.thread().tid, show_call(caller, entry)));
    let occasion = caller.find_occasion();
    // Such a call sends the pending packets even if it fails before it reaches the disk. Saved seeds rely on that.
    if table::changes_names(call.number) {
        caller.vfs().begin_changing();
    }
    let mut outcome = match entry.map(|entry| &entry.support) {
        Some(Support::Simulated { run, .. }) => match caller.thread().tracee.grow_stack() {
            Ok(()) => run(caller),
            Err(error) => Err(lose_control(error).into()),
        },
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
    if matches!(outcome, Err(SyscallError::Native))
        && let Err(error) = caller.thread().tracee.pass_on_call()
    {
        outcome = Err(lose_control(error).into());
    }
    if let Some((tid, shown)) = shown {
        let fields =
            json!({ "pid": caller.pid.number, "tid": tid.number, "call": shown, "result": show_outcome(&outcome) });
        caller.host.trace("syscall", &|| fields.clone());
    }
    caller.note_setbacks(&outcome);
    let effect = settle_effect(caller, &outcome);
    // A program says why it ends, and that may take many calls. So printing does not take it further from a gap.
    let is_counted = effect != Effect::Private && caller.effect != Effect::Printing;
    caller.kernel.gaps.end_call(name, is_counted, occasion);
    let outcome = outcome.map_err(|error| match error {
        SyscallError::Unsupported(errno, why) => {
            caller.note_failed_for_gap(why);
            SyscallError::Failed(errno)
        }
        // The host knows its only command, but must be told which other process has made the call.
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

/// Returns the effect by which the scheduler goes. Private calls have a budget, or a loop of them would stop the time.
fn settle_effect(caller: &mut Caller<'_>, outcome: &Outcome) -> Effect {
    let threads = &mut caller.kernel.threads;
    match caller.effect {
        // Most of these stop only for a trace of calls, which must not change the run.
        _ if matches!(outcome, Err(SyscallError::Native)) => Effect::Private,
        Effect::Printing | Effect::Private if threads.admit_private_call() => Effect::Private,
        Effect::Printing | Effect::SeenByOthers => Effect::SeenByOthers,
        Effect::Private | Effect::Counted => Effect::Counted,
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
            caller.vfs().adopt_folder(place)?;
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
