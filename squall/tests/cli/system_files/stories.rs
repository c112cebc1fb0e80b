//! What a failure of real servers is shrunk to and told as, and what their lines do to a run.

use super::processes::{TEST, script};
use super::{CLIENT, Lab, SERVER};
use crate::running::Running;
use rustix::process::Signal;

/// A server that hangs after a restart.
const HANGS: &str = "[ ! -e started ] || exec sleep 999; touch started; sync; exec \"{here}/store\" serve sync";

#[test]
fn a_few_attempts_leave_the_lost_write_alone_and_its_story_leads_with_it() {
    let lab = Lab::new(&format!("{CLIENT}{}", SERVER.replace("sync", "nosync")));
    let shrunk = lab.squall("shrink crashes --seed 0 --set workload.operations=30 --attempts 8 -j1 -o small.json");
    assert_eq!(shrunk.code, Some(0), "{shrunk:?}");
    let capsule: serde_json::Value = serde_json::from_str(&lab.read("small.json")).unwrap();
    assert!(capsule.to_string().matches("\"element\"").count() <= 3, "{capsule}");
    let story = lab.squall("explain small.json");
    story.assert_ends(0, &["loses what it wrote to log during", "restarts from its files"]);
}

#[test]
fn a_story_has_the_rare_warning_and_the_last_lines_and_not_those_of_the_start() {
    let lines = "echo WARN no configuration; echo up; sleep 1; for n in $(seq 300); do echo tick $n; sleep 0.01; \
                 [ $n != 100 ] || echo 12:00:01 WARN lease 0123456789abcdef0123 is held twice; done; echo over; sleep 999";
    let text = script(lines).replace("ready = ''", "ready = 'up'");
    let lab = Lab::new(&format!("time.chaos = '5s'\n{text}{}", TEST.replace("true", "false")));
    lab.squall("run calm --seed 0 --trace trace.jsonl")
        .assert_ends(100, &[]);
    let story = lab.call("explain trace.jsonl");
    let parts = [
        "app (n0) app: WARN lease 012345… is held twice",
        "The last lines of each node",
        "app (n0) app: over",
    ];
    story.assert_ends(0, &parts);
    assert!(
        !story.out.contains("no configuration") && story.out.matches("tick").count() <= 2,
        "{story:?}"
    );
}

#[test]
fn a_story_has_what_a_node_did_at_its_crash_and_no_stack() {
    let stack = r"printf 'panic: lost\n\ngoroutine 1 [running]:\nmain.load()\n\t/src/app/load.go:7 +0x1\n'";
    // Squall knows Go by its handler of `SIGURG`.
    let lines = format!(
        "[ ! -e started ] || {{ trap : URG; {stack}; exit 2; }}; touch started; sync; sleep 1; \
         for n in $(seq 99999); do echo compacts $n; echo WARN $(echo $n | tr 0-9 g-p); sleep 0.04; done"
    );
    let lab = Lab::new(&format!("{}{TEST}", script(&lines)));
    let fault = "[[fault]]\nkind = 'crash'\ntarget = 'any'\nat = '3s'\nfor = '1s'\n";
    lab.write(
        "crash.toml",
        &format!("schema = 'squall-scenario/1'\nname = 'crash'\n{fault}"),
    );
    let run = lab.squall("run crash.toml --seed 0 --trace trace.jsonl");
    run.assert_ends(101, &["panic/app/load.go:7"]);
    let story = lab.call("explain trace.jsonl --lines 12").out;
    let (steps, _) = story.split_once("The last lines").unwrap();
    assert!(steps.contains("compacts") && !story.contains("main.load"), "{story}");
}

