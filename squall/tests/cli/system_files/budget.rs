//! The guide's workflows for CI, and `corpus verify --time` with real servers.

use super::{CLIENT, Lab, SERVER};
use crate::{BINARY, CallExt, Called, assert_contains, environment};
use serde_json::Value;
use std::fs;
use std::path::Path;

/// Returns the only job of one of the guide's workflows.
fn read_job(workflow: &str) -> Value {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../docs/guide/files/{workflow}.yml"));
    let workflow: Value = serde_norway::from_str(&fs::read_to_string(path).unwrap()).unwrap();
    workflow["jobs"]["squall"].clone()
}

fn list_commands(job: &Value) -> Vec<&str> {
    let steps = job["steps"].as_array().unwrap();
    steps.iter().filter_map(|step| step["run"].as_str()).collect()
}

/// Runs a command of a job as GitHub does. Returns what it has added to the job's summary too.
fn run_step(lab: &Lab, job: &Value, command: &str) -> (Called, String) {
    lab.write("summary.md", "");
    let variables = job["env"].as_object().unwrap().iter();
    let called = environment::command("sh")
        .args(["-ec", &format!("squall() {{ \"$BINARY\" \"$@\"; }}; {command}")])
        .current_dir(&lab.0)
        .env("BINARY", BINARY)
        .env("GITHUB_STEP_SUMMARY", lab.0.join("summary.md"))
        .env("GITHUB_RUN_NUMBER", "7")
        .envs(variables.map(|(name, value)| (name, value.as_str().unwrap())))
        .call();
    (called, lab.read("summary.md"))
}

/// Fills the corpus with copies of a capsule that must pass.
fn expect_pass(lab: &Lab, capsule: &str, names: &[&str]) {
    let mut capsule: Value = serde_json::from_str(&lab.read(capsule)).unwrap();
    capsule["outcome"]["verdict"] = "pass".into();
    fs::create_dir_all(lab.0.join("corpus")).unwrap();
    for name in names {
        lab.write(&format!("corpus/{name}.json"), &capsule.to_string());
    }
}

#[test]
fn a_fix_in_the_system_file_is_recorded_with_the_capsule_that_passes() {
    let lab = Lab::new(&format!("{CLIENT}{}", SERVER.replace("serve sync", "serve nosync")));
    lab.squall("sweep crashes --shrink first --out found")
        .assert_ends(100, &["g-set/lost"]);
    lab.describe(&format!("{CLIENT}{SERVER}"));
    lab.squall("corpus add found/failures/g-set--lost/capsule.json --expect-pass")
        .assert_ends(0, &["added"]);
    let verified = lab.squall("corpus verify");
    verified.assert_ends(0, &["PASS 1 capsule"]);
    assert!(!verified.err.contains("has changed"), "{verified:?}");
    lab.describe(&format!("{CLIENT}{SERVER}# Another edit.\n"));
    lab.squall("corpus verify").assert_ends(0, &["has changed"]);
}

#[test]
fn the_limits_of_each_workflow_leave_a_minute_of_its_job() {
    for (workflow, minutes) in [("pull-request", 5), ("night", 240)] {
        let job = read_job(workflow);
        assert_eq!(job["timeout-minutes"], minutes);
        let mut seconds = 0;
        for command in list_commands(&job) {
            let words = Vec::from_iter(command.split(' '));
            assert!(words.contains(&"--time"), "{command}");
            for pair in words.windows(2).filter(|pair| pair[0].ends_with("-time")) {
                let (count, unit) = pair[1].split_at(pair[1].len() - 1);
                let power = ["s", "m", "h"].iter().position(|it| *it == unit).unwrap();
                seconds += count.parse::<u64>().unwrap() * 60_u64.pow(power as u32);
            }
            // What is under way when the time is up may take this much longer.
            seconds += 10;
        }
        assert!(seconds + 60 <= minutes * 60, "{workflow}: {seconds}");
    }
}

#[test]
fn each_command_of_the_workflows_puts_the_story_of_a_failure_into_the_summary() {
    let lab = Lab::new(&format!("{CLIENT}{}", SERVER.replace("serve sync", "serve nosync")));
    fs::rename(lab.0.join("system.toml"), lab.0.join("redis.toml")).unwrap();
    lab.call("sweep crashes --shrink first --shrink-time 1ms --system redis.toml")
        .assert_ends(100, &["g-set/lost"]);
    expect_pass(&lab, "out/failures/g-set--lost/capsule.json", &["lost"]);
    for workflow in ["pull-request", "night"] {
        let job = read_job(workflow);
        let [verify, sweep] = list_commands(&job)[..] else {
            panic!("{job}")
        };
        // The test has no hours, so the sweep keeps to one scenario and its first failure.
        let stop = if sweep.contains("--max-fail") {
            ""
        } else {
            "--max-fail 1"
        };
        for command in [verify, &format!("{sweep} crashes --shrink off -j1 {stop}")] {
            let (called, summary) = run_step(&lab, &job, command);
            called.assert_ends(100, &["g-set/lost"]);
            assert_contains(&summary, &["FAIL", "replay: squall ", "How it happened"]);
        }
        let uploaded = job["steps"].as_array().unwrap().last().unwrap()["with"]["path"].as_str();
        let uploaded = lab.0.join(uploaded.unwrap());
        assert!(uploaded.join("report.html").is_file());
        fs::remove_dir_all(uploaded).unwrap();
    }
}

#[test]
fn a_capsule_that_was_not_replayed_in_time_is_no_pass() {
    let lab = Lab::new(&format!("{CLIENT}{SERVER}"));
    lab.squall("run calm --seed 0 --capsule calm.json").assert_ends(0, &[]);
    expect_pass(&lab, "calm.json", &["a", "b"]);
    // The first replay may begin in time, but no server boots within a millisecond.
    let verified = lab.squall("corpus verify --time 1ms --format json --junit junit.xml --markdown summary.md");
    verified.assert_ends(98, &["b.json: --time was up before its replay had ended"]);
    let rows: Value = serde_json::from_str(&verified.out).unwrap();
    assert_eq!(rows[1]["unfinished"], "replay");
    assert_contains(
        &lab.read("junit.xml"),
        &["<error message=\"--time was up before its replay"],
    );
    let parts = [
        "INCONCLUSIVE 2 capsules; --time was up before the replay of",
        "b.json: not replayed",
    ];
    assert_contains(&lab.read("summary.md"), &parts);
    lab.squall("corpus verify --time 1h")
        .assert_ends(0, &["PASS 2 capsules"]);
}

#[test]
fn the_summary_of_a_passing_sweep_says_what_was_not_tested() {
    let lab = Lab::new(&format!("{CLIENT}{SERVER}"));
    lab.squall("sweep calm --seeds 0..1 -j1 --verify-determinism off --markdown summary.md")
        .assert_ends(0, &[]);
    assert_contains(
        &lab.read("summary.md"),
        &["\ncalls       tried 0 of ", "\nnot tested  ", "\nsucceeded   add "],
    );
}
