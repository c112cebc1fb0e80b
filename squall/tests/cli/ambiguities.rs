//! Tests that `check` refuses a file whose errors or fields have two meanings with different verdicts, and only such a
//! file. `nil_reads` has the reads of nil.

use super::stated::{check_and_paste, list_offers};
use super::{Called, file, test_name};
use serde_json::{Value, json};

const MIXED: &str = "deadline passed while waiting for a lock, so it was rolled back";

/// Whether it is a write, its value, and its other fields.
type Step = (bool, u64, Value);

fn check(history: &str, options: &str) -> Called {
    let path = file(&test_name(), "history", history);
    let words: Vec<&str> = ["check", &path].into_iter().chain(options.split_whitespace()).collect();
    check_and_paste(&words)
}

/// Asserts that a command that passes and one that fails are offered, with and without guessing, and that each does
/// so when it is pasted. One of them must have `option`.
#[track_caller]
pub(super) fn assert_refused_with_both(history: &str, model: &str, option: &str) {
    for options in [String::new(), format!("--no-guess --model {model}")] {
        let called = check(history, &options);
        called.assert_ends(3, &[option]);
        let mut verdicts: Vec<_> = list_offers(&called).iter().map(|it| it.0.split(' ').next()).collect();
        verdicts.sort_unstable();
        assert_eq!(verdicts, [Some("fails"), Some("passes")], "{history}{called:?}");
    }
}

fn join(mut record: Value, more: &Value) -> String {
    let fields = record.as_object_mut().unwrap();
    fields.extend(more.as_object().unwrap().clone());
    format!("{record}\n")
}

fn as_operations(steps: &[Step]) -> String {
    let mut text = String::new();
    for (call, (is_write, value, more)) in (0..).step_by(2).zip(steps) {
        let (op, field) = if *is_write {
            ("write", "value")
        } else {
            ("read", "output")
        };
        let record = json!({"client": call % 6, "op": op, "key": "k", field: value, "call": call, "return": call + 1});
        text += &join(record, more);
    }
    text
}

fn as_porcupine(steps: &[Step]) -> String {
    let mut text = String::new();
    for (call, (is_write, value, more)) in (0..).step_by(2).zip(steps) {
        let mut record = json!({"ClientId": 0, "Call": call, "Return": call + 1, "Output": {}});
        record["Input"] = json!({"Op": u8::from(*is_write), "Key": "k"});
        record[if *is_write { "Input" } else { "Output" }]["Value"] = value.to_string().into();
        let mut more = more.clone();
        if let Some(error) = more.as_object_mut().unwrap().remove("error") {
            record["Output"]["Err"] = error;
        }
        text += &join(record, &more);
    }
    text
}

fn as_edn(steps: &[Step]) -> String {
    let mut text = String::new();
    for (is_write, value, more) in steps {
        let fields = more.as_object().unwrap().iter();
        let more: String = fields.map(|(name, value)| format!(" :{name} {value}")).collect();
        let (f, asked) = if *is_write {
            ("write", value.to_string())
        } else {
            ("read", "nil".to_owned())
        };
        text += &format!("{{:process 0 :type :invoke :f :{f} :value {asked}{more}}}\n");
        text += &format!("{{:process 0 :type :ok :f :{f} :value {value}{more}}}\n");
    }
    text
}

/// Returns a history in which a write has `fields`, and the last read finds `found`.
fn with_error(fields: Value, found: u64) -> [Step; 4] {
    [
        (true, 5, json!({})),
        (false, 5, json!({})),
        (true, 6, fields),
        (false, found, json!({})),
    ]
}

#[test]
fn an_error_with_words_of_both_kinds_is_read_both_ways() {
    for fields in [
        json!({"error": MIXED}),
        json!({"error": "aborted after a timeout", "return": null}),
        json!({"error": {"kind": "timeout", "action": "rollback"}}),
        json!({"error": "timeout", "status": "aborted"}),
    ] {
        assert_refused_with_both(&as_operations(&with_error(fields, 6)), "register", "effects=none");
    }
    let steps = with_error(json!({"error": MIXED}), 6);
    assert_refused_with_both(&as_porcupine(&steps), "kv", "effects=none");
    assert_refused_with_both(&as_edn(&steps), "register", "`error`");
}

#[test]
fn an_error_of_one_kind_or_without_a_consequence_is_not_refused() {
    for (error, found, code) in [
        (MIXED, 5, 0),
        ("timeout", 6, 0),
        ("AbortError", 6, 0),
        ("connection aborted", 6, 0),
        ("rolled back", 6, 100),
        ("no such host", 6, 100),
    ] {
        let history = as_operations(&with_error(json!({"error": error}), found));
        assert_eq!(check(&history, "").code, Some(code), "{error}");
    }
}

