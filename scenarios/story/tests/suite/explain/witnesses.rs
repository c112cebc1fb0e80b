//! Tests that a story is traced back from the witnesses, in systems that report nothing but their messages.

use super::*;
use serde_json::json;

/// Writes a trace in which each step takes a millisecond.
#[derive(Default)]
struct Script {
    events: Vec<Value>,
    now: u64,
}

impl Script {
    /// Adds an event to the current step, and returns its number.
    fn add(&mut self, mut event: Value) -> u64 {
        let seq = self.events.len() as u64 + 1;
        event["seq"] = seq.into();
        event["t"] = self.now.into();
        self.events.push(event);
        seq
    }

    fn step(&mut self, event: Value) -> u64 {
        self.now += 1_000_000;
        self.add(event)
    }

    fn timer(&mut self, node: u8) -> u64 {
        self.step(json!({ "node": node, "kind": "timer" }))
    }

    /// Sends a message to the other node in the step `cause`, and returns the event of its `fate`.
    fn send(&mut self, cause: u64, kind: &str, message: &Value, fate: &str) -> u64 {
        let from = self.events[cause as usize - 1]["node"].as_u64().unwrap();
        let mut event = json!({ "node": from, "kind": "send", "cause": cause, "type": kind, "message": message });
        event["from"] = format!("n{from}").into();
        event["to"] = format!("n{}", 1 - from).into();
        event["cause"] = self.add(event.clone()).into();
        event["node"] = (1 - from).into();
        event["kind"] = fate.into();
        self.step(event)
    }

    /// Adds a request and its reply, and returns the arrival of the reply.
    fn exchange(&mut self, node: u8, kind: &str, message: &Value) -> u64 {
        let timer = self.timer(node);
        let arrival = self.send(timer, kind, message, "deliver");
        self.send(arrival, "ack", &json!({}), "deliver")
    }

    fn beat(&mut self, count: usize) {
        for _ in 0..count {
            self.exchange(0, "beat", &json!({ "serial": self.events.len() }));
        }
    }

    fn fail(&mut self, witnesses: &Value) {
        let event = self.timer(1);
        self.add(json!({
            "node": 1, "kind": "violation", "cause": event, "property": "agree", "rule": "no", "message": "",
            "event": event, "at": self.now, "nodes": [1], "entries": [], "operations": [], "witnesses": witnesses
        }));
    }

    fn tell(&self, length: usize) -> (Explanation, Reported) {
        self.tell_of("agree/no", length)
    }

    fn tell_of(&self, verdict: &str, length: usize) -> (Explanation, Reported) {
        let lines: Vec<String> = self.events.iter().map(Value::to_string).collect();
        tell_within(&written(&lines, verdict), length)
    }
}

#[test]
fn the_first_of_two_decisions_is_told_with_its_causes_although_it_looks_like_any_other() {
    let mut script = Script::default();
    let decisions: Vec<u64> = (0..100)
        .map(|slot| script.exchange(0, "accept", &json!({ "slot": slot })))
        .collect();
    script.fail(&json!([{ "seq": decisions[37], "about": "n0 decides x" }, { "seq": 1 << 30, "about": "no event" }]));
    let (told, reported) = script.tell(10);
    assert_eq!(reported.leads[0], format!("#{}: n0 decides x", decisions[37]));
    assert_eq!(reported.witnesses.len(), 2, "the decision and the failing step");
    assert!(
        story(&told).contains("n1 receives accept (slot 37) from n0"),
        "{}",
        story(&told)
    );
}

#[test]
fn an_election_and_a_fault_are_not_buried_by_heartbeats_and_more_lines_show_more() {
    let mut script = Script::default();
    script.step(json!({ "node": 0, "kind": "pause" }));
    script.step(json!({ "node": 0, "kind": "resume" }));
    script.beat(100);
    script.exchange(1, "elect", &json!({ "log": 0 }));
    script.beat(200);
    script.fail(&json!([]));
    let told = script.tell(LINES).0;
    let text = story(&told);
    assert!(
        text.contains("n0 is paused") && text.contains("n0 receives elect (log 0) from n1"),
        "{text}"
    );
    assert!(told.story.len() < 20 && text.contains(" similar steps"), "{text}");
    assert!(script.tell(300).0.story.len() > 2 * told.story.len());
}

#[test]
fn a_written_value_is_followed_to_where_it_is_lost() {
    let mut script = Script::default();
    let call = script.step(json!({ "client": 0, "kind": "invoke", "operation": { "op": "add", "element": 104 } }));
    let request = script.step(json!({ "node": 0, "kind": "request", "from": "c0", "message": { "element": 104 } }));
    script.send(request, "copy", &json!({ "all": [104] }), "drop");
    script.exchange(0, "copy", &json!({ "all": [1104] }));
    script.fail(&json!([]));
    script.events.last_mut().unwrap()["operations"] = json!([call]);
    let (told, reported) = script.tell(LINES);
    let trail = "value 104: n0 gets it from c0 (#2); until the failure, the trace does not show it at n1";
    assert_eq!(reported.leads.last().unwrap(), trail);
    assert!(
        story(&told).contains("sends copy (all [104]) to n1 (lost)"),
        "{}",
        story(&told)
    );
}

