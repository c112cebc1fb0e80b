//! The ways in which a process ends by itself.

use super::*;
use crate::lab::assert_fails;

#[test]
fn an_exit_is_a_finding_with_a_capsule_and_the_last_words() {
    let sim = expect::<u8>("", || {
        eprintln!("cannot go on");
        std::process::exit(3)
    });
    assert_fails(
        sim,
        &[
            "keeps-running/stops",
            "a has stopped",
            "exited with code 3",
            "cannot go on",
            ".capsule.json",
        ],
    );
}

#[test]
fn an_abort_is_a_finding() {
    assert_fails(
        expect::<u8>("", || std::process::abort()),
        &["keeps-running/dies", "its process aborted", ".capsule.json"],
    );
}

#[test]
fn an_overflow_of_a_stack_is_a_finding() {
    fn descend(depth: u64) -> u64 {
        if depth == u64::MAX {
            0
        } else {
            std::hint::black_box(descend(depth + 1)) + 1
        }
    }
    assert_fails(
        expect("", || Ok(std::thread::spawn(|| descend(0)).join().unwrap())),
        &["keeps-running/dies", "has overflowed its stack"],
    );
}

#[test]
fn a_panic_of_any_thread_is_a_finding_with_its_line() {
    let sim = expect("false", || {
        Ok(std::thread::spawn(|| panic!("in a thread")).join().is_ok())
    });
    assert_fails(
        sim,
        &[
            "panicked at systems/tokio/tests/tokio-suite/processes/endings.rs:",
            "in a thread",
        ],
    );
}

#[test]
fn a_panic_of_a_task_is_found_although_the_program_has_replaced_the_hook() {
    let host = || async {
        std::panic::set_hook(Box::new(|_| {}));
        _ = squall_tokio::spawn(async { panic!("unheard") }).await;
        Ok(())
    };
    assert_fails(own().host("a", host).client("c", wait_a_second), &["unheard"]);
}

#[test]
fn a_host_can_return_an_error_and_command_the_test() {
    let host = || async {
        sim::crash("b");
        sleep(Duration::from_millis(500)).await;
        Ok(TcpStream::connect("b:7").await.map(drop)?)
    };
    let sim = own().host("a", host).host("b", || answer_with(async || Ok(1)));
    assert_fails(sim.client("c", wait_a_second), &["test/a-fails-connection-refused"]);
}
