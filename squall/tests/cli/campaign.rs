//! Tests of `squall campaign`, which carries state from night to night.

use super::{CallExt, Called, command, folder, squall, start};
use serde_json::Value;
use std::fs;
use std::path::Path;

const STALE: &str = "read-freshness/stale-read";

/// Runs one night of `leader-isolation` with the given number of runs. A failure gets its capsule, but is not shrunk.
fn night(at: &str, runs: &str, more: &[&str]) -> Called {
    let args = [
        "campaign",
        "run",
        at,
        "leader-isolation",
        "--runs",
        runs,
        "--shrink-time",
        "0s",
        "--commit",
        "c1",
    ];
    squall(&[&args[..], more].concat())
}

fn ledger(at: &Path) -> Vec<Value> {
    let text = fs::read_to_string(at.join("campaign.jsonl")).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn each_night_runs_new_seeds_and_tells_a_failure_once() {
    let at = folder("campaign");
    let path = at.to_str().unwrap();
    let first = night(path, "6", &["--bug", "L2"]);
    assert_eq!(first.code, Some(100), "{first:?}");
    assert_eq!(first.out.matches("found 0x").count(), 1, "{first:?}");
    assert!(first.out.contains("new         read-freshness/stale-read"), "{first:?}");
    let second = night(path, "3", &["--bug", "L2"]);
    second.assert_out(100, &["known       1 still fails"]);
    assert!(!second.out.contains("\nnew  "), "{second:?}");
    assert!(
        !second.out.contains("story:") || !second.out.contains("found 0x"),
        "{second:?}"
    );
    // Without its capsule, the seed is rerun with its original planted bug, even though tonight's command omits it.
    let capsule = at.join("failures/read-freshness--stale-read/capsule.json");
    fs::remove_file(&capsule).unwrap_or_else(|error| panic!("{error}: {first:?}"));
    let third = night(path, "1", &["--format", "json"]);
    let document = third.json();
    assert_eq!((third.code, &document["night"]), (Some(100), &3.into()), "{third:?}");
    assert_eq!(document["retried"][0]["now"], "fails", "{document}");
    assert_eq!(document["weights"][0]["because"][0], "failed lately", "{document}");
    assert_eq!(document["sweep"]["known"][0]["signature"], STALE, "{document}");
    assert!(capsule.is_file(), "what was missing has been made");
    // The run passes on a different build without the bug.
    let text = fs::read_to_string(at.join("campaign.jsonl")).unwrap();
    let mended = text
        .replace(",\"bug\":\"L2\"", "")
        .replace("\"build\":\"", "\"build\":\"x");
    fs::write(at.join("campaign.jsonl"), mended).unwrap();
    fs::remove_file(&capsule).unwrap();
    let fourth = night(path, "1", &["--format", "json"]);
    assert_eq!(fourth.code, Some(0), "{fourth:?}");
    assert_eq!(fourth.json()["retried"][0]["now"], "passes", "{fourth:?}");
    let runs: Vec<(u64, u64)> = ledger(&at)
        .iter()
        .filter(|entry| entry["kind"] == "batch")
        .map(|batch| (batch["first"].as_u64().unwrap(), batch["runs"].as_u64().unwrap()))
        .collect();
    let mut next = 0;
    for (first, runs) in &runs {
        assert_eq!(*first, next, "{runs:?}");
        next += runs;
    }
    assert_eq!(next, 11, "{runs:?}");
    let report = squall(&["campaign", "report", path]);
    assert!(
        report.out.contains(STALE) && report.out.contains("passes now"),
        "{report:?}"
    );
    assert!(report.out.contains("4 nights  11 runs  nothing is open"), "{report:?}");
    let page = fs::read_to_string(at.join("campaign.html")).unwrap();
    assert!(page.contains("Nothing is open") && page.contains(STALE), "{page}");
    assert!(
        fs::read_to_string(at.join("badge.svg"))
            .unwrap()
            .contains("11 runs, 0 open")
    );
}

#[test]
fn a_short_night_begins_with_what_has_run_least() {
    let at = folder("campaign-short");
    let ran = |_| {
        let called = squall(&[
            "campaign",
            "run",
            at.to_str().unwrap(),
            "calm",
            "gusts",
            "--runs",
            "2",
            "--format",
            "json",
        ]);
        assert_eq!(called.json()["waiting"], 1, "{called:?}");
        called.json()["sweep"]["scenarios"][0]["name"].clone()
    };
    assert_eq!([0, 1, 2].map(ran), ["calm", "gusts", "calm"]);
}

#[test]
fn a_night_that_is_over_before_its_first_run_leaves_a_ledger_that_can_be_read() {
    let at = folder("campaign-no-time");
    let path = at.to_str().unwrap();
    let run = |time: &str| squall(&["campaign", "run", path, "calm", "--time", time]);
    for time in ["0s", "0s", "1ms", "60ms"] {
        let called = run(time);
        assert!(matches!(called.code, Some(0 | 4)), "{called:?}");
    }
    assert_eq!(squall(&["campaign", "report", path]).code, Some(0));
}

#[test]
fn a_night_that_was_cut_off_is_followed_by_another() {
    let at = folder("campaign-cut");
    let path = at.to_str().unwrap();
    assert_eq!(night(path, "2", &[]).code, Some(0));
    let ledger = at.join("campaign.jsonl");
    let whole = fs::read_to_string(&ledger).unwrap();
    let end = whole.rfind("{\"kind\":\"end\"").unwrap();
    fs::write(&ledger, &whole[..end + 9]).unwrap();
    let next = night(path, "1", &["--format", "json"]);
    assert_eq!((next.code, &next.json()["night"]), (Some(0), &2.into()), "{next:?}");
    let report = squall(&["campaign", "report", path, "--format", "json"]).json();
    assert_eq!(report["nights"][1]["is_over"], false, "{report}");
    assert_eq!(report["nights"][0]["is_over"], true, "{report}");
}

#[test]
fn wrong_input_of_a_campaign_is_refused_where_it_is() {
    let at = folder("campaign-wrong");
    let path = at.to_str().unwrap();
    let refused = |args: &[&str], code: i32, said: &str| {
        let called = squall(&[&["campaign"], args].concat());
        assert!(called.code == Some(code) && called.err.contains(said), "{called:?}");
    };
    refused(&["report", path], 3, "there is no campaign.jsonl in it");
    refused(&["run", path, "calm"], 2, "--time");
    refused(
        &["run", path, "calm", "--runs", "1", "--weight", "storm=2"],
        2,
        "is not part of this night",
    );
    refused(
        &["run", path, "calm", "--runs", "1", "--weight", "calm=0"],
        4,
        "nothing to run",
    );
    fs::write(
        at.join("campaign.jsonl"),
        "{\"schema\":\"squall-campaign/9\",\"tool\":\"squall 9\"}\n",
    )
    .unwrap();
    refused(&["run", path, "calm", "--runs", "1"], 3, "squall-campaign/9");
    let head = "{\"schema\":\"squall-campaign/1\",\"tool\":\"squall\"}\n";
    fs::write(at.join("campaign.jsonl"), format!("{head}{{\"kind\":\"end\"}}\n")).unwrap();
    refused(&["report", path], 3, "line 2");
    fs::write(at.join("campaign.jsonl"), head).unwrap();
    refused(
        &[
            "bisect",
            path,
            "linearizable/kv",
            "--good",
            "HEAD",
            "--build",
            "true",
            "--program",
            "x",
        ],
        2,
        "no night has found `linearizable/kv`",
    );
}

/// The repository's program is a script that reports the capsule's outcome, which changes at one commit.
#[cfg(unix)]
#[test]
fn the_commit_that_brought_a_failure_is_found() {
    let at = folder("campaign-bisect");
    let nights = at.join("nights");
    let path = nights.to_str().unwrap();
    assert_eq!(night(path, "4", &["--bug", "L2"]).code, Some(100));
    let repository = at.join("repository");
    fs::create_dir(&repository).unwrap();
    let git = |args: &[&str]| {
        let mut git = start("git");
        git.current_dir(&repository)
            .args(["-c", "user.name=n", "-c", "user.email=e"])
            .args(args);
        let output = git.output().unwrap();
        assert!(output.status.success(), "{args:?}: {output:?}");
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    };
    git(&["init", "--quiet"]);
    let mut commits = Vec::new();
    for number in 0..9 {
        // The fourth commit does not build.
        let build = if number == 3 {
            "exit 1"
        } else {
            "cp source program; chmod +x program"
        };
        let code = if number < 6 { 0 } else { 100 };
        fs::write(repository.join("build.sh"), build).unwrap();
        fs::write(
            repository.join("source"),
            format!("#!/bin/sh\n# {number}\ntest -f \"$2\" || exit 3\nexit {code}\n"),
        )
        .unwrap();
        git(&["add", "."]);
        git(&["commit", "--quiet", "-m", &format!("change {number}")]);
        commits.push(git(&["rev-parse", "HEAD"]));
    }
    let bisect = |good: &str| -> Called {
        let args = ["campaign", "bisect", path, STALE, "--good", good, "--bad", "HEAD"];
        let more = ["--build", "sh build.sh", "--program", "program"];
        command().current_dir(&repository).args(args).args(more).call()
    };
    let found = bisect(&commits[0]);
    found.assert_out(0, &["change 6"]);
    let report = squall(&["campaign", "report", path, "--format", "json"]).json();
    assert_eq!(report["failures"][0]["since"], commits[6].as_str(), "{report}");
    let refused = bisect(&commits[7]);
    refused.assert_err(2, &["its capsule fails there"]);
    assert_eq!(git(&["worktree", "list"]).lines().count(), 1, "nothing stays behind");

    // A build that lived on would hold standard error open, and so be heard.
    #[cfg(target_os = "linux")]
    for signal in [rustix::process::Signal::TERM, rustix::process::Signal::KILL] {
        let mark = at.join(format!("building-{}", signal.as_raw()));
        let build = format!("(echo yes >'{}'; sleep 60; echo outlived >&2); true", mark.display());
        let mut command = command();
        command
            .current_dir(&repository)
            .env("TMPDIR", &at)
            .args([
                "campaign",
                "bisect",
                path,
                STALE,
                "--good",
                &commits[0],
                "--bad",
                "HEAD",
            ])
            .args(["--build", &build, "--program", "program"]);
        let ended = super::running::Running::spawn(&mut command)
            .wait_for_file(&mark, "yes")
            .stop(signal);
        assert!(!ended.err.contains("outlived"), "{ended:?}");
    }
}

#[test]
fn a_failure_that_the_corpus_shows_is_not_new() {
    let at = folder("campaign-corpus");
    let corpus = concat!(env!("CARGO_MANIFEST_DIR"), "/../corpus");
    let called = night(
        at.to_str().unwrap(),
        "2",
        &["--bug", "L2", "--corpus", corpus, "--format", "json"],
    );
    let document = called.json();
    assert_eq!(
        (called.code, &document["new"]),
        (Some(100), &serde_json::json!([])),
        "{called:?}"
    );
    assert!(
        document["in_corpus"][STALE]
            .as_str()
            .unwrap()
            .contains("l2-read-freshness")
    );
    assert!(at.join("failures/read-freshness--stale-read/capsule.json").is_file());
}

#[test]
fn a_night_ends_when_its_processor_time_is_spent() {
    let at = folder("campaign-cpu");
    let called = night(
        at.to_str().unwrap(),
        "1000000",
        &["--cpu-time", "300ms", "--format", "json"],
    );
    assert!((1..1_000_000).contains(&called.json()["sweep"]["total"]["runs"].as_u64().unwrap()));
}
