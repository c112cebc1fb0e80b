//! The options of another tool, which a system accepts as shorthands for `--set`. This is no stable interface.
//!
//! A system [declares](super::runnable::Description::shorthands) them with these types. [`crate::shorthands`]
//! applies them.

use squall_scenario::scenario::Scenario;

/// Values by the dotted paths of their keys, as `--set` gives them.
pub type Overrides = Vec<(String, String)>;

/// One option.
#[derive(Debug)]
#[non_exhaustive]
pub struct Shorthand {
    /// The name, without the two hyphens.
    pub name: &'static str,
    /// What the help calls its value, or `None` if it takes none.
    pub value_name: Option<&'static str>,
    /// Its line in the help, or `None` to leave it out there.
    pub about: Option<&'static str>,
    /// Whether it makes [`Shorthands::scenario`] the default.
    pub selects_scenario: bool,
}

impl Shorthand {
    /// Creates an option that the help leaves out and that selects no scenario.
    pub const fn new(name: &'static str, value_name: Option<&'static str>) -> Self {
        Self {
            name,
            value_name,
            about: None,
            selects_scenario: false,
        }
    }
}

/// All options of the other tool.
#[derive(Debug)]
#[non_exhaustive]
pub struct Shorthands {
    /// The name of the system that accepts them.
    pub system: &'static str,
    /// Their heading in the help.
    pub heading: &'static str,
    /// The options.
    pub options: &'static [Shorthand],
    /// The tool's names for options of the system's settings: the setting, and a long name or a single letter.
    /// Only a user of the tool writes the long name, so it too makes [`scenario`](Self::scenario) the default.
    pub aliases: &'static [(&'static str, &'static str)],
    /// The built-in scenario that has the tool's defaults.
    pub scenario: &'static str,
    /// Returns whether the built-in scenario of this name is one of the tool's tests, which run only on request.
    pub is_test: fn(&str) -> bool,
    /// Returns what the [given](crate::shorthands::find_given) options mean for a scenario, or what is wrong with them.
    pub expand: fn(&Scenario) -> Result<Overrides, String>,
}

impl Shorthands {
    /// Creates a set without options, aliases or tests. Set the other fields afterwards.
    pub const fn new(
        system: &'static str,
        scenario: &'static str,
        expand: fn(&Scenario) -> Result<Overrides, String>,
    ) -> Self {
        Self {
            system,
            heading: "",
            options: &[],
            aliases: &[],
            scenario,
            is_test: |_| false,
            expand,
        }
    }
}
