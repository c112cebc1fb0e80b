//! The server passes in simulation, and each of its mistakes is found, shrunk and explained.

use squall_test_support::environment;
use std::path::Path;

/// Runs the command line in `folder`, and returns what it printed.
#[track_caller]
fn run(folder: &Path, arguments: &str, code: i32) -> String {
    let mut command = environment::command(env!("CARGO_BIN_EXE_kv-server-simulated"));
    let output = command.args(arguments.split(' ')).current_dir(folder).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{arguments}: {text}");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

const SHORT: &str = "--set time.chaos=3s --set workload.operations=40";

#[test]
fn it_passes_with_every_kind_of_fault_and_runs_alike_twice() {
    let folder = tempfile::tempdir().unwrap();
    let scenarios = "broken-connections changing-members kills-and-power-cuts unsynced-names";
    let text = run(
        folder.path(),
        &format!("sweep {scenarios} --seeds 0..1 {SHORT} --verify-determinism all"),
        0,
    );
    assert!(
        text.contains("PASS 4 runs of 4 scenarios, 4 repeated to check determinism"),
        "{text}"
    );
}

#[test]
fn each_mistake_is_found_where_the_server_passes() {
    for (bug, scenario, signature) in [
        (
            "reply-before-sync",
            "unsynced-names --set cluster.nodes=1 --set disk.sync=40ms",
            "linearizable/kv",
        ),
        ("no-directory-sync", "unsynced-names", "data/peers: it is gone"),
        (
            "short-read",
            "unsynced-names --set cluster.nodes=1 --set system.partial_io=100%",
            "is damaged",
        ),
        (
            "no-reconnect",
            "unsynced-names --set cluster.nodes=3 --set network.loss=20% --set system.resets=100%",
            "recovers/",
        ),
        ("cancelled-call", "pauses --set workload.timeout=100ms", "linearizable/"),
        ("dropped-error", "unsynced-names --set disk.error=5%", "is damaged"),
        ("damage-as-torn", "damaged-log", "linearizable/kv"),
        ("no-identity", "omitted-founders", "one-leader/two"),
        ("hasty-founding", "omitted-volumes", "linearizable/kv"),
        ("skipped-field", "two-versions", "linearizable/kv"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let options = "--seeds 0..40 -j 1 --shrink off --verify-determinism off --set time.chaos=3s";
        let text = run(
            folder.path(),
            &format!("sweep {scenario} {options} --bug {bug}"),
            if signature == "recovers/" { 102 } else { 100 },
        );
        let seed = text.split(' ').find(|word| word.starts_with("0x")).unwrap();
        assert!(text.contains(signature), "{bug}: {text}");
        run(
            folder.path(),
            &format!("run {scenario} --set time.chaos=3s --seed {seed}"),
            0,
        );
    }
}

#[test]
fn a_failure_is_shrunk_replayed_told_and_drawn() {
    let folder = tempfile::tempdir().unwrap();
    let run = |arguments: &str, code| run(folder.path(), arguments, code);
    let sweep = "sweep unsynced-names --set cluster.nodes=1 --set time.chaos=2s --set workload.operations=5";
    // Out of order, a crash may lose only the list of peers, and the server then refuses to start.
    let options = "--set disk.reorder=0% --bug no-directory-sync -j 1 --out out";
    run(&format!("{sweep} {options}"), 100);
    let failure = "out/failures/linearizable--kv";
    assert!(run(&format!("replay {failure}/capsule.json --expect same"), 0).contains("every event is the same"));
    let story = run(&format!("explain {failure}"), 0);
    for part in [
        "shrunk from",
        "receives a request from c0: put (",
        "the rename of data/log.new to data/log",
        "is now leader",
    ] {
        assert!(story.contains(part), "{part}: {story}");
    }
    assert!(folder.path().join(failure).join("view.html").is_file());
}

/// Two nodes, which need each other. TCP alone would try again only ten seconds after the cut.
#[cfg(target_os = "linux")]
#[test]
fn it_replicates_again_soon_after_a_long_cut() {
    let text = r#"
        schema = "squall-scenario/1"
        name = "long-cut"
        system = { resets = "0%" }
        cluster = { nodes = 2 }
        time = { chaos = "35s" }
        network = { latency = "1ms", client_latency = "1ms" }
        workload = { clients = 1, operations = 1 }
        fault = [{ kind = "isolate", target = "n0", at = "1s", for = "30s" }]
    "#;
    let known = squall_tokio::sim::register(kv_server_simulated::KvServer).info().known;
    let scenario = squall::scenario::parse("long-cut", text, &[], &known).unwrap();
    let options = squall::run::RunOptions {
        trace: true,
        ..Default::default()
    };
    let report = squall::run::guarded(&scenario, 1, options);
    let mut soon_after = report
        .trace
        .iter()
        .filter(|event| (31..33).contains(&(event.t / 1_000_000_000)));
    // The entries themselves may share a packet with a heartbeat, and then have another type.
    assert!(soon_after.any(|event| event.fields.get("type").is_some_and(|kind| kind == "append-accepted")));
    assert_eq!(report.failure, None);
}
