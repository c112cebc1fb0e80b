//! Tests that the options of `squall check` can say all that a file means, and that it prints them.

use super::{Called, folder, run_printed, squall, test_name};

/// Runs `squall check`, and then each command that it prints. The tests of detection all go through here.
pub(super) fn check_and_paste(args: &[&str]) -> Called {
    let called = squall(args);
    if let Some(command) = called.out.lines().find_map(|line| line.strip_prefix("command: ")) {
        let pasted = run_printed(command);
        assert!(command.contains(" --no-guess"), "{command}");
        assert_eq!(
            (pasted.code, pasted.out.lines().next()),
            (called.code, called.out.lines().next()),
            "{command}: {pasted:?}"
        );
    }
    for (label, command) in list_offers(&called) {
        let code = match label.split(' ').next() {
            Some("passes") => 0,
            Some("fails") => 100,
            _ => 98,
        };
        assert_eq!(run_printed(command).code, Some(code), "{label}: {command}");
    }
    called
}

/// Returns the commands that follow a refusal, each with the comment above it.
pub(super) fn list_offers(called: &Called) -> Vec<(&str, &str)> {
    let pairs = called.err.lines().zip(called.err.lines().skip(1));
    pairs
        .filter_map(|(label, command)| Some((label.strip_prefix("  # ")?, command)))
        .collect()
}

/// Checks files that hold `texts`, without their indentation, and with `"` for `'`.
fn check_files(texts: &[&str], options: &str) -> Called {
    let folder = folder(&test_name());
    let mut args = vec!["check".to_owned()];
    for (index, text) in texts.iter().enumerate() {
        // The printed command must quote this name.
        let path = folder.join(format!("client's {index}"));
        let lines: String = text
            .lines()
            .map(|line| line.trim().replace('\'', "\"") + "\n")
            .collect();
        std::fs::write(&path, lines).unwrap();
        args.push(path.display().to_string());
    }
    args.extend(options.split_whitespace().map(str::to_owned));
    check_and_paste(&args.iter().map(String::as_str).collect::<Vec<_>>())
}

pub(super) fn check(text: &str, options: &str) -> Called {
    check_files(&[text], options)
}

/// Asserts the exit code for each value in place of `?`, with guessing and without.
fn assert_codes(text: &str, options: &str, codes: &[(&str, i32)]) {
    for (value, code) in codes {
        for switch in ["", "--no-guess"] {
            check(&text.replace('?', value), &format!("{options} {switch}")).assert_ends(*code, &["operation"]);
        }
    }
}

#[test]
fn paths_and_codes_override_the_detection_of_a_format() {
    assert_codes(
        "{'ClientId':1,'Input':{'Op':0,'Args':['a',5]},'Output':{},'Call':1,'Return':4}
        {'ClientId':1,'Input':{'Op':0,'Args':['b',6]},'Output':{},'Call':5,'Return':6}
        {'ClientId':2,'Input':{'Op':1,'Args':['a']},'Output':{'Got':{'N':?}},'Call':7,'Return':8}",
        "--model register --field client=ClientId --field op=Input.Op --field key=Input.Args.0 \
         --field value=Input.Args.1 --field output=Output.Got.N --op write=0 --op read=1",
        &[("5", 0), ("6", 100)],
    );
}

const OUTCOMES: &str = "client,op,key,value,from,to,output,call,return,zz
    1,read,k,,,,-7,1,2,n
    1,write,k,1,,,,3,4,n
    1,write,k,2,,,,5,6,f 17
    1,write,k,3,,,,7,8,u
    1,cas,k,,9,4,,9,10,r
    ,compact,,,,,,11,,s
    1,read,k,,,,?,13,14,fine";
const RULES: &str = "--model cas-register --absent-if zz=n --failed-if zz=f*7 --unknown-if zz=u --refused-if zz=r \
                     --skip-if !client";

