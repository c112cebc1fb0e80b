use super::{CallExt, assert_contains, folder, read_json, run_printed, squall, squall_unsaved, unsaved_command};
use serde_json::Value;

const TWO: [&str; 6] = ["sweep", "calm", "storm", "--seeds", "0..20", "--quiet"];

fn without_time(mut json: Value) -> Value {
    let time = json["time"].take();
    assert!(
        time["cpu_ms"].as_u64().is_some() && time["wall_ms"].as_u64().is_some(),
        "{time}"
    );
    json
}

#[test]
fn the_report_is_the_same_for_any_number_of_threads() {
    let out = folder("threads");
    let sweep = |jobs: &str, more: &[&str]| {
        let args = [&TWO[..], &["-j", jobs, "--format", "json", "--bug", "E7"], more].concat();
        let called = unsaved_command().args(args).arg("--out").arg(&out).call();
        assert_eq!(called.code, Some(100), "{called:?}");
        without_time(called.json())
    };
    for more in [&["--max-fail", "0"][..], &["--max-fail", "2"], &[]] {
        assert_eq!(sweep("1", more), sweep("2", more), "{more:?}");
    }
}

#[test]
fn a_sweep_without_failures_counts_and_passes() {
    let sweep = squall(&[&TWO[..], &["--format", "json", "--verify-determinism", "1/7"]].concat());
    assert_eq!(sweep.code, Some(0), "{sweep:?}");
    assert_eq!(sweep.err, "", "quiet");
    let json = sweep.json();
    assert_eq!(
        (&json["verdict"], &json["failures"]),
        (&"pass".into(), &Value::Array(Vec::new()))
    );
    assert_eq!(
        (&json["total"]["runs"], &json["total"]["verified"]),
        (&40.into(), &6.into())
    );
    assert_eq!(json["scenarios"][0]["name"], "calm");
    assert!(json["scenarios"][1]["faults"]["crash"].as_u64().unwrap() > 20);
    let text = squall(&TWO).out;
    let labels: Vec<&str> = text.lines().filter_map(|line| line.split(' ').next()).collect();
    assert_eq!(
        labels,
        [
            "PASS",
            "ran",
            "faults",
            "not",
            "succeeded",
            "outage",
            "situations",
            "slowest"
        ],
        "{text}"
    );
    assert!(
        text.starts_with("PASS 40 runs of 2 scenarios, 2 repeated to check determinism\n"),
        "{text}"
    );
    let tables = squall(&[&TWO[..5], &["--verbose"]].concat()).out;
    assert!(
        tables.contains("Fault classes") && tables.ends_with(&text[text.find("\nfaults").unwrap()..]),
        "{tables}"
    );
    assert!(tables.lines().all(|line| line.chars().count() <= 100), "{tables}");
}

#[test]
fn a_planted_bug_is_found_grouped_kept_and_replayed_by_the_printed_line() {
    let out = folder("bug");
    let out_text = out.to_str().unwrap();
    let args = ["--bug", "E7", "--max-fail", "0", "--format", "json", "--out", out_text];
    let sweep = squall(&[&TWO[..], &args].concat());
    assert_eq!(sweep.code, Some(100), "{sweep:?}");
    let json = sweep.json();
    let groups = json["failures"].as_array().unwrap();
    let counted: u64 = groups.iter().map(|group| group["count"].as_u64().unwrap()).sum();
    assert_eq!(json["total"]["failed"], counted);
    assert!(
        counted > groups.len() as u64,
        "several runs share a signature: {groups:?}"
    );

    for group in groups {
        let signature = group["signature"].as_str().unwrap();
        let artefacts = out.join("failures").join(signature.replace('/', "--"));
        assert_eq!(group["artefacts"], artefacts.to_str().unwrap());
        let summary = std::fs::read_to_string(artefacts.join("summary.md")).unwrap();
        let page = std::fs::read_to_string(artefacts.join("view.html")).unwrap();
        assert!(
            page.contains(&format!("verdict   {signature}\n")),
            "the page is of this failure"
        );
        let replay = group["replay"].as_str().unwrap();
        assert!(summary.contains(signature) && summary.contains(replay), "{summary}");
        assert!(summary.contains("ended in the same way"), "{summary}");

        let again = run_printed(replay);
        again.assert_out(100, &[&format!("  {signature}  ")]);
        let again = squall(&["replay", artefacts.join("trace.jsonl.zst").to_str().unwrap()]);
        again.assert_out(100, &["comparison  same"]);
        let history = squall(&[
            "check",
            artefacts.join("history.jsonl").to_str().unwrap(),
            "--model",
            "kv",
        ]);
        assert!(matches!(history.code, Some(0 | 100)), "{history:?}");
    }
    let kept = read_json(out.join("results.json"));
    assert_eq!(kept, json);
    let report = std::fs::read_to_string(out.join("report.html")).unwrap();
    for group in groups {
        let signature = group["signature"].as_str().unwrap();
        let folder = signature.replace('/', "--");
        assert!(report.contains(&format!("<h3>{signature}</h3>")), "{signature}");
        assert!(
            report.contains(&format!("href=\"failures/{folder}/view.html\"")),
            "{signature}"
        );
    }
    assert!(report.contains("How it happened"), "the story is in it");
}

