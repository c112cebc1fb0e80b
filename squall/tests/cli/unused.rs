//! Tests that an option of `squall check` that matches nothing in the file gets a note, and changes nothing else.

use super::stated::check;
use super::{Called, command, file, squall};
use std::io::Write;
use std::process::Stdio;

/// Each of these passes with 5 in place of `?`, and fails with 6.
const DRIVER: &str = "{'worker':1,'action':'put','k':'a','v':5,'start':1,'end':2}
    {'worker':2,'action':'get','k':'a','result':?,'start':3,'end':4}";
const TABLE: &str = "client,op,key,value,start,end\n1,put,a,5,1,2\n2,get,a,?,3,4";
const WRAPPED: &str = "{'test':'t','history':[
    {'client':1,'op':'write','key':'a','zq':5,'start':1,'end':2},
    {'client':2,'op':'read','key':'a','output':?,'start':3,'end':4}]}";
const JEPSEN: &str = "{:process 1 :type :invoke :f :cas :value [nil 5]}
    {:process 1 :type :ok :f :cas :value [nil 5]}
    {:process 2 :type :invoke :f :read :value nil}
    {:process 2 :type :ok :f :read :value ?}";
const PORCUPINE: &str =
    "{'ClientId':0,'Input':{'Op':1,'Key':'a','Value':'5'},'Call':1,'Output':{'Value':''},'Return':2}
    {'ClientId':1,'Input':{'Op':0,'Key':'a','Value':''},'Call':3,'Output':{'Value':'?'},'Return':4}";

/// Splits the output into the options that are noted as not used, and all its other words.
fn split_notes(called: &Called) -> (Vec<String>, String) {
    let unwrapped = called.out.replace("\n  ", " ");
    let (notes, others): (Vec<&str>, Vec<&str>) = unwrapped.lines().partition(|line| line.starts_with("not used: "));
    let options = notes.iter().map(|note| note.split('`').nth(1).unwrap().to_owned());
    (options.collect(), others.join("\n"))
}

#[test]
fn an_option_that_matches_nothing_gets_one_note_and_is_as_if_not_given() {
    let options = [
        "--field call=begin",
        "--field value=val",
        "--field output=reply.body",
        "--field key=shard+slot",
        "--field ok=won",
        "--field duration=took",
        "--op read=lookup",
        "--op cas=3",
        "--ignore-op compact",
        "--ignore-field node",
    ];
    for (text, needed) in [
        (DRIVER, ""),
        (TABLE, ""),
        (WRAPPED, "--field value=zq"),
        (JEPSEN, "--initial empty"),
        (PORCUPINE, ""),
    ] {
        for (value, code) in [("5", 0), ("6", 100)] {
            let text = text.replace('?', value);
            let plain = check(&text, needed);
            let called = check(&text, &format!("{needed} {}", options.join(" ")));
            assert_eq!((plain.code, called.code), (Some(code), Some(code)), "{called:?}");
            let (mut noted, mut rest) = split_notes(&called);
            noted.sort_by_key(|option| options.iter().position(|own| own == option));
            assert_eq!(noted, options, "{called:?}");
            // The printed command may keep those that do no harm.
            for option in &options[6..] {
                rest = rest.replace(&format!(" {option}"), "");
            }
            assert_eq!((Vec::new(), rest), split_notes(&plain));
        }
    }
}

#[test]
fn an_option_that_matches_gets_no_note() {
    let variants = "{'client':1,'op':{'Put':{'zq':'a','value':5}},'call':1,'return':2}
        {'client':1,'op':{'Get':{'zq':'a'}},'output':5,'call':3,'return':4}";
    let spare = "client,op,value,call,return,a+b,node\n1,stash,5,1,2,k,n\n1,ping,,3,4,k,n\n1,read,5,5,6,k,n";
    let timed = "process,type,f,value,timestamp\n1,invoke,write,5,1\n1,ok,write,5,2";
    let porcupine = PORCUPINE.replace('?', "5");
    for (text, options) in [
        (variants, "--field key=op.zq"),
        (
            spare,
            "--field key=a+b --op write=Stash --ignore-op ping --ignore-field node",
        ),
        (timed, "--ignore-field time"),
        (&porcupine.replace("'Op':1", "'Op':1,'Seq':7"), "--ignore-field Seq"),
    ] {
        let called = check(text, options);
        assert!(called.code == Some(0) && !called.out.contains("not used"), "{called:?}");
    }
}

