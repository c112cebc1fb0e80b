//! Small files with a second meaning, each beside a similar file that has none.

use checker::history::{History, ReadOptions};
use checker_readings::readings::{self, Context, Outcome, Weighed};
use checker_readings::{mapping, names};

use super::is_linearizable;

/// Returns a table of `rows`, which two clients perform in turn. Each is `op,value,output,extra`.
fn table(rows: &str) -> String {
    let mut text = "client,key,call,return,op,value,output,extra\n".to_owned();
    for (index, row) in rows.split(' ').enumerate() {
        text += &format!("{},k,{},{},{row}\n", index % 2, 10 * index, 10 * index + 5);
    }
    text
}

fn decide(history: &History) -> Option<Outcome> {
    let mut models = [
        "kv",
        "register",
        "cas-register",
        "counter",
        "set",
        "queue",
        "priority-queue",
        "lock",
        "mutex",
    ]
    .into_iter();
    let passes = models.find_map(|model| is_linearizable(history, model).ok())?;
    Some(if passes { Outcome::Passes } else { Outcome::Fails })
}

/// Reads `text` with the options that the detection adds.
pub(super) fn read_guessing(text: &str, mut options: ReadOptions) -> Result<History, checker::history::HistoryError> {
    let mut files = mapping::Files::new(1, Box::new(|_| Ok(Box::new(text.as_bytes()))));
    names::propose(&mut files, &mut options)?;
    Ok(mapping::import(&mut files, &options)?.0)
}

fn judge(text: &str, assumed: Option<(&str, &str)>) -> Result<Outcome, String> {
    let mut history = read_guessing(text, ReadOptions::default()).map_err(|error| error.to_string())?;
    let mut context = Context::default();
    context
        .assumed
        .extend(assumed.map(|(subject, meaning)| (subject.to_owned(), meaning.to_owned())));
    readings::settle(&mut history, &mut context);
    let outcome = decide(&history).expect("a model fits");
    match readings::weigh(&history, &mut context, outcome, &|other, _| decide(other)) {
        Weighed::Stands(_) => Ok(outcome),
        Weighed::Depends(doubt) => Err(doubt.what),
        Weighed::Replaced(other, _) => Ok(decide(&other).expect("a model fits")),
        other => panic!("{other:?}"),
    }
}

/// Asserts that the refusal of `rows` offers `assumption`, and that this gives `outcome`.
#[track_caller]
fn assert_offers(rows: &str, assumption: &str, outcome: Outcome) {
    let refusal = judge(&table(rows), None).unwrap_err();
    assert!(refusal.contains(&format!("`--assume {assumption}`")), "{refusal}");
    assert_eq!(judge(&table(rows), assumption.split_once('=')), Ok(outcome));
}

#[track_caller]
fn assert_stands(rows: &str, outcome: Outcome) {
    assert_eq!(judge(&table(rows), None), Ok(outcome));
}

#[test]
fn most_writes_may_have_a_condition_or_a_lifetime() {
    let text = table("set,a,,vacant set,b,,vacant get,,a, set,c,,");
    assert!(judge(&text, None).unwrap_err().contains("`--unknown-if extra=vacant`"));
    assert_eq!(judge(&text, Some(("extra", "mostly-unknown"))), Ok(Outcome::Passes));
    assert_offers(
        "set,a,,brief get,,a, get,,, set,b,,brief set,c,,",
        "extra=mostly-altered",
        Outcome::Passes,
    );
    assert_stands("set,a,, set,b,, get,,a, set,c,,vacant", Outcome::Fails);
}

#[test]
fn a_constant_flag_may_be_the_answer() {
    assert_offers(
        "set,a,, delete,,,true delete,,,true get,,,",
        "extra=answer",
        Outcome::Fails,
    );
    assert_offers(
        "add,a,,true add,a,,true contains,a,true,",
        "extra=answer",
        Outcome::Fails,
    );
    assert_stands("add,a,,false add,a,,true contains,a,true,", Outcome::Passes);
    assert_stands("set,a,,true delete,,,true delete,,,true get,,,true", Outcome::Passes);
    assert_stands("set,a,, delete,,,false delete,,,false get,,,", Outcome::Passes);
}

#[test]
fn put_and_get_may_be_those_of_a_queue() {
    assert_offers("put,a,, put,b,, get,,a, get,,b,", "gets=oldest", Outcome::Passes);
    assert_stands("set,a,, set,b,, get,,a, get,,b,", Outcome::Fails);
    assert_stands("put,a,, put,b,, get,,a,", Outcome::Fails);
}

#[test]
fn a_part_of_the_key_may_follow_the_client_by_accident() {
    assert_offers("set,a,,east set,b,,west get,,a,east", "extra=key", Outcome::Passes);
    assert_stands("set,a,,n1 set,b,,n2 get,,a,n1", Outcome::Fails);
}