#[test]
fn a_stale_reply_of_a_service_is_told_as_such_and_echoes_do_not_hide_a_log_line() {
    let mut script = Script::default();
    let echoes = (0..5).map(|id| format!(r#"2025/01/01 Sent {{"body":{{"type":"read","msg_id":{id}}}}}"#));
    let lines = echoes.chain(["THE CAUSE".to_owned()]);
    let log: Vec<Value> = lines
        .map(|text| json!({ "level": "info", "target": "stderr", "text": text }))
        .collect();
    let timer = script.step(json!({ "node": 1, "kind": "timer", "squall:log": log }));
    let body = json!({ "type": "read_ok", "value": 718 });
    script.add(json!({ "node": 1, "kind": "reply", "cause": timer, "from": "seq-kv", "with": body, "holds": 727 }));
    script.fail(&json!([]));
    assert_eq!(
        script.tell(LINES).0.story[0].to_string(),
        "seq-kv answers 718 from an old state (it holds 727); log: THE CAUSE"
    );
}

#[test]
fn an_envelope_is_told_by_what_it_holds() {
    let mut script = Script::default();
    let vote = json!({ "from": 0, "to": 1, "term": 2, "msg_id": 9, "message": { "Vote": { "granted": true } } });
    script.exchange(0, "Envelope", &vote);
    script.fail(&json!([]));
    let text = story(&script.tell(LINES).0);
    assert!(
        text.contains("n1 receives Vote (granted true, term 2) from n0"),
        "{text}"
    );
}

#[test]
fn a_refused_write_is_a_witness_if_nobody_else_wrote_the_value_that_was_read() {
    for (other_key, is_witness) in [(1, true), (0, false)] {
        let mut script = Script::default();
        let mut call = 0;
        for (operation, reply) in [
            (json!({ "op": "write", "key": other_key, "value": "4" }), json!("done")),
            (json!({ "op": "write", "key": 0, "value": "4" }), json!("refused")),
            (json!({ "op": "write", "key": 0, "value": "44" }), json!("refused")),
            (json!({ "op": "read", "key": 0 }), json!({ "value": { "value": "4" } })),
        ] {
            call = script.step(json!({ "client": 0, "kind": "invoke", "operation": operation }));
            script.step(json!({ "client": 0, "kind": "return", "reply": reply }));
        }
        script.fail(&json!([]));
        script.events.last_mut().unwrap()["operations"] = json!([call]);
        let leads = script.tell(LINES).1.leads;
        let refusal = leads.iter().map(String::as_str).find(|lead| lead.contains("refused"));
        assert_eq!(
            refusal,
            is_witness.then_some(r#"#4: c0's write k0 "4" returns refused"#)
        );
    }
}

#[test]
fn the_cause_of_a_reply_of_a_service_is_its_call() {
    let mut script = Script::default();
    let mut last = 0;
    for id in [1, 2] {
        last = script.step(json!({ "node": 0, "kind": "request", "from": "c0" }));
        let body = json!({ "type": "read" });
        script.add(json!({ "node": 0, "kind": "call", "cause": last, "of": "lin-kv", "with": body, "msg_id": id }));
    }
    // The service takes its turn on one timer, and its reply arrives on the next.
    for _ in 0..2 {
        last = script.step(json!({ "node": 0, "kind": "timer", "cause": last }));
    }
    let body = json!({ "type": "read_ok", "value": 7 });
    script.add(json!({ "node": 0, "kind": "reply", "cause": last, "from": "lin-kv", "with": body, "msg_id": 1 }));
    let chain = script.tell(LINES).0.chain;
    assert_eq!(Vec::from_iter(chain.iter().map(|step| step.seq)), [1, last]);
}

#[test]
fn a_short_story_is_not_padded_with_the_start_or_with_plain_acknowledgements() {
    let mut script = Script::default();
    let boot = script.add(json!({ "node": 0, "kind": "boot" }));
    script.send(boot, "hello", &json!({}), "deliver");
    script.exchange(0, "store", &json!({}));
    script.fail(&json!([]));
    let text = story(&script.tell(LINES).0);
    assert!(
        text.contains("receives store") && !text.contains("hello") && !text.contains("receives ack"),
        "{text}"
    );
    assert!(story(&script.tell(300).0).contains("receives ack"));
}

#[test]
fn a_violation_that_is_noticed_in_the_step_of_another_node_names_its_own() {
    let mut script = Script::default();
    script.fail(&json!([]));
    script.events[0]["node"] = 0.into();
    let (told, reported) = script.tell(LINES);
    assert_eq!(story(&told), "n0 its timer expires: meanwhile n1 violates agree\n");
    assert_eq!(reported.witnesses[0].about, "the check fails at n1");
}

#[test]
fn a_stall_is_told_with_the_steps_in_which_a_node_fell_silent() {
    let mut script = Script::default();
    script.add(json!({ "node": 1, "kind": "boot" }));
    for id in 0..300 {
        let timer = script.timer(0);
        let arrival = script.send(timer, "put", &json!({ "id": id }), "deliver");
        if id < 50 {
            script.send(arrival, "ack", &json!({}), "deliver");
        }
    }
    let text = story(&script.tell_of("recovers/serve-not-served", LINES).0);
    for part in [
        "n1 receives put (id 49) from n0: sends ack",
        "n1 receives put (id 50) from n0\n",
        "250 such steps in the run, with varying messages",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
}
