//! Exports one key's history in Jepsen's format: a map per invocation and per completion, in real-time order, each with
//! its true time in nanoseconds and its index.
//!
//! As in Jepsen, a compare-and-set that found a different value is a `:fail`. A reader learns that it had no effect,
//! but not that the value differed. An append is an `:append`. Values are strings, and an unset key reads as the empty
//! string.

use super::ExportError;
use crate::timeline::{self, operations};
use crate::values::operations::read_output;
use checker::history::{Op, Output, Value};
use litemap::LiteMap;
use simulator::{Endpoint, TraceEvent};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

/// Writes a history while its trace is read. It holds only the lines since the oldest call that is in flight, because
/// that call is left out if it is refused.
pub struct EdnWriter<'w> {
    out: &'w mut dyn Write,
    wanted: Option<&'w str>,
    keys: BTreeSet<String>,
    /// Each client's invocation in flight.
    open: LiteMap<Endpoint, TraceEvent>,
    /// Each client's latest completion.
    ends: LiteMap<Endpoint, Rank>,
    held: BTreeMap<Rank, String>,
    operations: u64,
    lines: u64,
}

/// The place of a line in the output.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    time: u64,
    /// Within an instant, calls precede returns, because operations that touch count as concurrent. However, a
    /// process's own return precedes its next call.
    phase: u64,
    call: u64,
    process: u32,
    operation: u64,
}

impl<'w> EdnWriter<'w> {
    /// Begins the history of the key `wanted`, or of the only key there is.
    pub fn new(wanted: Option<&'w str>, out: &'w mut dyn Write) -> io::Result<Self> {
        writeln!(out, "[")?;
        Ok(EdnWriter {
            out,
            wanted,
            keys: BTreeSet::new(),
            open: LiteMap::new(),
            ends: LiteMap::new(),
            held: BTreeMap::new(),
            operations: 0,
            lines: 0,
        })
    }

    /// Takes the next event of the trace.
    pub fn push(&mut self, event: TraceEvent) -> io::Result<()> {
        let Some(client) = timeline::place(&event) else {
            return Ok(());
        };
        if !matches!(&*event.kind, "invoke" | "order" | "return" | "ordered") {
            return Ok(());
        }
        // A client that calls again has given up its last call.
        if let Some(call) = self.open.remove(&client) {
            self.hold(client, &call, Some(&event));
        }
        let oldest = self.open.values().map(|call| call.t).fold(event.t, u64::min);
        if event.kind == "invoke" {
            self.open.insert(client, event);
        }
        while self.held.first_key_value().is_some_and(|(rank, _)| rank.time < oldest) {
            self.write_first()?;
        }
        Ok(())
    }

    /// Ends the history. After an error, what was written is of no use.
    pub fn finish(mut self) -> Result<(), ExportError> {
        for (client, call) in std::mem::take(&mut self.open) {
            self.hold(client, &call, None);
        }
        while !self.held.is_empty() {
            self.write_first()?;
        }
        let keys: Vec<String> = self.keys.into_iter().collect();
        match self.wanted {
            _ if keys.is_empty() => Err(ExportError::NoHistory),
            Some(key) if self.lines == 0 => Err(ExportError::UnknownKey {
                key: key.to_owned(),
                keys,
            }),
            None if keys.len() > 1 => Err(ExportError::SeveralKeys { keys }),
            _ => Ok(writeln!(self.out, "]")?),
        }
    }

    /// Makes the lines of one operation.
    fn hold(&mut self, client: Endpoint, call: &TraceEvent, end: Option<&TraceEvent>) {
        let reply = end.and_then(|end| end.fields.get("reply"));
        let Some(key) = operations::read_key(call) else { return };
        let Some(op) = operations::read_op(call, &key) else {
            return;
        };
        if reply.is_some_and(operations::is_refusal) {
            return;
        }
        self.keys.insert(key.clone());
        if self.wanted.map_or(self.keys.len() > 1, |wanted| wanted != key) {
            return;
        }
        let process = call
            .fields
            .get("process")
            .and_then(|process| u32::try_from(process.as_u64()?).ok())
            .unwrap_or(u32::MAX);
        let before = self
            .ends
            .get(&client)
            .filter(|end| end.time == call.t && end.process == process);
        let mut rank = Rank {
            time: call.t,
            phase: before.map_or(0, |end| end.phase + 1),
            call: call.t,
            process,
            operation: self.operations,
        };
        self.operations += 1;
        self.held.insert(rank, format_event(process, op, None));
        let output = reply
            .and_then(read_output)
            .filter(|output| operations::fits(&op, output));
        if let Some(end) = end.filter(|_| output.is_some()) {
            rank.time = end.t.max(call.t);
            rank.phase = if rank.time == call.t { rank.phase + 1 } else { 1 };
            self.ends.insert(client, rank);
            self.held.insert(rank, format_event(process, op, output));
        }
    }

    fn write_first(&mut self) -> io::Result<()> {
        if let Some((rank, line)) = self.held.pop_first() {
            writeln!(self.out, " {{{line}, :time {}, :index {}}}", rank.time, self.lines)?;
            self.lines += 1;
        }
        Ok(())
    }
}

/// Formats the fields of a completion with `output`, or else of the invocation, except for the time and the index.
fn format_event(process: u32, op: Op<Value<'_>>, output: Option<Output<Value<'_>>>) -> String {
    let (kind, value) = match output {
        None => ("invoke", format_arguments(op)),
        Some(Output::Value(read)) => ("ok", format_value(read)),
        Some(Output::Done(false)) => ("fail", format_arguments(op)),
        Some(_) => ("ok", format_arguments(op)),
    };
    format!(":process {process}, :type :{kind}, :f :{}, :value {value}", op.name())
}

fn format_arguments(op: Op<Value<'_>>) -> String {
    let arguments: Vec<String> = op.arguments().map(format_value).collect();
    match &arguments[..] {
        [] => "nil".to_owned(),
        [only] => only.clone(),
        several => format!("[{}]", several.join(" ")),
    }
}

/// Formats a value as EDN, escaping strings as needed.
fn format_value(value: Value<'_>) -> String {
    let text = match value {
        Value::Null => return "nil".to_owned(),
        Value::Integer(integer) => return integer.to_string(),
        Value::Other(text) => return text.to_owned(),
        Value::Text(text) => text,
        Value::List(list) => {
            let items: Vec<String> = list.iter().map(format_value).collect();
            return format!("[{}]", items.join(" "));
        }
    };
    let mut out = String::from("\"");
    for c in text.chars() {
        match c {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            c if u32::from(c) < 0x20 => out.push_str(&format!("\\u{:04x}", u32::from(c))),
            c => out.push(c),
        }
    }
    out.push('"');
    out
}