#[test]
fn a_fraction_with_a_unit_is_no_part_of_the_key() {
    assert_stands("set,a,,1.5ms set,b,,2.5ms get,,b,2.5ms get,,a,1.5ms", Outcome::Fails);
}

#[test]
fn a_fetch_beside_a_store_is_a_read() {
    assert_stands("store,a,, fetch,,a,", Outcome::Passes);
}

#[test]
fn a_lifetime_may_be_constant_and_excuses_only_what_vanishes() {
    assert_offers("set,aa,,1 get,,aa, get,,, set,bb,,1", "extra=altered", Outcome::Passes);
    assert_offers("set,a,,5s set,b,,5s get,,,", "extra=altered", Outcome::Passes);
    assert_stands("set,a,,30 set,b,,30 get,,, get,,b,", Outcome::Fails);
}

#[test]
fn a_value_may_switch_an_operation_to_a_related_one() {
    for rows in [
        "enqueue,a,, enqueue,b,, dequeue,,a,true dequeue,,a,true",
        "add,2,,out add,5,,up get,,3,",
        "set,a,,true set,b,,true get,,a, get,,a,",
        "set,a,, set,b,, get,,a,one get,,b,all get,,a,one",
        "acquire,,true,S acquire,,true,S release,,true, release,,true,",
    ] {
        assert_offers(rows, "extra=switch", Outcome::Passes);
    }
    assert_stands(
        "enqueue,a,, enqueue,b,, dequeue,,b,true dequeue,,a,true",
        Outcome::Fails,
    );
}

#[test]
fn a_field_may_have_an_exact_meaning() {
    assert_offers("add,1,,1 add,1,,2 add,1,,2 get,,3,", "extra=total", Outcome::Fails);
    assert_stands("add,1,,1 add,1,,2 add,1,,3 get,,3,", Outcome::Passes);
    assert_offers(
        "add,1,,a1 add,2,,b2 add,2,,b2 get,,3,c3",
        "extra=request",
        Outcome::Passes,
    );
    assert_offers(
        "set,a,,50 set,b,,40 get,,a, set,c,,70",
        "extra=version",
        Outcome::Passes,
    );
    assert_offers("set,a,, get,,a,z delete,,, get,,z,z", "extra=default", Outcome::Passes);
}

#[test]
fn a_machine_is_known_by_its_values_and_a_database_by_its_name() {
    assert_stands("set,a,,n1 get,,a,n2 set,b,,n2 get,,b,n1", Outcome::Passes);
    assert_offers("set,a,,t1 get,,a,t2 set,b,,t2 get,,b,t1", "extra=key", Outcome::Fails);
    let refusal = judge(&table("set,a,,0 get,,,1").replace("extra", "db"), None).unwrap_err();
    assert!(refusal.contains("--assume db=key"), "{refusal}");
}

#[test]
fn a_lock_may_know_its_holder() {
    assert_stands("acquire,,true, release,,false, release,,true,", Outcome::Passes);
    assert_offers("acquire,,true, release,,true,", "releases=owned", Outcome::Fails);
    assert_stands("acquire,,true,1 acquire,,true,2", Outcome::Fails);
}

#[test]
fn a_caller_without_readings_is_told_of_a_field_that_was_not_read() {
    let history = History::read(table("set,a,,0 set,b,,7 set,c,,0 get,,c,0").as_bytes()).unwrap();
    let notes = &history.import().notes;
    assert!(notes.iter().any(|note| note.text == "`extra`; not read"), "{notes:?}");
}

#[test]
fn a_number_may_promise_more_than_the_model_checks() {
    for (name, rows, meaning) in [
        ("ttl", "set,a,,7 get,,a, get,,a,", "deadline"),
        ("priority", "enqueue,a,,9 enqueue,b,,2 dequeue,,a,", "least-first"),
        (
            "token",
            "acquire,,true,5 acquire,,false, release,,true,5 acquire,,true,5",
            "token",
        ),
    ] {
        let refusal = judge(&table(rows).replace("extra", name), None).unwrap_err();
        assert!(refusal.contains(&format!("--assume {name}={meaning}")), "{refusal}");
    }
}

#[test]
fn a_pass_does_not_rest_on_a_guarded_write_that_replaced_a_value() {
    assert_offers("set,a,,replace set,b,,append get,,b,", "extra=guarded", Outcome::Fails);
    assert_stands("set,a,,if_absent get,,a, set,b,,always get,,b,", Outcome::Passes);
}

/// Eight writes that are each read at once, with a `@` for the extra field of every other write.
fn list_rounds() -> String {
    let rounds = (0..8).map(|n| format!("set,v{n},,{} get,,v{n},", if n % 2 == 1 { "@" } else { "" }));
    rounds.collect::<Vec<_>>().join(" ")
}

