//! Seeds draw a program's arguments from `system.choices`.

use crate::guest::{BUFFER, Guest, RESULT};
use crate::lab::{Lab, Ran, exit};
use crate::lockstep::write_node;

/// An echo that logs its arguments, and fails with one pair of them.
const NODE: &str = r#"
import json, sys
print(*sys.argv[1:], file=sys.stderr)
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    body.update(type=body["type"] + "_ok", in_reply_to=body.get("msg_id"))
    if "echo" in body and sys.argv[1:] == ["--batch=1", "5"]:
        body["echo"] = "wrong"
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;
const PROGRAM: &str = "--program 'python3 node.py --batch={batch} {snapshot}' --workload echo";

fn prepare() -> Lab {
    let lab = Lab::new();
    lab.write("node.py", NODE);
    lab
}

fn sweep(lab: &Lab, program: &str, choices: &str) -> Ran {
    lab.squall(&format!(
        "sweep short.toml --seeds 0..24 --format human --out out {program} --set 'system.choices={choices}'"
    ))
}

#[test]
fn a_failure_names_the_draw_and_its_capsule_replays_it() {
    let lab = prepare();
    sweep(&lab, PROGRAM, "batch=64,1 snapshot=1000,5")
        .exits(exit::SAFETY)
        .says("the choices `batch=1 snapshot=5`");
    let folder = std::fs::read_dir(lab.path("out/failures"))
        .unwrap()
        .next()
        .unwrap()
        .unwrap();
    let capsule = format!("out/failures/{}/capsule.json", folder.file_name().display());
    let replayed = lab.squall(&format!("replay {capsule} {PROGRAM}"));
    replayed
        .exits(0)
        .says("REPRODUCED")
        .says("the choices `batch=1 snapshot=5`");
    assert!(!replayed.text.contains("warning:"), "{}", replayed.text);
}

#[test]
fn a_command_in_lockstep_gets_its_draw_among_more_than_stay_ready() {
    let lab = write_node(r#"init) echo "$0" >>started"#);
    let program = r#"--program "sh -c '. ./node.sh' {one}{other}" --workload echo --unconfined"#;
    sweep(&lab, program, "one=a,b,c,d other=1,2,3,4").exits(0);
    let started = lab.read("started");
    let draws: std::collections::BTreeSet<&str> = started.lines().collect();
    assert!(draws.len() > 9 && draws.iter().all(|draw| draw.len() == 2), "{draws:?}");
}

#[test]
fn a_module_gets_its_draw() {
    let guest = Guest::new()
        .call("args_get", &[RESULT, BUFFER])
        .expect_text(BUFFER, "node\0-n=4\0");
    let lab = Lab::with_guest(&guest.echo());
    let run = |values| {
        lab.run_program(&format!(
            "--program 'node.wasm -n={{n}}' -w echo --set system.choices=n={values}"
        ))
    };
    // The seed does not draw the first value, with which the module is loaded.
    run("1,4,4,4,4,4").passes();
    run("4,1,1,1,1,1").says("the choices `n=1`");
}

#[test]
fn only_the_braces_of_a_listed_name_are_replaced() {
    let lab = prepare();
    let program = "--program 'python3 node.py {1,4} {batch} ${batch} {other}' --workload echo";
    lab.run_program(program).passes();
    assert_eq!(lab.read_log(), ["{1,4} {batch} ${batch} {other}"]);
    lab.run_program(&format!("{program} --set system.choices=batch=7"))
        .passes();
    assert_eq!(lab.read_log(), ["{1,4} 7 ${batch} {other}"]);
}

#[test]
fn unfit_choices_are_refused() {
    let lab = prepare();
    let too_many = format!("batch=1{0} snapshot=1{0}", ",1".repeat(64));
    for (choices, words) in [
        ("batch=1, 4", "has the value \"\""),
        ("batch=a;b", "has the value \"a;b\""),
        ("batch", "does not begin with a name"),
        ("batch=1 batch=2", "names `batch` twice"),
        ("bacth=1,4", "no argument of --program has {bacth}"),
        (&too_many, "more than 4096 combinations"),
    ] {
        sweep(&lab, PROGRAM, choices).says("error:").says(words);
    }
}
