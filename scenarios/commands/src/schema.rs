//! `squall schema`: the formats that the tool reads and writes, as JSON Schemas.

use crate::error::{CliError, Done};
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::{Args, ValueEnum};
use serde_json::Value;
use squall_base::{exit, program};
use squall_engine::internal::capsule;
use squall_report::operations;
use squall_report::schema::Derived;
use squall_run::binding::DECLARATION_SCHEMA;
use squall_scenario::scenario;

/// Arguments of `squall schema`.
#[derive(Args, Debug)]
pub(crate) struct SchemaArgs {
    /// The file format
    #[arg(value_enum)]
    what: SchemaKind,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum SchemaKind {
    /// Scenario files, for TOML editors and validators
    Scenario,
    /// System files, which describe real servers
    System,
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

/// Puts this program's name into the commands that a schema's descriptions mention.
fn rename_commands(schema: &mut Value) {
    match schema {
        Value::String(text) => *text = program::named(text).into_owned(),
        Value::Array(items) => items.iter_mut().for_each(rename_commands),
        Value::Object(fields) => fields.values_mut().for_each(rename_commands),
        _ => {}
    }
}

/// Runs `squall schema`.
pub(crate) fn schema(args: &SchemaArgs, global: &Global) -> Done {
    let mut schema = match args.what {
        SchemaKind::Capsule => capsule::json_schema(),
        SchemaKind::Trace => Derived::Trace.read(),
        SchemaKind::History => operations::json_schema(),
        SchemaKind::Results => Derived::Results.read(),
        SchemaKind::Journal => Derived::Journal.read(),
        SchemaKind::Verdict => Derived::Verdict.read(),
        SchemaKind::Scenario => scenario::json_schema(&global.system().known),
        SchemaKind::System => DECLARATION_SCHEMA.get().ok_or_else(|| {
            let needs = "only the program `squall` itself knows system files, on Linux with glibc on x86-64";
            CliError::Usage(needs.to_owned())
        })?(),
    };
    rename_commands(&mut schema);
    let text = || format!("{schema:#}\n");
    output::result(global, &schema, text)?;
    Ok(exit::PASSED)
}
