//! `squall schema`: the formats that the tool reads and writes, as JSON Schemas.

use super::journal::Header;
use super::sweep::SweepResult;
use super::{Done, Global, exit};
use super::{operations, output};
use crate::sweep::journal::Record;
use crate::{capsule, scenario};
use clap::{Args, ValueEnum};
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;

/// Arguments of `squall schema`.
#[derive(Args, Debug)]
pub struct SchemaArgs {
    /// Of what
    #[arg(value_enum)]
    what: What,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum What {
    /// Of scenario files, for editors and checkers of TOML
    Scenario,
    /// Of capsules: runs as data
    Capsule,
    /// Of the lines of traces: what each event says
    Trace,
    /// Of the lines of histories: what clients ask for and are told
    History,
    /// Of results.json: what a sweep came to
    Results,
    /// Of the lines of journal.jsonl: a sweep or a shard while it runs
    Journal,
    /// Of what `check --format json` says of a history
    Verdict,
}

/// A line of a sweep's journal: the first is a header, and every other is a record.
#[derive(JsonSchema)]
#[schemars(untagged)]
#[expect(dead_code, reason = "only its schema is used")]
enum JournalLine {
    Header(Header),
    Record(Record),
}

/// The schema of what is written for a `T`.
pub fn written<T: JsonSchema>() -> serde_json::Value {
    let generator = SchemaSettings::draft2020_12().for_serialize().into_generator();
    generator.into_root_schema_for::<T>().to_value()
}

/// Carries out `squall schema`.
pub fn schema(args: &SchemaArgs, global: &Global) -> Done {
    let schema = match args.what {
        What::Capsule => capsule::json_schema(),
        What::Trace => simulator::trace::json_schema(),
        What::History => operations::json_schema(),
        What::Results => written::<SweepResult>(),
        What::Journal => written::<JournalLine>(),
        What::Verdict => super::check::verdict_schema(),
        What::Scenario => scenario::json_schema(&super::system().known),
    };
    let text = || format!("{schema:#}\n");
    output::result(global, &schema, text)?;
    Ok(exit::PASSED)
}
