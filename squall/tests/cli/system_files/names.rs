//! Real files whose names are not UTF-8, as in an old archive of fixtures.

use super::{Lab, SERVER};
use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::process::Command;

/// Makes the folder `old`, with names in Latin-1.
const MAKE: &str = r#"e=$(printf '\351'); mkdir -p old/caf$e; cd old/caf$e
echo text >donn${e}es; ln -s donn${e}es li$e; cp /bin/cat ex${e}c; cp /bin/sh interpr${e}te"#;

/// Lists, reads, follows and starts what is in that folder.
const USE: &str = r#"e=$(printf '\351'); cd "$1"/caf*
[ "$(echo *)" = "donn${e}es ex${e}c interpr${e}te li$e" ]
[ "$(readlink li$e) $(stat -c %s li$e)" = "donn${e}es 7" ]
[ "$(./ex${e}c /proc/self/comm)" = ex${e}c ]
[ "$(./ex${e}c li$e)" = text ]
[ "$(./interpr${e}te -c 'echo $0')" = ./interpr${e}te ]"#;

fn run_shell(lab: &Lab, script: &str) {
    let mut shell = Command::new("sh");
    let output = shell.args(["-ec", script, "sh", "old"]).current_dir(&lab.0).output();
    assert!(output.as_ref().unwrap().status.success(), "{output:?}");
}

fn open_lab(keys: &str) -> Lab {
    let lab = Lab::new(&format!("{SERVER}[[test]]\nname = 'use'\nphase = 'end'\n{keys}\n"));
    lab.write("use.sh", USE);
    run_shell(&lab, MAKE);
    lab
}

#[test]
fn a_real_file_may_have_any_name_as_on_linux() {
    let lab = open_lab("command = 'sh -e \"{here}/use.sh\" \"{here}/old\"'");
    run_shell(&lab, USE);
    lab.squall("run calm --seed 0 --capsule c.json")
        .assert_ends(0, &["use 1 of 1"]);
    run_shell(&lab, "echo other | tee old/caf*/donn*");
    let replayed = lab.squall("replay c.json");
    replayed.assert_ends(100, &["es, which the recorded run read, has changed"]);
}

#[test]
fn a_file_in_a_volume_may_have_any_name() {
    let lab = open_lab("command = 'sh -e \"{here}/use.sh\" /v'\nvolumes.'/v' = '{here}/old'");
    lab.run_calm().assert_ends(0, &["use 1 of 1"]);
}

#[test]
fn a_link_beside_the_system_file_may_lead_to_any_name() {
    let lab = open_lab("command = 'sh -e \"{here}/use.sh\" \"{here}/old\"'");
    run_shell(
        &lab,
        r#"far=$(printf '../far\351'); mv old $far; ln -s "$PWD/$far" old"#,
    );
    lab.run_calm().assert_ends(0, &["use 1 of 1"]);
}

#[test]
fn a_dump_has_the_names_that_a_node_has_made() {
    let lab = Lab::new(
        "[[process]]\nname = 'maker'\ncommand = 'sh \"{here}/make.sh\"'\nready = 'up'\n\
         [[test]]\nname = 'check'\nphase = 'end'\ncommand = 'false'\n",
    );
    lab.write("make.sh", &format!("{MAKE}; echo up; exec sleep 999"));
    lab.squall("run calm --seed 0 --capsule c.json").assert_ends(100, &[]);
    let dumped = lab.squall("replay c.json --break-at 3 --dump dump");
    dumped.assert_ends(0, &["wrote the files"]);
    let link = lab.0.join(OsStr::from_bytes(b"dump/n0/files/old/caf\xe9/li\xe9"));
    assert_eq!(fs::read_to_string(link).unwrap(), "text\n");
}
