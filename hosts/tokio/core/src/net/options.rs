//! The options and the descriptor of a simulated socket.
//!
//! An option reads back as it was set, but few have [`Effects`]. Libraries also set options through the descriptor, so
//! a socket that is asked for one makes a real socket, which never connects.

use socket2::{Domain, Socket, Type};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

#[derive(Clone, Debug, Default)]
#[cfg_attr(
    not(target_os = "linux"),
    allow(dead_code, reason = "other systems have fewer options")
)]
pub(super) struct Values {
    pub broadcast: bool,
    pub device: Option<Vec<u8>>,
    pub keepalive: bool,
    pub linger: Option<Duration>,
    pub multicast_loop_v4: bool,
    pub multicast_loop_v6: bool,
    pub multicast_ttl_v4: u32,
    pub nodelay: bool,
    pub quickack: bool,
    pub recv_buffer_size: u32,
    pub reuseaddr: bool,
    pub reuseport: bool,
    pub send_buffer_size: u32,
    pub tclass_v6: u32,
    pub tos_v4: u32,
    pub ttl: u32,
    user_timeout: Option<Duration>,
}

/// The options that the simulation obeys.
pub(super) struct Effects {
    /// Whether `SO_LINGER` is zero.
    pub resets_on_close: bool,
    /// `TCP_USER_TIMEOUT`.
    pub user_timeout: Option<Duration>,
}

#[derive(Debug)]
pub(super) struct Options {
    values: Mutex<Values>,
    domain: Domain,
    kind: Type,
    stand_in: OnceLock<Socket>,
    /// Saves a system call at each write: options change only after the descriptor was lent.
    may_have_changed: AtomicBool,
}

impl Options {
    /// Returns Linux's defaults for a socket of the family of `address`.
    pub(super) fn new(address: SocketAddr, kind: Type) -> Self {
        let values = Values {
            multicast_loop_v4: true,
            multicast_loop_v6: true,
            multicast_ttl_v4: 1,
            quickack: true,
            recv_buffer_size: 128 << 10,
            send_buffer_size: 16 << 10,
            ttl: 64,
            ..Values::default()
        };
        Self {
            values: Mutex::new(values),
            domain: Domain::for_address(address),
            kind,
            stand_in: OnceLock::new(),
            may_have_changed: AtomicBool::new(false),
        }
    }

    /// Returns a copy without the real socket, so that a run holds few descriptors.
    pub(super) fn inherit(&self) -> Self {
        // What was set on the real socket and matters to the simulation must move into the copy's values.
        let effects = self.read_effects();
        let mut values = self.values().clone();
        values.user_timeout = effects.user_timeout;
        if effects.resets_on_close {
            values.linger = Some(Duration::ZERO);
        }
        Self {
            // This makes the first write pass the timeout on to its connection.
            may_have_changed: AtomicBool::new(values.user_timeout.is_some()),
            values: Mutex::new(values),
            stand_in: OnceLock::new(),
            ..*self
        }
    }

    pub(super) fn values(&self) -> MutexGuard<'_, Values> {
        self.values.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn read_effects(&self) -> Effects {
        let values = self.values();
        let real = self.stand_in.get();
        let linger = real.and_then(|socket| socket.linger().ok()?).or(values.linger);
        Effects {
            resets_on_close: linger == Some(Duration::ZERO),
            user_timeout: real.and_then(read_user_timeout).or(values.user_timeout),
        }
    }

    /// Returns whether the descriptor was lent since the last call.
    pub(super) fn take_change(&self) -> bool {
        self.may_have_changed.load(Relaxed) && self.may_have_changed.swap(false, Relaxed)
    }

    /// Takes a socket of the program's for the real one, with the options that it has.
    pub(super) fn with_stand_in(self, socket: impl Into<Socket>) -> Self {
        Self {
            stand_in: OnceLock::from(socket.into()),
            ..self
        }
    }

    pub(super) fn stand_in(&self) -> &Socket {
        self.may_have_changed.store(true, Relaxed);
        self.stand_in.get_or_init(|| {
            // The real machine may lack IPv6, which must not change the run.
            Socket::new(self.domain, self.kind, None)
                .or_else(|_| Socket::new(Domain::IPV4, self.kind, None))
                .expect("a simulated socket was asked for its descriptor, and none is left: raise `ulimit -n`")
        })
    }

    pub(super) fn into_stand_in(self) -> Socket {
        self.stand_in();
        self.stand_in.into_inner().expect("it has just been made")
    }
}

#[cfg(target_os = "linux")]
fn read_user_timeout(socket: &Socket) -> Option<Duration> {
    socket.tcp_user_timeout().ok()?
}

