//! Clients send the user's commands, and a run is judged by the user's `apply`.

use crate::server::{Flaw, describe, describe_shop, draw, register, run};
use crate::shop::{Command, Outcome, Shop};
use serde_json::{Value, json};
use squall_engine::internal::account::find_omissions;
use squall_engine::internal::tally::Tally;
use squall_engine::run::{RunOptions, RunReport, guarded};
use squall_engine::scenario;
use squall_engine::verdict::{Failure, FailureKind};
use squall_engine::workload::{Commands, Workload};

fn list(report: &RunReport, kind: &str, field: &str) -> Vec<Value> {
    let events = report.trace.iter().filter(|event| event.kind == kind);
    events.filter_map(|event| event.fields.get(field).cloned()).collect()
}

#[track_caller]
fn pass(flaw: Flaw, workload: Workload) -> RunReport {
    let report = run(&describe(flaw, workload, &[]), 1);
    assert_eq!(report.failure, None);
    report
}

#[track_caller]
fn fail(flaw: Flaw, workload: Workload) -> Failure {
    run(&describe(flaw, workload, &[]), 1).failure.expect("the run fails")
}

#[test]
fn a_correct_shop_passes_with_its_refusals_and_the_trace_has_its_words() {
    let report = pass(Flaw::None, describe_shop().draw(draw));
    let commands = list(&report, "invoke", "operation");
    assert!(commands.contains(&json!({ "op": "Count" })));
    assert!(commands.contains(&json!({ "op": "Restock", "value": { "amount": 2 } })));
    // Only an earlier reply makes a client draw this.
    assert!(commands.iter().any(|command| command["op"] == "Cancel"));
    assert!(list(&report, "return", "reply").contains(&json!({ "own-reply": "OutOfStock" })));
    assert_eq!(list(&report, "history", "verdict"), ["linearizable"]);
}

#[test]
fn a_wrong_reply_is_explained_in_the_terms_of_the_user() {
    let failure = fail(Flaw::KeepsCancelled, describe_shop().draw(draw));
    assert_eq!(failure.signature, "linearizable/commands");
    for words in ["Cancel {\"order\":", "`apply` replies `", "  c0  "] {
        assert!(failure.details.contains(words), "{words}: {}", failure.details);
    }
    assert!(!failure.operations.is_empty());

    let unchecked = [("expect.properties", "[\"recovers\"]")];
    let scenario = describe(Flaw::KeepsCancelled, describe_shop().draw(draw), &unchecked);
    assert_eq!(run(&scenario, 1).failure, None);
}

#[test]
fn the_last_commands_show_what_was_lost() {
    let restock = |_: &mut _, _: &_| Command::Restock { amount: 1 };
    let without_reads = || Commands::new(Shop::default, Shop::apply);
    for (workload, last) in [
        (describe_shop().draw(draw), "`Count`"),
        (without_reads().draw(restock), "`Restock"),
        (
            without_reads().final_reads(|_| vec![Command::Count]).draw(restock),
            "`Count`",
        ),
    ] {
        let failure = fail(Flaw::ForgetsInTheEnd, workload);
        assert!(failure.details.contains(&format!("sent {last}")), "{}", failure.details);
    }
}

#[test]
fn a_system_that_only_reads_after_the_faults_has_not_recovered() {
    let failure = fail(Flaw::ReadsInTheEnd, describe_shop().draw(draw));
    assert_eq!(
        (failure.kind, failure.property.as_str()),
        (FailureKind::Liveness, "recovers")
    );
}

#[test]
fn a_command_is_sent_once_unless_the_workload_asks_for_retries() {
    let unserved = fail(Flaw::AnswersOnlyRetries, describe_shop().draw(draw));
    assert_eq!(unserved.property, "recovers");
    assert!(unserved.message.contains("command `Count`"), "{}", unserved.message);

    pass(Flaw::AnswersOnlyRetries, describe_shop().retries().draw(draw));
    let twice = fail(Flaw::NoSessions, describe_shop().retries().draw(draw));
    assert_eq!(twice.signature, "linearizable/commands");
}

#[test]
fn a_command_that_no_node_executed_is_left_out_or_tried_again() {
    let count_refusals = |workload| {
        let replies = list(&pass(Flaw::RefusesHalf, workload), "return", "reply");
        replies.iter().filter(|reply| *reply == "refused").count()
    };
    assert!(count_refusals(describe_shop().draw(draw)) > 0);
    assert_eq!(count_refusals(describe_shop().retries().draw(draw)), 0);
}

#[test]
fn a_panic_in_apply_is_the_panic_of_the_user() {
    let apply = |shop: &mut Shop, command| {
        assert!(command != Command::Count, "nobody counts");
        shop.apply(command)
    };
    let failure = fail(Flaw::None, Commands::new(Shop::default, apply).draw(draw));
    assert_eq!(failure.kind, FailureKind::Panic);
    assert!(failure.signature.contains("workload/runs.rs:"), "{failure:?}");
    assert!(failure.details.contains("panicked at `Count`"), "{failure:?}");
}

#[test]
fn a_reply_of_another_type_is_named() {
    let failure = fail(
        Flaw::None,
        Commands::new(|| (), |(), _| true).draw(|_, _| Command::Count),
    );
    assert!(failure.message.contains("is no `bool`"), "{failure:?}");
}

