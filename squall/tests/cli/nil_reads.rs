//! Tests that no verdict rests unasked on what a read of nil means in Jepsen's events, whatever their syntax.

use super::ambiguities::assert_refused_with_both;
use super::names::check;

const DOUBT: &str = "passes if the reads of null match any value, as in Knossos, but fails if";

/// A function, and the values of its invocation and its completion.
type Call = [&'static str; 3];

const WRITE: Call = ["write", "1", "1"];
const READ: Call = ["read", "nil", "1"];
const READ_NIL: Call = ["read", "nil", "nil"];

/// The ways in which Jepsen and its tests write an event. `#` stands for the number of the event.
const SPELLINGS: [&str; 8] = [
    "{:process 0, :type :TYPE, :f :F, :value VALUE}",
    "{:process 0, :type :TYPE, :f :F, :value VALUE, :key \"x\"}",
    "{:process 0, :type :TYPE, :f :F, :value VALUE, :index #, :time 170000000000000000#}",
    "0\t:TYPE\t:F\tVALUE",
    "2024-03-01 09:00:00,00#{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:TYPE\t:F\tVALUE",
    "INFO  jepsen.util - 0\t:TYPE\t:F\tVALUE",
    r#"{"process":0,"type":"KIND","f":"NAME","value":JSON}"#,
    r#"{"process":0,"type":"KIND","f":"NAME","value":JSON,"key":"x"}"#,
];

/// Writes `calls`, which follow one another, as events.
fn spell(spelling: &str, calls: &[Call]) -> String {
    let events = calls
        .iter()
        .flat_map(|&[f, asked, answered]| [("invoke", f, asked), ("ok", f, answered)]);
    let mut text = String::new();
    for (number, (kind, f, value)) in events.enumerate() {
        text += &spelling
            .replace('#', &number.to_string())
            .replace(":TYPE", &format!(":{kind}"))
            .replace(":F", &format!(":{f}"))
            .replace("KIND", kind)
            .replace("NAME", f)
            .replace("JSON", &value.replace("nil", "null"))
            .replace("VALUE", value);
        text.push('\n');
    }
    text
}

#[test]
fn a_verdict_that_rests_on_a_read_of_nil_is_refused() {
    for spelling in SPELLINGS {
        assert_refused_with_both(&spell(spelling, &[WRITE, READ, READ_NIL]), "register", "-nil-reads");
    }
}

#[test]
fn other_models_and_levels_are_refused_too() {
    let register = [WRITE, READ, READ_NIL];
    let counter = [["add", "1", "1"], READ, READ_NIL];
    let independent = [
        ["write", "[7 1]", "[7 1]"],
        ["read", "[7 nil]", "[7 1]"],
        ["read", "[7 nil]", "[7 nil]"],
    ];
    for (calls, options) in [
        ([READ_NIL, WRITE, READ], "--model cas-register --initial 0"),
        (register, "--consistency sequential"),
        (register, "--consistency stale:0"),
        (counter, ""),
        (independent, ""),
    ] {
        check(&spell(SPELLINGS[0], &calls), options).assert_ends(3, &[DOUBT]);
    }
}

#[test]
fn nothing_is_refused_if_the_verdict_does_not_depend_on_it_or_the_user_has_chosen() {
    let stale = [WRITE, ["write", "2", "2"], READ_NIL, READ];
    for (calls, options, code) in [
        (&[READ_NIL, WRITE, READ][..], "", 0),
        (&stale, "", 100),
        (&[WRITE, READ, READ_NIL], "--drop-nil-reads", 0),
        (&[WRITE, READ, READ_NIL], "--keep-nil-reads", 100),
    ] {
        for spelling in [SPELLINGS[0], SPELLINGS[5], SPELLINGS[7]] {
            let called = check(&spell(spelling, calls), options);
            assert_eq!((called.code, &*called.err), (Some(code), ""), "{called:?}");
        }
    }
}
