//! The stories of real servers, on traces that are written here: `app` on n0 uses `db` on n1.

use serde_json::{Value, json};
use simulator::internal::trace::format;
use squall_story::chronicle::Chronicle;
use squall_story::explain::{LINES, Question};

const MILLISECOND: u64 = 1_000_000;

#[derive(Default)]
struct Run {
    events: Vec<Value>,
    now: u64,
    /// Whether n0 runs `db` too.
    is_cluster: bool,
}

/// A story as one text with a line for each step, and its leads likewise.
struct Told {
    steps: String,
    leads: String,
    /// The state of each node, and their last lines.
    nodes: String,
    chronicle: Chronicle,
}

impl Run {
    /// Adds an event at `place`, and returns its number.
    fn add(&mut self, place: &str, kind: &str, cause: Option<u64>, mut fields: Value) -> u64 {
        let seq = self.events.len() as u64 + 1;
        if let Some((letter, number)) = place.split_at_checked(1) {
            fields[if letter == "n" { "node" } else { "client" }] = number.parse::<u16>().unwrap().into();
        }
        fields["seq"] = seq.into();
        fields["t"] = self.now.into();
        fields["kind"] = kind.into();
        if let Some(cause) = cause {
            fields["cause"] = cause.into();
        }
        self.events.push(fields);
        seq
    }

    fn wait(&mut self, milliseconds: u64) {
        self.now += milliseconds * MILLISECOND;
    }

    /// Sends a packet, which arrives a millisecond later unless it has a reason to be lost. Returns that event.
    fn send(&mut self, [from, to]: [&str; 2], kind: &str, message: Value, loss: Option<&str>) -> u64 {
        let mut packet = json!({ "from": from, "to": to, "type": kind });
        packet["message"] = message;
        let sent = self.add(from, "send", None, packet.clone());
        self.wait(1);
        let arrival = match (loss, &from[..1], &to[..1]) {
            (Some(reason), ..) => {
                packet["reason"] = reason.into();
                "drop"
            }
            (None, "c", _) => "request",
            (None, _, "c") => "response",
            _ => "deliver",
        };
        self.add(to, arrival, Some(sent), packet)
    }

    fn say(&mut self, ends: [&str; 2], tcp: u64, text: &str, loss: Option<&str>) -> u64 {
        self.send(ends, "data", json!({ "tcp": tcp, "text": text }), loss)
    }

    fn ask(&mut self, [from, to]: [&str; 2], tcp: u64, request: &str, answer: &str) -> u64 {
        self.say([from, to], tcp, request, None);
        self.say([to, from], tcp, answer, None)
    }

    /// Adds more requests than a story can hold, none of which matters.
    fn work(&mut self, first: u64) {
        for number in first..first + 60 {
            self.ask(["n0", "n1"], 1, &format!("GET item-{number}"), "plenty");
            self.wait(50);
        }
    }

    /// Adds an event as a release has stored it, so that the reader must migrate it.
    fn disturb(&mut self, kind: &str, words: &str, milliseconds: u64) {
        let fields = json!({ "disturbance": words, "nanoseconds": milliseconds * MILLISECOND });
        self.add("n1", kind, None, fields);
    }

    fn print(&mut self, place: &str, line: &str) -> u64 {
        let log = json!([{ "level": "info", "target": "db", "text": line }]);
        self.add(place, "timer", None, json!({ "squall:log": log }))
    }

    /// Adds a transaction with these steps and one request.
    fn transact(&mut self, process: u64, steps: &Value, request: &str) -> u64 {
        let client = format!("c{process}");
        let asked = json!({ "process": process, "operation": { "op": "txn", "value": steps } });
        let call = self.add(&client, "invoke", None, asked);
        let answered = self.ask([&client, "n1"], 10 + process, request, "OK");
        self.add(
            &client,
            "return",
            Some(answered),
            json!({ "process": process, "reply": "done" }),
        );
        call
    }

    /// Ends the run with a line of a test, in the step of the event `at`.
    fn fail_test(mut self, at: Option<u64>, line: &str) -> Told {
        let at = at.unwrap_or_else(|| self.add("c0", "timer", None, json!({})));
        self.events[at as usize - 1]["squall:log"] = json!([{ "level": "info", "target": "audit", "text": line }]);
        self.fail(at, "test", &[])
    }

