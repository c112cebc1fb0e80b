//! Every kind of evidence against every command: all give the same headline, exit code and status, unless a policy
//! says otherwise. The engine's `judge` test has the policies, and the Tokio suite has `Sim`.

use super::{CallExt, Called, folder, unsaved_command};
use squall::check::Check;
use std::fs;
use std::path::Path;

/// Enough runs to tell that no operation succeeds, and that a goal which every run should meet is missed.
const RUNS: u64 = 3;

#[derive(Clone, Copy, Debug, PartialEq)]
struct Verdict {
    headline: &'static str,
    code: i32,
    status: &'static str,
    /// The attribute of JUnit's `testsuite` that is not 0.
    junit: Option<&'static str>,
}

const PASS: Verdict = Verdict {
    headline: "PASS",
    code: 0,
    status: "pass",
    junit: None,
};
const FAIL: Verdict = Verdict {
    headline: "FAIL",
    code: 100,
    status: "fail",
    junit: Some("failures"),
};
const INCONCLUSIVE: Verdict = Verdict {
    headline: "INCONCLUSIVE",
    code: 98,
    status: "incomplete",
    junit: Some("errors"),
};

struct Evidence {
    name: &'static str,
    /// The end of the scenario, which goes on in `[time]`.
    scenario: &'static str,
    bug: Option<&'static str>,
    /// The verdict of those that sample a scenario.
    of_many: Verdict,
    /// The verdict of those that make particular runs, and so demand no coverage.
    of_one: Verdict,
}

const TABLE: [Evidence; 6] = [
    Evidence {
        name: "nothing-wrong",
        scenario: "",
        bug: None,
        of_many: PASS,
        of_one: PASS,
    },
    Evidence {
        name: "violation",
        scenario: "",
        bug: Some("E4"),
        of_many: FAIL,
        of_one: FAIL,
    },
    Evidence {
        name: "run-without-verdict",
        scenario: "max_events = 100",
        bug: None,
        of_many: INCONCLUSIVE,
        of_one: INCONCLUSIVE,
    },
    Evidence {
        name: "fault-that-cannot-fire",
        scenario: "[[fault]]\nkind = 'crash'\nwhen = 'joint-configuration'\ntarget = 'observed'\nfor = '50ms'",
        bug: None,
        of_many: INCONCLUSIVE,
        of_one: PASS,
    },
    Evidence {
        name: "situation-never-reached",
        scenario: "[expect]\nreach = [{ name = 'two-leaders', rate = '100%' }]",
        bug: None,
        of_many: INCONCLUSIVE,
        of_one: PASS,
    },
    Evidence {
        name: "progress-never-tested",
        scenario: "[expect]\nprogress = '10s'",
        bug: None,
        of_many: INCONCLUSIVE,
        of_one: PASS,
    },
];

fn call(at: &Path, line: &str) -> Called {
    let mut command = unsaved_command();
    command
        .env_remove("SQUALL_OUT")
        .current_dir(at)
        .args(line.split_whitespace());
    command.call()
}

/// Checks a command's verdict on the terminal and in JSON, and in JUnit and Markdown if it `has_reports`.
#[track_caller]
fn expect(at: &Path, line: &str, has_reports: bool, verdict: Verdict) {
    let reports = if has_reports {
        "--junit j.xml --markdown m.md"
    } else {
        ""
    };
    let shown = call(at, &format!("{line} {reports}"));
    assert_eq!(shown.code, Some(verdict.code), "{line} in {at:?}: {shown:?}");
    let words = shown.out.lines().filter_map(|line| line.split(' ').next());
    let mut headlines: Vec<&str> = words
        .filter(|word| word.len() > 3 && word.bytes().all(|letter| letter.is_ascii_uppercase()))
        .collect();
    headlines.dedup();
    assert_eq!(headlines, [verdict.headline], "{line} in {at:?}: {shown:?}");
    if has_reports {
        let markdown = fs::read_to_string(at.join("m.md")).unwrap();
        assert!(markdown.contains(&format!(": {} ", verdict.headline)), "{markdown}");
        let junit = fs::read_to_string(at.join("j.xml")).unwrap();
        for count in ["failures", "errors"] {
            let is_zero = junit.contains(&format!(" {count}=\"0\""));
            assert_eq!(!is_zero, verdict.junit == Some(count), "{line} in {at:?}: {junit}");
        }
    }
    // The JSON of a corpus is a list of its capsules. A second night retries what the first has found.
    if !line.starts_with("corpus") {
        let json = call(at, &format!("{line} --format json")).json();
        let result = json.get("sweep").unwrap_or(&json);
        assert_eq!(result["verdict"], verdict.status, "{line} in {at:?}");
    }
}

/// Writes the scenario of a row, and returns its directory and the arguments that name it.
fn prepare(test: &str, evidence: &Evidence) -> (std::path::PathBuf, String) {
    let at = folder(&format!("{test}-{}", evidence.name));
    let scenario = format!(
        "schema = 'squall-scenario/1'\nname = 'row'\n[cluster]\nnodes = 3\n[workload]\nclients = 2\n\
         [time]\nchaos = '600ms'\n{}\n",
        evidence.scenario
    );
    fs::write(at.join("row.toml"), scenario).unwrap();
    let bug = evidence.bug.map(|bug| format!("--bug {bug}")).unwrap_or_default();
    (at, format!("row.toml {bug}"))
}

