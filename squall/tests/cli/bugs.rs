//! End-to-end tests of `squall bugs` and `squall explore`.

use super::{CallExt, Called, assert_contains, command, file, folder, run_printed, squall};
use serde_json::Value;

fn names(table: &Value) -> Vec<&str> {
    table
        .as_array()
        .unwrap()
        .iter()
        .map(|row| row["name"].as_str().unwrap())
        .collect()
}

#[test]
fn a_measurement_says_what_found_which_bug_how_soon_and_whether_clients_see_it() {
    let svg = folder("bugs-run").join("bugs.svg");
    let args = [
        "bugs", "run", "L2", "D7", "--runs", "40", "--ranges", "2", "--format", "json", "--svg",
    ];
    let called = command().args(args).arg(&svg).call();
    assert_eq!(called.code, Some(0), "{called:?}");
    let json = called.json();
    assert_eq!((&json["schema"], &json["ranges"]), (&"squall-bugs/1".into(), &2.into()));
    let [read, control] = &json["bugs"].as_array().unwrap()[..] else {
        panic!("two bugs: {json}");
    };
    assert_eq!((&read["found"], &control["found"]), (&2.into(), &0.into()), "{json}");
    assert_eq!(read["trials"][0]["found"]["property"], "read-freshness");
    for quantile in [
        "runs_median",
        "runs_p90",
        "cpu_us_median",
        "cpu_us_p90",
        "blind_cpu_us_median",
    ] {
        assert!(read[quantile]["is"].is_string(), "{quantile}: {read}");
    }
    assert_eq!(
        control["runs_median"],
        serde_json::json!({ "is": "more-than", "value": 40 }),
        "censored, not dropped"
    );
    let chart = std::fs::read_to_string(&svg).unwrap();
    assert!(
        chart.starts_with("<svg") && chart.contains("L2") && chart.contains("&gt;"),
        "{chart}"
    );
}

#[test]
fn markdown_is_a_table_and_a_sentence() {
    let called = squall(&[
        "bugs",
        "run",
        "E7",
        "--runs",
        "40",
        "--ranges",
        "1",
        "--no-blind",
        "--format",
        "markdown",
    ]);
    let rows: Vec<&str> = called.out.lines().filter(|line| line.starts_with('|')).collect();
    assert_eq!(rows.len(), 3, "{}", called.out);
    assert!(rows[2].starts_with("| E7 | VoteWithoutLogCheck | 1/1 |"), "{}", rows[2]);
    assert!(called.out.contains("1 of 1 bug found in 1 trial"), "{}", called.out);
}

#[test]
fn a_canary_that_is_not_found_fails() {
    let found = file("canary-found", "list.txt", "E7 # a vote without a look at the log\n\n");
    // M3 needs a change of members, and the scenario has none.
    let missed = file("canary-missed", "list.txt", "E7\nM3\n");
    let run = |list: &str| {
        let args = [
            "bugs",
            "run",
            "--scenario",
            "stale-node",
            "--runs",
            "3",
            "--ranges",
            "1",
            "--no-blind",
            "--must-find",
            "--list",
            list,
        ];
        squall(&args)
    };
    assert_eq!(run(&found).code, Some(0));
    let called = run(&missed);
    called.assert_out(98, &["not found: M3"]);
    assert!(called.out.contains("CPU or 3 runs"), "{}", called.out);
}

#[test]
fn strategies_and_parts_stand_side_by_side() {
    // The runs end each trial. The default budget is a few seconds, which a slow processor would use up first.
    let effort = ["--runs", "40", "--budget", "1h", "--ranges", "1", "--format", "json"];
    let compared = squall(&[&["bugs", "compare", "E7", "L2", "D11"][..], &effort].concat());
    let json = compared.json();
    assert_eq!(names(&json["columns"]), ["random", "branch"], "{compared:?}");
    assert_eq!(json["columns"][0]["trials"], 2, "a control is no bug to be found");
    let effort = ["--runs", "60", "--budget", "1h", "--ranges", "1", "--format", "json"];
    let without = squall(&[&["bugs", "ablate", "S3"][..], &effort].concat()).json();
    let columns = without["columns"].as_array().unwrap();
    let found = |name: &str| columns.iter().find(|column| column["name"] == name).unwrap()["found"].clone();
    assert_eq!(
        (found("nothing"), found("snapshots")),
        (1.into(), 0.into()),
        "nothing is purged where nobody takes a snapshot"
    );
}

