//! Tests of `squall check` on histories of every shape.

use super::{Called, assert_contains, file, folder, read_json, squall};
use serde_json::Value;
use std::path::PathBuf;

/// Writes a history of these lines and checks it.
fn check(test: &str, lines: &[&str], args: &[&str]) -> Called {
    let path = file(test, "history", lines.join("\n") + "\n");
    squall(&[&["check", &path][..], args].concat())
}

/// Checks a case of `tests/cases`.
fn case(name: &str, args: &[&str]) -> Called {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/cases").join(name);
    squall(&[&["check", path.to_str().unwrap()][..], args].concat())
}

fn verdict(called: &Called) -> (Option<i32>, String) {
    let text = called.out.split(':').next().unwrap_or_default().to_owned();
    (called.code, text)
}

const INDEPENDENT: [&str; 8] = [
    "{:process 0, :type :invoke, :f :write, :value [:a 3]}",
    "{:process 0, :type :ok, :f :write, :value [:a 3]}",
    "{:process 1, :type :invoke, :f :cas, :value [:b [nil 2]]}",
    "{:process 1, :type :fail, :f :cas, :value [:b [nil 2]]}",
    "{:process 0, :type :invoke, :f :read, :value [:a nil]}",
    "{:process 0, :type :ok, :f :read, :value [:a 3]}",
    "{:process 1, :type :invoke, :f :read, :value [:b nil]}",
    "{:process 1, :type :ok, :f :read, :value [:b nil]}",
];

#[test]
fn keys_in_values_are_noticed_and_said_and_can_be_overruled() {
    for model in ["cas-register", "auto"] {
        let found = check("independent", &INDEPENDENT, &["--model", model]);
        assert_eq!(verdict(&found), (Some(0), "linearizable".to_owned()), "{found:?}");
        assert_contains(&found.out, &["keys: in the values, [key value] (reads are"]);
    }
    let json = check(
        "independent-json",
        &INDEPENDENT,
        &["--model", "cas-register", "--format", "json"],
    )
    .json();
    assert_eq!(json["keys_in_values"], true);
    assert_eq!(json["left_out"]["failed_operations"], 1);
    assert_eq!(json["left_out"]["nil_reads"], 1);
    let whole = check(
        "independent-none",
        &INDEPENDENT[..6],
        &["--model", "cas-register", "--keys", "none"],
    );
    assert!(!whole.out.contains("keys:") && whole.code == Some(0), "{whole:?}");
    // Independent keys cannot be detected from writes alone, but can be requested explicitly.
    let blind = [
        "{:process 0, :type :invoke, :f :add, :value [0 7]}",
        "{:process 0, :type :ok, :f :add, :value [0 7]}",
    ];
    let told = check("independent-told", &blind, &["--model", "set", "--keys", "in-value"]);
    told.assert_out(0, &["keys: in the values, [key value]\n"]);
    let wrong = check(
        "independent-wrong",
        &["{:process 0, :type :invoke, :f :add, :value 7}"],
        &["--model", "set", "--keys", "in-value"],
    );
    wrong.assert_err(3, &["`:value` is a vector [key value]"]);
    let line = r#"{"client":1,"op":"read","key":"r","output":null,"call":4,"return":8}"#;
    let lines = check("independent-lines", &[line], &["--model", "register", "--keys", "none"]);
    lines.assert_err(2, &["JSON Lines"]);
}

#[test]
fn a_broken_history_with_keys_in_its_values_is_refused_at_its_key() {
    let mut lines = INDEPENDENT[..6].to_vec();
    lines.push("{:process 1, :type :invoke, :f :read, :value [:a nil]}");
    lines.push("{:process 1, :type :ok, :f :read, :value [:a 4]}");
    let found = check("independent-bad", &lines, &["--model", "cas-register"]);
    found.assert_out(100, &["read \"a\" -> 4"]);
}

