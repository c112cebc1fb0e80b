//! Histories as Jepsen records them: EDN maps of invocations and completions in real-time order.
//!
//! ```clojure
//! [{:process 0, :type :invoke, :f :cas, :value [1 2]}
//!  {:process 0, :type :ok, :f :cas, :value [1 2]}]
//! ```
//!
//! The events may be in a vector, in a list, or at the top level. An event may also be a vector,
//! `[0 :invoke :read nil]`. A completion without `:process` belongs to the one matching invocation in flight. A process
//! is a number or a name. The nemesis is not a client, nor is a keyword process that invokes no known operation: their
//! events become [disturbances], lasting from `:start…` to `:stop…`.
//!
//! `:fail` means that the operation did not happen, so it is dropped, even if it is a `:cas`. The outcome is unknown
//! for `:info` and for invocations that never complete. A completed read of `nil` is uninformative and is dropped,
//! except within a transaction, where it observes the initial state as in Elle. [`History::import`] counts everything
//! that is dropped.
//!
//! There is a single key, null, unless events have a `:key` or the values are `[key value]` ([`Keys`]). Times are event
//! positions, in the order that the file, `:index` and `:time` agree on ([`EventOrder`](super::EventOrder)).
//!
//! [disturbances]: crate::History::disturbances
//! [`History::import`]: crate::History::import
//! [`Keys`]: super::Keys

use super::builder::Builder;
use super::edn::{Form, Reader};
use super::error::Place;
use super::options::ReadOptions;
use super::records::role::Dialect;
use crate::value::OwnedValue;

/// Looks up the keyword `name` in the EDN map `text`, such as Jepsen's `results.edn` or `test.edn`. Nested maps become
/// lists of pairs.
pub fn field(text: &str, name: &str) -> Option<OwnedValue> {
    let mut reader = Reader::of(text, Place::START).ok()?;
    let Form::Map(entries) = reader.read().ok()? else {
        return None;
    };
    let (_, value) = entries.iter().find(|(key, _)| *key == Form::Keyword(name))?;
    let options = ReadOptions::default();
    let mut builder = Builder::new(Dialect::Events, &options);
    let atom = builder.intern(value).ok()?;
    Some(builder.history.value(atom).into())
}
