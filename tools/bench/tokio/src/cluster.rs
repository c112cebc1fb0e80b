//! The program: a node of a Raft cluster of three, on TCP and without a disk. Only its imports differ by simulator.

use crate::simulator::{TcpListener, TcpStream, spawn, time};
use raft_core::wire::{Decoder, Encoder, Limits};
use raft_core::{Config, DurableState, Input, Message, NodeId, Output, Raft, RequestId, Role, Time};
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;

pub const PORT: u16 = 7000;

/// The messages that all nodes have handled.
pub static MESSAGES: AtomicU64 = AtomicU64::new(0);

/// Runs node `id`. As leader, it keeps `outstanding` proposals of 64 bytes under way, each in messages of its own.
#[allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "madsim's `Instant` is that of `std`, on a simulated clock"
)]
pub async fn serve(id: usize, addresses: Vec<SocketAddr>, outstanding: usize) -> io::Result<()> {
    let (arrivals, mut inbox) = mpsc::unbounded_channel();
    let port = TcpListener::bind(SocketAddr::from(([0, 0, 0, 0], PORT))).await?;
    spawn(async move {
        while let Ok((stream, _)) = port.accept().await {
            spawn(receive(stream, arrivals.clone()));
        }
    });
    time::sleep(Duration::from_millis(10)).await;
    let mut peers = Vec::new();
    for (peer, address) in addresses.iter().enumerate() {
        peers.push(if peer == id {
            None
        } else {
            Some(TcpStream::connect(*address).await?)
        });
    }
    let mut config = Config::new(NodeId(id as u64), (0..3).map(NodeId).collect(), id as u64);
    (config.max_entries_per_append, config.snapshot_threshold) = (1, Some(1_000));
    let mut raft = Raft::restore(config, DurableState::default(), Time(0)).map_err(io::Error::other)?;
    let (start, mut encoder, mut bytes) = (time::Instant::now(), Encoder::new(Limits::default()), Vec::new());
    let (mut proposed, mut answered) = (0, 0);
    loop {
        let wait = Duration::from_nanos(raft.next_deadline().map_or(0, |at| at.0)).saturating_sub(start.elapsed());
        let message = time::timeout(wait, inbox.recv()).await.ok().flatten();
        let now = Time(start.elapsed().as_nanos() as u64);
        MESSAGES.fetch_add(message.is_some().into(), Relaxed);
        raft.handle(now, message.map_or(Input::Timeout, Input::Message));
        while raft.role() == Role::Leader && proposed < answered + outstanding {
            proposed += 1;
            let (id, payload) = (RequestId(proposed as u64), [7; 64].as_slice().into());
            raft.handle(now, Input::Propose { id, payload });
        }
        while let Some(output) = raft.poll_output() {
            for message in carry_out(&mut raft, now, output, &mut answered) {
                bytes.clear();
                encoder.encode(&message, &mut bytes).map_err(io::Error::other)?;
                if let Some(peer) = &mut peers[message.to.0 as usize] {
                    peer.write_all(&bytes).await?;
                    peer.flush().await?;
                }
            }
        }
    }
}

/// Returns the messages to send.
fn carry_out(raft: &mut Raft, now: Time, output: Output, answered: &mut usize) -> Vec<Message> {
    match output {
        Output::Send(message) => return vec![message],
        Output::Persist(write) => {
            raft.handle(now, Input::Persisted(write.id));
            return write.then;
        }
        Output::Apply(entry) => raft.handle(now, Input::Applied(entry.index)),
        Output::Restore(snapshot) => raft.handle(now, Input::Applied(snapshot.last.index)),
        Output::TakeSnapshot { index } => raft.handle(now, Input::SnapshotTaken { index, data: [].into() }),
        Output::Answer(_) => *answered += 1,
    }
    Vec::new()
}

async fn receive(mut stream: TcpStream, arrivals: mpsc::UnboundedSender<Message>) {
    let (mut decoder, mut buffer) = (Decoder::new(Limits::default()), vec![0; 8_192]);
    while let Ok(len @ 1..) = stream.read(&mut buffer).await {
        decoder.push(&buffer[..len]);
        decoder
            .by_ref()
            .for_each(|message| _ = arrivals.send(message.expect("TCP damages nothing")));
    }
}
