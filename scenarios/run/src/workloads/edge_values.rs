//! `workload.edge_values`: replaces some of a script's unique values by ones that are zero, empty or repeated.
//!
//! Unique values make a history quick to check, but hide a system that takes 0 for "nothing", or an equal request for a
//! retry.

use crate::operation::objects::{
    Call, CounterCall, ListCall, LogCall, PriorityQueueCall, QueueCall, SetCall, StackCall,
};
use crate::operation::{Operation, Value};
use simulator::{ClientId, Ratio, Stream};
use squall_scenario::scenario::Scenario;

/// The edge values of one client. By default there are none.
#[derive(Clone, Debug, Default)]
pub(crate) struct EdgeValues {
    /// How many in a million operations get an edge value.
    probability_ppm: u32,
    may_be_empty: bool,
    has_added_zero: bool,
}

impl EdgeValues {
    pub(crate) fn new(scenario: &Scenario) -> Self {
        Self {
            probability_ppm: scenario.workload.edge_values_ppm,
            // The model takes an absent key for an empty one. A correct store may tell them apart, which would show in
            // a compare-and-set from the empty value.
            may_be_empty: scenario.workload.mix.cas == 0,
            has_added_zero: false,
        }
    }

    /// Changes the value of an operation that `client` has just drawn, or leaves it.
    pub(super) fn apply(&mut self, operation: &mut Operation, client: ClientId, stream: &mut Stream) {
        // Without edge values nothing is drawn, so that the seed's other operations stay the same.
        if self.probability_ppm == 0 || !stream.chance(Ratio::from_ppm(self.probability_ppm)) {
            return;
        }
        match operation {
            Operation::Write { value, .. } | Operation::Cas { to: value, .. } | Operation::Append { value, .. } => {
                let is_empty = self.may_be_empty && stream.below(2) == 0;
                *value = Value::from(if is_empty { "" } else { "0" });
            }
            Operation::Call { call, .. } => self.apply_to_call(call, client),
            _ => {}
        }
    }

    /// Makes the argument of a call zero, where its model allows that.
    fn apply_to_call(&mut self, call: &mut Call, client: ClientId) {
        match call {
            Call::Counter(CounterCall::Add(amount)) => *amount = 0,
            // The checker can decide a long history of a collection only if its elements differ. So a run adds zero at
            // most once, which is left to the first client.
            Call::Set(SetCall::Add(element))
            | Call::Queue(QueueCall::Enqueue(element))
            | Call::Stack(StackCall::Push(element))
            | Call::PriorityQueue(PriorityQueueCall::Insert(element))
            | Call::List(ListCall::Append(element))
            | Call::Log(LogCall::Append(element))
                if client == ClientId(0) && !self.has_added_zero =>
            {
                *element = 0;
                self.has_added_zero = true;
            }
            _ => {}
        }
    }
}