#[test]
fn a_sweep_stops_at_the_first_signature() {
    let out = folder("stops");
    let args = ["--bug", "E7", "--format", "json", "--out", out.to_str().unwrap()];
    let json = squall_unsaved(&[&TWO[..], &args].concat()).json();
    assert_eq!(
        (&json["stopped_early"], json["failures"].as_array().unwrap().len()),
        (&true.into(), 1)
    );
}

#[test]
fn what_is_expected_and_never_comes_about_is_inconclusive_once_it_is_no_accident() {
    let out = folder("never-reached");
    let sweep = |seeds| {
        let args = [
            "sweep",
            "calm",
            "--set",
            "cluster.nodes=1",
            "--set",
            "expect.reach=[{ name = \"two-candidates\", rate = \"1/2\" }]",
            "--seeds",
            seeds,
            "--out",
            out.to_str().unwrap(),
            "--verbose",
        ];
        squall(&args)
    };
    let few = sweep("0..19");
    assert_eq!(few.code, Some(0), "too few runs to tell");
    assert_contains(&few.out, &["two-candidates did not occur in 19 runs; it takes 20 runs"]);
    assert_contains(&few.out, &["coverage    thin: 1 expectation not met yet"]);
    let silent = sweep("0..20");
    silent.assert_out(98, &["situation-never-reached/two-candidates"]);
    assert!(
        !silent.out.contains("FAIL 0 of"),
        "the headline says why: {}",
        silent.out
    );
    assert_contains(
        &silent.out,
        &["INCONCLUSIVE 20 runs, none failed; not exercised: two-candidates"],
    );
    assert!(
        silent
            .out
            .lines()
            .any(|line| line.starts_with("two-candidates") && line.ends_with('!')),
        "{}",
        silent.out
    );
}

#[test]
fn what_can_have_no_effect_is_warned_of_in_its_place_and_fails_a_sweep() {
    let text = "schema = \"squall-scenario/1\"\nname = \"torn\"\n[disk]\ntorn = \"20%\"\n[time]\nchaos = \"200ms\"\n";
    let path = super::file("idle", "torn.toml", text);
    let run = squall(&["run", &path, "--seed", "1"]);
    run.assert_err(0, &[":4:8: `disk.torn` can have no effect"]);
    let sweep = squall(&[
        "sweep",
        &path,
        "--seeds",
        "0..2",
        "--out",
        folder("idle-sweep").to_str().unwrap(),
    ]);
    sweep.assert_out(98, &["fault-never-fired/torn-write"]);
}

#[test]
fn a_time_limit_ends_a_sweep_that_has_no_end() {
    let sweep = squall(&["sweep", "calm", "gusts", "--time", "300ms", "--format", "json"]);
    let json = sweep.json();
    let runs = |index: usize| json["scenarios"][index]["runs"].as_u64().unwrap();
    assert!(runs(0) > 0 && runs(0) - runs(1) <= 1, "scenarios take turns: {json}");
    // On a busy machine the first run may take all the time, and a scenario that never ran is no pass.
    let expected = if runs(1) > 0 { 0 } else { 98 };
    assert_eq!(sweep.code, Some(expected), "{sweep:?}");
}

