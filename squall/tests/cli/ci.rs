//! Tests of the CI reports of `squall run`, `sweep` and `replay`.

use super::{CallExt, assert_contains, command, folder, squall, squall_unsaved, start};
use quick_junit::{Report, TestCaseStatus};

const BUG: [&str; 6] = ["leader-isolation", "--bug", "L2", "--seeds", "0..3", "-q"];

fn report(xml: &str) -> Report {
    Report::deserialize_from_str(xml).unwrap_or_else(|error| panic!("{error}\n{xml}"))
}

#[test]
fn a_sweep_writes_junit_annotations_and_a_summary_with_the_line_that_replays_each_failure() {
    let folder = folder("ci-sweep");
    let at = |name: &str| folder.join(name).to_str().unwrap().to_owned();
    let (junit, markdown, step) = (at("junit.xml"), at("summary.md"), at("step.md"));
    std::fs::write(&step, "of another step\n").unwrap();
    let files = [
        "--junit",
        &junit,
        "--markdown",
        &markdown,
        "--format",
        "github",
        "--out",
        &at("out"),
    ];
    let sweep = command()
        .env("GITHUB_STEP_SUMMARY", &step)
        .arg("sweep")
        .args(BUG)
        .args(files)
        .output()
        .unwrap();
    assert_eq!(sweep.status.code(), Some(100));
    let replay = "squall run leader-isolation --seed 0x0000000000000001 --bug L2";
    let out = String::from_utf8(sweep.stdout).unwrap();
    let error = out.lines().next().unwrap();
    assert!(
        error.starts_with("::error title=leader-isolation%3A read-freshness/stale-read::"),
        "{out}"
    );
    assert!(
        error.contains(&format!("%0Aseed: 0x0000000000000001%0Areplay: {replay}%0A")),
        "{out}"
    );
    assert!(
        out.lines()
            .last()
            .unwrap()
            .starts_with("::notice title=squall sweep::FAIL 1 of "),
        "{out}"
    );
    let report = report(&std::fs::read_to_string(&junit).unwrap());
    let cases = &report.test_suites[0].test_cases;
    assert_eq!((cases.len(), report.failures), (1, 1));
    assert!(matches!(cases[0].status, TestCaseStatus::NonSuccess { .. }));
    assert!(cases[0].system_out.as_ref().unwrap().as_str().contains(replay));
    let told = folder.join("out/failures/read-freshness--stale-read/explained.txt");
    let told = std::fs::read_to_string(told).unwrap();
    assert!(
        told.contains("violates read-freshness") && !told.contains('\u{1b}'),
        "{told}"
    );
    let summary = std::fs::read_to_string(&markdown).unwrap();
    assert_contains(
        &summary,
        &[
            "| failure | scenario | seed | tried |",
            "| read-freshness/stale-read | leader-isolation | `0x0000000000000001` | 1 |",
        ],
    );
    assert!(summary.contains(replay), "{summary}");
    assert!(summary.contains("violates read-freshness"), "the story: {summary}");
    assert!(cases[0].time.is_some());
    assert_eq!(
        std::fs::read_to_string(&step).unwrap(),
        format!("of another step\n{summary}")
    );
}

#[test]
fn a_step_summary_stays_within_what_github_takes() {
    const MAX: usize = 1 << 20;
    for (room, said) in [(400, "no room here for all failures"), (10, "the summary is left out")] {
        let step = super::file("ci-full", "step.md", "x".repeat(MAX - room));
        let run = [
            "run",
            "leader-isolation",
            "--bug=L2",
            "--seed=1",
            "--step-summary",
            &step,
        ];
        let err = command()
            .current_dir(folder("ci-full-run"))
            .args(run)
            .output()
            .unwrap()
            .stderr;
        let summary = std::fs::read_to_string(&step).unwrap();
        assert!(summary.len() <= MAX, "{}", summary.len());
        let all = summary[MAX - room..].to_owned() + &String::from_utf8(err).unwrap();
        assert!(all.contains(said), "{all}");
    }
}

#[test]
fn run_and_replay_write_them_too() {
    let folder = folder("ci-run");
    let trace = folder.join("trace.jsonl").to_str().unwrap().to_owned();
    let run = squall(&["run", "calm", "--seed", "1", "--trace", &trace, "--format", "junit"]);
    let passed = report(&run.out);
    assert_eq!((run.code, passed.tests, passed.failures), (Some(0), 1, 0));
    assert_eq!(
        passed.test_suites[0].test_cases[0].classname.as_ref().unwrap().as_str(),
        "calm"
    );
    let replay = squall(&["replay", &trace, "--format", "markdown"]);
    assert_eq!(replay.code, Some(0));
    assert!(
        replay
            .out
            .starts_with("### squall replay: PASS 0x0000000000000001  calm\n"),
        "{}",
        replay.out
    );
    let text = std::fs::read_to_string(&trace).unwrap();
    let (body, footer) = text.trim_end().rsplit_once('\n').unwrap();
    let (before, after) = footer.split_once("\"digest\":\"").unwrap();
    std::fs::write(&trace, format!("{body}\n{before}\"digest\":\"0{}\n", &after[1..])).unwrap();
    let differs = squall(&["replay", &trace, "--format", "junit"]);
    let differs = (differs.code, report(&differs.out));
    assert_eq!(
        (differs.0, differs.1.failures),
        (Some(103), 1),
        "another digest is a failure"
    );
}

