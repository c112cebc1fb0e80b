//! One kind of failure hides no other, whether both are in one history or differ only in a number.

use super::{Lab, SERVER};
use serde_json::Value;

/// Asserts that a run fails with `first`, and with `second` once that is known. `cases` are the branches of a `case`
/// over a request, with which the client answers by itself.
#[track_caller]
fn assert_both_found(workload: &str, cases: &str, first: &str, second: &str) {
    let client = format!(
        r#"#!/bin/sh
field() {{ value=${{line#*\"$1\":}}; value=${{value%%[,\}}]*}}; }}
while read -r line; do
    count=$((count + 1))
    case $line in {cases} esac
    field msg_id
    echo "{{\"body\":{{\"in_reply_to\":$value,$body}}}}"
done
"#
    );
    let system = format!(
        "system.workload = '{workload}'\nsystem.durable = true\nworkload.clients = 1\nworkload.keys = 1\n\
         {SERVER}[client]\ncommand = './client'\nfiles.client = '''{client}'''\n"
    );
    let lab = Lab::new(&system);
    lab.run_calm().assert_ends(100, &[&format!("calm {first} ")]);
    lab.describe(&format!("expect.known = ['{first}']\n{system}"));
    lab.run_calm()
        .assert_ends(100, &[&format!("calm {second} "), &format!("also {first}:")]);
}

#[test]
fn a_known_loss_hides_no_invented_element() {
    let cases = r#"*'"add"'*) body='"type":"add_ok"';; *) body='"type":"read_ok","value":[-7]';;"#;
    assert_both_found("g-set", cases, "g-set/lost", "g-set/unexpected");
}

#[test]
fn a_known_wrong_total_hides_no_impossible_one() {
    // Only the final read is impossible.
    let cases = r#"*'"add"'*) body='"type":"add_ok"';;
        *) read -r up _ </proc/uptime; body='"type":"read_ok","value":'$((${up%.*} - ${last:-${up%.*}} > 4 ? -1 : 0))
           last=${up%.*};;"#;
    assert_both_found(
        "g-counter",
        cases,
        "g-counter/wrong-final-read",
        "g-counter/impossible-read",
    );
}

#[test]
fn a_known_lost_write_hides_no_later_value_that_nobody_wrote() {
    let cases = r#"*'"write"'*) body='"type":"write_ok"';;
        *'"read"'*) body='"type":"error","code":20'; [ $count -gt 30 ] && body='"type":"read_ok","value":-7';;
        *) body='"type":"error","code":20';;"#;
    assert_both_found("lin-kv", cases, "linearizable/kv", "linearizable/unwritten-read");
}

#[test]
fn a_known_anomaly_of_transactions_hides_no_other() {
    // Each list reads as an item that nobody appended, and so lacks the transaction's own appends too.
    let cases = r#"*) steps=${line#*\"txn\":}; steps=${steps%%]]*}]]; rest=$steps; steps=
        while [ "${rest#*null}" != "$rest" ]; do steps=$steps${rest%%null*}[-7]; rest=${rest#*null}; done
        body='"type":"txn_ok","txn":'$steps$rest;;"#;
    let [first, second] = ["unwritten-read", "internal"].map(|kind| format!("txn-list-append/{kind}"));
    assert_both_found("txn-list-append", cases, &first, &second);
}

#[test]
fn lines_that_differ_in_a_count_are_listed_with_a_run_each() {
    let script =
        "n=$(od -An -N1 -tu1 /dev/urandom); echo pid 10$((n)): mail$((n)) went out $((n % 2 * 2)) times; exit 1";
    let lab = Lab::new(&format!(
        "{SERVER}[[test]]\nname = 'audit'\nphase = 'end'\ncommand = './audit'\n\
         files.audit = '''#!/bin/sh\n{script}\n'''\n"
    ));
    let called = lab.squall("sweep calm --seeds 0..8 --max-fail 0 --shrink off");
    called.assert_ends(100, &["1 signature", "lines:", "out 0 times", "out 2 times"]);
    let page = lab.read("out/report.html");
    assert!(page.contains("out 0 times") && page.contains("out 2 times"));
    let results: Value = serde_json::from_str(&lab.read("out/results.json")).unwrap();
    let variants = results["failures"][0]["variants"].as_array().unwrap();
    assert_eq!(variants.len(), 2, "{variants:?}");
    for variant in variants {
        let replayed = lab.squall(&format!("run calm --seed {}", variant["seed"].as_str().unwrap()));
        replayed.assert_ends(100, &[variant["line"].as_str().unwrap()]);
    }
    // A merge has only the journal.
    lab.squall("merge out --out merged")
        .assert_ends(100, &["lines:", "out 0 times", "out 2 times"]);
}
