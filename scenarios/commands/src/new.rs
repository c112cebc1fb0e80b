//! `squall new`: creates a scenario, a system file in `server`, or in `system`, `machine` and `tokio` a crate.

mod machine;
mod origin;
mod server;
mod system;
mod tokio;
mod workspace;

use crate::error::Done;
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::{Args, Subcommand};
use squall_base::file_error::FileError;
use squall_base::{atomic_file, exit, program, shell};
use squall_run::binding;
use squall_run::system::hooks::Declaration;
use squall_search::store::draft::Draft;
use std::fmt::Write as _;
use std::io::ErrorKind;
use std::path::PathBuf;

/// The template for a new scenario.
pub(crate) const TEMPLATE: &str = include_str!("template.toml");
/// The same for a system file, which sets the size of its cluster itself.
const TEMPLATE_FOR_SERVERS: &str = include_str!("template-for-servers.toml");

const EXAMPLES: &str = "\
Examples:
  squall new server shop           a system file, for a real server in any language
  squall sweep --system shop/system.toml
  squall new system my-store       a crate, for a protocol in Rust that does no I/O
  squall new machine my-machine    a crate, for a state machine that Squall's Raft replicates
  squall new scenario my-faults    a scenario, for any of these";

/// Arguments of `squall new`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct NewArgs {
    #[command(subcommand)]
    what: NewCommand,
}

#[derive(Subcommand, Debug)]
enum NewCommand {
    /// Write a commented scenario to NAME.toml, which must not exist, with a JSON Schema for editors beside it; without
    /// a name, print the scenario
    Scenario {
        /// Lower-case letters, digits and single hyphens
        name: Option<String>,
    },
    /// Write a commented system file, with its JSON Schema and a small server and its client in Python, to the folder
    /// NAME, which must not exist
    Server(server::ServerArgs),
    /// Write a Rust crate with a small replicated store and its tests to the folder NAME, which must not exist. For a
    /// system file, use `squall new server`
    System(system::SystemArgs),
    /// Write a crate with a state machine on Raft, its tests and its server to the folder NAME, which must not exist
    Machine(machine::MachineArgs),
    /// Write or refresh a workspace that simulates an existing crate, with Tokio patched for all of its dependencies
    Tokio(tokio::TokioArgs),
}

fn find_declaration(global: &Global) -> Option<&'static Declaration> {
    binding::traits_of(global.system().name).declaration.as_ref()
}

/// Returns the template, followed by a comment that describes every kind of fault.
fn template(global: &Global) -> String {
    let template = match find_declaration(global) {
        Some(_) => TEMPLATE_FOR_SERVERS,
        None => TEMPLATE,
    };
    let mut text = format!("{}\n# All kinds of fault:\n", program::named(template));
    for key in squall_scenario::scenario::keys(&global.system().known) {
        if let Some((kind, "kind")) = key.of_fault() {
            let _ = writeln!(text, "#   {kind:<16} {}", key.about);
        }
    }
    text
}

/// Runs `squall new`.
pub(crate) fn new(args: &NewArgs, global: &Global) -> Done {
    match &args.what {
        NewCommand::Scenario { name } => write_scenario(name.as_deref(), global),
        NewCommand::Server(args) => server::write_starter(args, global),
        NewCommand::System(args) => system::write_crate(args, global),
        NewCommand::Machine(args) => machine::write_crate(args, global),
        NewCommand::Tokio(args) => tokio::write_workspace(args, global),
    }
}

fn write_scenario(name: Option<&str>, global: &Global) -> Done {
    let Some(name) = name else {
        let text = template(global);
        output::result(global, &text, || text.clone())?;
        return Ok(exit::PASSED);
    };
    // The schema includes the system's own settings, so each system has its own file.
    let schema = format!("squall-{}.schema.json", global.system().name);
    let text = format!("#:schema ./{schema}\n{}", template(global).replace("my-scenario", name));
    // Parsing validates the name.
    squall_scenario::scenario::parse(name, &text, &[], &global.system().known)?;
    let path = PathBuf::from(format!("{name}.toml"));
    let written = atomic_file::write_new(&path, text.as_bytes());
    written.map_err(|error| FileError::BadFile {
        path: path.clone(),
        what: match error.kind() {
            ErrorKind::AlreadyExists => "it exists already: choose another name, or remove it first".to_owned(),
            _ => format!("it cannot be written: {error}"),
        },
    })?;
    let json = squall_scenario::scenario::json_schema(&global.system().known);
    Draft::create(schema.as_ref())?.write(|out| writeln!(out, "{json:#}"))?;
    output::notice(
        global,
        &format_args!("wrote {schema}, from which editors complete and explain the keys"),
    );
    let system = find_declaration(global).map(|file| format!(" --system {}", shell::quote_argument(&file.path)));
    let system = system.unwrap_or_default();
    output::notice(
        global,
        &format_args!("wrote {0}; try: {1} run {0}{system}", path.display(), program::name()),
    );
    Ok(exit::PASSED)
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_run::run::{RunOptions, run};

    #[test]
    fn the_template_is_a_scenario_that_runs() {
        let scenario = squall_scenario::scenario::parse("template", TEMPLATE, &[], &raft_kv::known());
        let scenario = scenario.unwrap_or_else(|error| panic!("{error}"));
        let report = run(&scenario, 1, RunOptions::default());
        assert_eq!(report.failure, None);
        assert!(report.operations > 100);
    }
}
