//! A node keeps its promise to a leader with a lease, and runs stored before it did say what has become of them.
//!
//! Release 1f7a410 wrote the files of `tests/cases/early-vote`. Its nodes voted early unless a scenario said
//! `lease_votes = "wait"`. All but `trials.jsonl` are of seed 7 of `lease-old-replies` with `time.chaos = "1500ms"`:
//!
//! | file | further options | ended |
//! |---|---|---|
//! | `failed.capsule.json.gz`, `failed.jsonl.zst` | none | with a broken promise |
//! | `passed.capsule.json.gz` | `--skip-property` of `lease-promise` and `lease-disjointness` | passed |
//! | `waited.capsule.json.gz` | `--set system.lease_votes=wait` | passed |

use super::{Called, folder, squall};
use std::fs;
use std::io::Read;

const BROKEN_PROMISE: &str = "lease-promise/promise-broken";
const RUN: [&str; 6] = ["run", "lease-old-replies", "--seed", "7", "--set", "time.chaos=1500ms"];

fn stored(name: &str) -> String {
    format!("{}/tests/cases/early-vote/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// Runs the seed of the stored files, with further options and a result in JSON.
fn run_with(options: &[&str]) -> Called {
    squall(&[&RUN, options, &["--format", "json"]].concat())
}

#[test]
fn the_seed_of_pairwise_that_broke_a_promise_passes() {
    squall(&["run", "pairwise", "--seed", "0x567dea"]).assert_ends(0, &["PASS"]);
}

#[test]
fn the_retired_key_changes_no_run() {
    let plain = run_with(&[]);
    assert_eq!(plain.code, Some(0), "{plain:?}");
    for value in ["wait", "early", r#"["early", "wait"]"#] {
        let called = run_with(&["--set", &format!("system.lease_votes={value}")]);
        assert_eq!(called.json()["digest"], plain.json()["digest"], "{value}");
    }
}

#[cfg(feature = "bugs")]
#[test]
fn the_planted_bug_gives_the_stored_failure_again() {
    // That release had none of the core's options.
    let off = ["--set=system.core_options=false", "--set=system.flow_control=false"];
    let planted = run_with(&[&["--bug", "L15"][..], &off].concat()).json();
    assert_eq!(planted["failure"]["signature"], BROKEN_PROMISE);
    let replayed = squall(&["replay", &stored("failed.jsonl.zst"), "--format", "json"]).json();
    assert_eq!(replayed["comparison"]["recorded_verdict"], BROKEN_PROMISE);
}

#[test]
fn every_command_says_that_the_failure_of_a_stored_capsule_is_gone() {
    let capsule = &stored("failed.capsule.json.gz");
    let output = folder("early-vote-gone").join("output");
    let output = output.to_str().unwrap();
    squall(&["replay", capsule]).assert_ends(97, &["GONE"]);
    squall(&["replay", capsule, "--expect", "pass"]).assert_ends(0, &["stale"]);
    let gone = format!("its failure ({BROKEN_PROMISE}) is gone");
    squall(&["shrink", capsule, "-o", output]).assert_ends(4, &[&gone]);

    let stale = format!("The capsule says {BROKEN_PROMISE}, and this run passes");
    squall(&["explain", capsule]).assert_ends(0, &[&stale]);
    squall(&["view", capsule, "-o", output]).assert_ends(0, &[&stale]);
    squall(&["diff", capsule, capsule]).assert_ends(0, &[&stale]);
    for format in ["csv", "mermaid"] {
        squall(&["export", capsule, "--to", format, "-o", output]).assert_ends(0, &[&stale]);
    }
}

#[test]
fn a_corpus_fails_for_a_failure_that_is_gone() {
    let corpus = folder("early-vote-corpus");
    let compressed = fs::File::open(stored("failed.capsule.json.gz")).unwrap();
    let mut text = String::new();
    let mut decoder = flate2::read::GzDecoder::new(compressed);
    decoder.read_to_string(&mut text).unwrap();
    fs::write(corpus.join("failed.capsule.json"), text).unwrap();
    let verified = squall(&["corpus", "verify", corpus.to_str().unwrap()]);
    let advice = "If the bug is mended, run `squall corpus add --expect-pass ";
    verified.assert_ends(97, &["fail passes, stale", advice]);

    // The changelog's steps.
    let corpus = corpus.to_str().unwrap();
    let capsule = format!("{corpus}/failed.capsule.json");
    squall(&["corpus", "add", &capsule, "--expect-pass", "--dir", corpus])
        .assert_ends(0, &["removed failed.capsule.json"]);
    squall(&["corpus", "verify", corpus]).assert_ends(0, &["PASS 1 capsule"]);
}

#[test]
fn a_stored_trace_still_tells_its_failure_and_replays_as_another_run() {
    let trace = &stored("failed.jsonl.zst");
    squall(&["explain", trace]).assert_ends(0, &["n2 voted in term 4"]);
    let replayed = squall(&["replay", trace]);
    replayed.assert_ends(103, &["PASS"]);
    replayed.assert_ends(103, &[&format!("with the verdict {BROKEN_PROMISE}")]);
    let forked = squall(&["explain", trace, "--when"]);
    forked.assert_ends(2, &[&format!("{BROKEN_PROMISE} is gone")]);
}

#[test]
fn results_that_are_read_without_the_terminal_also_say_that_a_failure_is_gone() {
    let capsule = &stored("failed.capsule.json.gz");
    let stale = "promise-broken, and this run passes";
    let explained = squall(&["explain", capsule, "--format", "json"]).json();
    assert!(explained["stale"].as_str().unwrap().contains(stale));
    assert!(squall(&["view", capsule, "-o", "-"]).out.contains(stale));
    let replayed = squall(&["replay", &stored("failed.jsonl.zst"), "--format", "junit"]);
    replayed.assert_ends(103, &[&format!("was {BROKEN_PROMISE}, and is now pass")]);
}

#[test]
fn the_story_of_an_early_vote_tells_how_the_voter_came_to_its_term() {
    let explained = squall(&["explain", &stored("failed.jsonl.zst"), "--format", "json"]).json();
    let story = explained["story"].to_string();
    assert!(story.contains("becomes follower in term 4"), "{story}");
}

#[test]
fn a_stored_pass_still_passes_and_is_stale_if_a_node_voted_early() {
    let passed = &stored("passed.capsule.json.gz");
    squall(&["replay", passed]).assert_ends(0, &["the capsule says pass; stale"]);
    let stale = "The capsule says pass, and this run passes";
    squall(&["explain", passed]).assert_ends(0, &[stale]);

    let waited = &stored("waited.capsule.json.gz");
    squall(&["replay", waited]).assert_ends(0, &["the capsule says pass"]);
}

/// The text of `swarm-2` had the key, and the log has only a hash of that text.
#[cfg(feature = "bugs")]
#[test]
fn stored_trials_of_a_scenario_that_had_the_key_are_reported() {
    let log = folder("early-vote-trials").join("trials.jsonl");
    fs::copy(stored("trials.jsonl"), &log).unwrap();
    let line = "bugs run L2 --scenario swarm-2 --runs 1 --ranges 1 --no-blind --resume";
    let mut arguments: Vec<&str> = line.split(' ').collect();
    arguments.push(log.to_str().unwrap());
    squall(&arguments).assert_ends(0, &["the scenario swarm-2 had another text"]);
}
