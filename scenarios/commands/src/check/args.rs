//! The arguments of `squall check`.

use checker::history::{Clock, History, Keys, OwnedValue};
use checker::linearizability::Options;
use checker::transactions::Level;
use clap::{Args, ValueEnum};
use std::path::PathBuf;

const EXAMPLES: &str = "\
The format is detected from the content: JSON Lines or an array of the same objects, Jepsen's events as EDN, JSON or text, Jepsen's log, or\nPorcupine operations. A refusal shows the first operation that cannot be placed, the
smallest part of the history that is already impossible, the reason, and the moment. A history in which nothing succeeded
is inconclusive. In a Jepsen file, failed operations, reads of nil and nemesis events are skipped and counted.

In JSON Lines, each line is one operation, with times on one clock and `return` null where the outcome is unknown; other fields are ignored:
  {\"client\":1,\"op\":\"write\",\"key\":\"r\",\"value\":1,\"call\":4,\"return\":8}
  {\"client\":2,\"op\":\"read\",\"key\":\"r\",\"output\":1,\"call\":5,\"return\":9}
  {\"client\":2,\"op\":\"cas\",\"key\":\"r\",\"from\":1,\"to\":2,\"ok\":true,\"call\":10,\"return\":12}
  {\"client\":1,\"op\":\"txn\",\"key\":null,\"value\":[[\"r\",\"x\"],[\"w\",\"y\",3],[\"append\",\"z\",4]],\"output\":[null],\"call\":13,\"return\":15}

Examples:
  squall check history.jsonl
  squall check store/latest --html history.html
  squall check jepsen.edn --model cas-register --initial null --svg why.svg
  squall check bank.jsonl --model bank --initial '[[\"a\",100],[\"b\",100]]'
  squall check orders.jsonl --model orders --initial '\"placed\"'
  squall check independent.edn --model cas-register --keys in-value
  squall check history.jsonl --model kv --witness order.json
  squall check history.jsonl --model kv --verify order.json
  squall check followers.jsonl --model kv --consistency stale:5000000
  squall check append.edn --model transactions --consistency serializable
  zcat big.jsonl.gz | squall check - --model register --initial 0 --budget 100000000";

/// The `--model` value that makes the tool guess the model.
pub(super) const AUTO: &str = "auto";

/// Arguments of `squall check`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct CheckArgs {
    /// A history file, or a test directory (Jepsen's `store/…`, etcd's robustness tests); `-` reads standard input, and
    /// .zst files are decompressed
    pub(super) history: String,
    /// The model to check against (`squall list models`), or `auto` for the first one that fits all operations
    #[arg(long, default_value = AUTO)]
    pub(super) model: String,
    /// The initial value of each object, as JSON: null, 5, "five" (including the quotes), or a list
    #[arg(long, value_name = "JSON")]
    pub(super) initial: Option<OwnedValue>,
    /// Where to find the keys in a Jepsen file; JSON Lines files name them explicitly
    #[arg(long, value_enum, value_name = "WHERE", default_value_t = KeysIn::Auto)]
    pub(super) keys: KeysIn,
    /// Treat a read of nil in a Jepsen file as an absent key. By default it matches any value, as in Knossos
    #[arg(long)]
    pub(super) keep_nil_reads: bool,
    /// The history's time unit, used only for display; `auto` picks nanoseconds if the last time is then at least a
    /// millisecond
    #[arg(long, value_enum, value_name = "UNIT", default_value_t = HistoryTimeUnit::Auto)]
    pub(super) unit: HistoryTimeUnit,
    /// The consistency level: `linearizable`, `sequential` (per-client order, ignoring real time), or `stale:BOUND`
    /// (reads may be stale by up to BOUND, in the history's time unit). For transactions: `read-committed`,
    /// `read-atomic`, `causal`, `snapshot-isolation`, `serializable`, `strict-serializable` and, with per-client order,
    /// `strong-session-snapshot-isolation` or `strong-session-serializable`
    #[arg(long, value_name = "LEVEL", default_value = "linearizable", value_parser = consistency)]
    pub(super) consistency: Consistency,
    /// Give up with an unknown verdict after this many search steps (default: 10000000, or 50 per operation if that is
    /// more)
    #[arg(long, value_name = "STEPS")]
    budget: Option<u64>,
    /// Give up with an unknown verdict after this many seconds
    #[arg(long, value_name = "SECONDS")]
    pub(super) time: Option<u64>,
    /// Write the order that was found to this file
    #[arg(long, value_name = "FILE")]
    pub(super) witness: Option<PathBuf>,
    /// Verify the order in this file instead of searching
    #[arg(long, value_name = "FILE", conflicts_with_all = ["witness", "svg", "html", "budget", "time", "consistency"])]
    pub(super) verify: Option<PathBuf>,
    /// Draw the refusal, or the cycles that the isolation level forbids, into this file
    #[arg(long, value_name = "FILE")]
    pub(super) svg: Option<PathBuf>,
    /// Write the whole history as an HTML page with one lane per client, showing when each operation took effect
    #[arg(long, value_name = "FILE")]
    pub(super) html: Option<PathBuf>,
}

impl CheckArgs {
    /// Returns the maximum number of search steps for `history`.
    pub(super) fn budget(&self, history: &History) -> u64 {
        self.budget.unwrap_or_else(|| Options::steps_for(history))
    }
}

/// The location of the keys in a Jepsen file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum KeysIn {
    /// In the values if reads are invoked as `[key nil]`, as `jepsen.independent` does
    Auto,
    /// Each `:value` is `[key value]`
    InValue,
    /// Each `:value` is the value of one object
    None,
}

impl From<KeysIn> for Keys {
    fn from(keys: KeysIn) -> Self {
        match keys {
            KeysIn::Auto => Keys::Auto,
            KeysIn::InValue => Keys::InValue,
            KeysIn::None => Keys::None,
        }
    }
}

/// The time unit of a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum HistoryTimeUnit {
    Auto,
    Ns,
    Us,
    Ms,
    /// No unit: times are shown as they are
    None,
}

impl HistoryTimeUnit {
    pub(super) fn clock(self, history: &History) -> Clock {
        match self {
            HistoryTimeUnit::Auto => Clock::guess(history.earliest(), history.latest()),
            HistoryTimeUnit::Ns => Clock::Nanoseconds,
            HistoryTimeUnit::Us => Clock::Microseconds,
            HistoryTimeUnit::Ms => Clock::Milliseconds,
            HistoryTimeUnit::None => Clock::Counter,
        }
    }
}

/// The consistency level that a history is checked against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Consistency {
    Linearizable,
    Sequential,
    /// Reads may be stale by up to this bound, in the history's time unit.
    Stale(u64),
    /// An isolation level for transactions.
    Isolation(Level),
}

fn consistency(text: &str) -> Result<Consistency, String> {
    match (text, text.strip_prefix("stale:").map(str::parse)) {
        ("linearizable", _) => Ok(Consistency::Linearizable),
        ("sequential", _) => Ok(Consistency::Sequential),
        (_, Some(Ok(bound))) => Ok(Consistency::Stale(bound)),
        (_, Some(Err(error))) => Err(format!(
            "the bound of stale:BOUND is an unsigned integer in the unit of the history's times: {error}"
        )),
        (level, None) => level.parse().map(Consistency::Isolation).map_err(|_| {
            let levels = Level::ALL.map(Level::name).join(", ");
            format!("expected linearizable, sequential, stale:BOUND, or for transactions {levels}")
        }),
    }
}
