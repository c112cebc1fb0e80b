//! What an import does with a file that is ambiguous, contradicts itself, or is past a limit.

use std::io::{BufReader, Read};

use crate::support::checks::checked;
use checker::history::{Clock, EventOrder, History, HistoryError, Keys, ReadOptions, TimeUnit};

fn read(text: &str, set: impl FnOnce(&mut ReadOptions)) -> Result<History, String> {
    let mut options = ReadOptions::default();
    set(&mut options);
    let read = History::read_as(text.as_bytes(), &options);
    read.map(|(history, _)| history).map_err(|error| error.to_string())
}

#[track_caller]
fn assert_refused(text: &str, words: &str) {
    let said = read(text, |_| {}).map(|history| history.len()).expect_err(text);
    assert!(said.contains(words), "{said}");
}

fn is_linearizable(history: &History) -> bool {
    checked(history, "cas-register").is_linearizable()
}

/// Events of a register, each written as `process type f value` and then any further fields.
fn events(lines: &[&str]) -> String {
    let event = |line: &&str| {
        let words: Vec<&str> = line.splitn(4, ' ').collect();
        format!(
            "{{:process {} :type :{} :f :{} :value {}}}\n",
            words[0], words[1], words[2], words[3]
        )
    };
    lines.iter().map(event).collect()
}

/// A write of 1 and of 2 and a read of 1, with an operation in flight throughout. The times are those of the last four.
fn stale_read([write, written, read, answered]: [u64; 4]) -> String {
    events(&[
        "2 invoke write 1 :time 1",
        "0 invoke write 1 :time 2",
        "2 ok write 1 :time 3",
        "0 ok write 1 :time 4",
        &format!("0 invoke write 2 :time {write}"),
        &format!("0 ok write 2 :time {written}"),
        &format!("1 invoke read nil :time {read}"),
        &format!("1 ok read 1 :time {answered}"),
    ])
}

#[test]
fn times_that_contradict_a_file_of_concurrent_events_need_an_option() {
    let text = stale_read([30, 40, 10, 20]);
    assert_refused(&text, "at line 8, column 1 (byte 370): `time` runs backwards");
    assert!(is_linearizable(
        &read(&text, |options| options.order = EventOrder::Time).unwrap()
    ));
    assert!(!is_linearizable(
        &read(&text, |options| options.order = EventOrder::File).unwrap()
    ));
    read(&text, |options| options.needs_real_time = false).expect("the order does not matter");
}

#[test]
fn times_that_differ_a_little_from_the_file_give_a_second_history() {
    let history = read(&stale_read([10, 21, 20, 30]), |_| {}).unwrap();
    assert!(!is_linearizable(&history) && history.has_event_times());
    assert!(is_linearizable(&history.in_order_of_times().expect("they differ")));
    assert!(
        read(&stale_read([10, 20, 20, 30]), |_| {})
            .unwrap()
            .in_order_of_times()
            .is_none()
    );
}

#[test]
fn in_joined_logs_a_client_keeps_its_order_within_one_tick() {
    let own = [
        "0 invoke read nil :time 5",
        "0 ok read 2 :time 5",
        "0 invoke write 2 :time 5",
        "0 ok write 2 :time 5",
    ];
    let text = events(&own) + &events(&["1 invoke write 1 :time 1", "1 ok write 1 :time 2"]);
    assert!(!is_linearizable(&read(&text, |_| {}).unwrap()));
}

#[test]
fn an_acknowledgement_is_no_argument_and_a_drain_keeps_its_key() {
    let text = events(&[
        "0 invoke write nil",
        "0 ok write true",
        "0 invoke drain nil :key 7",
        "0 ok drain []",
    ]);
    let history = read(&text, |_| {}).unwrap();
    let described: Vec<String> = history.ids().map(|id| history.describe(id)).collect();
    assert_eq!(described, ["write null", "dequeue 7 -> null"]);
}

