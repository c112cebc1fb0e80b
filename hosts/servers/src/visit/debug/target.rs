//! Answers the requests of GDB's remote protocol from a replay that stands still. Nothing can be written.

use super::position::{Motion, Stop};
use gdbstub::common::{Pid, Signal, Tid};
use gdbstub::outputln;
use gdbstub::target::ext::auxv::{Auxv, AuxvOps};
use gdbstub::target::ext::base::BaseOps;
use gdbstub::target::ext::base::multithread::{
    MultiThreadBase, MultiThreadResume, MultiThreadResumeOps, MultiThreadSchedulerLocking,
    MultiThreadSchedulerLockingOps, MultiThreadSingleStep, MultiThreadSingleStepOps,
};
use gdbstub::target::ext::base::reverse_exec::{ReverseCont, ReverseContOps, ReverseStep, ReverseStepOps};
use gdbstub::target::ext::breakpoints::{
    Breakpoints, BreakpointsOps, HwWatchpoint, HwWatchpointOps, SwBreakpoint, SwBreakpointOps, WatchKind,
};
use gdbstub::target::ext::exec_file::{ExecFile, ExecFileOps};
use gdbstub::target::ext::libraries::{LibrariesSvr4, LibrariesSvr4Ops};
use gdbstub::target::ext::monitor_cmd::{ConsoleOutput, MonitorCmd, MonitorCmdOps};
use gdbstub::target::ext::thread_extra_info::{ThreadExtraInfo, ThreadExtraInfoOps};
use gdbstub::target::{Target, TargetError, TargetResult};
use gdbstub_arch::x86::X86_64_SSE;
use gdbstub_arch::x86::reg::X86_64CoreRegs;
use squall_base::plain;
use squall_linux::{DebuggeeMemory, Library, Traps, VECTOR_BYTES, WATCHPOINTS_MAX, Watchpoint};
use std::convert::Infallible;
use std::fmt::Write as _;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;
use std::sync::Arc;

const READ_ONLY: &str = "a replay cannot be changed: it would no longer be the recorded run";

/// Where GDB wants the process to go.
pub(super) enum Request {
    Forward(Motion),
    ContinueBack,
    StepBack(i32),
}

pub(super) struct Process {
    pub stop: Stop,
    pub memory: DebuggeeMemory,
    pub traps: Traps,
    /// It is set by the packet that lets the process run.
    pub request: Option<Request>,
    executable: PathBuf,
    notify: Arc<dyn Fn(&str) + Send + Sync>,
    /// What that packet has said so far: how to move, and the threads that it has named.
    motion: Motion,
    named: Vec<i32>,
}

impl Process {
    pub(super) fn new(
        stop: Stop,
        memory: DebuggeeMemory,
        executable: PathBuf,
        notify: Arc<dyn Fn(&str) + Send + Sync>,
    ) -> Self {
        Self {
            stop,
            memory,
            traps: Traps::default(),
            request: None,
            executable,
            notify,
            motion: Motion::default(),
            named: Vec::new(),
        }
    }

    fn refuse_change(&self) -> TargetResult<(), Self> {
        (self.notify)(READ_ONLY);
        Err(TargetError::NonFatal)
    }
}

pub(super) fn to_tid(thread: i32) -> Tid {
    Tid::new(thread as usize).expect("no thread has the ID 0")
}

/// Copies the piece of `whole` that a request asks for, and returns its length.
fn copy_piece(whole: &[u8], offset: u64, most: usize, buffer: &mut [u8]) -> usize {
    let rest = whole.get(offset as usize..).unwrap_or_default();
    let len = rest.len().min(most).min(buffer.len());
    buffer[..len].copy_from_slice(&rest[..len]);
    len
}

/// Takes registers in the orders of `user_regs_struct` and of `fxsave`.
fn convert_registers(general: &[u64; 27], vectors: &[u8; VECTOR_BYTES]) -> X86_64CoreRegs {
    let mut registers = X86_64CoreRegs {
        // GDB has rax, rbx, rcx, rdx, rsi, rdi, rbp and rsp, and then r8 to r15.
        regs: [10, 5, 11, 12, 13, 14, 4, 19, 9, 8, 7, 6, 3, 2, 1, 0].map(|place| general[place]),
        rip: general[16],
        eflags: general[18] as u32,
        ..X86_64CoreRegs::default()
    };
    registers.segments.cs = general[17] as u32;
    registers.segments.ss = general[20] as u32;
    // `fxsave` has two rows of control words, eight with the registers of x87, and then those of SSE.
    let (rows, _) = vectors.as_chunks::<16>();
    registers.fpu.fctrl = u16::from_le_bytes([vectors[0], vectors[1]]).into();
    registers.fpu.fstat = u16::from_le_bytes([vectors[2], vectors[3]]).into();
    registers.mxcsr = (u128::from_le_bytes(rows[1]) >> 64) as u32;
    registers.st = std::array::from_fn(|index| *rows[2 + index].first_chunk().expect("it has 10 of 16 bytes"));
    registers.xmm = std::array::from_fn(|index| u128::from_le_bytes(rows[10 + index]));
    registers
}

