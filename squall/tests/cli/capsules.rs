//! End-to-end tests of capsules: expected and unexpected replay outcomes, corpora, CI reports and conversions.

use super::{Called, assert_contains, folder, read_json, squall};
use quick_junit::{Report, TestCaseStatus};
use serde_json::Value;
use std::fs;
use std::path::Path;

/// Fixtures: the capsule of a stale read, copies with an edited outcome, and the capsule of a passing run.
struct Files {
    stale: String,
    folder: std::path::PathBuf,
}

impl Files {
    fn new(test: &str) -> Self {
        let folder = folder(test);
        let files = Self {
            stale: folder.join("stale.capsule.json").to_str().unwrap().to_owned(),
            folder,
        };
        let bug = ["run", "leader-isolation", "--seed", "1", "--bug", "L2", "-q"];
        let made = squall(&[&bug[..], &["--capsule", &files.stale]].concat());
        assert_eq!(made.code, Some(100), "{made:?}");
        files
    }

    fn at(&self, name: &str) -> String {
        self.folder.join(name).to_str().unwrap().to_owned()
    }

    /// Copies the stale read's capsule with one outcome field changed.
    fn with(&self, name: &str, key: &str, value: Value) -> String {
        let mut capsule = read_json(&self.stale);
        capsule["outcome"][key] = value;
        let path = self.at(name);
        fs::write(&path, capsule.to_string()).unwrap();
        path
    }
}

fn report(called: &Called) -> Report {
    Report::deserialize_from_str(&called.out).unwrap_or_else(|error| panic!("{error}\n{called:?}"))
}

#[test]
fn a_replay_ends_as_expected_or_says_how_it_did_not() {
    let files = Files::new("capsule-replay");
    let replay = |file: &str, expect: &str| squall(&["replay", file, "--expect", expect]);
    let same = squall(&["replay", &files.stale]);
    same.assert_out(
        0,
        &["REPRODUCED: the capsule says read-freshness/stale-read; every event is the same"],
    );
    assert_eq!(replay(&files.stale, "same").code, Some(0));
    let not_mended = replay(&files.stale, "pass");
    not_mended.assert_out(100, &["expected: a run without a failure"]);
    let digest = "0".repeat(64);
    let other = files.with("other.capsule.json", "digest", digest.into());
    let stale = replay(&other, "same");
    stale.assert_out(103, &["REPRODUCED", "stale"]);
    assert_eq!(
        replay(&other, "fail").code,
        Some(0),
        "the failure is the same, whatever came before it"
    );
    let another = files.with("another.capsule.json", "signature", "linearizable/kv".into());
    let changed = replay(&another, "fail");
    changed.assert_out(97, &["ANOTHER FAILURE: the capsule says linearizable/kv"]);
    let refused = squall(&["replay", "0x1", "--expect", "pass"]);
    refused.assert_err(2, &["--expect is for capsules"]);
}

#[test]
fn continuous_integration_reads_of_a_replayed_capsule() {
    let files = Files::new("capsule-ci");
    let (junit, markdown) = (files.at("junit.xml"), files.at("summary.md"));
    let reports = ["--junit", &junit, "--markdown", &markdown, "--format", "github"];
    let good = squall(&[&["replay", &files.stale][..], &reports].concat());
    assert_eq!(good.code, Some(0), "{good:?}");
    assert!(
        good.out.starts_with("::notice title=squall replay::PASS ") && good.out.lines().count() == 1,
        "{}",
        good.out
    );
    let passed = Report::deserialize_from_str(&fs::read_to_string(&junit).unwrap()).unwrap();
    assert_eq!((passed.tests, passed.failures, passed.errors), (1, 0, 0));
    assert!(fs::read_to_string(&markdown).unwrap().contains("1 capsule passed."));
    let another = files.with("another.capsule.json", "signature", "linearizable/kv".into());
    let bad = squall(&["replay", &another, "--format", "junit"]);
    assert_eq!(bad.code, Some(97));
    let bad = report(&bad);
    assert_eq!((bad.tests, bad.failures), (1, 1));
    let case = &bad.test_suites[0].test_cases[0];
    assert_eq!(
        (case.name.as_str(), case.classname.as_ref().unwrap().as_str()),
        ("capsule/another", "leader-isolation")
    );
    let TestCaseStatus::NonSuccess { message, .. } = &case.status else {
        panic!("{case:?}");
    };
    assert!(
        message
            .as_ref()
            .unwrap()
            .as_str()
            .starts_with("the capsule says linearizable/kv; now: ")
    );
    let out = case.system_out.as_ref().unwrap().as_str();
    assert_contains(out, &["replay: squall replay ", "another.capsule.json"]);
    let annotated = squall(&["replay", &another, "--format", "github"]).out;
    assert!(
        annotated.starts_with("::error file=") && annotated.contains("title=leader-isolation%3A capsule/another::"),
        "{annotated}"
    );
    let table = squall(&["replay", &another, "--format", "markdown"]).out;
    assert!(
        table.starts_with("### squall replay: FAIL ") && table.contains("| capsule/another | leader-isolation |"),
        "{table}"
    );
}

