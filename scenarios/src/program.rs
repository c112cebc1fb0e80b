//! What this program is called: in the lines that it prints to be carried out again, in its hints and its help.
//!
//! A program of one's own has the whole command line ([`crate::main`]), under its own name. Owns that name.

use std::borrow::Cow;
use std::ffi::OsStr;
use std::path::Path;
use std::sync::OnceLock;

/// The name where nobody says another.
const OURS: &str = "squall";

/// The commands, as texts of this crate name them.
const COMMANDS: [&str; 17] = [
    "run",
    "sweep",
    "replay",
    "explain",
    "shrink",
    "corpus",
    "view",
    "export",
    "diff",
    "check",
    "explore",
    "bugs",
    "list",
    "new",
    "schema",
    "completions",
    "man",
];

static NAME: OnceLock<String> = OnceLock::new();

/// Takes the name from the path by which this program was started; the first one stays.
pub(crate) fn started_as(path: Option<&OsStr>) {
    if let Some(name) = path.and_then(name_in) {
        let _ = NAME.set(name);
    }
}

/// The name in a path, if it is one that can stand in a line for a shell as it is.
fn name_in(path: &OsStr) -> Option<String> {
    let name = Path::new(path).file_stem()?.to_str()?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let is_name = !name.starts_with('-') && name.chars().all(is_plain);
    (is_name && name.len() <= 64).then(|| name.to_owned())
}

/// What this program is called.
pub fn name() -> &'static str {
    NAME.get().map_or(OURS, String::as_str)
}

/// The name for a file that tells of this program; `None` for the usual one.
pub(crate) fn told() -> Option<String> {
    (name() != OURS).then(|| name().to_owned())
}

/// A text of ours with this program's name in the commands that it speaks of.
pub(crate) fn named(text: &str) -> Cow<'_, str> {
    renamed(text, name())
}

fn renamed<'t>(text: &'t str, name: &str) -> Cow<'t, str> {
    if name == OURS || !text.contains(OURS) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find(OURS) {
        let (before, after) = (&rest[..at], &rest[at + OURS.len()..]);
        out.push_str(before);
        // A folder, a file or a variable of that name keeps it, and so does the tool where it is spoken of.
        let begins = !before.ends_with(|c: char| c.is_alphanumeric() || "/-_.".contains(c));
        let command = after
            .strip_prefix(' ')
            .map(|after| after.split(|c: char| !c.is_ascii_lowercase()).next().unwrap_or(""));
        let is_command = begins && command.is_some_and(|command| COMMANDS.contains(&command));
        out.push_str(if is_command { name } else { OURS });
        rest = after;
    }
    out.push_str(rest);
    Cow::Owned(out)
}

/// The name of the machine that this program runs on; `None` where the system does not tell.
pub fn host() -> Option<String> {
    #[cfg(unix)]
    return Some(rustix::system::uname().nodename().to_string_lossy().into_owned());
    #[cfg(not(unix))]
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_is_called_by_the_file_that_it_is() {
        let name = |path: &str| name_in(OsStr::new(path));
        assert_eq!(name("target/debug/abd-register").as_deref(), Some("abd-register"));
        assert_eq!(name("abd-register.exe").as_deref(), Some("abd-register"));
        for strange in ["", "/", "a b", "-x", "a;b", &"n".repeat(65)] {
            assert_eq!(name(strange), None, "{strange}");
        }
    }

    #[test]
    fn commands_are_renamed_and_folders_and_the_tool_itself_are_not() {
        let text = "squall run storm\n  zcat a | squall check -  target/squall/run squall.toml; `squall list bugs`, squall itself, my-squall run";
        assert_eq!(
            renamed(text, "abd"),
            "abd run storm\n  zcat a | abd check -  target/squall/run squall.toml; `abd list bugs`, squall itself, my-squall run"
        );
        assert_eq!(renamed(text, "squall"), text);
    }
}
