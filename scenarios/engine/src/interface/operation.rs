//! The operations and replies of the built-in workloads. A system translates an operation into its own request, and
//! its own response into a reply.

pub use squall_run::operation::{Command, Key, Operation, OwnCommand, Reply, Store, Value};

/// The calls of replicated objects other than strings, such as counters, queues and locks.
pub mod objects {
    pub use squall_run::operation::objects::{
        BankCall, Call, CallResult, CounterCall, Datum, ListCall, LockCall, LogCall, OrderCall, OrderState,
        PriorityQueueCall, QueueCall, RegistersCall, RegistersStep, SetCall, StackCall,
    };
}
