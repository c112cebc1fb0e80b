//! Every command works on a program, and what it records names the program by its hash.

use crate::guest::Guest;
use crate::lab::{Lab, MODULE, exit};
use sha2::{Digest as _, Sha256};

const FAILURE: &str = "out/failures/program--trap";

/// Returns a guest that traps after its third request.
fn build_broken() -> Guest {
    Guest::new().repeat(4, Guest::serve).log("out of patience").trap()
}

/// Returns a lab with a broken guest, and its run in `bug.capsule.json` and `trace.jsonl`.
fn record_failure() -> Lab {
    let lab = Lab::with_guest(&build_broken());
    lab.run("--capsule bug.capsule.json").fails(exit::PANIC, "program/trap");
    lab
}

#[test]
fn a_sweep_runs_the_default_scenarios_of_its_workload() {
    let lab = Lab::with_guest(&Guest::new().echo());
    let ran = lab.squall(&format!("sweep {MODULE} --seeds 0..2 --set time.chaos=200ms --out out"));
    ran.exits(0).says("2 runs");
    let results = lab.read("out/results.json");
    assert!(
        results.contains("\"calm\"") && !results.contains("\"crashes\""),
        "{results}"
    );
}

#[test]
fn a_sweep_finds_shrinks_and_explains_a_failure() {
    let lab = Lab::with_guest(&build_broken());
    let ran = lab.squall(&format!(
        "sweep short.toml {MODULE} --seeds 0..2 --shrink-time 300ms --out out"
    ));
    ran.exits(exit::PANIC).says("program/trap").says(MODULE);
    lab.squall(&format!("replay {FAILURE}")).exits(0).says("REPRODUCED");
    lab.squall(&format!("explain {FAILURE}"))
        .exits(0)
        .says("out of patience");
    lab.write("node.wasm", Guest::new().echo().build());
    lab.squall(&format!("sweep --failed {MODULE} --out out")).exits(0);
}

#[test]
fn a_sweep_of_another_module_replaces_the_earlier_capsule_and_prints_the_options() {
    let lab = Lab::with_guest(&build_broken());
    let sweep = |module: &str| {
        let options = "--workload echo --seeds 0..1 --shrink-time 300ms --out out";
        lab.squall(&format!("sweep short.toml --program {module} {options}"))
    };
    sweep("node.wasm").exits(exit::PANIC);
    lab.write("other.wasm", build_broken().log("never").build());
    let ran = sweep("other.wasm");
    ran.exits(exit::PANIC).says("capsule.json --program other.wasm");
    assert!(!ran.text.contains("recorded with"), "{}", ran.text);
    assert!(lab.read(&format!("{FAILURE}/capsule.json")).contains("other.wasm"));
}

#[test]
fn the_printed_command_repeats_a_run() {
    let lab = Lab::with_guest(&build_broken());
    let run = lab.run_program("--program 'node.wasm -v' --workload echo").json();
    let arguments = run["replay"].as_str().unwrap().strip_prefix("squall ").unwrap();
    let again = lab.squall(&format!("{arguments} --format json"));
    assert_eq!(again.exits(exit::PANIC).json()["digest"], run["digest"]);
}

#[test]
fn an_isolated_run_is_the_same_run() {
    let lab = Lab::with_guest(&Guest::new().grow(1 << 20).echo());
    assert_eq!(
        lab.run("--isolate").passes().json()["digest"],
        lab.run("").json()["digest"]
    );
    lab.write("node.wasm", build_broken().build());
    let ran = lab.squall(&format!(
        "sweep short.toml {MODULE} --seeds 0..2 --isolate --shrink off --out out"
    ));
    ran.exits(exit::PANIC).says("program/trap");
}

#[test]
fn a_capsule_and_a_trace_hold_the_hash_and_replay_without_options() {
    let lab = record_failure();
    let hash = hex::encode(Sha256::digest(build_broken().build()));
    for (file, code, verdict) in [
        ("bug.capsule.json", 0, "REPRODUCED"),
        ("trace.jsonl", exit::PANIC, "same digest"),
    ] {
        assert!(lab.read(file).contains(&hash), "{file}");
        let ran = lab.squall(&format!("replay {file}"));
        assert!(!ran.exits(code).says(verdict).text.contains("SHA-256"), "{}", ran.text);
    }
}

#[test]
fn a_replay_with_another_module_says_so() {
    let (lab, warning) = (record_failure(), "is not the program that this was recorded with");
    lab.write("fixed.wasm", Guest::new().echo().build());
    lab.squall("replay bug.capsule.json --program fixed.wasm --expect pass")
        .exits(0)
        .says(warning);
    lab.write("node.wasm", Guest::new().echo().build());
    lab.squall("replay bug.capsule.json").exits(exit::GONE).says(warning);
}

