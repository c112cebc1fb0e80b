//! Traces copies of this very program, without a simulated kernel.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
#![expect(
    clippy::disallowed_types,
    reason = "the traced code reads the clock that the tracer shows"
)]

use squall_tracer::{Call, Filter, ForkAdvice, MESSAGE, SCRATCH, Stop, Template, Tracee, copy_process, exchange};
use squall_tracer::{Observer, Point, Traps, observe};
use std::io::{ErrorKind, Write};
use std::os::fd::AsRawFd;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, SystemTime};

const TRAPPED: i64 = libc::SYS_getppid;

/// A process that calls `main`, and is killed with this value.
struct Guest {
    tracee: Tracee,
    template: Template,
}

impl Guest {
    fn start(main: fn()) -> Self {
        let filter = Filter {
            trapped: std::iter::once(TRAPPED as u32..=TRAPPED as u32).collect(),
            ..Filter::default()
        };
        Self::start_with(&filter, main)
    }

    fn start_with(filter: &Filter, main: fn()) -> Self {
        // Another test may hold a lock of `std` at the instant of the fork.
        let mut tries = std::iter::repeat_with(|| Template::start(filter, &[], main)).take(1_000);
        let started = tries.find(|it| !it.as_ref().is_err_and(|error| error.kind() == ErrorKind::Deadlock));
        let mut template = started.unwrap().unwrap();
        let tracee = template.spawn().unwrap().tracee;
        Self { tracee, template }
    }
}

impl Drop for Guest {
    fn drop(&mut self) {
        self.tracee.kill(std::iter::empty());
    }
}

struct Breakpoints(Rc<Traps>);

impl Observer for Breakpoints {
    fn traps(&self) -> Rc<Traps> {
        Rc::clone(&self.0)
    }

    fn pause(&self, _: &Tracee, _: Point) {}
}

/// Runs to the next stop that does not depend on the speed of the machine.
fn run(tracee: &mut Tracee) -> Stop {
    loop {
        match tracee.resume().unwrap() {
            Stop::Computing => {}
            stop => return stop,
        }
    }
}

fn run_to_call(tracee: &mut Tracee, number: i64) -> Call {
    match run(tracee) {
        Stop::Call(call) if call.number == number => call,
        stop => panic!("it has stopped at {stop:?}"),
    }
}

fn report(number: u64) {
    exchange(&number.to_ne_bytes(), &mut []);
}

/// Runs to the next [`report`], and returns its number.
fn take_report(tracee: &mut Tracee) -> u64 {
    let call = run_to_call(tracee, MESSAGE);
    let mut bytes = [0; 8];
    tracee.memory().read(call.arguments[0], &mut bytes).unwrap();
    tracee.answer(0);
    u64::from_ne_bytes(bytes)
}

#[test]
fn a_call_gets_the_answer_of_the_tracer_even_after_an_injected_one() {
    let mut guest = Guest::start(|| report(std::process::id().into()));
    run_to_call(&mut guest.tracee, libc::SYS_getpid);
    let real = guest.tracee.inject(Call::new(libc::SYS_getpid, &[])).unwrap();
    assert_eq!(real, i64::from(guest.tracee.id()));
    guest.tracee.answer(42);
    assert_eq!(take_report(&mut guest.tracee), 42);
}

#[test]
fn a_trapped_call_gets_its_answer_also_if_the_thread_reaches_it_in_single_steps() {
    let mut guest = Guest::start(|| {
        report(std::os::unix::process::parent_id().into());
        // SAFETY: Every processor of x86-64 has this instruction.
        unsafe { std::arch::x86_64::_rdtsc() };
        report(std::os::unix::process::parent_id().into());
    });
    run_to_call(&mut guest.tracee, TRAPPED);
    guest.tracee.answer(7);
    assert_eq!(take_report(&mut guest.tracee), 7);
    assert!(matches!(run(&mut guest.tracee), Stop::Counter));
    guest.tracee.answer_counter(0);
    let mut steps = std::iter::repeat_with(|| guest.tracee.single_step().unwrap());
    assert!(matches!(steps.find_map(|stop| stop), Some(Stop::Call(call)) if call.number == TRAPPED));
    guest.tracee.answer(8);
    assert_eq!(take_report(&mut guest.tracee), 8);
}

#[test]
fn the_clock_and_the_counter_show_what_the_tracer_says() {
    let mut guest = Guest::start(|| {
        report(SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs());
        // SAFETY: Every processor of x86-64 has this instruction.
        report(unsafe { std::arch::x86_64::_rdtsc() });
    });
    let page = guest.template.clock_page();
    page.show(Duration::ZERO, Duration::from_secs(1_234));
    page.allow_readings(10);
    assert_eq!(take_report(&mut guest.tracee), 1_234);
    assert_eq!(page.count_readings_left(), 9);
    assert!(matches!(run(&mut guest.tracee), Stop::Counter));
    guest.tracee.answer_counter(5 << 32 | 6);
    assert_eq!(take_report(&mut guest.tracee), 5 << 32 | 6);
}

