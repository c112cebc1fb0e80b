//! Draws the calls that two sides make. In TCP, side 0 listens and side 1 connects.

use simulator::Stream;
use std::io;
use std::net::SocketAddr;
use tokio::io::Interest;

pub const STEPS: usize = 32;

/// Numbers are lengths of buffers.
#[derive(Clone, Copy, Debug)]
pub enum Call {
    Listen,
    StopListening,
    Accept,
    Connect,
    Close,
    Stream(StreamCall),
    Bind,
    Udp(UdpCall),
}

#[derive(Clone, Copy, Debug)]
pub enum StreamCall {
    Read(usize),
    TryRead(usize),
    TryReadVectored(usize),
    Peek(usize),
    Write(usize),
    TryWrite(usize),
    WriteVectored(usize),
    ShutDown,
    ZeroLinger,
    Ready(Interest),
    TakeError,
    PeerAddress,
}

#[derive(Clone, Copy, Debug)]
pub enum UdpCall {
    /// To the address of this side, which may be its own.
    Connect(usize),
    Send(usize),
    SendTo(usize),
    Receive(usize),
    TryReceive(usize),
    PollReceive(usize),
    Peek(usize),
    TryPeekSender,
    Ready(Interest),
    TakeError,
    PeerAddress,
}

#[derive(Clone, Copy, Debug)]
pub struct Step {
    pub side: usize,
    pub call: Call,
}

/// Where a script is played.
#[derive(Clone, Copy)]
pub struct Place {
    pub listener: SocketAddr,
    pub udp: [SocketAddr; 2],
    /// How to bind a UDP port, if the test has reserved it.
    pub bind_reserved: Option<fn(SocketAddr) -> io::Result<std::net::UdpSocket>>,
}

/// The sockets of both sides.
pub trait Player: Default {
    async fn play(&mut self, step: Step, place: &Place) -> String;
}

pub fn draw(seed: u64) -> Vec<Step> {
    let random = &mut Stream::new(seed, "socket-script", 0);
    let is_udp = seed.is_multiple_of(3);
    let opening: &[_] = if is_udp {
        &[(0, Call::Bind), (1, Call::Bind)]
    } else if random.below(4) == 0 {
        &[(0, Call::Listen), (1, Call::Connect)]
    } else {
        &[(0, Call::Listen), (1, Call::Connect), (0, Call::Accept)]
    };
    let mut steps: Vec<_> = opening.iter().map(|&(side, call)| Step { side, call }).collect();
    steps.resize_with(STEPS, || {
        let side = random.below(2) as usize;
        let call = if is_udp {
            draw_udp(side, random)
        } else {
            draw_tcp(side, random)
        };
        Step { side, call }
    });
    steps
}

fn draw_length(random: &mut Stream) -> usize {
    *random.pick(&[0, 1, 3, 3, 8, 40]).unwrap()
}

fn draw_interest(random: &mut Stream) -> Interest {
    let all = Interest::READABLE | Interest::WRITABLE | Interest::ERROR;
    *random
        .pick(&[Interest::READABLE, Interest::WRITABLE, Interest::ERROR, all, all])
        .unwrap()
}

fn draw_tcp(side: usize, random: &mut Stream) -> Call {
    let len = draw_length(random);
    Call::Stream(match random.below(24) {
        0 if side == 0 => return Call::Listen,
        1 if side == 0 => return Call::StopListening,
        2 | 3 if side == 0 => return Call::Accept,
        0 | 1 => return Call::Connect,
        4 => return Call::Close,
        5 | 6 => StreamCall::ShutDown,
        7 => StreamCall::ZeroLinger,
        8 => StreamCall::TryRead(len),
        9 => StreamCall::TryReadVectored(len),
        10 => StreamCall::Peek(len),
        11 | 12 => StreamCall::Write(len),
        13 => StreamCall::TryWrite(len),
        14 => StreamCall::WriteVectored(len),
        15..=17 => StreamCall::Ready(draw_interest(random)),
        18 => StreamCall::TakeError,
        19 => StreamCall::PeerAddress,
        _ => StreamCall::Read(len),
    })
}

fn draw_udp(side: usize, random: &mut Stream) -> Call {
    let len = draw_length(random);
    Call::Udp(match random.below(24) {
        0 | 1 => return Call::Bind,
        2 => return Call::Close,
        3 | 4 => UdpCall::Connect(1 - side),
        5 => UdpCall::Connect(side),
        6 | 7 => UdpCall::Send(len),
        8..=11 => UdpCall::SendTo(len),
        12 => UdpCall::SendTo(65_508),
        13 => UdpCall::TryReceive(len),
        14 => UdpCall::PollReceive(len),
        15 => UdpCall::Peek(len),
        16 => UdpCall::TryPeekSender,
        17 | 18 => UdpCall::Ready(draw_interest(random)),
        19 => UdpCall::TakeError,
        20 => UdpCall::PeerAddress,
        _ => UdpCall::Receive(len),
    })
}