#[test]
fn rules_say_how_operations_ended() {
    assert_codes(OUTCOMES, RULES, &[("1", 0), ("2", 100), ("3", 0), ("4", 100)]);
    // Of two rules, the one that claims less counts, and the other is named.
    let both = check(
        &OUTCOMES.replace('?', "2"),
        &format!("{RULES} --unknown-if op=write&zz!=n"),
    );
    both.assert_ends(0, &["not used: `--failed-if zz=f*7`"]);
    check(OUTCOMES, "--skip-if call>3").assert_ends(2, &["NAME!=VALUE"]);
}

#[test]
fn rules_say_what_events_are_and_skip_both_events_of_an_operation() {
    assert_codes(
        "{'w':1,'e':'>','do':'write','arg':1}
        {'w':1,'e':'<'}
        {'w':1,'e':'>','do':'write','arg':2}
        {'w':1,'e':'<','r':{'code':7}}
        {'w':2,'e':'>','do':'write','arg':3}
        {'w':2,'e':'<','r':{'code':8}}
        {'w':1,'e':'>','do':'write','arg':4,'warm':true}
        {'w':1,'e':'<'}
        {'w':1,'e':'>','do':'write','arg':5}
        {'w':1,'e':'<','warm':true}
        {'w':1,'e':'>','do':'read'}
        {'w':1,'e':'<','r':{'got':?}}",
        "--model register --order file --field client=w --field op=do --field value=arg --field output=r.got \
         --invoke-if e=> --failed-if r.code=7 --unknown-if r.code=8 --skip-if warm",
        &[("1", 0), ("2", 100), ("3", 0), ("4", 100), ("5", 100), ("null", 100)],
    );
}

#[test]
fn a_named_flag_is_the_answer_whatever_stands_beside_it() {
    assert_codes(
        "client,op,value,call,return,hit\n1,write,1,1,2,\n1,read,1,3,4,?",
        "--model register --field found=hit",
        &[("true", 0), ("false", 100)],
    );
    let swap = "{'client':1,'e':1,'op':'cas','from':null,'to':2}\n{'client':1?}";
    assert_codes(
        swap,
        "--model cas-register --invoke-if e --field ok=won",
        &[(",'won':true", 0), ("", 100)],
    );
    assert_codes(
        swap,
        "--model cas-register --invoke-if e",
        &[(",'ok':true", 0), (",'ok':false", 100)],
    );
}

#[test]
fn no_pass_rests_on_options_that_have_lost_the_reads_or_the_keys() {
    let text = "client,op,tbl,key,value,call,return\n1,write,a,k,1,1,2\n1,read,b,k,1,3,4";
    assert_codes(
        text,
        "--model register --field key=tbl+key --initial empty",
        &[("", 100)],
    );
    check(text, "--no-guess --model register --field key=table+key")
        .assert_ends(3, &["no record has the field `table`"]);
    check(text, "--skip-if op=read").assert_ends(98, &["no read was left"]);
}

#[test]
fn transactions_that_nobody_saw_do_not_exhaust_the_search() {
    let mut text = String::new();
    for client in 10..40 {
        text += &format!("{{'client':{client},'op':'txn','value':[['w',{client},7]],'call':1,'return':null}}\n");
    }
    text += "{'client':1,'op':'txn','value':[['w',1,1]],'call':1,'return':null}
        {'client':2,'op':'txn','value':[['w',1,1],['w',2,2]],'call':1,'return':null}
        {'client':3,'op':'txn','value':[['r',1,1],['r',2,null]],'call':2,'return':3}\n";
    let reads: Vec<String> = (10..40).map(|key| format!("['r',{key},null]")).collect();
    text += &format!(
        "{{'client':3,'op':'txn','value':[{}],'call':4,'return':5}}",
        reads.join(",")
    );
    check(&text, "--budget 500").assert_ends(0, &["32 of unknown outcome"]);
}