#[cfg(target_os = "linux")]
#[test]
fn an_interruption_keeps_what_was_found() {
    use super::running::Running;
    use rustix::process::Signal;
    let out = folder("interrupted");
    let endless = [
        "sweep",
        "calm",
        "--seeds=0..1000000000",
        "--format=json",
        "--out",
        out.to_str().unwrap(),
    ];
    let called = Running::start(&endless)
        .wait_for_file(&out.join("journal.jsonl"), "")
        .stop(Signal::INT);
    assert_eq!(called.code, Some(130), "{called:?}");
    let json = called.json();
    assert_eq!(
        (&json["verdict"], &json["interrupted"]),
        (&"interrupted".into(), &true.into())
    );
    let kept = read_json(out.join("results.json"));
    assert_eq!(kept, json);
}

/// These faults are valid but never fire: there is no leader at the very start, snapshots would come long after the
/// end, and an operator that never transfers leadership never causes that message.
const DEAD: &str = "\
schema = \"squall-scenario/1\"
name = \"dead\"
[cluster]
nodes = 3
snapshot_threshold = 100000
[time]
chaos = \"400ms\"
[workload]
clients = 1
keys = 1
[operator]
every = \"100ms\"
mix = { campaign = 1 }
[[fault]]
kind = \"pause\"
target = \"leader\"
at = \"1ms\"
for = \"10ms\"
[[fault]]
kind = \"hold\"
message = \"install-snapshot\"
every = \"100ms\"
for = \"50ms\"
[[fault]]
kind = \"clock-step\"
by = \"1ms..2ms\"
when = \"transfer-received\"
[[fault]]
kind = \"crash\"
target = \"any\"
every = \"50ms..100ms\"
for = \"20ms\"
";

#[test]
fn a_class_that_never_strikes_is_noticed_by_the_sweep_itself() {
    let path = super::file("dead", "dead.toml", DEAD);
    let out = folder("dead-sweep");
    let sweep = |seeds| {
        let args = ["sweep", &path, "--seeds", seeds, "--verify-determinism", "off"];
        squall(&[&args[..], &["--format", "json", "--out", out.to_str().unwrap()]].concat())
    };
    let few = sweep("0..131");
    assert_eq!(few.code, Some(0), "{few:?}");
    let missing = few.json()["thin_coverage"][0]["missing"].clone();
    let missing: Vec<String> = missing
        .as_array()
        .unwrap()
        .iter()
        .map(|missing| missing["what"].as_str().unwrap().to_owned())
        .collect();
    assert_eq!(missing, ["fault.0", "fault.1", "fault.2"]);
    let all = sweep("0..132");
    assert_eq!(all.code, Some(98), "{all:?}");
    let json = all.json();
    assert_eq!(json["total"]["failed"], 0, "no run failed by itself");
    let groups = json["failures"].as_array().unwrap();
    let signatures: Vec<&str> = groups
        .iter()
        .map(|group| group["signature"].as_str().unwrap())
        .collect();
    assert_eq!(
        signatures,
        [
            "fault-never-fired/fault-0-pause",
            "fault-never-fired/fault-1-hold",
            "fault-never-fired/fault-2-clock-step"
        ]
    );
}

/// A planted bug that fails in the second phase, in a run too long for a story and a page of all of it.
#[cfg(feature = "bugs")]
const LONG: [&str; 8] = [
    "sweep",
    "storm",
    "--bug",
    "E12",
    "--set",
    "time.chaos=110s",
    "--seeds",
    "0..1",
];