#[test]
fn a_measurement_can_begin_at_any_range_and_counts_a_bug_once() {
    let options = "--first-range 7 --ranges 1 --no-blind --format json".split(' ');
    let json = squall(
        &["bugs", "run", "E1", "E1"]
            .into_iter()
            .chain(options)
            .collect::<Vec<_>>(),
    )
    .json();
    assert_eq!(json["bugs"].as_array().map(Vec::len), Some(1));
    assert_eq!(json["bugs"][0]["trials"][0]["first_seed"], 7_u64 << 32);
}

fn explored(more: &[&str]) -> Called {
    squall(&[&["explore", "--seed", "3", "--format", "json"][..], more].concat())
}

#[test]
fn a_search_of_so_many_runs_is_the_same_on_any_number_of_threads() {
    let of = |jobs: &str| {
        let mut json = explored(&["--runs", "20", "-j", jobs]).json();
        json["wall_ns"].take();
        json["cpu_ns"].take();
        json
    };
    let one = of("1");
    assert_eq!(one, of("2"));
    assert_eq!((&one["runs"], &one["exit_code"]), (&20.into(), &0.into()));
    assert!(one["states"].as_u64().unwrap() > 500, "{one}");
}

#[test]
fn what_a_search_finds_can_be_found_again() {
    let out = folder("explore");
    let out = out.to_str().unwrap();
    for strategy in ["random", "branch"] {
        let called = explored(&["--bug", "E7", "--strategy", strategy, "--runs", "300", "--out", out]);
        assert_eq!(called.code, Some(100), "{called:?}");
        let json = called.json();
        let replay = json["failures"][0]["replay"].as_str().unwrap();
        let again = run_printed(&format!("{replay} --format json"));
        // Replaying a capsule expects its failure and succeeds, whereas rerunning a seed fails as before.
        let code = if replay.contains("--expect fail") { 0 } else { 100 };
        assert_eq!(again.code, Some(code), "{replay}: {again:?}");
        let signature = &json["failures"][0]["failure"]["signature"];
        assert!(again.out.contains(signature.as_str().unwrap()), "{signature} {again:?}");
    }
}

#[test]
fn a_search_stops_at_its_first_failure_and_keeps_it() {
    let out = folder("explore-first");
    let json = explored(&["--bug", "E1", "--runs", "300", "--out", out.to_str().unwrap()]).json();
    let failed = &json["failures"][0];
    assert_eq!((&json["runs"], &json["failed"]), (&failed["run"], &1.into()), "{json}");
    assert!(out.join(failed["capsule"].as_str().unwrap()).is_file());
    assert_eq!(explored(&["--time", "0s"]).code, Some(4), "nothing was tested");
}

#[test]
fn a_search_sets_aside_what_a_sweep_has_saved_of_another_run() {
    let out = folder("explore-after-sweep");
    let failure = ["leader-isolation", "--bug", "L2", "--out", out.to_str().unwrap()];
    squall(&[&["sweep", "--shrink", "off"], &failure[..]].concat()).assert_ends(100, &[]);
    let saved = out.join("failures/read-freshness--stale-read");
    let history = std::fs::read_to_string(saved.join("history.jsonl")).unwrap();
    let explore = |seed: &str| squall(&[&["explore", "--runs", "300", "--seed", seed], &failure[..]].concat());
    explore("0").assert_ends(100, &["0x0000000000000001"]);
    assert!(saved.join("summary.md").exists(), "the run is the sweep's");
    explore("5").assert_ends(100, &[]);
    assert!(saved.join("capsule.json").exists() && !saved.join("summary.md").exists());
    let kept = std::fs::read_to_string(saved.join("history.previous.jsonl")).unwrap();
    assert_eq!(kept, history);
}

/// Reads a file's trials as (bug, range, blind, found).
fn trials(path: &str) -> Vec<(String, u64, bool, bool)> {
    let text = std::fs::read_to_string(path).unwrap();
    let lines = text.lines().skip(1).map(|line| serde_json::from_str(line).unwrap());
    let mut all: Vec<_> = lines
        .map(|one: Value| {
            let (bug, range) = (one["bug"].as_str().unwrap(), one["range"].as_u64().unwrap());
            let is_found = !one["trial"]["found"].is_null();
            (bug.to_owned(), range, one["blind"] == true, is_found)
        })
        .collect();
    all.sort();
    all
}