/// Splits a range into the aligned pieces that the processor can watch. It stops once they are too many.
fn split_range(mut address: u64, len: u64, kind: WatchKind) -> Vec<Watchpoint> {
    let end = address.saturating_add(len);
    let mut pieces = Vec::new();
    while address < end && pieces.len() < WATCHPOINTS_MAX {
        let len = 1 << address.trailing_zeros().min((end - address).ilog2()).min(3);
        pieces.push(Watchpoint {
            address,
            len,
            sees_reads: kind != WatchKind::Write,
        });
        address += u64::from(len);
    }
    pieces
}

impl Target for Process {
    type Arch = X86_64_SSE;
    type Error = Infallible;

    fn base_ops(&mut self) -> BaseOps<'_, X86_64_SSE, Infallible> {
        BaseOps::MultiThread(self)
    }

    fn support_breakpoints(&mut self) -> Option<BreakpointsOps<'_, Self>> {
        Some(self)
    }

    fn support_monitor_cmd(&mut self) -> Option<MonitorCmdOps<'_, Self>> {
        Some(self)
    }

    fn support_auxv(&mut self) -> Option<AuxvOps<'_, Self>> {
        Some(self)
    }

    fn support_exec_file(&mut self) -> Option<ExecFileOps<'_, Self>> {
        Some(self)
    }

    fn support_libraries_svr4(&mut self) -> Option<LibrariesSvr4Ops<'_, Self>> {
        Some(self)
    }
}

impl MultiThreadBase for Process {
    fn read_registers(&mut self, registers: &mut X86_64CoreRegs, tid: Tid) -> TargetResult<(), Self> {
        let found = self.stop.threads.iter().find(|(it, _)| to_tid(it.id) == tid);
        let (thread, vectors) = found.ok_or(TargetError::NonFatal)?;
        *registers = convert_registers(&thread.registers, &vectors.unwrap_or([0; _]));
        Ok(())
    }

    fn write_registers(&mut self, _: &X86_64CoreRegs, _: Tid) -> TargetResult<(), Self> {
        self.refuse_change()
    }

    fn read_addrs(&mut self, address: u64, bytes: &mut [u8], _: Tid) -> TargetResult<usize, Self> {
        self.memory.read(address, bytes).map_err(|_| TargetError::NonFatal)
    }

    fn write_addrs(&mut self, _: u64, bytes: &[u8], _: Tid) -> TargetResult<(), Self> {
        // GDB tries the packet with no bytes first.
        if bytes.is_empty() { Ok(()) } else { self.refuse_change() }
    }

    fn list_active_threads(&mut self, report: &mut dyn FnMut(Tid)) -> Result<(), Infallible> {
        for (thread, _) in &self.stop.threads {
            report(to_tid(thread.id));
        }
        Ok(())
    }

    fn support_resume(&mut self) -> Option<MultiThreadResumeOps<'_, Self>> {
        Some(self)
    }

    fn support_thread_extra_info(&mut self) -> Option<ThreadExtraInfoOps<'_, Self>> {
        Some(self)
    }
}

/// A signal that GDB passes on or holds back is ignored: the process gets those of the recorded run.
impl MultiThreadResume for Process {
    fn resume(&mut self) -> Result<(), Infallible> {
        self.motion.traps = self.traps.clone();
        self.request = Some(Request::Forward(std::mem::take(&mut self.motion)));
        Ok(())
    }

    fn clear_resume_actions(&mut self) -> Result<(), Infallible> {
        self.motion = Motion::default();
        self.named.clear();
        Ok(())
    }

    fn set_resume_action_continue(&mut self, tid: Tid, _: Option<Signal>) -> Result<(), Infallible> {
        self.named.push(tid.get() as i32);
        Ok(())
    }

    fn support_single_step(&mut self) -> Option<MultiThreadSingleStepOps<'_, Self>> {
        Some(self)
    }

    fn support_scheduler_locking(&mut self) -> Option<MultiThreadSchedulerLockingOps<'_, Self>> {
        Some(self)
    }

    fn support_reverse_cont(&mut self) -> Option<ReverseContOps<'_, Tid, Self>> {
        Some(self)
    }

    fn support_reverse_step(&mut self) -> Option<ReverseStepOps<'_, Tid, Self>> {
        Some(self)
    }
}

impl MultiThreadSingleStep for Process {
    fn set_resume_action_step(&mut self, tid: Tid, signal: Option<Signal>) -> Result<(), Infallible> {
        self.motion.stepping = Some(tid.get() as i32);
        self.set_resume_action_continue(tid, signal)
    }
}

impl MultiThreadSchedulerLocking for Process {
    fn set_resume_action_scheduler_lock(&mut self) -> Result<(), Infallible> {
        self.motion.only = Some(self.named.clone());
        Ok(())
    }
}

