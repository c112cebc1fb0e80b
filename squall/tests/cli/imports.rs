//! Tests of what `squall check` makes of other people's files: no verdict rests on a guess.

use super::stated::check_and_paste;
use super::{Called, file, folder, squall};
use serde_json::Value;

/// Checks a file of `tests/cases/histories`. `call` is its name and then the options.
fn check(call: &str) -> Called {
    let mut words = call.split(' ');
    let path = format!(
        "{}/tests/cases/histories/{}",
        env!("CARGO_MANIFEST_DIR"),
        words.next().unwrap()
    );
    check_and_paste(&["check", &path].into_iter().chain(words).collect::<Vec<_>>())
}

#[test]
fn each_kept_history_has_its_right_answer() {
    for (call, code, words) in [
        (
            "events-by-process.jsonl -q",
            100,
            "order: by `time`; `time` runs backwards from line 4 to line 5",
        ),
        ("events-by-process.jsonl --order file", 0, "linearizable: 3 operations"),
        ("events-val.jsonl -q", 100, "`val` is `value`"),
        ("events-val.jsonl --field value=val", 100, "not linearizable"),
        (
            "float-times.jsonl -q --consistency stale:5",
            100,
            "not bounded staleness",
        ),
        (
            "float-times.jsonl --consistency stale:60.5",
            0,
            "earlier by 60.5 in the file's unit",
        ),
        ("float-times.jsonl --consistency stale:1min", 3, "give `--unit`"),
        (
            "float-times.jsonl --consistency stale:1min --unit s",
            0,
            "earlier by 1min",
        ),
        (
            "float-times.jsonl --consistency stale:50ms --unit ms",
            100,
            "not bounded staleness",
        ),
        (
            "zst-many-operations.jsonl.zst --memory 4MiB",
            3,
            "raise it with `--memory`",
        ),
        ("utf16.jsonl", 100, "not linearizable"),
        ("pzstd.jsonl.zst", 100, "not linearizable"),
        ("null-columns.jsonl", 100, "not linearizable"),
        ("float-seconds.jsonl -q", 100, "times: fractions, read as seconds"),
        ("history.csv", 0, "linearizable: 2 operations"),
        ("set-read.edn", 3, "sets in transactions are not supported"),
        (
            "set-read.edn --consistency causal",
            3,
            "sets in transactions are not supported",
        ),
        (
            "ninth-anomaly.edn --consistency serializable",
            100,
            "anomalies: at least 1 G1a, 8 internal",
        ),
        ("stale-not-lost.edn", 100, "stale"),
        ("stale-not-lost.edn --consistency eventual", 0, "stale: 1, allowed"),
        (
            "lagging-replica.jsonl --consistency sequential",
            0,
            "sequentially consistent: 80 operations",
        ),
        ("kafka.edn", 0, "consistent: 3 operations, model kafka"),
        (
            "plume.txt --consistency read-atomic",
            0,
            "read-atomic: 2 operations, 2 keys",
        ),
        ("plume.txt", 3, "has no real time"),
        (
            "completions-only.edn --consistency serializable",
            0,
            "serializable: 3 operations",
        ),
        (
            "completions-only.edn --consistency strict-serializable",
            3,
            "has no real time",
        ),
        (
            "missing-level.edn --consistency read-uncommitted",
            0,
            "read-uncommitted",
        ),
        ("missing-level.edn --consistency read-committed", 100, "G1a"),
        ("read-atomic-sessions.edn --consistency read-atomic", 0, "read-atomic"),
        (
            "read-atomic-sessions.edn --consistency strong-session-read-atomic",
            100,
            "not strong-session-read-atomic",
        ),
        ("store", 2, "history.edn is empty"),
        ("key-count.edn", 0, "3 keys"),
        ("etcd-keys-only", 0, "linearizable: 2 operations"),
        ("etcd-lease", 0, "linearizable"),
        ("store-of-a-dead-test", 100, "not linearizable: 2 operations"),
    ] {
        println!("{call}");
        check(call).assert_ends(code, &[words]);
    }
}

