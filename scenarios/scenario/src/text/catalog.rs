//! Scenarios that ship with a system, embedded in the binary. They use the same format and parser as user scenarios,
//! but can be referred to by name instead of by path.

use crate::keys::pass::Keys;
use crate::keys::top::declare_about;
use crate::syntax::document;
use crate::syntax::section::Section;

/// A scenario that comes with the binary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Builtin {
    /// The scenario's name, which matches both the file name and the `name` key.
    pub name: &'static str,
    /// A one-paragraph description, from the `about` key.
    pub about: String,
    /// The contents of the file.
    pub text: &'static str,
}

/// The error returned when no built-in scenario has the requested name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "no built-in scenario is called \"{name}\"{}; `{program} list scenarios` shows them all, and a path that ends in \
     .toml names a file",
    suggest(name, *nearest),
    program = squall_base::program::name()
)]
pub struct UnknownScenario {
    /// The name that was asked for, shortened to fit a line.
    pub name: String,
    /// The name that was probably meant.
    pub nearest: Option<&'static str>,
}

fn suggest(name: &str, nearest: Option<&str>) -> String {
    match nearest {
        _ if ["kills", "deploys"].contains(&name) => " (only a system file has it: give `--system FILE`)".to_owned(),
        Some(nearest) => format!(" (did you mean \"{nearest}\"?)"),
        None => String::new(),
    }
}

macro_rules! files {
    ($($name:literal),+ $(,)?) => { &[$(($name, include_str!(concat!("../../catalog/", $name, ".toml")))),+] };
}

/// The name and text of each scenario in `catalog/`, from gentlest to harshest. These work with any system: they need
/// no optional capability, and only the two swarms destroy synced data, of a system that claims to survive that.
pub const FOR_ANY_SYSTEM: &[(&str, &str)] = files![
    "calm",
    "steady",
    "steady-operator",
    "bad-network",
    "unlike-links",
    "impaired-links",
    "partitions",
    "halves",
    "one-way",
    "flapping-nodes",
    "clients-apart",
    "old-messages",
    "rivals",
    "crashes",
    "power-loss",
    "crash-in-a-write",
    "failing-disks",
    "kills-and-power-cuts",
    "rolling-restart",
    "pauses",
    "clocks",
    "storm",
    "pairwise",
    "swarm",
];

/// The scenarios that a system gets only if its shape [claims progress](crate::scenario::SystemShape::keeps_progress).
pub const FOR_CLAIMED_PROGRESS: &[(&str, &str)] = files!["healed-majority"];

impl Builtin {
    /// Creates a built-in scenario from its name and text.
    ///
    /// # Panics
    /// Panics if `text` does not begin as a valid document. A program's tests are expected to parse its built-in
    /// scenarios.
    pub fn new(name: &'static str, text: &'static str) -> Self {
        // Each start of a program does this for all its scenarios, so the tables are left until one is used. A cut
        // inside a string leaves no valid document, and then the whole text is read.
        let before_tables = text.split("\n[").next().unwrap_or(text);
        let about = read_about(before_tables).or_else(|| read_about(text));
        let about = about.unwrap_or_else(|| panic!("the built-in scenario `{name}` is not a valid document"));
        Self { name, about, text }
    }
}

fn read_about(text: &str) -> Option<String> {
    let document = document::read(text).ok()?;
    let mut about = String::new();
    declare_about(&mut Keys::reader(Section::top(&document)), &mut about).ok()?;
    Some(about)
}

#[cfg(test)]
mod tests {
    use super::Builtin;

    #[test]
    fn a_line_of_the_description_may_look_like_a_table() {
        let text = "about = '''\nSets\n[cluster]\nto three.'''\n[cluster]\nnodes = 3\n";
        assert_eq!(Builtin::new("three", text).about, "Sets [cluster] to three.");
    }
}
