//! Turns values into bytes and back, for `records` and for `kit`, which re-exports these functions.

use serde::Serialize;
use serde::de::DeserializeOwned;
use std::convert::Infallible;

/// Encodes a value, such as a command or a [`State`](crate::kit::State), for a library that replicates bytes.
///
/// # Panics
/// Panics if `postcard` cannot serialize the value.
#[track_caller]
pub fn encode(value: &impl Serialize) -> Vec<u8> {
    // Most values fit, and would otherwise be moved three times as the list grows.
    let mut bytes = Vec::with_capacity(64);
    encode_into(value, &mut bytes);
    bytes
}

/// Like [`encode`], but appends to `bytes`.
#[track_caller]
pub fn encode_into(value: &impl Serialize, bytes: &mut Vec<u8>) {
    let encoded = postcard::serialize_with_flavor(value, Appender(bytes));
    require(encoded, "a value cannot be encoded");
}

/// Where `postcard` writes. Its own lists call `memcpy` for each number, although most take a byte or two.
struct Appender<'a>(&'a mut Vec<u8>);

impl postcard::ser_flavors::Flavor for Appender<'_> {
    type Output = ();
    type PushError = Infallible;
    type FinalizeError = Infallible;

    #[inline(always)]
    fn try_push(&mut self, byte: u8) -> Result<(), Infallible> {
        self.0.push(byte);
        Ok(())
    }

    #[inline(always)]
    fn try_extend(&mut self, bytes: &[u8]) -> Result<(), Infallible> {
        match *bytes {
            [byte] => self.0.push(byte),
            _ => append(self.0, bytes),
        }
        Ok(())
    }

    fn finalize(self) -> Result<(), Infallible> {
        Ok(())
    }
}

/// Not inlined: it would be copied into every encoder, and be slow in those of a user's development build.
#[inline(never)]
fn append(list: &mut Vec<u8>, bytes: &[u8]) {
    match *bytes {
        [first, second] => list.extend_from_slice(&[first, second]),
        _ => list.extend_from_slice(bytes),
    }
}

/// Decodes what [`encode`] returned.
///
/// # Panics
/// Panics if the bytes are not those of a `T`.
#[track_caller]
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> T {
    require(postcard::from_bytes(bytes), "bytes cannot be decoded")
}

/// Like `Result::expect`, but the failure shows the error in its own words, not in Rust's syntax.
///
/// # Panics
/// Panics with `failure` and the error, if there is one.
#[track_caller]
pub fn require<T>(result: Result<T, impl std::fmt::Display>, failure: &str) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("{failure}: {error}"),
    }
}
