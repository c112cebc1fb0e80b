//! Tests that no pass of `squall check` rests on something that it has not said.

mod layouts;

use super::stated::{check, check_and_paste, list_offers};
use super::{Called, folder, squall};
use std::fs;

/// Writes Porcupine's operations, one after another. Each is its `Input` and its `Output`, without their braces.
fn porcupine(calls: &[(&str, &str)]) -> String {
    let write = |(step, (input, output)): (usize, &(&str, &str))| {
        format!(
            "{{'ClientId':0,'Input':{{'Key':'k',{input}}},'Call':1{step}0,'Output':{{{output}}},'Return':1{step}5}}\n"
        )
    };
    calls.iter().enumerate().map(write).collect()
}

/// Returns the options of the line `command:`.
fn printed_options(called: &Called) -> &str {
    let command = called.out.lines().find(|line| line.starts_with("command: ")).unwrap();
    &command[command.find("--no-guess").unwrap()..]
}

#[test]
fn the_codes_of_operations_are_stated_in_the_printed_command() {
    let calm = porcupine(&[("'Op':1,'Value':'a'", ""), ("'Op':0", "'Value':'a'")]);
    let called = check(&calm, "");
    called.assert_ends(0, &["codes: 0 is read, 1 is write"]);
    let options = printed_options(&called);
    assert!(options.ends_with("--op read=0 --op write=1"), "{options}");
    let stated = check(&calm, options);
    assert!(
        !stated.out.contains("not used") && !stated.out.contains("codes"),
        "{stated:?}"
    );
    // A code that the command has not seen is a new guess.
    let longer = porcupine(&[
        ("'Op':1,'Value':'a'", ""),
        ("'Op':2,'Value':'b'", ""),
        ("'Op':0", "'Value':'ab'"),
    ]);
    check(&longer, &options.replace("register", "kv")).assert_ends(3, &["give `--op append=2`"]);
    check(&longer, "--no-guess --model kv").assert_ends(3, &["guessing is off"]);
}

#[test]
fn codes_that_the_file_contradicts_give_no_verdict() {
    let swapped = [
        ("'Op':0,'Value':'a'", ""),
        ("'Op':0,'Value':'b'", ""),
        ("'Op':1", "'Value':'?'"),
    ];
    let deleting = [
        ("'Op':1,'Value':'a'", ""),
        ("'Op':0", "'Value':'a'"),
        ("'Op':2", ""),
        ("'Op':0", "'Value':'?'"),
    ];
    for (calls, meaning, right) in [
        (&swapped[..], "--op write=0 --op read=1", "b"),
        (&deleting, "--op delete=2", ""),
    ] {
        for (value, verdict) in [(right, "passes"), ("a", "fails")] {
            let text = porcupine(calls).replace('?', value);
            check(&text, "--no-guess --model kv").assert_ends(3, &["say what each code means"]);
            let refused = check(&text, "");
            refused.assert_ends(3, &[meaning]);
            let (label, command) = list_offers(&refused)[0];
            assert!(label.starts_with(verdict) && command.contains(meaning), "{refused:?}");
        }
    }
    // A value that was left in a get, or that a put repeats, contradicts nothing.
    let sloppy = porcupine(&[
        ("'Op':1,'Value':'a'", "'Value':'a'"),
        ("'Op':0,'Value':'z'", "'Value':'a'"),
    ]);
    check(&sloppy, "").assert_ends(0, &["2 operations"]);
}

#[test]
fn each_meaning_that_the_values_allow_is_offered_for_other_codes() {
    let text = porcupine(&[
        ("'Op':2,'Value':'a'", ""),
        ("'Op':2,'Value':'b'", ""),
        ("'Op':1", "'Value':'b'"),
    ]);
    let refused = check(&text, "");
    let labels: Vec<&str> = list_offers(&refused).iter().map(|(label, _)| *label).collect();
    assert_eq!(
        labels,
        [
            "passes with --op read=1 --op write=2",
            "fails with --op read=1 --op append=2"
        ]
    );
    check(&text, "--op write=1 --op append=2").assert_ends(98, &["no read was left"]);
    let options = "--no-guess --model kv --op read=1 --op write=2";
    let newer = text.clone() + &porcupine(&[("'Op':3", "")]);
    check(&newer, options).assert_ends(3, &["at line 4"]);
}

