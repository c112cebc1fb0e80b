//! Facts from running commands: how each ends, and the fields of its JSON with their types.

use super::{Facts, locate, start};
use serde_json::Value;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

/// Runs the calls in the file `script`, in a new folder with their inputs. A `+` stands for a space within an argument.
pub fn observe(binary: &Path, script: &str) -> Facts {
    let folder = crate::folder(&format!("interface-{script}"));
    for input in fs::read_dir(locate("inputs")).expect("the inputs are in the checkout") {
        let input = input.expect("the inputs can be listed");
        fs::copy(input.path(), folder.join(input.file_name())).expect("the target folder can be written");
    }
    commit_a_failure(&folder);
    let mut facts = Facts::default();
    let script = fs::read_to_string(locate(script)).expect("the calls are in the checkout");
    for line in script.lines().filter(|line| !line.starts_with('#')) {
        let (label, arguments) = line.split_once(' ').expect("a call has a label and arguments");
        let mut command = start(binary);
        // Not in `start`: this also changes the defaults that the help shows.
        command.env("SQUALL_DEADLINES", "off");
        command
            .current_dir(&folder)
            .args(arguments.split(' ').map(|argument| argument.replace('+', " ")))
            .args(["--format", "json"]);
        let output = command.output().expect("the binary starts");
        facts.add(
            label,
            &format!("exit={}", output.status.code().expect("no signal ends a call")),
        );
        // Some calls print no JSON. Where a release did, its fields are then missing.
        if let Ok(document) = serde_json::from_slice(&output.stdout) {
            visit(&mut facts, &document, label, "out");
        }
    }
    facts
}

/// Makes the history that `campaign bisect` searches: a `program` that passes, and then one that fails.
fn commit_a_failure(folder: &Path) {
    let git = |arguments: &str| {
        let mut git = Command::new("git");
        git.env_clear()
            .envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        git.current_dir(folder)
            .args(["-c", "user.name=n", "-c", "user.email=e"]);
        let output = git.args(arguments.split(' ')).output().expect("git is installed");
        assert!(output.status.success(), "git {arguments}: {output:?}");
    };
    git("init --quiet");
    for code in [0, 100] {
        let program = folder.join("program");
        fs::write(&program, format!("#!/bin/sh\nexit {code}\n")).expect("the target folder can be written");
        fs::set_permissions(program, fs::Permissions::from_mode(0o755)).expect("the file is ours");
        git("add program");
        git("commit --quiet -m change");
    }
}

/// Notes `field` of the object at `parent`, and everything inside it. The elements of an array count as one.
fn visit(facts: &mut Facts, value: &Value, parent: &str, field: &str) {
    // What `list` names are the values of `--model`, `--bug`, `--set` and the like.
    let is_name = parent.starts_with("list-") && parent.ends_with(".out[]") && field == "name";
    let fact = match value {
        Value::Null => field.into(),
        Value::Bool(_) => format!("{field}:boolean"),
        Value::Number(_) => format!("{field}:number"),
        Value::String(text) if is_name || field == "schema" => format!("{field}={text}"),
        Value::String(_) => format!("{field}:string"),
        Value::Array(elements) => {
            let field = format!("{field}[]");
            elements
                .iter()
                .for_each(|element| visit(facts, element, parent, &field));
            field
        }
        Value::Object(members) => {
            let here = format!("{parent}.{field}");
            members
                .iter()
                .for_each(|(name, member)| visit(facts, member, &here, name));
            format!("{field}:object")
        }
    };
    facts.add(parent, &fact);
}
