//! Logs in the style of Kafka, as Maelstrom's `kafka` workload and Jepsen's Kafka test record them.
//!
//! Each key is a log whose offsets may have gaps. Every operation is an [`Op::Txn`] with a null key. Its value lists
//! accesses, and its output has one item for each:
//!
//! | access | item of the output |
//! |---|---|
//! | `["send", key, value]` | the offset, or null |
//! | `["poll"]` | `[[key, [[offset, value], …]], …]`, or null if it was not recorded |
//! | `["assign", [key, …]]` | null, or `"seek-to-beginning"` |
//! | `["subscribe", [key, …]]`, `["crash"]` | null |
//!
//! `accesses` parses them, `log` judges what all clients together saw, and `sessions` the order in which each client
//! saw it. Cycles of dependencies between transactions are not checked, so a history that could have one does not pass.
//!
//! This check is weaker than Jepsen's. Jepsen also fails `never-polled` messages, uses what failed operations polled,
//! and reads the log of rebalances.
//!
//! An acknowledged message that no poll returned is a `lost-write` if a poll reached or passed its offset, `unseen` if
//! a later poll of its key came back empty, and otherwise `never-polled`.
//!
//! [`Op::Txn`]: crate::history::Op::Txn

mod accesses;
mod log;
mod sessions;

use crate::findings::{Kind, Report, Tally, cite};
use crate::history::{Atom, History};
use crate::models::ModelMismatch;

use accesses::{Accesses, Action};

const INCONSISTENT_OFFSETS: Kind = Kind::forbidden("inconsistent-offsets", "offsets that hold more than one message");
const LOST_WRITE: Kind = Kind::forbidden("lost-write", "acknowledged messages that the polls passed over");
const ABORTED_READ: Kind = Kind::forbidden("aborted-read", "polled messages whose send failed");
const UNEXPECTED: Kind = Kind::forbidden("unexpected", "polled messages that nobody had sent");
const DUPLICATE: Kind = Kind::forbidden("duplicate", "messages at more offsets than they were sent");
const PRECOMMITTED_READ: Kind = Kind::forbidden("precommitted-read", "messages polled by their own transaction");
const INT_NONMONOTONIC_POLL: Kind = Kind::forbidden(
    "int-nonmonotonic-poll",
    "polled offsets that do not rise within an operation",
);
const INT_POLL_SKIP: Kind = Kind::forbidden("int-poll-skip", "jumps over known offsets within an operation's polls");
const INT_NONMONOTONIC_SEND: Kind = Kind::forbidden(
    "int-nonmonotonic-send",
    "sent offsets that do not rise within a transaction",
);
const NONMONOTONIC_POLL: Kind = Kind::forbidden(
    "nonmonotonic-poll",
    "polled offsets that do not rise from a client's poll to its next",
);
const POLL_SKIP: Kind = Kind::forbidden("poll-skip", "jumps over known offsets from a client's poll to its next");
const NONMONOTONIC_SEND: Kind = Kind::forbidden(
    "nonmonotonic-send",
    "sent offsets that do not rise from a client's send to its next",
);
const UNSEEN: Kind = Kind::forbidden(
    "unseen",
    "acknowledged messages that no poll returned, though a later poll of their key came back empty",
);
const NEVER_POLLED: Kind = Kind::allowed("never-polled", "acknowledged messages that the polls did not get to");
const INT_SEND_SKIP: Kind = Kind::allowed("int-send-skip", "sends of a transaction with other messages in between");
const KINDS: &[Kind] = &[
    INCONSISTENT_OFFSETS,
    LOST_WRITE,
    ABORTED_READ,
    UNEXPECTED,
    DUPLICATE,
    PRECOMMITTED_READ,
    INT_NONMONOTONIC_POLL,
    INT_POLL_SKIP,
    INT_NONMONOTONIC_SEND,
    NONMONOTONIC_POLL,
    POLL_SKIP,
    NONMONOTONIC_SEND,
    UNSEEN,
    NEVER_POLLED,
    INT_SEND_SKIP,
];
const TOTALS: &[&str] = &["keys", "sends", "acknowledged", "polls", "polled", "transactions"];

/// Returns whether some transaction of `history` has a send, a poll, an assign, a subscribe or a crash.
pub fn is_kafka(history: &History) -> bool {
    let failed = history.import().failed.iter().copied();
    let mut operations = history.operations().chain(failed);
    operations.any(|operation| accesses::has_any(history, &operation))
}

/// Returns whether a poll of `history` completed without a recorded result.
pub fn lacks_results(history: &History) -> bool {
    let mut answers = history
        .operations()
        .flat_map(|operation| accesses::list_answers(history, &operation));
    answers.any(|access| access == ("poll", Some(Atom::Null)))
}

/// Returns the report of a check that does not start because it would need more than `memory_max` bytes, if it would.
pub fn exceeds(history: &History, memory_max: u64) -> Option<Report> {
    // A message has an entry in four tables, which may be half empty.
    const MESSAGE_BYTES: usize = 480;
    let answers = history
        .operations()
        .flat_map(|operation| accesses::list_answers(history, &operation));
    let bytes = answers.map(|access| {
        2 * size_of::<accesses::Access<'_>>()
            + match access {
                ("send", _) => MESSAGE_BYTES,
                ("poll", Some(answer)) => size_of::<accesses::Record>() * accesses::count_records(history, answer),
                _ => 0,
            }
    });
    (bytes.sum::<usize>() as u64 > memory_max).then(|| Report::out_of_memory("kafka"))
}

/// Checks `history` as a set of logs, in time and memory nearly linear in its size.
///
/// # Errors
///
/// If an operation does not have the shape of Maelstrom's `send`, `poll` or their kin.
pub fn check(history: &History) -> Result<Report, ModelMismatch> {
    let accesses = Accesses::parse(history)?;
    let mut tally = Tally::new("kafka", KINDS, TOTALS);
    if let Some(poll) = accesses.unrecorded {
        tally.doubt("check a file that has it, such as Maelstrom's history.txt", || {
            format!("the result of {} was not recorded", cite(history, poll))
        });
    }
    let log = log::Log::build(history, &accesses, &mut tally);
    let empty_polls = sessions::judge(history, &accesses, &log, &mut tally);
    log.judge_sends(&accesses, &empty_polls, &mut tally);

    if tally.total("polled") == 0 {
        tally.doubt("record a test in which sends succeed and are then polled", || {
            "no poll returned a message".to_owned()
        });
    }
    if (accesses.all.iter()).any(|access| matches!(access.action, Action::Subscribe { .. })) {
        tally.allow(POLL_SKIP);
        tally.allow(NONMONOTONIC_POLL);
        tally.note(
            "Clients subscribe, so a rebalance may move them between two polls: poll-skip and nonmonotonic-poll are \
             allowed.",
        );
    }
    let mut ids = Vec::new();
    for access in &accesses.all {
        ids.extend(matches!(access.action, Action::Send { .. } | Action::Poll { .. }).then_some(access.id));
    }
    let operations = ids.chunk_by(|one, next| one == next);
    let transactions = operations.filter(|accesses| accesses.len() > 1).count();
    tally.add("transactions", transactions);
    if transactions > 0 {
        tally.doubt(
            "check their isolation with Jepsen, or record one access in each operation",
            || "cycles between transactions, such as G1c, are not checked".to_owned(),
        );
        tally.note(format!(
            "The isolation of transactions with several accesses, of which there are {transactions}, was not checked: \
             cycles such as G1c would go unnoticed."
        ));
    }
    Ok(tally.finish())
}
