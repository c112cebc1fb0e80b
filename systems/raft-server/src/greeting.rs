//! How a connection between peers begins: one byte, and then the roster of each side as a line of JSON.

use crate::options::Addresses;
use crate::protocol::{read_line, write_line};
use crate::roster::{Handle, Roster};
use raft_core::NodeId;
use std::io::{self, Error, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Duration, sleep, timeout};

/// Neither a line of JSON nor a frame begins with this.
pub(crate) const FIRST_BYTE: u8 = 0xFE;
const CONNECT_MAX: Duration = Duration::from_millis(500);
const ANSWER_MAX: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(500);

/// Returns a connection to a node of this cluster.
pub(crate) async fn connect(address: SocketAddr, roster: &Handle) -> io::Result<TcpStream> {
    let mut stream = timeout(CONNECT_MAX, TcpStream::connect(address)).await??;
    stream.set_nodelay(true)?;
    let greeting = [&[FIRST_BYTE][..], &serde_json::to_vec(&*roster.current())?, b"\n"].concat();
    let exchange = async {
        stream.write_all(&greeting).await?;
        // The peer writes nothing after its line, so the buffer takes nothing away.
        read_line(BufReader::new(&mut stream)).await
    };
    let answer = timeout(ANSWER_MAX, exchange).await??.ok_or(ErrorKind::UnexpectedEof)?;
    meet(roster, answer, address.ip()).await?;
    Ok(stream)
}

/// Answers the greeting with which `stream` begins. Returns the peer, if it is of this cluster.
pub(crate) async fn answer(stream: &mut BufReader<TcpStream>, from: IpAddr, roster: &Handle) -> io::Result<NodeId> {
    stream.consume(1);
    let other = timeout(ANSWER_MAX, read_line(&mut *stream)).await??;
    // A node that is refused gets an answer too, since that is how it finds out why.
    let own = roster.current().clone();
    timeout(ANSWER_MAX, write_line(stream, &own)).await??;
    meet(roster, other.ok_or(ErrorKind::UnexpectedEof)?, from).await
}

async fn meet(roster: &Handle, mut other: Roster, seen_at: IpAddr) -> io::Result<NodeId> {
    // A node that listens on 0.0.0.0 does not know where it is reached.
    if let Some(node) = other.nodes.get_mut(&other.id)
        && node.address.ip().is_unspecified()
    {
        node.address.set_ip(seen_at);
    }
    let id = other.id;
    if !roster.meet(other).await? {
        return Err(Error::other("the peer is not trusted"));
    }
    Ok(id)
}

/// Greets each of the other nodes until it has answered. Raft sends nothing to a node that is no member yet, and
/// nothing from it, so this is how its address gets known.
pub(crate) struct Introductions {
    /// Nothing is sent on this. It closes when each node has been tried once.
    tried: mpsc::Receiver<()>,
    /// Dropping this ends the tasks.
    _tasks: JoinSet<()>,
}

impl Introductions {
    pub(crate) fn start(mut addresses: Addresses, roster: &Handle) -> Self {
        let own = addresses.remove(&roster.current().id);
        // This node may have taken over the address of the one that it replaces.
        addresses.retain(|_, address| Some(*address) != own);
        let (trying, tried) = mpsc::channel(1);
        let mut tasks = JoinSet::new();
        for address in addresses.into_values() {
            tasks.spawn(introduce(address, roster.clone(), trying.clone()));
        }
        Self { tried, _tasks: tasks }
    }

    /// Waits until each node has answered, or has failed to once.
    pub(crate) async fn wait_for_first_round(&mut self) {
        self.tried.recv().await;
    }
}

async fn introduce(address: SocketAddr, roster: Handle, trying: mpsc::Sender<()>) {
    let mut is_greeted = connect(address, &roster).await.is_ok();
    drop(trying);
    while !is_greeted {
        sleep(PAUSE).await;
        is_greeted = connect(address, &roster).await.is_ok();
    }
}
