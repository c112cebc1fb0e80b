use super::squall;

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
fn help_names_the_exit_codes_and_shows_examples() {
    let help = squall(&["--help"]);
    assert!(help.out.contains("103  non-determinism"), "{}", help.out);
    for command in ["run", "sweep", "replay", "check"] {
        let help = squall(&[command, "--help"]);
        assert!(
            help.code == Some(0) && help.out.contains("Examples:\n  squall"),
            "{}",
            help.out
        );
    }
}

#[test]
fn help_groups_the_commands_as_the_reference_does() {
    let reference = include_str!("../../../docs/reference/commands.md");
    let mut expected = Vec::new();
    for section in reference.split("\n## ").skip(1) {
        let (heading, body) = section.split_once('\n').unwrap();
        let cells = body
            .lines()
            .filter_map(|line| line.strip_prefix("| `")?.split(" |").next());
        let names = cells
            .flat_map(|cell| cell.split(", "))
            .filter_map(|name| name.trim_matches('`').split(' ').next());
        expected.extend(names.map(|name| format!("{heading}: {name}")));
    }
    // The reference may give each subcommand a row.
    expected.dedup();
    let help = squall(&["-h"]).out;
    let mut shown = Vec::new();
    for group in help
        .split("\n\n")
        .skip(2)
        .take_while(|group| !group.starts_with("Options:"))
    {
        let (heading, body) = group.split_once('\n').unwrap();
        let names = body
            .lines()
            .filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
        shown.extend(
            names
                .filter(|name| !["", "help"].contains(name))
                .map(|name| format!("{heading} {name}")),
        );
    }
    assert_eq!(shown, expected);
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
