//! Tests of `squall check` on files as test drivers write them: a verdict holds under every reading.

use super::imports::check_in_turn;
use super::stated::check_and_paste;
use super::{Called, file, folder, squall};

/// Checks a file of `tests/cases/drivers`. `call` is its name and then the options.
fn check(call: &str) -> Called {
    let mut words = call.split(' ');
    let path = format!(
        "{}/tests/cases/drivers/{}",
        env!("CARGO_MANIFEST_DIR"),
        words.next().unwrap()
    );
    check_and_paste(&["check", &path].into_iter().chain(words).collect::<Vec<_>>())
}

#[test]
fn a_file_with_one_meaning_gets_its_verdict() {
    for (call, code, words) in [
        ("kafka-store", 0, "history.txt is read instead"),
        ("kafka-poll.edn", 98, "was not recorded"),
        ("kafka-transactions.edn", 98, "G1c"),
        ("final-column.csv --consistency eventual", 0, "final-reads 1"),
        (
            "final-renamed.jsonl --consistency eventual",
            100,
            "marks the final reads",
        ),
        ("equal-times.jsonl", 100, "keep their order within one tick"),
        ("equal-times.jsonl --assume ties=literal", 0, "3 operations"),
        ("found-hides.jsonl", 100, "`found` says whether"),
        ("found-alarm.jsonl", 0, "`found` says whether"),
        (
            "failed-yet-read.jsonl --consistency read-committed",
            100,
            "aborted read",
        ),
        ("ok-everywhere.jsonl", 0, "there was no error"),
        ("csv-cells.csv", 0, "model kv"),
        ("guessed-numbering.jsonl", 0, "tokens need only rise"),
        ("guessed-numbering.jsonl --model lock", 100, "model lock"),
        ("sql-shell.txt", 0, "2 operations"),
        ("go-comma-ok.jsonl", 0, "3 operations,"),
        ("redis-replies.jsonl", 0, "4 operations,"),
        ("counter-start.jsonl", 0, "model counter"),
        ("time-spellings.csv", 0, "2 operations,"),
        ("decimal-comma.csv", 0, "2 operations,"),
        ("http-status.jsonl", 0, "3 operations,"),
        ("latency-column.jsonl", 0, "1 key"),
        ("txn-spellings.jsonl --consistency serializable", 0, "2 operations,"),
        (
            "txn-spellings.jsonl --consistency strong-serializable",
            0,
            "strict-serializable:",
        ),
        ("transfer-object.jsonl", 0, "model bank"),
        ("python-values.csv", 0, "model set"),
        ("csv-digit-strings.csv", 0, "model kv"),
        ("never-returned.jsonl", 0, "1 of unknown outcome"),
        ("dbcop-sessions.json", 3, "not a history in a format that Squall reads"),
        (
            "broadcast-repeats.edn --consistency eventual",
            0,
            "duplicated: 1, allowed",
        ),
    ] {
        check(call).assert_ends(code, &[words]);
    }
}

#[test]
fn a_file_with_two_meanings_is_refused_and_each_option_gives_the_verdict_that_was_promised() {
    for (call, line, codes) in [
        ("counter-totals.jsonl", 1, [0, 100]),
        ("rows-affected.jsonl", 4, [100, 0]),
        ("ttl-or-nx.jsonl", 1, [100, 0]),
        ("field-as-key.jsonl", 2, [0, 100]),
        ("csv-null-words.csv", 3, [0, 100]),
        ("key-types.jsonl", 2, [0, 100]),
        ("ok-with-error.jsonl", 3, [100, 0]),
        ("joined-logs.jsonl", 5, [100, 0]),
        ("empty-is-absent.jsonl", 1, [0, 100]),
    ] {
        let refused = check(call);
        refused.assert_ends(3, &[&format!("at line {line}:")]);
        let said = refused.err.split_whitespace().collect::<Vec<_>>().join(" ");
        let options = said.split('`').filter(|part| part.starts_with("--"));
        let found: Vec<_> = options
            .map(|option| {
                super::run_printed(&format!(
                    "squall check '{}/tests/cases/drivers/{call}' {option}",
                    env!("CARGO_MANIFEST_DIR")
                ))
                .code
            })
            .collect();
        assert_eq!(found, codes.map(Some), "{said}");
    }
}