    fn fail(mut self, at: u64, property: &str, operations: &[u64]) -> Told {
        let violation = json!({
            "property": property, "rule": "r", "message": "failed", "event": at, "at": self.now,
            "nodes": [], "entries": [], "operations": operations,
        });
        self.add("", "violation", Some(at), violation);
        let first = if self.is_cluster { "db" } else { "app" };
        let header = json!({
            "schema": "squall-trace/2", "tool": "t", "scenario": "s", "seed": "0x0000000000000001", "nodes": 2,
            "clients": 1, "clock": "ns", "rng": "r",
            "run": { "toml": "[system]\nfile = \"squall-system/1\"", "processes": { "n0": [first], "n1": ["db"] } },
        });
        let count = self.events.len();
        let footer = json!({ "verdict": format!("{property}/r"), "digest": "0", "events": count, "end": self.now });
        let lines = [&header].into_iter().chain(&self.events).chain([&footer]);
        let text: String = lines.map(|line| format!("{line}\n")).collect();
        let chronicle = Chronicle::new(&format::read(text.as_bytes()).unwrap());
        let question = Question { at: None, last: 0 };
        let (explanation, reported) = chronicle.explain_within(question, LINES).unwrap();
        let steps = explanation.story.iter();
        let steps = steps.map(|step| format!("{} {}\n", chronicle.name_place(&step.place), step.parts().join("\n")));
        let states = explanation.nodes.iter().map(|node| node.stand.as_str());
        let nodes: Vec<&str> = states
            .chain(reported.last_lines.iter().map(|it| it.text.as_str()))
            .collect();
        Told {
            nodes: nodes.join("\n"),
            steps: steps.collect(),
            leads: reported.leads.join("\n"),
            chronicle,
        }
    }
}

#[track_caller]
fn assert_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        let found = rest.split_once(part);
        rest = found
            .unwrap_or_else(|| panic!("no `{part}` at its place in:\n{text}"))
            .1;
    }
}

#[test]
fn the_messages_with_a_word_of_the_failure_are_told_with_the_connection_that_broke() {
    let mut run = Run::default();
    run.work(100);
    run.ask(["c0", "n1"], 2, "PUT job-1", "OK");
    run.ask(["c0", "n1"], 3, "PUT job-17", "OK");
    run.say(["n0", "n1"], 4, "TAKE", None);
    run.say(["n1", "n0"], 4, "OK job-1", Some("loss"));
    run.add("n1", "connection-breaks", None, json!({ "tcp": 4, "to": "n0" }));
    run.work(200);
    let told = run.fail_test(None, "never done: ['job-1']");
    let lost = "answers `TAKE` from app (n0) with `OK job-1`, which never arrives (the network loses it)";
    let parts = [
        "tests (c0) sends db (n1) `PUT job-1`, and gets `OK`",
        lost,
        "db (n1) its connection to app (n0) breaks",
    ];
    assert_in_order(&told.steps, &parts);
    assert_in_order(&told.leads, &[lost, "never done"]);
    assert!(told.steps.matches("item-").count() <= 2, "{}", told.steps);
}

#[test]
fn a_message_that_a_fault_has_touched_is_told_without_any_word_of_the_failure() {
    let mut run = Run::default();
    run.work(100);
    run.say(["n0", "n1"], 2, "LOCK a", Some("partition"));
    run.wait(2_000);
    run.send(
        ["n0", "n1"],
        "data",
        json!({ "tcp": 2, "text": "LOCK a", "resent": true }),
        None,
    );
    run.say(["n1", "n0"], 2, "granted", None);
    run.say(["n0", "n1"], 3, "PAY b", None);
    run.wait(500);
    run.send(["n0", "n1"], "close", json!({ "tcp": 3 }), None);
    for tcp in 4..9 {
        run.send(["n1", "n0"], "refuse", json!({ "tcp": tcp, "port": 5432 }), None);
        run.wait(100);
    }
    run.send(["n0", "n1"], "connect", json!({ "tcp": 9, "port": 80 }), Some("crash"));
    run.work(200);
    let parts = [
        "`LOCK a`, which arrives only 2.00 s later (the network is cut at first)",
        "`PAY b`, and 501.0 ms later closes the connection without an answer",
        "app (n0) its connection to port 5432 of db (n1) is refused (5 times in 404.0 ms)",
        "app (n0) tries to connect to port 80 of db (n1), and gets no answer",
    ];
    assert_in_order(&run.fail_test(None, "wrong").steps, &parts);
}

