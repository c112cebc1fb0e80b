//! TOML with source locations, numbers with units, and errors that show their place. It declares no key.

pub(crate) mod choices;
pub(crate) mod date;
pub(crate) mod document;
pub(crate) mod error;
pub(crate) mod nearest;
pub(crate) mod quantity;
pub(crate) mod section;
pub(crate) mod units;
pub(crate) mod value;
pub(crate) mod warning;
pub(crate) mod words;