#[test]
fn every_guess_is_in_the_json_of_every_level() {
    for level in ["linearizable", "sequential", "stale:1", "serializable"] {
        let json = check(&format!("key-count.edn -q --format json --consistency {level}")).json();
        let notes = json["interpretation"].as_array().unwrap();
        let guessed = notes.iter().filter(|note| note["guessed"] == true);
        let subjects: Vec<&Value> = guessed.map(|note| &note["subject"]).collect();
        assert_eq!(subjects, ["model", "initial value"], "{json}");
    }
    let json = check("stale-not-lost.edn --consistency eventual --format json").json();
    assert_eq!(json["findings"][0]["name"], "stale", "{json}");
    assert_eq!(json["interpretation"][0]["subject"], "model", "{json}");
}

#[test]
fn a_verdict_that_depends_on_which_order_is_believed_is_none() {
    let history = |value: u8| {
        let events = [
            (2, "invoke", "write", 1, 1),
            (0, "invoke", "write", 1, 2),
            (2, "ok", "write", 1, 3),
            (0, "ok", "write", 1, 4),
            (0, "invoke", "write", 2, 10),
            (0, "ok", "write", 2, 21),
            (1, "invoke", "read", 0, 20),
            (1, "ok", "read", value, 30),
        ];
        let event = |(process, kind, f, value, time)| {
            format!("{{:process {process} :type :{kind} :f :{f} :value {value} :time {time}}}\n")
        };
        file("check-orders", "history.edn", events.map(event).concat())
    };
    squall(&["check", &history(1)]).assert_ends(
        3,
        &["fails if events were written as they happened, but passes if only their times"],
    );
    squall(&["check", &history(1), "--order", "time"]).assert_ends(0, &["linearizable"]);
    squall(&["check", &history(2), "-v"]).assert_ends(0, &["other readings: 1, with the same verdict"]);
    squall(&["check", &history(3), "-v"]).assert_ends(100, &["other readings: 1, with the same verdict"]);
}