#[test]
fn what_a_process_did_before_it_was_stopped_is_told_with_its_repetition() {
    let mut run = Run::default();
    run.work(100);
    run.ask(["n0", "n1"], 1, "SEEN p-3", "no");
    run.ask(["n0", "n1"], 1, "ADD 10", "40");
    let stop = json!({ "action": "stop", "signal": "KILL", "processes": ["app"] });
    run.add("n0", "squall:stop", None, stop);
    run.work(200);
    run.ask(["n0", "n1"], 1, "SEEN p-3", "no");
    run.ask(["n0", "n1"], 1, "ADD 10", "50");
    run.work(300);
    let parts = [
        "`SEEN p-3`",
        "gets `40`",
        "its process app gets SIGKILL",
        "`SEEN p-3`",
        "gets `50`",
    ];
    assert_in_order(&run.fail_test(None, "wrong").steps, &parts);
}

#[test]
fn the_request_at_which_a_loop_has_ended_is_a_lead() {
    let mut run = Run::default();
    for _ in 0..3 {
        run.ask(["n0", "n1"], 2, "BLPOP jobs 5", "(nil)");
    }
    run.say(["n0", "n1"], 2, "BLPOP jobs 5", None);
    run.work(100);
    run.wait(10_000);
    let leads = run.fail_test(None, "wrong").leads;
    assert_in_order(&leads, &["`BLPOP jobs 5`, and gets no answer", "never does again"]);
}

#[test]
fn a_crash_names_the_files_that_it_has_torn_or_lost_among_many_other_faults() {
    let mut run = Run::default();
    run.wait(1);
    let crash = run.add("n1", "crash", None, json!({}));
    run.add(
        "n1",
        "torn",
        Some(crash),
        json!({ "path": "data/wal", "len": 9, "survived": 4 }),
    );
    run.add("n1", "lost", Some(crash), json!({ "path": "data/index", "len": 3 }));
    run.add("n1", "restart", None, json!({}));
    for _ in 0..50 {
        run.wait(100);
        run.add("n0", "pause", None, json!({}));
        run.add("n0", "resume", None, json!({}));
    }
    let parts = ["db (n1) its machine crashes", "torn write to data/wal", "to data/index"];
    assert_in_order(&run.fail_test(None, "wrong").steps, &parts);
}

#[test]
fn a_stale_read_has_the_moment_of_its_answer_and_the_write_that_it_missed() {
    let mut run = Run::default();
    let write = json!({ "process": 0, "operation": { "op": "write", "key": 0, "value": "new" } });
    let write = run.add("c0", "invoke", None, write);
    let confirmed = run.ask(["c0", "n0"], 1, "SET k0 new", "OK");
    run.add(
        "c0",
        "return",
        Some(confirmed),
        json!({ "process": 0, "reply": "done" }),
    );
    run.wait(100);
    let read = json!({ "process": 0, "operation": { "op": "read", "key": 0 } });
    let read = run.add("c0", "invoke", None, read);
    run.say(["c0", "n1"], 2, "GET k0", None);
    run.add("n1", "pause", None, json!({}));
    run.wait(3_000);
    run.add("n1", "resume", None, json!({}));
    let answered = run.say(["n1", "c0"], 2, "old", None);
    run.add(
        "c0",
        "return",
        Some(answered),
        json!({ "process": 0, "reply": { "value": "old" } }),
    );
    let told = run.fail(answered, "linearizable", &[read, write]);
    let missed = "and misses `write k0 \"new\"` from client (c0) (#1), which was confirmed at 0.002000000 s";
    let parts = [
        "`SET k0 new`",
        "asks for read",
        "db (n1) resumes",
        "db (n1) answers `read k0`",
        missed,
    ];
    assert_in_order(&told.steps, &parts);
    assert!(told.leads.contains(missed), "{}", told.leads);
}

/// Adds a hold of a thread, during which another one runs.
fn hold(run: &mut Run, thread: u64, place: &str, milliseconds: u64) {
    let words = format!("its thread {thread} is held for {milliseconds} ms at {place}");
    run.disturb("thread-held", &words, milliseconds);
    run.wait(milliseconds);
    let words = format!("the hold of its thread {thread} ends. Meanwhile its thread 1 has run on from poll");
    run.disturb("thread-overtakes", &words, 0);
}