#[test]
fn printing_more_changes_nothing_but_the_log() {
    let lab = Lab::new("");
    let run = |count: u32| {
        let text = script("while sleep 0.1; do n=0; while [ $n -lt $LINES ]; do echo busy; n=$((n+1)); done; done");
        lab.describe(&format!("{CLIENT}{SERVER}{text}env.LINES = '{count}'\n"));
        let run = "run crashes --seed 0 --set workload.operations=5 --set system.task_delays=50% --format json";
        lab.squall(run).json()
    };
    let (quiet, verbose) = (run(0), run(9));
    assert_eq!(quiet["verdict"], "pass");
    assert_eq!(quiet["digest"], verbose["digest"]);
}

#[test]
fn a_mended_failure_whose_capsule_has_no_operation_is_closed() {
    let describe = |rest: &str| {
        let start = script(&format!(
            "{rest} touch started; sync; exec \"{{here}}/store\" serve sync"
        ));
        let short = "[workload]\noperations = 2\n[time]\nchaos = '5s'\n";
        format!("{CLIENT}{}{short}", start.replace("ready = ''\n", ""))
    };
    let lab = Lab::new(&describe("[ ! -e started ] || exit 1;"));
    lab.squall("sweep crashes -j1 --shrink first")
        .assert_ends(100, &["→ 0 operations"]);
    lab.describe(&describe(""));
    lab.squall("sweep --failed").assert_ends(0, &["the original seed"]);
}

#[test]
fn the_mend_of_a_script_is_not_taken_for_chance() {
    let lab = Lab::new(&format!(
        "[[process]]\nname = 'server'\ncommand = '/bin/sh {{here}}/serve'\nready = ''\n{TEST}"
    ));
    lab.write("serve", "sleep 1; exit 1");
    lab.squall("sweep calm --seeds 0..1")
        .assert_ends(100, &["keeps-running"]);
    lab.write("serve", "exec sleep 1000");
    let retried = lab.squall("sweep --failed");
    assert!(retried.code == Some(0) && !(retried.out + &retried.err).contains("as they were"));
}

#[test]
fn explore_prints_commands_with_the_file() {
    let lab = Lab::new(&format!("{CLIENT}{}", SERVER.replace("sync", "nosync")));
    let found = lab.squall("explore crashes --set workload.operations=10 -j1");
    let show = found.out.lines().find(|line| line.contains("show:"));
    assert!(show.unwrap().ends_with("--system system.toml"), "{found:?}");
}

#[test]
fn a_deadline_of_the_user_holds() {
    let text = format!("{CLIENT}{}", script(HANGS).replace("ready = ''\n", ""));
    let lab = Lab::new(&text);
    let run = "run crashes --seed 0 --set workload.operations=3 --set time.chaos=5s";
    let find_end = |options: &str| {
        let run = lab.squall(&format!("{run}{options} --format json"));
        assert_eq!(run.code, Some(102), "{run:?}");
        run.json()["end_ns"].as_u64().unwrap() / 1_000_000_000
    };
    assert!(find_end("") > 50);
    let given = find_end(" --set time.settle=8s");
    assert!(given <= 5 + 10 + 8, "{given}");
    lab.describe(&format!("time.settle = '8s'\n{text}"));
    assert_eq!(find_end(""), given);
}

#[test]
fn a_replay_line_has_the_options_of_the_user_and_no_others() {
    let lab = Lab::new(&format!("{}{TEST}", script("exec sleep 999")));
    let scenario = "schema = 'squall-scenario/1'\nname = 'mine'\n[time]\nchaos = '1s'\n";
    std::fs::write(lab.0.join("mine.toml"), scenario).unwrap();
    std::fs::write(lab.0.join("firm.toml"), format!("{scenario}settle = '9s'\n")).unwrap();
    for (name, options) in [
        ("mine.toml", ""),
        ("firm.toml", ""),
        ("mine.toml", " --set cluster.nodes=2"),
        ("calm", " --set time.settle=8s"),
    ] {
        let line = format!("run {name} --seed 0x0000000000000001{options}");
        let run = lab.squall(&format!("{line} --format json")).json();
        assert_eq!(run["replay"], format!("squall {line} --system system.toml"));
    }
}

