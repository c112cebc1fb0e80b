//! What users stored with a release opens in this one.
//!
//! `tests/released/COMMIT` holds a file of every stored format, written by that release's own code. These files never
//! change: a test that fails here needs a migration, not new files. A new release adds its folder to [`RELEASES`].
//!
//! A stored run need not be the same today. It must open whole, say so if it differs, and a retry must find its bug.

mod binary;
mod findings;
mod options;
mod results;
mod sweeps;
mod traces;

use super::{Called, command, folder};
use crate::{CallExt, test_name};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};

const FIRST: &str = "5bdf62f";
const SECOND: &str = "1ba2e8a";
const THIRD: &str = "1f7a410";
const FOURTH: &str = "ea309e0";
const FIFTH: &str = "99978be";
const RELEASES: [&str; 5] = [FIRST, SECOND, THIRD, FOURTH, FIFTH];

/// How the planted bug `E1` fails, in every file that holds a failure.
const SIGNATURE: &str = "one-durable-vote/vote-not-durable";

fn frozen(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(name)
}

/// A copy of a release's files, in which commands run.
struct Stored(PathBuf);

impl Stored {
    fn copy(release: &str) -> Self {
        let test = test_name();
        let to = folder(&format!("{test}-{release}"));
        copy_folder(&frozen(release), &to);
        Self(to)
    }

    /// The same, with the changelog's step for scenario files that are to give their old runs.
    fn copy_with_old_options(release: &str) -> Self {
        const OFF: &str = "\n[system]\ncore_options = false\nflow_control = false\n";
        let stored = Self::copy(release);
        for entry in fs::read_dir(stored.0.join("scenarios")).unwrap() {
            let path = entry.unwrap().path();
            let text = fs::read_to_string(&path).unwrap();
            let text = match text.split_once("\n[system]\n") {
                Some((before, after)) if after.contains("core_options") => {
                    format!("{before}\n[system]\nflow_control = false\n{after}")
                }
                Some((before, after)) => format!("{before}{OFF}{after}"),
                None => text + OFF,
            };
            fs::write(path, text).unwrap();
        }
        stored
    }

    /// Runs a command line and checks its exit code.
    #[track_caller]
    fn run(&self, line: &str, code: i32) -> Called {
        let called = self.call(line);
        assert_eq!(called.code, Some(code), "{line} in {}: {called:?}", self.0.display());
        called
    }

    fn call(&self, line: &str) -> Called {
        let mut command = command();
        command.current_dir(&self.0).env("SQUALL_JOBS", "1");
        command.args(line.split(' ')).call()
    }

    /// Runs a command line and returns its JSON.
    #[track_caller]
    fn ask(&self, line: &str, code: i32) -> Value {
        self.run(&format!("{line} --format json"), code).json()
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    fn read_json(&self, name: &str) -> Value {
        serde_json::from_str(&self.read(name)).unwrap()
    }

    /// Replaces the first `from` in a file.
    fn edit(&self, name: &str, from: &str, to: &str) {
        let text = self.read(name);
        assert!(text.contains(from), "{name} has no {from}");
        fs::write(self.0.join(name), text.replacen(from, to, 1)).unwrap();
    }
}

fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        if entry.path().is_dir() {
            copy_folder(&entry.path(), &to.join(entry.file_name()));
        } else {
            fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
        }
    }
}

#[test]
fn a_stored_scenario_runs_and_has_its_failure() {
    for stored in RELEASES.map(Stored::copy) {
        let now = stored.ask("run scenarios/small.toml --seed 1", 0);
        assert!(now["committed"].as_u64() > Some(0), "{now}");
        let swept = stored.ask("sweep scenarios/shrunk.toml --seeds 1..20 --bug E1", 100);
        assert_eq!(swept["failures"][0]["signature"], SIGNATURE);
        assert_eq!(
            stored.ask("run scenarios/shrunk.toml --seed 1", 0)["draw"]["nodes"],
            stored.read_json("json/shrink.json")["after"]["nodes"]
        );
        let starter = stored.ask("run scenarios/starter.toml --seed 1 --set workload.operations=2", 0);
        assert_eq!(starter["scenario"], "starter");
    }
}

/// Checks that a capsule opens whole, and that its replay has the recorded digest unless it says that it is stale.
fn assert_capsule_replays(stored: &Stored, name: &str) {
    let file = format!("capsules/{name}.capsule.json");
    let then = stored.read_json(&file);
    let line = format!("replay {file} --capsule again.capsule.json --format json");
    let replayed = stored.call(&line).json();
    assert_eq!(
        stored.read_json("again.capsule.json")["course"],
        then["course"],
        "{file}"
    );
    let is_same = replayed["run"]["digest"] == then["outcome"]["digest"];
    assert_eq!(replayed["comparison"]["stale"], !is_same, "{file}");
    stored.run(&format!("replay {file} --expect same"), if is_same { 0 } else { 103 });
}

/// Checks that the replay of a trace says whether it has the recorded digest, and returns whether it has.
fn assert_trace_replays(stored: &Stored, name: &str) -> bool {
    let file = format!("traces/{name}.jsonl.zst");
    let lines = stored.run(&format!("export {file} --to jsonl"), 0).out;
    let footer: Value = serde_json::from_str(lines.lines().last().unwrap()).unwrap();
    let called = stored.call(&format!("replay {file} --trace again.jsonl --format json"));
    let is_same = called.json()["digest"] == footer["digest"];
    assert_eq!(called.json()["comparison"]["same"], is_same, "{file}");
    assert_eq!(called.code, Some(if is_same { 0 } else { 103 }), "{file}");
    is_same
}