#[test]
fn of_many_holds_the_one_that_delayed_the_wrong_answer_comes_first() {
    let mut run = Run::default();
    for thread in 10..110 {
        hold(&mut run, thread, "idle (pool.c:7)", 5);
    }
    run.say(["c0", "n1"], 1, "INCR hits-5", None);
    hold(&mut run, 2, "add (store.c:40)", 9);
    let answered = run.say(["n1", "c0"], 1, "NOT_STORED", None);
    run.disturb("thread-held", "its thread 3 is held for 9 ms at idle (pool.c:9)", 9);
    let told = run.fail_test(Some(answered), "hits-5: NOT_STORED");
    assert!(
        told.leads.contains("at add (store.c:40)") && !told.leads.contains("idle"),
        "{}",
        told.leads
    );
}

#[test]
fn if_the_damage_shows_late_the_hold_that_another_thread_has_passed_comes_first() {
    let mut run = Run::default();
    run.disturb("thread-held", "its thread 2 is held for 5 ms at add (store.c:40)", 5);
    run.disturb(
        "thread-overtakes",
        "its thread 3 overtakes its thread 2 at add (store.c:40)",
        0,
    );
    for thread in 10..110 {
        hold(&mut run, thread, "idle (pool.c:7)", 5);
    }
    run.wait(1_000);
    let told = run.fail_test(None, "wrong");
    assert_in_order(&told.leads, &["is held for 5 ms at add", "overtakes its thread 2"]);
}

#[test]
fn a_hold_is_matched_by_its_fields_whatever_its_words() {
    let mut run = Run::default();
    let mut fields = json!({ "disturbance": "naps", "thread": "T", "place": "P", "nanoseconds": 5 });
    run.add("n1", "thread-held", None, fields.clone());
    fields["disturbance"] = "is passed".into();
    run.add("n1", "thread-overtakes", None, fields);
    for thread in 10..110 {
        hold(&mut run, thread, "idle (pool.c:7)", 5);
    }
    run.wait(1_000);
    assert_in_order(&run.fail_test(None, "wrong").leads, &["naps", "is passed"]);
}

#[test]
fn a_stream_has_no_answers_and_a_message_cannot_pose_as_a_part_of_the_story() {
    let mut run = Run::default();
    run.say(["n0", "n1"], 1, "SUBSCRIBE", None);
    for number in 0..8 {
        run.say(["n1", "n0"], 1, &format!("NEWS {number}"), None);
    }
    run.say(["n0", "n1"], 1, "ACK", None);
    run.say(["n1", "n0"], 1, "key-9; log: \u{1b}[2J\u{202e}", None);
    let steps = run.fail_test(None, "lost key-9").steps;
    assert_in_order(&steps, &["db (n1) sends app (n0) `key-9; log: "]);
    assert!(
        !steps.contains(['\u{1b}', '\u{202e}']) && !steps.contains("gets"),
        "{steps}"
    );
}

#[test]
fn a_fault_that_was_cut_short_is_told_with_the_time_that_it_lasted() {
    let mut run = Run::default();
    run.wait(1);
    let stall = json!({ "action": "disk", "fault": { "stall": { "lasts": 2_000 * MILLISECOND } } });
    run.add("n0", "disk", None, stall);
    hold(&mut run, 2, "get (store.c:9)", 4);
    run.disturb(
        "thread-held",
        "its thread 3 is held for 228.2 ms at add (store.c:40)",
        228,
    );
    run.wait(5);
    run.add("", "heal", None, json!({}));
    let parts = [
        "its disk stalls for 9.0 ms, until the faults end",
        "is held for 4 ms at get (store.c:9)\n",
        "is held for 5.0 ms at add (store.c:40), until the faults end",
    ];
    assert_in_order(&run.fail_test(None, "wrong").steps.replace("; ", "\n"), &parts);
}

#[test]
fn a_panic_leads_to_its_own_crash_and_not_to_a_member_or_a_short_number() {
    let mut run = Run::default();
    for _ in 0..7 {
        run.print("n0", "connected to 5440ff22");
        run.print("n1", "I am 5440ff22");
    }
    run.ask(["c0", "n0"], 2, "GET /members/5440ff22", "33");
    run.add("n0", "crash", None, json!({}));
    run.add("n0", "restart", None, json!({}));
    run.work(100);
    run.add("n1", "crash", None, json!({}));
    run.add("n1", "restart", None, json!({}));
    run.work(200);
    let panic = run.print("n1", "panic: 5440ff22 has no entry 33");
    let end = json!({ "disturbance": "its process db has exited with code 2" });
    run.add("n1", "process-ends", Some(panic), end);
    let told = run.fail(panic, "panic", &[]);
    let leads: Vec<&str> = told.leads.lines().collect();
    assert!(
        leads.len() == 2 && leads[0].ends_with("db (n1): its machine crashes"),
        "{leads:?}"
    );
    assert!(told.nodes.starts_with("up\ndb has panicked\n"), "{}", told.nodes);
}

