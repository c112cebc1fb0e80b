//! Reads images that the tests make themselves. `squall/tests/cli/system_files/images.rs` runs programs from some.

#![cfg(target_os = "linux")]

mod cache;
mod formats;
mod lab;
mod layers;
