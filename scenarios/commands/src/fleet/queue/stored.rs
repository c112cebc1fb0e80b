//! The engine's data in the queue. A sweep's plan is its journal header, and a shard's result is its journal records.

use crate::error::CliError;
use crate::fleet::queue::database::Database;
use squall_base::zstd::{self, Decompressor};
use squall_search::store::header::Header;
use squall_search::sweep::SweepState;
use squall_search::sweep::journal::Record;
use squall_search::sweep::merge::SweepPart;
use std::io::{self, Read as _};

/// The maximum decompressed size of one shard's records, in bytes.
const UNPACKED_MAX: u64 = 1 << 30;

/// Reads the plan of the sweep `id` in order to run it, which only the build that submitted it may do.
pub(super) fn header(database: &Database, id: &str, plan: &str) -> Result<Header, CliError> {
    Header::parse(plan.as_bytes()).map_err(|what| refuse_plan(database, id, &what))
}

/// Reads the plan of the sweep `id` in order to report on it.
pub(super) fn header_of_any_build(database: &Database, id: &str, plan: &str) -> Result<Header, CliError> {
    Header::parse_any_build(plan.as_bytes()).map_err(|what| refuse_plan(database, id, &what))
}

fn refuse_plan(database: &Database, id: &str, what: &str) -> CliError {
    CliError::BadDatabase(format!("{}: the plan of sweep {id}: {what}", database.address))
}

/// Writes records as a JSON array, compressed and checksummed.
pub(super) fn pack(records: &[Record]) -> Vec<u8> {
    zstd::compress(&serde_json::to_vec(records).expect("records are valid JSON"))
}

/// Decodes and sums the records that [`pack`] wrote for a sweep with this many scenarios.
pub(super) fn unpack(packed: &[u8], scenarios: usize) -> io::Result<SweepPart> {
    let mut json = Vec::new();
    Decompressor::new(packed).take(UNPACKED_MAX).read_to_end(&mut json)?;
    let mut part = SweepPart {
        begun: SweepState::new(scenarios),
        took: None,
    };
    for record in serde_json::from_slice::<Vec<Record>>(&json)? {
        if let Record::End(took) = record {
            part.took = Some(took);
        }
        part.begun.add(record).map_err(io::Error::other)?;
    }
    Ok(part)
}
