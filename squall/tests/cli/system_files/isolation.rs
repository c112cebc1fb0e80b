//! Transactions on registers are held to strict serializability, unless the user or a stored run says otherwise.

use super::{Lab, SERVER};
use crate::write_program;

/// A store that each process keeps for itself. That is read committed, and no more. It is a node or a client.
const APART: &str = r#"#!/usr/bin/python3
import json, sys
store = {}
for line in sys.stdin:
    message = json.loads(line)
    body = message.get("body", message)
    for step in body.get("txn", []):
        if step[0] == "w": store[step[1]] = step[2]
        else: step[2] = store.get(step[1])
    reply = dict(body, type=body["type"] + "_ok", in_reply_to=body.get("msg_id"))
    if "body" in message: reply = dict(src=message["dest"], dest=message["src"], body=reply)
    print(json.dumps(reply), flush=True)
"#;

const RUN: &str = "run calm --seed 0 --set time.chaos=1s";
const NODE: &str = "--program ./apart -w txn-rw-register --set cluster.nodes=2";

fn open_lab() -> Lab {
    let client = "[system]\nworkload = \"txn-rw-register\"\n[client]\ncommand = \"{here}/apart\"\n";
    let lab = Lab::new(&format!("{SERVER}{client}"));
    write_program(&lab.0.join("apart"), APART);
    lab
}

#[test]
fn every_entrance_demands_strict_serializability_and_names_the_level() {
    let lab = open_lab();
    for entrance in [NODE, &format!("{NODE} --native"), "--system system.toml"] {
        let strict = lab.call(&format!("{RUN} {entrance}"));
        strict.assert_ends(100, &["the transactions are not strict-serializable"]);
    }
    let weak = "--set system.isolation=read-committed";
    let run = lab.call(&format!("{RUN} {NODE} {weak}"));
    run.assert_ends(0, &["; isolation: read-committed"]);
    let swept = lab.call(&format!("sweep calm --seeds 0..1 {NODE} {weak}"));
    swept.assert_ends(0, &["; isolation: read-committed"]);
    let empty = lab.call(&format!("{RUN} {NODE} --set system.isolation=\"\" --format json"));
    assert_eq!(empty.json()["isolation"], "strict-serializable");
}

#[test]
fn a_capsule_of_an_earlier_release_keeps_its_level() {
    let lab = open_lab();
    let weak = "--set system.isolation=read-committed --capsule it.json";
    lab.call(&format!("{RUN} {NODE} {weak}")).assert_ends(0, &[]);
    // Those releases stored their default as an empty text.
    let capsule = lab.read("it.json");
    let named = r#"isolation = \"read-committed\""#;
    assert!(capsule.contains(named), "{capsule}");
    lab.write("it.json", &capsule.replace(named, r#"isolation = \"\""#));
    let replayed = lab.call("replay it.json --program ./apart");
    replayed.assert_ends(0, &["PASS", "isolation: read-committed"]);
}
