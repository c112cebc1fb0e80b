//! The program under madsim.

pub use madsim::net::{TcpListener, TcpStream};
pub use madsim::{task::spawn, time};

use crate::cluster::{PORT, serve};
use std::net::SocketAddr;
use std::time::Duration;

pub fn run(seconds: u64, outstanding: usize) {
    let mut config = madsim::Config::default();
    config.net.send_latency = Duration::from_micros(1_000)..Duration::from_micros(1_001);
    let runtime = madsim::runtime::Runtime::with_seed_and_config(1, config);
    let addresses: Vec<SocketAddr> = (1..=3).map(|host| ([10, 0, 0, host], PORT).into()).collect();
    for id in 0..3 {
        let served = serve(id, addresses.clone(), outstanding);
        let node = runtime.create_node().ip(addresses[id].ip()).build();
        node.spawn(async { served.await.expect("no node fails") });
    }
    runtime.block_on(async { time::sleep(Duration::from_secs(seconds)).await });
}
