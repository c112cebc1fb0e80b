//! Tells programs apart by the files that their commands name. That one program passes says nothing about the failure
//! of another, so it must close no finding and mend no capsule of the corpus.

use std::path::{Path, PathBuf};
use std::{env, fs};

/// Returns whether two commands have the same words, however those are quoted.
pub fn is_same_command(one: &str, other: &str) -> bool {
    split(one) == split(other)
}

/// Splits a command as the launcher of programs does: like a shell, unless all of it is the name of a file.
fn split(command: &str) -> Vec<String> {
    let words = shlex::split(command).filter(|_| !Path::new(command).is_file());
    words.unwrap_or_else(|| vec![command.to_owned()])
}

/// Returns the absolute paths of the files that a system's options name, as `--program 'python3 node.py'` does.
pub(crate) fn list_program_files(options: &[(String, String)]) -> Vec<String> {
    let mut paths = Vec::new();
    for (name, command) in options {
        add_paths(command, &mut paths);
        // The value of another option, such as the workload `echo`, is no program even if the `PATH` has one.
        if name == "program" {
            paths.extend(split(command).first().and_then(|word| find_in_path(word)));
        }
    }
    let files = paths.iter().filter_map(|path| fs::canonicalize(path).ok());
    let files = files.filter(|path| path.is_file());
    files.map(|path| path.display().to_string()).collect()
}

/// Adds each path that a word of `command` may stand for.
fn add_paths(command: &str, paths: &mut Vec<PathBuf>) {
    let words = split(command);
    for (index, word) in words.iter().enumerate() {
        paths.push(word.into());
        // As in `--script=node.py`.
        paths.extend(word.split_once('=').map(|(_, value)| value.into()));
        // As in `python3 -m nodes.echo`.
        if index > 0 && words[index - 1] == "-m" {
            let module = word.replace('.', "/");
            paths.extend([format!("{module}.py").into(), format!("{module}/__main__.py").into()]);
        }
        // As in `sh -c 'exec python3 node.py'`. Each level is shorter than the last, so this ends.
        if word.len() < command.len() && word.contains(char::is_whitespace) {
            add_paths(word, paths);
        }
    }
}

/// Returns the file that a bare name of a program stands for, unless the current directory has one of that name.
fn find_in_path(name: &str) -> Option<PathBuf> {
    if name.contains('/') || Path::new(name).is_file() {
        return None;
    }
    let folders = env::var_os("PATH")?;
    let mut candidates = env::split_paths(&folders).map(|folder| folder.join(name));
    candidates.find(|path| path.is_file())
}

/// Returns whether one of a program's `files` is still there, but is not among those that the options name `now`. That
/// makes it another program. One that was renamed, or only has other arguments, counts as the same.
pub(crate) fn is_any_left_out(files: &[String], now: &[(String, String)]) -> bool {
    let used = list_program_files(now);
    files
        .iter()
        .any(|file| !used.contains(file) && Path::new(file).is_file())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Ways to start the file `DIR/NAME node.py`.
    const COMMANDS: [&str; 8] = [
        "run 'DIR/NAME node.py'",
        r#"run "DIR/NAME node.py""#,
        r"run DIR/NAME\ node.py",
        "run\t-u  DIR/NAME\" \"'node.py'",
        "DIR/NAME node.py",
        r#"run --script="DIR/NAME node.py""#,
        r#"sh -c 'exec run "DIR/NAME node.py"'"#,
        "run -m 'DIR/NAME node'",
    ];

    #[test]
    fn programs_are_told_apart_however_their_commands_are_quoted() {
        let folder = tempfile::Builder::new().prefix("nodes").tempdir().unwrap();
        for name in ["bad node.py", "good node.py"] {
            fs::write(folder.path().join(name), "").unwrap();
        }
        for found_with in COMMANDS {
            let files = list_program_files(&to_options(found_with, folder.path(), "bad"));
            for retried_with in COMMANDS.iter().filter(|command| !command.starts_with("sh")) {
                let same = to_options(retried_with, folder.path(), "bad");
                // Without the shell, a file of the first command is left out.
                assert_eq!(is_any_left_out(&files, &same), found_with.starts_with("sh"), "{same:?}");
            }
            let other = to_options(found_with, folder.path(), "good");
            assert!(is_any_left_out(&files, &other), "{found_with}");
        }
    }

    fn to_options(command: &str, folder: &Path, name: &str) -> [(String, String); 1] {
        let command = command.replace("NAME", name).replace("DIR", folder.to_str().unwrap());
        [("program".to_owned(), command)]
    }

    #[test]
    fn quotes_make_no_other_command() {
        assert!(is_same_command("run 'a b.py'", r#"run  "a b.py""#));
        assert!(!is_same_command("run 'a b.py'", "run a b.py"));
    }
}