#[test]
fn refused_transactions_have_their_anomaly_by_its_name() {
    let lines = [
        "{:process 0, :type :invoke, :f :txn, :value [[:w :x 1] [:w :y 1]]}",
        "{:process 1, :type :invoke, :f :txn, :value [[:r :x nil] [:r :y nil]]}",
        "{:process 0, :type :ok, :f :txn, :value [[:w :x 1] [:w :y 1]]}",
        "{:process 1, :type :ok, :f :txn, :value [[:r :x 1] [:r :y nil]]}",
    ];
    let found = check("skew", &lines, &[]);
    found.assert_out(100, &["\nG-single (read skew):\n"]);
    assert_eq!(
        found
            .out
            .split("\ninitial value:")
            .next()
            .unwrap()
            .matches("--initial")
            .count(),
        0,
        "only the notes name it: {found:?}"
    );
}

#[test]
fn a_first_read_of_a_bank_that_is_torn_is_the_one_that_is_wrong() {
    let read = |process: u8, balances: &str| {
        format!(
            "{{:process {process}, :type :invoke, :f :read, :value nil}}\n{{:process {process}, :type :ok, :f :read, :value {balances}}}"
        )
    };
    let lines = [read(0, "{0 7, 1 10}"), read(1, "{0 7, 1 13}"), read(2, "{0 7, 1 13}")];
    let found = check("torn-bank", &lines.each_ref().map(|line| &**line), &[]);
    assert!(found.out.contains("the total is 17, it was 20"), "{found:?}");
}

#[test]
fn versions_of_registers_are_taken_off_and_counted() {
    let lines = [
        "{:process 0, :type :invoke, :f :write, :value [7 [nil 3]]}",
        "{:process 0, :type :ok, :f :write, :value [7 [1 3]]}",
        "{:process 0, :type :invoke, :f :read, :value [7 [nil nil]]}",
        "{:process 0, :type :ok, :f :read, :value [7 [1 3]]}",
    ];
    let found = check("versions", &lines, &["--model", "register"]);
    assert_eq!(verdict(&found), (Some(0), "linearizable".to_owned()), "{found:?}");
    assert!(found.out.contains("left out: 2 versions of values"), "{found:?}");
}

#[test]
fn a_mutex_needs_no_tokens() {
    let event =
        |process: u32, kind: &str, f: &str| format!("{{:process {process}, :type :{kind}, :f :{f}, :value nil}}");
    let run = |test: &str, events: &[(u32, &str, &str)]| {
        let lines: Vec<String> = events
            .iter()
            .map(|&(process, kind, f)| event(process, kind, f))
            .collect();
        let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
        check(test, &lines, &["--model", "mutex"]).code
    };
    let one = [(0, "invoke", "acquire"), (0, "ok", "acquire")];
    let other = [(1, "invoke", "acquire"), (1, "ok", "acquire")];
    let back = [(0, "invoke", "release"), (0, "ok", "release")];
    assert_eq!(run("mutex-one", &one), Some(0));
    assert_eq!(run("mutex-both", &[&one[..], &back, &other].concat()), Some(0));
    assert_eq!(run("mutex-two", &[&one[..], &other].concat()), Some(100));
    assert_eq!(run("mutex-free", &[&back[..], &one].concat()), Some(100));
    let lines = [
        r#"{"client":1,"op":"acquire","key":"m","ok":true,"call":4,"return":8}"#,
        r#"{"client":2,"op":"acquire","key":"m","ok":false,"call":9,"return":10}"#,
        r#"{"client":1,"op":"release","key":"m","value":null,"ok":true,"call":11,"return":12}"#,
    ];
    let found = check("mutex-lines", &lines, &["--model", "auto"]);
    found.assert_out(0, &["model: mutex, the first"]);
}