#[test]
fn the_errors_of_porcupines_operations_are_read_as_a_drivers_are() {
    let put = |error| ("'Op':1,'Value':'a'", error);
    for (calls, code) in [
        ([put(""), ("'Op':0", "'Err':'key not found'")], 100),
        ([put("'Err':'connection refused'"), ("'Op':0", "'Value':'a'")], 100),
        ([put("'Err':'Success'"), ("'Op':0", "'Value':''")], 100),
        ([put(""), ("'Op':0", "'Err':404")], 100),
        ([put("'Err':429"), ("'Op':0", "'Value':'a'")], 100),
        ([put("'Err':0"), ("'Op':0", "'Value':'a','Err':200")], 0),
        ([put("'Err':'ErrWrongLeader'"), ("'Op':0", "'Value':'a'")], 0),
    ] {
        check(&porcupine(&calls), "").assert_ends(code, &["errors: the outcome is unknown, unless"]);
    }
}

#[test]
fn the_command_of_a_calm_run_takes_a_get_before_the_first_put() {
    let (put, get) = (("'Op':1,'Value':'a'", ""), ("'Op':0", "'Value':'a'"));
    let calm = check(&porcupine(&[put, get]), "");
    let miss = ("'Op':0", "'Value':''");
    for (calls, code) in [([miss, put, get], 0), ([put, get, miss], 100)] {
        let later = check(&porcupine(&calls), printed_options(&calm));
        later.assert_ends(code, &["as in Porcupine's own tests"]);
    }
}

#[test]
fn only_an_error_about_the_key_says_that_it_was_absent() {
    let text = "client,op,key,value,error,call,return\n1,put,a,x,,1,2\n2,get,a,,?,3,4\n2,get,a,x,,5,6";
    for (error, code) in [
        ("leader not found", 0),
        ("no such session", 0),
        ("key not found", 100),
        ("not found", 100),
        ("not found on replica", 100),
    ] {
        check(&text.replace('?', error), "").assert_ends(code, &["linearizable"]);
    }
}

#[test]
fn a_pass_needs_the_versions_of_puts_to_have_an_order_too() {
    let first = ("'Op':1,'Value':'a','Version':0", "'Err':'OK'");
    for (version, error, read, code) in [
        (1, "OK", "'b','Version':2", 0),
        (0, "ErrVersion", "'a','Version':1", 0),
        (1, "ErrMaybe", "'a','Version':1", 0),
        (1, "ErrMaybe", "'b','Version':2", 0),
        (0, "OK", "'b','Version':1", 98),
        (5, "OK", "'b','Version':6", 98),
        (1, "ErrVersion", "'a','Version':1", 98),
        (1, "ErrMaybe", "'a','Version':2", 98),
        (1, "OK", "'a','Version':1", 100),
    ] {
        let (input, output) = (
            format!("'Op':1,'Value':'b','Version':{version}"),
            format!("'Err':'{error}'"),
        );
        let text = porcupine(&[first, (&input, &output), ("'Op':0", &format!("'Value':{read}"))]);
        check(&text, "").assert_ends(code, &["a put must find its `Version`"]);
        let of_values = if code == 98 { 0 } else { code };
        check(&text, "--ignore-field Version").assert_ends(of_values, &["operations"]);
    }
}

