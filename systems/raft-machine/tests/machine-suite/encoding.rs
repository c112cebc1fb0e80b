//! A command, a query or a reply that its encoding changes fails the run, and one that only seems to change does not.

use crate::pool::{self, Command, Pool, Query, system};
use crate::terms::{Cache, IS_MENDED, Terms, terms};
use crate::{assert_says, fail, read_scenario, run_in};
use raft_machine::{Request, Simulation};
use squall::internal::capsule::Capsule;
use squall::internal::shrink::{Options, shrink};
use squall::run::RunOptions;
use std::sync::atomic::AtomicBool;

fn sending(name: &'static str, request: Request<Pool>) -> squall::Registered {
    Simulation::new(name, move |_, _| request.clone()).into()
}

fn offer(edit: fn(&mut Terms)) -> Request<Pool> {
    Request::Command(Command::Offer(terms(edit)))
}

#[test]
fn the_field_of_a_command_that_changes_is_named() {
    for (name, request, said) in [
        (
            "defaulted",
            offer(|terms| terms.seconds = 30),
            "`seconds` is 30 before encoding and 0 after",
        ),
        (
            "skipped",
            offer(|terms| terms.note = "a".into()),
            r#"`note` is "a" before encoding and "" after"#,
        ),
        (
            "rounded",
            offer(|terms| terms.price = 1.25),
            "`price` is 1.25 before encoding and 1.0 after",
        ),
        (
            "some-none",
            offer(|terms| terms.limit = Some(None)),
            "`limit` is Some(None) before encoding and None after",
        ),
        (
            "nested",
            offer(|outer| outer.sublets = vec![Terms::default(), terms(|inner| inner.seconds = 30)]),
            "`sublets[1].seconds` is 30",
        ),
        (
            "beside-nan",
            offer(|terms| (terms.price, terms.seconds) = (f64::NAN, 30)),
            "`seconds` is 30",
        ),
    ] {
        let failure = fail(sending(name, request), "encoding-complete/command");
        assert_says(&failure.message, &["the command Offer(", said]);
    }
}

#[test]
fn so_is_that_of_a_query_or_a_reply() {
    let query = Request::Query(Query::Quote(terms(|terms| terms.seconds = 30)));
    let failure = fail(sending("lossy-query", query), "encoding-complete/query");
    assert_says(&failure.message, &["the query Quote(", "`seconds` is 30"]);
    for (name, request) in [
        ("lossy-reply", Request::Command(Command::Extend(30))),
        ("lossy-answer", Request::Query(Query::TermsFor(30))),
    ] {
        let failure = fail(sending(name, request), "encoding-complete/reply");
        assert_says(&failure.message, &["the reply Terms(", "`seconds` is 30"]);
    }
}

#[test]
fn a_reply_that_does_not_decode_fails() {
    let failure = fail(
        sending("unreadable", Request::Query(Query::Code)),
        "encoding-complete/reply",
    );
    assert_says(&failure.message, &["no encoding that decodes", "unknown variant `new`"]);
}

#[test]
fn a_nan_a_cache_and_an_address_are_no_changes() {
    for (name, request) in [
        ("nan", offer(|terms| terms.price = f64::NAN)),
        ("cache", offer(|terms| terms.cache = Cache(7))),
        ("address", offer(|terms| terms.owner = Some(7.into()))),
    ] {
        assert_eq!(run_in(sending(name, request), "calm", 0).failure, None, "{name}");
    }
}

#[test]
fn the_capsule_of_a_rare_command_is_shrunk_and_fails_until_the_type_is_mended() {
    let simulation = Simulation::new("rare", |random, past| match random.below(100) {
        0 => offer(|terms| terms.seconds = 30),
        _ => pool::draw(random, past),
    });
    let scenario = read_scenario(simulation.into(), "calm");
    let capsule = Capsule::of_seed("calm", &scenario, 0, None).unwrap();
    assert!(capsule.size().operations > 10, "{:?}", capsule.size());
    let options = Options {
        jobs: 1,
        time: None,
        attempts: 100,
    };
    let shrunk = shrink(&capsule, &options, &AtomicBool::new(false), &mut ()).unwrap();
    let stored = Capsule::parse("calm", &shrunk.capsule.to_json()).unwrap();
    assert_eq!(stored.size().operations, 1);

    let replay = || {
        stored
            .run(RunOptions::default())
            .failure
            .map(|failure| failure.signature)
    };
    assert_eq!(replay().as_deref(), Some("encoding-complete/command"));
    IS_MENDED.set(true);
    assert_eq!(replay(), None);
}

#[test]
fn a_scenario_can_leave_the_check_out() {
    let info = system("unchecked", |_| offer(|terms| terms.seconds = 30)).info();
    let text = info.scenario("calm").unwrap().text;
    let text = text.replace("[expect]", "[expect]\nproperties = [\"linearizable\", \"recovers\"]");
    let scenario = squall::scenario::parse("calm", &text, &[], &info.known).unwrap();
    assert_eq!(squall::run::run(&scenario, 0, RunOptions::default()).failure, None);
}
