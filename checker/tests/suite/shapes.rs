//! Tests histories written by other tools: which are accepted, how they are interpreted, and the errors for the rest.

use crate::support::checks::{checked, starting_at};
use crate::support::text::{described, refused};
use checker::history::{Clock, Format, History, Op, OwnedValue, ReadOptions, Value};
use checker::internal::consistency::with_stale_reads;
use checker::internal::linearizability::check_history;
use checker::internal::models::{guess, nearest_mismatch};
use checker::linearizability::Options;

fn read(text: &str) -> (History, Format) {
    History::read_as(text.as_bytes(), &ReadOptions::default()).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

fn is_linearizable(text: &str, model: &str) -> bool {
    let (history, _) = read(text);
    let report = check_history(&history, model, &Options::default()).unwrap_or_else(|error| panic!("{error}\n{text}"));
    report.is_linearizable()
}

#[test]
fn fields_that_nobody_looks_at_are_passed_over_and_counted() {
    let lines = r#"{"client":1,"op":"write","key":"r","value":1,"call":4,"return":8,"node":"n1"}
{"node":"n2","latency":{"p50":1.5,"all":[1e3,"\u00e9"]},"client":2,"op":"read","key":"r","output":1,"call":9,"return":10,"tags":[true,null]}
"#;
    let (history, format) = read(lines);
    assert_eq!(format, Format::JsonLines);
    assert_eq!(described(&history), [r#"write "r" 1"#, r#"read "r" -> 1"#]);
    let import = history.import();
    assert_eq!(import.passed_fields, 4);
    let names: Vec<(&str, usize)> = import
        .passed_names
        .iter()
        .map(|(name, count)| (&**name, *count))
        .collect();
    assert_eq!(names, [("latency", 1), ("node", 2), ("tags", 1)]);
    let (history, _) = read("{:process 0, :type :invoke, :f :read, :node \"n1\", :index 3, :time 8, :value nil}");
    assert_eq!(history.import().passed_fields, 1);
}

#[test]
fn json_stands_in_an_array_or_over_several_lines() {
    let one = r#"{"client":1,"op":"write","key":"r","value":"],}","call":4,"return":8}"#;
    let other = r#"{"client":2,"op":"read","key":"r","output":"],}","call":9,"return":10}"#;
    let spread = one.replace(",\"", ",\n  \"");
    for text in [
        format!("[{one},{other}]"),
        format!("\u{feff} [\n  {one} ,\n  {other}\n]\n"),
        format!("[{spread},\n{other}]"),
        format!("{spread}\n{other}\n"),
    ] {
        let (history, format) = read(&text);
        assert_eq!(format, Format::JsonArray, "{text}");
        assert_eq!(described(&history), [r#"write "r" "],}""#, r#"read "r" -> "],}""#]);
    }
    for (text, parts) in [
        (format!("[{one},"), ["line 1", "ends in the middle of the array"]),
        (
            format!("[{one},\n  7]"),
            ["line 2, column 3 (byte 74)", "an object is expected here"],
        ),
        (format!("[{one}] {other}"), ["line 1", "follows the end of the array"]),
        (
            format!("[{one},\n  {}]", other.replace("\"read\"", "\"raed\"")),
            ["line 2, column 20", "did you mean `read`?"],
        ),
    ] {
        let said = refused(&text);
        assert!(parts.iter().all(|part| said.contains(part)), "{said}");
    }
}

#[test]
fn events_are_written_as_json_too() {
    let events = [
        r#"{"type":"invoke","process":"worker-7","f":"write","value":3,"time":12,"error":null}"#,
        r#"{"type":"info","process":"nemesis","f":"kill","value":["n1"]}"#,
        r#"{"type":"ok","process":"worker-7","f":"write","value":3}"#,
        r#"{"type":":invoke","process":2,"f":":read","value":null}"#,
        r#"{"type":":ok","process":2,"f":":read","value":3}"#,
        r#"{"type":"invoke","process":"c","f":"cas","value":[3,4]}"#,
        r#"{"type":"fail","process":"c","f":"cas","value":[3,4]}"#,
    ];
    for text in [events.join("\n"), format!("[{}]", events.join(",\n"))] {
        let (history, format) = read(&text);
        assert_eq!(format, Format::JsonEvents);
        assert_eq!(described(&history), ["write 3", "read -> 3"]);
        let clients: Vec<u32> = history.operations().map(|operation| operation.client).collect();
        assert_eq!(clients, [7, 2]);
        assert_eq!((history.import().nemesis_events, history.import().failed.len()), (1, 1));
    }
    let said = refused(&events[0].replace("write", "wriet"));
    assert!(
        said.contains("line 1, column 43") && said.contains("did you mean :write?"),
        "{said}"
    );
}

#[test]
fn edn_is_read_as_clojure_prints_it() {
    let event = |kind: &str, more: &str| {
        format!("#jepsen.history.Op{{:index 0, :time 1.5e3, :type :{kind}, :process 0, :f :write, :value 3{more}}}\n")
    };
    for more in [
        "",
        ", :latency ##Inf, :ratio 22/7, :big 123456789012345678901234567890N, :x 1.5M",
        r#", :cause #error{:cause "x", :via [{:type java.lang.Exception, :at [a.b$c "f.clj" 7]}]}"#,
        r#", :re #"\d+\"[a-z]{2}", :var #'jepsen.core/run!, :char \newline, :bracket \], :quote \""#,
        r#", :at #inst "2025-01-01T00:00:00.000-00:00", :ns #:jepsen{:a 1}, :meta ^{:line 3} [1], :fn #object[a.b 0x1f "a"]"#,
        r#", :text "\b\f\uD83D\uDE00\0\u00e9", :set #{1 #{2}}, :sym foo/bar, nil nil, 7 8, "s" true"#,
    ] {
        let text = event("invoke", more) + &event("ok", more);
        let (history, _) = read(&text);
        assert_eq!(described(&history), ["write 3"], "{text}");
        assert_eq!(described(&read(&format!("[{text}]")).0), ["write 3"]);
        assert_eq!(described(&read(&format!("({text})")).0), ["write 3"]);
    }
    let text = r#"{:process 0, :type :invoke, :f :write, :value "\uD83D\uDE00\b\101"}"#;
    assert_eq!(
        described(&read(text).0),
        [format!("write {:?} (outcome unknown)", "\u{1f600}\u{8}A")]
    );
}

#[test]
fn values_without_a_type_are_what_they_are_written_as() {
    let of = |value: &str| {
        format!(
            "{{:process 0, :type :invoke, :f :write, :value {value}}}\n{{:process 0, :type :ok, :f :write, :value {value}}}\n\
             {{:process 1, :type :invoke, :f :read, :value nil}}\n{{:process 1, :type :ok, :f :read, :value {value}}}\n"
        )
    };
    for value in ["1.5", "22/7", "123456789012345678901234567890", "\\a", "true", "##NaN"] {
        assert!(is_linearizable(&of(value), "register"), "{value}");
    }
    let other = |written: &str, read: &str| {
        let read_of = |value: &str| format!(":ok, :f :read, :value {value}");
        is_linearizable(&of(written).replace(&read_of(written), &read_of(read)), "register")
    };
    assert!(!other("1.5", "1.25"));
    assert!(!other("false", "\"false\"") && !other("\"1.5\"", "1.5"));
    assert!(other("99999999999999999999N", "99999999999999999999") && other("2.50", "25e-1"));
    let json = r#"[{"type":"invoke","process":0,"f":"write","value":[4]},{"type":"ok","process":0,"f":"write","value":[4]},
{"type":"invoke","process":0,"f":"read","value":null},{"type":"ok","process":0,"f":"read","value":[4.0]}]"#;
    assert!(is_linearizable(json, "register"));
    assert!(!is_linearizable(&json.replace("4.0", "4.5"), "register"));
}

#[test]
fn transactions_append_and_may_go_without_a_function() {
    let text = "{:process 0, :type :invoke, :value [[:append :x 1] [:get :y nil]]}
{:process 0, :type :ok, :value [[:append :x 1] [:get :y []]]}
{:process 1, :type :invoke, :f :txn, :value [[:r :x nil] [:put :z 5] [:r :z nil]]}
{:process 1, :type :ok, :f :txn, :value [[:r :x [1]] [:put :z 5] [:r :z 5]]}
";
    assert!(is_linearizable(text, "transactions"));
    assert!(!is_linearizable(
        &text.replace("[:r :x [1]]", "[:r :x []]"),
        "transactions"
    ));
    assert!(!is_linearizable(
        &text.replace("[:r :z 5]", "[:r :z nil]"),
        "transactions"
    ));
    let said = refused(&text.replace("[:put :z 5]", "[:pot :z 5]"));
    assert!(said.contains("line 3, column 59"), "{said}");
}

#[test]
fn a_queue_is_drained_element_by_element() {
    let events = |taken: &str| {
        format!(
            "{{:process 0, :type :invoke, :f :enqueue, :value 1}}\n{{:process 0, :type :ok, :f :enqueue, :value 1}}\n\
             {{:process 0, :type :invoke, :f :enqueue, :value 2}}\n{{:process 0, :type :ok, :f :enqueue, :value 2}}\n\
             {{:process 1, :type :invoke, :f :drain, :value nil}}\n{{:process 1, :type :ok, :f :drain, :value {taken}}}\n"
        )
    };
    assert!(is_linearizable(&events("[1 2]"), "queue"));
    // A drain empties the queue, so any missing element was lost.
    for lost in ["[]", "[1]", "[1 1]", ":exhausted"] {
        assert!(!is_linearizable(&events(lost), "queue"), "{lost}");
    }
    let lost = events("[1 2]").replace(":ok, :f :drain", ":info, :f :drain");
    assert!(refused(&lost).contains("drain of unknown outcome"));
    let lost = events(":exhausted").replace(":ok, :f :drain", ":info, :f :drain");
    assert!(refused(&lost).contains("drain of unknown outcome"));
}

#[test]
fn a_drain_may_have_events_for_each_element() {
    let event = |kind: &str, f: &str, value: &str| format!("{{:process 3, :type :{kind}, :f :{f}, :value {value}}}\n");
    let text = event("invoke", "enqueue", "8")
        + &event("ok", "enqueue", "8")
        + &event("invoke", "drain", "nil")
        + &event("invoke", "dequeue", "nil")
        + &event("ok", "dequeue", "8")
        + &event("invoke", "dequeue", "nil")
        + &event("fail", "dequeue", ":exhausted");
    let ends = [
        (event("ok", "drain", ":exhausted"), Some("dequeue -> null")),
        (event("info", "drain", ":timeout"), None),
    ];
    for (end, found) in ends {
        let (history, _) = read(&(text.clone() + &end + &event("invoke", "enqueue", "9")));
        let told = ["enqueue 8", "dequeue -> 8"].into_iter().chain(found);
        let told: Vec<&str> = told.chain(["enqueue 9 (outcome unknown)"]).collect();
        assert_eq!(described(&history), told);
    }
    assert!(refused(&(text + &event("invoke", "enqueue", "9"))).contains("in flight"));
}

/// Formats consecutive calls, one per client, as events. Each is `(f, outcome, request, response)`.
fn in_turn(calls: &[(&str, &str, &str, &str)]) -> String {
    let events = calls.iter().enumerate().map(|(process, (f, kind, asked, answered))| {
        let event =
            |kind: &str, value: &str| format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n");
        event("invoke", asked) + &event(kind, answered)
    });
    events.collect()
}

#[test]
fn what_failed_says_what_an_object_can_do() {
    let text = in_turn(&[("add", "fail", "1", "1"), ("read", "ok", "nil", "0")]);
    let (history, _) = read(&text);
    assert_eq!(guess(&history).map(|model| model.name), Some("counter"));
}

#[test]
fn keys_come_in_tuples_of_any_name_and_maps_in_their_order() {
    let tuple = |value: &str| format!("#jepsen.independent.Tuple [{value}]");
    let text = in_turn(&[
        ("write", "ok", &tuple("5 1"), &tuple("5 1")),
        ("write", "ok", &tuple("6 2"), &tuple("6 2")),
        ("read", "ok", &tuple("5 nil"), &tuple("5 1")),
    ]);
    assert!(is_linearizable(&text, "register"));
    let ordered = in_turn(&[("read", "ok", "nil", "#ordered/map ([0 10] [1 10])")]);
    let (history, _) = read(&ordered);
    assert_eq!(guess(&history).map(|model| model.name), Some("bank"));
}

#[test]
fn events_that_do_not_stand_in_their_order_are_refused() {
    let event = |index: u8, kind: &str| format!("{{:index {index}, :process 1, :type :{kind}, :f :write, :value 1}}\n");
    let said = refused(&(event(2, "invoke") + &event(1, "ok")));
    assert!(said.contains("sort the events by :index"), "{said}");
}

#[test]
fn reads_are_stale_by_the_times_of_the_events() {
    let event = |time: u64, process: u8, kind: &str, f: &str, value: &str| {
        format!("{{:time {time}, :process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
    };
    let text = event(0, 0, "invoke", "write", "1")
        + &event(1_000, 0, "ok", "write", "1")
        + &event(2_000, 0, "invoke", "write", "2")
        + &event(4_000, 0, "ok", "write", "2")
        + &event(5_000_000_000, 1, "invoke", "read", "nil")
        + &event(5_000_001_000, 1, "ok", "read", "1");
    let (history, _) = read(&text);
    let holds = |bound: u64| {
        let stale = with_stale_reads(&history, bound);
        checked(&stale, "register").is_linearizable()
    };
    assert!(!holds(1_000) && holds(5_000_000_000));
}

#[test]
fn milliseconds_since_1970_are_told_from_nanoseconds() {
    let now = 1_700_000_000_000;
    assert_eq!(Clock::guess(now, now + 60_000), Clock::Milliseconds);
    assert_eq!(Clock::guess(now, now + 60_000_000_000), Clock::Nanoseconds);
    assert_eq!(Clock::guess(1, 100), Clock::Counter);
}

#[test]
fn where_no_model_fits_the_nearest_is_named() {
    let text = in_turn(&[
        ("write", "ok", "1", "1"),
        ("read", "ok", "nil", "1"),
        ("enqueue", "ok", "2", "2"),
    ]);
    let (history, _) = read(&text);
    assert!(guess(&history).is_none());
    let mismatch = nearest_mismatch(&history).expect("none fits");
    assert_eq!((mismatch.model, mismatch.id.index()), ("register", 2));
}

/// Formats a Porcupine operation over several lines, as etcd's robustness tests do.
fn kept(client: u32, call: u64, returned: u64, input: &str, output: &str) -> String {
    format!(
        "{{\n  \"ClientId\": {client},\n  \"Input\": {input},\n  \"Call\": {call},\n  \"Output\": {output},\n  \"Return\": {returned}\n}}\n"
    )
}

fn put(key: &str, value: &str, condition: &str) -> String {
    format!(
        r#"{{"Type":"txn","Range":null,"Txn":{{"Conditions":[{condition}],"OperationsOnSuccess":[{{"Type":"put-operation",
        "Range":{{"Start":"","End":"","Limit":0}},"Put":{{"Key":"{key}","Value":{{"Value":"{value}"}},"LeaseID":0}},"Delete":{{"Key":""}}}}],
        "OperationsOnFailure":null}}}}"#
    )
}