#[test]
fn a_replay_keeps_the_arguments_of_a_module_or_says_that_they_differ() {
    let lab = Lab::with_guest(&build_broken());
    lab.run_program("--program 'node.wasm one' --workload echo --capsule bug.capsule.json")
        .exits(exit::PANIC);
    lab.write("copy.wasm", build_broken().build());
    lab.squall("replay bug.capsule.json --program copy.wasm --capsule again.capsule.json")
        .exits(0);
    assert!(lab.read("again.capsule.json").contains("copy.wasm one"));
    lab.squall("replay bug.capsule.json --program 'copy.wasm two'")
        .says("whose arguments differ");
}

#[test]
fn a_replay_with_another_workload_is_refused() {
    let ran = record_failure().squall("replay bug.capsule.json --workload kafka");
    ran.exits(exit::BAD_FILE).says("recorded with the workload echo");
}

#[test]
fn a_shrunk_capsule_has_only_the_requests_that_the_failure_needs() {
    let lab = Lab::with_guest(&build_broken());
    lab.run("--set workload.clients=8 --capsule bug.capsule.json")
        .exits(exit::PANIC);
    lab.squall("shrink bug.capsule.json -o small.capsule.json --attempts 100")
        .exits(0);
    lab.squall("replay small.capsule.json --trace trace.jsonl")
        .exits(0)
        .says("REPRODUCED");
    assert_eq!(
        lab.read_trace()
            .iter()
            .filter(|event| event["kind"] == "invoke")
            .count(),
        3
    );
}

#[test]
fn a_page_shows_the_output_of_a_guest() {
    let lab = record_failure();
    lab.squall("view bug.capsule.json -o page.html").exits(0);
    assert!(lab.read("page.html").contains("out of patience"));
}

#[test]
fn a_corpus_keeps_a_failure_until_it_is_gone() {
    let lab = record_failure();
    lab.squall("corpus add bug.capsule.json").exits(0);
    lab.squall("corpus list").exits(0).says("program--trap");
    lab.squall("corpus verify").exits(0);
    lab.write("node.wasm", Guest::new().echo().build());
    lab.squall("corpus verify").exits(exit::GONE);
}

#[test]
fn a_sweep_resumes_only_with_the_module_that_it_began_with() {
    let lab = Lab::with_guest(&Guest::new().echo());
    lab.squall(&format!("sweep short.toml {MODULE} --seeds 0..2 --out out"))
        .exits(0);
    lab.squall("sweep --resume out").exits(0);
    lab.write("node.wasm", build_broken().build());
    lab.squall("sweep --resume out")
        .exits(exit::BAD_FILE)
        .says("is not the program that this sweep began with");
}

#[test]
fn shards_merge_only_if_they_ran_the_same_module() {
    let lab = Lab::with_guest(&build_broken());
    let sweep = |shard: u8, out: &str| {
        let options = format!("--seeds 0..4 --shard {shard}/2 --shrink off --out {out}");
        lab.squall(&format!("sweep short.toml {MODULE} {options}"))
    };
    sweep(1, "one").exits(exit::PANIC);
    sweep(2, "two").exits(exit::PANIC);
    lab.squall("merge one two --out out").exits(exit::PANIC).says("4 runs");
    lab.squall(&format!("replay {FAILURE}"))
        .exits(exit::PANIC)
        .says("same digest");
    lab.write("node.wasm", Guest::new().echo().build());
    sweep(2, "other").exits(0);
    lab.squall("merge one other --out mixed")
        .exits(exit::USAGE)
        .says("not parts of one sweep");
}

#[test]
fn rerunning_failures_never_tests_another_system() {
    let lab = Lab::with_guest(&build_broken());
    lab.squall(&format!("sweep {MODULE} --seeds 0..1 --shrink off --out out"))
        .exits(exit::PANIC);
    lab.squall("sweep --failed --out out")
        .exits(exit::PANIC)
        .says("program/trap");
}

#[test]
fn a_program_is_not_ignored_when_another_system_is_named() {
    let lab = Lab::with_guest(&build_broken());
    lab.squall(&format!("run calm --seed 1 --system raft-kv {MODULE}"))
        .exits(exit::USAGE)
        .says("is for the system program");
}

#[test]
fn a_campaign_and_a_search_find_a_failure() {
    let lab = Lab::with_guest(&build_broken());
    for command in [
        "campaign run nights --commit abc --shrink-time 100ms",
        "explore --out out",
    ] {
        lab.squall(&format!("{command} short.toml --runs 2 {MODULE}"))
            .exits(exit::PANIC)
            .says("program/trap");
    }
}

#[test]
fn the_jobs_of_a_fleet_name_the_program() {
    let lab = Lab::with_guest(&Guest::new().echo());
    let sweep = "--seeds 0..4 --shards 2 --workload echo";
    lab.squall(&format!("fleet slurm {sweep} --program node.wasm --out out"))
        .exits(0);
    assert!(lab.read("out/sweep.sbatch").contains("node.wasm --workload echo"));
    let ran = lab.squall(&format!(
        "fleet kubernetes {sweep} --system-program node.wasm --image i --claim c"
    ));
    ran.exits(0).says(MODULE);
}

#[test]
fn asking_when_a_failure_became_inevitable_is_refused() {
    let ran = record_failure().squall("explain trace.jsonl --when --futures 1");
    ran.exits(exit::USAGE).says("--when");
}
