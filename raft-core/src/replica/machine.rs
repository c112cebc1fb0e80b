//! The trait that an application implements.

use super::cbor;
use alloc::string::String;
use alloc::vec::Vec;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A state machine to replicate. Every replica starts from `Default`, and a snapshot is what `Serialize` writes.
///
/// What [`apply`](Self::apply) does must depend on nothing but the state and the command: not on a clock, a random
/// number or the order of a `HashMap`. Put the time or a random id into the command instead.
pub trait Machine: Default + Serialize + DeserializeOwned {
    /// A request that may change the state. It goes through the log.
    type Command: Serialize + DeserializeOwned;
    /// A request that only reads.
    type Query: Serialize + DeserializeOwned;
    /// The answer to either. A session keeps its latest one, in case its client asks again.
    type Reply: Clone + Serialize + DeserializeOwned;

    /// A session may expire once it has been unused for this many entries. Snapshots keep the value that they had.
    const SESSION_LIFETIME: u64 = 1_000_000;

    /// The names of fields that an earlier version wrote, and that this one drops on purpose. Any other field that it
    /// does not know is taken for a later version's, and the entry or snapshot that has it is not used.
    const RETIRED_FIELDS: &'static [&'static str] = &[];

    /// Executes a command. To refuse one, return a reply that says so: a panic would stop every replica.
    fn apply(&mut self, command: Self::Command) -> Self::Reply;

    /// Answers a query.
    fn query(&self, query: Self::Query) -> Self::Reply;

    /// Encodes an entry, a snapshot, or what a client and a server exchange.
    ///
    /// The default is CBOR. It describes itself, as serde's `tag`, `untagged`, `flatten` and `skip_serializing_if`
    /// need, and unlike JSON it has keys of any type. Like JSON, it reads `Some(None)` and `Some(())` back as `None`.
    ///
    /// # Errors
    /// Says why the value cannot be encoded.
    fn encode<T: Serialize>(value: &T) -> Result<Vec<u8>, String> {
        cbor::encode(value)
    }

    /// Decodes what [`encode`](Self::encode) has written. Replace both or neither.
    ///
    /// # Errors
    /// Says why the bytes are no `T`.
    fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
        cbor::decode(bytes)
    }
}