#[cfg(not(target_os = "linux"))]
fn read_user_timeout(_: &Socket) -> Option<Duration> {
    None
}

/// Declares the getter and the setter of each option.
macro_rules! options {
    ($($(#[$cfg:meta])? $get:ident, $set:ident: $type:ty;)*) => {$(
        $(#[$cfg])?
        pub fn $get(&self) -> io::Result<$type> {
            either!(self.$get(), |socket| Ok(socket.options.values().$get))
        }

        $(#[$cfg])?
        pub fn $set(&self, value: $type) -> io::Result<()> {
            either!(self.$set(value), |socket| {
                socket.options.values().$get = value;
                Ok(())
            })
        }
    )*};
}

/// Declares the methods for `SO_LINGER`.
macro_rules! linger_options {
    () => {
        pub fn linger(&self) -> io::Result<Option<std::time::Duration>> {
            either!(self.linger(), |socket| Ok(socket.options.values().linger))
        }

        #[deprecated = "`SO_LINGER` causes the socket to block the thread on drop"]
        #[allow(deprecated, reason = "so is Tokio's")]
        pub fn set_linger(&self, linger: Option<std::time::Duration>) -> io::Result<()> {
            either!(self.set_linger(linger), |socket| {
                socket.options.values().linger = linger;
                Ok(())
            })
        }

        #[allow(deprecated, reason = "a linger of zero does not block")]
        pub fn set_zero_linger(&self) -> io::Result<()> {
            self.set_linger(Some(std::time::Duration::ZERO))
        }
    };
}

/// Declares the options of IP, on the systems on which Tokio has them.
macro_rules! ip_options {
    ($socket:ty) => {
        #[cfg(any(
            target_os = "android",
            target_os = "cygwin",
            target_os = "dragonfly",
            target_os = "freebsd",
            target_os = "fuchsia",
            target_os = "linux",
            target_os = "macos",
            target_os = "netbsd",
            target_os = "openbsd",
        ))]
        impl $socket {
            options! { tclass_v6, set_tclass_v6: u32; }
        }

        #[cfg(not(any(
            target_os = "fuchsia",
            target_os = "haiku",
            target_os = "illumos",
            target_os = "redox",
            target_os = "solaris",
            target_os = "wasi",
        )))]
        impl $socket {
            options! { tos_v4, set_tos_v4: u32; }

            #[deprecated = "it is now called `tos_v4`"]
            #[doc(hidden)]
            pub fn tos(&self) -> io::Result<u32> {
                self.tos_v4()
            }

            #[deprecated = "it is now called `set_tos_v4`"]
            #[doc(hidden)]
            pub fn set_tos(&self, tos: u32) -> io::Result<()> {
                self.set_tos_v4(tos)
            }
        }

        #[cfg(any(target_os = "android", target_os = "fuchsia", target_os = "linux"))]
        impl $socket {
            pub fn device(&self) -> io::Result<Option<Vec<u8>>> {
                either!(self.device(), |socket| Ok(socket.options.values().device.clone()))
            }

            pub fn bind_device(&self, interface: Option<&[u8]>) -> io::Result<()> {
                either!(self.bind_device(interface), |socket| {
                    socket.options.values().device = interface.map(Vec::from);
                    Ok(())
                })
            }
        }
    };
}

/// Implements the traits that lend a socket's descriptor.
macro_rules! descriptor {
    ($socket:ty) => {
        #[cfg(unix)]
        impl std::os::fd::AsFd for $socket {
            fn as_fd(&self) -> std::os::fd::BorrowedFd<'_> {
                either!(self.as_fd(), |socket| socket.options.stand_in().as_fd())
            }
        }

        #[cfg(unix)]
        impl std::os::fd::AsRawFd for $socket {
            fn as_raw_fd(&self) -> std::os::fd::RawFd {
                std::os::fd::AsFd::as_fd(self).as_raw_fd()
            }
        }

        #[cfg(windows)]
        impl std::os::windows::io::AsSocket for $socket {
            fn as_socket(&self) -> std::os::windows::io::BorrowedSocket<'_> {
                either!(self.as_socket(), |socket| socket.options.stand_in().as_socket())
            }
        }

        #[cfg(windows)]
        impl std::os::windows::io::AsRawSocket for $socket {
            fn as_raw_socket(&self) -> std::os::windows::io::RawSocket {
                std::os::windows::io::AsSocket::as_socket(self).as_raw_socket()
            }
        }
    };
}

pub(super) use {descriptor, ip_options, linger_options, options};
