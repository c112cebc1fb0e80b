//! Forking: cloning a world and reseeding it to explore a different future.

use super::{Host, World};
use crate::client::ClientOf;
use crate::process::Process;
use crate::pulse::Pulse;
use crate::random::Stream;

impl<P: Process, C: ClientOf<P> + Clone> World<P, C> {
    /// Clones this world, using `copy` for processes that do not implement `Clone`. Returns `None` if `copy` does for
    /// any process.
    pub fn copied(&self, copy: &dyn Fn(&P) -> Option<P>) -> Option<Self> {
        let host = |host: &Host<P>| {
            Some(Host {
                config: host.config.clone(),
                process: match &host.process {
                    Some(process) => Some(copy(process)?),
                    None => None,
                },
            })
        };
        Some(Self {
            kernel: self.kernel.clone(),
            hosts: self.hosts.iter().map(host).collect::<Option<_>>()?,
            clients: self.clients.clone(),
            plan: self.plan.clone(),
            aims: self.aims.clone(),
            fired: self.fired.clone(),
            pulse: Pulse::of_this_thread(),
            ..*self
        })
    }
}

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Draws the world's random decisions from `seed` from now on. Unlike [`reseed`](Self::reseed), this leaves the
    /// processes' own generators alone and goes on recording, so [`decisions`](Self::decisions) still replays the run.
    pub fn redraw(&mut self, seed: u64) {
        self.kernel.redraw(seed);
    }

    /// Reseeds the network, disks, processes and clients. Past events, the fault plan and everything in flight are
    /// unaffected.
    ///
    /// Reseeding clones of a world yields one future of that moment per seed.
    pub fn reseed(&mut self, seed: u64) {
        self.kernel.reseed(seed);
        for (index, host) in (0..).zip(&mut self.hosts) {
            if let Some(process) = &mut host.process {
                process.reseed(Stream::new(seed, "fork", index).next_u64());
            }
        }
    }
}
