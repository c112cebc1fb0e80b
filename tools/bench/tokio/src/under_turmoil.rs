//! The program under turmoil, with its default tick of a millisecond.

pub use tokio::{spawn, time};
pub use turmoil::net::{TcpListener, TcpStream};

use crate::cluster::{PORT, serve};
use std::time::Duration;

pub fn run(seconds: u64, outstanding: usize) {
    let (latency, length) = (Duration::from_millis(1), Duration::from_secs(seconds));
    let mut builder = turmoil::Builder::new();
    builder.min_message_latency(latency).max_message_latency(latency);
    let mut simulation = builder.simulation_duration(2 * length).build();
    let addresses: Vec<_> = (0..3)
        .map(|id| (simulation.lookup(format!("n{id}")), PORT).into())
        .collect();
    for id in 0..3 {
        let addresses = addresses.clone();
        simulation.host(format!("n{id}"), move || {
            let served = serve(id, addresses.clone(), outstanding);
            async { Ok(served.await?) }
        });
    }
    while simulation.elapsed() < length {
        simulation.step().expect("no node fails");
    }
}
