//! `squall debug`: serves GDB's remote protocol for one process of a replay.
//!
//! The debugger only reads, and its breakpoints are hidden in the tracer. So every replay is the recorded run.
//!
//! | module | what it owns |
//! |---|---|
//! | `subject` | which process the user means |
//! | `position` | a place in its life, errands and stops |
//! | `follower` | carrying out errands, on the thread of the run |
//! | `travel` | the replays that a move takes, forwards and backwards |
//! | `target` | the answers to GDB's requests |
//! | `frontend` | the socket, and starting GDB |

mod follower;
mod frontend;
mod position;
mod subject;
mod target;
mod travel;

use super::survey::{Candidate, SIGKILL, survey};
use frontend::Wire;
use gdbstub::common::Signal;
use gdbstub::stub::state_machine::GdbStubStateMachine;
use gdbstub::stub::{DisconnectReason, GdbStub, MultiThreadStopReason};
use gdbstub::target::ext::base::reverse_exec::ReplayLogPosition;
use gdbstub::target::ext::breakpoints::WatchKind;
use position::{Cause, Ending, Position, Stop};
use squall_base::{exit, plain, shell};
use squall_hosting::endings::describe_exit;
use squall_linux::{DebuggeeMemory, End};
use squall_run::run::inspection::{Frontend, Moment, Visit};
use std::ffi::OsString;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::{fs, io};
use target::{Process, Request, to_tid};
use travel::Traveller;

type StopReason = MultiThreadStopReason<u64>;

struct Session<'a> {
    visit: &'a Visit,
    subject: Candidate,
    traveller: Traveller,
    process: Process,
}

/// Returns GDB's exit code, or 0 if another debugger has connected.
pub(super) fn run(visit: &Visit, name: Option<&str>, frontend: &Frontend) -> Result<u8, String> {
    let (subject, tick) = subject::choose(&survey(visit)?, visit, name)?;
    let mut traveller = Traveller::new(visit, subject.clone());
    let mut stop = traveller.go(Position { tick, path: Vec::new() })?;
    if let Moment::Time(time) = visit.moment {
        // Nothing has happened since the last event.
        stop.time = time;
    }
    let folder = frontend::make_private_folder(&std::env::temp_dir());
    let folder = folder.map_err(|error| format!("no temporary folder can be made: {error}. Set TMPDIR"))?;
    let executable = find_executable(&stop, &folder.path().join("program"));
    let executable = executable.map_err(|error| format!("the program of {} cannot be read: {error}", subject.job))?;
    let memory = open_memory(&stop)?;
    let mut session = Session {
        visit,
        subject,
        traveller,
        process: Process::new(stop, memory, executable.clone(), visit.notify.clone()),
    };
    session.announce();
    match frontend {
        Frontend::Gdb {
            arguments,
            hand_over_terminal,
        } => {
            hand_over_terminal(true);
            let served = session.serve_gdb(&executable, &folder.path().join("socket"), arguments);
            hand_over_terminal(false);
            let (code, is_detached) = served?;
            if is_detached {
                session.traveller.finish();
            }
            Ok(code)
        }
        Frontend::Socket(path) => {
            if session.serve_socket(path)? {
                session.traveller.finish();
            }
            Ok(exit::PASSED)
        }
    }
}

/// Returns the path of the file that Linux has loaded. One that is only in memory is copied to `spare`.
///
/// In a container that file names another loader than the program's own does, and GDB would reject the original.
fn find_executable(stop: &Stop, spare: &Path) -> io::Result<PathBuf> {
    let link = format!("/proc/{}/exe", stop.real_id);
    match fs::canonicalize(&link) {
        Ok(path) => Ok(path),
        Err(_) => fs::copy(link, spare).map(|_| spare.to_owned()),
    }
}

fn open_memory(stop: &Stop) -> Result<DebuggeeMemory, String> {
    DebuggeeMemory::open(stop.real_id).map_err(|error| format!("the memory of the process cannot be read: {error}"))
}

/// Returns GDB's number for a signal of Linux on x86-64, if a process can cause it or be ended with it by a host.
fn convert_signal(signal: i32) -> Signal {
    match signal {
        1..=6 | 8 | 9 | 11 | 13..=15 => Signal(signal as u8),
        7 => Signal::SIGBUS,
        10 => Signal::SIGUSR1,
        12 => Signal::SIGUSR2,
        _ => Signal::UNKNOWN,
    }
}