#[test]
fn a_command_that_does_not_survive_serde_gives_no_verdict() {
    #[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
    struct Lossy {
        #[serde(skip_serializing)]
        _amount: u8,
    }
    let commands = Commands::new(|| (), |(), _| Outcome::OutOfStock);
    let failure = fail(Flaw::None, commands.draw(|_, _| Lossy { _amount: 1 }));
    assert_eq!(failure.kind, FailureKind::Inconclusive);
    assert!(failure.message.contains("missing field `_amount`"), "{failure:?}");
}

#[test]
fn a_kind_that_never_got_an_answer_is_an_omission() {
    let list_omissions = |flaw| {
        let scenario = describe(flaw, describe_shop().draw(draw), &[]);
        let mut tally = Tally::default();
        for seed in 0..12 {
            tally.merge(&Tally::of(&guarded(&scenario, seed, RunOptions::default())));
        }
        let omissions = find_omissions(&[scenario], &[tally]).into_iter();
        omissions.map(|omission| omission.failure.signature).collect::<Vec<_>>()
    };
    assert_eq!(list_omissions(Flaw::NeverAnswersCancel), ["not-exercised/Cancel"]);
    assert!(list_omissions(Flaw::None).is_empty());
}

#[test]
fn a_kind_without_answers_among_the_last_commands_is_inconclusive_too() {
    // Without reads, a client ends with its latest command of each kind.
    let failure = fail(
        Flaw::NeverAnswersCancel,
        Commands::new(Shop::default, Shop::apply).draw(draw),
    );
    assert_eq!(failure.kind, FailureKind::Inconclusive, "{failure:?}");
    assert!(failure.message.starts_with("no `Cancel` got a reply"), "{failure:?}");

    let cancel = |_: &_| vec![Command::Count, Command::Cancel { order: 1 }];
    let failure = fail(
        Flaw::NeverAnswersCancel,
        describe_shop().retries().final_reads(cancel).draw(draw),
    );
    assert_eq!(failure.signature, "recovers/unanswered");
}

#[test]
fn a_scenario_may_name_any_model() {
    for set in [
        ("workload.model", "bank"),
        ("workload.chained", "true"),
        ("workload.aimed", "20ms"),
    ] {
        let scenario = describe(Flaw::None, describe_shop().draw(draw), &[set]);
        assert_eq!(run(&scenario, 1).failure, None, "{set:?}");
    }
}

#[test]
fn a_correct_shop_passes_every_generic_scenario() {
    for commands in [describe_shop(), describe_shop().retries()] {
        let system = register(Flaw::None, commands.draw(draw));
        assert!(system.scenarios.len() > 5);
        for builtin in &system.scenarios {
            let set = [("workload.operations".to_owned(), "15".to_owned())];
            let scenario = scenario::parse(builtin.name, builtin.text, &set, &system.known).unwrap();
            let report = guarded(&scenario, 0, RunOptions::default());
            assert_eq!(report.failure, None, "{}", builtin.name);
        }
    }
}

/// The checker's own search runs out of its budget here.
#[test]
fn a_long_run_with_many_commands_of_unknown_outcome_is_decided() {
    let system = register(Flaw::None, describe_shop().draw(draw));
    let builtin = system.scenario("clients-apart").unwrap();
    let scenario = scenario::parse(builtin.name, builtin.text, &[], &system.known).unwrap();
    let report = guarded(&scenario, 0, RunOptions::default());
    assert_eq!(report.failure, None);
    let (unknown, _) = report.history.outcomes();
    assert!(unknown > 40, "{unknown}");
}

/// The server reports no order, and the model has no key. In this seed, many requests are late or sent again.
#[test]
fn a_swarm_with_many_clients_is_decided() {
    for commands in [describe_shop(), describe_shop().retries()] {
        let system = register(Flaw::None, commands.draw(draw));
        let builtin = system.scenario("swarm").unwrap();
        let set = [("workload.clients".to_owned(), "24".to_owned())];
        let scenario = scenario::parse(builtin.name, builtin.text, &set, &system.known).unwrap();
        assert_eq!(guarded(&scenario, 10, RunOptions::default()).failure, None);
    }
}

#[cfg(feature = "proptest")]
mod strategies {
    use super::*;
    use proptest::prelude::*;

    fn draw_from_strategy() -> Workload {
        describe_shop().strategy(|past| {
            let order = past.unique();
            prop_oneof![
                Just(Command::Count),
                (1..4_u64).prop_map(|amount| Command::Restock { amount }),
                (1..4_u64).prop_map(move |amount| Command::Place { order, amount }),
            ]
        })
    }

    #[test]
    fn the_seed_decides_what_a_strategy_draws() {
        let scenario = describe(Flaw::None, draw_from_strategy(), &[("workload.clients", "1")]);
        let list_commands = |seed| list(&run(&scenario, seed), "invoke", "operation");
        assert_eq!(list_commands(1), list_commands(1));
        assert_ne!(list_commands(1), list_commands(2));
        assert_eq!(run(&scenario, 1).failure, None);
    }
}