/// Runs and findings of each trial in a result.
fn measured(result: &Value) -> Vec<(u64, Value)> {
    let bugs = result["bugs"].as_array().unwrap().iter();
    bugs.flat_map(|bug| [&bug["trials"], &bug["blind"]])
        .flat_map(|trials| trials.as_array().unwrap().clone())
        .map(|trial| (trial["runs"].as_u64().unwrap(), trial["found"].clone()))
        .collect()
}

#[test]
fn each_trial_is_kept_as_it_ends_and_a_measurement_goes_on_after_them() {
    let kept = folder("bugs-kept").join("trials.jsonl");
    let path = kept.to_str().unwrap();
    let effort = [
        "bugs", "run", "L2", "D7", "--runs", "20", "--ranges", "2", "--format", "json",
    ];
    let run = |more: &[&str]| squall(&[&effort[..], more].concat());
    let whole = run(&["--out", path]);
    assert_eq!(whole.code, Some(0), "{whole:?}");
    let all = trials(path);
    assert_eq!(all.len(), 8, "two bugs, two ranges, two kinds: {all:?}");
    let told = whole.err.lines().filter(|line| line.contains(" range ")).count();
    assert_eq!(told, 8, "{}", whole.err);
    assert_contains(&whole.err, &["D7 range 1, blind: not found in 20 runs, "]);
    // An existing file is not overwritten.
    let again = run(&["--out", path]);
    again.assert_err(3, &["--resume"]);

    // Simulate a kill: three trials and part of a fourth.
    let text = std::fs::read_to_string(path).unwrap();
    let end = text.match_indices('\n').nth(3).unwrap().0 + 20;
    let cut = file("bugs-kept", "cut.jsonl", &text[..end]);
    let resumed = run(&["--resume", &cut]);
    resumed.assert_err(0, &["resumed after 3 trials"]);
    let told = resumed.err.lines().filter(|line| line.contains(" range ")).count();
    assert_eq!(told, 5, "the others are not run again: {}", resumed.err);
    assert_eq!(trials(&cut), all);
    assert_eq!(measured(&resumed.json()), measured(&whole.json()));
    let nothing = run(&["--resume", &cut]);
    assert!(nothing.err.contains("resumed after 8 trials") && !nothing.err.contains(" range "));

    // A different measurement cannot resume from this file.
    let other = squall(&["bugs", "run", "L2", "--runs", "20", "--ranges", "2", "--resume", &cut]);
    other.assert_err(3, &["of different bugs"]);
    let other = run(&["--budget", "7s", "--resume", &cut]);
    assert!(other.err.contains("with a different --budget"), "{other:?}");
}

#[cfg(target_os = "linux")]
#[test]
fn a_measurement_that_is_interrupted_keeps_and_says_what_it_has() {
    use super::running::Running;
    use rustix::process::Signal;
    let kept = folder("bugs-signal").join("trials.jsonl");
    let bugs = ["bugs", "run", "L2", "D7", "E15", "--ranges=1", "--no-blind", "--out"];
    let mut running = Running::start(&[&bugs[..], &[kept.to_str().unwrap()]].concat());
    // The file has a header and the first trial. The second takes minutes.
    running.wait_until(|_| std::fs::read_to_string(&kept).is_ok_and(|text| text.matches('\n').count() == 2));
    let called = running.wait_for_cpu(50).stop(Signal::TERM);
    assert_eq!(called.code, Some(143), "{called:?}");
    assert_eq!(trials(kept.to_str().unwrap()), [("L2".to_owned(), 0, false, true)]);
    assert!(called.out.contains("INTERRUPTED 1 of 2 bugs found"), "{}", called.out);
    // D7 is a control. E15 was not tried, which is different from not found.
    assert!(
        called.out.contains("; not tried: E15") && !called.out.contains("not found"),
        "{}",
        called.out
    );
}

#[test]
fn a_list_without_a_bug_is_nothing_to_run() {
    let list = file("bugs-empty", "list.txt", "# E7\n\n");
    let called = squall(&["bugs", "run", "--list", &list]);
    assert!(
        called.code != Some(0) && called.err.contains("names no bug"),
        "{called:?}"
    );
}
