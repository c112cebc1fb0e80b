//! The tests of the simulated Linux. They need `cc`, with which Rust links anyway.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod conformance;
mod cost;
mod lab;
mod machine;
mod network;
mod reference;
