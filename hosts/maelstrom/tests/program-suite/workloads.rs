//! The replies of a program reach the check of its workload, and its requests reach the services.

use crate::guest::Guest;
use crate::lab::{Lab, Ran, exit};
use crate::lockstep::write_node;
use serde_json::{Value, json};

/// Runs a script that answers requests of the type `asked` with these fields.
fn answer_always(workload: &str, asked: &str, fields: &Value) -> Ran {
    let fields = fields.to_string();
    let fields = &fields[1..fields.len() - 1];
    let lab = write_node(&format!(
        r#"{asked}) field src; client=$value; field msg_id
           send "$client" '"type":"{asked}_ok",{fields},"in_reply_to":'$value; type=answered"#
    ));
    lab.run_program(&format!("--program 'sh node.sh' --workload {workload}"))
}

/// Writes a node that passes each client's request on to a store.
fn write_proxy(store: &str) -> Lab {
    write_node(&format!(
        r#"read | write | cas) field src; echo "{{\"src\":$value,\"dest\":\"{store}\",${{line#*\"dest\":\"n?\",}}""#
    ))
}

/// Runs `lin-kv` on three of those.
fn pass_on_to(store: &str) -> Ran {
    let lab = write_proxy(store);
    lab.run_program("--program 'sh node.sh' --workload lin-kv --set cluster.nodes=3 --set workload.think=5ms")
}

#[test]
fn a_wrong_echo_is_found() {
    answer_always("echo", "echo", &json!({ "echo": "what?" })).fails(exit::SAFETY, "echo/differs");
}

#[test]
fn a_run_that_meets_a_limit_is_judged_unless_that_needs_its_last_reads() {
    let lab = write_node(
        r#"generate) field src; client=$value; field msg_id
           send "$client" '"type":"generate_ok","id":7,"in_reply_to":'$value; type=answered"#,
    );
    let ran = lab.run_program("--program 'sh node.sh' --workload unique-ids --set time.max_events=20");
    ran.fails(exit::SAFETY, "unique-ids/duplicate");

    let lab = Lab::with_guest(&Guest::new().echo());
    let ran = lab.run_program("--program node.wasm --workload g-set --set time.max_events=20");
    ran.says("run/events");
}

#[test]
fn a_repeated_id_is_found() {
    answer_always("unique-ids", "generate", &json!({ "id": 7 })).fails(exit::SAFETY, "unique-ids/duplicate");
}

#[test]
fn a_set_that_forgets_its_elements_is_found() {
    let lab = Lab::with_guest(&Guest::new().echo());
    for workload in ["broadcast", "g-set"] {
        let ran = lab.run_program(&format!("--program node.wasm --workload {workload}"));
        ran.fails(exit::SAFETY, &format!("{workload}/lost"));
    }
}

#[test]
fn a_node_is_as_linearizable_as_the_store_that_it_passes_requests_to() {
    pass_on_to("lin-kv").passes();
    pass_on_to("lww-kv").exits(exit::SAFETY).says("linearizable");
}

#[test]
fn a_chain_begins_with_a_write_even_if_the_mix_has_none() {
    let lab = write_proxy("lin-kv");
    let chained = "--set workload.chained=true --set workload.mix.read=1 --set workload.mix.cas=3";
    lab.run_program(&format!("--program 'sh node.sh' --workload lin-kv {chained}"))
        .passes();
    let trace = lab.read_trace();
    let invocations = trace.iter().filter(|event| event["kind"] == "invoke");
    let operations: Vec<&Value> = invocations.map(|event| &event["operation"]).collect();
    for kind in ["write", "cas"] {
        assert!(operations.iter().any(|one| one["op"] == kind), "{operations:?}");
    }
}

#[test]
fn a_swarm_chains_updates_only_for_a_program_that_has_compare_and_sets() {
    let lab = write_proxy("lin-kv");
    let is_chained = |options: &str| {
        let run = "run swarm --seed 1 --program 'sh node.sh' --workload lin-kv --set time.max_events=50";
        lab.squall(&format!("{run} --trace trace.jsonl {options}"));
        lab.read_trace()[0].to_string().contains("chained = true")
    };
    assert!(is_chained(""));
    assert!(!is_chained("--set system.cas=false"));
}

#[test]
fn the_reply_of_a_service_takes_a_round_trip() {
    let lab = Lab::with_guest(
        &Guest::new()
            .send("lin-tso", &json!({ "type": "ts", "msg_id": 9 }))
            .echo(),
    );
    lab.run("--set network.latency=3ms").passes();
    let (line, event) = &lab.read_logged_events()[0];
    let body = json!({ "type": "ts_ok", "ts": 0, "in_reply_to": 9 });
    assert_eq!(
        line.parse::<Value>().unwrap(),
        json!({ "id": 1, "src": "lin-tso", "dest": "n0", "body": body })
    );
    assert_eq!(event["t"], 6_000_000);
}

#[test]
fn a_service_does_not_answer_an_error() {
    let guest = Guest::new().send("lin-kv", &json!({ "type": "error", "code": 10, "msg_id": 9 }));
    let lab = Lab::with_guest(&guest.echo());
    lab.run("").passes();
    assert_eq!(lab.read_log(), [""; 0]);
}
