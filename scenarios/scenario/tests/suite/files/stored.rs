//! Texts that outlive the release that wrote them.

use crate::HEAD;
use raft_kv::known;
use squall_scenario::scenario::{
    KnownNames, Setting, SettingValue, has_key, keys, parse, parse_of_capsule, parse_stored, to_source,
};

#[test]
fn a_written_scenario_has_every_key_of_its_sections() {
    let scenario = parse("mine", &format!("{HEAD}[swarm]\n[operator]\n"), &[], &known()).unwrap();
    let text = scenario.to_toml();
    let mut missing: Vec<String> = keys(&known()).into_iter().map(|key| key.path).collect();
    missing.retain(|path| !path.starts_with("fault.") && !path.contains(".N.") && !has_key(&text, path));
    // To leave these out is a value of its own, or they apply only beside another key.
    let optional = [
        "time.allow_late",
        "expect.never_from",
        "expect.skip",
        "expect.fired",
        "swarm.classes",
        "swarm.favour",
    ];
    assert_eq!(missing, optional);
}

#[test]
fn retired_keys_are_ignored_in_their_own_sections() {
    let read = |sections: &str| parse("mine", &format!("{HEAD}{sections}"), &[], &known());
    let old = "[system]\nlease_votes = [\"early\"]\ntokio_edition = 1\nservices = \"near\"\n[swarm]\nedition = 2\n";
    assert_eq!(read(old).unwrap(), read("[swarm]\n").unwrap());
    assert!(read("[system]\nedition = 2\n").is_err());
}

#[test]
fn a_stored_text_keeps_the_former_value_of_a_key_that_it_does_not_name() {
    const FAST: Setting = Setting::flag("fast", true, "").formerly(SettingValue::Flag(false));
    const DATE: Setting = Setting::date("date", "2027-01-01", "");
    let known = KnownNames {
        settings: &[FAST, DATE],
        system_keys: &["name", "fast", "date"],
        has_files: true,
        ..KnownNames::new("mine")
    };
    let new = parse("mine", HEAD, &[], &known).unwrap();
    assert!(new.disk.torn_ppm > 0);
    assert_eq!(parse_of_capsule("mine", &new.to_toml(), &known).unwrap(), new);

    let old = parse_stored("mine", HEAD, &[], &known).unwrap();
    assert_eq!((old.setting(&FAST), old.disk.torn_ppm), (SettingValue::Flag(false), 0));
    assert_eq!(old.setting(&DATE), DATE.default());
    let of_capsule = parse_of_capsule("mine", HEAD, &known).unwrap();
    assert_eq!(of_capsule.setting(&FAST), SettingValue::Flag(false));
    assert_eq!(of_capsule.setting(&DATE), SettingValue::Word("2025-01-01"));
}

#[test]
fn the_source_of_a_capsule_keeps_the_classes_that_an_override_has_listed() {
    let set = [("swarm.classes".to_owned(), "[\"crash\"]".to_owned())];
    assert_eq!(to_source(&parse("mine", HEAD, &set, &known()).unwrap()).set, set);
}
