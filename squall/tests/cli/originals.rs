//! A command whose output replaces its input keeps the original.

use super::{command, file, folder, squall, squall_in};
use std::fs;
use std::path::{Path, PathBuf};

const SCENARIO: &str = "schema = \"squall-scenario/1\"\nname = \"mine\"\ntime = { chaos = \"1s\" }\n";

/// Its failure is gone, so no replay can write it again.
const TRACE: &[u8] = include_bytes!("../cases/early-vote/failed.jsonl.zst");

#[test]
fn a_trace_that_is_replayed_onto_itself_is_kept_and_compared() {
    let trace = &file("original-replayed", "trace.jsonl.zst", TRACE);
    let first = squall(&["replay", trace, "--trace", trace]);
    first.assert_out(103, &["equal events"]);
    let second = squall(&["replay", trace, "--trace", trace]);
    second.assert_err(0, &[".2.orig"]);
    assert!(fs::read(format!("{trace}.orig")).unwrap() == TRACE);
}

#[test]
fn an_input_is_kept_however_the_output_spells_its_path() {
    let history = b"{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :write :value 1}\n";
    let cases: [(&[&str], &[u8]); 4] = [
        (&["replay", "--markdown"], TRACE),
        (&["view", "-o"], TRACE),
        (&["export", "--to", "csv", "-o"], TRACE),
        (&["check", "--html"], history),
    ];
    for (command, contents) in cases {
        let input = file("original-spelled", "input", contents);
        let output = format!("{}./input", input.strip_suffix("input").unwrap());
        let called = squall(&[command, &[&output, &input]].concat());
        assert!(called.err.contains("input.orig"), "{called:?}");
        assert!(fs::read(format!("{input}.orig")).unwrap() == contents);
    }
}

#[test]
fn a_scenario_is_kept_too() {
    let text = raft_kv::find("leader-isolation").unwrap().text;
    let commands: [&[&str]; 3] = [
        &["run", "--seed", "1", "--history"],
        &["sweep", "--seeds", "0..1", "--markdown"],
        &["shrink", "--seed", "1", "--bug", "L2", "--attempts", "1", "-o"],
    ];
    for command in commands {
        let scenario = file("original-scenario", "mine.toml", text);
        let called = squall(&[command, &[&scenario, &scenario]].concat());
        assert!(called.err.contains("mine.toml.orig"), "{called:?}");
        assert_eq!(fs::read_to_string(format!("{scenario}.orig")).unwrap(), text);
    }
}

/// Returns a directory that has the scenario `mine.toml`.
fn with_scenario(test: &str) -> PathBuf {
    let folder = folder(test);
    fs::write(folder.join("mine.toml"), SCENARIO).unwrap();
    folder
}

#[track_caller]
fn read(folder: &Path, name: &str) -> String {
    fs::read_to_string(folder.join(name)).unwrap()
}

#[test]
fn every_command_keeps_what_it_has_read() {
    let cases = [
        ("campaign run n mine.toml --runs 1 --commit a --markdown", "mine.toml"),
        ("run mine.toml --seed 1 --step-summary", "mine.toml"),
        ("merge swept --out merged --junit", "swept/journal.jsonl"),
        ("sweep --resume swept --markdown", "swept/journal.jsonl"),
        ("list pairs --from counts.json --save", "counts.json"),
    ];
    for (line, input) in cases {
        let folder = with_scenario("original-every");
        squall_in(&folder, "sweep mine.toml --seeds 0..1 --out swept");
        fs::copy(folder.join("swept/results.json"), folder.join("counts.json")).unwrap();
        let before = read(&folder, input);
        let called = squall_in(&folder, &format!("{line} {input}"));
        assert!(called.err.contains(".orig"), "{line}: {called:?}");
        assert!(read(&folder, &format!("{input}.orig")).starts_with(&before), "{line}");
        assert!(!folder.join(format!("{input}.2.orig")).exists(), "{line}");
    }
}

