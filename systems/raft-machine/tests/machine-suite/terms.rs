//! The terms of a lease, with one field for each way in which serde can change a value, or only seem to.

use serde::{Deserialize, Serialize, Serializer};
use std::cell::Cell;
use std::sync::Arc;

thread_local! {
    /// Stands for the edit with which a user mends [`Terms::seconds`].
    pub static IS_MENDED: Cell<bool> = const { Cell::new(false) };
}

/// Its default survives the encoding.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Terms {
    #[serde(default, skip_serializing_if = "is_left_out")]
    pub seconds: u64,
    #[serde(skip)]
    pub note: String,
    #[serde(serialize_with = "round")]
    pub price: f64,
    pub limit: Option<Option<u8>>,
    pub sublets: Vec<Terms>,
    #[serde(skip)]
    pub cache: Cache,
    pub owner: Option<Owner>,
    pub code: Option<Unreadable>,
}

fn is_left_out(seconds: &u64) -> bool {
    *seconds == 30 && !IS_MENDED.get()
}

fn round<S: Serializer>(price: &f64, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_f64(price.round())
}

/// Is rightly left out of `PartialEq`.
#[derive(Clone, Debug, Default)]
pub struct Cache(#[expect(dead_code, reason = "only `Debug` shows it")] pub u64);

impl PartialEq for Cache {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

/// Is equal only to its own clones.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(from = "u64", into = "u64")]
pub struct Owner(Arc<u64>);

impl PartialEq for Owner {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl From<u64> for Owner {
    fn from(id: u64) -> Self {
        Self(Arc::new(id))
    }
}

impl From<Owner> for u64 {
    fn from(owner: Owner) -> Self {
        *owner.0
    }
}

/// Is written under another name than it is read by.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Unreadable {
    #[serde(rename(serialize = "new"))]
    Old,
}

/// Returns the default terms after one edit.
pub fn terms(edit: fn(&mut Terms)) -> Terms {
    let mut terms = Terms::default();
    edit(&mut terms);
    terms
}