#[test]
fn an_index_orders_joined_logs_unless_each_client_counts_for_itself() {
    let joined = |[first, second]: [u8; 2]| {
        events(&[
            "0 invoke write 1 :index 1",
            "0 ok write 1 :index 2",
            "0 invoke read nil :index 7",
            "0 ok read 1 :index 8",
            &format!("1 invoke write 2 :index {first}"),
            &format!("1 ok write 2 :index {second}"),
        ])
    };
    assert!(!is_linearizable(&read(&joined([3, 4]), |_| {}).unwrap()));
    assert_refused(&joined([1, 2]), "`--order file`");
}

#[test]
fn a_value_that_is_not_understood_is_refused() {
    for (lines, words) in [
        (["0 invoke read :x", "0 ok read 5"], "invoked with a value"),
        (["0 invoke delete :x", "0 ok delete :x"], "invoked with a value"),
        (
            ["0 invoke read [1 nil]", "0 ok read [2 5]"],
            "on the key 1 with the key 2",
        ),
        (
            ["0 invoke read [1 5]", "0 ok read [1 5]"],
            "`--keys in-value` or `--keys none`",
        ),
        (["0 invoke cas [1 2]", "0 ok cas [1 2 false]"], "may say that it failed"),
        (["0 invoke cas [1 2]", "0 ok cas [1 2] :swapped false"], "`swapped`"),
        (["0 invoke enqueue 1", "0 ok enqueue false"], "may say that it failed"),
        (["0 invoke contains 1", "0 ok contains [1 false]"], "true or false"),
        (["0 invoke read nil", "0 ok read [1 2 ...]"], "*print-length*"),
        (
            ["0 invoke read nil", "0 ok read nil :result 5"],
            "`--field value=result`",
        ),
        (["0 invoke read nil", "0 ok read 1 :value 2"], "given twice"),
        (
            ["0 invoke read nil :time \"noon\"", "0 ok read 1"],
            "this is not a time",
        ),
        (["0 invoke txn [[:r 1 nil]]", "0 ok txn []"], "fewer reads"),
        (
            ["0 invoke drain nil", "1 invoke dequeue nil"],
            "drain of unknown outcome",
        ),
        ([":a invoke frob nil", ":a invoke read nil"], "acts as a client"),
        ([":a invoke lookup nil", ":a ok lookup 1"], "`--op OPERATION=lookup`"),
        (
            ["0 invoke read [1 nil] :key 2", "0 ok read [1 5]"],
            "another in its value",
        ),
        (["0 invoke write 1", "0 ok write :timed-out"], "did not end as recorded"),
        (
            ["0 invoke write 1", "0 ok write {:error :timeout}"],
            "did not end as recorded",
        ),
        (["0 invoke write 1", "0 ok write 1 :ok? false"], "`ok?`"),
        (
            [
                "0 invoke write 1 :time 2",
                "0 ok write 1 :time 1} {:process 1 :type :invoke :f :read",
            ],
            "some events have no time",
        ),
    ] {
        assert_refused(&events(&lines), words);
    }
    let unnamed = "{:type :invoke :f :read} {:type :invoke :f :read} {:type :ok :f :read :value 1}";
    assert_refused(unnamed, "any of several operations");
    assert_refused("0\t:invoke\t:write\t1\n0\t:okay\t:write\t1\n", "at line 2, column 3");
}

