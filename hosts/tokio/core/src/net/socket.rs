//! A TCP socket that is not yet a stream or a listener.

use super::options::{Options, descriptor, ip_options, linger_options, options};
use super::simulated::{Listener, Stream, Unconnected};
use super::{Either, TcpListener, TcpStream, either};
use crate::machine::find_current;
use socket2::Type;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

#[derive(Debug)]
pub struct TcpSocket(Either<tokio::net::TcpSocket, Unconnected>);

impl TcpSocket {
    pub fn new_v4() -> io::Result<Self> {
        Self::new((Ipv4Addr::UNSPECIFIED, 0).into(), tokio::net::TcpSocket::new_v4)
    }

    pub fn new_v6() -> io::Result<Self> {
        Self::new((Ipv6Addr::UNSPECIFIED, 0).into(), tokio::net::TcpSocket::new_v6)
    }

    fn new(address: SocketAddr, make_real: fn() -> io::Result<tokio::net::TcpSocket>) -> io::Result<Self> {
        let Some(machine) = find_current() else {
            return make_real().map(Self::from);
        };
        let options = Options::new(address, Type::STREAM);
        Ok(Self(Either::Simulated(Unconnected::new(machine, address, options))))
    }

    pub fn from_std_stream(stream: std::net::TcpStream) -> Self {
        let Some(machine) = find_current() else {
            return tokio::net::TcpSocket::from_std_stream(stream).into();
        };
        // On Windows a socket has no address until it is bound.
        let address = stream.local_addr().unwrap_or((Ipv4Addr::UNSPECIFIED, 0).into());
        let options = Options::new(address, Type::STREAM).with_stand_in(stream);
        Self(Either::Simulated(Unconnected::new(machine, address, options)))
    }

    pub fn bind(&self, address: SocketAddr) -> io::Result<()> {
        either!(self.bind(address), |socket| socket.bind(address))
    }

    pub async fn connect(self, address: SocketAddr) -> io::Result<TcpStream> {
        let socket = match self.0 {
            Either::Real(real) => return real.connect(address).await.map(TcpStream::from),
            Either::Simulated(socket) => socket,
        };
        let port = socket.address().port();
        let stream = Stream::connect(socket.machine, port, address, socket.options.inherit()).await?;
        Ok(TcpStream(Either::Simulated(stream)))
    }

    pub fn listen(self, backlog: u32) -> io::Result<TcpListener> {
        let socket = match self.0 {
            Either::Real(real) => return real.listen(backlog).map(TcpListener::from),
            Either::Simulated(socket) => socket,
        };
        let listener = Listener::bind(&socket.machine, socket.address(), socket.options.inherit())?;
        listener.set_backlog(backlog);
        Ok(TcpListener(Either::Simulated(listener)))
    }

    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        either!(self.local_addr(), |socket| Ok(socket.address()))
    }

    pub fn take_error(&self) -> io::Result<Option<io::Error>> {
        either!(self.take_error(), |_| Ok(None))
    }

    options! {
        keepalive, set_keepalive: bool;
        nodelay, set_nodelay: bool;
        recv_buffer_size, set_recv_buffer_size: u32;
        reuseaddr, set_reuseaddr: bool;
        #[cfg(all(
            unix,
            not(any(target_os = "cygwin", target_os = "illumos", target_os = "nuttx", target_os = "solaris"))
        ))]
        reuseport, set_reuseport: bool;
        send_buffer_size, set_send_buffer_size: u32;
    }

    linger_options!();
}

ip_options!(TcpSocket);
descriptor!(TcpSocket);
squall_libc::from_raw!(socket TcpSocket, Self::from_std_stream);

impl From<tokio::net::TcpSocket> for TcpSocket {
    fn from(real: tokio::net::TcpSocket) -> Self {
        Self(Either::Real(real))
    }
}

#[cfg(unix)]
impl std::os::fd::IntoRawFd for TcpSocket {
    fn into_raw_fd(self) -> std::os::fd::RawFd {
        match self.0 {
            Either::Real(real) => real.into_raw_fd(),
            Either::Simulated(socket) => socket.options.into_stand_in().into_raw_fd(),
        }
    }
}

#[cfg(windows)]
impl std::os::windows::io::IntoRawSocket for TcpSocket {
    fn into_raw_socket(self) -> std::os::windows::io::RawSocket {
        match self.0 {
            Either::Real(real) => real.into_raw_socket(),
            Either::Simulated(socket) => socket.options.into_stand_in().into_raw_socket(),
        }
    }
}
