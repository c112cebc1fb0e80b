//! A client as the engine sees it. It passes each operation and each event on to the cluster.

use super::node::{Node, Shared, stop_if_halted};
use super::{Arrival, Call, ClientMachineContext, HostedCluster};
use crate::stalls::Stalls;
use crate::workload::to_body;
use simulator::{ClientContext, ClientOf};
use squall_base::signatures::covers;
use squall_net::packet::Packet;
use squall_run::prelude::*;
use squall_run::system::caller::{Caller, Outcome};

pub(super) struct Client<C> {
    shared: Shared<C>,
    id: ClientId,
    stalls: Stalls,
    has_run: bool,
}

impl<C: HostedCluster> Client<C> {
    pub(super) fn new(shared: Shared<C>, id: ClientId) -> Self {
        shared.cluster.network().add_client();
        Self {
            shared,
            id,
            stalls: Stalls::default(),
            has_run: false,
        }
    }

    fn run<A: ClientOf<Node<C>>>(&mut self, arrival: Option<Arrival>, ctx: &mut ClientContext<'_, A>) {
        let cluster = &**self.shared.cluster;
        self.has_run = true;
        stop_if_halted(cluster);
        let mut context = ClientMachineContext {
            ctx,
            stalls: Some(&mut self.stalls),
            mask: C::MASK,
        };
        cluster.run_client(self.id, arrival, &mut context);
        stop_if_halted(cluster);
    }
}

impl<C: HostedCluster> Caller<Node<C>> for Client<C> {
    const IS_LIBRARY: bool = true;

    fn call<A: ClientOf<Node<C>>>(
        &mut self,
        node: NodeId,
        operation: Operation,
        attempt: Attempt,
        stall: Duration,
        ctx: &mut ClientContext<'_, A>,
    ) -> bool {
        let Some(body) = to_body(&operation) else {
            return false;
        };
        self.stalls.begin_call(ctx.now(), stall);
        let call = Call {
            node,
            body,
            sequence: attempt.sequence,
        };
        let mut context = ClientMachineContext {
            ctx,
            stalls: Some(&mut self.stalls),
            mask: C::MASK,
        };
        self.shared.cluster.call(self.id, call, &mut context);
        self.run(None, ctx);
        true
    }

    fn receive<A: ClientOf<Node<C>>>(
        &mut self,
        from: NodeId,
        packet: Packet,
        ctx: &mut ClientContext<'_, A>,
    ) -> Option<Answer> {
        self.run(Some((from.into(), packet)), ctx);
        None
    }

    fn deadline(&self) -> Option<Time> {
        // The engine first asks before the boot, which may leave the machine with something to do.
        if !self.has_run {
            return Some(Time::ZERO);
        }
        self.shared.cluster.client_deadline(self.id)
    }

    /// Its code runs only in events, since any call may need a decision.
    fn poll(&mut self, _: Time) -> bool {
        true
    }

    fn wake<A: ClientOf<Node<C>>>(&mut self, ctx: &mut ClientContext<'_, A>) {
        self.run(None, ctx);
    }

    fn take_outcome(&mut self, now: Time) -> Option<Outcome> {
        self.shared.cluster.take_outcome(self.id, now)
    }

    fn awaits_stopped_process(&self) -> bool {
        self.shared.cluster.awaits_stopped_process()
    }

    fn is_cluster_restarting(&self) -> bool {
        // The other obstacles are tests, which hold up no process.
        let obstacle = self.shared.cluster.find_obstacle();
        obstacle.is_some_and(|obstacle| covers("restarts", obstacle.place))
    }

    fn find_lasting_error(&self) -> Option<String> {
        self.shared.cluster.find_lasting_error(self.id)
    }
}