#[test]
fn a_folder_of_capsules_is_added_to_verified_and_pruned() {
    let files = Files::new("capsule-corpus");
    let dir = files.at("corpus");
    let added = squall(&["corpus", "add", &files.stale, "--dir", &dir]);
    assert_eq!(added.code, Some(0), "{added:?}");
    let kept = Path::new(&dir).join("l2-read-freshness--stale-read.capsule.json");
    assert!(kept.exists(), "{}", added.out);
    let again = squall(&["corpus", "add", &files.stale, "--dir", &dir]);
    assert_contains(&again.out, &["has the same failure and is not larger"]);
    let mut outdated = read_json(&kept);
    outdated["outcome"]["digest"] = "0".repeat(32).into();
    fs::write(&kept, outdated.to_string()).unwrap();
    squall(&["corpus", "add", &files.stale, "--dir", &dir]).assert_out(0, &["added as"]);
    let mended = squall(&["corpus", "add", &files.stale, "--expect-pass", "--dir", &dir]);
    mended.assert_err(3, &["does not end as expected"]);
    let verify = |more: &[&str]| squall(&[&["corpus", "verify", &dir][..], more].concat());
    assert_eq!(verify(&["--same"]).code, Some(0));
    // Add a duplicate of the same size and failure, and a capsule whose failure has changed.
    fs::copy(&files.stale, Path::new(&dir).join("zz-copy.capsule.json")).unwrap();
    let another = files.with("corpus/another.capsule.json", "signature", "linearizable/kv".into());
    let digest = "0".repeat(64);
    files.with("corpus/other.capsule.json", "digest", digest.into());
    let bad = verify(&["--format", "junit"]);
    assert_eq!(bad.code, Some(97), "{bad:?}");
    let bad = report(&bad);
    assert_eq!((bad.tests, bad.failures), (4, 1));
    assert_eq!(
        verify(&["--same"]).code,
        Some(103),
        "a stale one counts if it is asked for"
    );
    let junit = files.at("junit.xml");
    let annotated = verify(&["--format", "github", "--junit", &junit]);
    assert_contains(
        &annotated.out,
        &["::notice title=squall corpus verify::FAIL 4 capsules, of which 1 did not end as expected"],
    );
    assert!(fs::read_to_string(&junit).unwrap().contains("squall replay "));
    assert!(verify(&["--format", "markdown"]).out.contains("3 capsules passed."));
    assert_eq!(squall(&["corpus", "list", &dir, "--format", "junit"]).code, Some(2));
    let pruned = squall(&["corpus", "prune", &dir]);
    pruned.assert_out(0, &["2 of 4 capsules removed"]);
    assert!(kept.exists());
    assert!(Path::new(&another).exists(), "another failure may only hide its own");
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 2);
    assert_eq!(squall(&["corpus", "verify", &files.at("empty")]).code, Some(3));
}

#[test]
fn what_was_shrunk_is_written_as_a_scenario_that_fails_by_itself_and_as_a_test() {
    let files = Files::new("capsule-forms");
    let (small, toml, test) = (
        files.at("small.capsule.json"),
        files.at("small.toml"),
        files.at("small.rs"),
    );
    let forms = ["-o", &small, "--toml", &toml, "--rust-test", &test, "--attempts", "100"];
    // A scenario draws its latencies anew, so only some failures come back in one of its first seeds.
    let failure = ["shrink", "leader-isolation", "--seed", "3", "--bug", "L2"];
    let shrunk = squall(&[&failure[..], &forms].concat());
    assert_eq!(shrunk.code, Some(0), "{shrunk:?}");
    assert_eq!(squall(&["replay", &small, "--expect", "same"]).code, Some(0));
    let text = fs::read_to_string(&toml).unwrap();
    let line = text
        .lines()
        .find(|line| line.contains("fails in the same way"))
        .expect("it says so");
    let (_, seed) = line
        .split_once("squall run FILE --seed ")
        .unwrap_or_else(|| panic!("no seed fails: {text}"));
    let seed = seed.split(' ').next().unwrap();
    let run = squall(&["run", &toml, "--seed", seed, "--bug", "L2"]);
    run.assert_out(100, &["read-freshness/stale-read"]);
    assert_eq!(
        squall(&["run", &toml, "--seed", seed]).code,
        Some(0),
        "without the bug it passes"
    );
    let test = fs::read_to_string(&test).unwrap();
    for part in [
        "use squall::capsule::Capsule;\nuse squall::run::RunOptions;\n",
        "fn read_freshness_stale_read_is_gone()",
        "let _ = raft_kv::system();",
        "include_str!(\"small.capsule.json\")",
        "if let Some(failure) = report.failure {",
    ] {
        assert!(test.contains(part), "{test}");
    }
    // What that test does, by the same paths: a user's crate sees only `squall`.
    let _ = raft_kv::system();
    let capsule = squall::capsule::Capsule::parse(&small, &fs::read_to_string(&small).unwrap()).unwrap();
    let failure = capsule.run(squall::run::RunOptions::default()).failure;
    assert_eq!(failure.unwrap().signature, "read-freshness/stale-read");
}

