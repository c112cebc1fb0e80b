//! Tests of the whole command line, as a program other than `squall` has it.

use super::*;
use crate::manual::{pages, with_names};
use clap::ValueEnum;
use clap_complete::Shell;
use squall_engine::internal::expectation::tags;
use squall_scenario::scenario::{Builtin, FOR_ANY_SYSTEM};
use squall_search::subject::Loader;
use std::collections::BTreeSet;

#[test]
fn the_arguments_are_consistent() {
    Cli::command().debug_assert();
}

/// Names this process `abd`, and returns a system that has only what every system has.
fn become_another_program() -> &'static Info {
    program::started_as(Some("abd".as_ref()));
    let mut info = raft_kv::system().info().clone();
    info.name = "abd";
    info.about = "";
    info.models = &[];
    info.situations.clear();
    info.log_properties.clear();
    info.own_properties.clear();
    info.scenarios = FOR_ANY_SYSTEM
        .iter()
        .map(|(name, text)| Builtin::new(name, text))
        .collect();
    info.bugs = &[];
    info.ladder = &[];
    info.drills = &[];
    info.not_planted = &[];
    Box::leak(Box::new(info))
}

/// Returns the short and the long help of a command and of every command below it, without line breaks of their own.
fn collect_help(command: &clap::Command) -> String {
    let mut own = command.clone().term_width(0);
    let help = format!("{}{}", own.render_help(), own.render_long_help());
    help + &command.get_subcommands().map(collect_help).collect::<String>()
}

/// Keeps the values that variables such as `SQUALL_OUT` have in this process out of the help.
fn hide_variables(command: clap::Command) -> clap::Command {
    let hide = |option: clap::Arg| match option.get_env() {
        Some(_) => option.hide_env_values(true),
        None => option,
    };
    command.mut_args(hide).mut_subcommands(hide_variables)
}

/// Builds the command line, whatever the terminal and the environment of the test.
fn build(system: &Info) -> clap::Command {
    let mut whole = hide_variables(command_of_width(system, HELP_WIDTH));
    whole.build();
    whole
}

#[test]
fn a_man_page_describes_the_options_that_the_short_help_leaves_out() {
    let all = pages(&build(become_another_program()), "abd");
    let (_, page) = all.iter().find(|(name, _)| name == "abd-sweep").unwrap();
    let page = String::from_utf8_lossy(page);
    assert!(
        page.contains("Write a summary in Markdown") && page.contains("When to use colours"),
        "{page}"
    );
}

#[test]
fn no_help_or_page_or_completion_of_another_program_calls_it_squall() {
    /// The output directory, the names of Kubernetes Jobs, and a database.
    const OTHER_THINGS: [&str; 5] = [
        "target/squall",
        "[default: squall]",
        "job/squall",
        "job squall",
        "db/squall",
    ];
    let system = become_another_program();
    let whole = build(system);
    let mut texts = vec![collect_help(&whole)];
    assert!(texts[0].contains("  abd merge shard-1") && texts[0].contains("`abd sweep --tag`"));
    let text = |bytes| String::from_utf8(bytes).unwrap();
    texts.extend(
        pages(&whole, program::name())
            .into_iter()
            .map(|(name, page)| name + &text(page)),
    );
    for shell in Shell::value_variants() {
        let mut script = Vec::new();
        clap_complete::generate(
            *shell,
            &mut with_names(command_of_width(system, HELP_WIDTH), *shell, system),
            "abd",
            &mut script,
        );
        texts.push(text(script));
    }
    for line in texts.iter().flat_map(|text| text.lines()) {
        let rest = OTHER_THINGS
            .iter()
            .fold(line.to_owned(), |line, other| line.replace(other, ""));
        assert!(!rest.contains("squall"), "{line}");
    }
}

#[test]
fn the_help_of_another_program_names_nothing_that_only_our_system_has() {
    let system = become_another_program();
    let names = |system: &'static Info| {
        let subjects = Loader::new(system).load_all(&[]).unwrap();
        let tags = subjects.iter().flat_map(|subject| tags(&subject.scenario));
        let bugs = system.bugs.iter().chain(system.ladder).map(|bug| bug.id);
        let scenarios = system.scenarios.iter().map(|builtin| builtin.name);
        scenarios.chain(bugs).chain(tags).collect::<BTreeSet<_>>()
    };
    let ours = &names(registry::default()) - &names(system);
    assert!(
        ["L2", "leader-isolation", "snapshot-installed"]
            .iter()
            .all(|name| ours.contains(name))
    );
    let help = collect_help(&build(system));
    let examples = help
        .lines()
        .filter_map(|line| line.strip_prefix("  abd ")?.split("  ").next());
    let mut patterns = 0;
    for example in examples {
        if example.contains("--bug ") && example.contains("--seed ") {
            assert!(example.contains("--seed FAILING_SEED"), "{example}");
        }
        for word in example.split([' ', '=']) {
            let is_command = example.starts_with(word);
            let is_of_check = example.starts_with("check ") || example.contains("| abd check ");
            assert!(is_command || is_of_check || !ours.contains(word), "{word} in {example}");
            assert!(
                word != "--ladder" && !word.contains("linearizable") && !word.contains("stale-read"),
                "{example}"
            );
            if example.starts_with("sweep '") && word.contains('*') {
                patterns += 1;
                let matched = Loader::new(system).load_all(&[word.replace('\'', "")]);
                assert!(matched.is_ok(), "{example}");
            }
        }
    }
    assert!(patterns > 0);
}
