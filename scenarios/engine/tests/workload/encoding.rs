//! Any type that serde can describe is a reply, and so a command: both have one encoding.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use squall_engine::operation::{Operation, Reply};
use squall_engine::workload::{command, reply};
use squall_run::operation::own::OwnCommand;
use std::collections::{BTreeMap, HashMap};
use std::fmt::Debug;

fn carry<T: Serialize>(name: &str, value: &T) -> Operation {
    let Reply::Value { value: json } = reply(value) else {
        panic!("a reply is a value");
    };
    Operation::Own(OwnCommand {
        name: name.into(),
        json,
    })
}

#[track_caller]
fn assert_survives<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: T) {
    assert_eq!(command(&carry("Any", &value)), Some(value));
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Plain {
    Unit,
    One(u128),
    Two(i128, char),
    Named { id: Option<Option<u8>> },
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Tagged {
    SetPrices { prices: BTreeMap<u32, Plain> },
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "t", content = "c")]
enum Adjacent {
    Pay(u128),
    Close,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Name(String);

#[test]
fn tags_keys_and_wide_integers_survive() {
    assert_survives([
        Plain::Unit,
        Plain::One(1),
        Plain::One(u128::MAX),
        Plain::Two(i128::MIN, 'x'),
    ]);
    assert_survives([None, Some(None), Some(Some(1))].map(|id| Plain::Named { id }));
    assert_survives(Tagged::SetPrices {
        prices: [(7, Plain::Unit)].into(),
    });
    assert_survives([Adjacent::Pay(u128::MAX), Adjacent::Pay(1), Adjacent::Close]);
    assert_survives(BTreeMap::from([((1, true), 2), ((3, false), 4)]));
    assert_survives(BTreeMap::from([(Plain::Unit, ()), (Plain::One(2), ())]));
    assert_survives(BTreeMap::from([(Plain::Unit, 1)]));
    assert_survives(BTreeMap::from([(Name("a".into()), 1)]));
    assert_survives(BTreeMap::from([("$number".to_owned(), "1".to_owned())]));
    assert_survives((f64::INFINITY, 0.1_f32, Some(()), Ok::<(), u8>(())));
}

#[test]
fn a_hash_map_has_one_encoding() {
    let make = || (0..50).map(|key| (key, key)).collect::<HashMap<u8, u8>>();
    assert_eq!(reply(&make()), reply(&make()));
}

#[test]
fn a_command_is_shown_under_its_name() {
    let prices = Tagged::SetPrices { prices: [].into() };
    assert_eq!(carry("SetPrices", &prices).to_string(), "SetPrices {\"prices\":{}}");
    assert_eq!(carry("One", &Ok::<_, ()>(Plain::One(2))).to_string(), "One 2");
    assert_eq!(carry("Unit", &Plain::Unit).to_string(), "Unit");
    assert_eq!(
        carry("One", &Plain::One(1 << 64)).to_string(),
        "One \"18446744073709551616\""
    );
    let nested = Plain::Named { id: Some(None) };
    assert_eq!(carry("Named", &nested).to_string(), "Named {\"id\":{\"Some\":null}}");
}

#[test]
fn an_operation_of_an_operator_has_no_command() {
    assert_eq!(command::<Plain>(&Operation::Campaign), None);
}
