//! A guest that ends or breaks the protocol fails its run, which names the node, the event and the last output.

use crate::guest::{END, Guest, MIB, RESULT};
use crate::lab::{Lab, Ran, exit, run};
use serde_json::json;

/// Runs a guest that answers `init`, and at its first request logs a line and takes the steps that `add` adds.
#[track_caller]
fn assert_fails_at_request(add: impl FnOnce(Guest) -> Guest, options: &str, code: i32, signature: &str) -> Ran {
    let waiting = Guest::new().serve().code("(drop (call $read_line))");
    let lab = Lab::with_guest(&add(waiting.log("last words")).echo());
    let ran = lab.run(options);
    let failure = &ran.fails(code, signature).json()["failure"];
    let (_, event) = &lab.read_logged_events()[0];
    assert!(event["t"].as_u64() > Some(0), "{event}");
    assert_eq!([&failure["node"], &failure["event"]], [&json!(0), &event["seq"]]);
    ran.says("The last output of n0 on standard error:").says("last words");
    ran
}

#[test]
fn a_trap_fails_the_run_and_names_its_function() {
    assert_fails_at_request(Guest::trap, "", exit::PANIC, "program/trap").says("n0 stopped in `main`");
}

#[test]
fn an_exit_fails_the_run_with_its_code() {
    assert_fails_at_request(|it| it.exit(7), "", exit::PANIC, "program/exit").says("n0 exited with code 7");
}

#[test]
fn returning_from_the_start_is_an_exit_too() {
    assert_fails_at_request(|it| it.code("(return)"), "", exit::PANIC, "program/exit").says("exited with code 0");
}

#[test]
fn a_panic_of_go_is_shown_from_its_first_line() {
    let panics = Guest::new().log("panic: no quorum").repeat(50, |it| it.log("a frame"));
    run(&panics.exit(2), "")
        .fails(exit::PANIC, "program/panic")
        .says(r"error:\n panic: no quorum\n a frame");
}

#[test]
fn an_unfinished_line_is_among_the_last_words() {
    run(&Guest::new().print(2, "half a li").trap(), "")
        .fails(exit::PANIC, "program/trap")
        .says("half a li");
}

#[test]
fn endless_recursion_is_a_trap_of_the_guest() {
    run(&Guest::new().code("(call $main)"), "")
        .fails(exit::PANIC, "program/trap")
        .says("4 MiB of call stack");
}

#[test]
fn an_endless_loop_is_stopped() {
    let spin = |guest: Guest| guest.forever(|it| it);
    assert_fails_at_request(spin, "--set system.work=1", exit::LIVENESS, "program/endless").says("`system.work`");
}

#[test]
fn an_endless_loop_of_calls_is_stopped() {
    let spin = |guest: Guest| guest.forever(|it| it.call("clock_time_get", &[1, 0, RESULT]));
    assert_fails_at_request(spin, "--set system.work=10", exit::LIVENESS, "program/endless");
}

#[test]
fn go_without_names_is_told_why_it_cannot_wait_for_signals() {
    let guest = Guest::new().posing_as_go().forever(|it| it.call("sched_yield", &[]));
    run(&guest, "")
        .fails(exit::LIVENESS, "program/endless")
        .says("`signal.Notify`");
}

#[test]
fn rust_is_told_that_there_are_no_threads() {
    run(&Guest::new().log("failed to spawn thread: Unsupported").trap(), "")
        .fails(exit::PANIC, "program/trap")
        .says("no threads");
}

#[test]
fn too_much_memory_fails_the_run() {
    let limit = "--set system.memory=2MiB";
    assert_fails_at_request(|it| it.grow(2 * MIB), limit, exit::PANIC, "program/memory").says("more than 2 MiB");
    run(&Guest::new().grow(2 * MIB - END).echo(), limit).passes();
}

#[test]
fn a_flood_in_one_event_fails_the_run() {
    let flood = |guest: Guest| guest.grow(MIB).forever(|it| it.write_memory(1, END, MIB));
    assert_fails_at_request(flood, "", exit::SAFETY, "line-protocol/flood").says("8 MiB");
}

#[test]
fn a_malformed_line_is_quoted_with_what_is_wrong() {
    let cases: [(&[u8], &str); 4] = [
        (b"starting up\n", "logs belong on standard error: starting up"),
        (b"{\"src\":\"n0\",\"body\":{}}\n", "missing field `dest`"),
        (b"{\"src\":\"n0\",\"dest\":\"n0\",\"body\":7}\n", "`body` is no object"),
        (b"{\xff}\n", "not UTF-8"),
    ];
    for (line, why) in cases {
        assert_fails_at_request(|it| it.print(1, line), "", exit::SAFETY, "line-protocol/malformed-line").says(why);
    }
}

