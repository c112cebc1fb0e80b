//! Tests of Tokio nodes. Each is a small program, of which `lab` makes a system.

#![expect(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "some programs are meant to leak"
)]

mod blocking;
mod budget;
mod clients;
mod commands;
mod crashes;
mod determinism;
mod documented_names;
mod escapes;
mod failures;
mod file_names;
mod files;
mod http;
mod lab;
mod leader;
mod linux_files;
mod linux_sockets;
mod machine;
mod printing;
mod processes;
mod races;
mod real;
mod real_files;
mod released;
mod reports;
mod retries;
mod sandbox;
mod scripts;
mod shapes;
mod tcp;
mod time;
mod udp;

use squall_test_support::claims;
