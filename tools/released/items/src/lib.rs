//! Compiles only while every public item of the releases is usable as it was. Nothing here is ever run.

#![allow(
    warnings,
    reason = "the lists use nothing that they declare, and a deprecation is no break"
)]
#![deny(ambiguous_glob_imports, reason = "`same!` relies on it")]

#[macro_use]
mod demands;
#[cfg(feature = "v1ba2e8a")]
mod v1ba2e8a;
#[cfg(feature = "v1f7a410")]
mod v1f7a410;
#[cfg(feature = "v99978be")]
mod v99978be;
#[cfg(feature = "vea309e0")]
mod vea309e0;
