//! A file of checksummed records. `squall::records` says what survives a crash.

use crate::checksum::hash_bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
use simulator::{Context, DiskImage, Process, SyncToken};
use std::marker::PhantomData;

/// The size in bytes of a record's header: 4 for the length of the body, and then 8 for the checksum.
const HEAD: usize = 12;

/// A writer for a record file. It tracks the end of the file and which writes are durable.
#[derive(Clone, Debug)]
pub struct Records<T> {
    /// The byte offset of the next record.
    end: u64,
    /// The number of records.
    len: u64,
    /// The checksum of the last record.
    chain: u64,
    /// Whether there have been writes since the last sync request.
    is_dirty: bool,
    /// The last sync requested. `done` is the last one completed.
    asked: u64,
    done: u64,
    /// Reused for the bytes of each record.
    buffer: Vec<u8>,
    of: PhantomData<fn(&T)>,
}

/// For [`System::inspect`](crate::system::System::inspect): the number of records.
impl<T> Serialize for Records<T> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map([("records", self.len)])
    }
}

impl<T: Serialize + DeserializeOwned> Records<T> {
    /// Reads all intact records, oldest first, and returns them with a writer positioned after them. They are
    /// durable: see [`DiskImage::synced`].
    ///
    /// # Panics
    /// Panics if an intact record does not deserialize as `T`. `postcard` can write some types that it cannot read,
    /// such as enums with `#[serde(tag = …)]`; without the panic, all records would appear lost.
    #[track_caller]
    pub fn recover(image: &DiskImage<'_>) -> (Self, Vec<T>) {
        let image = image.synced();
        let bytes = image.read(0, usize::try_from(image.len()).unwrap_or(usize::MAX));
        let mut found = Vec::new();
        let mut end = 0;
        // Each checksum is seeded with the one before it, and the first with 0.
        let mut chain = 0;
        while let Some((record, len, checksum)) = decode_first(&bytes[end..], chain) {
            found.push(record);
            end += len;
            chain = checksum;
        }
        let records = Self {
            end: end as u64,
            len: found.len() as u64,
            chain,
            is_dirty: false,
            asked: 0,
            done: 0,
            buffer: Vec::new(),
            of: PhantomData,
        };
        (records, found)
    }

    /// Returns the number of records.
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Returns whether the file has no records.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Appends a record. It is not durable until a sync requested after this call completes.
    ///
    /// # Panics
    /// Panics if the record cannot be serialized or exceeds 4 GiB.
    #[track_caller]
    pub fn append<P: Process>(&mut self, record: &T, ctx: &mut Context<'_, P>) {
        let bytes = &mut self.buffer;
        begin_record(bytes);
        crate::encoding::encode_into(record, bytes);
        self.chain = finish_record(bytes, self.chain);
        ctx.write(self.end, bytes);
        self.end += bytes.len() as u64;
        self.len += 1;
        self.is_dirty = true;
    }

    /// Requests a sync, unless an earlier request covers all writes. Returns the token of the covering sync, for
    /// [`is_durable`](Self::is_durable).
    pub fn sync<P: Process>(&mut self, ctx: &mut Context<'_, P>) -> SyncToken {
        if std::mem::take(&mut self.is_dirty) {
            self.asked += 1;
            ctx.sync(SyncToken(self.asked));
        }
        SyncToken(self.asked)
    }

    /// Records that a sync has completed. Call this from `Process::on_sync`.
    pub fn synced(&mut self, token: SyncToken) {
        self.done = self.done.max(token.0);
    }

    /// Returns whether the writes covered by `token` are durable.
    pub fn is_durable(&self, token: SyncToken) -> bool {
        token.0 <= self.done
    }
}

/// Empties `bytes`, but for room for the header, which depends on the encoded body.
fn begin_record(bytes: &mut Vec<u8>) {
    bytes.clear();
    bytes.resize(HEAD, 0);
}

/// Fills in the header of a record that follows the checksum `chain`, and returns its own checksum.
#[track_caller]
fn finish_record(bytes: &mut [u8], chain: u64) -> u64 {
    let (head, body) = bytes.split_at_mut(HEAD);
    let checksum = hash_bytes(body, chain);
    let len = u32::try_from(body.len()).expect("a record takes less than 4 GiB");
    head[..4].copy_from_slice(&len.to_le_bytes());
    head[4..].copy_from_slice(&checksum.to_le_bytes());
    checksum
}

/// Returns the body and the checksum of the first record in `bytes`, if it is intact and follows the checksum `chain`.
fn find_first_body(bytes: &[u8], chain: u64) -> Option<(&[u8], u64)> {
    let len = u32::from_le_bytes(bytes.get(..4)?.try_into().ok()?) as usize;
    let checksum = u64::from_le_bytes(bytes.get(4..HEAD)?.try_into().ok()?);
    let body = bytes.get(HEAD..HEAD.checked_add(len)?)?;
    if checksum != hash_bytes(body, chain) {
        return None;
    }
    Some((body, checksum))
}

/// Decodes the first record in `bytes` if it is intact and follows checksum `chain`. Also returns its length and
/// checksum.
#[track_caller]
fn decode_first<T: DeserializeOwned>(bytes: &[u8], chain: u64) -> Option<(T, usize, u64)> {
    let (body, checksum) = find_first_body(bytes, chain)?;
    match postcard::from_bytes(body) {
        Ok(record) => Some((record, HEAD + body.len(), checksum)),
        // Not in a closure, so that the panic is located in the caller's code, and not blamed on the harness.
        Err(error) => panic!(
            "a record of {} was written and cannot be read back ({error}): does it contain an enum with `#[serde(tag = …)]`?",
            std::any::type_name::<T>()
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Encodes `records` as `append` would.
    fn file(records: &[u64]) -> Vec<u8> {
        let (mut bytes, mut chain) = (Vec::new(), 0);
        for record in records {
            let body = postcard::to_vec(record).unwrap();
            chain = xxhash_rust::xxh3::xxh3_64_with_seed(&body, chain);
            bytes.extend((body.len() as u32).to_le_bytes());
            bytes.extend(chain.to_le_bytes());
            bytes.extend(&body);
        }
        bytes
    }

    fn read(bytes: &[u8]) -> Vec<u64> {
        Records::recover(&DiskImage::new(bytes)).1
    }

    #[test]
    fn a_torn_record_ends_the_file_wherever_it_is_torn() {
        let whole = file(&[5, 6, 7_000]);
        assert_eq!(read(&whole), [5, 6, 7_000]);
        for cut in 0..whole.len() {
            let found = read(&whole[..cut]);
            assert!([5, 6, 7_000].starts_with(&found) && found.len() < 3, "{cut}: {found:?}");
        }
    }

    #[test]
    #[should_panic(expected = "cannot be read back")]
    fn a_record_that_was_written_in_vain_is_no_lost_one() {
        let _ = Records::<crate::operation::Operation>::recover(&DiskImage::new(&file(&[0])));
    }

    #[test]
    fn what_lies_behind_a_lost_record_is_not_taken_for_one_that_follows_another() {
        let old = file(&[5, 6, 7]);
        // The second record was lost and overwritten by one of the same length. The old third record remains.
        let mut file = file(&[5, 9]);
        file.extend(&old[file.len()..]);
        assert_eq!(read(&file), [5, 9]);
    }
}
