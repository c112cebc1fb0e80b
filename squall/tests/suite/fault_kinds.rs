//! Tests that each kind of fault is described in one place, and that the description is true.

use crate::{load_text, read_again};
use simulator::{FaultAction, FaultClass};
use squall::scenario::{FaultKind, Scenario};
use squall_run::nemesis::attributed;
use squall_scenario::knobs::knobs;
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::keys;
use std::collections::BTreeSet;
use std::process::Command;

/// The files of "Add a fault" in `RECIPES.md`.
const FILES_MAX: usize = 6;

/// Kinds that need no rule of their own anywhere.
const ORDINARY: [&str; 3] = ["clock-freeze", "clog-link", "swizzle-clog"];

/// Lists the Rust sources, other than tests, that name a kind as a word, a variant, a function or a constant.
fn list_sources_naming(kind: &str) -> String {
    let output = Command::new("grep")
        .args(["-rliE", "--include=*.rs", "--exclude=tests.rs"])
        .args([
            "--exclude-dir=tests",
            "--exclude-dir=test-support",
            "--exclude-dir=target",
            "--exclude-dir=.git",
        ])
        .arg(kind.replace('-', "[-_]?"))
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
        .output()
        .unwrap();
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn an_ordinary_kind_is_named_in_at_most_six_files() {
    for kind in ORDINARY {
        let paths = list_sources_naming(kind);
        assert!(
            (1..=FILES_MAX).contains(&paths.lines().count()),
            "`{kind}` is named in these files, where most should ask its description:\n{paths}"
        );
    }
}

/// Returns a scenario in which a fault of this kind fires once. Of its own keys, it has only those that are required.
fn load(kind: &FaultKind) -> Scenario {
    let required = match kind.name() {
        "cut-links" => "links = [\"n0-n1\"]",
        "impair" => "loss = \"50%\"\nbetween = \"n0 | n1\"",
        "wipe" => "identity = \"old\"",
        "clock-step" => "by = \"1s\"",
        "clock-drift" => "drift = \"1%\"",
        _ => "",
    };
    let lasts = if kind.lasts().is_some() { "for = \"1s\"" } else { "" };
    let text = format!(
        "schema = \"squall-scenario/1\"\nname = \"one\"\n[[fault]]\nkind = \"{}\"\nat = \"1s\"\n{lasts}\n{required}\n",
        kind.name()
    );
    load_text("one", &text, &[])
}

#[test]
fn every_kind_is_read_written_and_planned_as_it_is_described() {
    for blank in FaultKind::ALL {
        let description = blank.describe();
        let scenario = match blank {
            // Only the scenario of a system file may say these.
            FaultKind::Stop { .. } | FaultKind::HoldThread { .. } | FaultKind::Call { .. } => {
                let mut scenario = load(&FaultKind::ALL[0]);
                scenario.faults[0].kind = *blank;
                scenario
            }
            _ => {
                let scenario = load(blank);
                let again = read_again(&scenario);
                assert_eq!(again.faults, scenario.faults);
                scenario
            }
        };
        assert_eq!(scenario.faults[0].kind.name(), description.name);

        let plan = attributed(&scenario, &Parameters::new(&scenario, 1), 1);
        let onsets = plan.iter().filter(|(_, origin)| origin.is_some());
        let onsets: Vec<&FaultAction> = onsets.map(|(planned, _)| &planned.action).collect();
        assert!(!onsets.is_empty(), "{}", description.name);
        for action in onsets {
            let planned = action.describe();
            let context = format!("{}: {action:?}", description.name);
            assert_eq!(planned.domain, description.domain, "{context}");
            assert_eq!(planned.hazard, description.hazard, "{context}");
            assert!(!planned.is_end, "{context}");
            for class in planned.evidence {
                assert!(description.classes.contains(class), "{context}");
            }
            // The shrinker tells the two forms of a cut apart by who is cut off.
            if description.name != "cut-clients" {
                assert_eq!(planned.sort, description.sort.unwrap_or(description.name), "{context}");
            }
            if blank.may_end_early() {
                let end = action.end(Some(simulator::NodeId(0))).expect(&context);
                assert!(end.describe().is_end, "{context}");
            }
        }
    }
}

#[test]
fn every_kind_has_its_own_name_and_a_summary_of_one_line() {
    let names: BTreeSet<&str> = FaultKind::ALL.iter().map(FaultKind::name).collect();
    assert_eq!(names.len(), FaultKind::ALL.len());
    for kind in FaultKind::ALL {
        let summary = kind.describe().summary;
        assert!(
            (1..=120).contains(&summary.len()) && !summary.contains('\n'),
            "{summary}"
        );
    }
}

#[test]
fn every_class_has_something_that_sets_it_off() {
    let schema = keys(&raft_kv::known());
    for class in FaultClass::ALL {
        assert_ne!(knobs(class, &schema), "", "{}", class.name());
    }
}
