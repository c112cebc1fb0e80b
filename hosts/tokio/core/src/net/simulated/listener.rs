//! The handles of TCP sockets that have no connection.

use super::{Stream, spend_budget};
use crate::machine::Machine;
use crate::net::options::Options;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::OnceLock;
use std::task::{Context, Poll, ready};

/// A socket that does not listen yet. Until it does, others can bind its port, as with `SO_REUSEADDR`.
#[derive(Debug)]
pub(in crate::net) struct Unconnected {
    pub machine: Machine,
    pub options: Options,
    initial: SocketAddr,
    bound: OnceLock<SocketAddr>,
}

impl Unconnected {
    pub fn new(machine: Machine, initial: SocketAddr, options: Options) -> Self {
        Self {
            machine,
            options,
            initial,
            bound: OnceLock::new(),
        }
    }

    pub fn address(&self) -> SocketAddr {
        *self.bound.get().unwrap_or(&self.initial)
    }

    pub fn bind(&self, address: SocketAddr) -> io::Result<()> {
        if self.address().port() != 0 {
            return Err(ErrorKind::InvalidInput.into());
        }
        let address = self.machine.lock().sockets.find_tcp_address(address)?;
        self.bound.get_or_init(|| address);
        Ok(())
    }
}

#[derive(Debug)]
pub(in crate::net) struct Listener {
    machine: Machine,
    pub address: SocketAddr,
    pub options: Options,
}

impl Listener {
    pub fn bind(machine: &Machine, address: SocketAddr, options: Options) -> io::Result<Self> {
        let address = machine.lock().sockets.listen(address)?;
        Ok(Self {
            machine: machine.clone(),
            address,
            options,
        })
    }

    pub fn set_backlog(&self, backlog: u32) {
        // Linux lets one more wait than it was asked to.
        self.machine.lock().sockets.backlog(self.address).capacity = (backlog as usize).saturating_add(1);
    }

    pub fn poll_accept(&self, context: &mut Context<'_>) -> Poll<io::Result<(Stream, SocketAddr)>> {
        let (key, peer) = ready!(spend_budget(context, |context| {
            self.machine
                .lock()
                .sockets
                .backlog(self.address)
                .poll_accept(context.waker())
        }))?;
        Poll::Ready(Ok((
            Stream::new(self.machine.clone(), key, self.options.inherit()),
            peer,
        )))
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.machine.lock().sockets.stop_listening(self.address);
    }
}
