//! Accepts connections, and turns what comes over them into events for the driver.
//!
//! Whatever is wrong with a connection ends that connection alone.

use crate::event::Event;
use crate::notes::{self, NOTE_BYTES_MAX};
use crate::peers::LIMITS;
use crate::places::{Place, Places};
use crate::protocol::{Asked, Response, read_bytes, write_line};
use crate::{greeting, roster};
use raft_core::NodeId;
use raft_core::wire::{self, Decoder};
use serde::de::DeserializeOwned;
use std::io::{self, Error, ErrorKind};
use std::net::SocketAddr;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Duration, sleep, timeout};

/// A connection that is silent for this long is closed, since its other end may be gone without a word.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// How long a connection without a place may take to show what it is.
const QUEUED_MAX: Duration = Duration::from_secs(1);

pub(crate) async fn run<L: DeserializeOwned + Send + 'static>(
    port: &TcpListener,
    clients_max: usize,
    roster: roster::Handle,
    events: mpsc::Sender<Event<L>>,
) -> io::Result<()> {
    let places = Places::new(clients_max);
    let mut connections = JoinSet::new();
    loop {
        let (stream, from) = match port.accept().await {
            Ok(accepted) => accepted,
            // Such as a lack of file descriptors, which passes.
            Err(error) => {
                log::warn!("cannot accept a connection: {error}");
                sleep(Duration::from_millis(100)).await;
                continue;
            }
        };
        while connections.try_join_next().is_some() {}
        let (place, pushed_out) = places.admit();
        let served = serve_connection(stream, from, place, roster.clone(), events.clone());
        connections.spawn(async move {
            let ended = tokio::select! {
                biased;
                _ = pushed_out => Err(ErrorKind::QuotaExceeded.into()),
                ended = served => ended,
            };
            match ended {
                Err(error) if error.kind() == ErrorKind::QuotaExceeded => {
                    log::warn!("{from} is turned away: {clients_max} connections are open");
                }
                Err(error) if error.kind() == ErrorKind::InvalidData => log::warn!("{from} is cut off: {error}"),
                Err(error) => log::debug!("{from} is gone: {error}"),
                Ok(()) => {}
            }
        });
    }
}

async fn serve_connection<L: DeserializeOwned>(
    stream: TcpStream,
    from: SocketAddr,
    place: Place,
    roster: roster::Handle,
    events: mpsc::Sender<Event<L>>,
) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut stream = BufReader::new(stream);
    let Some(first) = peek(&mut stream, &place).await? else {
        return Ok(());
    };
    if first == wire::VERSION {
        let why = "it sends frames without a greeting, as servers before release 5 do: upgrade it";
        return Err(Error::new(ErrorKind::InvalidData, why));
    }
    if first != greeting::FIRST_BYTE {
        if !place.become_client() {
            return Err(ErrorKind::QuotaExceeded.into());
        }
        return serve_client(stream, &place, events).await;
    }
    if !place.become_peer() {
        return Err(Error::new(ErrorKind::InvalidData, "too many peers are connected"));
    }
    let id = greeting::answer(&mut stream, from.ip(), &roster).await?;
    let mut peer = Peer {
        stream,
        decoder: Decoder::new(LIMITS),
        events,
    };
    peer.take_sections(id).await
}

/// Returns the first byte, and leaves it in the stream. There is none if the stream ends.
async fn peek(stream: &mut BufReader<TcpStream>, place: &Place) -> io::Result<Option<u8>> {
    let bytes = if place.is_queued {
        let filled = timeout(QUEUED_MAX, stream.fill_buf()).await;
        filled.map_err(|_| ErrorKind::QuotaExceeded)??
    } else {
        timeout(SILENCE_MAX, stream.fill_buf()).await??
    };
    Ok(bytes.first().copied())
}

struct Peer<L> {
    stream: BufReader<TcpStream>,
    decoder: Decoder,
    events: mpsc::Sender<Event<L>>,
}

impl<L> Peer<L> {
    async fn take_sections(&mut self, from: NodeId) -> io::Result<()> {
        loop {
            let mut head = [0; 5];
            timeout(SILENCE_MAX, self.stream.read_exact(&mut head)).await??;
            let [kind, len @ ..] = head;
            let len = u32::from_le_bytes(len) as usize;
            if kind == notes::FRAMES {
                self.take_frames(len).await?;
                continue;
            }
            if len > NOTE_BYTES_MAX {
                return Err(Error::new(ErrorKind::InvalidData, "a note is longer than 2 MiB"));
            }
            let mut bytes = vec![0; len];
            timeout(SILENCE_MAX, self.stream.read_exact(&mut bytes)).await??;
            if let Ok(note) = postcard::from_bytes(&bytes) {
                Event::Note(from, note).send(&self.events).await?;
            }
        }
    }

    /// Takes the frames in the next `left` bytes.
    async fn take_frames(&mut self, mut left: usize) -> io::Result<()> {
        while left > 0 {
            let bytes = timeout(SILENCE_MAX, self.stream.fill_buf()).await??;
            let len = bytes.len().min(left);
            if len == 0 {
                return Err(ErrorKind::UnexpectedEof.into());
            }
            self.decoder.push(&bytes[..len]);
            self.stream.consume(len);
            left -= len;
            for message in self.decoder.by_ref() {
                let message = message.map_err(|error| Error::new(ErrorKind::InvalidData, error))?;
                Event::Message(message).send(&self.events).await?;
            }
        }
        Ok(())
    }
}

async fn serve_client<L: DeserializeOwned>(
    mut stream: BufReader<TcpStream>,
    place: &Place,
    events: mpsc::Sender<Event<L>>,
) -> io::Result<()> {
    loop {
        let line = timeout(SILENCE_MAX, read_bytes(&mut stream)).await?;
        let request = match line.and_then(|line| line.as_deref().map(Asked::parse).transpose()) {
            Ok(Some(request)) => request,
            Ok(None) => return Ok(()),
            Err(error) => {
                let refusal = Response::Refused(error.to_string());
                _ = timeout(SILENCE_MAX, write_line(&mut stream, &refusal)).await;
                return Err(error);
            }
        };
        place.set_idle(false);
        let (reply, response) = oneshot::channel();
        Event::Request(request, reply).send(&events).await?;
        let response = tokio::select! {
            response = response => response.map_err(Error::other)?,
            // Without a quorum there may be no answer for long, and clients that have left must not fill the table.
            true = has_left(&mut stream) => return Ok(()),
        };
        place.set_idle(true);
        timeout(SILENCE_MAX, write_line(&mut stream, &response)).await??;
    }
}

async fn has_left(stream: &mut BufReader<TcpStream>) -> bool {
    if !stream.fill_buf().await.is_ok_and(<[u8]>::is_empty) {
        return false;
    }
    // A client that has only finished writing, as `nc` does, still gets a prompt answer.
    sleep(Duration::from_secs(1)).await;
    true
}
