//! Findings are reported and kept, whatever happens to other files and pipes.

use super::running::{Running, SIGNALS, code_after};
use super::{
    BINARY, CallExt, Called, closed_pipe, command, file, folder, read_json, squall, squall_unsaved, start,
    unsaved_command,
};
use rustix::process::Signal;
use std::fs;
use std::path::Path;

/// A run that fails at once.
const STALE: [&str; 5] = ["leader-isolation", "--bug", "L2", "--seed", "1"];
const SWEEP: [&str; 7] = ["sweep", "leader-isolation", "--bug", "L2", "--seeds", "0..3", "-q"];
/// More seeds than any test waits for.
const ENDLESS: &str = "--seeds=0..1000000000";
const REPLAY: &str = "squall run leader-isolation --seed 0x0000000000000001 --bug L2";
const SIGNATURE: &str = "read-freshness/stale-read";

/// Asserts that the output contains the seed, signature and replay command.
#[track_caller]
fn told(text: &str) {
    for part in ["0x0000000000000001", SIGNATURE, REPLAY] {
        assert!(text.contains(part), "{part:?} is missing in\n{text}");
    }
}

/// Runs a script in which `$0` is the binary.
pub fn shell(script: &str, args: &[&str]) -> Called {
    let mut shell = start("bash");
    shell.args(["-c", script, BINARY]).args(args);
    shell.output().expect("there is a bash").into()
}

