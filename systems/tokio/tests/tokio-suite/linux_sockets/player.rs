//! Makes the calls of a script, and puts their outcomes into words. It is compiled against Tokio's sockets and ours.

use super::net::{TcpListener, TcpStream, UdpSocket};
use crate::linux_sockets::script::{Call, Place, Player, Step, StreamCall, UdpCall};
use std::fmt::Debug;
use std::future::poll_fn;
use std::io::{self, IoSlice, IoSliceMut};
use std::net::SocketAddr;
use std::pin::pin;
use std::task::{Context, Poll, Waker};
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadBuf};

#[derive(Default)]
pub struct Sockets {
    listener: Option<TcpListener>,
    streams: [Option<TcpStream>; 2],
    udp: [Option<UdpSocket>; 2],
}

impl Player for Sockets {
    async fn play(&mut self, step: Step, place: &Place) -> String {
        let call = pin!(self.call(step, place));
        // Only `connect` ends by itself. Any other call that waits would wait for a later step, and is cancelled.
        let polled = match step.call {
            Call::Connect => Poll::Ready(call.await),
            _ => call.poll(&mut Context::from_waker(Waker::noop())),
        };
        match polled {
            Poll::Pending => "waits".to_owned(),
            Poll::Ready(outcome) => outcome.unwrap_or_else(|error| show_error(&error)),
        }
    }
}

impl Sockets {
    async fn call(&mut self, Step { side, call }: Step, place: &Place) -> io::Result<String> {
        match call {
            Call::Listen => self.listener = Some(TcpListener::bind(place.listener).await?),
            Call::StopListening => self.listener = None,
            Call::Accept => {
                let (stream, _) = need(&mut self.listener)?.accept().await?;
                self.keep(side, stream)?;
            }
            Call::Connect => self.keep(side, TcpStream::connect(place.listener).await?)?,
            Call::Close => {
                self.streams[side] = None;
                self.udp[side] = None;
            }
            Call::Stream(call) => return call_stream(need(&mut self.streams[side])?, call).await,
            Call::Bind if self.udp[side].is_some() => {}
            Call::Bind => {
                self.udp[side] = Some(match place.bind_reserved {
                    Some(bind) => UdpSocket::from_std(bind(place.udp[side])?)?,
                    None => UdpSocket::bind(place.udp[side]).await?,
                });
            }
            Call::Udp(call) => return call_udp(need(&mut self.udp[side])?, call, side, place).await,
        }
        Ok("done".to_owned())
    }

    fn keep(&mut self, side: usize, stream: TcpStream) -> io::Result<()> {
        // Otherwise Linux holds small writes back until a timer fires.
        self.streams[side].insert(stream).set_nodelay(true)
    }
}

impl Drop for Sockets {
    /// A reset frees the ports at once, where a clean end would hold one for a minute.
    fn drop(&mut self) {
        for stream in self.streams.iter().flatten() {
            _ = stream.set_zero_linger();
        }
    }
}

async fn call_stream(stream: &mut TcpStream, call: StreamCall) -> io::Result<String> {
    let mut buffer = [0; 40];
    let outcome = match call {
        StreamCall::Read(len) => show(stream.read(&mut buffer[..len]).await?),
        StreamCall::TryRead(len) => show(stream.try_read(&mut buffer[..len])?),
        StreamCall::TryReadVectored(len) => {
            let (front, back) = buffer[..len].split_at_mut(len / 2);
            show(stream.try_read_vectored(&mut [IoSliceMut::new(back), IoSliceMut::new(front)])?)
        }
        StreamCall::Peek(len) => show(stream.peek(&mut buffer[..len]).await?),
        StreamCall::Write(len) => show(stream.write(&make_bytes(len)).await?),
        StreamCall::TryWrite(len) => show(stream.try_write(&make_bytes(len))?),
        StreamCall::WriteVectored(len) => show(stream.write_vectored(&[IoSlice::new(&make_bytes(len)); 2]).await?),
        StreamCall::ShutDown => stream.shutdown().await.map(show)?,
        StreamCall::ZeroLinger => show(stream.set_zero_linger().and_then(|()| stream.linger())?),
        StreamCall::Ready(interest) => show(stream.ready(interest).await?),
        StreamCall::TakeError => show(stream.take_error()?.as_ref().map(show_error)),
        StreamCall::PeerAddress => show(stream.peer_addr()? != stream.local_addr()?),
    };
    Ok(add_bytes(&outcome, &buffer))
}

async fn call_udp(socket: &UdpSocket, call: UdpCall, side: usize, place: &Place) -> io::Result<String> {
    let mut buffer = [0; 40];
    let outcome = match call {
        UdpCall::Connect(to) => socket.connect(place.udp[to]).await.map(show)?,
        UdpCall::Send(len) => show(socket.send(&make_bytes(len)).await?),
        UdpCall::SendTo(len) => show(socket.send_to(&make_bytes(len), place.udp[1 - side]).await?),
        UdpCall::Receive(len) => {
            let (len, from) = socket.recv_from(&mut buffer[..len]).await?;
            show((len, find_side(from, place)))
        }
        UdpCall::TryReceive(len) => show(socket.try_recv_buf(&mut &mut buffer[..len])?),
        UdpCall::PollReceive(len) => {
            let mut buffer = ReadBuf::new(&mut buffer[..len]);
            poll_fn(|context| socket.poll_recv(context, &mut buffer)).await?;
            show(buffer.filled().len())
        }
        UdpCall::Peek(len) => show(socket.peek(&mut buffer[..len]).await?),
        UdpCall::TryPeekSender => show(find_side(socket.try_peek_sender()?, place)),
        UdpCall::Ready(interest) => show(socket.ready(interest).await?),
        UdpCall::TakeError => show(socket.take_error()?.as_ref().map(show_error)),
        UdpCall::PeerAddress => show(find_side(socket.peer_addr()?, place)),
    };
    Ok(add_bytes(&outcome, &buffer))
}

fn need<T>(socket: &mut Option<T>) -> io::Result<&mut T> {
    socket.as_mut().ok_or_else(|| io::Error::other("no socket"))
}

fn find_side(address: SocketAddr, place: &Place) -> Option<usize> {
    place.udp.iter().position(|known| *known == address)
}

fn make_bytes(len: usize) -> Vec<u8> {
    b"abcdefghijklm".repeat(len / 13 + 1)[..len].to_vec()
}

fn add_bytes(outcome: &str, buffer: &[u8]) -> String {
    format!("{outcome} {}", String::from_utf8_lossy(buffer).trim_matches('\0'))
}

fn show(value: impl Debug) -> String {
    format!("{value:?}")
}

/// Returns the kind of an error, or its text if the kind says nothing.
fn show_error(error: &io::Error) -> String {
    match show(error.kind()).as_str() {
        "Other" | "Uncategorized" => error.to_string(),
        kind => kind.to_owned(),
    }
}