#[test]
fn a_smaller_capsule_whose_failure_is_gone_displaces_none_that_reproduces() {
    let files = Files::new("corpus-smaller-gone");
    let dir = files.at("corpus");
    fs::create_dir_all(&dir).unwrap();
    // A run with the same bug that passes, but whose capsule claims the stale read after one event.
    let gone = files.at("corpus/gone.capsule.json");
    let calm = squall(&["run", "calm", "--seed", "1", "--bug", "L2", "--capsule", &gone]);
    assert_eq!(calm.code, Some(0), "{calm:?}");
    let failing = read_json(&files.stale);
    let mut capsule = read_json(&gone);
    capsule["outcome"] = failing["outcome"].clone();
    capsule["outcome"]["events"] = 1.into();
    fs::write(&gone, capsule.to_string()).unwrap();

    let added = squall(&["corpus", "add", &files.stale, "--dir", &dir]);
    assert!(added.out.contains("added as"), "{added:?}");
    let pruned = squall(&["corpus", "prune", &dir]);
    assert!(pruned.out.contains("1 of 2 capsules removed"), "{pruned:?}");
    assert!(!Path::new(&gone).exists());
}

#[test]
#[cfg(unix)]
fn a_replay_names_the_real_files_that_have_changed() {
    const HASH_OF_ABC: &str = "6437b3ac38465133ffb63b75273a8db548c558465d79db03fd359c6cd5bd9d85";
    let out = folder("capsules-real-files");
    let locate = |name: &str| out.join(name).to_str().unwrap().to_owned();
    fs::write(locate("same"), "abc").unwrap();
    fs::write(locate("other"), "abd").unwrap();
    let made = std::process::Command::new("mkfifo").arg(locate("fifo")).status();
    assert!(made.unwrap().success());
    let path = locate("capsule.json");
    assert_eq!(
        squall(&["run", "calm", "--seed", "1", "--capsule", &path]).code,
        Some(0)
    );
    let mut capsule = read_json(&path);
    let names = ["same", "other", "fifo", "gone\n\x1b[31m"];
    let files = names.map(|name| serde_json::json!({ "path": locate(name), "blake3": HASH_OF_ABC }));
    capsule["real_files"] = files.to_vec().into();
    fs::write(&path, capsule.to_string()).unwrap();

    let same = squall(&["replay", &path]);
    assert_eq!(same.code, Some(0), "{same:?}");
    assert_eq!(same.out.matches("note: the real file ").count(), 3, "{same:?}");
    for (name, change) in [
        ("other", "has changed"),
        ("fifo", "has changed"),
        ("gone\\n\\u{1b}[31m", "is gone"),
    ] {
        let line = format!("{name}, which the recorded run read, {change}");
        assert!(same.out.contains(&line), "{same:?}");
    }

    capsule["outcome"]["digest"] = "1".repeat(32).into();
    fs::write(&path, capsule.to_string()).unwrap();
    let stale = squall(&["replay", &path]);
    assert_eq!(
        stale.out.matches("that may be why the run differs").count(),
        3,
        "{stale:?}"
    );
    let json = squall(&["replay", &path, "--format", "json"]).json();
    assert_eq!(json["changed_files"][2]["change"], "gone");
}

#[test]
fn the_story_and_the_page_agree_on_whether_a_capsule_is_a_shrunk_one() {
    let files = Files::new("capsule-shrunk");
    let page = files.at("page.html");
    let mut capsule = read_json(&files.stale);
    for is_shrunk in [false, true] {
        // Shrinking may remove a fault and hardly any event.
        let faults = &mut capsule["origin"]["size"]["faults"];
        *faults = (faults.as_u64().unwrap() + u64::from(is_shrunk)).into();
        fs::write(&files.stale, capsule.to_string()).unwrap();
        squall(&["view", &files.stale, "-o", &page]).assert_ends(0, &[]);
        let is_in_page = fs::read_to_string(&page)
            .unwrap()
            .contains("This is the shrunk run, with ");
        let is_in_story = squall(&["explain", &files.stale]).out.contains("\nshrunk ");
        assert_eq!([is_in_story, is_in_page], [is_shrunk; 2]);
    }
}
