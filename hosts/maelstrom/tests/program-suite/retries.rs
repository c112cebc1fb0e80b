//! A failure counts as gone only once the check that found it has passed, and no later command loses it.

use crate::lab::{Lab, exit};

const NODE: &str = "--program 'python3 node.py' --workload echo";
const WRONG: &str = "reply['echo'] = 'wrong'";
const RANDOM: &str = "reply['noise'] = open('/proc/sys/kernel/random/uuid').read()";

/// Writes an echo node that runs `statement` before each answer.
fn write_node(lab: &Lab, statement: &str) {
    let text = format!(
        "import json, sys
for line in sys.stdin:
    message = json.loads(line)
    body = message['body']
    reply = dict(type=body['type'] + '_ok', in_reply_to=body['msg_id'])
    if body['type'] != 'init':
        reply['echo'] = body.get('echo')
        {statement}
    print(json.dumps(dict(src=message['dest'], dest=message['src'], body=reply)), flush=True)
"
    );
    lab.write("node.py", text);
}

fn create_lab(statement: &str) -> Lab {
    let lab = Lab::new();
    write_node(&lab, statement);
    lab
}

#[test]
fn a_seed_that_was_not_deterministic_is_run_twice_again() {
    let lab = create_lab(RANDOM);
    lab.squall(&format!("sweep short.toml {NODE} --seeds 0..1 --out out"))
        .exits(exit::NOT_DETERMINISTIC);
    lab.squall(&format!("sweep --failed {NODE} --out out"))
        .exits(exit::NOT_DETERMINISTIC);
    let night = format!("campaign run nights short.toml {NODE} --runs 1 --format json");
    lab.squall(&night).exits(exit::NOT_DETERMINISTIC);
    assert_eq!(lab.squall(&night).json()["retried"][0]["now"], "fails");
}

#[test]
fn a_search_and_a_capsule_notice_runs_that_differ() {
    let lab = create_lab(RANDOM);
    lab.squall(&format!("explore short.toml {NODE} --runs 3"))
        .exits(exit::NOT_DETERMINISTIC);
    lab.run_program(&format!("{NODE} --capsule c.json"))
        .exits(exit::NOT_DETERMINISTIC);
}

#[test]
fn the_fix_of_one_program_does_not_close_the_failure_of_another() {
    let lab = create_lab(WRONG);
    lab.write("other.py", lab.read("node.py"));
    let other = NODE.replace("node.py", "other.py");
    for node in [NODE, &other] {
        lab.squall(&format!("sweep short.toml {node} --seeds 1..2 --shrink off"))
            .exits(exit::SAFETY);
    }
    write_node(&lab, "pass");
    lab.write("third.py", lab.read("node.py"));
    let third = NODE.replace("node.py", "third.py");
    lab.squall(&format!("sweep --failed {third}")).exits(0).says("stays");
    lab.squall(&format!("sweep --failed {NODE}"))
        .exits(0)
        .says("still open");
    lab.squall(&format!("sweep --failed {NODE}")).exits(4);
    lab.squall(&format!("sweep --failed {other} --shrink off"))
        .exits(exit::SAFETY);
}

#[test]
fn a_rerun_without_time_keeps_the_failures() {
    let lab = create_lab(WRONG);
    let options = format!("{NODE} --shrink off --out out");
    lab.squall(&format!("sweep short.toml --seeds 1..2 {options}"))
        .exits(exit::SAFETY);
    let cut = lab.squall(&format!("sweep --failed --time 0s --format junit {options}"));
    cut.exits(exit::INCONCLUSIVE).says("errors=\"1\"");
    lab.squall(&format!("sweep --failed {options}")).exits(exit::SAFETY);
}

#[test]
fn a_campaign_passes_once_its_program_is_fixed_and_was_retried() {
    let lab = create_lab(WRONG);
    let night = format!("campaign run nights short.toml {NODE} --shrink-time 1ms");
    lab.squall(&format!("{night} --runs 1")).exits(exit::SAFETY);
    write_node(&lab, "pass");
    lab.squall(&format!("{night} --time 0s"))
        .exits(exit::INCONCLUSIVE)
        .says("1 could not be tried");
    lab.squall(&format!("{night} --runs 1")).exits(0);
}