#[cfg(unix)]
#[test]
fn an_input_is_kept_whatever_link_leads_to_it() {
    for option in ["--markdown soft", "--step-summary hard"] {
        let folder = with_scenario("original-linked");
        std::os::unix::fs::symlink("mine.toml", folder.join("soft")).unwrap();
        fs::hard_link(folder.join("mine.toml"), folder.join("hard")).unwrap();
        squall_in(&folder, &format!("run mine.toml --seed 1 {option}"));
        assert_eq!(read(&folder, "mine.toml.orig"), SCENARIO, "{option}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_file_on_standard_input_is_kept() {
    let history = "{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :write :value 1}\n";
    let path = file("original-redirected", "history.edn", history);
    let stdin = fs::File::open(&path).unwrap();
    let mut check = command();
    check.args(["check", "-", "--html", &path]).stdin(stdin);
    assert!(check.output().unwrap().status.success());
    assert_eq!(fs::read_to_string(format!("{path}.orig")).unwrap(), history);
}

#[test]
fn neither_of_two_outputs_with_one_path_is_lost() {
    let folder = with_scenario("original-twice");
    let called = squall_in(&folder, "run mine.toml --seed 1 --junit both --markdown ./both");
    called.assert_err(0, &["two outputs"]);
    assert!(read(&folder, "both.orig").starts_with("<?xml") && read(&folder, "both").starts_with("###"));

    fs::create_dir(folder.join("out")).unwrap();
    squall_in(
        &folder,
        "sweep mine.toml --seeds 0..1 --out out --junit out/results.json",
    );
    assert!(read(&folder, "out/results.json.orig").starts_with("<?xml"));
}

#[test]
fn an_input_that_cannot_be_copied_stays_as_it_is() {
    // No file system has room for this name with `.orig` after it.
    let name = "n".repeat(250) + ".toml";
    let folder = folder("original-uncopied");
    fs::write(folder.join(&name), SCENARIO).unwrap();
    for option in ["--markdown", "--step-summary"] {
        let called = squall_in(&folder, &format!("run {name} --seed 1 {option} {name}"));
        called.assert_err(0, &["copied"]);
        assert_eq!(read(&folder, &name), SCENARIO);
    }
}

#[test]
fn what_is_rewritten_by_design_gets_no_copy() {
    let folder = with_scenario("original-none");
    fs::write(folder.join("pairs.json"), include_str!("../../pairs.json")).unwrap();
    let lines = [
        "sweep mine.toml --seeds 0..1 --out . --markdown m.md --step-summary step.md",
        "sweep --resume . --markdown m.md --step-summary m.md",
        "merge . --out .",
        "list pairs --from pairs.json --baseline pairs.json --save pairs.json",
        "campaign run . mine.toml --runs 1 --commit a",
        "campaign run . mine.toml --runs 1 --commit b",
        "shrink leader-isolation --seed 1 --bug L2 --attempts 1 -o capsule.json",
        "shrink capsule.json --attempts 1 -o capsule.json",
    ];
    for line in lines {
        let called = squall_in(&folder, line);
        assert!(
            called.code == Some(0) && !called.err.contains(".orig"),
            "{line}: {called:?}"
        );
    }
}

#[test]
fn no_sweep_replaces_a_journal_that_could_be_resumed() {
    let folder = with_scenario("original-journals");
    let finished = "sweep mine.toml --seeds 0..2 --out .";
    squall_in(&folder, finished);
    let journal = read(&folder, "journal.jsonl");
    // With more seeds in its header, it is the journal of a sweep that --time has ended.
    let timed = [9, u64::MAX].map(|count| journal.replacen(r#""count":2"#, &format!(r#""count":{count}"#), 1));
    for text in &timed {
        assert_ne!(*text, journal);
        fs::write(folder.join("journal.jsonl"), text).unwrap();
        let called = squall_in(&folder, finished);
        assert!(called.err.contains("that --time ended: kept as"), "{called:?}");
    }
    assert_eq!(read(&folder, "journal.previous.jsonl"), timed[0]);
    assert_eq!(read(&folder, "journal.previous.2.jsonl"), timed[1]);

    assert!(!squall_in(&folder, finished).err.contains("journal"));
    let other = squall_in(&folder, "sweep mine.toml --seeds 2..3 --out .");
    assert!(other.err.contains("is replaced"), "{other:?}");
    assert!(!folder.join("journal.previous.3.jsonl").exists());
}