impl ReverseCont<Tid> for Process {
    fn reverse_cont(&mut self) -> Result<(), Infallible> {
        self.request = Some(Request::ContinueBack);
        Ok(())
    }
}

impl ReverseStep<Tid> for Process {
    fn reverse_step(&mut self, tid: Tid) -> Result<(), Infallible> {
        self.request = Some(Request::StepBack(tid.get() as i32));
        Ok(())
    }
}

impl Breakpoints for Process {
    fn support_sw_breakpoint(&mut self) -> Option<SwBreakpointOps<'_, Self>> {
        Some(self)
    }

    fn support_hw_watchpoint(&mut self) -> Option<HwWatchpointOps<'_, Self>> {
        Some(self)
    }
}

impl SwBreakpoint for Process {
    fn add_sw_breakpoint(&mut self, address: u64, _: usize) -> TargetResult<bool, Self> {
        self.traps.breakpoints.insert(address);
        Ok(true)
    }

    fn remove_sw_breakpoint(&mut self, address: u64, _: usize) -> TargetResult<bool, Self> {
        self.traps.breakpoints.remove(&address);
        Ok(true)
    }
}

impl HwWatchpoint for Process {
    fn add_hw_watchpoint(&mut self, address: u64, len: u64, kind: WatchKind) -> TargetResult<bool, Self> {
        /// Linux refuses to watch its own half of the addresses.
        const USER_END: u64 = (1 << 47) - 4_096;
        let pieces = split_range(address, len, kind);
        // One register stays free for the way to a position. For reads alone, GDB goes on to ask for all accesses.
        let fits = self.traps.watchpoints.len() + pieces.len() < WATCHPOINTS_MAX;
        let is_possible = fits && kind != WatchKind::Read && address.saturating_add(len) <= USER_END;
        if is_possible {
            self.traps.watchpoints.extend(pieces);
        }
        Ok(is_possible)
    }

    fn remove_hw_watchpoint(&mut self, address: u64, len: u64, kind: WatchKind) -> TargetResult<bool, Self> {
        for piece in split_range(address, len, kind) {
            if let Some(place) = self.traps.watchpoints.iter().position(|it| *it == piece) {
                self.traps.watchpoints.remove(place);
            }
        }
        Ok(true)
    }
}

impl MonitorCmd for Process {
    fn handle_monitor_cmd(&mut self, command: &[u8], mut out: ConsoleOutput<'_>) -> Result<(), Infallible> {
        if command.trim_ascii() != b"when" {
            outputln!(out, "monitor when: says the time, the event and the faults in force");
            return Ok(());
        }
        outputln!(out, "{}, {}", self.stop.time, self.stop.locate());
        if self.stop.faults.is_empty() {
            outputln!(out, "no fault is in force");
        }
        for fault in &self.stop.faults {
            outputln!(out, "{fault}");
        }
        Ok(())
    }
}

impl ThreadExtraInfo for Process {
    fn thread_extra_info(&self, tid: Tid, buffer: &mut [u8]) -> Result<usize, Infallible> {
        let found = self.stop.threads.iter().find(|(it, _)| to_tid(it.id) == tid);
        let text = found.map(|(it, _)| format!("{} {}", plain::line(&it.name), it.state));
        Ok(copy_piece(text.unwrap_or_default().as_bytes(), 0, usize::MAX, buffer))
    }
}

impl Auxv for Process {
    fn get_auxv(&self, offset: u64, most: usize, buffer: &mut [u8]) -> TargetResult<usize, Self> {
        let words = self.stop.auxiliary_vector.as_flattened();
        let bytes: Vec<u8> = words.iter().flat_map(|word| word.to_le_bytes()).collect();
        Ok(copy_piece(&bytes, offset, most, buffer))
    }
}

impl ExecFile for Process {
    fn get_exec_file(&self, _: Option<Pid>, offset: u64, most: usize, buffer: &mut [u8]) -> TargetResult<usize, Self> {
        Ok(copy_piece(self.executable.as_os_str().as_bytes(), offset, most, buffer))
    }
}

impl LibrariesSvr4 for Process {
    fn get_libraries_svr4(&self, offset: u64, most: usize, buffer: &mut [u8]) -> TargetResult<usize, Self> {
        let libraries = self.memory.list_libraries(&self.stop.auxiliary_vector);
        let mut list = r#"<library-list-svr4 version="1.0""#.to_owned();
        if let Some(program) = libraries.first() {
            _ = write!(list, r#" main-lm="{:#x}""#, program.entry);
        }
        list += ">";
        for library in libraries.iter().skip(1) {
            let Library {
                entry, bias, dynamic, ..
            } = library;
            if let Some(name) = library.path.as_ref().map(html_escape::encode_double_quoted_attribute) {
                _ = write!(
                    list,
                    r#"<library name="{name}" lm="{entry:#x}" l_addr="{bias:#x}" l_ld="{dynamic:#x}" lmid="0x0"/>"#
                );
            }
        }
        list += "</library-list-svr4>";
        Ok(copy_piece(list.as_bytes(), offset, most, buffer))
    }
}