#[test]
fn a_field_that_may_report_a_failure_is_refused() {
    let write = |more: &str| format!(r#"{{"client":1,"op":"put","key":"r","value":1,"call":4,"return":8,{more}}}"#);
    for more in [
        r#""error":"timeout""#,
        r#""statusCode":503"#,
        r#""response":{"error":"timeout"}"#,
        r#""success":false"#,
        r#""timed_out":true"#,
    ] {
        assert_refused(&write(more), "did not end as recorded");
        read(&write(more).replace(":8", ":null"), |_| {}).expect("the outcome is unknown anyway");
    }
    for more in [
        r#""error":"""#,
        r#""status":"OK""#,
        r#""ok":true"#,
        r#""timeout":5000"#,
        r#""output":"OK""#,
    ] {
        assert_eq!(
            read(&write(more), |_| {}).map(|history| history.unknown_outcomes()),
            Ok(0),
            "{more}"
        );
    }
    assert_refused(&write(r#""ok":false"#), "`ok` says that");
    assert_refused(&write(r#""output":false"#), "`output` says that");
    let cas = r#"{"client":2,"op":"cas","key":"r","from":1,"to":2,"ok":true,"call":9,"return":10}"#;
    read(&format!("{}\n{cas}", write(r#""ok":false"#)), |_| {}).expect("only a compare-and-set sets `ok`");
}

#[test]
fn keys_are_found_however_late_the_first_read_is() {
    let padding = format!(" :node \"{}\"", "n".repeat(1 << 19));
    let write = [format!("0 invoke write [1 2]{padding}"), "0 ok write [1 2]".to_owned()];
    let text = events(&[&*write[0], &*write[1]].repeat(9)) + &events(&["0 invoke read [1 nil]", "0 ok read [1 2]"]);
    assert!(read(&text, |_| {}).unwrap().import().has_keys_in_values);
    let said = read(&text, |options| options.bytes_max = 1 << 20)
        .map(drop)
        .unwrap_err();
    assert!(said.contains("`--memory`"), "{said}");
    assert!(read(&text, |options| options.keys = Keys::InValue).is_ok());
}

#[test]
fn times_keep_their_order_and_say_their_unit() {
    let lines = |times: [&str; 4]| {
        let line = |client, call, end| {
            format!("{{\"client\":{client},\"op\":\"read\",\"output\":1,\"call\":{call},\"return\":{end}}}\n")
        };
        line(1, times[0], times[1]) + &line(2, times[2], times[3])
    };
    let times = |history: &History| Vec::from_iter(history.operations().flat_map(|op| [op.call, op.returned.unwrap()]));
    let fractions = read(&lines(["1", "2", "2.000000001", "25e-1"]), |_| {}).unwrap();
    assert_eq!(
        times(&fractions),
        [1_000_000_000, 2_000_000_000, 2_000_000_001, 2_500_000_000]
    );
    assert_eq!(
        (fractions.clock(), fractions.import().known_clock),
        (Clock::Nanoseconds, None)
    );
    let millis = read(&lines(["1", "2", "2.5", "3"]), |options| {
        options.unit = Some(TimeUnit::Milliseconds);
    })
    .unwrap();
    assert_eq!(
        (times(&millis)[2], millis.import().ticks_per_unit),
        (2_500_000, Some(1_000_000))
    );
    let dates = [
        "1970-01-01T00:00:01Z",
        "1970-01-01 01:00:02+01",
        "1970-01-01T01:00:03+0100[Europe/Paris]",
        "1970-01-01 00:00:04.5 +0000 UTC",
    ];
    let dates = dates.map(|date| format!("\"{date}\""));
    let dates = read(&lines(dates.each_ref().map(String::as_str)), |_| {}).unwrap();
    assert_eq!(
        times(&dates),
        [1_000_000_000, 2_000_000_000, 3_000_000_000, 4_500_000_000]
    );
    let minutes = read(&lines(["\"1970-01-01T00:01\""; 4]), |_| {}).unwrap();
    assert_eq!(times(&minutes)[0], 60_000_000_000);
    let mixed = ["1767225600", "1767225601", "1767225600500", "1767225600700"];
    assert_refused(
        &lines(mixed),
        "looks like milliseconds since 1970, but that of line 1 like seconds",
    );
    assert_refused(
        "client,op,output,call,return\n1,read,1,1.76723E+18,1.76723E+18\n",
        "a spreadsheet has rounded",
    );
    assert_refused(
        "client,op,output,call,return\n1,read,1,999,\"1,234\"\n",
        "separate thousands",
    );
}

#[test]
fn a_table_is_read_as_spreadsheets_save_it() {
    let text = "Export of Monday\n\n Key ;OP;Value;Call;Return;Client;\n#1;PUT;\"a;\nb\";1,5;2;ann;\n;;;;;;\n#1;get;NULL;3;4;bob;\n";
    let history = read(text, |_| {}).unwrap();
    let described: Vec<String> = history.ids().map(|id| history.describe(id)).collect();
    assert_eq!(described, [r##"write "#1" "a;\nb""##, r##"read "#1" -> null"##]);
    assert_refused(
        &text.replace(";3;4;bob;", ";3"),
        "at line 7, column 1 (byte 85): this row has 4 cells",
    );
    assert_refused(&text.replace("b\";", "b;"), "never closed");
    assert_refused(
        "who,what,value,start,end\n1,read,1,2,3\n",
        "`--field call=start --field return=end --field FIELD=NAME`",
    );
}

/// Repeats a text without end.
struct Endless(std::iter::Cycle<std::str::Bytes<'static>>);

impl Read for Endless {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        buffer.iter_mut().zip(&mut self.0).for_each(|(slot, byte)| *slot = byte);
        Ok(buffer.len())
    }
}

#[test]
fn an_endless_file_ends_at_the_limit_of_memory() {
    let mut options = ReadOptions::default();
    (options.bytes_max, options.needs_real_time) = (1 << 19, false);
    options.ignored_operations.push("ping".to_owned());
    for (start, rest) in [
        (
            "",
            "{\"client\":1,\"key\":1,\"op\":\"write\",\"value\":1,\"call\":1,\"return\":null}\n",
        ),
        (
            "",
            "{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :fail :f :write :value 1}",
        ),
        ("", "{:process :nemesis :type :info}"),
        ("client,op,call,return\n", "1,ping,1,2\n"),
        (
            "",
            "{\"Input\":{\"Type\":\"compact\"},\"Call\":1,\"Output\":{},\"Return\":2}",
        ),
        ("", "w(1,1,1,1)\n"),
    ] {
        let source = BufReader::new(start.as_bytes().chain(Endless(rest.bytes().cycle())));
        let read = History::read_as(source, &options).map(drop);
        assert!(matches!(read, Err(HistoryError::Memory { .. })), "{rest}: {read:?}");
    }
}

#[test]
fn endless_blank_lines_are_refused() {
    let first = "{\"client\":1,\"op\":\"read\",\"output\":1,\"call\":1,\"return\":2}\n";
    let read = History::read(BufReader::new(first.as_bytes().chain(std::io::repeat(b'\n')))).map(drop);
    assert!(
        matches!(read, Err(HistoryError::Filler { place, .. }) if place.line < 5_000_000),
        "{read:?}"
    );
}

#[test]
fn lists_in_cells_are_read_as_python_and_postgres_print_them() {
    for (cell, expected) in [
        ("['a', 'b']", r#"["a", "b"]"#),
        ("[('r', 1, None), (True,)]", r#"[["r", 1, null], [true]]"#),
        ("{1,2}", "[1, 2]"),
        ("{a,b}", r#"["a", "b"]"#),
        ("{0 10, 1 5}", "[[0, 10], [1, 5]]"),
        ("['a b']", r#"["a b"]"#),
        ("set()", "[]"),
        ("{'a': 1}", r#"[["a", 1]]"#),
        ("map[a:1 b:2]", r#"[["a", 1], ["b", 2]]"#),
        ("[a b]", r#"["a", "b"]"#),
        ("b'x'", r#""x""#),
        ("(integer) 3", "3"),
        ("(nil)", "null"),
        ("1.10", "1.10"),
        ("7.0", "7"),
    ] {
        let history = read(&format!("client,op,output,call,return\n1,read,\"{cell}\",1,2"), |_| {}).unwrap();
        assert_eq!(history.describe(history.id(0).unwrap()), format!("read -> {expected}"));
    }
}