#[test]
fn options_that_repeat_porcupines_format_leave_the_file_to_its_importer() {
    for option in ["--field key=Input.Key", "--field output=Output"] {
        let note = format!("`{option}`, since Porcupine's format says so already");
        check(&PORCUPINE.replace('?', "5"), option).assert_ends(0, &[&note]);
        check(&PORCUPINE.replace('?', "6"), option).assert_ends(100, &[&note]);
    }
    // One that contradicts the format counts, and so do all if that importer cannot read the file.
    check(&PORCUPINE.replace('?', "5"), "--op write=0").assert_ends(3, &["`1`"]);
    let deletes = "{'ClientId':0,'Input':{'Op':'delete','Key':'a'},'Call':1,'Return':2}
        {'ClientId':0,'Input':{'Op':'put','Key':'a','Value':5},'Call':3,'Return':4}";
    check(deletes, "--field op=Input.Op").assert_ends(0, &["2 operations"]);
}

#[test]
fn a_misspelt_field_does_not_make_a_failure_pass() {
    // The read of 5 is right only if the zone is no part of the key.
    let text = "client,op,zone,key,value,call,return\n1,write,a,k,5,1,2\n1,read,?,k,5,3,4";
    let called = check(&text.replace('?', "b"), "--field key=zome+key");
    called.assert_ends(3, &["but fails with `--field key=zone+key`"]);
    let called = check(&text.replace('?', "a"), "--field key=zome+key");
    called.assert_ends(0, &["no record has `zome`; did you mean `zone+key`?"]);

    let flags = "client,op,value,call,return,zqzq\n1,write,5,1,2,\n1,read,5,3,4,false";
    let called = check(flags, "--no-guess --model register --field found=zqzz");
    called.assert_ends(3, &["but fails with `--field found=zqzq`"]);
}

#[test]
fn without_guessing_nothing_takes_the_place_of_a_field() {
    let options = "--no-guess --model register --field call=begin --field return=end --op read=get";
    check(&TABLE.replace('?', "5"), options).assert_ends(3, &["`call` is missing"]);

    let options = "--no-guess --model kv --field value=val --op read=lookup --op read=0 --op write=1";
    let called = check(&PORCUPINE.replace('?', "5"), options);
    assert_eq!(called.code, Some(0), "{called:?}");
    assert_eq!(split_notes(&called).0, ["--field value=val", "--op read=lookup"]);
}

#[test]
fn a_refusal_names_the_fields_that_were_not_used() {
    let called = check("client,op,value,start,end\n1,zq,5,1,2", "--field call=begin");
    called.assert_ends(3, &["not used: `--field call=begin`"]);
    called.assert_ends(3, &["# passes with --op write=zq --field call=start"]);
}

#[test]
fn no_pass_is_offered_that_needs_another_model_and_other_operations() {
    let text = "client,op,key,value,start,end\n1,deposit,a,5,1,2\n1,withdraw,a,9,3,4\n1,balance,a,9,5,6";
    let called = check(text, "--model bank");
    called.assert_ends(3, &["No command with a verdict was found"]);
}

#[test]
fn a_field_of_only_the_last_record_counts_in_a_long_file_and_in_a_pipe() {
    // It is longer than the head of a file, and than the part of a pipe that can be read twice.
    let padding = " ".repeat(4_000);
    let mut text = String::new();
    for step in 1..1_200 {
        text += &format!(r#"{{"client":1,"op":"write","value":5,"start":{step}1,"end":{step}2}}{padding}"#);
        text.push('\n');
    }
    text += r#"{"client":1,"op":"read","output":5,"zq":false,"start":90001,"end":90002}"#;
    let options = ["--field", "found=zq", "--field", "call=begin"];
    let path = file("unused-long", "history.jsonl", &text);
    let from_file = squall(&[&["check", &path], &options[..]].concat());

    let mut piped = command();
    piped.args(["check", "-"]).args(options);
    piped
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = piped.spawn().unwrap();
    child.stdin.take().unwrap().write_all(text.as_bytes()).unwrap();
    let from_pipe = Called::from(child.wait_with_output().unwrap());

    for called in [from_file, from_pipe] {
        called.assert_ends(100, &["1200 operations"]);
        assert_eq!(split_notes(&called).0, ["--field call=begin"]);
    }
}