#[test]
fn a_history_of_which_nothing_succeeded_is_inconclusive() {
    let failed = [
        "{:process 0, :type :invoke, :f :write, :value 1}",
        "{:process 0, :type :fail, :f :write, :value 1}",
        "{:process 1, :type :invoke, :f :read, :value nil}",
        "{:process 1, :type :fail, :f :read, :value nil}",
    ];
    let found = check("nothing", &failed, &["--model", "register"]);
    assert_eq!(found.code, Some(98), "{found:?}");
    assert!(
        found.out.starts_with("unknown: 0 operations") && found.out.contains("nothing was left to check"),
        "{found:?}"
    );
    assert!(found.out.contains("left out: 2 failed operations"), "{found:?}");
    let lost = r#"{"client":1,"op":"write","key":"m","value":1,"call":4,"return":null}"#;
    let found = check("nothing-lost", &[lost], &["--model", "register", "--format", "json"]);
    assert_eq!(
        (found.code, &found.json()["verdict"]),
        (Some(98), &Value::from("unknown")),
        "{found:?}"
    );
    assert!(
        found.json()["reason"].as_str().unwrap().contains("nothing succeeded"),
        "{found:?}"
    );
    let found = check(
        "nothing-sequential",
        &[lost],
        &["--model", "register", "--consistency", "sequential"],
    );
    assert_eq!(found.code, Some(98), "{found:?}");
}

#[test]
fn reads_of_nil_say_nothing_of_a_register_and_are_counted_and_in_a_transaction_they_found_the_start() {
    let register = [
        "{:process 0, :type :invoke, :f :write, :value 1}",
        "{:process 0, :type :ok, :f :write, :value 1}",
        "{:process 1, :type :invoke, :f :read, :value nil}",
        "{:process 1, :type :ok, :f :read, :value nil}",
        "{:process :nemesis, :type :info, :f :start, :value nil}",
    ];
    let found = check("nil-register", &register, &["--model", "register", "--initial", "null"]);
    assert_eq!(found.code, Some(98));
    assert!(found.out.starts_with("unknown: 1 operation, 1 key"), "{found:?}");
    assert_contains(&found.out, &["left out: 1 read of nil, 1 nemesis event"]);
    let transactions = [
        "{:process 0, :type :invoke, :f :txn, :value [[:w 1 5]]}",
        "{:process 0, :type :ok, :f :txn, :value [[:w 1 5]]}",
        "{:process 1, :type :invoke, :f :txn, :value [[:r 2 nil] [:r 1 nil]]}",
        "{:process 1, :type :ok, :f :txn, :value [[:r 2 nil] [:r 1 5]]}",
    ];
    let found = check("nil-transactions", &transactions, &["--model", "transactions"]);
    assert_eq!(found.code, Some(0), "{found:?}");
    let stale = transactions.map(|line| line.replace("[:r 2 nil] [:r 1 5]", "[:r 2 nil] [:r 1 nil]"));
    let stale = stale.each_ref().map(String::as_str);
    let found = check("nil-transactions-stale", &stale, &["--model", "transactions"]);
    assert_eq!(found.code, Some(100), "{found:?}");
}

#[test]
fn an_aborted_read_is_told_with_who_wrote_it() {
    let lines = [
        "{:process 3, :type :invoke, :f :write, :value 7}",
        "{:process 3, :type :fail, :f :write, :value 7}",
        "{:process 2, :type :invoke, :f :read, :value nil}",
        "{:process 2, :type :ok, :f :read, :value 7}",
    ];
    let found = check("aborted", &lines, &["--model", "register"]);
    let said = found.out.replace('\n', " ");
    assert!(
        said.contains("client 3 wrote 7 and was told that it failed"),
        "{found:?}"
    );
    assert!(!said.contains("which nobody had written"), "{found:?}");
    let queue = [
        r#"{"client":1,"op":"txn","key":null,"value":[["w","x",9]],"ok":false,"call":1,"return":2}"#,
        r#"{"client":2,"op":"txn","key":null,"value":[["r","x"]],"output":[9],"call":3,"return":4}"#,
    ];
    let found = check("aborted-transaction", &queue, &["--model", "transactions"]);
    let said = found.out.replace('\n', " ");
    assert!(
        said.contains("read 9 at key \"x\", which was written only by a failed transaction of client 1"),
        "{found:?}"
    );
}

