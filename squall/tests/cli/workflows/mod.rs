//! The workflows in `.github`, run job by job. The order of the jobs is written here, and not read from `needs`.

mod github;

use crate::assert_contains;
use github::Run;
use serde_json::Value;
use std::fs;

fn list_jobs(run: &Run) -> Vec<&str> {
    let mut jobs: Vec<&str> = run.workflow["jobs"]
        .as_object()
        .unwrap()
        .keys()
        .map(String::as_str)
        .collect();
    jobs.sort_unstable();
    jobs
}

#[test]
fn a_night_passes_resumes_a_shard_and_fails_if_shards_are_lost() {
    let mut run = Run::start("nightly");
    assert_eq!(list_jobs(&run), ["build", "corpus", "report", "sweep"]);
    let shards = run.workflow["jobs"]["sweep"]["strategy"]["matrix"]["shard"]
        .as_array()
        .unwrap()
        .clone();
    run.context.extend([
        ("github.run_number", "7".to_owned()),
        ("strategy.job-total", shards.len().to_string()),
        // Even the shortest time is good for one run.
        ("inputs.time || '2h'", "1ms".to_owned()),
    ]);
    run.run_job("build").unwrap();
    let verified = run.run_job("corpus").unwrap();
    assert!(verified.contains("::notice title=squall corpus"), "{verified}");
    for shard in &shards {
        run.context.insert("matrix.shard", shard.to_string());
        run.run_job("sweep").unwrap();
    }
    let count_runs = |run: &Run| {
        let merged = run.run_job("report").unwrap();
        assert_contains(&merged, &["::PASS ", "--time was up"]);
        let results = fs::read(run.artifacts.join("report/results.json")).unwrap();
        let results: Value = serde_json::from_slice(&results).unwrap();
        let runs = results["total"]["runs"].as_u64().unwrap();
        assert_eq!(runs + results["out_of_time"].as_u64().unwrap(), 8_000_000_000);
        runs
    };
    let runs = count_runs(&run);

    run.context.insert("github.run_attempt > 1", "true".to_owned());
    let again = run.run_job("sweep").unwrap();
    assert!(again.contains("resumed after"), "{again}");
    assert!(count_runs(&run) > runs);

    for shard in &shards[1..] {
        fs::remove_dir_all(run.artifacts.join(format!("shard-{shard}"))).unwrap();
    }
    let lost = run.run_job("report").unwrap_err();
    assert_contains(&lost, &["Some(98)", "missing: no directory has the seeds"]);
}

#[test]
fn the_jobs_for_a_change_find_their_files() {
    let mut run = Run::start("ci");
    run.context
        .extend(["github.server_url", "github.repository", "github.sha"].map(|name| (name, name.to_owned())));
    for job in list_jobs(&run) {
        run.run_job(job).unwrap();
    }
    assert!(run.artifacts.join("guide/index.html").is_file());
}
