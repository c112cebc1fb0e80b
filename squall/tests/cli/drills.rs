//! Slow drills that print counts, run by `make drills`. Their fast versions are in `kept`, `isolate`, `stop`
//! and `faults`.

use super::kept::{found_in, killed_and_resumed, report, shell};
use super::running::{Running, SIGNALS, code_after, listening_command};
use super::stop::LONG_RUN;
use super::{assert_contains, command, folder, squall};
use rustix::process::Signal;
use squall_base::clock::{Stopwatch, fresh_seed};
use std::fs;

const SWEPT: [&str; 10] = [
    "storm",
    "swarm",
    "leader-isolation",
    "--seeds",
    "0..60",
    "--bug",
    "E7",
    "--max-fail",
    "0",
    "-q",
];

/// Returns a random number of milliseconds of processor time.
fn moment(from: u64, to: u64) -> u64 {
    from + fresh_seed() % (to - from)
}

#[test]
#[ignore = "some minutes: `make drills`"]
fn ten_kills_at_random_moments_lose_nothing() {
    let whole = folder("drill-whole");
    let sweep = squall(&[&["sweep"], &SWEPT[..], &["--out", whole.to_str().unwrap()]].concat());
    assert_eq!(sweep.code, Some(100), "{sweep:?}");
    let expected = report(&whole);
    let (mut printed, mut lost) = (0, Vec::new());
    for round in 0..3 {
        let killed = folder(&format!("drill-killed-{round}"));
        let moments: Vec<u64> = (0..10).map(|_| moment(30, 1500)).collect();
        let told = killed_and_resumed(&killed, &SWEPT, &moments);
        let report = report(&killed);
        for signature in found_in(&told) {
            printed += 1;
            if !report["failures"].to_string().contains(&format!("\"{signature}\"")) {
                lost.push(signature);
            }
        }
        assert_eq!(report, expected, "killed after {moments:?}");
        println!("round {round}: ten kills, after {moments:?} ms each: the report is that of an undisturbed sweep");
    }
    assert_eq!(lost, Vec::<String>::new());
    println!("30 kills, {printed} failures printed on the way, 0 lost, 3 of 3 reports equal");
}

#[test]
#[ignore = "some minutes: `make drills`"]
fn each_signal_at_ten_random_moments() {
    for signal in SIGNALS {
        let code = code_after(signal);
        let (mut interrupted, mut ended) = ([0, 0], [0, 0]);
        for round in 0..10 {
            let out = folder(&format!("drill-{code}-{round}"));
            let after = moment(20, 2000);
            let seeds = ["storm", "--seeds", "0..40", "--bug", "E7", "--max-fail", "0"];
            let args = [&["sweep"], &seeds[..], &["--out", out.to_str().unwrap()]].concat();
            let sweep = Running::start(&args).stop_after_cpu(after, signal);
            match sweep.code {
                // The sweep may have finished, or not installed its signal handler yet. Then there is nothing to keep.
                Some(100) | None => ended[0] += 1,
                Some(of) if of == code => {
                    interrupted[0] += 1;
                    if !sweep.out.is_empty() {
                        assert!(sweep.out.contains("INTERRUPTED after "), "{sweep:?}");
                        let report = report(&out)["failures"].to_string();
                        for signature in found_in(&sweep.out) {
                            assert!(report.contains(&format!("\"{signature}\"")), "{signature} is lost");
                        }
                    }
                }
                other => panic!("{other:?} after {after} ms: {sweep:?}"),
            }
            let small = out.join("small.capsule.json");
            let args = [
                "shrink",
                "leader-isolation",
                "--bug=L2",
                "--seed=1",
                "-o",
                small.to_str().unwrap(),
            ];
            let shrink = Running::start(&args).stop_after_cpu(after, signal);
            match shrink.code {
                Some(0) | None => ended[1] += 1,
                Some(of) if of == code => interrupted[1] += 1,
                other => panic!("{other:?} after {after} ms: {shrink:?}"),
            }
            if shrink.out.contains("shrunk") {
                let again = squall(&["replay", small.to_str().unwrap(), "--expect", "same"]);
                assert_eq!(again.code, Some(0), "{again:?}");
            } else {
                assert!(!small.exists(), "half of a file: {shrink:?}");
            }
            let left = fs::read_dir(&out).unwrap().filter(|entry| {
                let name = entry.as_ref().unwrap().file_name();
                name.to_string_lossy().starts_with(".squall-")
            });
            assert_eq!(left.count(), 0, "a temporary file stays behind");
        }
        println!(
            "{signal:?}: 10 sweeps ({} interrupted, {} through before), 10 shrinks ({} interrupted, {} through before): codes {code} or the verdict's",
            interrupted[0], ended[0], interrupted[1], ended[1]
        );
    }
}