#[test]
fn a_spin_loop_stops_until_its_flag_changes() {
    static IS_SET: AtomicBool = AtomicBool::new(false);
    let mut guest = Guest::start(|| {
        while !IS_SET.load(Relaxed) {
            std::hint::spin_loop();
        }
        report(1);
    });
    let Stop::Spinning(first) = run(&mut guest.tracee) else {
        panic!("it does not spin");
    };
    assert!(matches!(run(&mut guest.tracee), Stop::Spinning(second) if second == first));
    // A fork has the same addresses.
    guest.tracee.memory().write(IS_SET.as_ptr() as u64, &[1]).unwrap();
    assert_eq!(take_report(&mut guest.tracee), 1);
}

#[test]
fn a_copy_and_its_original_go_on_apart_from_the_same_call() {
    let mut guest = Guest::start(|| report(std::process::id().into()));
    run_to_call(&mut guest.tracee, libc::SYS_getpid);
    let advice = ForkAdvice::read(&guest.tracee).unwrap();
    let mut copy = copy_process(&mut [&mut guest.tracee], &advice).unwrap().remove(0);
    copy.answer(1);
    guest.tracee.answer(2);
    assert_eq!([take_report(&mut copy), take_report(&mut guest.tracee)], [1, 2]);
    copy.kill(std::iter::empty());
    // The ID of a dead process may be another's by now.
    assert!(copy.memory().read(SCRATCH, &mut [0]).is_err());
}

#[test]
fn an_inherited_descriptor_allows_nothing() {
    let (_reader, mut writer) = std::io::pipe().unwrap();
    let mut guest = Guest::start(|| report(0));
    assert!(guest.template.inherited_descriptors().contains(&writer.as_raw_fd()));
    take_report(&mut guest.tracee);
    let write = Call::new(libc::SYS_write, &[writer.as_raw_fd() as u64, SCRATCH, 1]);
    assert_eq!(guest.tracee.inject(write).unwrap(), -i64::from(libc::EBADF));
    writer.write_all(b"ours still works").unwrap();
}

#[test]
fn a_debuggers_breakpoints_leave_the_jump_of_a_fast_path_whole() {
    let mut guest = Guest::start(|| {
        loop {
            // SAFETY: The call has no arguments, and all registers that change are named.
            unsafe {
                // These are the last instructions of Go's `Syscall6`.
                std::arch::asm!(
                    "mov r10, rsi", "mov rdx, rdi", "mov rsi, rcx", "mov rdi, rbx", "syscall",
                    inout("rax") TRAPPED => _,
                    clobber_abi("C"),
                );
            }
        }
    });
    let tracee = &mut guest.tracee;
    run_to_call(tracee, TRAPPED);
    let site = tracee.instruction_pointer() - 2;
    assert!(tracee.add_fast_path(TRAPPED, &mut Vec::new()).unwrap());
    for breakpoints in [vec![site - 3], vec![site - 6, site - 3]] {
        tracee.answer(0);
        let traps = Traps {
            breakpoints: breakpoints.into_iter().collect(),
            ..Traps::default()
        };
        observe(Rc::new(Breakpoints(Rc::new(traps))), || run_to_call(tracee, TRAPPED));
    }
}

#[test]
fn a_stub_relays_a_call_unless_a_debugger_watches() {
    let mut guest = Guest::start_with(&Filter::default(), || {
        let mut result = 0;
        loop {
            // SAFETY: The tracer answers the call, and all registers that change are named.
            unsafe {
                std::arch::asm!(
                    "nop", "mov eax, {write}", "syscall",
                    write = const libc::SYS_write,
                    inout("rdi") result => _, in("rsi") b"text".as_ptr(), in("rdx") 4, out("rax") result,
                    clobber_abi("C"),
                );
            }
        }
    });
    let tracee = &mut guest.tracee;
    run_to_call(tracee, libc::SYS_write);
    let registers = tracee.list_registers();
    assert!(tracee.add_fast_path(libc::SYS_write, &mut Vec::new()).unwrap());
    // Returns the number of the call at which Linux has stopped the thread.
    let mut go_on = |result: i64| -> i64 {
        tracee.answer(result);
        let call = run_to_call(tracee, libc::SYS_write);
        let mut bytes = [0; 4];
        tracee.memory().read(call.arguments[1], &mut bytes).unwrap();
        assert_eq!((call.arguments[0] as i64, &bytes), (result, b"text"));
        let real = std::fs::read_to_string(format!("/proc/{}/syscall", tracee.id())).unwrap();
        real.split(' ').next().unwrap().parse().unwrap()
    };
    let debugger = Rc::new(Breakpoints(Rc::default()));
    assert_eq!([go_on(7), go_on(8)], [libc::SYS_getppid; 2]);
    assert_eq!(observe(debugger, || go_on(9)), libc::SYS_write);
    assert_eq!([go_on(10), go_on(0)], [libc::SYS_getppid; 2]);
    assert_eq!(tracee.list_registers(), registers);
}
