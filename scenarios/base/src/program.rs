//! The program's name, as used in replay commands, hints and help, and the commit of Squall that it was built from.
//!
//! A custom program provides the complete command line (`squall::main`) under its own name.

use std::borrow::Cow;
use std::ffi::OsStr;
use std::path::Path;
use std::sync::OnceLock;

/// The default program name.
const OURS: &str = "squall";

static NAME: OnceLock<String> = OnceLock::new();

static COMMIT: OnceLock<&'static str> = OnceLock::new();

/// Sets the commit of Squall. Only Squall's own binary knows it: another program has it in its `Cargo.lock`.
pub fn built_from(commit: &'static str) {
    let _ = COMMIT.set(commit);
}

/// Returns the commit of Squall, if it is known.
pub fn commit() -> Option<&'static str> {
    COMMIT.get().copied()
}

/// Sets the name from the path used to start the program. The first name set wins.
pub fn started_as(path: Option<&OsStr>) {
    if let Some(name) = path.and_then(name_in) {
        let _ = NAME.set(name);
    }
}

/// Extracts the program name from a path, if it needs no shell quoting.
fn name_in(path: &OsStr) -> Option<String> {
    let name = Path::new(path).file_stem()?.to_str()?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let is_name = !name.starts_with('-') && name.chars().all(is_plain);
    (is_name && name.len() <= 64).then(|| name.to_owned())
}

/// Returns the program's name.
pub fn name() -> &'static str {
    NAME.get().map_or(OURS, String::as_str)
}

/// Returns the name to record in output files, or `None` if it is the default.
pub fn told() -> Option<String> {
    (name() != OURS).then(|| name().to_owned())
}

/// Substitutes the program's name into the commands mentioned in `text`.
pub fn named(text: &str) -> Cow<'_, str> {
    renamed(text, name())
}

fn renamed<'t>(text: &'t str, name: &str) -> Cow<'t, str> {
    if name == OURS || !text.contains(OURS) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find(OURS) {
        let before = &rest[..at];
        let after = &rest[at + OURS.len()..];
        out.push_str(before);
        // Do not rename directories, files, variables or mentions of the tool itself.
        let begins = !before.ends_with(|c: char| c.is_alphanumeric() || "/-_.".contains(c));
        // Whatever word follows is a command, so that no list of commands has to be kept up to date.
        let next = after.strip_prefix(' ').filter(|next| !next.starts_with("itself"));
        let is_command = begins && next.is_some_and(|next| next.starts_with(|c: char| c.is_ascii_lowercase()));
        out.push_str(if is_command { name } else { OURS });
        rest = after;
    }
    out.push_str(rest);
    Cow::Owned(out)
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
        assert_eq!(renamed("`squall a-new-command`", "abd"), "`abd a-new-command`");
    }
}
