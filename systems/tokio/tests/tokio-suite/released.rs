//! The `Sim` test and the capsules of earlier releases. They never change: a test that fails here needs a migration.

// Neither a formatter nor a new lint may change a frozen file.
#[rustfmt::skip]
#[allow(warnings, reason = "the file is frozen")]
#[path = "../../../../squall/tests/released/ea309e0/tokio/tickets.rs"]
mod tickets;

use crate::http::Registers;
use crate::lab::{assert_has, try_sim};
use serde_json::Value;
use squall_engine::internal::capsule::{Capsule, compare};
use squall_engine::internal::retry::{Finding, Outcome, retry};
use squall_engine::run::{RunOptions, RunReport};
use std::fs;
use std::path::{Path, PathBuf};

pub(crate) fn frozen(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../squall/tests/released")
        .join(name)
}

/// Returns how many faults, clients and kinds of decision the text of a capsule has.
fn count_plan(text: &str) -> [usize; 3] {
    let plan = &serde_json::from_str::<Value>(text).unwrap()["course"];
    [
        plan["faults"].as_array().unwrap().len(),
        plan["clients"].as_array().unwrap().len(),
        plan["decisions"].as_object().unwrap().len(),
    ]
}

/// Opens a stored capsule, and checks that no part of its plan is lost.
fn open_whole(name: &str) -> Capsule {
    let text = fs::read_to_string(frozen(name)).unwrap();
    let capsule = Capsule::parse(name, &text).unwrap();
    assert_eq!(count_plan(&capsule.to_json()), count_plan(&text), "{name}");
    capsule
}

/// Replays a stored capsule. Its run must be the recorded one, or be reported as stale.
pub(crate) fn replay(name: &str) -> RunReport {
    let capsule = open_whole(name);
    let (comparison, report) = compare(&capsule, RunOptions::default());
    let signature = report.failure.as_ref().map(|failure| failure.signature.as_str());
    let is_same = report.events == capsule.outcome.events && signature == capsule.outcome.signature.as_deref();
    assert!(is_same || comparison.stale, "{name}: {comparison:?}");
    report
}

pub(crate) fn assert_retry_finds_bug(name: &str) {
    let finding = Finding::of_capsule(open_whole(name)).unwrap();
    let outcome = retry(&finding, &[], &mut |attempt| Ok(attempt.run())).outcome;
    assert!(matches!(outcome, Outcome::Fails(_)), "{name}: {outcome:?}");
}

#[test]
fn the_capsules_of_a_service_open_and_lead_to_their_bug() {
    squall_tokio::sim::register(Registers { is_split: true });
    for release in ["1f7a410", "ea309e0"] {
        for size in ["whole", "shrunk"] {
            let name = format!("{release}/tokio/{size}.capsule.json");
            replay(&name);
            assert_retry_finds_bug(&name);
        }
    }
}

#[test]
fn a_released_sim_passes() {
    try_sim(tickets::build(true)).unwrap();
}

/// A capsule belongs to the test that saved it, so this test must keep its name.
#[test]
fn a_sim_replays_its_capsule() {
    let text = fs::read_to_string(frozen("ea309e0/tokio/tickets.capsule.json")).unwrap();
    // The test's other process must find the same folder, so its name cannot be random.
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("released-capsules");
    let saved = folder.join("released-a-sim-replays-its-capsule");
    _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&saved).unwrap();
    fs::write(saved.join("test_alice-fails-a-ticket-twice.capsule.json"), &text).unwrap();
    let failure = tickets::build(false).keeping_in(folder).try_run().unwrap_err();
    assert_has(&failure, &["a ticket twice", "kept from before"]);
}
