//! `squall completions` and `squall man`: generates shell completions and man pages from the argument definitions.

use crate::error::Done;
use crate::terminal::options::Global;
use crate::terminal::output::{self, notice};
use clap::builder::PossibleValuesParser;
use clap::{Arg, Args, Command};
use clap_complete::Shell;
use clap_mangen::Man;
use squall_base::{exit, program};
use squall_engine::internal::expectation::tags;
use squall_run::run::registry::Info;
use squall_search::store::draft::Draft;
use squall_search::store::files;
use squall_search::subject::Loader;
use std::collections::BTreeSet;
use std::path::PathBuf;

const SHELLS: &str = "\
Examples:
  squall completions bash > ~/.local/share/bash-completion/completions/squall
  squall completions zsh > ~/.zfunc/_squall          with `fpath+=~/.zfunc` before `compinit`
  squall completions fish > ~/.config/fish/completions/squall.fish";

const PAGES: &str = "\
Examples:
  squall man | man -l -                              the page of squall itself
  squall man --dir ~/.local/share/man/man1           one page for each command: `man squall-sweep`";

/// Arguments of `squall completions`.
#[derive(Args, Debug)]
#[command(after_help = SHELLS)]
pub(crate) struct CompletionsArgs {
    /// The shell to generate completions for
    #[arg(value_enum)]
    shell: Shell,
}

/// Arguments of `squall man`.
#[derive(Args, Debug)]
#[command(after_help = PAGES)]
pub(crate) struct ManArgs {
    /// Write a page for every command into this directory, creating it if needed
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

/// Runs `squall completions`.
pub(crate) fn completions(args: &CompletionsArgs, global: &Global, whole: Command) -> Done {
    let mut script = Vec::new();
    clap_complete::generate(
        args.shell,
        &mut with_names(whole, args.shell, global.system()),
        program::name(),
        &mut script,
    );
    output::raw(&script)?;
    Ok(exit::PASSED)
}

/// Adds the known scenario, tag, bug, property and system names as completion candidates.
pub(crate) fn with_names(command: Command, shell: Shell, system: &'static Info) -> Command {
    let scenarios: Vec<&'static str> = system.scenarios.iter().map(|builtin| builtin.name).collect();
    let bugs: Vec<&'static str> = system.bugs.iter().map(|bug| bug.id).collect();
    let systems: Vec<&'static str> = squall_run::run::registry::all()
        .into_iter()
        .map(|system| system.name)
        .collect();
    let subjects = Loader::new(system).list_builtin().unwrap_or_default();
    let tags: BTreeSet<_> = subjects.iter().flat_map(|subject| tags(&subject.scenario)).collect();
    let names = |arg: &str| match arg {
        // Zsh would then offer only these names, but a scenario can also be a file.
        "scenario" | "scenarios" if shell != Shell::Zsh => Some(scenarios.clone()),
        "bug" | "names" => Some(bugs.clone()),
        "skip_property" => Some(system.known.properties.to_vec()),
        "tag" => Some(tags.iter().copied().collect()),
        "system" => Some(systems.clone()),
        _ => None,
    };
    let named = |arg: Arg| match names(arg.get_id().as_str()) {
        Some(names) if !names.is_empty() => arg.value_parser(PossibleValuesParser::new(names)),
        _ => arg,
    };
    command.mut_args(named).mut_subcommands(|command| {
        command
            .mut_args(named)
            .mut_subcommands(|command| command.mut_args(named))
    })
}

/// Runs `squall man`.
pub(crate) fn man(args: &ManArgs, global: &Global, mut whole: Command) -> Done {
    whole.build();
    let Some(dir) = &args.dir else {
        output::raw(&page(whole))?;
        return Ok(exit::PASSED);
    };
    files::create_folder(dir)?;
    let all = pages(&whole, program::name());
    for (name, page) in &all {
        Draft::create(&dir.join(format!("{name}.1")))?.write(|out| out.write_all(page))?;
    }
    notice(global, &format_args!("{} pages in {}", all.len(), dir.display()));
    Ok(exit::PASSED)
}

/// Returns the name and man page of a command and of each of its subcommands.
pub(crate) fn pages(command: &Command, name: &str) -> Vec<(String, Vec<u8>)> {
    let mut all = vec![(name.to_owned(), page(command.clone()))];
    let below = command.get_subcommands().filter(|below| below.get_name() != "help");
    for below in below {
        all.extend(pages(below, &format!("{name}-{}", below.get_name())));
    }
    all
}

fn page(command: Command) -> Vec<u8> {
    let mut page = Vec::new();
    Man::new(command)
        .render(&mut page)
        .expect("writing to a vector does not fail");
    page
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Cli;
    use clap::CommandFactory;

    #[test]
    fn every_command_has_a_page_with_its_options() {
        let mut whole = Cli::command();
        whole.build();
        let all = pages(&whole, "squall");
        let text = |name: &str| {
            let page = all.iter().find(|(page, _)| page == name);
            String::from_utf8(page.unwrap_or_else(|| panic!("no page {name}")).1.clone()).expect("UTF-8")
        };
        assert!(text("squall").contains(".TH squall 1"), "{}", text("squall"));
        assert!(text("squall-sweep").contains("\\-\\-max\\-fail"));
        for command in whole.get_subcommands().filter(|command| command.get_name() != "help") {
            let page = text(&format!("squall-{}", command.get_name()));
            assert!(page.contains(".SH SYNOPSIS"), "{page}");
        }
    }

    #[test]
    fn completions_of_every_shell_know_every_command() {
        use clap::ValueEnum;
        raft_kv::known();
        for shell in Shell::value_variants() {
            let mut script = Vec::new();
            clap_complete::generate(
                *shell,
                &mut with_names(Cli::command(), *shell, squall_run::run::registry::default()),
                "squall",
                &mut script,
            );
            let script = String::from_utf8(script).expect("UTF-8");
            for command in Cli::command().get_subcommands() {
                assert!(script.contains(command.get_name()), "{shell}: {}", command.get_name());
            }
            // The other shells do not complete values.
            if matches!(shell, Shell::Bash | Shell::Zsh | Shell::Fish) {
                assert!(script.contains("L2"), "{shell}: the planted bugs");
                assert!(script.contains("torn-write"), "{shell}: the tags");
            }
        }
    }
}
