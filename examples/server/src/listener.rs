//! Accepts connections, and turns what comes over them into events for the driver.
//!
//! Whatever is wrong with a connection ends that connection alone.

use crate::driver::Event;
use crate::peers::LIMITS;
use crate::protocol::{Response, read_line, write_line};
use raft_core::wire::{self, Decoder};
use std::io::{self, Error, ErrorKind};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Duration, sleep, timeout};

/// A connection that is silent for this long is closed, since its other end may be gone without a word.
const SILENCE_MAX: Duration = Duration::from_secs(60);

pub(crate) async fn run(port: TcpListener, connections_max: usize, events: mpsc::Sender<Event>) -> io::Result<()> {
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
        if connections.len() >= connections_max {
            log::warn!("{from} is turned away: {connections_max} connections are open");
            continue;
        }
        let events = events.clone();
        connections.spawn(async move {
            match serve_connection(stream, events).await {
                Err(error) if error.kind() == ErrorKind::InvalidData => log::warn!("{from} is cut off: {error}"),
                Err(error) => log::debug!("{from} is gone: {error}"),
                Ok(()) => {}
            }
        });
    }
}

async fn serve_connection(stream: TcpStream, events: mpsc::Sender<Event>) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut stream = BufReader::new(stream);
    match timeout(SILENCE_MAX, stream.fill_buf()).await??.first() {
        Some(&wire::VERSION) => serve_peer(stream, events).await,
        _ => serve_client(stream, events).await,
    }
}

async fn serve_peer(mut stream: BufReader<TcpStream>, events: mpsc::Sender<Event>) -> io::Result<()> {
    let mut decoder = Decoder::new(LIMITS);
    loop {
        let bytes = timeout(SILENCE_MAX, stream.fill_buf()).await??;
        let len = bytes.len();
        if len == 0 {
            return Ok(());
        }
        decoder.push(bytes);
        stream.consume(len);
        for message in decoder.by_ref() {
            let message = message.map_err(|error| Error::new(ErrorKind::InvalidData, error))?;
            events.send(Event::Message(message)).await.map_err(Error::other)?;
        }
    }
}

async fn serve_client(mut stream: BufReader<TcpStream>, events: mpsc::Sender<Event>) -> io::Result<()> {
    loop {
        let request = match timeout(SILENCE_MAX, read_line(&mut stream)).await? {
            Ok(Some(request)) => request,
            Ok(None) => return Ok(()),
            Err(error) => {
                _ = timeout(
                    SILENCE_MAX,
                    write_line(&mut stream, &Response::Refused(error.to_string())),
                )
                .await;
                return Err(error);
            }
        };
        let (reply, response) = oneshot::channel();
        events
            .send(Event::Request(request, reply))
            .await
            .map_err(Error::other)?;
        let response = tokio::select! {
            response = response => response.map_err(Error::other)?,
            // Without a quorum there may be no answer for long, and clients that have left must not fill the table.
            true = async { stream.fill_buf().await.is_ok_and(<[u8]>::is_empty) && wait_a_moment().await } => return Ok(()),
        };
        timeout(SILENCE_MAX, write_line(&mut stream, &response)).await??;
    }
}

/// A client that has only finished writing, as `nc` does, still gets a prompt answer.
async fn wait_a_moment() -> bool {
    sleep(Duration::from_secs(1)).await;
    true
}
