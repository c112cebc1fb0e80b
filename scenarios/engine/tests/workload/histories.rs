//! The library call on a recorded history, and its file.

use crate::server::{Flaw, describe, describe_shop, draw, run};
use crate::shop::{Command, Outcome, Shop};
use checker::internal::history::jsonl;
use squall_engine::workload::{Call, Commands, Verdict, read_calls};
use std::error::Error;

/// Checks a history in JSON Lines.
fn check_file(file: &[u8]) -> Result<Verdict, Box<dyn Error>> {
    let calls = read_calls(file)?;
    Ok(describe_shop().check(&calls))
}

const SOLD_TWICE: &str = r#"
{"client":0,"called":10,"command":{"Restock":{"amount":1}},"returned":20,"reply":{"Stock":1}}
{"client":1,"called":30,"command":{"Place":{"order":1,"amount":1}},"returned":40,"reply":{"Placed":{"order":1}}}
{"client":2,"called":50,"command":{"Place":{"order":2,"amount":1}},"returned":60,"reply":{"Placed":{"order":2}}}
"#;

#[test]
fn a_violation_says_what_apply_replies() {
    let expected = r#"not linearizable: client 2 sent `Place {"amount":1,"order":2}` and got `{"Placed":{"order":2}}`"#;
    let verdict = check_file(SOLD_TWICE.as_bytes()).unwrap().to_string();
    assert!(verdict.starts_with(expected), "{verdict}");
    assert!(verdict.contains("`apply` replies `\"OutOfStock\"`"), "{verdict}");
    println!("{verdict}");
}

#[test]
fn a_violation_with_long_replies_says_where_they_differ() {
    let all: Vec<u32> = (0..5_000).collect();
    let mut seen = all.clone();
    seen.remove(2_500);
    let list = Commands::new(|| (), move |(), _: String| all.clone());
    let verdict = list
        .check(&[Call::new(0, 1, "x".repeat(200_000)).answered(2, seen)])
        .to_string();
    assert!(verdict.len() < 1_000, "{verdict}");
    assert!(
        verdict.ends_with("`[2500]` is absent for the client, and 2500 for `apply`"),
        "{verdict}"
    );
}

#[test]
fn a_command_of_unknown_outcome_may_have_happened() {
    let unknown = r#"{"client":3,"called":45,"command":{"Cancel":{"order":1}}}"#;
    let verdict = check_file(format!("{SOLD_TWICE}{unknown}").as_bytes()).unwrap();
    assert_eq!(verdict, Verdict::Linearizable);
}

#[test]
fn a_bad_line_is_named() {
    for (line, words) in [
        (r#"{"client":0,"called":9,"command":"Fly"}"#, "unknown variant `Fly`"),
        (
            r#"{"client":0,"called":9,"command":"Count","return":9}"#,
            "unknown field `return`",
        ),
        (
            r#"{"client":0,"called":9,"command":"Count","returned":9}"#,
            "only one of",
        ),
        (
            r#"{"client":0,"called":9,"command":"Count","returned":8,"reply":"OutOfStock"}"#,
            "is before",
        ),
        (r#"{"client":0,"cal"#, "EOF"),
    ] {
        let error = check_file(format!("{SOLD_TWICE}{line}").as_bytes())
            .unwrap_err()
            .to_string();
        assert!(error.starts_with("line 5 ") && error.contains(words), "{error}");
    }
}

#[test]
fn null_is_a_reply() {
    let call = Call::new(0, 1, u128::MAX).answered(2, None::<u8>);
    let line = serde_json::to_vec(&call).unwrap();
    assert_eq!(read_calls(&line[..]).unwrap(), [call]);
}

#[test]
fn a_history_that_proves_nothing_has_no_verdict() {
    let restock = Call::new(0, 5, Command::Restock { amount: 1 });
    let backwards = restock.clone().answered(4, Outcome::Stock(1));
    for calls in [vec![], vec![restock.clone()], vec![backwards]] {
        assert!(matches!(describe_shop().check(&calls), Verdict::Unknown(_)));
    }
    let all_reads = Commands::new(Shop::default, Shop::apply).reads(|_| true);
    let count = Call::new(0, 7, Command::Count).answered(8, Outcome::Stock(1));
    let verdict = all_reads
        .check(&[restock.answered(6, Outcome::Stock(1)), count])
        .to_string();
    assert!(
        verdict.contains("says that `Restock {\"amount\":1}` only reads"),
        "{verdict}"
    );
}

#[test]
fn equal_states_are_searched_once_although_they_have_no_hash() {
    // These have 12! orders, but only 4,096 states.
    let add = |sum: &mut u64, amount: u64| {
        *sum += amount;
        if amount == 0 { *sum } else { 0 }
    };
    let mut calls: Vec<_> = (0..12)
        .map(|client| Call::new(client, 0, 1 << client).answered(9, 0))
        .collect();
    calls.push(Call::new(0, 10, 0).answered(11, 5_000));
    let verdict = Commands::new(|| 0, add).check(&calls);
    assert!(matches!(verdict, Verdict::NotLinearizable(_)), "{verdict}");
}

#[test]
fn the_history_of_a_run_gets_the_verdict_of_that_run() {
    let write = |flaw| {
        let report = run(&describe(flaw, describe_shop().draw(draw), &[]), 1);
        let mut file = Vec::new();
        jsonl::write(&report.history, &mut file).unwrap();
        String::from_utf8(file).unwrap()
    };
    let with_unknown = write(Flaw::NeverAnswersCancel);
    assert!(with_unknown.contains("\"return\":null"));
    assert_eq!(check_file(with_unknown.as_bytes()).unwrap(), Verdict::Linearizable);
    let wrong = write(Flaw::KeepsCancelled);
    assert!(matches!(check_file(wrong.as_bytes()), Ok(Verdict::NotLinearizable(_))));
    let error = check_file(wrong.replace("Cancel", "Revoke").as_bytes()).unwrap_err();
    assert!(error.to_string().contains("unknown variant `Revoke`"), "{error}");
}

#[test]
fn a_search_that_gives_up_advises_only_what_is_not_set() {
    // Each order of these leads to another state, and the read fits none.
    let push = |list: &mut Vec<u32>, item: u32| {
        list.extend((item > 0).then_some(item));
        item == 0
    };
    let mut calls: Vec<_> = (1..=12)
        .map(|client| Call::new(client, 0, client).answered(9, false))
        .collect();
    calls.push(Call::new(0, 10, 0).answered(11, false));
    let verdict = Commands::new(Vec::new, push)
        .reads(|item| *item == 0)
        .check(&calls)
        .to_string();
    assert!(
        verdict.starts_with("no verdict: the history may be right or wrong"),
        "{verdict}"
    );
    assert!(
        verdict.contains("Commands::key") && !verdict.contains("Commands::reads"),
        "{verdict}"
    );
}
