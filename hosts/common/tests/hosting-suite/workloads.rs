//! The settings of Maelstrom's workloads.

use squall_engine::prelude::SettingValue::Word;
use squall_engine::scenario::{self, KnownNames};
use squall_hosting::workload::settings::{FOR_CLIENTS, ISOLATION, WORKLOAD};
use squall_hosting::workload::{Service, Settings, SettingsError};

fn read(workload: &'static str, isolation: &'static str) -> Result<Settings, SettingsError> {
    let known = KnownNames {
        settings: &FOR_CLIENTS,
        has_files: true,
        ..KnownNames::new("servers")
    };
    let text = "schema = \"squall-scenario/1\"\nname = \"calm\"\n";
    let mut scenario = scenario::parse("calm", text, &[], &known).unwrap();
    scenario.set(&WORKLOAD, Word(workload));
    scenario.set(&ISOLATION, Word(isolation));
    Settings::read(&scenario)
}

#[test]
fn only_a_workload_that_may_lag_waits_before_its_last_reads() {
    let set = read("g-set", "").unwrap();
    assert_eq!(set.service, Service::GSet);
    assert_eq!(set.wait().0, 10_000_000_000);
    assert_eq!(read("lin-kv", "").unwrap().wait().0, 0);
}

#[test]
fn a_mistake_names_its_key_whatever_the_value_says() {
    assert_eq!(read("", "").unwrap_err(), SettingsError::NoWorkload);
    assert_eq!(read("system.isolation", "").unwrap_err().key(), "system.workload");
    assert_eq!(read("txn-list-append", "serial").unwrap_err().key(), "system.isolation");
    assert!(
        read("gset", "")
            .unwrap_err()
            .to_string()
            .contains("did you mean g-set?")
    );
}
