//! Stored sweeps, shards, campaigns, trials and queues. They are of another build, so they are read and never added to.

use super::{FIFTH, FOURTH, RELEASES, SECOND, SIGNATURE, Stored, THIRD};
use crate::assert_contains;
use serde_json::{Value, json};
use std::fs;

/// The first release had no journal, and none of the other formats but `results.json`.
const WITH_JOURNALS: [&str; 4] = [SECOND, THIRD, FOURTH, FIFTH];

/// Checks that today's `total` of stored runs is the one that was stored. A situation that the release did not know may
/// be added, with a count of zero.
#[track_caller]
fn assert_same_total(now: &Value, then: &Value) {
    let mut now = now.clone();
    for counts in ["situations", "runs_with_situation"] {
        let known = &then[counts];
        let counts = now[counts].as_object_mut().unwrap();
        counts.retain(|name, count| *count != 0 || known.get(name).is_some());
    }
    assert_eq!(now, *then);
}

#[test]
fn the_failures_of_stored_results_run_again() {
    for stored in RELEASES.map(Stored::copy) {
        let then = &stored.read_json("sweep/results.json")["failures"][0];
        let replayed = stored.call("replay sweep/results.json --format json").json();
        let comparison = &replayed["comparison"];
        assert_eq!(comparison["recorded_verdict"], then["signature"]);
        assert_eq!(comparison["same"], replayed["digest"] == comparison["recorded_digest"]);
        let now = &stored.ask("sweep --failed --out sweep", 100)["failures"][0];
        assert_eq!(now["signature"], then["signature"]);
        let replay = now["replay"].as_str().unwrap();
        let is_same_command = shlex::split(replay) == shlex::split(then["replay"].as_str().unwrap());
        assert!(
            is_same_command || replay.starts_with("squall replay sweep/"),
            "{replay}"
        );
        assert_eq!(now["run"]["set"], json!([["workload.keys", "[1, 2]"]]));
    }
}

#[test]
fn a_stored_finding_is_retried_from_its_own_record() {
    for folder in ["sweep", "explored"] {
        let stored = Stored::copy(FIFTH);
        // Only the record is left to say what has failed, and in which scenario.
        fs::remove_dir_all(stored.0.join("scenarios")).unwrap();
        fs::create_dir(stored.0.join("bare")).unwrap();
        fs::rename(stored.0.join(folder).join("findings"), stored.0.join("bare/findings")).unwrap();
        let retried = stored.ask("sweep --failed --out bare", 100);
        assert_eq!(retried["failures"][0]["signature"], SIGNATURE, "{folder}");
    }
}

/// Lists the names of the records in the directory `sweep`.
fn list_records(stored: &Stored) -> Vec<String> {
    let entries = fs::read_dir(stored.0.join("sweep/findings")).unwrap();
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let records = names.filter(|name| name.ends_with(".json") && !name.ends_with(".capsule.json"));
    records.collect()
}

const SWEEP_AGAIN: &str = "sweep scenarios/small.toml --seeds 0..1 --bug E1 --set workload.keys=[1,2] --out sweep";

#[test]
fn a_stored_failure_that_is_found_again_keeps_its_one_record() {
    // Its scenario has today's defaults in the first sweep, and the former ones in the second.
    for copy in [Stored::copy, Stored::copy_with_old_options] {
        let stored = copy(FIFTH);
        let before = list_records(&stored);
        let path = format!("sweep/findings/{}", before[0]);
        // A command line of these tests has no word with a space.
        stored.edit(&path, "[1, 2]\"", "[1,2]\"");
        stored.edit(&path, "\"open\": true", "\"open\": false");
        for _ in 0..2 {
            stored.run(SWEEP_AGAIN, 100);
            assert_eq!(list_records(&stored), before);
        }
        assert_eq!(stored.read_json(&path)["open"], true);
    }
}