#[test]
fn empty_lines_and_carriage_returns_are_allowed() {
    let line = r#"{"src":"n0","dest":"n0","body":{}}"#;
    run(&Guest::new().print(1, format!("\n \r\n{line}\r\n")).echo(), "").passes();
}

#[test]
fn a_message_to_nobody_fails_the_run() {
    for dest in ["n1", "n00", "c2", "kv"] {
        let send = |guest: Guest| guest.send(dest, &json!({}));
        assert_fails_at_request(send, "", exit::SAFETY, "line-protocol/unknown-destination").says(dest);
    }
}

#[test]
fn an_answer_without_its_result_fails_the_run() {
    let ran = Lab::with_guest(&Guest::new().echo()).run_program("--program node.wasm --workload unique-ids");
    ran.fails(exit::SAFETY, "line-protocol/unfit-answer")
        .says("must have an `id`");
}

#[test]
fn an_error_in_answer_to_init_fails_the_run() {
    let refuses = Guest::new().send("c100", &json!({ "type": "error", "code": 10, "in_reply_to": 1 }));
    run(&refuses.echo(), "")
        .fails(exit::SAFETY, "line-protocol/unfit-answer")
        .says("n0 answered `init` with");
}

#[test]
fn a_node_that_does_not_answer_init_is_told_how_to() {
    let ran = run(&Guest::new().forever(|it| it.code("(drop (call $read_line))")), "");
    ran.exits(exit::LIVENESS)
        .says("no-setup")
        .says("n0 has not answered `init`")
        .says("flush");
}

#[test]
fn a_node_that_stops_answering_fails_the_run() {
    let ran = run(
        &Guest::new()
            .serve()
            .serve()
            .forever(|it| it.code("(drop (call $read_line))")),
        "",
    );
    assert_eq!(ran.exits(exit::LIVENESS).json()["failure"]["kind"], "liveness");
}

#[test]
fn a_report_of_no_known_type_fails_the_run() {
    let send = |guest: Guest| guest.send("squall", &json!({ "type": "weather" }));
    assert_fails_at_request(send, "", exit::SAFETY, "line-protocol/unfit-report").says("weather");
}

#[test]
fn a_node_can_fail_the_run_itself() {
    let send = |guest: Guest| guest.send("squall", &json!({ "type": "fail", "text": "two owners" }));
    assert_fails_at_request(send, "", exit::SAFETY, "program/assertion").says("n0 reports: two owners");
}

#[test]
fn a_decision_must_not_change() {
    let decide = |index, value| json!({ "type": "decide", "index": index, "value": value });
    let agrees = |guest: Guest| guest.send("squall", &decide(1, 5)).send("squall", &decide(2, 6));
    run(&agrees(Guest::new()).echo(), "--set cluster.nodes=3").passes();
    let differs = |guest| agrees(guest).send("squall", &decide(1, 6));
    assert_fails_at_request(differs, "", exit::SAFETY, "program/decisions-differ")
        .says("decided 6 at index 1, where n0 has decided 5");
}

#[test]
fn a_decision_may_have_a_text_key() {
    let decide = |key, value| json!({ "type": "decide", "key": key, "value": value });
    // Beside an index, `key` is a spare field, which a released node may have.
    let by_index = json!({ "type": "decide", "index": 1, "key": "1", "value": 7 });
    let agrees = |guest: Guest| {
        guest
            .send("squall", &decide("1", 5))
            .send("squall", &decide("vote", 6))
            .send("squall", &by_index)
    };
    run(&agrees(Guest::new()).echo(), "--set cluster.nodes=3").passes();
    let differs = |guest| agrees(guest).send("squall", &decide("vote", 5));
    assert_fails_at_request(differs, "", exit::SAFETY, "program/decisions-differ")
        .says(r#"decided 5 for the key \"vote\", where n0 has decided 6"#);
    let without_value = Guest::new().send("squall", &json!({ "type": "decide", "key": "vote" }));
    run(&without_value.echo(), "").says("`decide` needs an `index`, or a text as `key`");
}

#[test]
fn a_type_of_reply_that_never_says_what_it_answers_is_named() {
    let run_with = |kind: &str| {
        let guest = Guest::new().repeat(3, Guest::serve);
        let guest = guest.repeat(5, |guest| guest.send("c0", &json!({ "type": kind })));
        run(&guest.echo(), "")
    };
    run_with("cas_ok").fails(exit::SAFETY, "line-protocol/no-in-reply-to");
    run_with("echo_ok").passes();
    run_with("gossip").passes();
}
