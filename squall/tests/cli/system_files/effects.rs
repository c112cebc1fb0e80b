//! The workload `effects`, on the API and the gateway of `payments.c`.

use super::Lab;
use crate::read_json;

const KILLS: &str = "schema = 'squall-scenario/1'\nname = 'kill-api'\ntime.chaos = '4s'\n\
                     [[fault]]\nkind = 'stop'\ntarget = 'api'\nsignal = 'KILL'\nevery = '300ms..600ms'\nfor = '50ms'";

fn open(mode: &str) -> Lab {
    let lab = Lab::new(&format!(
        "cluster.nodes = 2\nsystem.workload = 'effects'\nsystem.durable = true\n\
         [[process]]\nname = 'gateway'\nnodes = ['n0']\nfixture = true\ncommand = '{{here}}/payments gateway'\n\
         [[process]]\nname = 'api'\nnodes = ['n1']\ncommand = '{{here}}/payments api {mode}'\n\
         [client]\nurl = 'http://shop:hunter22@api'\nrequests.do = 'POST /orders/{{id}}'\n\
         [[effect]]\nname = 'charged'\nurl = 'http://gateway'\nrequest = 'GET /charges'\n"
    ));
    lab.compile("payments", &[]);
    lab.write("kills.toml", KILLS);
    lab
}

