//! What a process is given, and what is read from its lines and its end.

use super::{CLIENT, Lab, SERVER};

/// Without it, a run has checked nothing.
pub(super) const TEST: &str = "[[test]]\nname = 'any'\nphase = 'end'\ncommand = 'true'\n";

/// Returns a process that is ready at once, and runs `script`.
pub(super) fn script(script: &str) -> String {
    format!("[[process]]\nname = 'app'\nready = ''\ncommand = './app'\nfiles.app = '''#!/bin/sh\n{script}\n'''\n")
}

#[test]
fn names_are_replaced_in_arguments_variables_and_files() {
    let text = script("sleep 1; echo {node} $NUMBER ${number} {size} \"[$SQUALL_OUT]\" $(cat conf); sleep 999");
    let rest = "env.NUMBER = '{number}'\nenv.number = 'kept'\nfiles.conf = '{address} {other}'\n";
    let lab = Lab::new(&format!(
        "cluster.nodes = 2\nsystem.choices = 'size=7'\n{text}{rest}{TEST}"
    ));
    lab.squall("run calm --trace trace.jsonl").assert_ends(0, &[]);
    let trace = lab.read("trace.jsonl");
    assert!(trace.contains("n0 1 kept 7 [] 198.18.0.1 {other}"), "{trace}");
    assert!(trace.contains("n1 2 kept 7 [] 198.18.0.2 {other}"), "{trace}");
}

#[test]
fn an_exit_fails_unless_it_is_supervised_and_a_crash_always_does() {
    let lab = Lab::new(&format!("{}{TEST}", script("sleep 3; echo gave up; exit 4")));
    lab.run_calm()
        .assert_ends(100, &["keeps-running/stops", "code 4", "gave up"]);
    lab.describe(&format!(
        "{}supervised = true\n{TEST}",
        script("sleep 3; mkdir ran && exit 4; sleep 999")
    ));
    lab.run_calm().assert_ends(0, &["PASS", "restarts app 1"]);
    lab.describe(&format!(
        "{}supervised = true\n{TEST}",
        script("sleep 3; kill -SEGV $$")
    ));
    lab.run_calm().assert_ends(100, &["keeps-running/dies"]);
}

#[test]
fn a_fault_waits_for_a_line_and_finds_the_leader() {
    let text = script("sleep 1; [ {node} != n2 ] || { echo leads; sleep 1; echo compacts; }; sleep 999");
    let patterns = "leader = '^leads$'\nsituations = { compaction = 'compacts' }\n";
    let lab = Lab::new(&format!("cluster.nodes = 3\n{text}{patterns}{TEST}"));
    let fault = "[[fault]]\nkind = 'crash'\ntarget = 'leader'\nwhen = 'compaction'\nfor = '1s'\n";
    lab.write(
        "aimed.toml",
        &format!("schema = 'squall-scenario/1'\nname = 'aimed'\n{fault}"),
    );
    let run = lab
        .squall("run aimed.toml --seed 0 --trace trace.jsonl --format json")
        .json();
    assert!(run["situations"]["compaction"].as_u64().unwrap() > 0, "{run}");
    let trace = lab.read("trace.jsonl");
    let crash = trace.lines().find(|line| line.contains(r#""kind":"crash""#)).unwrap();
    assert!(crash.contains(r#""node":2"#), "{crash}");
}

#[test]
fn a_server_that_hangs_after_a_restart_is_named() {
    let start = "[ ! -e started ] || exec sleep 999; touch started; sync; exec \"{here}/store\" serve sync";
    let lab = Lab::new(&format!("{CLIENT}{}", script(start).replace("ready = ''\n", "")));
    let run = lab.squall("run crashes --seed 0 --set workload.operations=3");
    run.assert_ends(102, &["app on n0 has not got ready since it was last started"]);
}

#[test]
fn no_real_file_is_changed() {
    let lab = Lab::new("");
    lab.write("real", "as it was");
    let attempts = r#"cd "{here}"; echo no >real; echo no >>real; echo no >new; rm store; mv real gone; exit 0"#;
    let test =
        format!("[[test]]\nname = 'writes'\nphase = 'end'\ncommand = './t'\nfiles.t = '''#!/bin/sh\n{attempts}'''");
    lab.describe(&format!("{SERVER}{test}\n"));
    lab.run_calm().assert_ends(0, &["PASS"]);
    assert_eq!(lab.read("real"), "as it was");
    let exists = |name| lab.0.join(name).exists();
    assert_eq!(["store", "new", "gone"].map(exists), [true, false, false]);
}

#[test]
fn a_line_of_a_log_stays_text() {
    let lab = Lab::new(&script(r"sleep 1; printf '</script><img src=x> \033[2J\n'; exit 1"));
    let found = lab.squall("sweep calm");
    found.assert_ends(100, &["<img src=x>"]);
    assert!(!found.out.contains('\x1b') && !found.err.contains('\x1b'));
    for page in [
        "out/report.html",
        "out/failures/keeps-running--stops--app--script-img-src-x/view.html",
    ] {
        let page = lab.read(page);
        assert!(page.contains("img src=x") && !page.contains("<img src=x"));
    }
}