#[test]
fn every_command_judges_the_same_evidence_alike() {
    for evidence in &TABLE {
        let (at, subject) = prepare("verdicts", evidence);
        let many = evidence.of_many;
        expect(&at, &format!("run {subject} --seed 0"), true, evidence.of_one);
        expect(
            &at,
            &format!("sweep {subject} --seeds 0..{RUNS} --max-fail 0 --out swept"),
            true,
            many,
        );
        expect(&at, "merge swept", true, many);
        expect(&at, &format!("explore {subject} --runs {RUNS}"), false, many);
        expect(&at, &format!("campaign run nights {subject} --runs {RUNS}"), true, many);
        if evidence.of_one != PASS {
            expect(&at, "sweep --failed --out swept", true, evidence.of_one);
        }

        // A capsule that must pass.
        fs::create_dir(at.join("corpus")).unwrap();
        call(&at, &format!("run {subject} --seed 0 --capsule corpus/row.json"));
        let capsule = fs::read_to_string(at.join("corpus/row.json")).unwrap();
        let capsule = capsule.replace(r#""verdict": "fail""#, r#""verdict": "pass""#);
        fs::write(at.join("corpus/row.json"), capsule).unwrap();
        expect(&at, "corpus verify", true, evidence.of_one);

        let mut check = Check::new(raft_kv::system(), at.to_str().unwrap(), "row.toml");
        if let Some(bug) = evidence.bug {
            check = check.with_bug(bug);
        }
        let tested = (0..RUNS)
            .try_for_each(|seed| check.seed(seed))
            .and_then(|()| check.conclude());
        let verdict = match &tested {
            Ok(_) => PASS,
            Err(text) if text.starts_with("inconclusive") => INCONCLUSIVE,
            Err(_) => FAIL,
        };
        assert_eq!(verdict, many, "check! of {}: {tested:?}", evidence.name);
    }
}

/// Checks the headline of the story and of the page of a trace or a capsule.
#[track_caller]
fn expect_shown(at: &Path, run: &str, verdict: Verdict) {
    let story = call(at, &format!("explain {run}"));
    assert_eq!(
        story.out.split(' ').next(),
        Some(verdict.headline),
        "{run} in {at:?}: {story:?}"
    );
    let json = call(at, &format!("explain {run} --format json")).json();
    assert_eq!(json["headline"], verdict.headline, "{run} in {at:?}");
    let page = call(at, &format!("view {run} -o -")).out;
    assert!(
        page.contains(&format!("<title>{} ", verdict.headline)),
        "{run} in {at:?}"
    );
}

#[test]
fn stories_and_pages_have_the_verdict_of_their_run() {
    let expecting = |name, scenario, bug, of_one| Evidence {
        name,
        scenario,
        bug,
        of_many: of_one,
        of_one,
    };
    let safety = "[expect]\nverdict = 'safety-violation'";
    let more = [
        expecting("expected-violation", safety, Some("E4"), PASS),
        expecting("violation-that-never-comes", safety, None, INCONCLUSIVE),
        expecting(
            "another-violation",
            "[expect]\nverdict = 'liveness-violation'",
            Some("E4"),
            FAIL,
        ),
        expecting(
            "expected-limit",
            "max_events = 100\n[expect]\nverdict = 'inconclusive'",
            None,
            PASS,
        ),
    ];
    for evidence in TABLE[..3].iter().chain(&more) {
        let (at, subject) = prepare("verdicts-shown", evidence);
        let run = call(
            &at,
            &format!("run {subject} --seed 0 --trace new.jsonl --capsule capsule.json"),
        );
        assert_eq!(run.code, Some(evidence.of_one.code), "{run:?}");
        // A trace of an earlier release has no exit code.
        let trace = fs::read_to_string(at.join("new.jsonl")).unwrap();
        let code = format!(r#""exit-code":{},"#, evidence.of_one.code);
        assert!(trace.contains(&code), "{at:?}");
        fs::write(at.join("old.jsonl"), trace.replace(&code, "")).unwrap();
        for run in ["new.jsonl", "old.jsonl", "capsule.json"] {
            expect_shown(&at, run, evidence.of_one);
        }
        // The trace decides, whatever the signature suggests.
        fs::write(at.join("judged.jsonl"), trace.replace(&code, r#""exit-code":98,"#)).unwrap();
        expect_shown(&at, "judged.jsonl", INCONCLUSIVE);
    }
}

#[test]
#[cfg(feature = "queue")]
fn the_queue_judges_the_same_evidence_alike() {
    for evidence in &TABLE {
        let (at, subject) = prepare("verdicts-queue", evidence);
        call(
            &at,
            &format!("fleet submit {subject} --seeds 0..{RUNS} --shards 2 --database q.db"),
        );
        expect(&at, "fleet report --database q.db", true, INCONCLUSIVE);
        call(&at, "fleet work --database q.db");
        expect(&at, "fleet report --database q.db", true, evidence.of_many);
    }
}

#[test]
fn missing_seeds_are_named_in_every_report_whatever_the_verdict() {
    for (evidence, verdict) in [(&TABLE[0], INCONCLUSIVE), (&TABLE[1], FAIL)] {
        let (at, subject) = prepare("verdicts-missing", evidence);
        call(&at, &format!("sweep {subject} --seeds 0..4 --shard 1/2 --out part"));
        let merged = call(&at, "merge part --junit j.xml --markdown m.md");
        assert_eq!(merged.code, Some(verdict.code), "{merged:?}");
        for report in ["j.xml", "m.md"] {
            let text = fs::read_to_string(at.join(report)).unwrap();
            assert!(text.contains("--seeds 0x0000000000000002+2"), "{text}");
        }
    }
}