#[test]
fn an_api_that_is_killed_again_and_again_charges_once_and_its_history_passes() {
    let lab = open("right");
    lab.squall("run kills.toml --seed 0 --history h.jsonl")
        .assert_ends(0, &["--model effects"]);
    assert!(lab.read("h.jsonl").contains(r#""return":null"#));
    lab.call("check h.jsonl").assert_ends(0, &["model effects"]);
}

#[test]
fn a_trace_has_the_headers_of_a_request_but_not_its_credentials() {
    let lab = open("right");
    lab.squall("run calm --seed 0 --set time.chaos=1s --trace t.jsonl")
        .assert_ends(0, &[]);
    let trace = lab.read("t.jsonl").to_lowercase();
    assert!(trace.contains("idempotency-key: key-sq0") && trace.contains("authorization: <credential>"));
    // The library of the built-in client would log the bytes in pieces, in which no mask finds anything.
    for leak in ["hunter22", "c2hvcdpodw50zxiymg", "ureq_proto"] {
        assert!(!trace.contains(leak), "{leak}");
    }
}

#[test]
fn a_duplicate_that_comes_long_after_all_was_there_is_found() {
    let lab = open("delivers-again");
    let called = lab.squall("run calm --seed 0 --set time.chaos=1s --history h.jsonl");
    called.assert_ends(100, &["effect/charged/duplicated"]);
    lab.call("check h.jsonl")
        .assert_ends(100, &["duplicated: 1", "twice for \"sq00n10001x\""]);
}

#[test]
fn a_loss_that_the_claim_allows_is_allowed_in_the_history_too() {
    let lab = open("confirms-early");
    for (durable, code, words) in [(true, 100, "missing"), (false, 0, "effects")] {
        let run = format!("run kills.toml --seed 0 --set system.durable={durable} --history h.jsonl");
        lab.squall(&run).assert_ends(code, &[words]);
        assert_eq!(lab.read("h.jsonl").contains("lost-until="), !durable);
        lab.call("check h.jsonl").assert_ends(code, &[words]);
    }
}

#[test]
fn no_restart_of_a_dependency_excuses_a_missing_effect() {
    let lab = open("right");
    lab.write("system.toml", &lab.read("system.toml").replace("fixture", "dependency"));
    let head = "schema = 'squall-scenario/1'\nname = 'once'\ntime.chaos = '2s'\n\
                [[fault]]\ntarget = 'gateway'\nat = '1s'\nfor = '50ms'\n";
    for (kind, words) in [
        ("stop", "give it `fixture = true`"),
        ("crash", "effect/charged/missing"),
    ] {
        lab.write("once.toml", &format!("{head}kind = '{kind}'"));
        lab.squall("run once.toml --seed 0 --set system.durable=false --history h.jsonl")
            .assert_ends(100, &["effect/charged/missing", words]);
        lab.call("check h.jsonl").assert_ends(100, &["missing"]);
    }
}

#[test]
fn a_missing_effect_names_a_host_that_nobody_has() {
    let lab = open("right");
    let lost = "[[effect]]\nname = 'mailed'\ncommand = 'true'\nwithin = '1s'\n\
                [[process]]\nname = 'mailer'\nnodes = ['n1']\nready = ''\n\
                command = \"sh -c 'getent ahostsv4 mail.example; exec sleep 9999'\"\n";
    lab.write("system.toml", &(lab.read("system.toml") + lost));
    lab.squall("run calm --seed 0 --set time.chaos=1s")
        .assert_ends(100, &["effect/mailed/missing", "`hosts`", "mail.example"]);
}

/// Shrinks a run that fails with `signature` to one operation, in as few attempts as a costly application can afford.
fn shrink(lab: &Lab, signature: &str) {
    let shrunk = lab.squall("shrink kills.toml --seed 0 -j1 --attempts 12 --time 1h -o small.json");
    shrunk.assert_ends(0, &[signature]);
    let clients = &read_json(lab.0.join("small.json"))["course"]["clients"];
    assert_eq!(clients.to_string().matches("sq0").count(), 1, "{clients}");
}

#[test]
fn a_fresh_key_in_a_retry_shrinks_to_one_order_and_is_in_the_story() {
    let lab = open("fresh-keys");
    shrink(&lab, "effect/charged/duplicated");
    let parts = [
        "`POST /orders/sq0",
        "`POST /charges/sq0",
        "It has `Idempotency-Key: key-",
        "gets SIGKILL",
    ];
    lab.squall("explain small.json").assert_ends(0, &parts);
    let followed = lab.squall("explain small.json --follow Idempotency-Key");
    followed.assert_ends(0, &["`POST /charges/sq0", "with `Idempotency-Key: key-"]);
}

#[test]
fn an_order_that_is_confirmed_too_early_shrinks_to_itself() {
    let lab = open("confirms-early");
    shrink(&lab, "effect/charged/missing");
    lab.squall("explain small.json")
        .assert_ends(0, &["`POST /orders/sq0", "gets SIGKILL"]);
}

#[test]
fn a_client_program_repeats_its_identifier_and_a_set_can_forbid_duplicates() {
    // The client keeps the state itself. It loses the answer to each first attempt, and applies the second too.
    let client = r#"#!/bin/sh
field() { value=${line#*\"$1\":}; value=${value%%[,\}]*}; }
while read -r line; do
    case $line in
        *'"do"'*) field id; echo "$value" >>/tmp/done; body='"type":"do_ok"'
            [ "$value" = "$last" ] || body='"type":"error","code":13'; last=$value;;
        *'"add"'*) field element; all=${all:+$all,}$value,$value; body='"type":"add_ok"';;
        *) body='"type":"read_ok","value":['$all']';;
    esac
    field msg_id
    echo "{\"body\":{\"in_reply_to\":$value,$body}}"
done
"#;
    let rest = format!(
        "workload.clients = 1\n{}[client]\ncommand = './client'\nfiles.client = '''{client}'''\n",
        super::SERVER
    );
    let effect = "[[effect]]\nname = 'done'\ncommand = 'cat /tmp/done'\n";
    let lab = Lab::new(&format!("system.workload = 'effects'\n{rest}{effect}"));
    let run = "run calm --seed 0 --set time.chaos=1s";
    lab.squall(run)
        .assert_ends(100, &["effect/done/duplicated", "confirmed after 2 attempts"]);
    lab.describe(&format!("system.workload = 'effects'\n{rest}{effect}ok = '1..'\n"));
    lab.squall(run).assert_ends(0, &[]);

    lab.describe(&format!("system.workload = 'g-set'\n{rest}"));
    lab.squall(run).assert_ends(0, &[]);
    let strict = lab.squall(&format!("{run} --set system.duplicates=false --history h.jsonl"));
    strict.assert_ends(100, &["g-set/duplicated", "--no-duplicates"]);
    lab.call("check h.jsonl --consistency eventual").assert_ends(0, &[]);
    lab.call("check h.jsonl --consistency eventual --no-duplicates")
        .assert_ends(100, &["duplicated: "]);
}
