//! The workload of a service that names no model, that is, no specification to check its replies against.
//!
//! Its clients only call. Each call is recorded as a read that returns nothing, and no history is judged.

use serde_json::{Value, json};
use squall_engine::checker::history::{Clock, History, Op, Output, Value as Atom};
use squall_run::prelude::{ClientId, Duration, NodeId, Operation, Reply, Stream};
use squall_run::system::own_workload::{Figures, MeasuredRun, OperationRecord, OwnScript, OwnWorkload};
use squall_run::verdict::Failure;
use squall_scenario::parameters::Parameters;

pub(crate) struct Calls;

impl OwnWorkload for Calls {
    fn script(&self, _: ClientId, draw: &Parameters) -> Box<dyn OwnScript> {
        Box::new(Script {
            keys: draw.keys,
            is_last: false,
            is_served: false,
        })
    }

    fn follows_model(&self) -> bool {
        false
    }

    fn record(&self, records: &[&OperationRecord]) -> History {
        let mut history = History::new();
        history.set_clock(Clock::Nanoseconds);
        for record in records {
            let id = history.invoke(record.client(), record.call.0, Op::read(Atom::Null));
            if let Some((time, _)) = record.returned {
                history.complete(id, time.0, Output::Value(Atom::Null));
            }
        }
        history
    }

    fn judge(&self, _: &[&OperationRecord], _: &History) -> Option<Failure> {
        None
    }

    fn measure(&self, _: &MeasuredRun<'_>) -> Option<Figures> {
        None
    }
}

/// Chooses the calls of one client. After the faults, it calls until one call succeeds.
#[derive(Clone, Debug)]
struct Script {
    keys: u16,
    /// Whether the calls after the faults have begun, and whether one of them has succeeded.
    is_last: bool,
    is_served: bool,
}

impl OwnScript for Script {
    fn draw(&mut self, stream: &mut Stream) -> Operation {
        let key = stream.below(self.keys.max(1).into()) as u16;
        Operation::Read { key }
    }

    fn wait(&self) -> Duration {
        Duration::ZERO
    }

    fn draw_last(&mut self) -> Option<(Operation, Option<NodeId>)> {
        self.is_last = true;
        (!self.is_served).then_some((Operation::Read { key: 0 }, None))
    }

    fn count_left(&self) -> usize {
        usize::from(!self.is_served)
    }

    fn read_reply(&mut self, _: &Operation, reply: Reply) -> Result<Reply, String> {
        self.is_served = self.is_last && !matches!(reply, Reply::NotLeader { .. } | Reply::Refused | Reply::Expired);
        Ok(reply)
    }

    /// Without a model, nothing tells which calls write.
    fn is_write(&self, _: &Operation) -> bool {
        true
    }

    fn show_operation(&self, operation: &Operation) -> Value {
        match operation {
            Operation::Read { key } => json!({ "op": "call", "key": key }),
            _ => json!({ "op": "call" }),
        }
    }

    fn show_reply(&self, reply: &Reply) -> Value {
        json!(reply)
    }

    fn copy(&self) -> Box<dyn OwnScript> {
        Box::new(self.clone())
    }
}