#[test]
fn the_same_seed_of_an_edited_scenario_gets_a_record_of_its_own() {
    let stored = Stored::copy(FIFTH);
    let path = format!("sweep/findings/{}", list_records(&stored)[0]);
    stored.edit(&path, "[1, 2]\"", "[1,2]\"");
    stored.edit(&path, "max_unapplied = 4096", "max_unapplied = 100");
    let before = stored.read(&path);
    stored.run(SWEEP_AGAIN, 100);
    assert_eq!(list_records(&stored).len(), 2);
    assert_eq!(stored.read(&path), before);
}

#[test]
fn results_that_do_not_say_what_ran_are_refused() {
    let stored = Stored::copy(super::FIRST);
    stored.edit("sweep/results.json", "[1, 2]'", "[1, 2]");
    let refused = stored.run("sweep --failed --out sweep", 3);
    assert!(refused.err.contains(SIGNATURE), "{refused:?}");
}

#[test]
fn shards_of_another_build_are_merged_under_its_name() {
    for stored in WITH_JOURNALS.map(Stored::copy) {
        let merged = stored.run("merge shard-1 shard-2 --out all --format json", 0);
        assert!(merged.err.contains("made by another build"), "{merged:?}");
        let merged = merged.json();
        let header = stored.read("shard-1/journal.jsonl");
        let header: Value = serde_json::from_str(header.lines().next().unwrap()).unwrap();
        let build = header["build"].as_str().unwrap();
        assert_eq!(merged["run_by"], format!("squall 0.1.0 (build {build})"));
        let journals = stored.read("shard-1/journal.jsonl") + &stored.read("shard-2/journal.jsonl");
        let records: Vec<Value> = journals
            .lines()
            .map(|line| serde_json::from_str(line).unwrap())
            .collect();
        for field in ["runs", "events", "operations", "committed"] {
            let counts = records
                .iter()
                .filter_map(|record| record["tallies"][0][1][field].as_u64());
            assert_eq!(merged["total"][field], counts.sum::<u64>(), "{field}");
        }
    }
}

#[test]
fn the_command_for_missing_seeds_is_one_that_the_release_takes() {
    const FLAGS_OF_ALL_RELEASES: [&str; 6] = ["--seeds", "--max-fail", "--shard", "--out", "--set", "--bug"];
    for release in WITH_JOURNALS {
        let merged = Stored::copy(release).ask("merge shard-1 --out half", 98);
        let advice = merged["missing"][0].as_str().unwrap();
        assert!(advice.contains("only in the binary that began"), "{advice}");
        let flags: Vec<_> = advice.split(' ').filter(|word| word.starts_with("--")).collect();
        assert!(flags.contains(&"--seeds"), "{advice}");
        for flag in flags {
            assert!(FLAGS_OF_ALL_RELEASES.contains(&flag), "{flag} in {advice}");
        }
    }
}

#[test]
fn an_unfinished_shard_is_left_to_the_binary_that_began_it() {
    for stored in WITH_JOURNALS.map(Stored::copy) {
        let journal = stored.read("shard-2/journal.jsonl");
        stored.edit(
            "shard-2/journal.jsonl",
            &format!("{}\n", journal.lines().last().unwrap()),
            "",
        );
        let merged = stored.ask("merge shard-1 shard-2 --out all", 98);
        let advice = merged["missing"][0].as_str().unwrap();
        assert_contains(advice, &["resumes it, but only in the binary that began"]);
    }
}

#[test]
fn the_runs_of_two_builds_are_never_added_up() {
    for stored in WITH_JOURNALS.map(Stored::copy) {
        assert!(stored.run("sweep --resume shard-1", 3).err.contains("different build"));
        stored.run("sweep scenarios/small.toml --seeds 0..4 --shard 2/2 --out ours", 0);
        let refused = stored.run("merge shard-1 ours --out all", 2);
        assert!(refused.err.contains("builds"), "{refused:?}");
    }
}

