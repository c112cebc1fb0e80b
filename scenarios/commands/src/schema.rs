//! `squall schema`: the formats that the tool reads and writes, as JSON Schemas.

use super::journal::Header;
use super::sweep::SweepResult;
use super::{Done, Global, exit};
use super::{operations, output};
use clap::{Args, ValueEnum};
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use squall_engine::capsule;
use squall_engine::scenario;
use squall_search::sweep::journal::Record;

/// Arguments of `squall schema`.
#[derive(Args, Debug)]
pub struct SchemaArgs {
    /// The file format
    #[arg(value_enum)]
    what: SchemaKind,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum SchemaKind {
    /// Scenario files, for TOML editors and validators
    Scenario,
    /// Capsules, which store runs as data
    Capsule,
    /// Trace lines: the fields of each event
    Trace,
    /// History lines: client requests and responses
    History,
    /// results.json, the result of a sweep
    Results,
    /// Lines of journal.jsonl, the progress of a sweep or shard
    Journal,
    /// The output of `check --format json`
    Verdict,
}

/// A line of a sweep's journal. The first is a header and the rest are records.
#[derive(JsonSchema)]
#[schemars(untagged)]
#[expect(dead_code, reason = "only its schema is used")]
enum JournalLine {
    Header(Header),
    Record(Record),
}

/// Returns the JSON Schema of a serialized `T`.
pub fn written<T: JsonSchema>() -> serde_json::Value {
    let generator = SchemaSettings::draft2020_12().for_serialize().into_generator();
    generator.into_root_schema_for::<T>().to_value()
}

/// Runs `squall schema`.
pub fn schema(args: &SchemaArgs, global: &Global) -> Done {
    let schema = match args.what {
        SchemaKind::Capsule => capsule::json_schema(),
        SchemaKind::Trace => simulator::trace::json_schema(),
        SchemaKind::History => operations::json_schema(),
        SchemaKind::Results => written::<SweepResult>(),
        SchemaKind::Journal => written::<JournalLine>(),
        SchemaKind::Verdict => super::check::verdict_schema(),
        SchemaKind::Scenario => scenario::json_schema(&super::system().known),
    };
    let text = || format!("{schema:#}\n");
    output::result(global, &schema, text)?;
    Ok(exit::PASSED)
}
