//! Histories and their witnesses as files. A *history* lists the clients' operations and their results. A *witness* is
//! an order of those operations that proves the history linearizable.

use crate::input::{Input, Kind};
use crate::store::draft::Draft;
use checker::history::History;
use checker::internal::history::jsonl;
use checker::linearizability::Witness;
use serde::{Deserialize, Serialize};
use squall_base::file_error::FileError;
use squall_base::program;
use std::io::Read;
use std::path::{Path, PathBuf};

/// Reads a witness that `squall check --witness` has written.
pub fn read_witness(path: &Path, history: &History) -> Result<Witness, FileError> {
    let bad = |what: String| FileError::bad(path, what);
    // This exceeds the size of any witness for this history, even with one number per line.
    let bytes_max = WITNESS_BYTES + WITNESS_BYTES_PER_OPERATION * history.len() as u64;
    let mut limited = Input::open(path)?
        .require(&[Kind::Witness])?
        .into_text()
        .take(bytes_max + 1);
    let parsed: Result<WitnessFile, _> = serde_json::from_reader(&mut limited);
    // The reader allows one byte too many. Check that first, since a text that it has cut off also fails to parse.
    let is_too_long = limited.limit() == 0;
    if is_too_long {
        return Err(bad(format!(
            "a witness of {} operations has at most {bytes_max} bytes, and this file has more; is it the right one?",
            history.len()
        )));
    }
    let file = parsed.map_err(|error| {
        bad(format!(
            "this is not a witness: {error}; write one with `{} check --witness FILE`",
            program::name()
        ))
    })?;
    if file.schema != WITNESS_SCHEMA {
        return Err(bad(format!(
            "the schema is {:?}, but only {WITNESS_SCHEMA:?} is supported",
            file.schema
        )));
    }
    let mut orders = Vec::new();
    for indices in file.orders {
        let mut order = Vec::new();
        for index in indices {
            let Some(id) = history.id(index) else {
                return Err(bad(format!(
                    "operation {index} is not in the history; is the witness for a different history?"
                )));
            };
            order.push(id);
        }
        orders.push(order);
    }
    Ok(Witness::from_orders(orders))
}

/// The size limit of a witness is this base plus an allowance per operation.
const WITNESS_BYTES: u64 = 64 << 10;

const WITNESS_BYTES_PER_OPERATION: u64 = 64;

/// The schema of [`WitnessFile`].
const WITNESS_SCHEMA: &str = "squall-witness/1";

/// A witness on disk.
#[derive(Deserialize, Serialize)]
struct WitnessFile {
    /// `squall-witness/1`.
    schema: String,
    /// For each key, the operations in the order they took effect, as zero-based lines of the history.
    orders: Vec<Vec<usize>>,
}

/// Writes a witness as JSON.
pub fn write_witness(draft: Draft, witness: &Witness) -> Result<PathBuf, FileError> {
    let file = WitnessFile {
        schema: WITNESS_SCHEMA.to_owned(),
        orders: witness
            .orders()
            .map(|order| order.iter().map(|id| id.index()).collect())
            .collect(),
    };
    draft.write(|mut out| {
        serde_json::to_writer(&mut out, &file)?;
        out.write_all(b"\n")
    })
}

/// Writes a history as JSON Lines.
pub fn write_history(draft: Draft, history: &History) -> Result<PathBuf, FileError> {
    draft.write(|mut out| jsonl::write(history, &mut out))
}