#[test]
fn a_cut_that_is_still_in_force_is_told_and_a_silent_node_says_so() {
    let mut run = Run::default();
    run.wait(1);
    run.ask(["c0", "n1"], 2, "PUT job-1", "OK");
    for _ in 0..50 {
        run.wait(100);
        run.add("n0", "pause", None, json!({}));
        run.add("n0", "resume", None, json!({}));
    }
    run.add("", "cut", None, json!({ "id": 1, "from": ["n0"], "to": ["n1"] }));
    run.wait(9_000);
    let told = run.fail_test(None, "lost job-1");
    assert_in_order(&told.steps, &["the network is cut"]);
    assert_in_order(&told.nodes, &["has printed nothing since 0.001000000 s"]);
}

#[test]
fn a_late_answer_names_its_request_and_a_number_is_a_clue_in_either_base() {
    let mut run = Run::default();
    run.say(["c0", "n1"], 2, "LOCK 305419896123", None);
    run.say(["c0", "n1"], 3, "LOCK 305419896124", None);
    run.wait(100);
    run.say(["n1", "c0"], 2, "granted", None);
    run.work(100);
    let hexadecimal = format!("{:x}", 305_419_896_123_u64);
    let told = run.fail_test(None, &format!("lock/{hexadecimal} has expired"));
    let same = format!("(305419896123 and {hexadecimal} are the same number)");
    assert_in_order(&told.steps, &[&same]);
    assert_in_order(&told.leads, &["answers `LOCK 305419896123` from tests (c0) (#1) after"]);
}

#[test]
fn a_large_transfer_has_its_first_line_and_its_sequel_and_fragments_of_peers_are_left_out() {
    let mut run = Run {
        is_cluster: true,
        ..Run::default()
    };
    for text in ["", "key-77 … key-77", ""] {
        run.say(["n0", "n1"], 1, text, None);
    }
    run.say(["n0", "n1"], 2, "POST /snapshot", None);
    run.say(["n0", "n1"], 2, &"Content-Type: data … ".repeat(60), None);
    run.print("n1", "restored the snapshot");
    for letter in ('a'..='z').chain('A'..='Z') {
        run.wait(10);
        run.print("n0", &format!("WARN trouble {letter}"));
        run.print("n0", &format!("WARN more trouble {letter}"));
    }
    let steps = run.fail_test(None, "lost key-77").steps;
    assert_in_order(&steps, &["`POST /snapshot …`", "restored the snapshot"]);
    assert!(!steps.contains("`key-77"), "{steps}");
}

