//! What Squall's code in a node's process and the run tell each other, as JSON.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use simulator::{Endpoint, NodeId};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

static IS_GUEST: AtomicBool = AtomicBool::new(false);

/// Tells a new process whose it is.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Order {
    pub node: u16,
    pub is_wiped: bool,
    pub cores: u16,
    pub seed: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Message {
    /// Asks for the [`Order`].
    Begin,
    Returned(Result<(), String>),
    Panicked {
        message: String,
        place: String,
    },
    Refused {
        call: String,
        advice: String,
    },
    /// Declares a real file or folder that the node may read.
    Reads(String),
    /// Says, with a remedy, that something declared cannot be read.
    Unreadable(String),
    /// Makes a folder on the node's disk, with all above it, as if it had always been there.
    Adopts(String),
    /// A line for the explanation of a failure, with the nanoseconds for which it holds.
    Disturbed {
        kind: String,
        length: Option<u64>,
        words: String,
    },
    /// What one task waits for, if the process was asked.
    Waits(String),
    Command(Command),
    /// The rest are the reports of a `Host`.
    Status {
        word: String,
        epoch: u64,
        is_primary: Option<bool>,
    },
    Progress([u64; 5]),
    State(Value),
    Sometimes(String),
    Event(String, Value),
}

/// What the code of a `Sim` test does to its script.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    /// Cuts links, each from one endpoint to another.
    Cut(Vec<(Endpoint, Endpoint)>),
    Repair(Endpoint, Endpoint),
    Crash(NodeId),
    Restart(NodeId),
    /// A host or a client has returned this error, whose root cause begins with these words.
    Fail {
        who: Endpoint,
        error: String,
        cause: String,
    },
}

/// Returns whether the caller is in a node's own process.
pub(crate) fn is_guest() -> bool {
    IS_GUEST.load(Relaxed)
}

/// Makes the calling process a node's own, and returns whose.
pub(crate) fn become_guest() -> Order {
    IS_GUEST.store(true, Relaxed);
    let mut reply = [0; 256];
    let len = exchange(&Message::Begin, &mut reply);
    serde_json::from_slice(&reply[..len]).expect("the kernel answers with an order")
}

/// Sends a message from a node's own process.
pub(crate) fn tell(message: &Message) {
    exchange(message, &mut []);
}

fn exchange(message: &Message, reply: &mut [u8]) -> usize {
    cfg_select! {
        all(target_os = "linux", target_env = "gnu", target_arch = "x86_64") => {
            squall_linux::exchange(&serde_json::to_vec(message).expect("its keys are text"), reply)
        }
        _ => unreachable!("no process here is a node's own, to send {message:?} and get {reply:?}"),
    }
}
