//! Models a message as a wire frame: its size, and the effect of corruption on it. A frame is only built to be
//! corrupted, or if the node's settings name a codec. Otherwise messages travel as values.

use super::config::Codec;
use super::sound::sound;
use checker::internal::sort;
use raft_core::wire::{Compression, Decoder, Encoder, Limits};
use raft_core::{Body, Content, Message};
use simulator::Stream;
use squall_run::system::hooks::ReplicationSizes;
use std::cell::Cell;

/// The approximate size of a frame's header and fixed fields.
const FIXED_BYTES: u64 = 32;
/// The approximate overhead of an entry, beyond its command.
const ENTRY_BYTES: u64 = 8;
/// The maximum number of bits flipped in one frame.
const FLIPS_MAX: u64 = 32;

/// Shorter bodies, such as heartbeats, hardly ever shrink, and each attempt clears a table of 8 KiB.
const COMPRESS_FROM: usize = 64;
/// Why a message can be encoded.
const FITS: &str = "a message of this service fits into a frame";

/// Both ends of the codec. They are kept from one message to the next only for their buffers.
struct Connection {
    compression: Compression,
    encoder: Encoder,
    frame: Vec<u8>,
    decoder: Decoder,
}

impl Connection {
    fn new(compression: Compression) -> Self {
        Self {
            compression,
            encoder: Encoder::new(Limits::default()).compress(compression, COMPRESS_FROM),
            frame: Vec::new(),
            decoder: Decoder::new(Limits::default()),
        }
    }
}

thread_local! {
    static CONNECTION: Cell<Option<Box<Connection>>> = const { Cell::new(None) };
}

/// Estimates the uncompressed size of a message's frame, in bytes.
pub fn size(message: &Message) -> u64 {
    let command = |content: &Content| match content {
        Content::Command(bytes) => bytes.len() as u64,
        Content::Noop | Content::Configuration(_) => 0,
    };
    FIXED_BYTES
        + match &message.body {
            Body::AppendEntries { entries, .. } => {
                entries.iter().map(|entry| ENTRY_BYTES + command(&entry.content)).sum()
            }
            Body::InstallSnapshot { chunk, .. } => chunk.len() as u64,
            _ => 0,
        }
}

/// Estimates what replication from this node takes on the network, as [`size`] counts it.
pub(super) fn estimate_replication(raft: &raft_core::Raft) -> ReplicationSizes {
    let log = raft.log();
    let entries = log.from(log.start().index + 1);
    let largest = entries.map(|entry| entry.content.size() as u64).max().unwrap_or(0);
    let snapshot = raft.snapshot().map_or(0, |snapshot| snapshot.data.len() as u64);
    // Small chunks add much to a snapshot.
    let chunks = snapshot.div_ceil(raft.config().snapshot_chunk_bytes as u64);
    let entries_per_message = raft.config().max_entries_per_append as u64;
    let entry = largest + ENTRY_BYTES + FIXED_BYTES / entries_per_message;
    ReplicationSizes::new(FIXED_BYTES, entry, snapshot + chunks * FIXED_BYTES)
}

/// Encodes a message with `codec` and decodes it again. Also returns the size of its frame.
#[inline(never)]
pub fn round_trip(message: &Message, codec: Codec) -> (Message, usize) {
    let compression = match codec {
        Codec::Off | Codec::Plain => Compression::None,
        Codec::Lz4 => Compression::Lz4,
    };
    // The connection is taken out, so that a panic leaves no part of a frame for the next run.
    let kept = CONNECTION.take().filter(|kept| kept.compression == compression);
    let mut connection = kept.unwrap_or_else(|| Box::new(Connection::new(compression)));
    let Connection {
        encoder,
        frame,
        decoder,
        ..
    } = &mut *connection;
    frame.clear();
    sound(encoder.encode(message, frame), FITS);
    decoder.push(frame);
    let read = decoder.next().expect("the frame is whole");
    let decoded = sound(read, "a frame that nobody damaged is sound");
    let bytes = frame.len();
    CONNECTION.set(Some(connection));
    (decoded, bytes)
}