#[test]
fn a_failure_of_another_build_is_copied_and_never_run_again() {
    for stored in WITH_JOURNALS.map(Stored::copy) {
        let then = stored.read_json("sweep/results.json");
        let now = stored.ask("merge sweep --out all", 100);
        assert_same_total(&now["total"], &then["total"]);
        assert_eq!(now["pairs"], then["pairs"]);
        assert_eq!(now["failures"][0]["failure"], then["failures"][0]["failure"]);
        let trace = |out: &str| {
            let failure = format!("{out}/failures/{}/trace.jsonl.zst", SIGNATURE.replace('/', "--"));
            fs::read(stored.0.join(failure)).ok()
        };
        assert!(trace("all").is_some() && trace("all") == trace("sweep"));
        fs::remove_dir_all(stored.0.join("sweep/failures")).unwrap();
        let merged = &stored.ask("merge sweep --out bare", 100)["failures"][0];
        assert_eq!(merged["count"], 3);
        // Its journal has only the first seed.
        let first = json!([{ "scenario": merged["scenario"], "seeds": [merged["seed"]] }]);
        assert_eq!(merged["seeds"], first);
        assert_eq!(trace("bare"), None);
    }
}

#[test]
fn stored_counts_of_pairs_are_listed() {
    for stored in WITH_JOURNALS.map(Stored::copy) {
        let listed = stored.ask("list pairs --from pairs.json", 0);
        assert_eq!(listed, stored.ask("list pairs --from sweep", 0));
        let mut pairs = listed["groups"][0]["combinations"].as_array().unwrap().iter();
        let swept = pairs.find(|pair| pair["runs"] == 3).unwrap();
        assert!(swept["names"].to_string().contains("max_inflight lowered"), "{swept}");
    }
}

#[test]
fn a_stored_campaign_goes_on_with_new_seeds() {
    for stored in WITH_JOURNALS.map(Stored::copy) {
        let report = stored.run("campaign report campaign", 0).out;
        assert!(report.contains("1 night") && report.contains("2 runs"), "{report}");
        let night = stored.run(
            "campaign run campaign scenarios/small.toml --runs 1 --commit bbbbbbb",
            0,
        );
        assert!((night.out + &night.err).contains("night 2 on bbbbbbb"));
        let report = stored.run("campaign report campaign", 0).out;
        assert!(report.contains("2 nights") && report.contains("3 runs"), "{report}");
    }
}

#[test]
fn stored_trials_are_reported_if_they_are_complete() {
    for stored in WITH_JOURNALS.map(Stored::copy) {
        let line = "bugs run E1 --scenario scenarios/small.toml --runs 2 --ranges 1 --no-blind --resume trials.jsonl";
        let log = stored.read("trials.jsonl");
        let (header, trial) = log.split_once('\n').unwrap();
        let trial: Value = serde_json::from_str(trial).unwrap();
        assert_eq!(stored.ask(line, 0)["bugs"][0]["trials"], json!([trial["trial"]]));
        assert_eq!(stored.read("trials.jsonl"), log);
        fs::write(stored.0.join("trials.jsonl"), format!("{header}\n")).unwrap();
        assert!(stored.run(line, 3).err.contains("unfinished"));
    }
}

#[cfg(feature = "queue")]
#[test]
fn a_stored_queue_is_reported_and_takes_new_sweeps() {
    for stored in WITH_JOURNALS.map(Stored::copy) {
        let then = stored.read_json("sweep/results.json");
        let status = stored.run("fleet status --database queue.db", 0).out;
        assert!(status.contains("finished") && status.contains(SIGNATURE), "{status}");
        let now = stored.ask("fleet report --database queue.db --out all", 100);
        assert_same_total(&now["total"], &then["total"]);
        assert_eq!(now["failures"][0]["failure"], then["failures"][0]["failure"]);
        assert!(
            now["run_by"].is_string() && now["failures"][0]["artefacts"].is_null(),
            "{now}"
        );
        stored.run("fleet submit scenarios/small.toml --seeds 0..2 --database queue.db", 0);
        assert_eq!(stored.ask("fleet work --database queue.db", 0)["runs"], 2);
    }
}
