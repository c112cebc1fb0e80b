//! Tests the output for a system that is not a replicated log. It must not mention roles, terms or logs, and must use
//! the system's own vocabulary and program name.

use crate::systems::{self, printed};
use abd_register::AbdRegister;
use abd_register::protocol::{Replica, ReplicaConfig, Request, Response};
use squall::prelude::*;
use squall::run::{RunOptions, RunReport, run};
use squall::scenario;
use squall::simulator::internal::trace::events::StatusChanged;
use squall::simulator::trace::events::TypedEvent;
use squall::system::NodeStatus;
use squall_run::run::registry;
use std::collections::BTreeMap;

/// The same register, with replicas that report a role based on the first register's tag number.
struct Standing;

impl System for Standing {
    type Process = Replica;

    fn name(&self) -> &'static str {
        "standing-register"
    }

    fn models(&self) -> &'static [Model] {
        AbdRegister.models()
    }

    fn boot(&self, cluster: &Cluster<'_>, node: NodeId) -> ReplicaConfig {
        AbdRegister.boot(cluster, node)
    }

    fn request(&self, operation: Operation, attempt: Attempt) -> Option<Request> {
        AbdRegister.request(operation, attempt)
    }

    fn is_idempotent(&self, operation: &Operation) -> bool {
        AbdRegister.is_idempotent(operation)
    }

    fn answer(&self, response: Response) -> Answer {
        AbdRegister.answer(response)
    }

    fn settings(&self) -> &'static [Setting] {
        AbdRegister.settings()
    }

    fn sometimes(&self) -> &'static [Sometimes] {
        AbdRegister.sometimes()
    }

    fn status(&self, replica: &Replica) -> Option<NodeStatus> {
        let epoch = replica.registers().get(&0).map_or(0, |register| register.tag.number);
        Some(NodeStatus {
            word: "replica",
            epoch,
            is_primary: None,
        })
    }
}

fn ran(trace: bool) -> RunReport {
    let known = squall::register(Standing).known;
    let builtin = registry::find(known.system).unwrap().scenario("crashes").unwrap();
    let scenario = scenario::parse(builtin.name, builtin.text, &[], &known).unwrap();
    let options = RunOptions {
        trace,
        ..RunOptions::default()
    };
    run(&scenario, 3, options)
}

#[test]
fn a_stand_is_told_when_it_changes_and_whether_a_trace_is_recorded_changes_nothing() {
    let (recorded, bare) = (ran(true), ran(false));
    assert_eq!(recorded.failure, None);
    assert_eq!((recorded.digest, recorded.events), (bare.digest, bare.events));
    let mut last: BTreeMap<u16, Option<StatusChanged>> = BTreeMap::new();
    let (mut told, mut again) = (0, 0);
    for event in &recorded.trace {
        let Some(node) = event.node else { continue };
        match &*event.kind {
            "crash" | "exit" => _ = last.insert(node, None),
            "boot" | "restart" => assert_eq!(last.get(&node).cloned().flatten(), None, "{event:?}"),
            _ => {}
        }
        if let Some(stood) = StatusChanged::read(event) {
            let before = last.insert(node, Some(stood.clone())).flatten();
            assert_ne!(before.as_ref(), Some(&stood), "{event:?}");
            assert!(event.cause.is_some(), "{event:?}");
            again += u32::from(stood.epoch > 0 && before.is_none());
            told += 1;
        }
    }
    assert!(told > 20 && again > 0, "{told} {again}");
}

/// Asserts that `text` mentions neither a log nor a leader.
fn is_about_no_log(text: &str) {
    const WORDS: [&str; 12] = [
        "term ", "terms", "follower", "leader", "leads", "vote", "commit", "applied", "snapshot", "entries", "append",
        "role",
    ];
    for word in WORDS {
        let line = text.lines().find(|line| line.contains(word));
        assert!(
            line.is_none(),
            "{word}: {}",
            line.unwrap_or_default().chars().take(400).collect::<String>()
        );
    }
}