#[test]
fn a_bank_whose_total_is_wrong_names_it() {
    let lines = [
        r#"{"client":0,"op":"transfer","key":"b","value":["a","b",4],"call":1,"return":2,"ok":true}"#,
        r#"{"client":1,"op":"read","key":"b","call":3,"return":4,"output":[["a",10],["b",4]]}"#,
    ];
    let found = check(
        "total",
        &lines,
        &["--model", "bank", "--initial", r#"[["a",10],["b",0]]"#],
    );
    found.assert_out(100, &["the total is 14, it was 10"]);
}

#[test]
fn times_are_in_seconds_where_they_are_nanoseconds() {
    let lines = [
        r#"{"client":0,"op":"write","key":"r","value":1,"call":1500000000,"return":1600000000}"#,
        r#"{"client":1,"op":"read","key":"r","output":2,"call":2000000000,"return":2000000001}"#,
    ];
    let found = check("seconds", &lines, &["--model", "register"]);
    assert!(found.out.contains("[2, 2.000000001] s"), "{found:?}");
    assert!(!found.out.contains("2000000001"), "{found:?}");
    assert!(found.out.contains("times: read as nanoseconds"), "{found:?}");
    let found = check("ticks", &lines, &["--model", "register", "--unit", "none"]);
    assert!(found.out.contains("[2000000000, 2000000001]"), "{found:?}");
}

#[test]
fn the_initial_value_is_json() {
    let line = |value: &str| format!(r#"{{"client":1,"op":"read","key":"r","output":{value},"call":4,"return":8}}"#);
    let code = |value: &str, initial: &str| {
        let line = line(value);
        check("initial", &[&line], &["--model", "register", "--initial", initial]).code
    };
    assert_eq!(code("null", "null"), Some(0));
    assert_eq!(code("5", "5"), Some(0));
    assert_eq!(code(r#""5""#, "5"), Some(100));
    assert_eq!(code(r#""5""#, r#""5""#), Some(0));
    assert_eq!(code(r#""nil""#, r#""nil""#), Some(0));
    assert_eq!(code("[1,2]", "[1,2]"), Some(0));
    assert_eq!(code("1.5", "1.5"), Some(0));
    assert_eq!(code(r#"{"b":1,"a":2}"#, r#"{"a":2,"b":1}"#), Some(0));
    for wrong in ["nil", "five", "[1"] {
        let found = check(
            "initial-wrong",
            &[&line("5")],
            &["--model", "register", "--initial", wrong],
        );
        assert!(
            found.code == Some(2) && found.err.contains("written as JSON"),
            "{wrong}: {found:?}"
        );
    }
}

#[test]
fn a_witness_file_has_a_limit_of_size() {
    let line = r#"{"client":1,"op":"read","key":"r","output":null,"call":4,"return":8}"#;
    let path = folder("witness-limit").join("witness.json");
    std::fs::write(&path, " ".repeat(1 << 20)).unwrap();
    let found = check(
        "witness-limit-history",
        &[line],
        &["--model", "register", "--verify", path.to_str().unwrap()],
    );
    found.assert_err(3, &["has at most"]);
}

/// A read of a never-written value is refused, however many writes have unknown outcomes.
#[test]
fn a_read_that_nobody_wrote_is_refused_among_300_lost_writes() {
    let mut lines: Vec<String> = (0..300)
        .map(|client| {
            format!(
                r#"{{"client":{client},"op":"write","key":"r","value":{},"call":1,"return":null}}"#,
                client % 7
            )
        })
        .collect();
    lines.push(r#"{"client":900,"op":"cas","key":"r","from":1,"to":2,"ok":false,"call":2,"return":3}"#.to_owned());
    lines.push(r#"{"client":900,"op":"read","key":"r","output":77,"call":4,"return":8}"#.to_owned());
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    let found = check("unwritten", &lines, &["--model", "cas-register", "--initial", "0"]);
    found.assert_out(100, &["found 77, which nobody had written by 8"]);
}

#[test]
fn the_kept_cases_have_their_right_answers() {
    let bank = r#"[[0,10],[1,0]]"#;
    let expected: [(&str, &[&str], i32, &str); 23] = [
        (
            "36-txn-20-clients.edn",
            &["--model", "transactions"],
            0,
            "linearizable: 2000 operations",
        ),
        (
            "26-serializable-only.edn",
            &["--model", "transactions", "--consistency", "serializable"],
            0,
            "serializable: 3 operations",
        ),
        ("08-txn-append.edn", &["--model", "transactions"], 0, "linearizable"),
        ("16-json-array.json", &["--model", "register"], 0, "linearizable"),
        (
            "25-txn-initial.edn",
            &["--model", "transactions", "--initial", "[[1,2]]"],
            0,
            "linearizable",
        ),
        ("39-extra-field.jsonl", &["--model", "register"], 0, "linearizable"),
        ("01-independent-cas.edn", &["--model", "cas-register"], 0, "2 keys"),
        (
            "03-independent-set.edn",
            &["--model", "set"],
            0,
            "linearizable: 2 operations",
        ),
        ("05-mutex-good.edn", &["--model", "mutex"], 0, "linearizable"),
        (
            "06-mutex-one-acquire.edn",
            &["--model", "mutex"],
            0,
            "linearizable: 1 operation,",
        ),
        (
            "10-txn-under-other-f.edn",
            &["--model", "transactions"],
            0,
            "linearizable",
        ),
        (
            "12-bank-maps.edn",
            &["--model", "bank", "--initial", bank],
            0,
            "linearizable",
        ),
        (
            "13-bank-wrong-total.jsonl",
            &["--model", "bank", "--initial", bank],
            100,
            "the total is 14, it was 10",
        ),
        ("14-set-braces.edn", &["--model", "set"], 0, "linearizable"),
        ("18-symbolic-values.edn", &["--model", "register"], 0, "linearizable"),
        (
            "22-aborted-read.edn",
            &["--model", "register"],
            100,
            "client 3 wrote 7 and was told that it failed",
        ),
        (
            "23-nothing-succeeded.edn",
            &["--model", "register"],
            98,
            "nothing was left to check",
        ),
        (
            "24-nil-read-after-write.edn",
            &["--model", "register", "--initial", "null"],
            98,
            "left out: 1 read of nil no read was left to check",
        ),
        ("28-jepsen.log", &["--model", "register"], 0, "linearizable"),
        (
            "41-refusal-names-too-early.jsonl",
            &["--model", "cas-register", "--initial", "0"],
            100,
            "[7.229851702, 7.265660074] s",
        ),
        ("50-core-is-possible-stack.jsonl", &["--model", "stack"], 100, "minimal"),
        ("51-core-is-possible-queue.jsonl", &["--model", "queue"], 100, "minimal"),
        ("53-core-is-possible-stack.jsonl", &["--model", "stack"], 100, "minimal"),
    ];
    for (name, args, code, said) in expected {
        let found = case(name, args);
        let out = found.out.replace("\n    ", " ").replace('\n', " ");
        assert!(found.code == Some(code) && out.contains(said), "{name}: {found:?}");
    }
    let auto = case("01-independent-cas.edn", &["--model", "auto"]);
    assert_eq!(auto.code, Some(0), "{auto:?}");
    let heap = case(
        "52-core-is-possible-priority-queue.jsonl",
        &["--model", "priority-queue"],
    );
    assert_eq!(heap.code, Some(100), "{heap:?}");
}

/// A history that passes only with stale reads is not reported as linearizable. Its witness has the stale read
/// before the write that it missed.
#[test]
fn stale_reads_have_a_verdict_of_their_own() {
    let lines = [
        r#"{"client":1,"op":"write","key":"s","value":6,"call":1,"return":2}"#,
        r#"{"client":1,"op":"write","key":"s","value":7,"call":3,"return":4}"#,
        r#"{"client":2,"op":"read","key":"s","output":6,"call":8,"return":9}"#,
    ];
    let witness = folder("stale-witness").join("order.json");
    let path = witness.to_str().unwrap();
    let found = check("stale", &lines, &["--consistency", "stale:6", "--witness", path]);
    assert_eq!(verdict(&found), (Some(0), "bounded staleness".to_owned()), "{found:?}");
    let written = read_json(&witness);
    assert_eq!(written["orders"], serde_json::json!([[0, 2, 1]]), "{written}");
    let found = check("stale-too-much", &lines, &["--consistency", "stale:1"]);
    assert_eq!(
        verdict(&found),
        (Some(100), "not bounded staleness".to_owned()),
        "{found:?}"
    );
}

/// With a zero budget, the refusal rests on one method's verdict and names that method.
#[test]
fn a_refusal_without_a_core_names_the_method() {
    let lines = [
        r#"{"client":1,"op":"enqueue","key":null,"value":1,"call":1,"return":2}"#,
        r#"{"client":1,"op":"enqueue","key":null,"value":2,"call":3,"return":4}"#,
        r#"{"client":2,"op":"dequeue","key":null,"output":2,"call":5,"return":6}"#,
    ];
    let args = ["--model", "queue", "--format", "json"];
    let shown = check("core-shown", &lines, &args);
    assert_eq!(shown.code, Some(100), "{shown:?}");
    let refusal = &shown.json()["refusal"];
    assert!(refusal["said_by"].is_null(), "{refusal}");
    assert!(!refusal["core"].as_array().unwrap().is_empty(), "{refusal}");
    let bare = check("core-not-shown", &lines, &[&args[..], &["--budget", "1"]].concat());
    assert_eq!(bare.code, Some(100), "{bare:?}");
    let refusal = &bare.json()["refusal"];
    assert_eq!(refusal["said_by"], "queue", "{refusal}");
    assert!(refusal["core"].as_array().unwrap().is_empty(), "{refusal}");
    assert!(
        refusal["sentence"]
            .as_str()
            .unwrap()
            .contains("as the method \"queue\" proves")
    );
}

/// Two transactions that each read what the other one writes.
#[test]
fn transactions_are_checked_at_the_level_that_is_asked_for() {
    let lines = [
        "{:process 0, :type :invoke, :f :txn, :value [[:r :x nil] [:append :y 1]]}",
        "{:process 1, :type :invoke, :f :txn, :value [[:r :y nil] [:append :x 2]]}",
        "{:process 0, :type :ok, :f :txn, :value [[:r :x []] [:append :y 1]]}",
        "{:process 1, :type :ok, :f :txn, :value [[:r :y []] [:append :x 2]]}",
    ];
    let at = |level: &str, more: &[&str]| {
        let args = [&["--model", "transactions", "--consistency", level][..], more].concat();
        check(&format!("isolation-{level}"), &lines, &args)
    };
    for level in ["read-committed", "read-atomic", "causal", "snapshot-isolation"] {
        let found = at(level, &[]);
        assert_eq!(verdict(&found), (Some(0), level.to_owned()), "{found:?}");
    }
    let found = at("serializable", &[]);
    assert_eq!(verdict(&found), (Some(100), "not serializable".to_owned()), "{found:?}");
    assert!(found.out.contains("G2-item (write skew):"), "{found:?}");
    let json = at("strict-serializable", &["--format", "json"]).json();
    assert_eq!(json["verdict"], "not-strict-serializable");
    assert_eq!(json["anomalies"][0]["edges"], serde_json::json!(["rw", "rw"]));
    let wrong = at("serialisable", &[]);
    wrong.assert_err(2, &["snapshot-isolation, "]);
    let wrong = check(
        "isolation-model",
        &lines,
        &["--model", "register", "--consistency", "causal"],
    );
    wrong.assert_err(2, &["--model transactions"]);
}

/// Uses Jepsen's `store/NAME/TIME/` layout, with a link to the latest test.
#[test]
fn a_store_of_jepsen_is_checked_without_an_option() {
    let store = folder("store");
    let test = store.join("etcd register").join("20250102T030405.000Z");
    std::fs::create_dir_all(&test).unwrap();
    std::fs::create_dir_all(store.join("older").join("20240102T030405.000Z")).unwrap();
    std::fs::write(test.join("history.edn"), INDEPENDENT.join("\n")).unwrap();
    std::fs::write(test.join("results.edn"), "{:stats {:valid? true}, :valid? false}").unwrap();
    for path in [&store, &store.join("etcd register"), &test] {
        let found = squall(&["check", path.to_str().unwrap()]);
        assert_eq!(verdict(&found), (Some(0), "linearizable".to_owned()), "{found:?}");
        assert!(found.err.contains("test: etcd register: "), "{found:?}");
        assert_contains(
            &found.err,
            &["recorded verdict: not valid, which differs from this one"],
        );
    }
    std::fs::write(test.join("results.edn"), "{:valid? true}").unwrap();
    let found = squall(&["check", test.to_str().unwrap(), "--format", "json"]);
    assert_eq!(found.json()["store"]["name"], "etcd register", "{found:?}");
    assert_eq!(found.json()["store"]["recorded"], "true", "{found:?}");
    std::fs::remove_file(test.join("history.edn")).unwrap();
    let found = squall(&["check", test.to_str().unwrap()]);
    found.assert_err(2, &["holds no history"]);
}

#[test]
fn a_whole_history_is_drawn_as_a_page() {
    let path = folder("html").join("history.html");
    let found = check("html-history", &INDEPENDENT, &["--html", path.to_str().unwrap()]);
    assert_eq!(found.code, Some(0), "{found:?}");
    let page = std::fs::read_to_string(path).unwrap();
    assert!(page.contains("write \\\"a\\\" 3") && !page.contains("http"), "{page}");
}

#[test]
fn the_balances_of_a_bank_are_told_by_its_first_reads() {
    let lines = [
        r#"{"client":0,"op":"transfer","key":null,"value":["a","b",4],"call":1,"return":5,"ok":true}"#,
        r#"{"client":1,"op":"read","key":null,"call":2,"return":4,"output":{"a":6,"b":4}}"#,
        r#"{"client":1,"op":"read","key":null,"call":6,"return":7,"output":{"a":6,"b":4}}"#,
    ];
    let found = check("bank-told", &lines, &[]);
    found.assert_out(0, &[r#"initial value: [["a", 10], ["b", 0]]"#]);
}

#[test]
fn a_cycle_of_transactions_is_drawn_and_has_a_schema() {
    let history = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/guide/files/skew.jsonl");
    let svg = file("check-cycle", "cycle.svg", "");
    let verdict = squall(&[
        "check",
        history,
        "--consistency",
        "serializable",
        "--svg",
        &svg,
        "--format",
        "json",
    ])
    .json();
    assert!(
        std::fs::read_to_string(svg)
            .unwrap()
            .contains("rw: it read key &quot;x&quot; without")
    );
    let schema = squall(&["schema", "verdict"]).json();
    let keys = |object: &Value| Vec::from_iter(object.as_object().unwrap().keys().cloned());
    assert_eq!(keys(&verdict), keys(&schema["$defs"]["IsolationResult"]["properties"]));
}

#[test]
fn a_read_of_nil_shows_a_lost_write_if_it_is_kept() {
    let events = "{:process 3 :type :invoke :f :write :value [4 9]} {:process 3 :type :ok :f :write :value [4 9]}
        {:process 3 :type :invoke :f :read :value [4 nil]} {:process 3 :type :ok :f :read :value [4 nil]}";
    let history = file("check-nil", "history.edn", events);
    let lenient = squall(&["check", &history]);
    lenient.assert_out(98, &["--keep-nil-reads"]);
    assert_eq!(squall(&["check", &history, "--keep-nil-reads"]).code, Some(100));
}
