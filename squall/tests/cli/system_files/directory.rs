//! The working directory of a command.

use super::{CLIENT, Lab, SERVER};
use std::fs;

/// Returns a test that passes if `script` does.
fn test(script: &str, keys: &str) -> String {
    format!("[[test]]\nname = 'check'\nphase = 'end'\ncommand = '''sh -exc '{script}' '''\n{keys}\n")
}

#[test]
fn a_process_and_a_client_start_in_a_real_folder_and_leave_it_as_it_is() {
    let [client, server] = [CLIENT, SERVER].map(|text| text.replace("{here}/store", "../store"));
    let directory = "directory = '{here}/work'\n";
    let lab = Lab::new(&format!("{client}{directory}{server}{directory}"));
    fs::create_dir(lab.0.join("work")).unwrap();
    lab.squall("run crashes --seed 0").assert_ends(0, &["PASS"]);
    assert_eq!(fs::read_dir(lab.0.join("work")).unwrap().count(), 0);
}

#[test]
fn a_command_sees_real_files_beside_its_own_and_changes_none() {
    let script = r#"[ "$(pwd -P)" = "$PLACE" ]; [ "$(cat real given)" = realgiven ]
        echo new >real; grep new real; mkdir made; echo new >made/file; ! echo more >>other; ! rm other
        ls made given"#;
    let keys = "directory = '{here}'\nenv.PLACE = '{here}'\nfiles.given = 'given'";
    let lab = Lab::new(&format!("{SERVER}{}", test(script, keys)));
    lab.write("real", "real");
    lab.write("other", "other");
    lab.run_calm().assert_ends(0, &["test check 1 of 1"]);
    assert_eq!([lab.read("real"), lab.read("other")], ["real", "other"]);
    assert!(!lab.0.join("made").exists() && !lab.0.join("given").exists());
}

#[test]
fn a_folder_of_the_disk_is_created_and_has_the_relative_files() {
    let process = "[[process]]\nname = 'app'\ncommand = './start'\nready = '^/srv/app x$'\ndirectory = 'srv/app'\n\
                   files.start = \"#!/bin/sh\\necho $(pwd -P) $(cat /top); exec sleep 999\"\nfiles.'/top' = 'x'\n";
    let copies = "[[test]]\nname = 'copy'\nphase = 'faults'\ncopies = 2\ndirectory = '/copies/{number}'\n\
                  command = 'sh -c \"printenv PWD >mine\"'\n";
    let check = test("grep -x /copies/1 /copies/1/mine; grep -x /copies/2 /copies/2/mine", "");
    let lab = Lab::new(&format!("{process}{copies}{check}"));
    lab.run_calm().assert_ends(0, &["test check 1 of 1"]);
}

#[test]
fn a_directory_that_cannot_be_meant_is_refused_with_a_remedy() {
    let lab = Lab::new("");
    for (keys, remedy) in [
        ("directory = ''", "is empty"),
        ("directory = '.'", "write {here} for the first, or / for the second"),
        ("directory = '~/app'", "no shell reads it"),
        ("directory = '{her}'", "did you mean {here}?"),
        ("directory = '/data/{here}'", "only be the first folder"),
        ("directory = '{here}/missing'", "there is no folder"),
        ("directory = '{here}/store'", "there is no folder"),
        ("directory = '/proc/self'", "cannot be a folder"),
        (
            "directory = '/data/db'\nfiles.'/data' = ''",
            "both one of `files` and a folder",
        ),
        ("files.conf = ''\ndirectory = '/data/{node}'", "write its whole path"),
    ] {
        lab.describe(&format!("{SERVER}{keys}\n"));
        lab.run_calm().assert_ends(3, &["system.toml:6:", remedy]);
    }
}