#[test]
fn a_failure_is_told_without_roles_terms_and_logs_and_with_the_programs_own_name() {
    let folder = tempfile::tempdir().unwrap();
    let trace = folder.path().join("trace.jsonl");
    let trace = trace.to_str().unwrap();
    let ran = printed(&[
        "run",
        "power-loss",
        "--seed",
        "2",
        "--bug",
        "stored-before-sync",
        "--trace",
        trace,
    ]);
    assert!(ran.starts_with("FAIL"), "{ran}");
    let replay = "abd-register run power-loss --seed 0x0000000000000002 --bug stored-before-sync";
    assert!(ran.contains(replay) && !ran.contains("squall run"), "{ran}");
    is_about_no_log(&ran);
    let explained = printed(&["explain", trace, "--legend"]);
    is_about_no_log(&explained);
    assert!(
        explained.contains("  node  state\n") && explained.contains("u up"),
        "{explained}"
    );
    assert!(explained.contains("receives store (key "), "{explained}");
    for format in ["mermaid", "perfetto"] {
        let exported = printed(&["export", trace, "--to", format]);
        is_about_no_log(&exported);
    }
    let when = printed(&[
        "explain",
        trace,
        "--when",
        "--futures",
        "1",
        "--within",
        "50ms",
        "--format",
        "json",
    ]);
    assert!(when.contains("\"same\": 1"), "its runs can be forked: {when}");
    let junit = printed(&["run", "calm", "--seed", "1", "--format", "junit"]);
    assert!(junit.contains(r#"name="abd-register run""#), "{junit}");
}

#[test]
fn help_and_lists_have_the_programs_own_name() {
    for command in [&["--help"][..], &["run", "--help"], &["list", "--help"], &["man"]] {
        let help = printed(command);
        assert!(!help.contains("squall run") && !help.contains("squall list"), "{help}");
        assert!(!help.contains("redis.toml") && !help.contains("shop"), "{help}");
    }
    let help = printed(&["run", "--help"]);
    assert!(help.contains("  abd-register run storm --seed 7"), "{help}");
    assert!(
        help.contains("--bug read-without-write-back") && !help.contains("leader-isolation"),
        "{help}"
    );
    let systems = printed(&["list", "systems"]);
    assert!(
        systems.contains("abd-register  ") && systems.contains("serves register"),
        "{systems}"
    );
}

#[test]
fn remedies_have_the_programs_own_name() {
    let folder = tempfile::tempdir().unwrap();
    let head = "schema = \"squall-scenario/1\"\nname = \"bad\"\n";
    let files = [
        ("run", "system.toml", format!("{head}[system]\nname = \"other\"\n")),
        (
            "check",
            "history.edn",
            "{:process 0, :type :invoke, :f :frobnicate, :value 1}\n".to_owned(),
        ),
    ];
    for (command, name, text) in files {
        let file = folder.path().join(name);
        std::fs::write(&file, text).unwrap();
        let output = systems::command().arg(command).arg(file).output();
        let error = String::from_utf8(output.unwrap().stderr).unwrap();
        assert!(error.contains("`abd-register") && !error.contains("`squall"), "{error}");
    }
}

/// 1ba2e8a drew such faults for every system, and its traces hold them.
#[test]
fn a_trace_replays_whose_swarm_waited_for_a_situation_of_raft() {
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR"));
    let trace = folder.join("idle-trigger.jsonl").display().to_string();
    printed(&[
        "run",
        "calm",
        "--seed",
        "1",
        "--set",
        "time.chaos=200ms",
        "--trace",
        &trace,
    ]);
    let idle = r#"[[fault]]\nkind = \"pause\"\nwhen = \"vote-granted\"\nfor = \"1s\"\n[recovery]"#;
    let text = std::fs::read_to_string(&trace).unwrap().replacen("[recovery]", idle, 1);
    assert!(text.contains("vote-granted"));
    std::fs::write(&trace, text).unwrap();
    let replayed = printed(&["replay", &trace]);
    assert!(replayed.contains("PASS"), "{replayed}");
}
