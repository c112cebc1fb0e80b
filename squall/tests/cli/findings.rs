//! A failure stays open in its directory until a retry closes it. The program suite has retries after real edits.

use super::{CallExt, Called, assert_contains, command, folder};
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const SHORT: &str = "schema = 'squall-scenario/1'\nname = 'short'\ncluster.nodes = 3\ntime.chaos = '600ms'\n";
/// Seed 0 fails within a few events.
const FAILING: &str = "sweep short.toml --bug E4 --seeds 0..2";

fn prepare(test: &str) -> PathBuf {
    let at = folder(test);
    fs::write(at.join("short.toml"), SHORT).unwrap();
    at
}

fn start(at: &Path, line: &str) -> Command {
    let mut command = command();
    command.env_remove("SQUALL_OUT").current_dir(at).args(line.split(' '));
    command
}

#[track_caller]
fn call(at: &Path, line: &str, code: i32) -> Called {
    let called = start(at, line).call();
    assert_eq!(called.code, Some(code), "{line}: {called:?}");
    called
}

/// Returns the files of the findings in the default directory, with their capsules.
fn list_files(at: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(at.join("target/squall/findings")).unwrap();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    paths.retain(|path| path.extension().is_some());
    paths.sort();
    paths
}

/// Switches the planted bug off in the findings, which is to them what a fix is.
fn mend(at: &Path) {
    for path in list_files(at) {
        let text = fs::read_to_string(&path).unwrap();
        fs::write(path, text.replace(r#""bug": "E4""#, r#""bug": null"#)).unwrap();
    }
}

#[test]
fn a_failure_outlasts_other_commands_and_its_scenario_until_a_retry_passes() {
    let at = prepare("findings-open");
    call(&at, &format!("{FAILING} --shrink first --shrink-time 1ms"), 100);
    assert_eq!(list_files(&at).len(), 2);
    for passing in ["sweep short.toml --seeds 0..1", "explore short.toml --runs 1"] {
        assert!(call(&at, passing, 0).err.contains("still open  1 earlier failure"));
    }
    fs::remove_file(at.join("short.toml")).unwrap();
    // No command that names the file could repeat it.
    assert!(!call(&at, "sweep --failed", 100).out.contains("run short.toml"));
    call(&at, "sweep --failed --time 0s", 98);

    mend(&at);
    let retried = call(&at, "sweep --failed --format json", 0).json()["retried"][0].take();
    assert_eq!(retried["now"], "passes");
    assert!(
        retried["tried"].as_str().unwrap().contains("near the capsule"),
        "{retried}"
    );
    call(&at, "sweep --failed", 4);
}

#[test]
fn commands_that_run_at_once_each_leave_their_finding() {
    let at = prepare("findings-at-once");
    let lines = [
        FAILING.to_owned(),
        format!("{FAILING} --set workload.clients=1"),
        "explore short.toml --bug E4 --runs 1 --set workload.clients=2".to_owned(),
        "sweep short.toml --seeds 0..1".to_owned(),
    ];
    let children = lines.map(|line| start(&at, &line).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn());
    let codes = children.map(|child| child.unwrap().wait_with_output().unwrap().status.code());
    assert_eq!(codes, [100, 100, 100, 0].map(Some));
    let retried = call(&at, "sweep --failed --format json", 100).json()["retried"].take();
    let statuses: Vec<&Value> = retried.as_array().unwrap().iter().map(|it| &it["now"]).collect();
    assert_eq!(statuses, ["fails"; 3]);
}

#[test]
fn the_failure_of_an_earlier_release_outlasts_a_passing_sweep() {
    let explored = "explore short.toml --bug E4 --runs 1";
    let night = "campaign run target/squall short.toml --bug E4 --runs 1 --shrink-time 1ms";
    for line in [FAILING, explored, night] {
        let at = prepare("findings-earlier");
        call(&at, line, 100);
        fs::remove_dir_all(at.join("target/squall/findings")).unwrap();
        call(&at, "sweep short.toml --seeds 0..1", 0);
        let retried = call(&at, "sweep --failed --format json", 100).json()["retried"].take();
        assert_eq!(retried.as_array().unwrap().len(), 1, "{line}: {retried}");
    }
}

#[test]
fn a_finding_that_cannot_be_retried_is_no_pass() {
    let at = prepare("findings-damaged");
    call(&at, FAILING, 100);
    let [record] = &list_files(&at)[..] else { panic!() };
    let name = record.file_name().unwrap().to_str().unwrap();
    let text = fs::read_to_string(record).unwrap();
    fs::write(record, text.replace(r#""E4""#, r#""Z9""#)).unwrap();
    let untried = call(&at, "sweep --failed", 98);
    assert!(untried.out.contains("Z9") && untried.out.contains(name), "{untried:?}");
    fs::write(record, &text[..text.len() / 2]).unwrap();
    let refused = call(&at, "sweep --failed", 3);
    assert!(
        refused.err.contains(name) && refused.err.contains("delete it"),
        "{refused:?}"
    );
    call(&at, "sweep short.toml --seeds 0..1", 0);
}

#[test]
fn an_edit_of_the_scenario_neither_replaces_nor_closes_a_finding() {
    let at = prepare("findings-edited");
    call(&at, FAILING, 100);
    fs::write(at.join("short.toml"), format!("{SHORT}workload.clients = 1")).unwrap();
    call(&at, FAILING, 100);
    assert_eq!(list_files(&at).len(), 2);
    // There is nothing to find while the property is skipped, but that is no fix.
    fs::write(
        at.join("short.toml"),
        format!("{SHORT}expect.properties = ['recovers']\ntime.settle = '1s'"),
    )
    .unwrap();
    assert!(call(&at, "sweep --failed", 0).out.contains("skips"));
    fs::write(at.join("short.toml"), SHORT).unwrap();
    call(&at, "sweep --failed", 100);
}

#[test]
fn a_run_without_a_verdict_is_mended_in_its_scenario() {
    for (line, retry) in [
        (
            "sweep short.toml --seeds 0..1 --shrink first --shrink-time 1ms",
            "sweep --failed",
        ),
        (
            "campaign run n short.toml --runs 1 --shrink-time 1ms",
            "campaign run n short.toml --runs 1",
        ),
    ] {
        let at = prepare("findings-limit");
        fs::write(at.join("short.toml"), format!("{SHORT}time.max_events = 100")).unwrap();
        call(&at, line, 98);
        fs::write(at.join("short.toml"), SHORT).unwrap();
        call(&at, retry, 0);
    }
}

#[test]
fn a_finding_survives_a_damaged_capsule_and_is_dropped_with_its_record() {
    let at = prepare("findings-dropped");
    let night = "campaign run target/squall short.toml --runs 1 --shrink-time 1ms";
    call(&at, &format!("{night} --bug E4"), 100);
    let [capsule, record] = &list_files(&at)[..] else {
        panic!()
    };
    fs::write(capsule, "{").unwrap();
    call(&at, night, 100);
    fs::remove_file(record).unwrap();
    call(&at, "sweep --failed", 4);
    assert!(call(&at, night, 0).err.contains("dropped without a retry"));
}

#[test]
fn a_campaign_knows_that_another_command_has_closed_its_failure() {
    let at = prepare("findings-campaign-closed");
    let night = "campaign run target/squall short.toml --bug E4 --runs 1 --shrink-time 1ms";
    call(&at, night, 100);
    let report = "campaign report target/squall";
    assert!(call(&at, report, 0).out.contains("1 failure is open"));
    // To `sweep --failed`, this is what a fix is. The ledger still names the run.
    let [_, record] = &list_files(&at)[..] else { panic!() };
    let text = fs::read_to_string(record).unwrap();
    fs::write(record, text.replace(r#""open": true"#, r#""open": false"#)).unwrap();
    assert!(call(&at, report, 0).out.contains("nothing is open"));
    assert!(call(&at, night, 100).out.contains("fails again"));
    assert!(call(&at, report, 0).out.contains("1 failure is open"));
}

#[test]
fn a_night_that_skips_the_property_of_a_failure_leaves_it_open() {
    let at = prepare("findings-campaign-skipped");
    let night = "campaign run n short.toml --runs 1 --shrink-time 1ms";
    // Without a capsule, the retry runs only seeds. Some runs near a capsule would panic.
    let found = start(&at, &format!("{night} --bug E4"))
        .env("SQUALL_ARTIFACTS", "off")
        .output();
    assert_eq!(found.unwrap().status.code(), Some(100));
    let skipping = format!("{SHORT}expect.properties = ['recovers']\ntime.settle = '1s'");
    fs::write(at.join("short.toml"), skipping).unwrap();
    assert!(call(&at, night, 0).out.contains("skips"));
    assert!(call(&at, "campaign report n", 0).out.contains("1 failure is open"));
}

#[test]
fn the_layout_of_a_recorded_scenario_is_no_change_of_it() {
    let at = prepare("findings-layout");
    call(&at, FAILING, 100);
    let [record] = &list_files(&at)[..] else { panic!() };
    let text = fs::read_to_string(record).unwrap();
    fs::write(record, text.replace("nodes = 3", "nodes=3 # as ever")).unwrap();
    assert!(!call(&at, "sweep --failed", 100).out.contains("has changed"));
}

#[test]
fn results_that_are_copied_into_a_used_directory_are_retried() {
    let at = prepare("findings-copied");
    call(&at, FAILING, 100);
    fs::remove_file(&list_files(&at)[0]).unwrap();
    call(&at, "sweep short.toml --bug E4 --seeds 1..9 --out elsewhere", 100);
    fs::copy(at.join("elsewhere/results.json"), at.join("target/squall/results.json")).unwrap();
    call(&at, "sweep --failed", 100);
}

#[test]
fn a_seed_on_its_own_replays_its_open_failure() {
    let at = prepare("findings-replay");
    call(&at, FAILING, 100);
    let replayed = call(&at, "replay 0x0000000000000000", 100);
    assert_contains(&replayed.out, &["run short.toml --seed 0x0000000000000000 --bug E4"]);
    call(&at, "replay 0 short.toml", 0);
}

#[test]
fn a_lone_number_is_pointed_out_to_be_one_seed() {
    let at = prepare("findings-count");
    assert!(call(&at, "sweep short.toml --seeds 100", 0).err.contains("0..100"));
    assert!(!call(&at, "sweep short.toml --seeds 100+1", 0).err.contains("0..100"));
}

#[test]
fn a_seed_that_has_come_to_draw_another_scenario_is_retried_from_its_trace() {
    let at = folder("findings-redrawn");
    fs::write(at.join("short.toml"), format!("{SHORT}[swarm]\n")).unwrap();
    call(&at, "sweep short.toml --bug E4 --seeds 0..20 --shrink off", 100);
    let [record] = &list_files(&at)[..] else {
        panic!("the finding has a record, and no capsule");
    };
    let retry = "sweep --failed --shrink off";
    call(&at, retry, 100);
    assert_eq!(list_files(&at).len(), 1, "the seed still gives its run");

    // To the retry, this is like a release whose swarm draws in another way.
    let text = fs::read_to_string(record).unwrap();
    fs::write(record, text.replace(r#"chaos = \"600ms"#, r#"chaos = \"700ms"#)).unwrap();
    call(&at, retry, 100);
    let capsule = fs::read_to_string(record.with_extension("capsule.json")).unwrap();
    assert_contains(&capsule, &[r#"chaos = \"600ms"#]);
}
