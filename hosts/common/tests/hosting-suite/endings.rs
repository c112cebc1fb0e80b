//! From an ending to an excuse or a failure.

use squall_engine::verdict::FailureKind;
use squall_hosting::endings::{Cause, Crash, FatalSignal, describe_crash, describe_halt, find_excuse};
use squall_hosting::incidents::Excuse;
use squall_hosting::panics::{Origin, Panic, SanitizerReport};
use squall_linux::{Connection, End, Limit};

fn crash(cause: Cause) -> Crash {
    Crash {
        job: None,
        child: None,
        cause,
        output_tail: "its last line".to_owned(),
        gap: None,
        connection: Connection::Untried,
        missing_code: None,
    }
}

fn in_child(crash: Crash) -> Crash {
    Crash {
        child: Some("worker".to_owned()),
        ..crash
    }
}

fn panic_of(origin: Origin) -> Crash {
    crash(Cause::Panic(Panic {
        origin,
        ..Panic::of_rust("no room".to_owned(), "src/log.rs:3")
    }))
}

fn signal(number: i32, explanation: Option<&str>) -> Crash {
    crash(Cause::Signal(FatalSignal {
        number,
        function: Some("put".to_owned()),
        explanation: explanation.map(str::to_owned),
    }))
}

fn race() -> Crash {
    crash(Cause::Sanitizer(SanitizerReport {
        tool: "ThreadSanitizer".to_owned(),
        error: "data race".to_owned(),
        place: "set.c:53".to_owned(),
        lines: String::new(),
    }))
}

#[test]
fn a_disk_error_excuses_a_stop_that_the_program_has_chosen() {
    for crash in [panic_of(Origin::Program), signal(libc::SIGABRT, Some("cannot sync"))] {
        assert_eq!(find_excuse(&crash, true), Some(Excuse::DiskError), "{crash:?}");
        assert_eq!(find_excuse(&crash, false), None, "{crash:?}");
    }
}

#[test]
fn a_disk_error_excuses_no_mistake_of_the_program() {
    let double_free = signal(libc::SIGABRT, Some("free(): double free detected"));
    for crash in [
        panic_of(Origin::Runtime),
        signal(libc::SIGSEGV, None),
        double_free,
        race(),
    ] {
        assert_eq!(find_excuse(&crash, true), None, "{crash:?}");
    }
}

#[test]
fn a_broken_pipe_excuses_only_a_child() {
    let crash = panic_of(Origin::BrokenPipe);
    assert_eq!(find_excuse(&crash, false), None);
    assert_eq!(find_excuse(&in_child(crash), false), Some(Excuse::BrokenConnection));
}

#[test]
fn each_kind_of_crash_has_its_signature() {
    for (crash, signature) in [
        (panic_of(Origin::Program), "panic/src/log.rs:3"),
        (signal(libc::SIGSEGV, None), "keeps-running/dies"),
        (race(), "sanitizer/data-race/set.c:53"),
    ] {
        assert_eq!(describe_crash(&crash, "n0").signature, signature);
    }
}

#[test]
fn a_fatal_signal_names_the_child_and_the_function_and_shows_the_output() {
    let failure = describe_crash(&in_child(signal(libc::SIGSEGV, None)), "n0");
    assert_eq!(
        failure.message,
        "the child \"worker\" of n0 has used an invalid address in `put`"
    );
    assert!(failure.details.ends_with("its last line"), "{}", failure.details);
}

#[test]
fn what_squall_cannot_simulate_gives_no_verdict() {
    let advice = || "do without".to_owned();
    for (end, signature) in [
        (End::Refused("ptrace", advice()), "unsupported/ptrace"),
        (End::Unreadable(advice()), "unsupported/reading"),
        (End::Exceeded(Limit::Memory, advice()), "unsupported/memory"),
        (End::Exceeded(Limit::RealMachine, advice()), "unsupported/limit"),
    ] {
        let failure = describe_halt("n0", &end).unwrap();
        assert_eq!(failure.kind, FailureKind::Inconclusive);
        assert_eq!(failure.signature, signature);
        assert!(failure.message.ends_with(": do without"), "{}", failure.message);
    }
}

#[test]
fn an_exit_is_left_to_the_owner() {
    for end in [End::Exited(1), End::Killed(libc::SIGKILL), End::Returned(Ok(()))] {
        assert!(describe_halt("n0", &end).is_none(), "{end:?}");
    }
}

#[test]
fn an_unknown_class_is_of_the_network_only_by_what_the_kernel_has_seen() {
    for (origin, expected) in [
        (Origin::FailedConnection, [true, true, true]),
        (Origin::FailedRequest, [false, true, true]),
        (Origin::Library, [false, false, true]),
        (Origin::Program, [false; 3]),
        (Origin::Assertion, [false; 3]),
        (Origin::Runtime, [false; 3]),
    ] {
        let found = [Connection::Untried, Connection::Tried, Connection::JustFailed].map(|connection| {
            let crash = Crash {
                connection,
                ..panic_of(origin)
            };
            crash.is_failed_connection()
        });
        assert_eq!(found, expected, "{origin:?}");
    }
}
