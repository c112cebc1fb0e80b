//! One pass over the declarations of a section, and what it collects.

use crate::keys::form::SchemaKey;
use crate::spec::scenario::Alternatives;
use crate::syntax::error::Result;
use crate::syntax::section::Section;

/// What is done with each declared key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pass {
    /// Sets the key's field from the file, or to its default. Only this pass can fail.
    Read,
    /// Formats the key's field.
    Write,
    /// Notes the key's meaning, type, bounds and default.
    Describe,
}

/// A function that declares keys, bound to the value that holds their fields.
pub(crate) type Declarations<'a> = dyn FnMut(&mut Keys<'_>) -> Result<()> + 'a;

/// The name of a key, and its value in TOML syntax.
pub(crate) type Line = (&'static str, String);

/// The name of a key, and its description.
pub(crate) type Described = (&'static str, SchemaKey);

/// A pass over the keys of one section. [`Keys::key`] declares a key.
pub(crate) struct Keys<'d> {
    pub(super) pass: Pass,
    /// The section of the file. It is empty unless the pass reads.
    pub(super) section: Section<'d>,
    /// The lists that are written in place of single values.
    pub(super) lists: &'d [Alternatives],
    pub(super) lines: Vec<Line>,
    pub(super) described: Vec<Described>,
}

impl<'d> Keys<'d> {
    pub(super) fn new(pass: Pass, section: Section<'d>, lists: &'d [Alternatives]) -> Self {
        Self {
            pass,
            section,
            lists,
            lines: Vec::new(),
            described: Vec::new(),
        }
    }

    /// Starts a pass that reads `section`.
    pub(crate) fn reader(section: Section<'d>) -> Self {
        Self::new(Pass::Read, section, &[])
    }

    /// Returns the lines of the section whose paths start with `prefix`, such as `network.` or `fault.0.`.
    pub(crate) fn write(prefix: &'d str, lists: &'d [Alternatives], declare: &mut Declarations<'_>) -> Vec<Line> {
        let mut keys = Self::new(Pass::Write, Section::empty(prefix), lists);
        declare(&mut keys).expect("only reading can fail");
        keys.lines
    }

    /// Describes the keys of the section whose paths start with `prefix`.
    pub(crate) fn describe(prefix: &'d str, declare: &mut Declarations<'_>) -> Vec<Described> {
        let mut keys = Self::new(Pass::Describe, Section::empty(prefix), &[]);
        declare(&mut keys).expect("only reading can fail");
        keys.described
    }

    /// Returns the section of the file, if this pass reads one.
    pub(super) fn reading(&self) -> Option<Section<'d>> {
        (self.pass == Pass::Read).then_some(self.section)
    }

    /// Returns whether this pass reads a file that gives the key.
    pub(super) fn is_given(&self, name: &str) -> bool {
        self.section.get(name).is_some()
    }

    /// Returns the list that is written in place of the key's value, if it has one.
    pub(super) fn find_list(&self, name: &str) -> Option<&'d Alternatives> {
        let is_its_list = |list: &&Alternatives| list.path.ends_with(name) && list.path == self.section.path(name);
        self.lists.iter().find(is_its_list)
    }
}

/// Returns the name of each described key once.
pub(super) fn list_names(described: Vec<Described>) -> Vec<&'static str> {
    let mut names = Vec::new();
    for (name, _) in described {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}
