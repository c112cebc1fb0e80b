use super::squall;
use regex_lite::Regex;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

#[test]
fn every_list_has_names_and_meanings_in_both_formats() {
    let expected = [
        ("scenarios", "storm"),
        ("systems", "raft-kv"),
        ("models", "cas-register"),
        ("operations", "read"),
        ("properties", "linearizable"),
        ("faults", "torn-write"),
        ("bugs", "E7"),
        ("assumptions", "errors=stated"),
    ];
    for (what, name) in expected {
        let text = squall(&["list", what]);
        assert_eq!(text.code, Some(0));
        assert!(
            text.out.lines().any(|line| line.starts_with(&format!("{name} "))),
            "{}",
            text.out
        );
        // Examples meant for copying are not wrapped.
        let mut wrapped = text.out.lines().filter(|line| !line.trim_start().starts_with('{'));
        assert!(wrapped.all(|line| line.chars().count() <= 100), "{}", text.out);
        let json = squall(&["list", what, "--format", "json"]).json();
        let items = json.as_array().unwrap();
        assert!(
            items.iter().all(|item| !item["about"].as_str().unwrap().is_empty()),
            "{items:?}"
        );
        assert!(items.iter().any(|item| item["name"] == name), "{items:?}");
    }
}

#[test]
fn readings_and_shapes_are_listed_as_assumptions_once_each() {
    let json = squall(&["list", "assumptions", "--format", "json"]).json();
    let items = json.as_array().unwrap();
    let names: BTreeSet<&str> = items.iter().map(|item| item["name"].as_str().unwrap()).collect();
    assert_eq!(names.len(), items.len(), "{items:?}");
    // One from each table.
    for name in [
        "SUBJECT=literal",
        "FIELD=key",
        "locks=reentrant",
        "header=none",
        "clients=none",
        "swaps=found",
        "duration=ms",
    ] {
        assert!(names.contains(name), "{name} is not among {names:?}");
    }
}

#[test]
fn the_listed_assumptions_are_those_that_the_code_names() {
    let crate_sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("../checker/readings/src");
    let mut code = fs::read_to_string(crate_sources.join("mapping/shape.rs")).unwrap();
    for entry in fs::read_dir(crate_sources.join("readings")).unwrap() {
        let path = entry.unwrap().path();
        if !path.ends_with("table.rs") {
            code += &fs::read_to_string(path).unwrap();
        }
    }
    let json = squall(&["list", "assumptions", "--format", "json"]).json();
    let items = json.as_array().unwrap();
    let names: Vec<&str> = items.iter().map(|item| item["name"].as_str().unwrap()).collect();
    let reading = Regex::new(r#"Reading::new\("(.+?)", "(.+?)""#).unwrap();
    assert!(reading.find_iter(&code).count() > 30);
    for (_, [subject, meaning]) in reading.captures_iter(&code).map(|found| found.extract()) {
        let name = format!("{subject}={meaning}");
        assert!(names.contains(&name.as_str()), "{name} is not listed");
    }
    for name in names {
        // A word in capitals stands for any name.
        for word in name.split('=').filter(|word| !word.starts_with(char::is_uppercase)) {
            assert!(code.contains(&format!("\"{word}\"")), "nothing applies {name}");
        }
    }
}

#[test]
fn help_names_the_exit_codes_and_shows_examples() {
    let help = squall(&["--help"]);
    assert!(help.out.contains("103  non-determinism"), "{}", help.out);
    for command in ["run", "sweep", "replay", "check"] {
        let help = squall(&[command, "--help"]);
        help.assert_out(0, &["Examples:\n  squall"]);
    }
}

#[test]
fn the_ladder_is_listed_apart_from_the_planted_bugs() {
    let text = squall(&["list", "bugs"]).out;
    let (planted, ladder) = text.split_once("\nThe ladder: ").expect("the ladder has a heading");
    assert!(planted.contains("\nE7 ") && !planted.contains("\nG2 ") && ladder.contains("\nG2 "));
    let json = squall(&["list", "bugs", "--format", "json"]).json();
    let is_on_ladder =
        |name| json.as_array().unwrap().iter().find(|bug| bug["name"] == name).unwrap()["ladder"] == true;
    assert!(is_on_ladder("G2") && !is_on_ladder("E7"));
}

/// Returns the lines below a heading of a help.
fn lines_under<'a>(help: &'a str, heading: &str) -> impl Iterator<Item = &'a str> {
    let (_, below) = help.split_once(&format!("\n{heading}:\n")).expect(help);
    below.lines().take_while(|line| !line.is_empty())
}

