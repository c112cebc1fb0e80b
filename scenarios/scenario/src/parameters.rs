//! The parameters that a seed draws from a scenario's choices, once, at the start of a run.

use crate::budget::Damageable;
use crate::spec::limits::small;
use crate::spec::range::Choice;
use crate::spec::scenario::Scenario;
use serde::Serialize;
use simulator::Stream;
use std::borrow::Cow;

/// The values that a seed drew from the scenario's choices.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Parameters {
    /// The initial cluster size.
    pub nodes: u16,
    /// The number of clients.
    pub clients: u16,
    /// The number of keys that the clients contend for.
    pub keys: u16,
    /// The maximum number of operations per client.
    pub operations: u32,
    /// The size of a written value, in bytes.
    pub value_bytes: u64,
    /// Whether clients stay with their node.
    pub sticky: bool,
    /// The number of spare nodes that can join, in addition to `nodes`.
    pub spares: u16,
    /// The nodes whose durable data may be destroyed; drawn from the stream `budget`.
    pub damageable: Damageable,
}

impl Parameters {
    /// Draws from the `setup` stream in field order. A single-valued choice also consumes a draw, so turning it into a
    /// list does not shift the other values.
    #[inline]
    pub fn new(scenario: &Scenario, seed: u64) -> Self {
        let mut stream = Stream::new(seed, "setup", 0);
        let cluster = &scenario.cluster;
        let workload = &scenario.workload;
        let mut draw = Self {
            nodes: small(pick(&mut stream, &cluster.nodes)),
            clients: small(pick(&mut stream, &workload.clients)),
            keys: small(pick(&mut stream, &workload.keys)),
            operations: pick(&mut stream, &workload.operations),
            value_bytes: pick(&mut stream, &workload.value_bytes),
            sticky: pick(&mut stream, &workload.sticky),
            spares: {
                // Skip the draws that select from lists of settings; see `scenario::log`.
                (0..4).for_each(|_| _ = stream.next_u64());
                small(pick(&mut stream, &cluster.spares))
            },
            damageable: Damageable::default(),
        };
        draw.damageable = Damageable::draw(scenario, draw.nodes, draw.all_nodes(), seed);
        draw
    }

    /// Pins these values in `scenario`, so that every seed draws them.
    pub fn fix(&self, scenario: &mut Scenario) {
        let cluster = &mut scenario.cluster;
        let workload = &mut scenario.workload;
        cluster.nodes = Choice::one(self.nodes.into());
        cluster.spares = Choice::one(self.spares.into());
        workload.clients = Choice::one(self.clients.into());
        workload.keys = Choice::one(self.keys.into());
        workload.operations = Choice::one(self.operations);
        workload.value_bytes = Choice::one(self.value_bytes);
        workload.sticky = Choice::one(self.sticky);
    }

    /// Like [`fix`](Self::fix), but returns a copy, or the scenario itself if it has these values already.
    #[doc(hidden)]
    pub fn to_fixed<'a>(&self, scenario: &'a Scenario) -> Cow<'a, Scenario> {
        let Scenario { cluster, workload, .. } = scenario;
        let Self {
            nodes,
            spares,
            clients,
            keys,
            operations,
            value_bytes,
            sticky,
            damageable: _,
        } = *self;
        let is_fixed = cluster.nodes.options() == [u32::from(nodes)]
            && cluster.spares.options() == [u32::from(spares)]
            && workload.clients.options() == [u32::from(clients)]
            && workload.keys.options() == [u32::from(keys)]
            && workload.operations.options() == [operations]
            && workload.value_bytes.options() == [value_bytes]
            && workload.sticky.options() == [sticky];
        let mut fixed = Cow::Borrowed(scenario);
        if !is_fixed {
            self.fix(fixed.to_mut());
        }
        fixed
    }

    /// Returns the total number of nodes, including spares.
    pub fn all_nodes(&self) -> u16 {
        self.nodes + self.spares
    }
}

fn pick<T: Copy + Ord>(stream: &mut Stream, choice: &Choice<T>) -> T {
    choice.pick(stream.below(choice.options().len() as u64) as usize)
}
