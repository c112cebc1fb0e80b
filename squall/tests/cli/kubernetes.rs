//! The manifest of `squall fleet kubernetes`. Its pods' scripts run here, with a directory as their volume.

use super::{BINARY, CallExt, Called, folder, squall, start};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};

const TINY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../fleet/drills/tiny.toml");

fn print_jobs(scenario: &str, options: &str) -> Called {
    let fixed = ["fleet", "kubernetes", scenario, "--image=i", "--claim=my.claim"];
    squall(&fixed.into_iter().chain(options.split(' ')).collect::<Vec<_>>())
}

/// The two Jobs, and their volume.
struct Jobs {
    sweep: Value,
    merge: Value,
    volume: PathBuf,
}

impl Jobs {
    fn apply(test: &str, scenario: &str, options: &str) -> Self {
        let mut list = print_jobs(scenario, options).json();
        Self {
            sweep: list["items"][0]["spec"].take(),
            merge: list["items"][1]["spec"].take(),
            volume: folder(test).join("volume"),
        }
    }

    /// Runs a pod of a Job, after `prelude` in the same shell.
    fn run_after(&self, prelude: &str, job: &Value, index: u64) -> Called {
        let container = &job["template"]["spec"]["containers"][0];
        let shards = container["env"][0]["value"].as_str().unwrap();
        // What Kubernetes replaces in a command.
        let script = container["command"][2].as_str().unwrap();
        assert!(
            !script.contains("$$") && !script.contains("$(SQUALL_SHARDS)"),
            "{script}"
        );
        let script = script.replace("/sweeps", self.volume.to_str().unwrap());
        let programs = Path::new(BINARY).parent().unwrap();
        start("sh")
            .args(["-c", &format!("{prelude}\n{script}")])
            .env_remove("SQUALL_OUT")
            .env("PATH", format!("{}:/usr/bin:/bin", programs.display()))
            .env("SQUALL_SHARDS", shards)
            .env("JOB_COMPLETION_INDEX", index.to_string())
            .env("HOSTNAME", format!("squall-sweep-{index}"))
            .call()
    }

    fn run(&self, job: &Value, index: u64) -> Called {
        self.run_after("", job, index)
    }

    /// Returns the sweep's directory on the volume.
    fn folder(&self) -> PathBuf {
        let mut sweeps = fs::read_dir(self.volume.join("squall")).unwrap();
        sweeps.next().unwrap().unwrap().path()
    }
}

#[test]
fn each_index_sweeps_a_shard_and_users_text_stays_text() {
    let scenario = super::file(
        "kubernetes-text",
        "$(SQUALL_SHARDS) $$ it's.toml",
        fs::read(TINY).unwrap(),
    );
    let jobs = Jobs::apply(
        "kubernetes",
        &scenario,
        "--seeds 10..16 --shards 2 --memory 1.5Gi --fs-group 1000",
    );
    assert_eq!(
        (&jobs.sweep["completions"], &jobs.merge["suspend"]),
        (&json!(2), &json!(true))
    );
    assert_eq!(
        (&jobs.sweep["backoffLimitPerIndex"], &jobs.sweep["backoffLimit"]),
        (&json!(3), &Value::Null)
    );
    assert_eq!(jobs.merge["template"]["spec"]["securityContext"]["fsGroup"], 1000);
    assert_eq!(jobs.run(&jobs.sweep, 0).code, Some(0));
    assert_eq!(jobs.run(&jobs.merge, 0).code, Some(98));
    assert_eq!(jobs.run(&jobs.sweep, 1).code, Some(0));
    let merged = jobs.run(&jobs.merge, 0);
    merged.assert_out(0, &["PASS 6 runs"]);
    assert_eq!(print_jobs(TINY, "--seeds 0..2 --name A").code, Some(2));
}

#[test]
fn a_retry_goes_on_where_the_evicted_pod_stopped() {
    let jobs = Jobs::apply("kubernetes-retry", TINY, "--seeds 0..1000000000 --shards 1");
    // Evicts the pod once this attempt's journal has grown, unless it ends before.
    let evict = |attempt: u32, lines: usize| {
        let journal = format!("{}/squall/*/shard-0-{attempt}/journal.jsonl", jobs.volume.display());
        let has_grown = format!("[ $(cat {journal} 2>/dev/null | wc -l) -gt {lines} ]");
        let prelude = format!("(until {has_grown}; do kill -0 $$ || exit; sleep 0.05; done; kill $$) &");
        let evicted = jobs.run_after(&prelude, &jobs.sweep, 0);
        evicted.assert_out(143, &["INTERRUPTED"]);
        let journal = jobs.folder().join(format!("shard-0-{attempt}/journal.jsonl"));
        fs::read_to_string(journal).unwrap()
    };
    let first = evict(1, 1);
    let second = evict(2, first.lines().count());
    assert!(second.starts_with(&first) && second.len() > first.len());
}

#[test]
fn a_pod_that_stores_nothing_fails() {
    let jobs = Jobs::apply("kubernetes-unwritable", TINY, "--seeds 0..2 --shards 1");
    fs::write(&jobs.volume, "a file, where not even root can make a directory").unwrap();
    let read_only = jobs.run(&jobs.sweep, 0);
    fs::remove_file(&jobs.volume).unwrap();
    let fill_disk = "trap '' XFSZ; ulimit -f 0";
    for pod in [read_only, jobs.run_after(fill_disk, &jobs.sweep, 0)] {
        pod.assert_err(1, &["are not stored"]);
    }
    assert_eq!(jobs.run(&jobs.sweep, 0).code, Some(0));
    assert_eq!(jobs.run(&jobs.merge, 0).code, Some(0));
    let without_report = jobs.run_after(fill_disk, &jobs.merge, 0);
    assert_eq!(without_report.code, Some(1), "{without_report:?}");
}

#[test]
fn a_violation_completes_its_shard_and_fails_the_merge_without_a_retry() {
    let jobs = Jobs::apply(
        "kubernetes-violation",
        "leader-isolation",
        "--seeds 1+1 --shards 1 --bug L2",
    );
    assert_eq!(jobs.run(&jobs.sweep, 0).code, Some(0));
    assert_eq!(jobs.run(&jobs.merge, 0).code, Some(100));
    let final_codes = json!({ "operator": "In", "values": [2, 70, 98, 100, 101, 102, 103, 126, 127] });
    let rule = json!({ "action": "FailJob", "onExitCodes": final_codes });
    assert_eq!(jobs.merge["podFailurePolicy"]["rules"][1], rule);
}

#[test]
fn an_isolated_run_reaches_its_limit_of_memory_before_the_pod_does() {
    let print = |options: &str| print_jobs(TINY, &format!("--seeds 0..1 --shards 1 --isolate{options}"));
    assert!(print(" --memory 2G").out.contains(" --run-memory 1430MiB "));
    assert!(print(" --run-memory 900MiB").out.contains(" --run-memory 900MiB "));
    assert!(!print(" --memory 8Gi").out.contains("--run-memory"));
    for options in [" --run-memory 4GiB", " --memory 64Mi"] {
        let refused = print(options);
        refused.assert_err(2, &["raise --memory"]);
    }
    let jobs = Jobs::apply("kubernetes-isolate", TINY, "--seeds 0..1 --shards 1 --isolate");
    assert!(jobs.sweep.to_string().contains(" --run-memory 768MiB "));
    let pod = jobs.run(&jobs.sweep, 0);
    assert!(pod.out.contains("PASS 1 run"), "{pod:?}");
}
