//! Tests of Tokio nodes. Each is a small program, of which `lab` makes a system.

#![expect(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "some programs are meant to leak"
)]

mod clients;
mod determinism;
mod failures;
mod files;
mod http;
mod lab;
mod linux_files;
mod linux_sockets;
mod real;
mod reports;
mod shapes;
mod tcp;
mod time;
mod udp;