#[cfg(feature = "bugs")]
#[test]
fn a_failure_with_a_long_trace_has_the_story_and_the_page_of_the_smaller_run_or_of_its_last_part() {
    let out = folder("long");
    let sweep = |more: &[&str]| {
        let sweep = squall(&[&LONG[..], &["--out", out.to_str().unwrap()], more].concat());
        assert_eq!(sweep.code, Some(102), "{sweep:?}");
        sweep
    };
    sweep(&["--shrink", "first"]);
    let failures: Vec<_> = std::fs::read_dir(out.join("failures")).unwrap().collect();
    assert_eq!(failures.len(), 1);
    let failure = failures[0].as_ref().unwrap().path();
    let read = |name: &str| std::fs::read_to_string(failure.join(name)).unwrap();
    let page = read("view.html");
    assert!(page.contains("capsule.json"), "the page is of the capsule");
    assert!(read("explained.txt").contains("recovers/elect-no-leader"));
    assert!(read("summary.md").contains("`capsule.json`, it is a shrunk run with this failure"));
    assert!(read("explained.txt").contains("the shrunk run, as in capsule.json and shrunk-history.jsonl"));
    let replayed = out.join("replayed.jsonl");
    squall(&[
        "replay",
        failure.to_str().unwrap(),
        "--history",
        replayed.to_str().unwrap(),
    ]);
    assert_eq!(read("shrunk-history.jsonl"), std::fs::read_to_string(replayed).unwrap());
    assert_ne!(read("shrunk-history.jsonl"), read("history.jsonl"));
    // The trace itself is complete.
    let trace = failure.join("trace.jsonl.zst");
    let again = squall(&["replay", trace.to_str().unwrap()]);
    assert!(again.out.contains("comparison  same"), "{again:?}");

    sweep(&["--shrink", "off"]);
    let story = read("explained.txt");
    assert!(story.starts_with("This is the last part of a run of "), "{story}");
    assert!(story.contains("recovers/elect-no-leader"), "{story}");
    assert!(story.contains("this is the original run"), "{story}");
    assert!(read("view.html").contains("the last part, from event"));
    // The nodes are in the state that the whole trace gives them.
    let table = |story: &str| -> Vec<String> {
        let lines = story.lines().skip_while(|line| !line.starts_with("The nodes at"));
        let rows = lines.skip(1).take_while(|line| line.starts_with("  n"));
        rows.map(str::to_owned).collect()
    };
    let whole = squall(&["explain", trace.to_str().unwrap()]).out;
    assert!(table(&whole).len() > 1, "{whole}");
    assert_eq!(table(&story), table(&whole));
}

#[test]
fn a_sweep_that_is_given_only_a_time_shares_it_by_yield() {
    let sweep = |name: &str, more: &[&str]| {
        let out = folder(name);
        let args = [
            "sweep", "--time", "1h", "--bug", "E9", "--shrink", "off", "--format", "json", "--out",
        ];
        // With liberties, the bug would show its second signature too soon.
        let rest = [out.to_str().unwrap(), "--set", "system.liberties=false"];
        // Only the number of runs matters here, so their clients do little.
        let light = ["--set", "workload.operations=10"];
        let json = squall_unsaved(&[&args[..], &rest, &light, more].concat()).json();
        let runs = |scenario: &Value| scenario["runs"].as_u64().unwrap();
        let runs: Vec<u64> = json["scenarios"].as_array().unwrap().iter().map(runs).collect();
        (runs, json["failures"][0]["replay"].as_str().unwrap().to_owned(), out)
    };
    // The second signature comes after every scenario has had its first run.
    let (runs, replay, out) = sweep("shared", &["-j", "1", "--max-fail", "2"]);
    assert!(
        runs.iter().min() == Some(&1) && runs.iter().any(|runs| *runs > 2),
        "{runs:?}"
    );
    assert_eq!(run_printed(&replay).code, Some(100), "{replay}");

    // Workers and later readers learn the shares from the sweep's header.
    let isolated = sweep("shared-isolated", &["--isolate", "-j", "2", "--max-fail", "2"]);
    assert_eq!((&isolated.0, &isolated.1), (&runs, &replay));
    let resumed = squall_unsaved(&["sweep", "--resume", out.to_str().unwrap(), "--format", "json"]).json();
    assert_eq!(resumed["failures"][0]["replay"], *replay);

    let (equal, ..) = sweep("not-shared", &["--tag", "membership"]);
    assert!(
        equal.iter().max().unwrap() - equal.iter().min().unwrap() <= 1,
        "{equal:?}"
    );
}
