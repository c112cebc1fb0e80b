//! How nodes with empty directories become a cluster.
//!
//! An empty directory may be new, or stand in for one that is lost or not mounted. Only a node that has its data can
//! tell. So a founder neither votes nor serves until *every* founder has shown it a stored roster with the disks of
//! all. From then on, any one founder that keeps its disk recognises the others' empty ones, even if it has crashed
//! before it received an entry.
//!
//! The first founder that sees this stores that the cluster is founded, and the others learn that from its greeting. A
//! crash before then only makes a node ask again.

use crate::greeting;
use crate::options::Addresses;
use crate::roster::Handle;
use std::io;
use std::net::SocketAddr;
use tokio::task::JoinSet;
use tokio::time::{Duration, sleep};

/// The pause between two greetings doubles from the first to the second. Founders that all run need about three.
const PAUSE_MIN: Duration = Duration::from_millis(5);
const PAUSE_MAX: Duration = Duration::from_millis(200);
/// A wait that lasts this long is logged.
const PATIENCE: Duration = Duration::from_secs(1);

/// Returns once this node may take part in Raft.
pub(crate) async fn found_cluster(addresses: &Addresses, roster: &Handle) -> io::Result<()> {
    if !roster.current().is_founding() {
        return Ok(());
    }
    let id = roster.current().id;
    // Dropping this ends the tasks.
    let mut tasks = JoinSet::new();
    for (founder, address) in addresses {
        if *founder != id && roster.current().founders().contains(founder) {
            tasks.spawn(keep_greeting(*address, roster.clone()));
        }
    }
    // A lone founder has nobody to greet.
    roster.try_to_found().await?;
    tokio::select! {
        biased;
        founded = roster.wait_until_founded() => return founded,
        () = sleep(PATIENCE) => {}
    }
    let wait = roster.current().describe_wait();
    if let Some(why) = wait {
        log::warn!("{id} serves nothing yet: {why}. If it has had data, check `--data`");
    }
    roster.wait_until_founded().await
}

async fn keep_greeting(address: SocketAddr, roster: Handle) -> io::Result<()> {
    let mut pause = PAUSE_MIN;
    loop {
        // The founder may be down. It may also have greeted this node meanwhile, so the attempt is made in any case.
        _ = greeting::connect(address, &roster).await;
        roster.try_to_found().await?;
        sleep(pause).await;
        pause = PAUSE_MAX.min(2 * pause);
    }
}