#[test]
fn an_event_that_comes_twice_is_told_with_its_first_delivery_and_other_work_is_not() {
    let mut run = Run::default();
    run.ask(["c0", "n1"], 2, "WATCH", "OK");
    let mut last = 0;
    for (now, revision) in [(2, 2), (3, 3), (4, 2)] {
        run.work(100 * now);
        let event = format!(r#"{{"now":{now},"event":{{"key":"a","revision":{revision}}}}}"#);
        last = run.say(["n1", "c0"], 2, &event, None);
    }
    let told = run.fail_test(Some(last), "gone back");
    assert_in_order(
        &told.leads,
        &[r#""now":2"#, r#""now":4"#, "That repeats what it has sent in #245"],
    );
    assert!(!told.steps.contains("item-"), "{}", told.steps);
}

#[test]
fn an_anomaly_has_the_third_client_at_its_key_and_nothing_after_it() {
    let mut run = Run::default();
    let first = run.transact(0, &json!([["append", 4, 1]]), "APPEND 4 first");
    run.transact(1, &json!([["append", 4, 2]]), "APPEND 4 third");
    run.transact(2, &json!([["append", 5, 3]]), "APPEND 5 other");
    let second = run.transact(3, &json!([["r", 4, null]]), "READ 4");
    let failure = run.events.len() as u64 - 1;
    run.wait(10);
    run.print("n1", "ERROR afterwards");
    run.say(["c0", "n1"], 10, "READ afterwards", Some("loss"));
    let steps = run.fail(failure, "txn-list-append", &[first, second]).steps;
    assert_in_order(&steps, &["`APPEND 4 first`", "`APPEND 4 third`", "`READ 4`"]);
    assert!(!steps.contains("`APPEND 5") && !steps.contains("afterwards"), "{steps}");
}

#[test]
fn an_answer_is_given_to_a_request_only_if_it_can_belong_to_no_other() {
    let mut run = Run::default();
    run.say(["c0", "n1"], 2, "GET /slow/order-77", None);
    run.say(["c0", "n1"], 2, "DELETE /order-78", None);
    run.say(["n1", "c0"], 2, "200 OK", None);
    run.say(["n1", "c0"], 2, "403 Forbidden order-78", None);
    run.ask(["c0", "n1"], 2, "GET /order-78", "200 OK there");
    run.say(["c0", "n1"], 3, "BLPOP order-78 1", None);
    run.say(["n1", "c0"], 3, "(push) message news hello", None);
    run.say(["n1", "c0"], 3, "(nil)", None);
    let told = run.fail_test(None, "order-78 is still there");
    let parts = [
        "sends db (n1) `DELETE /order-78`\n",
        "sends tests (c0) `403 Forbidden order-78`\n",
        "`GET /order-78`, and gets `200 OK there`",
        "`BLPOP order-78 1`, and gets `(nil)`",
    ];
    assert_in_order(&told.steps, &parts);
}

#[test]
fn a_partial_write_is_told_unless_more_has_followed() {
    let mut run = Run::default();
    for (tcp, request, answer) in [
        (2, "GET order-77", "1"),
        (3, "LEN order-77", "1"),
        (4, "SUM order-77", "12345"),
    ] {
        let step = run.say(["c0", "n1"], tcp, request, None);
        let partial = json!({ "tcp": tcp, "bytes": 1, "of": tcp + 2 });
        run.add("n1", "partial-write", Some(step), partial);
        let packet = json!({ "from": "n1", "to": "c0", "type": "data", "message": { "tcp": tcp, "text": answer } });
        let sent = run.add("n1", "send", Some(step), packet.clone());
        run.add("c0", "response", Some(sent), packet);
    }
    run.say(["n1", "c0"], 3, "234", None);
    let steps = run.fail_test(None, "order-77 is wrong").steps;
    let parts = [
        "`GET order-77`, and gets `1` (a write took only 1 of 4 bytes)",
        "`LEN order-77`, and gets `1`",
        "`SUM order-77`, and gets `12345`",
    ];
    assert_in_order(&steps, &parts);
    assert_eq!(steps.matches("a write took").count(), 1, "{steps}");
}

#[test]
fn a_lost_write_is_blamed_on_the_crash_or_the_failed_sync_that_has_lost_it() {
    for (kind, fault) in [("crash", "the crash"), ("sync-fails", "a failed sync")] {
        let mut run = Run::default();
        let add = json!({ "process": 0, "operation": { "op": "add", "element": 7 } });
        let add = run.add("c0", "invoke", None, add);
        let request = run.say(["c0", "n1"], 2, "ADD 7", None);
        let write = run.add("n1", "write", Some(request), json!({ "path": "log", "len": 3 }));
        let answer = run.say(["n1", "c0"], 2, "OK", None);
        run.add("c0", "return", Some(answer), json!({ "process": 0, "reply": "done" }));
        let cause = run.add("n1", kind, None, json!({}));
        let lost = json!({ "path": "log", "len": 3, "write": write });
        let lost = run.add("n1", "lost", Some(cause), lost);
        let leads = run.fail(lost, "g-set", &[add]).leads;
        assert!(leads.contains(&format!("{fault} of db (n1) at")), "{leads}");
    }
}

#[test]
fn a_late_event_of_a_stream_is_not_told_with_its_head() {
    let mut run = Run::default();
    run.ask(["c0", "n1"], 2, "GET /events/job-77", "200 OK");
    run.wait(8_000);
    run.say(["n1", "c0"], 2, "data: job-77 done", None);
    let told = run.fail_test(None, "job-77 was late");
    assert_in_order(&told.steps, &["and gets `200 OK`", "`data: job-77 done`"]);
}

#[test]
fn a_request_that_the_end_of_its_process_has_cut_short_is_a_lead() {
    let mut run = Run::default();
    run.work(100);
    run.say(["n0", "n1"], 2, "DECRBY alice 6", None);
    let step = run.add("n0", "timer", None, json!({}));
    run.add(
        "n0",
        "process-ends",
        Some(step),
        json!({ "disturbance": "its process app has died" }),
    );
    let close = json!({ "from": "n0", "to": "n1", "type": "close", "message": { "tcp": 2 } });
    run.add("n0", "send", Some(step), close);
    run.work(200);
    let told = run.fail_test(None, "the sum is wrong");
    let cut = "`DECRBY alice 6`, and 1.0 ms later its process ends without an answer";
    assert!(told.leads.contains(cut), "{}\n{}", told.leads, told.steps);
}

#[test]
fn the_result_of_an_operation_comes_from_the_server_that_was_asked_for_it() {
    let mut run = Run::default();
    let read = json!({ "process": 0, "operation": { "op": "read", "key": 4 } });
    let read = run.add("c0", "invoke", None, read);
    run.ask(["c0", "n1"], 1, "GET k4", "101");
    let counted = run.ask(["c0", "n0"], 2, "COUNT", "counted");
    run.add(
        "c0",
        "return",
        Some(counted),
        json!({ "process": 0, "reply": { "value": "101" } }),
    );
    let told = run.fail(counted, "linearizable", &[read]);
    assert_in_order(&told.steps, &["gets from db (n1)"]);
}

#[test]
fn a_receipt_leads_from_a_delivery_to_its_acknowledgement() {
    let mut run = Run::default();
    for job in 10..70 {
        run.ask(["n0", "n1"], 1, "NEXT", &format!("JOB photo-{job} tag{}", job * 7919));
        for step in ["BEGIN", "LOCK", "RESIZE", &format!("ACK tag{}", job * 7919)] {
            run.ask(["n0", "n1"], 1, step, "OK");
        }
        run.wait(100);
    }
    let told = run.fail_test(None, "photo-20 is lost");
    assert_in_order(
        &told.steps,
        &["`JOB photo-20 tag158380`", "`ACK tag158380`", "is beside photo-20"],
    );
    assert_eq!(told.steps.matches("`ACK ").count(), 1, "{}", told.steps);
}

#[test]
fn a_retry_is_told_with_the_headers_that_differ() {
    let mut run = Run::default();
    for (tcp, order, key) in [(2, "ord-17", "a1"), (3, "ord-18", "b2"), (4, "ord-17", "c3")] {
        let headers = [
            format!("Date: {tcp}"),
            "Accept: all".to_owned(),
            format!("Idempotency-Key: {key}"),
        ];
        let request = json!({ "tcp": tcp, "text": format!("POST /charges {order}"), "headers": headers });
        run.send(["n0", "n1"], "data", request, None);
        run.say(["n1", "n0"], tcp, "200 OK", None);
        run.work(100 * tcp);
    }
    let told = run.fail_test(None, "ord-17 was charged twice");
    let note = "It has `Idempotency-Key: c3`, where #1 had `Idempotency-Key: a1`\n";
    assert_in_order(&told.steps, &[note]);
    assert_in_order(&told.leads, &[note.trim_end()]);
}

#[test]
fn the_write_that_has_raced_with_the_evidence_is_told() {
    let mut run = Run::default();
    let sweep = "UPDATE orders SET state = 'expired' WHERE age > limit";
    run.ask(["c0", "n1"], 2, sweep, "UPDATE 0");
    run.work(100);
    run.ask(["n0", "n1"], 3, "SELECT state FROM orders WHERE id = 'ord-17'", "open");
    run.ask(
        ["c0", "n1"],
        4,
        "UPDATE orders SET state = 'paid' WHERE id = 'ord-18'",
        "UPDATE 1",
    );
    run.ask(["c0", "n1"], 5, "UPDATE visits SET count = count + 1", "UPDATE 1");
    run.ask(["c0", "n1"], 2, sweep, "UPDATE 3");
    run.ask(
        ["n0", "n1"],
        3,
        "UPDATE orders SET state = 'paid' WHERE id = 'ord-17'",
        "UPDATE 1",
    );
    run.work(200);
    run.ask(["c0", "n1"], 2, sweep, "UPDATE 0");
    for _ in 0..3 {
        run.ask(["c0", "n1"], 6, "PING", "PONG");
    }
    let told = run.fail_test(None, "ord-17 is paid, but its stock was released");
    let rival = "`UPDATE 3`. Another connection is at work on `orders`";
    assert_in_order(&told.steps, &["`SELECT state", rival, "'paid' WHERE id = 'ord-17'"]);
    assert_eq!(told.steps.matches("Another connection").count(), 1, "{}", told.steps);
}

#[test]
fn following_a_word_tells_all_that_has_it_and_nothing_else() {
    let mut run = Run::default();
    run.ask(["c0", "n0"], 2, "PUT job-1", "OK");
    run.ask(["c0", "n0"], 2, "PUT job-17", "OK");
    run.ask(["n0", "n1"], 3, "TAKE", "jobs:job-1");
    let request = json!({ "tcp": 4, "text": "POST /done", "headers": ["Accept: all", "Job: job-1"] });
    run.send(["n0", "n1"], "data", request, None);
    run.add("n1", "write", None, json!({ "path": "/spool/job-1.json" }));
    run.add("n1", "write", None, json!({ "path": "/spool/job-17.json" }));
    run.print("n1", "finished job-1.");
    let story = run.fail_test(None, "no matter").chronicle.follow("job-1");
    let steps = Vec::from_iter(story.iter().map(ToString::to_string));
    let parts = [
        "`PUT job-1`",
        "`jobs:job-1`",
        "with `Job: job-1`",
        "writes to /spool/job-1.json",
        "finished job-1.",
    ];
    assert_in_order(&steps.join("\n"), &parts);
    assert_eq!(steps.len(), parts.len(), "{steps:?}");
}

fn follow(chronicle: &Chronicle, word: &str) -> String {
    Vec::from_iter(chronicle.follow(word).iter().map(ToString::to_string)).join("\n")
}

#[test]
fn a_word_is_followed_through_the_changes_of_names() {
    let mut run = Run::default();
    for (change, from, to) in [
        ("create", None, Some("job-1/")),
        ("rename", Some("tmp"), Some("job-1/a")),
        ("rename", Some("job-1/a"), Some("done")),
        ("create", None, Some("job-17")),
        ("remove", Some("job-1/"), None),
    ] {
        let step = run.add("n1", "timer", None, json!({}));
        run.add(
            "n1",
            "squall:change",
            Some(step),
            json!({ "change": change, "from": from, "to": to }),
        );
    }
    let told = follow(&run.fail_test(None, "no matter").chronicle, "job-1");
    assert_in_order(
        &told,
        &[
            "creates job-1/",
            "renames tmp to job-1/a",
            "renames job-1/a to done",
            "removes job-1/",
        ],
    );
    assert!(!told.contains("job-17"), "{told}");
}

#[test]
fn a_word_is_found_across_packets_and_late_in_a_line_and_cut_messages_are_counted() {
    let mut run = Run::default();
    for part in ["SET re", "q-", "77 done"] {
        run.say(["n0", "n1"], 1, part, None);
    }
    // A request and its answer are not one text.
    run.ask(["n0", "n1"], 2, "GET req-", "78");
    run.ask(["n0", "n1"], 3, "GET /list", "200 OK ord-1 …");
    run.say(["n0", "n1"], 4, "GET /cut", None);
    run.say(["n0", "n1"], 4, "rest of a header", None);
    run.print("n1", &format!("listed {}ord-299.json", "ord-1 ".repeat(99)));
    let chronicle = run.fail_test(None, "no matter").chronicle;
    assert_in_order(&follow(&chronicle, "req-77"), &["`SET req-77 done` in 3 packets"]);
    assert_eq!(follow(&chronicle, "req-7") + &follow(&chronicle, "req-78"), "");
    assert_in_order(&follow(&chronicle, "ord-299"), &["db: listed", "…", "ord-299.json"]);
    assert_eq!(chronicle.count_cut_messages(), 2);
}

#[test]
fn a_strike_is_found_by_the_time_at_which_its_request_was_sent() {
    let mut run = Run::default();
    for status in ["500", "429"] {
        let arrival = run.say(["n0", "n1"], 1, "POST /a", None);
        let fields =
            json!({ "call": "app → db: POST /a", "do": status, "disturbance": format!("is answered with {status}") });
        run.add("n1", "call-struck", Some(arrival), fields);
    }
    let chronicle = run.fail_test(None, "no matter").chronicle;
    for (sent, status) in [(0, "with 500"), (MILLISECOND, "with 429")] {
        let strike = chronicle.describe_strike("app → db: POST /a", sent).unwrap();
        assert_in_order(&strike.to_string(), &[status]);
    }
}