fn done(is_refused: bool, revision: u64) -> String {
    let results = if is_refused {
        ""
    } else {
        r#"{"KVs":null,"Count":0,"Deleted":0}"#
    };
    format!(
        r#"{{"Txn":{{"Failure":{is_refused},"Results":[{results}]}},"Range":null,"ClientError":"","Revision":{revision},"Persisted":false,
        "PersistedRevision":0,"Error":""}}"#
    )
}

fn get(start: &str, end: &str) -> String {
    format!(r#"{{"Type":"range","Range":{{"Start":"{start}","End":"{end}","Limit":0,"Revision":0}},"Txn":null}}"#)
}

fn got(found: &[(&str, &str, u64)], revision: u64) -> String {
    let found: Vec<String> = found
        .iter()
        .map(|(key, value, revision)| {
            format!(r#"{{"Key":"{key}","Value":{{"Value":"{value}"}},"ModRevision":{revision},"Version":1}}"#)
        })
        .collect();
    let count = found.len();
    format!(
        r#"{{"Txn":null,"Range":{{"KVs":[{}],"Count":{count}}},"Revision":{revision},"Persisted":false,"Error":""}}"#,
        found.join(",")
    )
}

#[test]
fn requests_to_etcd_are_registers_where_each_is_about_one_key() {
    let compares = |revision: u64| format!(r#"{{"Key":"a","ExpectedRevision":{revision},"ExpectedVersion":0}}"#);
    let events = |last: &str| {
        [
            kept(0, 1, 4, &put("a", "x", ""), &done(false, 2)),
            kept(1, 5, 6, &put("a", "y", &compares(2)), &done(false, 3)),
            kept(0, 7, 8, &put("a", "z", &compares(2)), &done(true, 3)),
            kept(2, 7, 9, &put("b", "w", ""), r#"{"Error":"timed out"}"#),
            kept(
                1,
                9,
                10,
                r#"{"Type":"defragment"}"#,
                r#"{"Defragment":{},"Revision":3,"Error":""}"#,
            ),
            kept(1, 11, 12, &get("a", ""), &got(&[("a", last, 3)], 3)),
        ]
        .concat()
    };
    let (history, format) = read(&events("y"));
    assert_eq!(format, Format::Porcupine);
    assert_eq!(
        described(&history),
        [
            r#"write "a" "x""#,
            r#"cas "a" "x" -> "y": ok"#,
            r#"cas "a" "x" -> "z": refused"#,
            r#"write "b" "w" (outcome unknown)"#,
            r#"read "a" -> "y""#
        ]
    );
    assert_eq!(history.import().other_requests, 1);
    assert!(is_linearizable(&events("y"), "cas-register") && !is_linearizable(&events("x"), "cas-register"));
    let said = refused(&events("y").replace("\"Type\":\"defragment\"", "\"Type\":\"frobnicate\""));
    assert!(said.contains("expected a request to etcd"), "{said}");
}

#[test]
fn requests_to_etcd_are_transactions_where_one_is_about_several_keys() {
    let events = |found: &[(&str, &str, u64)]| {
        [
            kept(0, 1, 4, &put("k/1", "x", ""), &done(false, 2)),
            kept(1, 5, 6, &put("k/2", "y", ""), &done(false, 3)),
            kept(0, 7, 8, &get("k/", "k0"), &got(found, 3)),
        ]
        .concat()
    };
    let both = [("k/1", "x", 2), ("k/2", "y", 3)];
    assert!(is_linearizable(&events(&both), "transactions"));
    assert!(
        !is_linearizable(&events(&both[..1]), "transactions"),
        "a key is missing"
    );
}

#[test]
fn operations_of_a_store_are_read_as_porcupine_keeps_them() {
    let text = r#"[{"ClientId":1,"Input":{"Op":1,"Key":"k","Value":"a"},"Call":1,"Output":{"Value":""},"Return":2},
        {"ClientId":1,"Input":{"Op":"append","Key":"k","Value":"b"},"Call":3,"Output":{},"Return":4},
        {"ClientId":2,"Input":{"Op":0,"Key":"k"},"Call":5,"Output":{"Value":"ab"},"Return":6}]"#;
    assert!(is_linearizable(text, "kv"));
    assert!(!is_linearizable(&text.replace("\"ab\"", "\"b\""), "kv"));
    let said = refused(&text.replace("\"Op\":0", "\"Op\":7"));
    assert!(
        said.contains("line 3, column 37") && said.contains("0 or get"),
        "{said}"
    );
}

#[test]
fn jepsens_text_is_read_line_by_line() {
    let text = "0\t:invoke\t:write\t3\n:nemesis\t:info\t:start\tnil\n0\t:ok\t:write\t3\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t3\n\
                2\t:invoke\t:cas\t[3 4]\n2\t:fail\t:cas\t[3 4]\n";
    let (history, format) = read(text);
    assert_eq!(format, Format::JepsenText);
    assert_eq!(described(&history), ["write 3", "read -> 3"]);
    assert_eq!((history.import().nemesis_events, history.import().failed.len()), (1, 1));
    assert_eq!(described(&read(&format!("\u{feff}{text}")).0), ["write 3", "read -> 3"]);
    let nemesis_first = format!(":nemesis\t:info\t:start\tnil\n{text}");
    assert_eq!(read(&nemesis_first).1, Format::JepsenText);
}

#[test]
fn results_of_jepsen_are_looked_up_by_field() {
    let text = "{:stats {:valid? true, :count 3}, :valid? false, :name \"etcd\", :at #inst \"2025-01-01\"}";
    let field = |name| checker::internal::history::jepsen::field(text, name).map(|value| value.to_string());
    assert_eq!(field("valid?").as_deref(), Some("false"));
    assert_eq!(field("name").as_deref(), Some("\"etcd\""));
    assert_eq!(field("missing"), None);
}

#[test]
fn counters_go_up_and_down_and_registers_are_read_together() {
    let call = |process: u32, f: &str, asked: &str, answered: &str| {
        format!(
            "{{:process {process}, :type :invoke, :f :{f}, :value {asked}}}\n{{:process {process}, :type :ok, :f :{f}, :value {answered}}}\n"
        )
    };
    let counter = call(0, "increment", "nil", "nil") + &call(0, "decrement", "3", "3") + &call(1, "read", "nil", "-2");
    assert!(is_linearizable(&counter, "counter"));
    assert!(!is_linearizable(&counter.replace("-2", "4"), "counter"));
    let registers =
        call(0, "write", "{:x 1, :y 2}", "{:x 1, :y 2}") + &call(1, "read", "{:y nil, :x nil}", "{:x 1, :y 2}");
    assert!(is_linearizable(&registers, "transactions"));
    let stale = registers.replace(
        ":ok, :f :read, :value {:x 1, :y 2}",
        ":ok, :f :read, :value {:x 1, :y nil}",
    );
    assert!(!is_linearizable(&stale, "transactions"));
    let keys = call(0, "write", "[\"k\" 1]", "[\"k\" 1]")
        + &call(0, "cas", "[\"k\" 1 2]", "[\"k\" 1 2]")
        + &call(1, "read", "[\"k\" nil]", "[\"k\" 2]");
    assert!(is_linearizable(&keys, "cas-register"));
    assert!(!is_linearizable(
        &keys.replace("[\"k\" 2]", "[\"k\" 1]"),
        "cas-register"
    ));
}

#[test]
fn an_object_is_a_list_of_pairs() {
    let line = r#"{"client":1,"op":"read","key":"b","output":{"a":7,"12":-3},"call":4,"return":8}"#;
    assert_eq!(described(&read(line).0), [r#"read "b" -> [[12, -3], ["a", 7]]"#]);
}

#[test]
fn maps_and_sets_have_no_order() {
    let edn = |written: &str, read: &str| {
        format!(
            "{{:process 0, :type :invoke, :f :write, :value {written}}}\n{{:process 0, :type :ok, :f :write, :value {written}}}\n\
             {{:process 1, :type :invoke, :f :read, :value nil}}\n{{:process 1, :type :ok, :f :read, :value {read}}}\n"
        )
    };
    assert!(is_linearizable(&edn("[#{:x 4 [5]}]", "[#{[5] 4 :x}]"), "register"));
    assert!(is_linearizable(
        &edn("[{:n 1, :m {2 3, 1 0}}]", "[{:m {1 0, 2 3}, :n 1}]"),
        "register"
    ));
    assert!(!is_linearizable(&edn("[[4 5]]", "[[5 4]]"), "register"));
    let lines = r#"{"client":1,"op":"write","key":{"t":1,"id":2},"value":{"n":1,"m":{"y":3,"x":0}},"call":4,"return":8}
{"client":1,"op":"read","key":{"id":2,"t":1},"output":{"m":{"x":0,"y":3},"n":1},"call":9,"return":10}"#;
    assert!(is_linearizable(lines, "register"));
    assert!(!is_linearizable(
        &lines.replace("\"output\":{\"m\"", "\"output\":{\"k\""),
        "register"
    ));
    assert_eq!(r#"{"b":1,"a":2}"#.parse::<OwnedValue>(), r#"[["a",2],["b",1]]"#.parse());
}

#[test]
fn a_completion_tells_what_its_invocation_did_not_know() {
    let call = |f: &str, asked: &str, told: &str| {
        format!(
            "{{:process 0, :type :invoke, :f :{f}, :value {asked}}}\n{{:process 0, :type :ok, :f :{f}, :value {told}}}\n"
        )
    };
    let text = call("write", "nil", "6")
        + &call("write", "5", ":done")
        + &call("cas", "[nil 7]", "[5 7]")
        + &call(
            "txn",
            "[[:r :x nil] [:w :x nil] [:w :y 1]]",
            "[[:r :x 4] [:w :x 9] [:w :y 2]]",
        )
        + &call("contains", "nil", "true")
        + &call("release", "nil", "12");
    assert_eq!(
        described(&read(&text).0),
        [
            "write 6",
            "write 5",
            "cas 5 -> 7: ok",
            r#"txn [["r", "x"], ["w", "x", 9], ["w", "y", 2]] -> [4]"#,
            "contains null: yes",
            "release null: ok"
        ]
    );
}

#[test]
fn versions_are_kept_for_the_model_that_has_them() {
    let call = |process: u32, f: &str, asked: &str, answered: &str| {
        format!(
            "{{:process {process}, :type :invoke, :f :{f}, :value {asked}}}\n{{:process {process}, :type :ok, :f :{f}, :value {answered}}}\n"
        )
    };
    let text = call(0, "read", "[nil nil]", "[0 nil]")
        + &call(0, "write", "[nil 5]", "[1 5]")
        + &call(1, "read", "[nil nil]", "[1 5]");
    let is_linearizable = |text: &str, model: &str| {
        let history = read(text).0.with_versions();
        checked(&history, model).is_linearizable()
    };
    let versioned = read(&text).0.with_versions();
    assert_eq!(
        described(&versioned),
        ["read -> [0, null]", "write 5", "read -> [1, 5]"]
    );
    assert_eq!((versioned.import().nil_reads, versioned.import().versions), (0, 1));
    assert!(is_linearizable(&text, "versioned-register"));
    let stale = text.clone() + &call(0, "read", "[nil nil]", "[0 nil]");
    assert!(!is_linearizable(&stale, "versioned-register"));
    assert_eq!(described(&read(&stale).0), ["write 5", "read -> 5"]);
    let failed = "{:process 2, :type :invoke, :f :write, :value [nil \"b\"]}\n{:process 2, :type :fail, :f :write, :value [nil \"b\"]}\n";
    let versioned = read(&(text.replace(" 5]", " \"a\"]") + failed)).0.with_versions();
    let Op::Write { value, .. } = versioned.import().failed[0].op else {
        panic!("a write failed")
    };
    assert_eq!(versioned.value(value), Value::Text("b"));
    assert!(!is_linearizable(
        &text.replace(":read, :value [1 5]", ":read, :value [2 5]"),
        "versioned-register"
    ));
}

#[test]
fn events_without_a_process_belong_to_whoever_asked_for_the_same() {
    let text = "{:index 1, :type :invoke :f :read :value nil}
{:index 2, :type :invoke :f :write :value 425}
{:index 3, :type :invoke :f :write :value 430}
{:index 4, :type :ok :f :write :value 425}
{:index 5, :type :ok :f :read :value 425}
{:index 6, :type :ok :f :write :value 430}";
    let (history, _) = read(text);
    assert_eq!(described(&history), ["read -> 425", "write 425", "write 430"]);
    let returned: Vec<Option<u64>> = history.operations().map(|operation| operation.returned).collect();
    assert_eq!(returned, [Some(5), Some(4), Some(6)]);
    let (history, _) = read("{:type :invoke :value [[:append 1 2]]} {:type :ok :value [[:append 1 2]]}");
    assert_eq!(described(&history), [r#"txn [["append", 1, 2]] -> []"#]);
    assert!(refused("{:f :read, :value 3}").contains("`:process`, `:type` are missing"));
}

#[test]
fn events_are_written_as_vectors_too() {
    let text = "[7 :invoke :read nil]\n[8\t:invoke\t:cas\t[0 2]]\n[:nemesis :info :start nil]\n[8 :fail :cas [0 2]]\n[7 :ok :read 3]\n";
    for text in [text.to_owned(), format!("[{text}]")] {
        let (history, format) = read(&text);
        assert_eq!(format, Format::JepsenEdn);
        assert_eq!(described(&history), ["read -> 3"]);
        assert_eq!((history.import().nemesis_events, history.import().failed.len()), (1, 1));
    }
    assert!(refused("[[7 :invoke]]").contains("an event is a map"));
}

#[test]
fn a_log_may_have_the_time_before_each_event() {
    let line = |time: u32, event: &str| {
        format!("2022-07-28 07:53:02,859{{GMT}}\tINFO\t[jepsen worker 2] jepsen.util: [ {time} ] {event}\n")
    };
    let text = line(12, "2\t:invoke\t:write\t51")
        + &line(13, ":nemesis\t:info\t:kill\t\"n5\"")
        + &line(14, "2\t:ok\t:write\t51");
    let (history, format) = read(&text);
    assert_eq!(format, Format::JepsenLog);
    assert_eq!(described(&history), ["write 51"]);
    assert_eq!(history.import().nemesis_events, 1);
}

#[test]
fn a_log_has_events_behind_the_name_of_who_wrote_them_only() {
    let line = |event: &str| format!("2024-03-01 09:00:00,123{{GMT}}\tINFO\t[jepsen worker 4] jepsen.util: {event}\n");
    let text = line("4\t:invoke\t:write\t\"x - 1 :ok\"")
        + &line("4\t:fail\t:write\t\"x - 1 :ok\"\tn1 - \"not (ready")
        + "2024-03-01 09:00:01,000{GMT}\tINFO\t[main] jepsen.core: lein - \"[run\n"
        + "2024-03-01 09:00:01,000{GMT}\tINFO\t[main] jepsen.core: n1 - 4 :ok :write 3\n"
        + &line("4\t:invoke\t:read\tnil")
        + &line("4\t:ok\t:read\t\"nobody - wrote it\"");
    let text = "WARN  jepsen.core - 4 :oak\n".to_owned() + &text;
    let terminal = text.replace(
        "\t[jepsen worker 4] jepsen.util: ",
        " [2024-03-01 09:00:00,123] jepsen worker 4 - jepsen.util ",
    );
    for text in [&text, &terminal] {
        let (history, format) = read(text);
        assert_eq!(format, Format::JepsenLog);
        assert_eq!(described(&history), [r#"read -> "nobody - wrote it""#]);
        assert_eq!(history.import().failed.len(), 1);
    }
}

#[test]
fn a_failure_with_an_error_has_found_nothing() {
    let event = |kind: &str, f: &str, value: &str| format!("2\t:{kind}\t:{f}\t{value}\n");
    let events = [
        event("invoke", "write", "6"),
        event("ok", "write", "6"),
        event("invoke", "cas", "[6 7]"),
        event("fail", "cas", "[6 7]\t[:unavailable \"no leader\"]"),
        event("invoke", "read", "nil"),
        event("ok", "read", "6"),
    ];
    let log = |before: &str| events.iter().map(|event| before.to_owned() + event).collect::<String>();
    let old = log("INFO  jepsen.util - ");
    let today = log("2024-03-01 09:00:00,123{GMT}\tINFO\t[jepsen worker 2] jepsen.util: ");
    for text in [&log(""), &old, &today] {
        assert!(is_linearizable(text, "cas-register"), "{text}");
        assert_eq!(read(text).0.import().failed.len(), 1);
    }
    // In an old log, a failure without an error means that the operation found a different value. The same goes for a
    // read.
    let without = |text: &str| text.replace("\t[:unavailable \"no leader\"]", "");
    assert!(!is_linearizable(&without(&old), "cas-register"));
    assert!(is_linearizable(&without(&today), "cas-register"));
    let nil = |text: &str| text.replace(":ok\t:read\t6", ":ok\t:read\tnil");
    assert!(!is_linearizable(&nil(&old), "cas-register"));
    assert_eq!(read(&nil(&today)).0.import().nil_reads, 1);
}

#[test]
fn a_read_may_be_answered_without_its_key() {
    let text = "{:type :invoke, :f :add, :value [0 7], :process 0}
{:type :ok, :f :add, :value [0 7], :process 0}
{:type :invoke, :f :read, :value [0 nil], :process 0}
{:type :ok, :f :read, :value [7], :process 0}";
    let (history, _) = read(text);
    assert_eq!(described(&history), ["add 0 7", "read 0 -> [7]"]);
    assert!(is_linearizable(text, "set"));
}

#[test]
fn accounts_have_the_names_that_json_can_write() {
    let text = r#"[{"type":"invoke","f":"transfer","process":0,"value":{"from":0,"to":1,"amount":5}},
{"type":"ok","f":"transfer","process":0,"value":{"from":0,"to":1,"amount":5}},
{"type":"invoke","f":"read","process":0},
{"type":"ok","f":"read","process":0,"value":{"1":5,"0":95}}]"#;
    let (history, _) = read(text);
    let account =
        |name: &str, balance| OwnedValue::List(vec![OwnedValue::Text(name.to_owned()), OwnedValue::Integer(balance)]);
    let options = starting_at(Some(OwnedValue::List(vec![account("0", 100), account("1", 0)])));
    let report = check_history(&history, "bank", &options).expect("a bank");
    assert!(report.is_linearizable(), "{report}");
}

#[test]
fn what_reads_lists_that_nobody_wrote_is_no_register() {
    let guessed = |text: &str| guess(&read(text).0).map(|model| model.name);
    let read_of = |value: &str| {
        format!(
            "{{:process 0, :type :invoke, :f :read, :value nil}} {{:process 0, :type :ok, :f :read, :value {value}}}"
        )
    };
    assert_eq!(guessed(&read_of("{0 10, 1 10}")), Some("bank"));
    assert_eq!(guessed(&read_of("3")), Some("register"));
    let written = "{:process 0, :type :invoke, :f :write, :value 425} {:process 0, :type :ok, :f :write, :value 425}";
    assert_eq!(guessed(&format!("{written} {}", read_of("#{425}"))), None);
}

#[test]
fn a_client_may_have_a_name() {
    let events = [
        ("alice", "write", "1", "1"),
        ("bob", "read", "nil", "1"),
        ("alice", "write", "2", "2"),
    ];
    let maps = |quoted: fn(&str) -> String| {
        let event = |process: &str, kind: &str, f: &str, value: &str| {
            format!(
                "{{:process {}, :type :{kind}, :f :{f}, :value {value}}}\n",
                quoted(process)
            )
        };
        let call = |(process, f, asked, told)| event(process, "invoke", f, asked) + &event(process, "ok", f, told);
        let nemesis = "{:process :nemesis, :type :info, :f :start}\n{:process :clock, :type :info, :f :skew}\n";
        nemesis.to_owned() + &events.map(call).concat()
    };
    let lines = |before: &str, quote: &str| {
        let line = |process: &str, kind: &str, f: &str, value: &str| {
            format!("{before}{quote}{process}{quote}\t:{kind}\t:{f}\t{value}\n")
        };
        let call = |(process, f, asked, told)| line(process, "invoke", f, asked) + &line(process, "ok", f, told);
        events.map(call).concat()
    };
    let log = "2024-03-01 09:00:00,123{GMT}\tINFO\t[jepsen worker 2] jepsen.util: ";
    for (text, nemesis_events) in [
        (maps(|name| format!("\"{name}\"")), 2),
        (maps(|name| format!(":{name}")), 2),
        (maps(str::to_owned), 2),
        (lines("", "\""), 0),
        (lines("", ""), 0),
        (lines(log, ""), 0),
    ] {
        let (history, _) = read(&text);
        assert_eq!(described(&history), ["write 1", "read -> 1", "write 2"], "{text}");
        let clients: Vec<u32> = history.operations().map(|operation| operation.client).collect();
        assert_eq!(clients, [0, 1, 0], "{text}");
        let names = [(0, "alice".to_owned()), (1, "bob".to_owned())];
        assert_eq!(
            (&history.import().client_names[..], history.import().nemesis_events),
            (&names[..], nemesis_events)
        );
    }
}

#[test]
fn a_map_is_the_value_of_a_register_where_reads_name_none() {
    let event = |process: u32, kind: &str, f: &str, value: &str| {
        format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
    };
    let call = |process, f, asked, told| event(process, "invoke", f, asked) + &event(process, "ok", f, told);
    let written = |value| call(0, "write", value, value);
    let text = written("{:a 1}") + &written("{:a 2}") + &call(1, "read", "nil", "{:a 2}");
    assert_eq!(guess(&read(&text).0).map(|model| model.name), Some("register"));
    assert!(is_linearizable(&text, "register"));
    let stale = text.replace("f :read, :value {:a 2}", "f :read, :value {:a 1}");
    let report = checked(&read(&stale).0, "register");
    let sentence = &report.refusal().expect("a stale read").sentence;
    assert!(
        sentence.ends_with("[[\"a\", 1]] was never written again."),
        "{sentence}"
    );
}

#[test]
fn integers_of_any_size_stay_apart_in_events_of_json() {
    let event = |kind: &str, f: &str, value: &str| {
        format!(r#"{{"process":0,"type":"{kind}","f":"{f}","note":"a \" 1e99 [","value":{value}}}"#) + "\n"
    };
    let written = |value: &str| event("invoke", "write", value) + &event("ok", "write", value);
    let (one, other) = ("18446744073709551616", "18446744073709551617");
    let text = written("[-9223372036854775808,18446744073709551615,1e30]")
        + &written(one)
        + &written(other)
        + &event("invoke", "read", "null")
        + &event("ok", "read", other);
    let (history, _) = read(&text);
    assert_eq!(
        described(&history),
        [
            "write [-9223372036854775808, 18446744073709551615, 1e30]".to_owned(),
            format!("write {one}"),
            format!("write {other}"),
            format!("read -> {other}"),
        ]
    );
    assert!(is_linearizable(&text, "register"));
    let stale = text.replace(&event("ok", "read", other), &event("ok", "read", one));
    assert!(!is_linearizable(&stale, "register"));
}