#[test]
fn a_scenario_with_a_size_of_its_own_is_at_fault() {
    let lab = Lab::new(&script("exec sleep 999"));
    let scenario = "schema = 'squall-scenario/1'\nname = 'big'\n[cluster]\nnodes = 5\n";
    std::fs::write(lab.0.join("big.toml"), scenario).unwrap();
    lab.squall("run big.toml")
        .assert_ends(3, &["the scenario `big` sets `cluster.nodes`"]);
}

#[test]
fn a_sweep_begins_with_each_kind_of_fault() {
    let lab = Lab::new(&format!(
        "{CLIENT}{SERVER}[cluster]\nnodes = 3\n[workload]\noperations = 1\n"
    ));
    let swept = lab.squall_unsaved("sweep --seeds 0..1 --verify-determinism off --set time.chaos=2s --format json");
    let swept = swept.json();
    let first = swept["scenarios"].as_array().unwrap().iter().take(11);
    let ran: Vec<&str> = first.map(|scenario| scenario["name"].as_str().unwrap()).collect();
    for name in ["crashes", "power-loss", "partitions", "pauses"] {
        assert!(ran.contains(&name), "{ran:?}");
    }
}

#[test]
fn a_summary_counts_partial_reads() {
    let lab = Lab::new(&format!("{CLIENT}{SERVER}"));
    let run = lab.squall("run calm --seed 0 --set workload.operations=10 --set system.partial_io=30%");
    let faults = run.out.lines().find(|line| line.starts_with("faults"));
    assert!(faults.unwrap().contains("partial-io"), "{run:?}");
}

#[test]
fn an_interrupted_run_keeps_its_trace() {
    let lab = Lab::new(&format!("{}{TEST}", script("while sleep 0.01; do echo tick; done")));
    let [file, trace] = ["system.toml", "trace.jsonl"].map(|name| lab.0.join(name).display().to_string());
    let args = [
        "run",
        "calm",
        "--set",
        "time.chaos=1h",
        "--system",
        &file,
        "--trace",
        &trace,
    ];
    // Until the run ends, its trace is in a temporary file.
    let has_ticked = |_| {
        let files = std::fs::read_dir(&lab.0).unwrap().map(|entry| entry.unwrap().path());
        let mut drafts = files.filter(|path| path.extension().is_some_and(|it| it == "tmp"));
        drafts.any(|path| {
            std::fs::read_to_string(path).is_ok_and(|text| text.lines().skip(1).any(|line| line.contains("tick")))
        })
    };
    let run = Running::start(&args).wait_until(has_ticked).stop(Signal::INT);
    assert_eq!(run.code, Some(130), "{run:?}");
    assert!(
        lab.read("trace.jsonl")
            .lines()
            .skip(1)
            .any(|line| line.contains("tick"))
    );
    assert!(lab.squall("explain trace.jsonl").out.starts_with("INTERRUPTED "));
}

#[test]
fn a_trace_has_no_part_of_an_unknown_header_that_a_program_writes_in_two_pieces() {
    // The value is put together as it runs, so the system file does not declare it.
    let script = r#"exec 3<>/dev/tcp/n0/7000; q=Q
printf "GET / HTTP/1.1\r\nX-Shop: ${q}Z" >&3; sleep 0.001; printf "${q}Z${q}Z\r\nAccept: second\r\n\r\n" >&3"#;
    let test =
        format!("[[test]]\nname = 'call'\nphase = 'end'\ncommand = 'bash call.sh'\nfiles.'call.sh' = '''{script}'''\n");
    let lab = Lab::new(&format!("{SERVER}{test}"));
    lab.squall("run calm --seed 0 --trace t.jsonl");
    let trace = lab.read("t.jsonl");
    assert!(trace.contains(r#""text":"…\nAccept: second""#), "{trace}");
    assert!(!trace.contains("QZ"), "{trace}");
}