#[test]
#[ignore = "some minutes: `make drills`; needs to be root for a small file system"]
fn a_small_file_system_that_is_full() {
    let at = folder("drill-full");
    let disk = at.to_str().unwrap();
    let mounted = shell(r#"mount -t tmpfs -o size=64k none "$1""#, &[disk]);
    assert_eq!(
        mounted.code,
        Some(0),
        "no tmpfs can be mounted: {}; run this drill as a user who may mount, or leave it out with `--skip a_small_file_system`",
        mounted.err.trim()
    );
    let all: [(&[&str], i32); 4] = [
        (
            &[
                "sweep",
                "leader-isolation",
                "--bug",
                "L2",
                "--seeds",
                "0..3",
                "--out",
                "@",
            ],
            100,
        ),
        (
            &[
                "run",
                "leader-isolation",
                "--bug",
                "L2",
                "--seed",
                "1",
                "--trace",
                "@/t.jsonl",
                "--junit",
                "@/j.xml",
            ],
            100,
        ),
        (&["run", "calm", "--seed", "1", "--trace", "@/t.jsonl"], 0),
        (
            &[
                "sweep",
                "leader-isolation",
                "--bug",
                "L2",
                "--seeds",
                "0..3",
                "--out",
                "@",
                "--isolate",
                "--shrink",
                "first",
            ],
            100,
        ),
    ];
    for (number, (args, code)) in all.into_iter().enumerate() {
        let args: Vec<String> = args.iter().map(|arg| arg.replace('@', disk)).collect();
        let full = command().args(&args).output().unwrap();
        let out = String::from_utf8_lossy(&full.stdout).into_owned();
        assert_eq!(full.status.code(), Some(code), "{full:?}");
        if code == 100 {
            assert_contains(&out, &["read-freshness/stale-read", "--seed 0x0000000000000001"]);
        }
        let words: Vec<&str> = args.iter().map(String::as_str).collect();
        let redirected = shell(&format!(r#""$0" "$@" > "{disk}/out{number}""#), &words);
        assert_eq!(redirected.code, Some(code), "{redirected:?}");
    }
    shell(r#"umount "$1""#, &[disk]);
    println!("a file system of 64 KiB: 8 of 8 verdicts and codes are as without");
}

#[test]
#[ignore = "some minutes: `make drills`"]
fn every_command_ends_at_every_signal_inside_a_run() {
    const ROUNDS: u32 = 3;
    let long = super::file("drill-stop", "long-run.toml", LONG_RUN);
    // `@` is the scenario, `%` the folder for reports, and `!` where the planted bug goes.
    let commands = [
        "sweep @ ! --seeds 1..99 -j 2 --out % --junit %/junit.xml",
        "sweep @ ! --seeds 1..99 -j 2 --out % --junit %/junit.xml --isolate",
        "run @ ! --seed 1 --junit %/junit.xml",
        "run @ ! --seed 1 --junit %/junit.xml --isolate",
        "replay 1 @ ! --junit %/junit.xml",
        "shrink @ ! --seed 1 -o %/small.json",
        "explore @ ! --seed 1 -j 2 --out %",
        "bugs run sabotage-loop --scenario @ -j 2",
    ];
    let all = [
        (Signal::INT, 130),
        (Signal::TERM, 143),
        (Signal::HUP, 129),
        (Signal::QUIT, 131),
    ];
    for line in commands {
        for (kind, scenario, bug) in [
            ("a loop", "leader-isolation", "--bug=sabotage-loop"),
            ("a long run", &*long, "-q"),
        ] {
            let mut delays = Vec::new();
            for (signal, code) in (0..ROUNDS).flat_map(|_| all) {
                let out = folder("drill-stop-out");
                let fill = |word: &str| match word {
                    "@" => scenario.to_owned(),
                    "!" => bug.to_owned(),
                    word => word.replace('%', out.to_str().unwrap()),
                };
                let args: Vec<String> = line.split(' ').map(fill).collect();
                // This drill measures how soon a command ends, which is what its deadlines are for.
                let mut running = Running::spawn(listening_command().args(&args).env_remove("SQUALL_DEADLINES"));
                running.wait_for_work(moment(200, 400));
                let watch = Stopwatch::start();
                let called = running.stop(signal);
                let delay = watch.elapsed();
                assert_eq!(called.code, Some(code), "{args:?}: {called:?}");
                assert!(called.err.contains("under way: seed 0x"), "{args:?}: {called:?}");
                assert!(called.out.contains("INTERRUPTED"), "{args:?}: {called:?}");
                let files = fs::read_dir(&out).unwrap().map(|entry| entry.unwrap().file_name());
                let files: Vec<String> = files.map(|name| name.into_string().unwrap()).collect();
                let has = |file: &str| files.iter().any(|name| name.starts_with(file));
                assert_eq!(has("junit.xml"), line.contains("--junit"), "{args:?}: {files:?}");
                assert_eq!(has("results.json"), line.starts_with("sweep"), "{args:?}: {files:?}");
                assert!(!has(".squall-"), "{args:?}: {files:?}");
                delays.push(delay);
            }
            let longest = delays.iter().max().unwrap();
            println!(
                "{line}, in {kind}: {} signals, the longest delay {longest:.2?}",
                delays.len()
            );
        }
    }
}
