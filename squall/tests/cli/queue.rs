//! `squall fleet` on a queue in an SQLite file.

use super::shards::told;
use super::{Called, command, file, folder, squall};
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

fn fleet_command(at: &Path, line: &str) -> Command {
    let mut command = command();
    command
        .current_dir(at)
        .arg("fleet")
        .args(line.split(' '))
        .args(["--database", "queue.db"]);
    command
}

fn fleet(at: &Path, line: &str) -> Called {
    fleet_command(at, line).output().unwrap().into()
}

#[test]
fn the_report_of_two_workers_is_that_of_one_sweep() {
    let at = folder("queue");
    let swept = "calm leader-isolation --seeds 0..6 --bug L2";
    for is_new in [true, false] {
        assert_eq!(
            fleet(&at, &format!("submit {swept} --shards 4 --format json")).json()["is_new"],
            is_new
        );
    }
    let early = fleet(&at, "report");
    assert!(
        early.code == Some(98) && early.out.contains("missing: 4 of 4 shards"),
        "{early:?}"
    );
    let start = |_| {
        fleet_command(&at, "work -j1 -q --format json")
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
    };
    let workers = [0, 1]
        .map(start)
        .map(|worker| Called::from(worker.unwrap().wait_with_output().unwrap()));
    assert_eq!(
        workers
            .iter()
            .map(|worker| worker.json()["runs"].as_u64().unwrap())
            .sum::<u64>(),
        12
    );
    let report = fleet(&at, "report --out QUEUED --format json");
    let line = format!("sweep {swept} --max-fail 0 --out ALONE --format json");
    let alone = command()
        .current_dir(&at)
        .args(line.split(' '))
        .output()
        .unwrap()
        .into();
    assert_eq!(report.code, Some(100));
    assert_eq!(told(&report, Path::new("QUEUED")), told(&alone, Path::new("ALONE")));
    assert!(
        at.join("QUEUED/failures/read-freshness--stale-read/trace.jsonl.zst")
            .is_file()
    );
    assert!(fleet(&at, "status").out.contains("finished"));
}

#[test]
fn a_sweep_stops_at_its_limit_of_signatures_and_can_be_resumed() {
    let at = folder("queue-limit");
    fleet(
        &at,
        "submit leader-isolation --seeds 1..4 --bug L2 --shards 3 --max-fail 1",
    );
    let worked = fleet(&at, "work --format json");
    assert_eq!((worked.code, &worked.json()["shards"]), (Some(100), &1.into()));
    let status = fleet(&at, "status");
    assert!(
        status.out.contains("stopped") && status.out.contains("replay: squall run"),
        "{status:?}"
    );
    fleet(&at, "resume");
    assert_eq!(fleet(&at, "work --format json").json()["shards"], 2);
}

#[cfg(unix)]
#[test]
fn a_failure_is_in_the_report_although_its_shard_never_ended() {
    use rustix::process::{Pid, Signal, kill_process};
    let at = folder("queue-interrupted");
    fleet(&at, "submit leader-isolation --seeds 1..100000 --bug L2 --shards 1");
    let mut worker = fleet_command(&at, "work -j1 -q")
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(worker.stdout.take().unwrap()).lines();
    let first = lines.next().unwrap().unwrap();
    kill_process(Pid::from_child(&worker), Signal::TERM).unwrap();
    assert_eq!(worker.wait().unwrap().code(), Some(143));
    let report = fleet(&at, "report");
    assert!(report.code == Some(100) && report.out.contains(&first), "{report:?}");
}

#[test]
fn a_wrong_database_is_refused_without_its_password() {
    let text = file(
        "queue-wrong",
        "notes.txt",
        "This is a text and not a database.\n".repeat(9),
    );
    let absent = format!("{text}.db");
    for (database, code, said) in [
        ("mysql://me:secret@host/db", 2, "write postgres://"),
        ("postgres://me:secret@host:port/db", 2, "invalid port"),
        ("postgres://me:secret@127.0.0.1:1/db", 3, "cannot be opened"),
        ("postgres://me:12/secret@host/db", 2, "percent-encoded"),
        ("me:secret@host/db", 2, "not a URL"),
        (&text, 3, "not a database"),
        (&absent, 3, "there is no queue"),
    ] {
        let called = squall(&["fleet", "work", "--database", database]);
        assert!(
            called.code == Some(code) && called.err.contains(said) && !called.err.contains("secret"),
            "{called:?}"
        );
    }
    assert!(!Path::new(&absent).exists());
}