fn first_word(line: &str) -> &str {
    line.split_whitespace().next().unwrap()
}

#[test]
fn the_short_help_has_the_commands_of_daily_use_and_points_to_the_rest() {
    let help = squall(&["-h"]).out;
    let commands: Vec<&str> = lines_under(&help, "Commands").map(first_word).collect();
    assert_eq!(
        commands.join(" "),
        "run sweep replay explain view shrink check new list"
    );
    assert!(
        help.contains("--help lists all commands") && !help.contains("Exit codes:"),
        "{help}"
    );
}

#[test]
fn the_short_help_of_a_sweep_has_ten_options_and_the_long_help_has_the_rest() {
    let short = squall(&["sweep", "-h"]).out;
    // The long name follows the room for a short one, as in "  -j, --jobs".
    let options = lines_under(&short, "Options").filter_map(|line| line.get(6..)?.strip_prefix("--"));
    let options: Vec<&str> = options.map(first_word).collect();
    assert_eq!(
        options.join(" "),
        "tag seeds time jobs out resume failed max-fail set bug help"
    );
    let long = squall(&["sweep", "--help"]).out;
    for rare in ["--shard <K/N>", "--junit <FILE>", "squall sweep --resume found"] {
        assert!(long.contains(rare) && !short.contains(rare), "{rare}");
    }
}

#[test]
fn the_short_help_of_a_run_leaves_rare_options_to_the_long_help() {
    let short = squall(&["run", "-h"]).out;
    let long = squall(&["run", "--help"]).out;
    assert!(
        short.contains("--seed <SEED>") && short.contains("--trace <FILE>"),
        "{short}"
    );
    for rare in ["--run-memory <SIZE>", "--junit <FILE>", "--node-count <N>"] {
        assert!(long.contains(rare) && !short.contains(rare), "{rare}");
    }
}

#[test]
fn each_scenario_has_one_line_unless_more_is_asked_for() {
    let json = squall(&["list", "scenarios", "--format", "json"]).json();
    let short = squall(&["list", "scenarios"]).out;
    assert_eq!(short.lines().skip(1).count(), json.as_array().unwrap().len(), "{short}");
    let second_sentence = "This is the baseline";
    assert!(!short.contains(second_sentence));
    assert!(json[0]["about"].as_str().unwrap().contains(second_sentence));
    assert!(squall(&["list", "scenarios", "-v"]).out.contains(second_sentence));
}

#[test]
fn the_settings_of_the_system_come_before_those_that_every_system_has() {
    let text = squall(&["list", "settings"]).out;
    let (own, common) = text.split_once("\nschema ").unwrap();
    assert!(
        own.contains("\ncluster.pre_vote ") && common.contains("\ncluster.nodes "),
        "{text}"
    );
}

#[test]
fn the_short_help_of_list_says_how_to_get_whole_descriptions() {
    let help = squall(&["list", "-h"]).out;
    assert!(help.contains("-v prints the whole description"), "{help}");
}

#[test]
fn the_first_examples_show_a_real_server() {
    for command in [&["-h"][..], &["run", "-h"], &["sweep", "-h"], &["new", "-h"]] {
        let help = squall(command).out;
        let examples = lines_under(&help, "Examples").filter(|line| line.starts_with("  squall "));
        assert!(examples.take(2).any(|line| line.contains(" --system ")), "{help}");
    }
    let help = squall(&["new", "system", "-h"]).out;
    let words: Vec<&str> = help.split_whitespace().collect();
    assert!(
        words.join(" ").contains("system file, use `squall new server`"),
        "{help}"
    );
}

#[test]
fn the_options_of_maelstrom_nodes_come_last() {
    for command in ["run", "sweep"] {
        let help = squall(&[command, "-h"]).out;
        let system = lines_under(&help, "System under test").map(first_word);
        assert_eq!(
            Vec::from_iter(system.filter(|word| word.starts_with("--"))),
            ["--system"]
        );
        assert!(lines_under(&help, "Maelstrom nodes").any(|line| first_word(line) == "--program"));
        for help in [help, squall(&[command, "--help"]).out] {
            let (before, after) = help.split_once("\nMaelstrom nodes:").expect(&help);
            assert!(before.contains("\nGlobal options:"), "{help}");
            let mut headings = after
                .lines()
                .filter(|line| line.ends_with(':') && !line.starts_with(' '));
            assert!(
                headings.all(|it| it.starts_with("Maelstrom") || it == "Examples:"),
                "{help}"
            );
        }
    }
}
