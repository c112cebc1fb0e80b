//! `corpus verify --time` with searches that cannot end in time. Real servers are in `system_files/budget.rs`.

use crate::{CallExt, assert_contains, folder, read_json, squall};
use quick_junit::{Report, TestCaseStatus};
use serde_json::{Value, json};
use std::fs;
use std::path::PathBuf;

/// A corpus, and the capsule of a planted bug to fill it from.
struct Corpus {
    folder: PathBuf,
    failing: Value,
}

impl Corpus {
    fn new(test: &str) -> Self {
        let folder = folder(test);
        fs::create_dir(folder.join("corpus")).unwrap();
        let path = folder.join("failing.json").display().to_string();
        let run = [
            "run",
            "leader-isolation",
            "--seed",
            "1",
            "--bug",
            "L2",
            "--capsule",
            &path,
        ];
        squall(&run).assert_ends(100, &[]);
        let failing = read_json(&path);
        Self { folder, failing }
    }

    fn at(&self, name: &str) -> String {
        self.folder.join(name).display().to_string()
    }

    fn add(&self, name: &str, expect: &str, mut capsule: Value) {
        capsule["outcome"]["verdict"] = expect.into();
        fs::write(self.folder.join("corpus").join(name), capsule.to_string()).unwrap();
    }

    /// Adds a capsule whose bug is fixed. Its replay takes milliseconds, and its search tens of millions of
    /// events.
    fn add_endless(&self, name: &str, expect: &str) {
        let mut capsule = self.failing.clone();
        capsule["bug"] = Value::Null;
        capsule["source"]["set"] = json!([
            ["time.chaos", "1h"],
            ["workload.operations", "100000"],
            ["workload.clients", "60"]
        ]);
        self.add(name, expect, capsule);
    }

    /// Doubles `--time` until it covers the replays, so that only searches are cut short, however slow the machine is.
    fn verify(&self, more: &[&str]) -> crate::Called {
        let mut milliseconds = 1;
        loop {
            let time = format!("{milliseconds}ms");
            let called = squall(&[&["corpus", "verify", &self.at("corpus"), "--time", &time], more].concat());
            if !called.err.contains("before its replay had ended") {
                return called;
            }
            milliseconds *= 2;
        }
    }
}

#[test]
fn a_search_for_a_fixed_bug_that_is_cut_short_passes_and_every_report_names_it() {
    let corpus = Corpus::new("budget-fixed");
    corpus.add_endless("<b>```.json", "pass");
    corpus.add("z.json", "fail", corpus.failing.clone());
    let [junit, markdown] = ["junit.xml", "summary.md"].map(|name| corpus.at(name));
    let verified = corpus.verify(&["--format", "github", "--junit", &junit, "--markdown", &markdown]);
    let parts = [
        "::warning title=squall corpus verify::--time was up for:%0A",
        "::PASS 2 capsules; --time was up while other runs were searched for the bug of 1 capsule%0A",
    ];
    verified.assert_out(0, &parts);

    let report = Report::deserialize_from_str(&fs::read_to_string(junit).unwrap()).unwrap();
    let cases = &report.test_suites[0].test_cases;
    let skipped = Vec::from_iter(
        cases
            .iter()
            .filter(|it| matches!(it.status, TestCaseStatus::Skipped { .. })),
    );
    assert_eq!((cases.len(), skipped.len()), (3, 1));
    assert_contains(
        &skipped[0].name,
        &["<b>```.json: the rest of the search, after the capsule"],
    );
    let parts = [
        "--time was up for:\n\n````text\n",
        "<b>```.json",
        "z.json still fails as expected: read-freshness/stale-read",
        "2 capsules passed.",
    ];
    assert_contains(&fs::read_to_string(markdown).unwrap(), &parts);
}

#[test]
fn an_expected_failure_that_is_not_found_in_time_is_neither_there_nor_gone() {
    let corpus = Corpus::new("budget-expected");
    corpus.add_endless("a.json", "fail");
    let parts = [
        "the capsule passes now, but expects read-freshness/stale-read",
        "If the bug is mended, run `squall corpus add --expect-pass ",
        "a.json: tried the capsule; no time for the rest of the search",
        "INCONCLUSIVE 1 capsule; 1 expects a failure, but passes now; --time was up",
        "which leaves 1 undecided",
    ];
    corpus.verify(&[]).assert_ends(98, &parts);
}

#[test]
fn a_bug_that_is_back_in_the_last_capsule_is_found_and_told_before_the_first_search_begins() {
    let corpus = Corpus::new("budget-order");
    corpus.add_endless("a.json", "pass");
    corpus.add("z.json", "pass", corpus.failing.clone());
    let markdown = corpus.at("summary.md");
    let verified = corpus.verify(&["--format", "json", "--markdown", &markdown]);
    assert_eq!(verified.code, Some(100), "{verified:?}");
    let rows: Value = serde_json::from_str(&verified.out).unwrap();
    assert_eq!(rows[0]["unfinished"], "search");
    assert_eq!(rows[1]["now"], "read-freshness/stale-read");
    assert_eq!(rows[1].get("unfinished"), None);
    assert_contains(
        &fs::read_to_string(markdown).unwrap(),
        &["The story:", "How it happened"],
    );
}

#[test]
fn a_bug_that_a_search_finds_is_shrunk_within_the_time_or_said_not_to_be() {
    let corpus = Corpus::new("budget-shrunk");
    // Without its faults the capsule passes, but its seed still fails.
    let mut capsule = corpus.failing.clone();
    capsule["course"]["faults"] = json!([]);
    corpus.add("a.json", "pass", capsule);
    let verify = |more: &[&str]| {
        let called = crate::command()
            .args(["corpus", "verify", &corpus.at("corpus"), "--format", "markdown"])
            .args(more)
            .env("SQUALL_OUT", corpus.at("out"))
            .call();
        assert_eq!(called.code, Some(100), "{called:?}");
        let saved = read_json(corpus.at("out/failures/read-freshness--stale-read/capsule.json"));
        (called.out, saved["outcome"]["events"].as_u64().unwrap())
    };
    let (summary, events_whole) = verify(&[]);
    assert_contains(
        &summary,
        &["This run is not shrunk", "Shrink it: squall shrink ", "How it happened"],
    );
    let saved = corpus.folder.join("out/failures/read-freshness--stale-read");
    fs::write(saved.join("summary.md"), "of the whole run").unwrap();
    let (summary, events_shrunk) = verify(&["--time", "1h"]);
    assert!(!saved.join("summary.md").exists(), "it would be of another run");
    let kept = fs::read_to_string(saved.join("summary.previous.md")).unwrap();
    assert_eq!(kept, "of the whole run");
    assert!(events_shrunk < events_whole, "{events_shrunk} of {events_whole}");
    assert_contains(&summary, &["How it happened"]);
}
