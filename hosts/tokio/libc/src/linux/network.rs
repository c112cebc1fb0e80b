//! Sockets and host names.
//!
//! Servers often set up a listener with `std` or `socket2` and then hand it to Tokio. So `bind` and `listen` pretend,
//! and `getsockname` tells the address. Whatever would send or receive on a real socket is refused.

use super::{Text, refuse};
use crate::{Escape, Kernel};
use libc::{addrinfo, c_int, c_uint, c_void, msghdr, sockaddr, sockaddr_in, sockaddr_in6, socklen_t};
use std::ffi::CString;
use std::net::{IpAddr, SocketAddr};

interpose! {
    fn socket(family: c_int, kind: c_int, protocol: c_int) -> c_int = |kernel| {
        // SAFETY: It takes only numbers. A body runs outside the kernel, so this call is real.
        let new = unsafe { socket(family, kind, protocol) };
        // The number may be that of a socket which was bound and closed.
        kernel.set_address(new, None);
        Some(new)
    };

    fn bind(socket: c_int, address: Address, len: socklen_t) -> c_int = |kernel| {
        let Some(address) = address.read(len) else {
            return Some(refuse(kernel, "bind", Escape::Socket(None)));
        };
        kernel.set_address(socket, Some(address));
        Some(0)
    };

    fn listen(socket: c_int, backlog: c_int) -> c_int = |_| Some(0);

    fn getsockname(socket: c_int, address: *mut sockaddr, len: *mut socklen_t) -> c_int = |kernel| {
        let bytes = encode(kernel.find_address(socket)?);
        // SAFETY: `len` holds the room at `address`, and takes the length of the whole.
        unsafe {
            address.cast::<u8>().copy_from(bytes.as_ptr(), bytes.len().min(*len as usize));
            *len = bytes.len() as socklen_t;
        }
        Some(0)
    };

    fn connect(socket: c_int, to: Address, len: socklen_t) -> c_int =
        |kernel| Some(refuse(kernel, "connect", Escape::Socket(to.read(len))));

    fn accept(socket: c_int, from: *mut sockaddr, len: *mut socklen_t) -> c_int =
        |kernel| Some(refuse(kernel, "accept", Escape::Socket(None)));

    fn accept4(socket: c_int, from: *mut sockaddr, len: *mut socklen_t, flags: c_int) -> c_int =
        |kernel| Some(refuse(kernel, "accept", Escape::Socket(None)));

    fn sendto(socket: c_int, bytes: *const c_void, size: usize, flags: c_int, to: Address, len: socklen_t) -> isize =
        |kernel| Some(refuse(kernel, "sendto", Escape::Socket(to.read(len))) as isize);

    fn sendmsg(socket: c_int, message: *const msghdr, flags: c_int) -> isize =
        |kernel| Some(refuse(kernel, "sendmsg", Escape::Socket(None)) as isize);

    fn sendmmsg(socket: c_int, messages: *mut c_void, count: c_uint, flags: c_int) -> c_int =
        |kernel| Some(refuse(kernel, "sendmmsg", Escape::Socket(None)));

    fn recv(socket: c_int, bytes: *mut c_void, size: usize, flags: c_int) -> isize =
        |kernel| refuse_if_bound(kernel, socket);

    fn recvfrom(socket: c_int, bytes: *mut c_void, size: usize, flags: c_int, from: *mut c_void, len: *mut c_void) -> isize =
        |kernel| refuse_if_bound(kernel, socket);

    fn epoll_create1(flags: c_int) -> c_int = |kernel| Some(refuse(kernel, "epoll_create", Escape::EventLoop));

    /// The library gets only a number, so it asks nobody, and its own `freeaddrinfo` fits the result.
    fn getaddrinfo(name: Text, port: Text, hints: Option<&addrinfo>, found: *mut *mut addrinfo) -> c_int = |kernel| {
        let name = name.read()?;
        let Some(ip) = name.parse::<IpAddr>().ok().or_else(|| kernel.look_up(&name)) else {
            return Some(libc::EAI_NONAME);
        };
        let number = CString::new(ip.to_string()).unwrap_or_default();
        // SAFETY: All zeros are hints that allow anything.
        let mut hints = hints.copied().unwrap_or(unsafe { std::mem::zeroed() });
        hints.ai_flags = libc::AI_NUMERICHOST;
        // SAFETY: The new arguments are as valid as the caller's. A body runs outside the kernel, so the call is real.
        Some(unsafe { getaddrinfo(Text(number.as_ptr()), port, Some(&hints), found) })
    };

    fn gethostbyname(name: Text) -> *mut c_void = |kernel| {
        kernel.refuse("gethostbyname", Escape::Lookup);
        Some(std::ptr::null_mut())
    };
}

/// Nothing would ever arrive at a socket that only pretends to be bound.
fn refuse_if_bound(kernel: &dyn Kernel, socket: c_int) -> Option<isize> {
    kernel.find_address(socket)?;
    Some(refuse(kernel, "recv", Escape::Socket(None)) as isize)
}

/// An argument that is the address of a socket, or null.
#[derive(Clone, Copy)]
#[repr(transparent)]
struct Address(*const sockaddr);

impl Address {
    /// Returns the address if it is one of the Internet. `len` must be the argument that came with it.
    fn read(self, len: socklen_t) -> Option<SocketAddr> {
        if self.0.is_null() || (len as usize) < size_of::<sockaddr_in>() {
            return None;
        }
        // SAFETY: The caller of the interposed function has passed `len` readable bytes.
        let short = unsafe { self.0.cast::<sockaddr_in>().read_unaligned() };
        let ip = match c_int::from(short.sin_family) {
            libc::AF_INET => IpAddr::from(short.sin_addr.s_addr.to_ne_bytes()),
            libc::AF_INET6 if len as usize >= size_of::<sockaddr_in6>() => {
                // SAFETY: As above.
                IpAddr::from(
                    unsafe { self.0.cast::<sockaddr_in6>().read_unaligned() }
                        .sin6_addr
                        .s6_addr,
                )
            }
            _ => return None,
        };
        // Both families have the port in the same place.
        Some(SocketAddr::new(ip, u16::from_be(short.sin_port)))
    }
}

/// Returns the bytes of a `sockaddr_in` or a `sockaddr_in6`.
fn encode(address: SocketAddr) -> Vec<u8> {
    let (family, rest) = match address.ip() {
        IpAddr::V4(ip) => (libc::AF_INET, [&ip.octets()[..], &[0; 8]].concat()),
        IpAddr::V6(ip) => (libc::AF_INET6, [&[0; 4][..], &ip.octets(), &[0; 4]].concat()),
    };
    [&(family as u16).to_ne_bytes()[..], &address.port().to_be_bytes(), &rest].concat()
}