#[test]
fn without_guessing_other_fields_are_named_and_never_read() {
    let text = "client,op,key,value,call,return,error\n1,write,k,1,1,2,timeout\n1,read,k,,3,4,";
    check(text, "").assert_ends(0, &["--assume errors=stated"]);
    check(text, "--assume *=literal").assert_ends(100, &["`error`; not read"]);
    check(text, "--no-guess --model register").assert_ends(3, &["errors are read from `error`"]);
    let seen = text.replace("read,k,,", "read,k,1,");
    check(&seen, "--no-guess --model register").assert_ends(0, &["`error`; not read"]);
    check(text, "--no-guess --model register --ignore-field error").assert_ends(100, &["2 operations"]);
    check(text, "--no-guess").assert_ends(3, &["give `--model register`"]);
    check(text, "--field from=olde").assert_ends(0, &["not used: `--field from=olde`"]);
    check(&text.replace("key", "k"), "--no-guess --model register --field key=kk")
        .assert_ends(3, &["no record has the field `kk`"]);
    // That a client waits for its answer is no guess.
    check(
        "client,op,value,call,return\n1,write,1,1,2\n1,read,,2,4",
        "--no-guess --model register",
    )
    .assert_ends(100, &["one tick"]);
}

/// Writes a table in which `name` says where each of 24 operations went. `read` gives the answer at a place.
fn write_servers(name: &str, read: fn(&str, usize) -> String) -> String {
    let mut text = format!("client,op,key,value,call,return,{name}\n");
    for step in 0..24 {
        let place = if step % 3 == 1 { "beta" } else { "alpha" };
        let (op, value) = if step % 3 == 0 {
            ("write", (step + 1).to_string())
        } else {
            ("read", read(place, step / 3 * 3 + 1))
        };
        text += &format!("{},{op},k,{value},{step}1,{step}5,{place}\n", step % 2).replace(",01,05", ",1,5");
    }
    text
}

#[test]
fn no_name_of_a_spare_field_makes_a_failure_pass_or_questions_a_pass() {
    for name in ["node", "db", "table", "target", "room", "zq"] {
        check(&write_servers(name, |_, latest| latest.to_string()), "").assert_ends(0, &["1 key"]);
        let stale = write_servers(name, |place, latest| {
            if place == "beta" {
                String::new()
            } else {
                latest.to_string()
            }
        });
        for text in [stale.replace("key,", "").replace(",k,", ","), stale] {
            let called = check(&text, "");
            assert!(matches!(called.code, Some(3 | 100)), "{name}: {called:?}");
        }
    }
}

#[test]
fn a_refusal_offers_a_command_that_needs_no_second_round() {
    for (text, options) in [
        (
            "client,op,value,call,return,zq\n1,write,3,1,2,UPDATE 1\n2,write,8,3,4,UPDATE 0\n1,read,3,5,6,SELECT 1",
            "--failed-if zq='UPDATE 0'",
        ),
        (
            "client,op,key,value,output,call,return\n1,stash,k,5,,1,2\n2,grab,k,,5,3,4",
            "--op read=grab --op write=stash",
        ),
        (
            "1 Call Write 5\n2 Call Read\n1 Return Write\n2 Return Read 5\n1 Call Read\n1 Return Read 5",
            "--field value=4",
        ),
        (
            "7,put,a,x1,10,15\n8,put,b,x2,12,19\n7,get,a,x1,20,25\n8,get,b,x2,21,29",
            "--field key=3",
        ),
        (
            "{'client':1,'op':1,'key':'k','value':5,'return':2}\n{'key':'k','output':5,'call':3,'return':4}",
            "--op read=0",
        ),
        (
            "process,type,f,key,value\n1,invoke,write,k,5\n1,invoke,read,k,\n1,ok,read,k,5",
            "returns=lost",
        ),
        (
            "[1] call push(4)\n[2] call pop\n[1] return\n[2] return 4",
            "--model stack",
        ),
    ] {
        let refused = check(text, "");
        let offers = list_offers(&refused);
        assert!(
            offers
                .iter()
                .any(|(label, command)| label.starts_with("passes") && command.contains(options)),
            "{refused:?}"
        );
    }
}