#[test]
fn the_command_of_a_calm_run_stops_where_an_unread_field_decides() {
    let write = |outcome: &str, read: &str| {
        format!(
            "client,op,key,value,start,end,success,error\n1,put,k,a,1,2,true,\n1,put,k,b,3,4,{outcome}\n\
             2,get,k,{read},5,6,true,"
        )
    };
    let calm = check(&write("true,", "b"), "");
    let options = printed_options(&calm);
    check(&write("true,", "a"), options).assert_ends(100, &["was never written again"]);
    for (outcome, read, verdict) in [
        ("false,timeout", "a", "passes"),
        ("false,connection refused", "b", "fails"),
    ] {
        let refused = check(&write(outcome, read), options);
        refused.assert_ends(
            3,
            &[&format!("but {verdict} if errors are read from `success`, `error`")],
        );
        refused.assert_ends(3, &[&format!("# {verdict} squall check")]);
    }
    // What holds either way is a verdict.
    check(&write("false,timeout", "b"), options).assert_ends(0, &["not read"]);
}

#[test]
fn a_failure_stands_without_guessing_if_no_reading_of_the_errors_excuses_it() {
    let text = "client,op,value,call,return,error\n1,put,a,1,2,\n1,put,b,3,4,\n2,get,a,5,6,\n\
                1,put,c,7,8,connection refused\n1,put,d,9,10,connection refused";
    check(text, "--no-guess --model register").assert_ends(100, &["was never written again"]);
}

#[test]
fn without_guessing_a_return_under_another_name_is_no_unknown_outcome() {
    let text = "{'client':1,'op':'write','value':1,'call':1,'done_at':2}
        {'client':2,'op':'read','output':null,'call':3,'return':4}";
    check(text, "--no-guess --model register").assert_ends(3, &["# fails"]);
}

#[test]
fn a_directory_is_checked_whole() {
    let write = |read: u8| {
        let event = |kind, f, value| format!("{{:process 0 :type :{kind} :f :{f} :value {value}}}\n");
        let pair =
            |f, asked: &str, value: u8| event("invoke", f, asked.to_owned()) + &event("ok", f, value.to_string());
        pair("write", "1", 1) + &pair("write", "2", 2) + &pair("read", "nil", read)
    };
    for (names, stale, code, words) in [
        (["independent/0", "independent/1"], 0, 100, "1 of its 2 histories pass"),
        (
            ["independent/20250101", "independent/20250102"],
            0,
            100,
            "independent/20250101",
        ),
        (["a/20250102T0000", "b/20250101T0000"], 0, 100, "a/20250102T0000"),
        (["one", "two"], 1, 100, "1 of its 2 histories pass"),
        (["one", "two"], 2, 0, "2 of its 2 histories pass"),
        (
            ["2025-01-01-partition", "2025-01-01-pause"],
            0,
            100,
            "1 of its 2 histories pass",
        ),
        (["10000001", "20000002"], 0, 100, "1 of its 2 histories pass"),
        (["retry", "."], 0, 100, "1 of its 2 histories pass"),
        // Of one test's runs, only the latest counts.
        (["a/20250101T0000", "a/20250102T0000"], 0, 0, "a/20250102T0000"),
    ] {
        let store = folder("unsaid-directory");
        for (index, name) in names.iter().enumerate() {
            fs::create_dir_all(store.join(name)).unwrap();
            fs::write(
                store.join(name).join("history.edn"),
                write(if index == stale { 1 } else { 2 }),
            )
            .unwrap();
        }
        let path = store.to_str().unwrap();
        check_and_paste(&["check", path]).assert_ends(code, &[words]);
        if words.starts_with("2 of") {
            fs::write(store.join("one/history.edn"), "{:process").unwrap();
            squall(&["check", path]).assert_ends(3, &["one/history.edn"]);
        }
    }
}

#[test]
fn an_option_hits_only_the_spelling_that_it_names() {
    let text = "{'client':1,'op':'write','key':'a','Key':'t1','value':1,'call':1,'return':2}
        {'client':1,'op':'write','key':'b','Key':'t2','value':2,'call':3,'return':4}
        {'client':2,'op':'read','key':'a','Key':'t2','output':2,'call':5,'return':6}";
    for (options, code) in [
        ("--ignore-field Key", 100),
        ("--field key=key", 100),
        ("--ignore-field key", 0),
        ("--field key=Key", 0),
        ("--field key=Key --ignore-field key", 0),
    ] {
        check(text, options).assert_ends(code, &["2 keys"]);
    }
    check(text, "--ignore-field key --skip-if Key=t1").assert_ends(0, &["holds for 1 record"]);
    // With one spelling in the file, any letter case names it.
    let one = text.replace("'Key'", "'Trace'");
    check(&one, "--field key=trace").assert_ends(0, &["2 keys"]);
}