/// Each file passes with a 1 in place of its `@`, and fails with a 3.
#[test]
fn a_driver_may_have_its_own_names_and_shapes() {
    for text in [
        "client,op,result,call,return\n1,incr,@,1,2\n1,incr,2,3,4\n1,incr,3,5,6\n1,incr,4,7,8\n1,get,4,9,10\n",
        "who,what,data,seen,tic,toc\na,kv_put,7,,10,20\nb,kv_get,,7,15,30\na,kv_put,1,,25,40\nb,kv_get,,@,45,50\n",
        "client,cmd,reply,start,end\n1,SET x 1,OK,1,2\n2,GET x,@,3,4\n2,GET y,(nil),5,6\n",
        "ts,client,op,value,latency_ms\n1772618400020,1,put,1,20\n1772618400023,1,get,@,2\n",
        "client,op,value,ok,call,return\n1,put,5,,1,2\n1,cas,5->1,true,3,4\n1,get,@,,5,6\n",
        r#"{"test":"smoke","seed":3}
           {"client":1,"op":{"Put":{"key":"a","value":1}},"time":{"start":1,"end":2}}
           {"client":1,"op":{"Get":{"key":"a"}},"result":@,"time":{"start":3,"end":4}}"#,
        "thread,cmd,k,arg,reply,startMs,endMs,err\nt1,SET,a,1,OK,1,2,\nt1,SET,a,2,,3,4,i/o timeout\nt2,GET,a,,@,5,6,\n",
        "pid,op,val,start_us,latency_ms,committed\n1,store,1,0,1,t\n1,store,3,2000,1,f\n2,load,@,4000,1,t\n",
        "worker  op   v  t0  t1\n------  ---  -  --  --\n1       put  1  1   2\n2       get  @  3   4\n",
        "ts,tid,event,op,item\n1,0,call,offer,1\n2,0,return,offer,1\n3,1,call,take,\n4,1,return,take,@\n",
        "client,op,arg,ret,begin,end\n1,fetch_add,1,0,1.5ms,2ms\n2,fetch_add,1,@,1s,1m2s\n",
        r#"{"seed":7,"ops":[{"task":1,"method":"set","args":["a",1],"result":{"Ok":null},"start":1,"end":2},
            {"task":2,"method":"get","args":["a"],"result":{"Ok":@},"start":3,"end":4}],"passed":true}"#,
        r#"{"client":1,"op":"put","request":{"key":"a","value":1},"response":{},"sent":1,"received":2}
           {"client":1,"op":"get","request":{"key":"a"},"response":{"value":@},"sent":3,"received":4}"#,
    ] {
        for (value, code) in [("1", 0), ("3", 100)] {
            let path = file("check-names", "history", text.replace('@', value));
            check_and_paste(&["check", &path]).assert_ends(code, &["names: "]);
        }
    }
}