#[test]
fn a_start_that_is_not_empty_is_named_and_hides_no_violation() {
    let text = "client,op,key,value,call,return\n1,write,a,1,1,6\n2,read,a,70,2,3\n2,read,b,80,4,5\n1,read,a,?,7,8";
    let good = text.replace('?', "1");
    check(&good, "").assert_ends(3, &["fails only from an empty start"]);
    check(&good, "--initial unknown").assert_ends(0, &[r#""a" starts with 70 (see line 3)"#]);
    check(&good, "--initial empty").assert_ends(100, &["-> 70 [2, 3]"]);
    check(&good, "--no-guess --model register").assert_ends(100, &["`--initial unknown`"]);
    check(&text.replace('?', "70"), "").assert_ends(100, &[r#"cannot be placed: client 1 read "a" -> 70 [7, 8]"#]);
    check("client,op,value,call,return\n1,dequeue,4,1,2", "--initial unknown").assert_ends(2, &["model queue"]);
}

#[test]
fn several_files_are_one_history() {
    let writer = "op,key,value,start,end\nput,k,1,1,2\nput,k,2,5,6";
    for (value, code) in [("2", 0), ("1", 100)] {
        let reader = format!("[{{'end':8,'start':7,'op':'get','key':'k','value':{value}}}]");
        check_files(&[&reader, "", writer], "").assert_ends(code, &["3 operations"]);
    }
    let wrong = check_files(&[writer, "op,key,value,start,end\nget,k,1,9,8"], "");
    wrong.assert_ends(3, &["client's 1: at line 2, column 1"]);
    let header = "client,op,key,value,start,end";
    let [first, second] = ["1,put,k,1,1,5", "1,put,k,2,2,6"].map(|row| format!("{header}\n{row}"));
    let overlapping = check_files(&[&first, &second], "");
    overlapping.assert_ends(3, &["client's 1: at line 2, column 1"]);
    overlapping.assert_ends(3, &["its operation of line 2 of "]);
}

#[test]
fn the_events_of_several_files_are_ordered_by_their_times() {
    let reader = "process,type,f,value,time\n0,invoke,read,,5\n0,ok,read,1,6";
    let writer = "process,type,f,value,time\n1,invoke,write,1,1\n1,ok,write,1,2";
    check_files(&[reader, writer], "").assert_ends(0, &["2 operations"]);
    check_files(&[reader, writer], "--ignore-field time")
        .assert_ends(3, &["nothing orders the events of several files"]);
    let same_process = writer.replace("\n1,", "\n0,");
    check_files(&[reader, &same_process], "").assert_ends(3, &["# passes with --field client=@file+process"]);
}

#[test]
fn a_bare_completion_belongs_to_the_client_of_its_file() {
    let files = [
        "kind,op,value,time,errno\ncall,write,1,1,\nreturn,,,2,0.0\ncall,write,2,3,\nreturn,,,4,4.0",
        "kind,op,value,time\ncall,read,,5\nreturn,,1,6",
    ];
    check_files(&files, "--ignore-field errno").assert_ends(100, &["3 operations"]);
    check_files(
        &files,
        "--no-guess --model register --invoke-if kind=call --unknown-if errno",
    )
    .assert_ends(0, &["1 of unknown outcome"]);
}

#[test]
fn a_field_of_additions_is_one_of_increments_too() {
    assert_codes(
        "client,op,zq,call,return\n1,incr,1,1,2\n1,incr,?,3,4",
        "--model counter --field add.output=zq",
        &[("2", 0), ("1", 100)],
    );
}

#[test]
fn markers_and_missing_numbers_are_ordinary() {
    assert_codes(
        "{'time':1,'type':'info','note':'up'}
        {'time':2,'process':1,'type':'invoke','f':'write','key':'k','value':1}
        {'time':3,'type':'partition','nodes':[1,2]}
        {'time':4,'process':1,'type':'ok','f':'write','key':'k','value':1}
        {'time':5,'process':1,'type':'invoke','f':'read','key':'k','value':NaN}
        {'time':6,'process':1,'type':'ok','f':'read','key':'k','value':?}",
        "--model register",
        &[("1", 0), ("NaN", 100)],
    );
}
