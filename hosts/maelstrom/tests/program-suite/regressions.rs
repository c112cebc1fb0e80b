//! A bug that was found once stays caught after edits that have nothing to do with it, and its fix stays accepted.

use crate::lab::{Lab, exit};

const NODE: &str = "--program 'python3 node.py'";

/// Two nodes whose messages take up to 100 ms.
const SLOW: &str = r#"
schema = "squall-scenario/1"
name = "slow"
system = { name = "program" }
cluster = { nodes = 2, election = "1s..3s" }
time = { chaos = "500ms", settle = "20s" }
recovery = { firm = [] }
workload = { clients = 1 }
network = { latency = "10ms..100ms" }
"#;

/// Writes a counter that repeats each increment to its peer until that has acknowledged it. Unless it is `mended`, it
/// counts a repeated one twice.
fn write_counter(lab: &Lab, is_mended: bool, resend_ms: u32) {
    let is_mended = u8::from(is_mended);
    let text = format!(
        "import json, sys, threading
value, seen, waiting = 0, set(), set()
def tell(to, **body):
    print(json.dumps(dict(src=me, dest=to, body=body)), flush=True)
def repeat(number, delta):
    if number in waiting:
        tell(peer, type='more', number=number, delta=delta)
        threading.Timer({resend_ms} / 1000, repeat, [number, delta]).start()
for number, line in enumerate(sys.stdin):
    message = json.loads(line)
    me, body = message['dest'], message['body']
    kind, answer = body['type'], dict()
    if kind == 'init':
        peer, = set(body['node_ids']) - set([me])
    elif kind == 'add':
        value += body['delta']
        waiting.add(number)
        repeat(number, body['delta'])
    elif kind == 'read':
        answer = dict(value=value)
    elif kind == 'more':
        value += 0 if {is_mended} and body['number'] in seen else body['delta']
        seen.add(body['number'])
        tell(peer, type='got', number=body['number'])
    else:
        waiting.discard(body['number'])
    if 'msg_id' in body:
        tell(message['src'], type=kind + '_ok', in_reply_to=body['msg_id'], **answer)
"
    );
    lab.write("node.py", text);
}

#[test]
fn a_corpus_catches_a_bug_that_returns_with_another_timeout() {
    let lab = Lab::new();
    lab.write("slow.toml", SLOW);
    let squall = |line: &str| lab.squall(&format!("{line} {NODE}"));
    write_counter(&lab, false, 100);
    // From this seed, the shrunk run has one round trip of between 100 and 160 ms.
    squall("shrink slow.toml -w g-counter --seed 2 --attempts 60 --time 1h -o bug.json").exits(0);
    squall("corpus add bug.json").exits(0);
    // The capsule has no slack for a longer timeout. Its bug is there all the same.
    write_counter(&lab, false, 160);
    squall("replay bug.json --expect pass").exits(0);
    squall("corpus add bug.json --expect-pass").exits(3);
    squall("corpus prune").says("0 of 1 capsule removed");

    // Nor does the pass of another program show a fix.
    let buggy = lab.read("node.py");
    write_counter(&lab, true, 100);
    lab.write("other.py", lab.read("node.py"));
    lab.write("node.py", buggy);
    lab.squall("corpus prune --program 'python3 other.py'")
        .says("0 of 1 capsule removed");

    // One command marks it as fixed.
    write_counter(&lab, true, 100);
    squall("corpus add bug.json --expect-pass").exits(0);
    squall("corpus verify --same").exits(0).says("PASS 1 capsule");

    write_counter(&lab, false, 160);
    squall("corpus verify").exits(exit::SAFETY);
    squall("replay target/squall").exits(0).says("REPRODUCED");
    write_counter(&lab, true, 160);
    squall("corpus verify").exits(0).says("near the capsule");
}

#[test]
fn a_corpus_catches_a_bug_that_needs_a_timeout_to_win_a_near_tie() {
    let lab = Lab::new();
    lab.write("fixed.toml", SLOW.replace("10ms..100ms", "99.99ms"));
    let squall = |line: &str| lab.squall(&format!("{line} {NODE}"));
    write_counter(&lab, false, 190);
    squall("run fixed.toml -w g-counter --seed 0 --capsule bug.json").exits(exit::SAFETY);
    write_counter(&lab, true, 190);
    squall("corpus add bug.json --expect-pass").exits(0);
    // Now the acknowledgement is 20 microseconds ahead of the timer, in every seed.
    write_counter(&lab, false, 200);
    squall("replay bug.json --expect pass").exits(0);
    squall("corpus verify")
        .exits(exit::SAFETY)
        .says("in a run near the capsule");
}

#[test]
fn a_failure_stays_open_when_an_edit_makes_its_seed_pass() {
    let lab = Lab::new();
    lab.write("slow.toml", SLOW);
    let squall = |line: &str| lab.squall(&format!("{line} {NODE}"));
    write_counter(&lab, false, 170);
    let found = squall("explore slow.toml -w g-counter --strategy random --runs 100 --format json");
    let seed = found.exits(exit::SAFETY).json()["failures"][0]["seed"].take();
    write_counter(&lab, false, 185);
    squall(&format!("run slow.toml -w g-counter --seed {seed}")).exits(0);
    squall("sweep --failed --shrink off").exits(exit::SAFETY);
    write_counter(&lab, true, 185);
    squall("sweep --failed").exits(0).says("passes now");
}