impl Session<'_> {
    /// Tells the user where the process stands, and why.
    fn announce(&self) {
        let stop = &self.process.stop;
        let what = match &stop.cause {
            Cause::Fault(signal) => format!("has {}", describe_exit(&End::Killed(*signal))),
            Cause::End(Ending::Process(End::Killed(SIGKILL))) => "is killed".to_owned(),
            Cause::End(Ending::Process(end)) => format!("has {}", describe_exit(end)),
            Cause::End(Ending::Node) => "is ended by the crash of its node".to_owned(),
            Cause::End(Ending::Run) => "is at the end of the run".to_owned(),
            _ => "stands still".to_owned(),
        };
        let process = self.subject.describe();
        (self.visit.notify)(&format!("{}, {}: {process} {what}", stop.time, stop.locate()));
    }

    /// Returns GDB's exit code, and whether it has detached.
    fn serve_gdb(&mut self, executable: &Path, socket: &Path, arguments: &[OsString]) -> Result<(u8, bool), String> {
        let no_socket = |error: io::Error| format!("no socket can be made for GDB: {error}. Set TMPDIR");
        let listener = frontend::listen(socket).map_err(no_socket)?;
        let mut gdb = frontend::start_gdb(executable, socket, arguments).map_err(|error| {
            format!("`gdb` cannot be started: {error}. Install it, or connect another debugger with --listen")
        })?;
        let served = match frontend::accept_from(&mut gdb, &listener) {
            Ok(Some(stream)) => self.serve(stream),
            Ok(None) => Ok(false),
            Err(error) => Err(no_socket(error)),
        };
        drop(listener);
        let code = gdb.wait().ok().and_then(|status| status.code());
        Ok((code.map_or(exit::TROUBLE, |code| code as u8), served?))
    }

    /// Serves the first debugger that connects. Returns whether it has detached.
    fn serve_socket(&mut self, path: &Path) -> Result<bool, String> {
        let shown = plain::line(&path.to_string_lossy()).into_owned();
        let listener = frontend::listen(path).map_err(|error| {
            format!("--listen {shown}: {error}. Name a path at which nothing is yet, in a folder that you can write")
        })?;
        let connect = shell::quote(&format!("target remote {shown}"));
        (self.visit.notify)(&format!("waiting for a debugger, such as: gdb -ex {connect}"));
        let accepted = listener.accept();
        _ = fs::remove_file(path);
        let (stream, _) = accepted.map_err(|error| format!("--listen {shown}: {error}"))?;
        self.serve(stream)
    }

    /// Answers a debugger until it is gone. Returns whether it has detached, and so wants the run to go on.
    fn serve(&mut self, stream: UnixStream) -> Result<bool, String> {
        let broken = |error: &dyn std::fmt::Display| format!("the connection to the debugger has failed: {error}");
        let wire = Wire::new(stream).map_err(|error| broken(&error))?;
        let mut next = GdbStub::new(wire).run_state_machine(&mut self.process);
        loop {
            next = match next {
                // An editor may simply close the connection.
                Err(error) if error.is_connection_error() => return Ok(false),
                Err(error) => return Err(broken(&error)),
                Ok(GdbStubStateMachine::Idle(mut stub)) => match stub.borrow_conn().receive() {
                    Some(byte) => stub.incoming_data(&mut self.process, byte),
                    None => return Ok(false),
                },
                Ok(GdbStubStateMachine::Running(mut stub)) => {
                    let reason = self.travel(stub.borrow_conn())?;
                    stub.report_stop(&mut self.process, reason)
                }
                // The process has stopped before this Ctrl-C could reach it.
                Ok(GdbStubStateMachine::CtrlCInterrupt(stub)) => {
                    stub.interrupt_handled(&mut self.process, None::<StopReason>)
                }
                Ok(GdbStubStateMachine::Disconnected(mut stub)) => {
                    if stub.get_reason() == DisconnectReason::Kill {
                        stub.borrow_conn().confirm();
                    }
                    return Ok(stub.get_reason() == DisconnectReason::Disconnect);
                }
            };
        }
    }

    /// Carries out the request with which GDB has let the process run.
    fn travel(&mut self, wire: &mut Wire) -> Result<StopReason, String> {
        let Process { stop, traps, .. } = &self.process;
        let next = match &self.process.request {
            Some(Request::Forward(motion)) => self.traveller.advance(motion.clone(), &mut || wire.is_interrupted()),
            Some(Request::ContinueBack) => Some(self.traveller.continue_back(stop, traps)?),
            Some(Request::StepBack(thread)) => Some(self.traveller.step_back(stop, *thread)?),
            None => unreachable!("each way to run has set a request"),
        };
        let Some(next) = next else {
            return Ok(match &stop.cause {
                Cause::End(Ending::Process(End::Exited(code))) => StopReason::Exited(*code as u8),
                Cause::End(Ending::Process(End::Killed(signal))) => StopReason::Terminated(convert_signal(*signal)),
                _ => StopReason::Terminated(Signal::SIGKILL),
            });
        };
        self.process.memory = open_memory(&next)?;
        self.process.stop = next;
        let stop = &self.process.stop;
        let tid = to_tid(stop.thread());
        let with_signal = |signal| StopReason::SignalWithThread { tid, signal };
        let at_edge = |pos| StopReason::ReplayLog { tid: Some(tid), pos };
        Ok(match &stop.cause {
            Cause::Step => with_signal(Signal::SIGTRAP),
            Cause::Breakpoint => StopReason::SwBreak(tid),
            Cause::Watch(watchpoint) => StopReason::Watch {
                tid,
                kind: if watchpoint.sees_reads {
                    WatchKind::ReadWrite
                } else {
                    WatchKind::Write
                },
                addr: watchpoint.address,
            },
            Cause::Boundary(_) | Cause::Interrupt => with_signal(Signal::SIGINT),
            Cause::Fault(signal) => with_signal(convert_signal(*signal)),
            Cause::Start => at_edge(ReplayLogPosition::Begin),
            // The process is still there, so that the user can look at it, and go back.
            Cause::End(_) => {
                self.announce();
                at_edge(ReplayLogPosition::End)
            }
        })
    }
}