#[test]
fn an_option_of_unknown_meaning_leaves_only_an_earlier_failure() {
    let rows = list_rounds().replace('@', "greatest");
    assert!(judge(&table(&rows), None).unwrap_err().contains("cannot be judged"));
    assert_stands(&format!("set,a,, set,b,, get,,a, {rows}"), Outcome::Fails);
    assert_offers(
        &format!("{rows} set,a,, set,b,, get,,a,"),
        "extra=option",
        Outcome::Passes,
    );
    // What every write has is no option.
    assert_stands(&rows.replace(",, ", ",,greatest "), Outcome::Passes);
}

#[test]
fn a_field_that_values_cross_freely_is_a_part_of_the_key_only_if_the_user_says_so() {
    let names = ["red", "red", "red", "blue", "blue", "red", "blue"];
    let rounds = (0..12).map(|n| format!("set,v{n},,{} get,,v{n},{}", names[2 * n % 7], names[(2 * n + 1) % 7]));
    let rows = rounds.collect::<Vec<_>>().join(" ");
    assert_stands(&rows, Outcome::Passes);
    assert_eq!(judge(&table(&rows), Some(("extra", "key"))), Ok(Outcome::Fails));
    assert_eq!(
        judge(&table(&rows).replace("extra", "server"), None),
        Ok(Outcome::Passes)
    );
}

#[test]
fn an_error_is_read_from_all_of_its_fields() {
    let text = |error: &str| {
        format!(
            r#"{{"client":0,"op":"write","value":1,"call":1,"return":2}}
               {{"client":0,"op":"write","value":2,"call":3,"return":4,{error}}}
               {{"client":1,"op":"read","output":2,"call":5,"return":6}}"#
        )
    };
    for (error, outcome) in [
        (r#""status":"rejected""#, Outcome::Fails),
        (r#""status":"failed","why":"ETIMEDOUT""#, Outcome::Passes),
        (r#""error":{"code":"ETIMEDOUT"}"#, Outcome::Passes),
        (r#""error":{"code":"ECONNREFUSED"}"#, Outcome::Fails),
        (r#""dry_run":true"#, Outcome::Fails),
    ] {
        assert_eq!(judge(&text(error), None), Ok(outcome), "{error}");
    }
    let refusal = judge(&text(r#""status":"rejected","why":"ETIMEDOUT""#), None).unwrap_err();
    assert!(refusal.contains("`--assume effects=none`"), "{refusal}");
}

#[test]
fn a_request_that_never_arrived_was_not_answered_no() {
    let text = "client,op,value,from,to,ok,error,call,return\n0,write,1,,,,,1,2\n0,cas,,1,2,false,@,3,4\n";
    assert_eq!(
        judge(&text.replace('@', "connection refused"), None),
        Ok(Outcome::Passes)
    );
    assert_eq!(judge(&text.replace('@', "rejected"), None), Ok(Outcome::Fails));
}

#[test]
fn a_write_that_is_named_as_conditional_needs_no_option() {
    for (rows, outcome) in [
        ("set,a,true,true set,b,false,true get,,a,", Outcome::Passes),
        (
            "set,a,true,true set,b,false,true set,c,true,true get,,c,",
            Outcome::Fails,
        ),
    ] {
        assert_eq!(judge(&table(rows).replace("extra", "nx"), None), Ok(outcome));
    }
}

#[test]
fn the_value_that_a_delete_or_a_refused_swap_found_is_checked() {
    assert_offers("set,a,, set,b,, delete,,,a get,,,", "extra=found", Outcome::Fails);
    assert_stands("set,a,, set,b,, delete,,,b get,,,", Outcome::Passes);
    let text =
        "client,op,value,from,to,ok,extra,call,return\n0,write,5,,,,,1,2\n0,write,6,,,,,3,4\n0,cas,,7,8,false,@,5,6\n";
    assert!(
        judge(&text.replace('@', "5"), None)
            .unwrap_err()
            .contains("extra=found")
    );
    assert_eq!(judge(&text.replace('@', "6"), None), Ok(Outcome::Passes));
}

#[test]
fn an_error_of_a_read_is_no_miss_unless_it_is_about_the_key() {
    for (rows, outcome) in [
        ("set,a,, get,,a, get,,,key_is_missing_here", Outcome::Fails),
        ("set,a,, get,,a, get,,,Empty_reply_from_server", Outcome::Passes),
        ("set,a,, set,b,,KEY_BUSY get,,a, get,,,KEY_BUSY", Outcome::Passes),
    ] {
        assert_eq!(
            judge(&table(rows).replace("extra", "error"), None),
            Ok(outcome),
            "{rows}"
        );
    }
}

#[test]
fn ok_on_the_reads_of_a_set_may_only_say_that_there_was_no_error() {
    let text = table("add,1,,true add,1,,true read,,[1],true").replace("extra", "ok");
    assert!(judge(&text, None).unwrap_err().contains("acknowledgements=plain"));
}

#[test]
fn a_switch_that_says_what_it_does_has_no_other_meaning() {
    assert_stands("add,5,,credit add,2,,debit add,1,,credit get,,4,", Outcome::Passes);
    assert_stands("add,5,,credit add,2,,debit add,1,,credit get,,6,", Outcome::Fails);
}