#[test]
fn a_history_without_values_is_no_pass() {
    for text in [
        "client,op,key,value,call,return\n1,put,a,,1,2\n2,get,a,,3,4",
        "{'client':1,'op':'write','value':'','call':1,'return':2}\n{'client':1,'op':'read','output':'','call':3,'return':4}",
        "{'client':1,'op':'txn','value':[['w',1,null],['r',1,null]],'call':1,'return':2}",
    ] {
        check(text, "").assert_ends(98, &["no read could be wrong"]);
    }
    let one = "client,op,key,value,call,return\n1,put,a,7,1,2\n1,put,a,,3,4\n2,get,a,,5,6";
    check(one, "").assert_ends(0, &["3 operations"]);
    let same = "client,op,value,call,return\n1,put,x,1,2\n1,put,x,3,4\n2,get,x,5,6";
    check(same, "").assert_ends(0, &["not checked: stale reads"]);
}

#[test]
fn an_offer_that_drops_the_times_says_so() {
    let text = "client,op,value,start,end\n1,put,a,31/01/2025 10:00:01,31/01/2025 10:00:02\n\
                1,put,b,31/01/2025 10:00:03,31/01/2025 10:00:04\n2,get,a,31/01/2025 10:00:05,31/01/2025 10:00:06";
    let refused = check(text, "");
    refused.assert_ends(3, &["`start` is `31/01/2025 10:00:01`: this is not a time"]);
    assert_eq!(list_offers(&refused), []);
    let events =
        "process,type,f,value,time\n1,invoke,write,1,noon\n1,ok,write,1,noon\n1,invoke,read,,noon\n1,ok,read,1,noon";
    for text in [&text.replace("start,end", "zq,zr"), events] {
        let refused = check(text, "");
        let offers = list_offers(&refused);
        let is_weaker = |(label, _): &(&str, &str)| label.ends_with("it drops the times, and so checks less");
        assert!(!offers.is_empty() && offers.iter().all(is_weaker), "{refused:?}");
    }
}

#[test]
fn a_refusal_never_offers_the_command_that_was_typed() {
    for (text, cause) in [
        (
            "0,1,null,100,200\n0,null,1,300,400",
            "must name the operation of each row",
        ),
        (
            "{'client':1,'op':'read','key':'a','Key':'b','output':1,'call':1,'return':2}",
            "is given twice",
        ),
    ] {
        let refused = check(text, "");
        refused.assert_ends(3, &[cause]);
        let mut commands = refused.err.lines().filter(|line| line.starts_with("  squall check"));
        assert!(commands.all(|command| command.contains(" --")), "{refused:?}");
    }
}

#[test]
fn a_report_on_transactions_begins_with_the_anomaly_and_shows_only_its_keys() {
    let text = "{'client':0,'op':'txn','value':[['w','x',1],['w','y',1],['w','other',1]],'call':1,'return':2}
        {'client':1,'op':'txn','value':[['r','x',1],['w','y',2]],'call':3,'return':6}
        {'client':2,'op':'txn','value':[['r','y',1],['w','x',2]],'call':4,'return':7}";
    let called = check(text, "");
    assert_eq!(called.out.lines().nth(2), Some("G2-item (write skew):"), "{called:?}");
    assert!(called.code == Some(100) && !called.out.contains("other"), "{called:?}");
}

#[test]
fn the_name_of_a_key_decides_nothing() {
    let text = "client,op,key,value,call,return\n1,put,?,a,1,2\n1,put,?,b,3,4\n2,get,?,a,5,6";
    for key in ["x", "jobs", "queue"] {
        check(&text.replace('?', key), "").assert_ends(100, &["was never written again"]);
    }
}
