//! Datagrams suffer what their links do.

use crate::lab::*;
use squall_tokio::net::UdpSocket;
use squall_tokio::sim::{Error, Host};

async fn count(host: Host) -> Result<(), Error> {
    let socket = UdpSocket::bind("0.0.0.0:7").await?;
    if host.id() == 1 {
        assert!(socket.send_to(&[0; 70_000], "n0:7").await.is_err());
        for number in 0..100_u8 {
            socket.send_to(&[number, 0], "n0:7").await?;
        }
        return forever().await;
    }
    loop {
        let mut short = [0];
        assert_eq!(socket.recv_from(&mut short).await?, (1, host.addresses(7)[1]));
        say(&host, short[0]);
    }
}

#[test]
fn datagrams_are_lost_repeated_and_reordered_only_if_the_network_does_that() {
    let numbers = |set| -> Vec<u64> {
        let said = said(&pass(&nodes(set, "", count), 1));
        said.iter().map(|number| number.as_u64().unwrap()).collect()
    };
    assert_eq!(numbers(&[]), Vec::from_iter(0..100));
    assert!(numbers(&[("network.loss", "20%")]).len() < 100);
    assert!(numbers(&[("network.duplicate", "20%")]).len() > 100);
    assert!(!numbers(&[("network.reorder", "20%")]).is_sorted());
}