/// Returns a history in which values cross between the two `parts` of the field `name`.
fn with_parts(name: &str, parts: &[Value; 2]) -> Vec<Step> {
    let steps = [(true, 7, 0), (false, 7, 0), (true, 8, 1), (false, 8, 0), (false, 8, 1)];
    steps
        .map(|(is_write, value, part)| (is_write, value, json!({name: parts[part]})))
        .into()
}

#[test]
fn a_field_may_be_a_part_of_the_key_whatever_its_name() {
    for (name, parts) in [
        ("role", [json!(1), json!(2)]),
        ("member", [json!("member-a"), json!("member-b")]),
        ("instance", [json!("red"), json!("blue")]),
    ] {
        assert_refused_with_both(&as_operations(&with_parts(name, &parts)), "register", "=key");
    }
    let steps = with_parts("zone", &[json!("east"), json!("west")]);
    assert_refused_with_both(&as_edn(&steps), "register", "zone");
    assert_refused_with_both(&as_porcupine(&steps), "kv", "zone=key");
}

#[test]
fn replicas_are_not_taken_for_parts_of_the_key() {
    let hosts = with_parts("member", &[json!("n1"), json!("n2")]);
    check(&as_operations(&hosts), "").assert_ends(0, &["linearizable"]);
    // Here values cross as often as chance has it.
    let zone = |step: u64| ["east", "west", "north"][(step * step / 3 % 3) as usize];
    let steps: Vec<Step> = (0..60)
        .map(|step| (step % 2 == 0, 1 + step / 2, json!({"zone": zone(step)})))
        .collect();
    check(&as_operations(&steps), "").assert_ends(0, &["linearizable"]);
}

#[test]
fn an_ignored_operation_may_be_a_note() {
    let edn = "{:process 1 :type :info :f :mark}
        {:process 1 :type :invoke :f :mark}
        {:process 1 :type :invoke :f :write :value 4}
        {:process 1 :type :info :f :mark :value [:any :thing]}
        {:process 1 :type :ok :f :write :value 4}
        {:type :info :f :mark}
        {:process 2 :type :invoke :f :read :value nil}
        {:process 2 :type :ok :f :read :value 4}";
    let text =
        "1\t:info\t:mark\tnil\n1\t:invoke\t:write\t4\n1\t:ok\t:write\t4\n2\t:invoke\t:read\tnil\n2\t:ok\t:read\t4\n";
    let csv = "process,type,f,value\n1,info,mark,\n1,invoke,write,4\n1,ok,write,4\n2,invoke,read,\n2,ok,read,4\n";
    let operations = as_operations(&[(true, 4, json!({})), (false, 4, json!({}))]);
    for history in [edn, text, csv, &format!("{{\"op\":\"mark\"}}\n{operations}")] {
        for options in ["--ignore-op mark", "--ignore-op mark --no-guess --model register"] {
            check(history, options).assert_ends(0, &["linearizable: 2 operations,"]);
        }
    }
}

#[test]
fn a_stale_read_hides_no_value_that_nobody_wrote() {
    let steps = |last| [(true, 1), (true, 2), (false, 2), (false, 1), (false, last)].map(|it| (it.0, it.1, json!({})));
    for options in ["--initial empty", "--initial empty --consistency sequential"] {
        let called = check(&as_operations(&steps(9)), options);
        called.assert_ends(100, &["found 9, which nobody wrote"]);
    }
    let document = check(&as_operations(&steps(9)), "--format json").json();
    assert!(document["unwritten_read"].as_str().unwrap().contains("found 9"));
    let stale = check(&as_operations(&steps(2)), "");
    assert!(stale.code == Some(100) && !stale.out.contains("unwritten"), "{stale:?}");
}

#[test]
fn the_help_on_ambiguities_is_wrapped_only_once() {
    let help = super::command()
        .args(["check", "--help"])
        .env("COLUMNS", "100")
        .output()
        .unwrap();
    let help = String::from_utf8(help.stdout).unwrap();
    let (_, prose) = help.split_once("\nThe format is detected").unwrap();
    let (prose, _) = prose.split_once("\n\nIn JSON Lines").unwrap();
    for paragraph in prose.split("\n\n") {
        let mut full_lines = paragraph.lines().rev().skip(1);
        assert!(full_lines.all(|line| line.len() > 70), "{paragraph}");
    }
}