/// Lists a directory, including hidden entries.
fn names(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name());
    let mut names: Vec<String> = entries.map(|name| name.into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn a_failure_is_told_before_anything_else_is_done_with_it() {
    let out = folder("kept-first");
    for format in ["human", "json", "junit", "github", "markdown"] {
        let sweep = squall_unsaved(&[&SWEEP[..], &["--format", format, "--out", out.to_str().unwrap()]].concat());
        assert_eq!(sweep.code, Some(100), "{sweep:?}");
        told(&sweep.out);
        let first = if format == "human" { &sweep.out } else { &sweep.err };
        let lines: Vec<&str> = first.lines().take(2).collect();
        assert!(
            lines[0].starts_with("found 0x0000000000000001  leader-isolation  read-freshness/stale-read"),
            "{first}"
        );
        assert_eq!(lines[1].trim(), format!("replay: {REPLAY}"));
        if format == "json" {
            sweep.json();
        }
    }
}

#[test]
fn a_verdict_stands_without_its_files() {
    let blocked = file("kept-blocked", "file", "");
    let below = format!("{blocked}/below");
    let sweep = squall(&[&SWEEP[..], &["--out", &below, "--junit", &below, "--markdown", &below]].concat());
    assert_eq!(sweep.code, Some(100), "{sweep:?}");
    told(&sweep.out);
    assert!(
        sweep.err.contains("warning") && sweep.err.contains(&below),
        "{}",
        sweep.err
    );
    let files = [
        "--trace",
        &below,
        "--history",
        &below,
        "--capsule",
        &below,
        "--junit",
        &below,
    ];
    let run = squall(&[&["run"], &STALE[..], &files].concat());
    assert_eq!(run.code, Some(100), "{run:?}");
    told(&run.out);
    assert_eq!(run.err.matches("cannot be created").count(), 4, "{}", run.err);
    let run = squall(&["run", "calm", "--seed", "1", "--trace", "/dev/full"]);
    assert_eq!(run.code, Some(0), "{run:?}");
    assert!(
        run.err.contains("/dev/full: cannot be written") && !run.out.contains("trace "),
        "{run:?}"
    );
    let summary = command()
        .env("GITHUB_STEP_SUMMARY", &below)
        .args(SWEEP)
        .args(["--out", &below])
        .call();
    assert_eq!(summary.code, Some(100), "{summary:?}");
    told(&summary.out);
    // A command without a verdict fails if it cannot produce its output.
    let shrink = squall(&["shrink", "leader-isolation", "--bug", "L2", "--seed", "1", "-o", &below]);
    assert_eq!(shrink.code, Some(3), "{shrink:?}");
}

#[test]
fn a_verdict_stands_without_standard_output() {
    let out = folder("kept-stdout");
    for (command, code) in [
        (&SWEEP[..], 100),
        (&[&["run"], &STALE[..]].concat(), 100),
        (&["run", "calm", "--seed", "1"], 0),
    ] {
        let mut args = command.to_vec();
        if command[0] == "sweep" {
            args.extend(["--out", out.to_str().unwrap()]);
        }
        let full = shell(r#"SQUALL_ARTIFACTS=off "$0" "$@" > /dev/full"#, &args);
        full.assert_err(code, &["standard output cannot be written"]);
        let closed = unsaved_command().args(&args).stdout(closed_pipe()).output().unwrap();
        assert_eq!(closed.status.code(), Some(code), "{closed:?}");
        let gone = shell(r#""$0" "$@" >&- 2>&-"#, &args);
        assert_eq!(gone.code, Some(code), "{gone:?}");
        if code != 0 {
            told(&full.err);
        }
    }
}

#[test]
fn a_closed_pipe_changes_no_code() {
    let mut run = command();
    run.arg("run").args(STALE).stdout(closed_pipe()).stderr(closed_pipe());
    assert_eq!(run.status().unwrap().code(), Some(100));
}

#[test]
fn a_limit_on_the_size_of_files_costs_the_file_and_no_verdict() {
    let out = folder("kept-limit");
    let trace = out.join("trace.jsonl");
    fs::write(&trace, "old").unwrap();
    let run = shell(
        r#"ulimit -f 8; "$0" run "$@""#,
        &[&STALE[..], &["--trace", trace.to_str().unwrap()]].concat(),
    );
    assert_eq!(run.code, Some(100), "{run:?}");
    told(&run.out);
    assert!(run.err.contains("cannot be written"), "{}", run.err);
    assert_eq!(
        (fs::read(&trace).unwrap(), names(&out)),
        (b"old".to_vec(), vec!["trace.jsonl".to_owned()])
    );
}

#[test]
fn an_old_file_stays_until_there_is_a_better_one() {
    let out = folder("kept-old");
    let at = |name: &str| out.join(name).to_str().unwrap().to_owned();
    let (passing, mine) = (at("passing.capsule.json"), at("mine.capsule.json"));
    assert_eq!(
        squall(&["run", "calm", "--seed", "1", "--capsule", &passing]).code,
        Some(0)
    );
    fs::write(&mine, "mine").unwrap();
    let shrink = squall(&["shrink", &passing, "-o", &mine]);
    assert_eq!(shrink.code, Some(4), "{shrink:?}");
    assert_eq!(fs::read(&mine).unwrap(), b"mine");
    // Overwrite the input in place.
    let failing = at("failing.capsule.json");
    assert_eq!(
        squall(&[&["run"], &STALE[..], &["--capsule", &failing]].concat()).code,
        Some(100)
    );
    let before = fs::read(&failing).unwrap();
    let shrink = squall(&["shrink", &failing, "-o", &failing, "--attempts", "100"]);
    assert_eq!(shrink.code, Some(0), "{shrink:?}");
    assert!(fs::read(&failing).unwrap().len() < before.len());
    assert_eq!(squall(&["replay", &failing, "--expect", "same"]).code, Some(0));
    let shrink = squall(&["shrink", &passing, "-o", &passing]);
    assert_eq!(shrink.code, Some(4), "{shrink:?}");
    assert_eq!(squall(&["replay", &passing]).code, Some(0));
    assert_eq!(
        names(&out).len(),
        3,
        "no half of a file stays behind: {:?}",
        names(&out)
    );
}

#[test]
fn a_shrink_that_is_interrupted_keeps_its_best() {
    let out = folder("kept-shrink");
    let small = out.join("small.capsule.json");
    for signal in SIGNALS {
        // A fast machine may finish the whole search first. Then nothing was tested, and the signal must come sooner.
        let interrupt = |millis: u64| {
            let mut running = Running::start(&[&["shrink"], &STALE[..], &["-o", small.to_str().unwrap()]].concat());
            let shrink = running.wait_for_output("found").stop_after_cpu(millis, signal);
            (shrink.code != Some(0)).then_some(shrink)
        };
        let shrink = [40, 20, 10, 10, 0, 0, 0, 0].into_iter().find_map(interrupt).unwrap();
        assert_eq!(shrink.code, Some(code_after(signal)), "{shrink:?}");
        told(&shrink.out);
        assert!(shrink.out.contains("INTERRUPTED after "), "{}", shrink.out);
        assert_eq!(
            squall(&["replay", small.to_str().unwrap(), "--expect", "same"]).code,
            Some(0)
        );
        fs::remove_file(&small).unwrap();
    }
    assert_eq!(names(&out), Vec::<String>::new());
}

/// A sweep whose runs fail in several ways.
const LONG: [&str; 9] = [
    "calm",
    "storm",
    "--seeds",
    "0..24",
    "--bug",
    "E7",
    "--max-fail",
    "0",
    "-q",
];

pub fn report(out: &Path) -> serde_json::Value {
    let mut report = read_json(out.join("results.json"));
    report["time"].take();
    // Each report has paths in its own output directory.
    let folder = out.to_str().unwrap();
    serde_json::from_str(&report.to_string().replace(folder, "OUT")).unwrap()
}

/// Extracts the signatures of the failures reported in the output.
pub fn found_in(told: &str) -> Vec<String> {
    let found = told.lines().filter(|line| line.starts_with("found "));
    found
        .map(|line| line.split_whitespace().nth(3).unwrap().to_owned())
        .collect()
}

/// Starts a sweep, then kills and resumes it after each amount of processor time, and lets it finish. Returns the
/// accumulated output.
pub fn killed_and_resumed(out: &Path, swept: &[&str], after_ms: &[u64]) -> String {
    let folder = out.to_str().unwrap();
    let mut told = String::new();
    for (number, after) in after_ms.iter().enumerate() {
        let again = ["--resume", folder, "-q"];
        let args = if number == 0 {
            [swept, &["--out", folder]].concat()
        } else {
            again.to_vec()
        };
        let mut running = Running::start(&[&["sweep"], &args[..]].concat());
        told += &running.stop_after_cpu(*after, Signal::KILL).out;
    }
    if !out.join("journal.jsonl").exists() {
        told += &squall(&[&["sweep"], swept, &["--out", folder]].concat()).out;
        return told;
    }
    let last = squall(&["sweep", "--resume", folder, "-q"]);
    assert_eq!(last.code, Some(100), "{last:?}");
    told + &last.out
}

#[test]
fn a_sweep_that_was_killed_goes_on_and_comes_to_the_same() {
    let (whole, killed) = (folder("kept-whole"), folder("kept-killed"));
    let sweep = squall(&[&["sweep"], &LONG[..], &["--out", whole.to_str().unwrap()]].concat());
    assert_eq!(sweep.code, Some(100), "{sweep:?}");
    let told = killed_and_resumed(&killed, &LONG, &[200, 150, 250]);
    assert_eq!(report(&whole), report(&killed));
    let found = found_in(&told);
    assert!(!found.is_empty(), "{told}");
    let report = report(&killed).to_string();
    for signature in found {
        assert!(report.contains(&signature), "{signature} is lost");
    }
    // Resume once more, although nothing is left to run.
    let again = squall_unsaved(&["sweep", "--resume", killed.to_str().unwrap(), "-q"]);
    assert_eq!(again.code, Some(100), "{again:?}");
}

#[test]
fn a_journal_may_be_torn_at_its_end_and_is_of_one_sweep_alone() {
    let out = folder("kept-journal");
    let folder = out.to_str().unwrap();
    let journal = out.join("journal.jsonl");
    let swept = ["calm", "--seeds", "0..8", "-q"];
    assert_eq!(
        squall(&[&["sweep"], &swept[..], &["--out", folder]].concat()).code,
        Some(0)
    );
    let whole = fs::read_to_string(&journal).unwrap();
    let before = report(&out);
    assert!(
        whole.lines().count() >= 3 && whole.lines().last().unwrap().starts_with("{\"kind\":\"end\","),
        "{whole}"
    );
    for cut in [1, 5, 20, 200, whole.len() - whole.lines().next().unwrap().len() - 1] {
        fs::write(&journal, &whole[..whole.len() - cut]).unwrap();
        fs::remove_file(out.join("results.json")).unwrap();
        let resumed = squall(&["sweep", "--resume", folder, "-q"]);
        assert_eq!(resumed.code, Some(0), "cut by {cut}: {resumed:?}");
        assert_eq!(report(&out), before, "cut by {cut}");
    }
    let refused = |args: &[&str], text: &str| {
        let refused = squall(&[&["sweep", "--resume", folder], args].concat());
        assert!(
            refused.code == Some(3) && refused.out.is_empty() && refused.err.contains(text),
            "{refused:?}"
        );
    };
    refused(
        &["storm"],
        "it is the journal of a different sweep, of the scenarios calm, not storm",
    );
    refused(&["--seeds", "0..9"], "of the seeds 8 from 0 up, not 9 from 0 up");
    refused(&["calm", "--bug", "E7"], "with the planted bug none, not E7");
    refused(
        &["calm", "--set", "cluster.nodes=5"],
        "of the scenario `calm` with different settings",
    );
    refused(&["--max-fail", "0"], "with --max-fail 1, not 0");
    assert_eq!(
        squall(&["sweep", "--resume", folder, "calm", "--seeds", "0..8"]).code,
        Some(0)
    );
    for (from, to, text) in [
        (
            "squall-journal/1",
            "squall-journal/9",
            "line 1: it was written by squall ",
        ),
        (
            "\"build\":\"",
            "\"build\":\"0",
            "line 1: it was written by a different build",
        ),
        ("nodes", "nodez", "line 1: a scenario in it has been changed"),
        (
            "\"from\":0",
            "\"from\":1",
            "line 2: the record starts at run 1, but the previous ones end at 0",
        ),
        (
            "\"kind\":\"progressed\"",
            "\"kind\":\"progress\"",
            "line 2: invalid sweep record",
        ),
    ] {
        assert!(whole.contains(from), "{from}: {whole}");
        fs::write(&journal, whole.replacen(from, to, 1)).unwrap();
        refused(&[], text);
    }
    fs::write(&journal, "").unwrap();
    refused(&[], "line 1: it is cut off");
    fs::remove_file(&journal).unwrap();
    refused(&[], "there is no journal.jsonl in it");
}

#[test]
fn a_new_sweep_leaves_the_last_ones_results_until_it_has_its_own() {
    let out = folder("kept-results");
    let folder = out.to_str().unwrap();
    fs::write(out.join("results.json"), "old").unwrap();
    let mut running = Running::start(&["sweep", "calm", ENDLESS, "--out", folder]);
    running.wait_for_file(&out.join("journal.jsonl"), "").stop(Signal::KILL);
    assert_eq!(fs::read(out.join("results.json")).unwrap(), b"old");
    // The journal of an unfinished sweep is kept next to the new one.
    let next = squall(&["sweep", "calm", "--seeds", "0..1", "--out", folder]);
    next.assert_err(0, &["kept as "]);
    assert!(out.join("journal.previous.jsonl").exists() && fs::read(out.join("results.json")).unwrap() != b"old");
}

#[test]
fn signals_end_a_sweep_with_what_it_has() {
    for signal in SIGNALS {
        let out = folder(&format!("kept-signal-{}", signal.as_raw()));
        let swept = ["sweep", "calm", "storm", ENDLESS, "--bug", "E7", "--max-fail", "0"];
        let mut running = Running::start(&[&swept[..], &["--out", out.to_str().unwrap()]].concat());
        let sweep = running
            .wait_for_file(&out.join("journal.jsonl"), "\"first\":[")
            .stop(signal);
        assert_eq!(sweep.code, Some(code_after(signal)), "{sweep:?}");
        let mut lines = sweep.out.lines();
        let verdict = lines.find(|line| line.starts_with("INTERRUPTED after "));
        assert!(verdict.is_some_and(|line| line.contains(" failed")), "{}", sweep.out);
        let report = report(&out);
        assert_eq!(report["interrupted"], true);
        assert!(!report["failures"].as_array().unwrap().is_empty());
    }
}

#[test]
fn a_repeated_sigterm_keeps_the_report_which_says_that_runs_are_missing() {
    let out = folder("kept-twice");
    let mut running = Running::start(&[
        "sweep",
        "storm",
        ENDLESS,
        "--format=junit",
        "--out",
        out.to_str().unwrap(),
    ]);
    running.wait_for_file(&out.join("journal.jsonl"), "");
    // Two signals of one kind count as one unless the first has been taken, so give the process a turn in between.
    for _ in 0..2 {
        running
            .signal(Signal::TERM)
            .wait_until(|process| !has_pending_signal(process));
    }
    let sweep = running.stop(Signal::TERM);
    sweep.assert_out(143, &["the rest of the sweep", "errors=\"1\""]);
}

/// Returns whether a process that is still alive has not yet taken a signal that was sent to it.
fn has_pending_signal(process: u32) -> bool {
    let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("ShdPnd:"));
    !status.contains("State:\tZ") && mask.is_some_and(|mask| u64::from_str_radix(mask.trim(), 16) != Ok(0))
}
