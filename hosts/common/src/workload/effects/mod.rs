//! The workload `effects`: a client asks for something under a unique identifier, and each [`Effect`] must follow.
//!
//! | request | reply |
//! |---|---|
//! | `do {id}` | `do_ok`; error 11 for a refusal, 13 for an unknown outcome |
//! | `observe {effect}` | `observe_ok {value}`, with each identifier as often as the effect has happened; or error 13 |
//!
//! `script` makes the requests, and `watch` the observations that follow them. `judge` has the checker's module of this
//! name decide, and `identifier` owns the form of identifiers.

mod identifier;
pub(super) mod judge;
mod script;
mod watch;

pub use super::effect::{Effect, EffectError, EffectKeys};
pub use checker::internal::effects::{Count, CountError, Rule};
pub use identifier::has_identifier;
pub use judge::is_missing;
pub(super) use script::Script;

use checker::internal::effects::Attempts;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// What all clients of a run know.
#[derive(Clone, Debug, Default)]
pub(super) struct SharedLedger(Arc<Mutex<Ledger>>);

#[derive(Debug, Default)]
struct Ledger {
    requests: BTreeMap<String, Attempts>,
    /// How many clients have made their last request.
    finished: u16,
    /// The error of the latest observation of each effect that has had one.
    errors: BTreeMap<&'static str, String>,
}

impl SharedLedger {
    fn lock(&self) -> MutexGuard<'_, Ledger> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