#[test]
fn a_command_without_such_a_format_says_so() {
    for format in ["junit", "github", "markdown"] {
        let refused = squall(&["list", "scenarios", "--format", format]);
        refused.assert_err(2, &["use --format human or json"]);
    }
    let passed = squall(&["run", "calm", "--seed", "1", "--junit", "/dev/null/x.xml"]);
    passed.assert_err(0, &["/dev/null/x.xml: cannot be created"]);
}

#[test]
fn completions_and_manual_pages_are_there_for_every_command() {
    let bash = squall(&["completions", "bash"]);
    bash.assert_out(0, &["squall__subcmd__sweep"]);
    assert_eq!(squall(&["completions", "cobol"]).code, Some(2));
    let folder = folder("man").join("man1");
    let written = squall(&["man", "--dir", folder.to_str().unwrap()]);
    assert_eq!(written.code, Some(0), "{written:?}");
    for page in ["squall.1", "squall-sweep.1", "squall-bugs-run.1", "squall-explain.1"] {
        let text = std::fs::read_to_string(folder.join(page)).unwrap_or_else(|error| panic!("{page}: {error}"));
        assert!(text.contains(".SH NAME"), "{page}");
    }
    assert!(squall(&["man"]).out.contains(".TH squall 1"));
}

#[test]
fn every_scenario_has_a_case_and_none_that_failed_counts_as_passed() {
    let text = include_str!("../../../systems/raft-kv/scenarios/leader-isolation.toml");
    let twin = super::file("ci-twin", "twin.toml", text.replace("\"leader-isolation\"", "\"twin\""));
    let sweep = |max_fail, format| {
        let options = ["--bug=L2", "--seeds=1+1", "--max-fail", max_fail, "--format", format];
        squall_unsaved(&[&["sweep", &twin, "leader-isolation"], &options[..]].concat()).out
    };
    let both = report(&sweep("0", "junit"));
    assert_eq!((both.tests, both.failures), (2, 2));
    assert!(sweep("1", "junit").contains("<skipped"));
    let line = text.lines().position(|line| line.starts_with("name = ")).unwrap() + 1;
    let annotations = sweep("1", "github");
    assert_contains(&annotations, &[&format!("twin.toml,line={line},")]);
}

#[test]
fn every_report_names_the_code_and_gets_its_folder() {
    let at = folder("ci-code");
    let git = |line: &str| {
        let mut git = start("git");
        git.current_dir(&at)
            .args(["-c", "user.name=a", "-c", "user.email=a@example.invalid"]);
        git.args(line.split(' ')).call().out
    };
    let call = |line: &str| {
        let reports = "--junit new/junit/j.xml --markdown new/m.md --step-summary step/s.md";
        let _ = std::fs::remove_dir_all(at.join("new"));
        let mut squall = command();
        squall.current_dir(&at).args(line.split(' ')).args(reports.split(' '));
        let called = squall.call();
        assert!(called.code == Some(0) && !called.err.contains("warning"), "{called:?}");
    };
    let read = |name: &str| std::fs::read_to_string(at.join(name)).unwrap();
    git("init -q");
    git("commit -q --allow-empty -m first");
    let commit = git("rev-parse HEAD");
    let named = format!("commit {}, build ", &commit[..10]);
    call("run calm --seed 0");
    for name in ["new/junit/j.xml", "new/m.md", "step/s.md"] {
        assert!(read(name).contains(&named), "{name}");
    }
    call("sweep calm --seeds 0..1 --out swept");
    // A merge names the commit of the runs, and not its own.
    git("commit -q --allow-empty -m second");
    call("merge swept --out merged");
    for name in ["new/junit/j.xml", "new/m.md", "swept/report.html", "merged/report.html"] {
        assert!(read(name).contains(&named), "{name}");
    }
    let results: serde_json::Value = serde_json::from_str(&read("merged/results.json")).unwrap();
    assert_eq!(results["code"]["commit"], commit.trim());
    assert_eq!(
        results["code"]["tool_commit"].as_str(),
        option_env!("SQUALL_BUILT_FROM")
    );
}

#[test]
fn the_version_has_the_commit_of_the_checkout() {
    let mut git = start("git");
    git.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
        .args(["rev-parse", "HEAD"]);
    let head = git.call().out;
    // An archive of the sources has no history.
    let stamp = include_str!("../../COMMIT");
    let commit = if stamp.starts_with('$') { head.as_str() } else { stamp };
    let known = commit.get(..10).map(|digits| format!(" (commit {digits})"));
    let version = format!("squall {}{}\n", env!("CARGO_PKG_VERSION"), known.unwrap_or_default());
    assert_eq!(squall(&["--version"]).out, version);
}

#[test]
fn a_sweep_that_is_given_a_number_of_runs_suggests_seeds() {
    for runs in [&["--runs", "5"][..], &["--runs=5"]] {
        let refused = squall(&[&["sweep", "storm"], runs].concat());
        assert_eq!(refused.code, Some(2));
        assert!(
            refused.err.contains("--seeds 0..5") && !refused.err.contains("--run-time"),
            "{refused:?}"
        );
    }
}