#[test]
fn a_folder_does_not_stand_for_the_capsule_of_other_code() {
    let lab = create_lab(WRONG);
    let folder = "out/failures/echo--differs";
    let sweep = format!("sweep short.toml {NODE} --seeds 1..2 --shrink off --out out");
    lab.squall(&sweep).exits(exit::SAFETY);
    lab.run_program(&format!("{NODE} --capsule {folder}/capsule.json"))
        .exits(exit::SAFETY);
    lab.squall(&sweep).exits(exit::SAFETY);
    assert!(lab.path(folder).join("capsule.json").exists());
    write_node(&lab, "reply['echo'] = 'worse'");
    lab.squall(&sweep).exits(exit::SAFETY);
    assert!(!lab.path(folder).join("capsule.json").exists());
    assert!(
        lab.path(folder)
            .join("capsule-unplanted-0x0000000000000001.json")
            .exists()
    );
}

#[test]
fn a_search_and_a_merge_keep_every_earlier_capsule() {
    let lab = Lab::new();
    for echo in ["a", "b"] {
        write_node(&lab, &format!("reply['echo'] = '{echo}'"));
        lab.squall(&format!("explore short.toml {NODE} --runs 1 --out out"))
            .exits(exit::SAFETY);
    }
    lab.squall(&format!(
        "sweep short.toml {NODE} --seeds 1..2 --shard 1/1 --shrink off --out part"
    ))
    .exits(exit::SAFETY);
    lab.squall(&format!("merge part {NODE} --out out")).exits(exit::SAFETY);
    let folder = "out/failures/echo--differs";
    assert!(!lab.path(folder).join("capsule.json").exists());
    let stem = format!("{folder}/capsule-unplanted-0x0000000000000000");
    assert_ne!(lab.read(&format!("{stem}.json")), lab.read(&format!("{stem}-2.json")));
}

#[test]
fn a_rerun_includes_what_was_also_found_and_keeps_its_limit() {
    let lab = create_lab(WRONG);
    let options = format!("{NODE} --shrink off --out out --format json");
    let mut results = lab
        .squall(&format!("sweep short.toml --seeds 1..2 --stuck-after 1h {options}"))
        .json();
    results["beyond"] = std::mem::replace(&mut results["failures"], serde_json::json!([]));
    lab.write("out/results.json", results.to_string());
    lab.squall(&format!("sweep --failed {options}"))
        .exits(exit::SAFETY)
        .says("--stuck-after 3600000ms");
}

#[test]
#[cfg(target_os = "linux")]
fn a_node_that_spins_ends_with_the_worker_that_is_killed() {
    let lab = create_lab("while True: pass");
    lab.squall(&format!(
        "run short.toml {NODE} --seed 1 --isolate --run-time 100ms --stuck-after 1h"
    ))
    .exits(exit::LIVENESS);
    let folder = lab.path(".").canonicalize().unwrap();
    for _ in 0..6000 {
        let mut processes = std::fs::read_dir("/proc").unwrap().flatten();
        if !processes.any(|process| process.path().join("cwd").read_link().is_ok_and(|cwd| cwd == folder)) {
            return;
        }
        std::thread::park_timeout(std::time::Duration::from_millis(10));
    }
    panic!("a process still runs in {}", folder.display());
}

#[test]
fn a_corpus_keeps_the_capsule_of_each_fixed_bug() {
    let lab = create_lab(WRONG);
    for seed in [1, 2] {
        lab.squall(&format!("run short.toml {NODE} --seed {seed} --capsule {seed}.json"))
            .exits(exit::SAFETY);
    }
    write_node(&lab, "pass");
    lab.squall(&format!("corpus add 1.json 2.json 1.json --expect-pass {NODE}"))
        .exits(0);
    lab.squall(&format!("corpus prune {NODE}"))
        .exits(0)
        .says("0 of 2 capsules removed");
}

#[test]
fn a_search_does_not_pass_a_store_that_refuses_every_cas() {
    let lab = create_lab(
        "store = globals().setdefault('store', {})
        if body['type'] == 'write': store[body['key']] = body['value']
        elif body['type'] == 'cas': reply.update(type='error', code=10)
        elif body['key'] in store: reply['value'] = store[body['key']]
        else: reply.update(type='error', code=20)",
    );
    lab.squall("explore short.toml --program 'python3 node.py' --workload lin-kv --runs 2 --set workload.think=1ms")
        .exits(exit::INCONCLUSIVE)
        .says("not-exercised/cas");
}
