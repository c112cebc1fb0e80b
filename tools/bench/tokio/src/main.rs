//! Usage: `tokio-bench idle|load SECONDS`. Prints the simulated seconds and the messages for each CPU-second.
//!
//! Links take a millisecond, and there are no faults.

mod cluster;
#[cfg_attr(feature = "squall", path = "under_squall.rs")]
#[cfg_attr(feature = "turmoil", path = "under_turmoil.rs")]
#[cfg_attr(feature = "madsim", path = "under_madsim.rs")]
mod simulator;

use rustix::time::{ClockId, clock_gettime};
use std::sync::atomic::Ordering::Relaxed;

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let seconds: u64 = arguments[2].parse().expect("a number of seconds");
    simulator::run(seconds, if arguments[1] == "load" { 8 } else { 0 });
    let used = clock_gettime(ClockId::ProcessCPUTime);
    let micros = (used.tv_sec * 1_000_000 + used.tv_nsec / 1_000) as u64;
    let messages = cluster::MESSAGES.load(Relaxed);
    assert!(
        messages > 60 * seconds,
        "the cluster has had no leader: {messages} messages"
    );
    println!("{} {}", seconds * 1_000_000 / micros, messages * 1_000_000 / micros);
}
