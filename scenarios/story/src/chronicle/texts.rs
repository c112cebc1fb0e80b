//! Holds millions of short texts in compressed blocks, and keeps the blocks that were read last unpacked.
//!
//! The lines of a trace repeat each other, so LZ4 leaves about a tenth of them. Readers mostly walk forward or backward
//! and look a short way back, so a walk unpacks each block once.

use std::sync::{Mutex, PoisonError};

/// The size at which a block is full. A longer text has a block to itself.
const BLOCK_BYTES: usize = 32 << 10;
/// The bits of a [`TextId`] that give the position within the block.
const POSITION_BITS: u32 = 12;
/// The size of the length before each text.
const LENGTH_BYTES: usize = size_of::<u32>();
/// The size of the unpacked blocks that are kept beside the latest.
const UNPACKED_BYTES_MAX: usize = 1 << 20;

/// The number of a text's block, and its position there.
#[derive(Clone, Copy, Debug)]
pub(super) struct TextId(u32);

/// A sequence of blocks. Texts that are read together belong in one, so that a walk unpacks no others.
#[derive(Clone, Copy, Debug)]
pub(super) enum Stream {
    Messages,
    Others,
}

/// A block that is being filled.
#[derive(Debug, Default)]
struct OpenBlock {
    /// Valid if `count` is not 0.
    number: usize,
    count: u32,
    bytes: Vec<u8>,
}

/// Collects texts.
#[derive(Debug, Default)]
pub(super) struct TextsWriter {
    blocks: Vec<Box<[u8]>>,
    /// Indexed by [`Stream`].
    open: [OpenBlock; 2],
}

impl TextsWriter {
    /// Adds a text to the stream's open block, or to a new one if that is full.
    pub(super) fn push(&mut self, stream: Stream, text: &str) -> TextId {
        let open = &mut self.open[stream as usize];
        if open.bytes.len() + text.len() > BLOCK_BYTES || open.count == 1 << POSITION_BITS {
            open.seal(&mut self.blocks);
        }
        if open.count == 0 {
            // Reserve the block's slot now, since the ids of its texts include its number. `seal` fills the slot.
            open.number = self.blocks.len();
            self.blocks.push(Box::default());
        }
        let length = u32::try_from(text.len()).expect("story: a line is shorter than 4 GiB");
        open.bytes.extend_from_slice(&length.to_le_bytes());
        open.bytes.extend_from_slice(text.as_bytes());
        let first = u32::try_from(open.number << POSITION_BITS).expect("story: a trace is shorter than 16 GiB");
        open.count += 1;
        TextId(first + open.count - 1)
    }

    pub(super) fn finish(mut self) -> Texts {
        self.open.iter_mut().for_each(|open| open.seal(&mut self.blocks));
        Texts {
            blocks: self.blocks,
            unpacked: Mutex::default(),
        }
    }
}

impl OpenBlock {
    /// Compresses the block into its slot, and empties it for reuse.
    fn seal(&mut self, blocks: &mut [Box<[u8]>]) {
        if self.count > 0 {
            // A copy, because shrinking the encoder's buffer in place would leave holes in the heap.
            blocks[self.number] = lz4_flex::block::compress_prepend_size(&self.bytes).as_slice().into();
            self.count = 0;
            self.bytes.clear();
        }
    }
}

/// The texts that a [`TextsWriter`] collected.
pub(super) struct Texts {
    blocks: Vec<Box<[u8]>>,
    /// The block that was read last comes first.
    unpacked: Mutex<Vec<Unpacked>>,
}

struct Unpacked {
    number: usize,
    bytes: Vec<u8>,
    /// The start and the end of each text.
    spans: Vec<(usize, usize)>,
}

impl Texts {
    /// Returns `prefix`, followed by a text.
    pub(super) fn read(&self, prefix: &str, id: TextId) -> String {
        let number = (id.0 >> POSITION_BITS) as usize;
        let position = id.0 % (1 << POSITION_BITS);
        let mut unpacked = self.unpacked.lock().unwrap_or_else(PoisonError::into_inner);
        // Bring the block to the front of the cache, unless it is there already.
        match unpacked.iter().position(|block| block.number == number) {
            Some(0) => {}
            Some(rank) => unpacked[..=rank].rotate_right(1),
            None => {
                // Evict the least recently used blocks that exceed the limit.
                let mut bytes = 0;
                unpacked.retain(|block| {
                    bytes += block.bytes.len();
                    bytes <= UNPACKED_BYTES_MAX
                });
                unpacked.insert(0, self.unpack(number));
            }
        }
        let block = &unpacked[0];
        let (start, end) = block.spans[position as usize];
        let text = str::from_utf8(&block.bytes[start..end]).expect("story: a text is read as it was written");
        let mut whole = String::with_capacity(prefix.len() + text.len());
        whole.push_str(prefix);
        whole.push_str(text);
        whole
    }

    fn unpack(&self, number: usize) -> Unpacked {
        let bytes = lz4_flex::block::decompress_size_prepended(&self.blocks[number]);
        let bytes = bytes.expect("story: a block is read as it was written");
        let mut spans = Vec::new();
        let mut end = 0;
        while let Some(length) = bytes[end..].first_chunk() {
            let start = end + LENGTH_BYTES;
            end = start + u32::from_le_bytes(*length) as usize;
            spans.push((start, end));
        }
        Unpacked { number, bytes, spans }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_of_any_length_are_read_back_in_any_order() {
        let length = |number: usize| match number {
            0..10_000 => 0,
            _ if number.is_multiple_of(1_000) => UNPACKED_BYTES_MAX,
            _ => number % 300,
        };
        let text = |number: usize| format!("é{number}").repeat(length(number) / 7);
        let stream = |number: usize| [Stream::Messages, Stream::Others][usize::from(number.is_multiple_of(7))];
        let mut writer = TextsWriter::default();
        let ids: Vec<TextId> = (0..14_000).map(|at| writer.push(stream(at), &text(at))).collect();
        let texts = writer.finish();
        let scattered = (0..500).map(|step| step * 7_919 % ids.len());
        for number in (0..ids.len()).rev().chain(scattered) {
            assert_eq!(texts.read("", ids[number]), text(number), "text {number}");
        }
    }
}
