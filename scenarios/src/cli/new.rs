//! `squall new`: creates a file from a template.

use super::error::CliError;
use super::output;
use super::{Done, Global, exit};
use crate::atomic_file;
use crate::program;
use clap::{Args, Subcommand};
use std::io::ErrorKind;
use std::path::PathBuf;

/// The template for a new scenario.
pub const TEMPLATE: &str = include_str!("template.toml");

/// Arguments of `squall new`.
#[derive(Args, Debug)]
pub struct NewArgs {
    #[command(subcommand)]
    what: NewCommand,
}

#[derive(Subcommand, Debug)]
enum NewCommand {
    /// Write a commented scenario to NAME.toml, which must not exist, or to standard output if no name is given
    Scenario {
        /// Lower-case letters, digits and single hyphens
        name: Option<String>,
    },
}

/// Runs `squall new`.
pub fn new(args: &NewArgs, global: &Global) -> Done {
    let NewCommand::Scenario { name } = &args.what;
    let Some(name) = name else {
        output::result(global, &TEMPLATE, || TEMPLATE.to_owned())?;
        return Ok(exit::PASSED);
    };
    let text = TEMPLATE.replace("my-scenario", name);
    // Parsing validates the name.
    crate::scenario::parse(name, &text, &[], &super::system().known)?;
    let path = PathBuf::from(format!("{name}.toml"));
    let written = atomic_file::write_new(&path, text.as_bytes());
    written.map_err(|error| CliError::BadFile {
        path: path.clone(),
        what: match error.kind() {
            ErrorKind::AlreadyExists => "it exists already: choose another name, or remove it first".to_owned(),
            _ => format!("it cannot be written: {error}"),
        },
    })?;
    output::notice(
        global,
        &format_args!("wrote {0}; try: {1} run {0}", path.display(), program::name()),
    );
    Ok(exit::PASSED)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::{RunOptions, run};

    #[test]
    fn the_template_is_a_scenario_that_runs() {
        let scenario = crate::scenario::parse("template", TEMPLATE, &[], &crate::raft_kv::known());
        let scenario = scenario.unwrap_or_else(|error| panic!("{error}"));
        let report = run(&scenario, 1, RunOptions::default());
        assert_eq!(report.failure, None);
        assert!(report.operations > 100);
    }
}
