//! Real histories with known verdicts, checked as a user checks them. The test of the same name in `checker` calls the
//! library, so it does not see what the command adds: the readings of a file, and the exit code.
//!
//! The histories are not part of the repository. `SQUALL_PUBLIC` names a folder whose `histories/verdicts.tsv` has a
//! header and, for each history, its file, model, initial value and verdict.

use super::environment::command;
use std::fs;
use std::path::{Path, PathBuf};

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn expected_code(verdict: &str, history: &Path) -> i32 {
    // Knossos calls a history valid even if no operation succeeded. Squall says that it has checked nothing.
    let is_vacuous = history.extension().is_some_and(|it| it == "edn") && !read(history).contains(":ok");
    match verdict {
        "linearizable" if is_vacuous => 98,
        "linearizable" => 0,
        "non-linearizable" => 100,
        _ => panic!("{}: unknown verdict {verdict}", history.display()),
    }
}

#[test]
#[ignore = "it needs recorded histories that are not ours to copy: set SQUALL_PUBLIC to their folder"]
fn public_histories_get_their_known_verdicts_from_the_command() {
    let public = std::env::var_os("SQUALL_PUBLIC").expect("set SQUALL_PUBLIC to the folder that holds `histories`");
    let folder = PathBuf::from(public).join("histories");
    let table = read(&folder.join("verdicts.tsv"));
    let rows: Vec<&str> = table.lines().skip(1).collect();
    assert!(!rows.is_empty(), "{} lists no history", folder.display());

    let mut wrong = Vec::new();
    for row in rows {
        let [file, model, initial, verdict, ..] = row.split('\t').collect::<Vec<_>>()[..] else {
            panic!("a row has too few cells: {row}");
        };
        // A description may follow the name, as in `kv of strings`.
        let model = model.split_once(' ').map_or(model, |(name, _)| name);
        let history = folder.join(file);
        let mut check = command(env!("CARGO_BIN_EXE_squall"));
        check.arg("check").arg(&history).args(["--model", model]);
        // The verdicts of Jepsen's files are those of Knossos.
        if file.ends_with(".edn") {
            check.arg("--drop-nil-reads");
        }
        if !initial.is_empty() {
            check.args(["--initial", initial]);
        }
        let output = check.output().expect("the binary starts");
        if output.status.code() != Some(expected_code(verdict, &history)) {
            let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
            wrong.push(format!("{file} is {verdict}, but got {}:\n{said}", output.status));
        }
    }
    assert!(wrong.is_empty(), "{} wrong verdicts:\n{}", wrong.len(), wrong.concat());
}
