//! Plays a script on real sockets, at ports of 127.0.0.1 that the test holds from its first call to its last.

use super::script::{self, Place, Player};
use crate::real::block_on;
use socket2::{Domain, Socket, Type};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use tokio::net::UdpSocket;

const ANY_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// Returns the outcomes on which two plays in a row agree. In a single one, a marker can overtake a packet if the
/// kernel puts off its work just as the thread moves to another processor.
pub fn play<P: Player>(seed: u64) -> Vec<String> {
    let mut last = Vec::new();
    for _ in 0..10 {
        let outcomes = block_on(play_once::<P>(seed)).unwrap();
        if outcomes == last {
            return outcomes;
        }
        if !last.is_empty() {
            println!("two plays of script {seed} differ");
        }
        last = outcomes;
    }
    panic!("script {seed} has no stable outcome on this machine");
}

async fn play_once<P: Player>(seed: u64) -> io::Result<Vec<String>> {
    let reserved = [reserve(Type::STREAM)?, reserve(Type::DGRAM)?, reserve(Type::DGRAM)?];
    let [listener, udp @ ..] = reserved
        .each_ref()
        .map(|socket| socket.local_addr().unwrap().as_socket().unwrap());
    let place = Place {
        listener,
        udp,
        bind_reserved: Some(bind_reserved),
    };
    let marker = UdpSocket::bind(ANY_PORT).await?;
    marker.connect(marker.local_addr()?).await?;
    for socket in &reserved[1..] {
        // A connected socket takes no datagrams from others.
        socket.connect(&marker.local_addr()?.into())?;
    }

    let mut player = P::default();
    let mut outcomes = Vec::new();
    for step in script::draw(seed) {
        outcomes.push(player.play(step, &place).await);
        // One for the call's packets, and one for the kernel's answers to them.
        pass_marker(&marker).await?;
        pass_marker(&marker).await?;
    }
    Ok(outcomes)
}

/// Waits until the packets sent so far have arrived, and Tokio has heard of them. Loopback has one queue for each
/// processor, so they arrive before the marker does, and epoll reports them no later.
async fn pass_marker(marker: &UdpSocket) -> io::Result<()> {
    marker.send(&[0]).await?;
    marker.recv(&mut [0]).await?;
    // This clears Tokio's flag, so that the next marker has to come through epoll too.
    assert!(marker.try_recv(&mut [0]).is_err());
    Ok(())
}

/// Holds a port, so that no other test gets it while the script has it closed. To a sender it still looks closed.
fn reserve(kind: Type) -> io::Result<Socket> {
    let socket = Socket::new(Domain::IPV4, kind, None)?;
    socket.bind(&ANY_PORT.into())?;
    socket.set_reuse_address(true)?;
    Ok(socket)
}

fn bind_reserved(address: SocketAddr) -> io::Result<std::net::UdpSocket> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM.nonblocking(), None)?;
    socket.set_reuse_address(true)?;
    socket.bind(&address.into())?;
    Ok(socket.into())
}