#[test]
fn a_send_that_failed_and_is_polled_is_an_aborted_read() {
    let events = "{:process 0 :type :invoke :f :send :value [[:send \"a\" 1]]}
        {:process 0 :type :fail :f :send :value [[:send \"a\" 1]]}
        {:process 1 :type :invoke :f :poll :value [[:poll]]}
        {:process 1 :type :ok :f :poll :value [[:poll {\"a\" [[0 1]]}]]}";
    squall(&["check", &file("check-kafka", "history.edn", events)]).assert_ends(100, &["aborted"]);
}

#[test]
fn the_latest_test_is_checked_even_if_it_is_compressed_and_never_an_older_one() {
    let store = folder("check-latest");
    let (older, latest) = (store.join("20250101T000000.000Z"), store.join("20250102T000000.000Z"));
    let cases = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cases/histories");
    for (test, case, name) in [
        (&older, "key-count.edn", "history.edn"),
        (&latest, "pzstd.jsonl.zst", "History.edn.gz"),
    ] {
        std::fs::create_dir_all(test).unwrap();
        std::fs::copy(format!("{cases}/{case}"), test.join(name)).unwrap();
    }
    squall(&["check", store.to_str().unwrap()]).assert_ends(100, &["History.edn.gz"]);
    std::fs::write(latest.join("History.edn.gz"), "").unwrap();
    squall(&["check", store.to_str().unwrap()]).assert_ends(2, &["History.edn.gz is empty"]);
}

#[test]
fn inferred_balances_are_held_against_the_whole_history() {
    let line = |client: u8, call: u32, end: &str, rest: &str| {
        format!("{{\"client\":{client},\"key\":null,\"call\":{call},\"return\":{end},{rest}}}\n")
    };
    let read = |call: u32| line(1, call, &call.to_string(), r#""op":"read","output":{"a":6,"b":4}"#);
    // The first read has seen the transfer, which only shows when that returns, long after.
    let transfer = line(0, 1, "900", r#""op":"transfer","value":["a","b",4],"ok":true"#);
    let text = transfer + &(2..300).chain([901]).map(read).collect::<String>();
    let called = squall(&["check", &file("check-balances", "history.jsonl", &text)]);
    called.assert_ends(0, &[r#"initial value: [["a", 10], ["b", 0]]"#]);
}

/// Checks operations of one client on one key, one after another. Each is given by its other fields.
pub(super) fn check_in_turn(test: &str, operations: &[&str], options: &[&str]) -> Called {
    let line = |(time, fields): (u32, &&str)| {
        format!("{{\"client\":1,\"key\":1,\"call\":{time}0,\"return\":{time}5,{fields}}}\n")
    };
    let path = file(
        test,
        "history.jsonl",
        (1..).zip(operations).map(line).collect::<String>(),
    );
    squall(&[&["check", &path], options].concat())
}

#[test]
fn a_failure_that_rests_on_an_operation_with_an_unusual_field_is_no_verdict() {
    for (usual, unusual) in [
        (r#","rc":0"#, r#","rc":-1"#),
        ("", r#","rc":"ConnectionError()""#),
        ("", r#","rc":true"#),
    ] {
        let (first, second) = (
            format!(r#""op":"put","value":1{usual}"#),
            format!(r#""op":"put","value":2{unusual}"#),
        );
        let check = |read: &str, options: &[&str]| check_in_turn("check-outlier", &[&first, &second, read], options);
        check(r#""op":"get","output":1"#, &[]).assert_ends(3, &["at line 2: the history fails if `rc` means nothing"]);
        check(r#""op":"get","output":1"#, &["--ignore-field", "rc"]).assert_ends(100, &["not linearizable"]);
        check(r#""op":"get","output":2"#, &[]).assert_ends(3, &["the history passes if `rc` means nothing"]);
        check(r#""op":"get","output":2"#, &["--assume", "rc=failed"]).assert_ends(100, &["told that it failed"]);
        // A flag may also make the write add to the value.
        check(r#""op":"get","output":3"#, &[]).assert_ends(if unusual.ends_with("true") { 3 } else { 100 }, &["`rc`"]);
    }
}

#[test]
fn a_read_of_null_in_json_decides_no_verdict_unasked() {
    let call = |f: &str, value: &str| {
        ["invoke", "ok"].map(|kind| format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":{value}}}"#))
    };
    let path = file(
        "check-null",
        "history.json",
        [call("write", "1"), call("read", "1"), call("read", "null")]
            .concat()
            .concat(),
    );
    check_and_paste(&["check", &path]).assert_ends(3, &["the reads of null match any value"]);
    squall(&["check", &path, "--keep-nil-reads"]).assert_ends(100, &["not linearizable"]);
    squall(&["check", &path, "--drop-nil-reads"]).assert_ends(0, &["left out: 1 read of nil"]);
}

#[test]
fn a_store_of_integers_may_delete_and_transactions_may_be_written_as_elle_does() {
    let deleted = |read| {
        check_in_turn(
            "check-delete",
            &[r#""op":"put","value":1"#, r#""op":"delete""#, read],
            &[],
        )
    };
    deleted(r#""op":"get","output":null"#).assert_ends(0, &["deletes: writes of null"]);
    deleted(r#""op":"get","output":1"#).assert_ends(100, &["model register"]);
    let transactions = [
        r#""op":"txn","value":[["w","x",1]]"#,
        r#""op":"txn","value":[["r","x",1],["r","y",0]]"#,
    ];
    check_in_turn("check-elle", &transactions, &["--initial", "0"]).assert_ends(0, &["2 keys"]);
    check_in_turn("check-elle", &transactions, &[]).assert_ends(3, &["fails if the initial value is null"]);
}

#[test]
fn a_failure_that_another_key_or_initial_value_would_excuse_is_no_verdict() {
    let tenants = |last: &str| {
        let puts = [
            r#""op":"put","value":1,"tenant":"a""#,
            r#""op":"put","value":2,"tenant":"b""#,
        ];
        check_in_turn(
            "check-tenant",
            &[puts[0], puts[1], r#""op":"get","output":1,"tenant":"a""#, last],
            &[],
        )
    };
    tenants(r#""op":"get","output":2,"tenant":"b""#).assert_ends(3, &["passes if `tenant` is a part of the key"]);
    tenants(r#""op":"get","output":7,"tenant":"b""#).assert_ends(100, &["not linearizable"]);
    let (zero, put) = (r#""op":"get","output":0"#, r#""op":"put","value":1"#);
    check_in_turn("check-zero", &[zero, put], &[])
        .assert_ends(3, &["`--initial null` for the first, or `--initial 0`"]);
    check_in_turn("check-zero", &[zero, put], &["--initial", "null"]).assert_ends(100, &["not linearizable"]);
    check_in_turn("check-zero", &[put, zero], &[]).assert_ends(100, &["not linearizable"]);
    check_in_turn(
        "check-if",
        &[r#""op":"put","value":1,"expected":9"#, r#""op":"get","output":null"#],
        &[],
    )
    .assert_ends(3, &["`expected`"]);
}