#[test]
fn answers_and_starts_are_not_dropped() {
    let (put, delete) = (r#""op":"put","value":1"#, r#""op":"del","output":1"#);
    check_in_turn("check-deleted", &[put, delete, delete], &[]).assert_ends(100, &["only if it finds a value"]);
    let totals = [r#""op":"incr","output":101"#, r#""op":"get","output":101"#];
    check_in_turn("check-start", &totals, &[]).assert_ends(3, &["counters start at 0"]);
    check_in_turn("check-start", &totals, &["--initial", "100"]).assert_ends(0, &["model counter"]);
    check_in_turn("check-start", &totals, &["--initial", "99"]).assert_ends(100, &["model counter"]);
    let mixed = [totals[1], totals[0], r#""op":"pop","output":1"#];
    check_in_turn("check-misfit", &mixed, &[]).assert_ends(2, &["the nearest is counter, and at line 3"]);
}

/// Writes Jepsen's events for operations in turn, each a name, a request and an answer.
fn events(calls: &[[&str; 3]]) -> String {
    let lines = calls.iter().map(|[f, asked, told]| {
        format!("{{:process 0 :type :invoke :f :{f} :value {asked}}}\n{{:process 0 :type :ok :f :{f} :value {told}}}\n")
    });
    lines.collect()
}

#[test]
fn a_store_is_checked_as_its_workload_asks_and_its_values_keep_their_types() {
    let store = folder("check-workload");
    let check = |settings: &str, calls: &[[&str; 3]], options: &[&str]| {
        std::fs::write(store.join("jepsen.log"), format!("{{:args []\n {settings}\n :rate 5}}")).unwrap();
        std::fs::write(store.join("history.edn"), events(calls)).unwrap();
        squall(&[&["check", store.to_str().unwrap()], options].concat())
    };
    let lagging = [["broadcast", "1", "1"], ["read", "nil", "[]"], ["read", "nil", "[1]"]];
    let name = ":name \"broadcast\"";
    check(name, &lagging, &[]).assert_ends(0, &["eventually consistent"]);
    check(name, &lagging, &["--consistency", "linearizable"]).assert_ends(100, &["not linearizable"]);
    check(name, &[lagging[0], ["read", "nil", "[\"1\"]"]], &[]).assert_ends(100, &["unexpected"]);
    let stale = [
        ["txn", "[[:w 1 1]]", "[[:w 1 1]]"],
        ["txn", "[[:r 1 nil]]", "[[:r 1 nil]]"],
    ];
    let settings = ":name \"txn-rw-register\"\n :consistency-models (:read-committed)";
    check(settings, &stale, &[]).assert_ends(0, &["read-committed: 2 operations"]);
}

#[test]
fn sets_and_logs_obey_the_limit_of_memory() {
    for fields in [
        r#""op":"add","value":"@""#,
        r#""op":"txn","value":[["send",1,@]],"output":[@]"#,
    ] {
        let line = format!("{{\"client\":1,{fields},\"call\":@0,\"return\":@5}}\n");
        let text: String = (1..20_000).map(|count| line.replace('@', &count.to_string())).collect();
        let path = file("check-findings-memory", "history.jsonl", text);
        let memory = if fields.contains("add") { "5MiB" } else { "12MiB" };
        squall(&["check", &path, "--consistency", "eventual", "--memory", memory])
            .assert_ends(98, &["limit of memory"]);
    }
}

#[test]
fn a_queue_may_put_and_get_and_a_transaction_that_aborts_needs_no_results() {
    let queue = [
        r#""op":"put","value":1"#,
        r#""op":"put","value":2"#,
        r#""op":"get","output":2"#,
    ];
    check_in_turn("check-puts", &queue, &["--model", "queue"]).assert_ends(100, &["model queue"]);
    let aborted = r#""op":"txn","value":[["r","x"],["w","x",2]],"status":"aborted""#;
    for (found, code) in [("null", 0), ("2", 100)] {
        let read = format!(r#""op":"txn","value":[["r","x"]],"output":[{found}]"#);
        check_in_turn("check-aborts", &[aborted, &read], &[]).assert_ends(code, &["model transactions"]);
    }
}

/// Checks a table of one client, whose rows are the words of `rows`. Operations get times, one after the other.
fn check_rows(test: &str, rows: &str, options: &str) -> Called {
    let lines = rows
        .split(' ')
        .enumerate()
        .map(|(at, row)| match (at, rows.starts_with("event")) {
            (0, true) => format!("worker,{row}"),
            (0, false) => format!("client,call,return,{row}"),
            (_, true) => format!("1,{row}"),
            (_, false) => format!("1,{at}0,{at}5,{row}"),
        });
    let path = file(test, "history", lines.collect::<Vec<_>>().join("\n"));
    check_and_paste(
        &["check", &path]
            .into_iter()
            .chain(options.split_whitespace())
            .collect::<Vec<_>>(),
    )
}

/// Each table passes with a 1 in place of its `@`, and fails with a 3.
#[test]
fn each_operation_may_have_fields_of_its_own() {
    for (rows, options) in [
        ("op,delta,value add,1, read,,@", ""),
        ("op,by,value incr,2,2 incr,-1,1 get,,@", ""),
        ("op,amount,total add,1,@ read,,1", ""),
        (
            "op,item,result,items,found insert,1,true,, contains,2,,,false contains,1,,,true list,,,[@],",
            "",
        ),
        (
            "op,value,removed,result add,1,, remove,2,false, remove,@,true, read,,,[]",
            "",
        ),
        ("op,msg consume, publish,1 consume,@", ""),
        (
            "op,value,inserted putIfAbsent,1,true putIfAbsent,3,false getData,@,",
            "",
        ),
        (
            "op,value,expect,update,rows put,1,,,1 cas,,1,1,1 cas,,2,3,0 get,@,,,1",
            "",
        ),
        ("op,path,value put,/k/3,7 get,/k/@,", ""),
        ("op,value,rc set,2,0 set,1,124 get,2,0 get,@,0", ""),
        ("op,value,result,error add,1,1, add,5,,timeout get,,@,", ""),
        ("op,key,ok acquire,3,true acquire,@,true", "--model lock"),
        (
            "op,value,from,to,ok write,2,,, cas,,2,1,true read,@,,,",
            "--model register",
        ),
        ("op,key,value write,a,[1] read,a,[@]", "--model kv"),
        (
            "event,op,delta,result,member call,getAndAdd,1,,a return,,,0,a call,getAndAdd,5,,b return,,,@,b",
            "",
        ),
        (
            "event,op,value,offset,entries call,append,1,, return,,,0, call,read,,, return,,,,[@]",
            "",
        ),
        (
            "event,id,op,value call,7,put,1 call,8,get, return,8,,@",
            "--initial null",
        ),
        (
            "event,op,arg,reply call,SETNX,1, return,,,1 call,SETNX,3, return,,,0 call,GET,, return,,,@",
            "",
        ),
        (
            "event,op,prev,next,swapped call,cas,,1, return,,,,true call,cas,@,2, return,,,,true",
            "",
        ),
        (
            "event,op,key,result call,lock,1, return,,,acquired call,lock,@, return,,,busy",
            "",
        ),
        (
            "event,op,value,result,error call,add,1,, return,,,, call,has,1,, return,,,,timeout \
             call,has,@,, return,,,true,",
            "",
        ),
    ] {
        for (value, code) in [("1", 0), ("3", 100)] {
            let called = check_rows("check-sources", &rows.replace('@', value), options);
            assert_eq!(called.code, Some(code), "{rows}: {called:?}");
        }
    }
}

#[test]
fn a_short_file_does_not_fail_for_want_of_a_name() {
    for (rows, words) in [
        (
            "op,shelf,value put,top,1 put,top,2 get,low, get,low,",
            "--field key=shelf",
        ),
        ("op,qty,value incr,2,2 incr,3,5 get,,5", "--assume qty=amount"),
    ] {
        check_rows("check-short", rows, "").assert_ends(3, &[words]);
    }
}

#[test]
fn a_field_may_say_which_record_of_a_log_is_read() {
    for rows in [
        "op,zq,value append,0,a append,1,b append,2,c read,1,b read,3, read,2,@",
        "op,zq,value append,10,a append,25,b append,40,c read,25,b read,40,@",
        "op,zq,value append,,a append,,b append,,c read,1,b read,2,@",
    ] {
        let (good, bad) = (rows.replace('@', "c"), rows.replace('@', "b"));
        let option = "--assume zq=position";
        check_rows("check-position", &good, "").assert_ends(3, &[option]);
        check_rows("check-position", &good, option).assert_ends(0, &["model event-log"]);
        check_rows("check-position", &bad, option).assert_ends(100, &["not linearizable"]);
    }
}

#[test]
fn the_answer_of_a_write_with_a_condition_is_weighed() {
    for (name, answer, yes, no) in [
        ("nx", "ok", "true", "false"),
        ("zq", "ok", "true", "false"),
        ("if_absent", "applied", "true", "false"),
        ("nx", "status", "200", "412"),
    ] {
        let rounds = ["u", "v", "w"].map(|value| format!("put,{value},true,{yes} get,{value},, delete,,,"));
        let start = format!("op,value,{name},{answer} {} put,b,, get,b,,", rounds.join(" "));
        let bad = format!("{start} delete,,, put,c,true,{no} get,,,");
        let option = format!("--assume {name}=if-absent");
        // A name that says so leaves no doubt.
        let (code, words) = if name == "zq" {
            (3, &*option)
        } else {
            (100, "succeed exactly if")
        };
        check_rows("check-if-absent", &bad, "").assert_ends(code, &[words]);
        check_rows("check-if-absent", &bad, &option).assert_ends(100, &["not linearizable"]);
        // The other spellings leave a second doubt open, whether the writes failed.
        if (name, answer) == ("nx", "ok") {
            let good = format!("{start} put,c,true,{no} delete,,, get,,,");
            check_rows("check-if-absent", &good, "").assert_ends(0, &["linearizable"]);
        }
    }
}

#[test]
fn an_event_may_end_in_an_error_without_an_answer() {
    for rows in [
        "event,op,value call,put,5 return,put,5 call,put,6 return,put,6 call,put,2 rejected,put,2 \
         call,get, return,get,@",
        "event,op,value,outcome,member call,put,6,,n1 return,put,6,ok,n1 call,get,,,n2 return,get,,timeout,n2 \
         call,get,,,n1 return,get,@,ok,n1",
    ] {
        for (value, code) in [("6", 0), ("3", 100)] {
            check_rows("check-event-errors", &rows.replace('@', value), "").assert_ends(code, &["linearizable"]);
        }
    }
}

#[test]
fn an_answer_may_be_left_out_where_there_was_nothing_to_find() {
    let (put, get) = (r#""op":"put","value":1"#, r#""op":"get""#);
    check_in_turn("check-omitted", &[get, put], &[]).assert_ends(0, &["found no value"]);
    check_in_turn("check-omitted", &[put, get], &[]).assert_ends(3, &["`output` is missing"]);
    let text = r#"{"client":1,"op":"put","value":1,"call":1,"return":4}
        {"client":2,"op":"get","call":2,"return":3}
        {"client":2,"op":"get","value":1,"call":5,"return":6}
        {"client":2,"op":"get","call":7,"return":8}"#;
    squall(&["check", &file("check-omitted", "history", text)]).assert_ends(100, &["not linearizable"]);
}

#[test]
fn a_bound_is_measured_in_a_unit_that_the_file_shows() {
    for (names, start, tick, codes) in [
        ("start_us,end_us", 0, 1_000u64, [0, 100]),
        ("start,end", 1_763_456_789_000, 1, [0, 100]),
        ("call,return", 0, 1_000_000, [3, 3]),
        ("call,return", 0, 1_000, [3, 3]),
        ("call,return", 1_500_000_000, 1_000, [3, 3]),
    ] {
        let [put, stored, get, got] = [1, 3, 13, 15].map(|time| start + time * tick);
        let text = format!("client,op,value,{names}\n1,put,1,{put},{stored}\n2,get,,{get},{got}\n");
        let path = file("check-units", "history", text);
        let found = ["stale:20ms", "stale:5ms"].map(|level| squall(&["check", &path, "--consistency", level]).code);
        assert_eq!(found, codes.map(Some), "{names} from {start}");
    }
}
