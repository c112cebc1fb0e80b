//! Derives the stored schemas.

use super::Derived;
use crate::check::document::{CheckResult, SequentialResult, VerifyResult};
use crate::check::findings::FindingsResult;
use crate::check::isolation::IsolationResult;
use crate::sweep::document::SweepResult;
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use squall_search::store::header::Header;
use squall_search::sweep::journal::Record;
use std::path::Path;

/// A line of a sweep's journal. The first is a header and the rest are records.
#[derive(JsonSchema)]
#[schemars(untagged)]
#[expect(dead_code, reason = "only its schema is used")]
enum JournalLine {
    Header(Box<Header>),
    Record(Record),
}

/// The output of `squall check --format json`. The `schema` key identifies the variant.
#[derive(JsonSchema)]
#[schemars(untagged)]
#[expect(dead_code, reason = "only its schema is used")]
enum CheckVerdict {
    Linearizability(Box<CheckResult>),
    Isolation(IsolationResult),
    Sequential(SequentialResult),
    Witness(VerifyResult),
    Findings(FindingsResult),
}

/// Returns the JSON Schema of a serialized `T`.
fn schema_of<T: JsonSchema>() -> serde_json::Value {
    let generator = SchemaSettings::draft2020_12().for_serialize().into_generator();
    generator.into_root_schema_for::<T>().to_value()
}

#[test]
fn the_stored_schemas_are_those_of_the_types() {
    let formats = [
        (Derived::Trace, "trace.json", simulator::internal::trace::json_schema()),
        (Derived::Results, "results.json", schema_of::<SweepResult>()),
        (Derived::Journal, "journal.json", schema_of::<JournalLine>()),
        (Derived::Verdict, "verdict.json", schema_of::<CheckVerdict>()),
    ];
    for (format, file, derived) in formats {
        if std::env::var_os("UPDATE").is_some() {
            let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("schemas").join(file);
            std::fs::write(path, format!("{derived:#}\n")).unwrap();
        } else {
            assert!(
                format.read() == derived,
                "{file} is outdated: run this test with UPDATE=1"
            );
        }
    }
}