#[test]
fn a_failing_trace_names_itself_as_its_replay_and_not_its_seed() {
    let stored = Stored::copy(FIRST);
    stored.run("run scenarios/small.toml --seed 1 --bug E1 --trace own.jsonl", 100);
    // Like a seed of an older swarm, the name now stands for another run.
    fs::copy(
        stored.0.join("scenarios/starter.toml"),
        stored.0.join("scenarios/small.toml"),
    )
    .unwrap();
    let told = stored.run("replay own.jsonl", 100).out;
    assert!(told.contains("replay: squall replay own.jsonl\n"), "{told}");
}

#[test]
fn a_stored_capsule_is_the_same_or_stale_and_a_retry_finds_its_bug() {
    for stored in RELEASES.map(Stored::copy) {
        assert_capsule_replays(&stored, "e1");
        assert_capsule_replays(&stored, "pass");
        let verified = stored.ask("corpus verify capsules", 0);
        let mut rows = verified.as_array().unwrap().iter();
        let retried = rows.find(|row| row["capsule"] == "e1.capsule.json").unwrap();
        assert_eq!(retried["signature"], SIGNATURE);
        assert_eq!(retried["expect"], "fail");
        let found = stored.call("replay explored --format json").json();
        assert_eq!(found["comparison"]["recorded_signature"], SIGNATURE);
    }
}

#[test]
fn a_capsule_of_the_first_release_is_stale_and_names_no_first_difference() {
    let stored = Stored::copy(FIRST);
    let comparison = &stored.ask("replay capsules/pass.capsule.json", 0)["comparison"];
    assert_eq!(comparison["stale"], true);
    assert_eq!(comparison["parts"], Value::Null);
    assert_eq!(comparison["first_difference"], Value::Null);
    let told = stored.run("replay capsules/pass.capsule.json", 0).out;
    assert!(told.contains("digest of release 1"), "{told}");
}

/// Checks that the scenario `name`, its capsule and its trace all open.
fn assert_all_open(release: &str, name: &str) {
    let stored = Stored::copy(release);
    let now = stored.ask(&format!("run scenarios/{name}.toml --seed 1"), 0);
    assert_eq!(
        now["scenario"],
        stored.read_json(&format!("json/run-{name}.json"))["scenario"]
    );
    assert_capsule_replays(&stored, name);
    assert_trace_replays(&stored, name);
}

#[test]
fn cues_and_the_page_cache_are_in_the_scenario_the_capsule_and_the_trace() {
    assert_all_open(THIRD, "cued");
}

#[test]
fn aimed_clients_and_faults_that_take_turns_are_in_the_scenario_the_capsule_and_the_trace() {
    assert_all_open(FOURTH, "turns");
}

#[test]
fn a_healed_majority_and_a_fault_of_several_nodes_are_in_the_scenario_the_capsule_and_the_trace() {
    assert_all_open(FIFTH, "healed");
}

#[test]
fn the_corpus_is_found_where_the_first_release_kept_it() {
    let stored = Stored::copy(FIRST);
    copy_folder(&stored.0.join("capsules"), &stored.0.join("scenarios/corpus"));
    let count = |line: &str| stored.ask(line, 0).as_array().unwrap().len();
    assert_eq!(count("corpus verify"), 2);
    stored.run("corpus add capsules/e1.capsule.json", 0);
    assert!(
        !stored.0.join("corpus").exists(),
        "a second corpus would hide the first"
    );
    stored.run("corpus verify corpus", 3);
    stored.run("corpus add capsules/e1.capsule.json --dir corpus", 0);
    assert_eq!(count("corpus list"), 1);
    assert!(
        stored
            .run("corpus list", 0)
            .err
            .contains("scenarios/corpus is left out")
    );
}

#[test]
fn a_history_of_the_example_server_is_read_whole() {
    for stored in [THIRD, FOURTH, FIFTH].map(Stored::copy) {
        let checked = stored.ask("check server/history.jsonl --model kv", 0);
        assert_eq!(checked["verdict"], "linearizable");
        assert_eq!(
            checked["operations"],
            stored.read("server/history.jsonl").lines().count()
        );
    }
}

#[test]
fn histories_and_witnesses_keep_their_verdicts() {
    for stored in RELEASES.map(Stored::copy) {
        let operations = stored.read("histories/pass.jsonl").lines().count();
        for how in ["", " --verify histories/pass.witness.json"] {
            let checked = stored.ask(&format!("check histories/pass.jsonl --model kv{how}"), 0);
            assert_eq!(
                (&checked["verdict"], &checked["operations"]),
                (&json!("linearizable"), &json!(operations))
            );
        }
        let invoked = stored.read("histories/pass.edn").matches(":invoke").count();
        assert_eq!(
            stored.ask("check histories/pass.edn --model kv", 0)["operations"],
            invoked
        );
        assert_eq!(
            stored.ask("check histories/stale.jsonl", 100)["verdict"],
            "not-linearizable"
        );
    }
}
