//! A node as the simulator's process. It passes each event on to the cluster.

use super::{Arrival, HostedCluster, NodeMachineContext, NodeStart};
use crate::to_file_error;
use send_wrapper::SendWrapper;
use simulator::internal::fault::Description;
use simulator::internal::supervisor::{Order, StopSignal, Supervisor};
use squall_net::packet::Packet;
use squall_run::panics;
use squall_run::prelude::*;
use std::rc::Rc;

/// What all nodes and clients of a run are configured with.
pub(super) struct Shared<C> {
    /// A run stays on one thread, but the engine's types do not say so.
    pub cluster: SendWrapper<Rc<C>>,
    pub clients: usize,
}

impl<C> Clone for Shared<C> {
    fn clone(&self) -> Self {
        Self {
            cluster: self.cluster.clone(),
            clients: self.clients,
        }
    }
}

pub(super) struct Node<C: HostedCluster> {
    pub cluster: Rc<C>,
    pub id: NodeId,
    clients: usize,
    /// What it has drawn for its programs. That of the first node serves the whole cluster after the boot.
    pub seed: u64,
    pub is_traced: bool,
}

/// Ends the run if the cluster cannot go on. Call it in an event.
pub(super) fn stop_if_halted(cluster: &impl HostedCluster) {
    if let Some(failure) = cluster.take_halt() {
        panics::raise(failure);
    }
}

impl<C: HostedCluster> Process for Node<C> {
    type Config = Shared<C>;
    type Message = Packet;
    type Request = Packet;
    type Response = Packet;

    // The engine asks for this of a system with clients of its own.
    const POLLS_TIMER: bool = true;

    fn boot(shared: &Shared<C>, _: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
        let cluster = Rc::clone(&shared.cluster);
        // The first power cut may come before the node's first use of the simulator's disk.
        let volume = cluster.volume(ctx.id());
        drop(ctx.mount(|| volume.share()));
        let node = Self {
            cluster,
            id: ctx.id(),
            clients: shared.clients,
            seed: ctx.random(),
            is_traced: ctx.tracing(),
        };
        // Otherwise the whole cluster boots once the world has been built.
        if ctx.boots() > 1 || node.cluster.starts_under_faults() {
            let start = NodeStart {
                boots: ctx.boots(),
                seed: node.seed,
                version: ctx.version(),
                is_new: ctx.boots() == 1 || ctx.wiped(),
            };
            node.cluster.start_node(node.id, start, &mut node.open_context(ctx));
            let is_killed = false;
            node.cluster.network().boot(is_killed, ctx);
        }
        ctx.set_timer(Some(ctx.now()));
        node
    }

    fn on_message(&mut self, from: NodeId, packet: Packet, ctx: &mut Context<'_, Self>) {
        self.run(Some((from.into(), packet)), ctx);
    }

    fn on_request(&mut self, from: ClientId, packet: Packet, ctx: &mut Context<'_, Self>) {
        self.run(Some((from.into(), packet)), ctx);
    }

    fn on_timer(&mut self, ctx: &mut Context<'_, Self>) {
        self.run(None, ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Context<'_, Self>) {
        self.cluster.end_sync(self.id, token, Ok(()), ctx.now());
        self.run(None, ctx);
    }

    fn on_sync_failed(&mut self, token: SyncToken, error: DiskError, ctx: &mut Context<'_, Self>) {
        self.cluster
            .end_sync(self.id, token, Err(to_file_error(error)), ctx.now());
        self.run(None, ctx);
    }

    fn supervisor(&self) -> Option<&dyn Supervisor> {
        Some(self)
    }

    fn is_primary(&self) -> bool {
        self.cluster.is_leader(self.id) == Some(true)
    }
}

impl<C: HostedCluster> Supervisor for Node<C> {
    fn list_victims(&self, order: &Order) -> Vec<&'static str> {
        self.cluster.list_victims(self.id, order)
    }

    fn has_stopped_process(&self) -> bool {
        self.cluster.has_stopped_process(self.id)
    }

    fn lacks_own_process(&self) -> bool {
        self.cluster.lacks_own_process(self.id)
    }

    fn has_starting_process(&self) -> bool {
        self.cluster.has_starting_process(self.id)
    }

    fn has_fixture(&self) -> bool {
        self.cluster.has_fixture(self.id)
    }

    fn find_signal(&self, order: &Order) -> Option<StopSignal> {
        self.cluster.find_signal(self.id, order)
    }

    fn note_fault(&self, fault: &'static Description) {
        self.cluster.note_fault(self.id, fault);
    }

    fn take(&self, order: Order) {
        self.cluster.take_order(self.id, order);
    }
}

impl<C: HostedCluster> Node<C> {
    fn open_context<'a, 'c>(&self, ctx: &'a mut Context<'c, Self>) -> NodeMachineContext<'a, 'c, Self> {
        NodeMachineContext {
            ctx,
            clients: self.clients,
            mask: C::MASK,
            boot_offset: None,
        }
    }

    fn run(&self, arrival: Option<Arrival>, ctx: &mut Context<'_, Self>) {
        // The boot or a restart may have failed, where no run can be ended.
        stop_if_halted(&*self.cluster);
        let deadline = self.cluster.run_node(self.id, arrival, &mut self.open_context(ctx));
        ctx.set_timer(deadline);
        stop_if_halted(&*self.cluster);
    }
}

impl<C: HostedCluster> Drop for Node<C> {
    /// The simulator crashes a node by dropping it.
    fn drop(&mut self) {
        self.cluster.crash_node(self.id);
    }
}
