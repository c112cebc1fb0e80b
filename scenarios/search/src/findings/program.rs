//! Tells programs apart by the files that their commands name. That one program passes says nothing about the failure
//! of another, so it must close no finding and mend no capsule of the corpus. Where no file tells which code a command
//! runs, any other command is another program.
//!
//! `sweep --failed` skips the findings of other programs if the given one has some of its own.

use squall_base::shell;
use std::path::{Path, PathBuf};
use std::{env, fs};

/// The options of interpreters that are followed by code, or by where to look for it.
const OPTIONS_WITHOUT_SCRIPT: [&str; 6] = ["-c", "-e", "--eval", "-cp", "-classpath", "--class-path"];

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
    for words in shell::list_commands(&split(command), &is_file) {
        for (index, word) in words.iter().enumerate() {
            paths.push(word.into());
            // As in `--script=node.py`.
            paths.extend(word.split_once('=').map(|(_, value)| value.into()));
            // As in `python3 -m nodes.echo`.
            if index > 0 && words[index - 1] == "-m" {
                paths.extend(list_module_paths(word));
            }
        }
    }
}

/// Returns where a module of Python may lie below the current directory.
fn list_module_paths(name: &str) -> [PathBuf; 2] {
    let module = name.replace('.', "/");
    [format!("{module}.py").into(), format!("{module}/__main__.py").into()]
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

/// Returns whether the options name another program `now` than they did `before`. `recorded` are the files that it had
/// then, if they are known.
pub(crate) fn is_other_program(before: &[(String, String)], recorded: &[String], now: &[(String, String)]) -> bool {
    // The paths in a command hold only in the directory where it was given. Older records have no others.
    let files = [&list_program_files(before), recorded].concat();
    if is_any_left_out(&files, now) {
        return true;
    }
    let (Some(before), Some(now)) = (find_command(before), find_command(now)) else {
        return false;
    };
    // The earlier file may have been renamed since.
    let was_file = |word: &str| is_file(word) || word.contains(['/', '.']) && !Path::new(word).exists();
    !(is_same_command(before, now) || names_its_code(before, was_file) && names_its_code(now, is_file))
}

fn find_command(options: &[(String, String)]) -> Option<&str> {
    let (_, command) = options.iter().find(|(name, _)| name == "program")?;
    Some(command)
}

fn is_file(word: &str) -> bool {
    Path::new(word).is_file()
}

/// Returns whether the first word that is no launcher, interpreter or option is a file, and so the code that runs. It
/// might also be a class, a module on a search path, a folder, or a line of code.
fn names_its_code(command: &str, is_code: impl Fn(&str) -> bool) -> bool {
    let words = split(command);
    for (index, word) in words.iter().enumerate() {
        let is_search_path = word.split_once('=').is_some_and(|(name, _)| name.ends_with("PATH"));
        if is_search_path || OPTIONS_WITHOUT_SCRIPT.contains(&word.as_str()) {
            return false;
        }
        if index > 0 && words[index - 1] == "-m" {
            return list_module_paths(word).iter().any(|path| path.is_file());
        }
        if is_installed(word) {
            if words.len() == 1 {
                return true;
            }
        } else if !word.starts_with('-') && !word.contains('=') {
            return is_code(word);
        }
    }
    false
}

/// Returns whether a word is a program such as `env` or `python3`, which may run any code.
fn is_installed(word: &str) -> bool {
    let folder = Path::new(word).parent();
    find_in_path(word).is_some()
        || is_file(word) && folder.is_some_and(|it| it.ends_with("bin") || it.ends_with("shims"))
}

/// Returns whether one of a program's `files` is still there, but is not among those that the options name `now`. That
/// makes it another program. One that was renamed, or only has other arguments, counts as the same.
fn is_any_left_out(files: &[String], now: &[(String, String)]) -> bool {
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
    fn without_a_file_of_code_another_command_is_another_program() {
        let folder = tempfile::Builder::new().prefix("nodes").tempdir().unwrap();
        fs::create_dir(folder.path().join("bin")).unwrap();
        for name in ["bin/run", "node.py", "lib.jar"] {
            fs::write(folder.path().join(name), "").unwrap();
        }
        let differ = |before: &str, now: &str| {
            let before = to_options(&format!("DIR/bin/run {before}"), folder.path(), "bad");
            let now = to_options(&format!("DIR/bin/run {now}"), folder.path(), "good");
            is_other_program(&before, &[], &now)
        };
        for command in [
            "-m NAME",
            "-m nodes.NAME DIR/lib.jar",
            "-cp DIR/lib.jar NAME",
            "-c 'import NAME'",
            "PYTHONPATH=NAME DIR/node.py",
        ] {
            assert!(differ(command, command), "{command}");
            assert!(differ(command, "DIR/node.py DIR/lib.jar"), "{command}");
        }
        assert!(!differ("-m bad", "-m 'bad'"));
        assert!(!differ("DIR/node.py NAME", "-u DIR/node.py NAME"));
        assert!(!differ("DIR/renamed.py", "DIR/node.py"));
    }

    #[test]
    fn quotes_make_no_other_command() {
        assert!(is_same_command("run 'a b.py'", r#"run  "a b.py""#));
        assert!(!is_same_command("run 'a b.py'", "run a b.py"));
    }
}
