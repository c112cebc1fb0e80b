//! The tracer's own thread works as usual while it shares the traps of the traced threads.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
#![expect(clippy::disallowed_methods, reason = "a new thread inherits the traps")]

use squall_tracer::{Filter, Template, with_shared_traps};
use std::arch::x86_64::{__cpuid, _rdtsc};
use std::io::ErrorKind;
use std::os::unix::process::ExitStatusExt;
use std::process::Command;

fn start_template() -> Template {
    // Another test may hold a lock of `std` at the instant of the fork.
    let mut tries = std::iter::repeat_with(|| Template::start(&Filter::default(), &[], || {})).take(1_000);
    let started = tries.find(|it| !it.as_ref().is_err_and(|error| error.kind() == ErrorKind::Deadlock));
    started.unwrap().unwrap()
}

fn resume_a_thread(template: &mut Template) {
    template.spawn().unwrap().tracee.kill(std::iter::empty());
}

fn is_trapped() -> bool {
    let mut mode: libc::c_int = 0;
    // SAFETY: It writes one number.
    unsafe { libc::prctl(libc::PR_GET_TSC, &raw mut mode) };
    mode == libc::PR_TSC_SIGSEGV
}

fn read_counter() -> u64 {
    // SAFETY: Every x86-64 processor has the instruction.
    unsafe { _rdtsc() }
}

#[test]
fn the_tracer_can_use_the_trapped_instructions_and_loses_its_traps_afterwards() {
    let vendor = __cpuid(0).ebx;
    with_shared_traps(|| {
        let mut template = start_template();
        assert!(is_trapped());
        assert_ne!(read_counter(), 0);
        assert!(!is_trapped());

        resume_a_thread(&mut template);
        assert!(is_trapped());
        assert_eq!(__cpuid(0).ebx, vendor);

        resume_a_thread(&mut template);
        assert_ne!(std::thread::spawn(read_counter).join().unwrap(), 0);
        assert!(is_trapped());
    });
    assert!(!is_trapped());

    resume_a_thread(&mut start_template());
    assert!(!is_trapped());
}

/// Makes a test's own program crash, if `FAULT` is set.
#[test]
fn a_real_fault_of_the_tracer_still_ends_it() {
    if std::env::var_os("FAULT").is_some() {
        with_shared_traps(|| {
            let _template = start_template();
            // SAFETY: None. The address is not canonical, so it causes the same kind of fault as a trap does.
            unsafe { std::ptr::without_provenance::<u8>(1 << 63).read_volatile() };
        });
    }
    let mut again = Command::new(std::env::current_exe().unwrap());
    let ended = again.arg("a_real_fault").env("FAULT", "1").output().unwrap();
    assert_eq!(ended.status.signal(), Some(libc::SIGSEGV));
}