fn encoded(message: &Message, compression: Compression) -> Vec<u8> {
    let mut frame = Vec::new();
    let written = Encoder::new(Limits::default())
        .compress(compression, 0)
        .encode(message, &mut frame);
    sound(written, FITS);
    frame
}

/// Encodes a message, with or without compression, flips 1 to 32 bits or truncates the frame, and decodes it. Returns
/// `None` if the decoder detects the damage.
pub fn damaged(message: &Message, stream: &mut Stream) -> Option<Message> {
    let compression = if stream.below(2) == 0 {
        Compression::None
    } else {
        Compression::Lz4
    };
    let mut frame = encoded(message, compression);
    damage(&mut frame, stream);
    let mut decoder = Decoder::new(Limits::default());
    decoder.push(&frame);
    decoder.next()?.ok()
}

/// Flips bits, each at most once, or cuts off the end.
fn damage(frame: &mut Vec<u8>, stream: &mut Stream) {
    if stream.below(4) == 0 {
        frame.truncate(stream.below(frame.len() as u64) as usize);
        return;
    }
    let bits = frame.len() as u64 * 8;
    // Make single-bit errors about as likely as multi-bit ones.
    let most = 1 << stream.below(u64::from(FLIPS_MAX.ilog2()) + 1);
    let flips = sort::distinct((0..stream.range(1, most)).map(|_| stream.below(bits)));
    for bit in flips {
        frame[(bit / 8) as usize] ^= 1 << (bit % 8);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raft_core::{Entry, NodeId, RequestStamp};

    fn message(bytes: usize) -> Message {
        let entry = |index| Entry {
            index,
            term: 3,
            content: Content::Command(vec![index as u8; bytes].into()),
        };
        Message {
            from: NodeId(1),
            to: NodeId(2),
            term: 3,
            body: Body::AppendEntries {
                prev: Default::default(),
                entries: vec![entry(1), entry(2)],
                commit: 0,
                quiesce: false,
                stamp: RequestStamp { round: 1, session: 1 },
            },
        }
    }

    #[test]
    fn every_damaged_frame_is_refused() {
        let mut stream = Stream::new(1, "test", 0);
        for bytes in [0, 1, 40, 600] {
            for _ in 0..500 {
                assert_eq!(damaged(&message(bytes), &mut stream), None);
            }
        }
    }

    #[test]
    fn damage_damages_and_no_damage_is_read_as_it_was() {
        let mut frame = Vec::new();
        Encoder::new(Limits::default())
            .encode(&message(40), &mut frame)
            .unwrap();
        let mut stream = Stream::new(1, "test", 0);
        for _ in 0..500 {
            let mut other = frame.clone();
            damage(&mut other, &mut stream);
            assert_ne!(other, frame);
        }
        let mut decoder = Decoder::new(Limits::default());
        decoder.push(&frame);
        assert_eq!(decoder.next(), Some(Ok(message(40))));
    }

    #[test]
    fn what_is_encoded_is_read_as_it_was() {
        for codec in [Codec::Off, Codec::Plain, Codec::Lz4] {
            for bytes in [0, 1, 40, 600] {
                assert_eq!(round_trip(&message(bytes), codec).0, message(bytes));
            }
        }
        let compressed = encoded(&message(600), Compression::Lz4);
        assert!(compressed.len() < 200, "{}", compressed.len());
    }

    #[test]
    fn the_size_is_about_that_of_the_frame() {
        for bytes in [0, 40, 600] {
            let mut frame = Vec::new();
            Encoder::new(Limits::default())
                .encode(&message(bytes), &mut frame)
                .unwrap();
            let (size, frame) = (size(&message(bytes)), frame.len() as u64);
            assert!(size.abs_diff(frame) <= frame / 3, "{size} for {frame}");
        }
    }
}
