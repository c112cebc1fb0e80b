//! Writes histories as JSON Lines.

use std::io::{self, Write};

use serde::ser::{Serialize, SerializeMap, SerializeSeq, Serializer};

use super::text::form::{integer, is_exact};
use crate::History;
use crate::op::Output;
use crate::operation::Operation;
use crate::value::Value;

/// Writes `history` in order, one operation per line. The output round-trips through [`read`](History::read).
///
/// # Errors
///
/// When `writer` fails.
pub fn write(history: &History, writer: &mut impl Write) -> io::Result<()> {
    for (id, operation) in history.ids().zip(history.operations()) {
        let is_final = history.import().final_reads.binary_search(&id).is_ok();
        serde_json::to_writer(
            &mut *writer,
            &OutputLine {
                history,
                operation,
                is_final,
            },
        )?;
        writer.write_all(b"\n")?;
    }
    Ok(())
}

/// Serializes an operation with its fields in canonical order.
struct OutputLine<'h> {
    history: &'h History,
    operation: Operation,
    is_final: bool,
}

impl Serialize for OutputLine<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let OutputLine {
            history,
            operation,
            is_final,
        } = *self;
        let value = |atom| Plain(history.value(atom));
        let info = operation.op.info();
        let mut line = serializer.serialize_map(None)?;
        line.serialize_entry("client", &operation.client)?;
        line.serialize_entry("op", info.name)?;
        line.serialize_entry("key", &value(operation.op.key()))?;
        for (name, argument) in info.arguments.iter().zip(operation.op.arguments()) {
            line.serialize_entry(name, &value(argument))?;
        }
        match operation.output {
            Some(Output::Value(answer)) => line.serialize_entry("output", &value(answer))?,
            Some(Output::Done(done)) => line.serialize_entry("ok", &done)?,
            Some(Output::Ok) | None => {}
        }
        line.serialize_entry("call", &operation.call)?;
        line.serialize_entry("return", &operation.returned)?;
        if is_final {
            line.serialize_entry("final", &true)?;
        }
        line.end()
    }
}

struct Plain<'h>(Value<'h>);

impl Serialize for Plain<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Null => serializer.serialize_unit(),
            Value::Integer(integer) => serializer.serialize_i64(integer),
            Value::Text(text) => serializer.serialize_str(text),
            Value::Other(text) => other(text, serializer),
            Value::List(list) => {
                let mut items = serializer.serialize_seq(Some(list.len()))?;
                for item in list.iter() {
                    items.serialize_element(&Plain(item))?;
                }
                items.end()
            }
        }
    }
}

/// Serializes a [`Value::Other`] as a JSON boolean or number if possible, and as a string otherwise.
fn other<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    if let Ok(value) = text.parse() {
        return serializer.serialize_bool(value);
    }
    if let Ok(integer) = text.parse() {
        return serializer.serialize_u64(integer);
    }
    match text.parse::<f64>() {
        Ok(number) if is_exact(number) && integer(number).is_none() => serializer.serialize_f64(number),
        _ => serializer.serialize_str(text),
    }
}
