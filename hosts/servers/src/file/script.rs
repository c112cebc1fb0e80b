//! Finds why Linux could not start the script that a command names. Later, that would look like a gap of Squall.

use super::directory::WorkingDirectory;
use super::layout::Layout;
use super::section::{Result, Section, shown};
use squall_base::spelling;
use squall_hosting::programs;
use std::io::Read;
use std::path::Path;

/// How much of a real program is read. A misplaced `#!` may follow a comment.
const HEAD_BYTES: u64 = 4_096;
const BYTE_ORDER_MARK: char = '\u{feff}';
/// The extensions of scripts that `sh` cannot run.
const NOT_FOR_SH: [&str; 8] = ["py", "js", "mjs", "ts", "rb", "pl", "php", "lua"];

/// What a command's program can rely on.
pub(super) struct Surroundings<'a> {
    /// The key that has the command line.
    pub key: &'a str,
    pub layout: &'a Layout,
    pub directory: &'a WorkingDirectory,
    /// The command's variable `PATH`.
    pub search_path: &'a str,
    /// The paths of all `files` on its disk.
    pub files: Vec<&'a str>,
}

/// What is wrong with a script, to follow its name, and the remedy.
struct Flaw(String, String);

/// Checks the script that has this `key` in the `files` of `section`.
pub(super) fn check_own(section: &Section<'_>, key: &str, text: &str, around: &Surroundings<'_>) -> Result<()> {
    let Some(Flaw(what, remedy)) = find_flaw(&around.layout.fill_here(text), around) else {
        return Ok(());
    };
    let what = format!("`{}` starts the file \"{}\", which {what}", around.key, shown(key));
    section.refuse(&format!("files.{key}"), what, &remedy)
}

/// Checks a real program, if it is a script.
pub(super) fn check_real(section: &Section<'_>, path: &Path, around: &Surroundings<'_>) -> Result<()> {
    let mut head = Vec::new();
    let read = std::fs::File::open(path).and_then(|file| file.take(HEAD_BYTES).read_to_end(&mut head));
    if read.is_err() || head.starts_with(b"\x7fELF") {
        return Ok(());
    }
    let text = String::from_utf8_lossy(&head);
    let flaw = if text.starts_with("#!") {
        find_flaw(&text, around)
    } else if text.contains('\0') {
        let remedy = "take a build for Linux on x86-64, or name its interpreter before it";
        Some(Flaw(
            "is neither a program for Linux nor a script".to_owned(),
            remedy.to_owned(),
        ))
    } else {
        // As a shell does, `execvp` gives an executable file without `#!` to `sh`. That may be just what it needs.
        find_flaw(&text, around).filter(|_| !is_for_sh(path, &text))
    };
    let Some(Flaw(what, remedy)) = flaw else { return Ok(()) };
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    section.refuse(around.key, format!("\"{}\" {what}", shown(&name)), &remedy)
}

fn is_for_sh(path: &Path, text: &str) -> bool {
    match skip_blanks(text).strip_prefix("#!") {
        Some(rest) => rest
            .lines()
            .next()
            .unwrap_or_default()
            .split(['/', ' '])
            .any(|word| word == "sh"),
        None => !NOT_FOR_SH.iter().any(|it| path.extension() == Some(it.as_ref())),
    }
}

fn skip_blanks(text: &str) -> &str {
    text.trim_start_matches(|it: char| it.is_whitespace() || it == BYTE_ORDER_MARK)
}

fn find_flaw(text: &str, around: &Surroundings<'_>) -> Option<Flaw> {
    let Some(rest) = text.strip_prefix("#!") else {
        return Some(explain_start(text));
    };
    let line = rest.split('\n').next().unwrap_or_default();
    let mut words = line.split([' ', '\t']).filter(|word| !word.is_empty());
    let Some(interpreter) = words.next() else {
        return Some(Flaw(
            "names no interpreter after `#!`".to_owned(),
            "write one, as in #!/bin/sh".to_owned(),
        ));
    };
    // `env` looks for its first argument, unless that is an option or a variable.
    let through_env = words
        .next()
        .filter(|it| interpreter.ends_with("/env") && !it.starts_with('-'));
    let through_env = through_env.filter(|it| !it.contains('='));
    if through_env.unwrap_or(interpreter).ends_with('\r') {
        let what = "has a carriage return at the end of its `#!` line".to_owned();
        return Some(Flaw(
            what,
            "end its lines with LF, and not with CRLF as Windows does".to_owned(),
        ));
    }
    let missing = match through_env {
        _ if !around.has_program(interpreter) => interpreter,
        Some(name) if !around.finds_program(name) => name,
        _ => return None,
    };
    Some(Flaw(
        format!(
            "needs the interpreter \"{}\", but there is no such program",
            shown(&around.layout.to_real(missing))
        ),
        "install it, or write its whole path after `#!`".to_owned(),
    ))
}

fn explain_start(text: &str) -> Flaw {
    let remedy = if !skip_blanks(text).starts_with("#!") {
        "begin it with a line such as #!/bin/sh, or name its interpreter before it in `command`"
    } else if text.starts_with(BYTE_ORDER_MARK) {
        "remove the byte order mark before `#!`"
    } else {
        "remove the spaces and empty lines before `#!`"
    };
    Flaw("must begin with `#!`".to_owned(), remedy.to_owned())
}

impl Surroundings<'_> {
    /// A relative path starts at the command's directory. What a `{name}` stands for is known only in a run.
    fn has_program(&self, path: &str) -> bool {
        let Some(absolute) = self.directory.resolve(path) else {
            return true;
        };
        let real = if path.starts_with('/') {
            Some(path)
        } else {
            self.directory.find_real().map(|_| &*absolute)
        };
        let is_real = real.is_some_and(|real| programs::is_executable(&spelling::to_path(&self.layout.to_real(real))));
        is_real || path.contains('{') || self.files.contains(&&*absolute)
    }

    fn finds_program(&self, name: &str) -> bool {
        if name.contains('/') {
            return self.has_program(name);
        }
        let folders = self.layout.fill_here(self.search_path);
        folders
            .split(':')
            .any(|folder| self.has_program(&format!("{folder}/{name}")))
    }
}
