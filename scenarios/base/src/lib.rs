//! How Squall handles files, text, threads and the host's clock.
//!
//! This crate depends on no other part of Squall, and nothing in it decides anything in a run. Programs use it through
//! the package `squall`.

#![warn(unreachable_pub)]

pub mod atomic_file;
pub mod clock;
pub mod counts;
pub mod names;
pub mod plain;
pub mod program;
pub mod quantity;
pub mod threads;

#[cfg(feature = "cli")]
pub mod exit;
#[cfg(feature = "cli")]
pub mod file_error;
#[cfg(feature = "cli")]
pub mod json_log;
#[cfg(feature = "cli")]
pub mod notices;
#[cfg(feature = "cli")]
pub mod seed;
#[cfg(feature = "cli")]
pub mod shell;
#[cfg(feature = "cli")]
pub mod text;

/// The tool's name and version, as written to traces.
pub const TOOL: &str = concat!("squall ", env!("CARGO_PKG_VERSION"));
