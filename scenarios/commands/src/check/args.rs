//! The arguments of `squall check`.
//!
//! An option that matches no record is ignored. But `check` exits with 3 if `--field records=NAME` matches nothing, or
//! if a name seems misspelt and the history fails only with the right one. An unmatched `--field` still applies with
//! `--no-guess`, with `ok=NAME` and `--invoke-if`, and in a pipe longer than half of `--memory`.

use checker::history::{EventOrder, History, Keys, OwnedValue, ReadOptions, TimeUnit};
use checker::internal::recorded::test_directory::FoundHistory;
use checker::linearizability::Options;
use checker::transactions::Level;
use checker_readings::mapping::{self, Condition, Meaning, Rule};
use checker_readings::names::Unused;
use checker_readings::readings::Context;
use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, FromArgMatches, ValueEnum};
use squall_base::quantity::{self, parse_duration, parse_duration_or_seconds, parse_size};
use std::path::PathBuf;
use std::time::Duration;

const EXAMPLES: &str = "\
The format is detected from the content: operations or Jepsen's events as JSON, EDN, CSV or TSV, Jepsen's log, \
Porcupine's operations, or Plume's text. What was guessed or not read is printed after the verdict. If an ambiguity in \
the file would change the verdict, `check` stops with an error that names the place, both meanings and the options \
that decide. After a guess or a refusal it prints a whole command with --no-guess, to paste or to correct.

A CONDITION is NAME=VALUE, NAME!=VALUE, NAME (the field is there, and not null, false, 0 or empty) or !NAME, or \
several joined by `&`. NAME is the file's own, such as reply.error, and `*` in VALUE stands for any text. If a record \
meets several, the first of skip, invoke, unknown, failed, absent and refused counts.

A failure shows the first operation that cannot be placed, the smallest part of the history that is already \
impossible, the reason, and the moment. A history in which nothing succeeded, or no read is left, is inconclusive.

In JSON Lines, each line is one operation, with times on one clock and `return` null where the outcome is unknown:
  {\"client\":1,\"op\":\"write\",\"key\":\"r\",\"value\":1,\"call\":4,\"return\":8}
  {\"client\":2,\"op\":\"read\",\"key\":\"r\",\"output\":1,\"call\":5,\"return\":9}
  {\"client\":2,\"op\":\"cas\",\"key\":\"r\",\"from\":1,\"to\":2,\"ok\":true,\"call\":10,\"return\":12}
  {\"client\":1,\"op\":\"txn\",\"key\":null,\"value\":[[\"r\",\"x\"],[\"w\",\"y\",3]],\"output\":[null],\"call\":13,\"return\":15}

Examples:
  squall check history.jsonl
  squall check store/latest --html history.html
  squall check jepsen.edn --model cas-register --initial null --svg why.svg
  squall check bank.jsonl --model bank --initial '[[\"a\",100],[\"b\",100]]'
  squall check orders.jsonl --model orders --initial '\"placed\"'
  squall check independent.edn --model cas-register --keys in-value
  squall check history.jsonl --model kv --witness order.json
  squall check history.jsonl --model kv --verify order.json
  squall check followers.jsonl --model kv --consistency stale:5ms --unit ns
  squall check broadcast.edn --consistency eventual
  squall check export.csv --field call=start --field return=end --op write=update
  squall check client-*.jsonl --initial unknown
  squall check ops.jsonl --no-guess --model kv --field key=input.key --unknown-if error
  squall check append.edn --model transactions --consistency serializable
  zcat big.jsonl.gz | squall check - --model register --initial 0 --budget 100000000";

/// The `--model` value that makes the tool guess the model.
pub(super) const AUTO: &str = "auto";

/// Arguments of `squall check`.
#[derive(Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct CheckArgs {
    // It comes first, since each later field takes its value out of the matches.
    #[command(flatten)]
    pub(super) given: Given,
    /// The files of one history, or a test directory (Jepsen's `store/…`, etcd's robustness tests); `-` reads standard
    /// input. gzip and zstd are decompressed
    #[arg(required = true, value_name = "HISTORY")]
    pub(super) paths: Vec<String>,
    /// Guess nothing: read only what the options name, and need `--model`. Stop if another field changes the verdict,
    /// unless that field may name a replica, as `zone` does
    #[arg(long)]
    pub(super) no_guess: bool,
    /// The model to check against (`squall list models`), `kafka`, `effects`, or `auto` for the first one that fits all
    /// operations
    #[arg(long, default_value = AUTO)]
    pub(super) model: String,
    /// The initial value of each object, as JSON: null, 5, "five" (including the quotes), or a list. Or `empty`, or
    /// `unknown` to let each key start with any value
    #[arg(long, value_name = "JSON", value_parser = initial, allow_negative_numbers = true)]
    pub(super) initial: Option<Initial>,
    /// Where to find the keys in a Jepsen file; JSON Lines files name them explicitly
    #[arg(long, value_enum, value_name = "WHERE", default_value_t = KeysIn::Auto)]
    pub(super) keys: KeysIn,
    /// In Jepsen's events, a read of nil found no value
    #[arg(long)]
    pub(super) keep_nil_reads: bool,
    /// In Jepsen's events, a read of nil matches any value, as in Knossos
    #[arg(long, conflicts_with = "keep_nil_reads")]
    pub(super) drop_nil_reads: bool,
    /// What gives the real-time order of events
    #[arg(long, value_enum, value_name = "BY", default_value_t = OrderBy::Auto)]
    pub(super) order: OrderBy,
    /// Read the file's field NAME as FIELD, as in `value=val`, `key=input.key`, `key=table+row` or, for one kind of
    /// operation, `read.output=val`; may be repeated
    #[arg(long, value_name = "FIELD=NAME", value_parser = field)]
    pub(super) field: Vec<(String, String)>,
    /// A field that says nothing about an operation; may be repeated
    #[arg(long, value_name = "NAME")]
    pub(super) ignore_field: Vec<String>,
    /// Choose a meaning where the file has several, as in `table=key` (`squall list assumptions`); may be repeated
    #[arg(long, value_name = "SUBJECT=MEANING", value_parser = renaming)]
    pub(super) assume: Vec<(String, String)>,
    /// Read the file's operation NAME as OPERATION, as in `read=lookup`; may be repeated
    #[arg(long, value_name = "OPERATION=NAME", value_parser = renaming)]
    pub(super) op: Vec<(String, String)>,
    /// An operation that changes nothing, or a note such as an `:info` without an invocation, to be left out; may be
    /// repeated
    #[arg(long, value_name = "NAME")]
    pub(super) ignore_op: Vec<String>,
    /// Leave out the records that meet this condition, as in `phase=setup`; may be repeated
    #[arg(long, value_name = "CONDITION", value_parser = Condition::parse)]
    pub(super) skip_if: Vec<Condition>,
    /// These records begin an operation, and all others end one, as in `kind=call`; may be repeated
    #[arg(long, value_name = "CONDITION", value_parser = Condition::parse)]
    pub(super) invoke_if: Vec<Condition>,
    /// These operations may or may not have taken effect, as in `status=timeout`; may be repeated
    #[arg(long, value_name = "CONDITION", value_parser = Condition::parse)]
    pub(super) unknown_if: Vec<Condition>,
    /// These operations had no effect, as in `error=*refused*`; may be repeated
    #[arg(long, value_name = "CONDITION", value_parser = Condition::parse)]
    pub(super) failed_if: Vec<Condition>,
    /// These reads found no value, as in `status=404`; may be repeated
    #[arg(long, value_name = "CONDITION", value_parser = Condition::parse)]
    pub(super) absent_if: Vec<Condition>,
    /// These compare-and-sets, locks and the like answered no, as in `rows=0`; may be repeated
    #[arg(long, value_name = "CONDITION", value_parser = Condition::parse)]
    pub(super) refused_if: Vec<Condition>,
    /// Whether the detection has found that a read of null found no value.
    #[arg(skip)]
    pub(super) has_null_reads: bool,
    /// What has become of the options that had nothing to act on when the history was read.
    #[arg(skip)]
    pub(super) unused: Unused,
    /// The names in the options that the file also has in another spelling.
    #[arg(skip)]
    pub(super) exact_names: Vec<String>,
    /// The test to read, if the path is a directory.
    #[arg(skip)]
    pub(super) test: Option<FoundHistory>,

    /// The unit of the file's times. It decides how they are shown, and what a bound such as `stale:5ms` means
    #[arg(long, value_enum, value_name = "UNIT", default_value_t = HistoryTimeUnit::Auto)]
    pub(super) unit: HistoryTimeUnit,
    /// The consistency level: `linearizable`, `sequential` (per-client order, ignoring real time), `stale:BOUND` (reads
    /// may be stale by a duration, or by a number in the file's unit of time), or `eventual` for sets and counters. For
    /// transactions: `read-uncommitted`, `read-committed`, `monotonic-read-committed`, `read-atomic`, `causal`,
    /// `repeatable-read`, `snapshot-isolation`, `serializable` or `strict-serializable`; `strong-session-` before read
    /// committed, read atomic, snapshot isolation or serializable adds per-client order. For a test directory of
    /// Maelstrom, the default is the level of its workload
    #[arg(long, value_name = "LEVEL", default_value = "linearizable", value_parser = consistency)]
    pub(super) consistency: Consistency,
    /// Fail if a read of a set holds an element more often than it was added
    #[arg(long, conflicts_with = "verify")]
    pub(super) no_duplicates: bool,
    /// Give up with an unknown verdict after this many search steps (default: 10000000, or 50 per operation if that is
    /// more)
    #[arg(long, value_name = "STEPS")]
    pub(super) budget: Option<u64>,
    /// Give up with an unknown verdict after this time; a bare number counts seconds
    #[arg(long, value_name = "SECONDS", value_parser = parse_duration_or_seconds)]
    pub(super) time: Option<Duration>,
    /// The memory for the whole check. A history that needs more than half of it is refused, and a search that needs
    /// more than the rest ends as unknown
    #[arg(long, value_name = "SIZE", default_value = "1GiB", value_parser = parse_size)]
    pub(super) memory: u64,
    /// Write the order that was found to this file
    #[arg(long, value_name = "FILE")]
    pub(super) witness: Option<PathBuf>,
    /// Verify the order in this file instead of searching
    #[arg(long, value_name = "FILE", conflicts_with_all = ["witness", "svg", "html", "budget", "time", "consistency"])]
    pub(super) verify: Option<PathBuf>,
    /// Draw why the history fails into this file: the conflicting operations, or the forbidden cycles
    #[arg(long, value_name = "FILE")]
    pub(super) svg: Option<PathBuf>,
    /// Write the whole history as an HTML page with one lane per client, showing when each operation took effect
    #[arg(long, value_name = "FILE")]
    pub(super) html: Option<PathBuf>,
}

impl CheckArgs {
    /// Returns what messages call the history.
    pub(super) fn name(&self) -> String {
        match self.paths.len() {
            1 => self.paths[0].clone(),
            count => format!("{} and {} more", self.paths[0], count - 1),
        }
    }

    pub(super) fn initial_value(&self) -> Option<&OwnedValue> {
        match &self.initial {
            Some(Initial::Value { value, .. }) => Some(value),
            _ => None,
        }
    }

    pub(super) fn rules(&self) -> Vec<Rule> {
        let conditions = [
            &self.skip_if,
            &self.invoke_if,
            &self.unknown_if,
            &self.failed_if,
            &self.absent_if,
            &self.refused_if,
        ];
        let mut rules = Vec::new();
        for (meaning, conditions) in Meaning::ALL.into_iter().zip(conditions) {
            rules.extend(conditions.iter().map(|condition| Rule::new(meaning, condition.clone())));
        }
        rules
    }

    /// Returns the maximum number of search steps for `history`.
    pub(super) fn budget(&self, history: &History) -> u64 {
        self.budget.unwrap_or_else(|| Options::steps_for(history))
    }

    /// Returns what the user has said about the meaning of the file.
    pub(super) fn context(&self) -> Context {
        let mut context = Context::default();
        context.assumed = mapping::list_readings(&self.assume);
        context.is_complete = self.no_guess;
        context.model = (self.model != AUTO).then(|| self.model.clone());
        context.initial = self.initial_value().cloned();
        context.has_stated_start = self.initial.is_some();
        context.ignores_real_time = !self.read_options().needs_real_time;
        context.is_stale = matches!(self.consistency, Consistency::Stale(_));
        context.is_eventual = self.consistency == Consistency::Eventual;
        context.has_stated_nil_reads = self.drop_nil_reads || self.keep_nil_reads;
        context
    }

    /// Returns what the importer must know.
    pub(super) fn read_options(&self) -> ReadOptions {
        let mut options = ReadOptions::default();
        options.keys = self.keys.into();
        options.order = match self.order {
            OrderBy::Auto => EventOrder::Auto,
            OrderBy::File => EventOrder::File,
            OrderBy::Time => EventOrder::Time,
        };
        options.unit = self.unit.into();
        options.fields.clone_from(&self.field);
        options.ignored_fields.clone_from(&self.ignore_field);
        options.operations.clone_from(&self.op);
        options.ignored_operations.clone_from(&self.ignore_op);
        options.bytes_max = self.memory / 2;
        options.rules = self.rules();
        options.assumed.clone_from(&self.assume);
        options.is_complete = self.no_guess;
        options.exact_names.clone_from(&self.exact_names);
        options.has_porcupine_codes = self.unused.has_porcupine_codes;
        // Otherwise `--keep-nil-reads` puts them last, where stored witnesses expect them.
        options.keeps_nil_reads =
            self.has_null_reads || self.no_guess && self.keep_nil_reads && self.model != "versioned-register";
        options.drops_nil_reads = self.drop_nil_reads;
        options.model = (self.model != AUTO).then(|| self.model.clone());
        options.has_initial_state = self.initial_value().is_some();
        match self.consistency {
            Consistency::Linearizable => {}
            Consistency::Sequential => (options.needs_real_time, options.needs_sessions) = (false, true),
            Consistency::Stale(_) => options.needs_durations = true,
            // A set that reads as nil is empty.
            Consistency::Eventual => options.keeps_nil_reads = true,
            Consistency::Isolation(level) => {
                (options.needs_real_time, options.needs_sessions) =
                    (level.uses_real_time(), level.uses_session_order());
            }
        }
        options
    }
}

/// Which options the user gave, where their defaults do not tell.
#[derive(Clone, Debug)]
pub(super) struct Given {
    pub(super) consistency: bool,
}

impl FromArgMatches for Given {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Given {
            consistency: matches.value_source("consistency") == Some(ValueSource::CommandLine),
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Given::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for Given {
    fn augment_args(command: Command) -> Command {
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        command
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

/// What gives the real-time order of a file of events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum OrderBy {
    /// The file's order, `index` and `time` are compared
    Auto,
    /// The file's order
    File,
    /// The field `time`
    Time,
}

/// The time unit of a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum HistoryTimeUnit {
    Auto,
    Ns,
    #[value(alias = "µs")]
    Us,
    Ms,
    S,
    /// No unit: times are shown as they are
    None,
}

impl From<HistoryTimeUnit> for Option<TimeUnit> {
    fn from(unit: HistoryTimeUnit) -> Self {
        match unit {
            HistoryTimeUnit::Auto => None,
            HistoryTimeUnit::Ns => Some(TimeUnit::Nanoseconds),
            HistoryTimeUnit::Us => Some(TimeUnit::Microseconds),
            HistoryTimeUnit::Ms => Some(TimeUnit::Milliseconds),
            HistoryTimeUnit::S => Some(TimeUnit::Seconds),
            HistoryTimeUnit::None => Some(TimeUnit::None),
        }
    }
}

/// How the objects start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Initial {
    Value { text: String, value: OwnedValue },
    Empty,
    Unknown,
}

pub(super) fn initial(text: &str) -> Result<Initial, String> {
    Ok(match text {
        "empty" => Initial::Empty,
        "unknown" => Initial::Unknown,
        _ => Initial::Value {
            text: text.to_owned(),
            value: text
                .parse()
                .map_err(|error| format!("{error}; or write empty or unknown"))?,
        },
    })
}

/// The consistency level that a history is checked against.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Consistency {
    Linearizable,
    Sequential,
    /// Reads may be stale.
    Stale(Bound),
    Eventual,
    /// An isolation level for transactions.
    Isolation(Level),
}

/// By how much reads may be stale.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Bound {
    /// As it was written.
    pub(super) text: String,
    /// Nanoseconds if it has a unit, and otherwise billionths of the file's unit.
    pub(super) billionths: u128,
    pub(super) has_unit: bool,
}

pub(super) fn consistency(text: &str) -> Result<Consistency, String> {
    match (text, text.strip_prefix("stale:")) {
        ("linearizable", _) => Ok(Consistency::Linearizable),
        ("sequential", _) => Ok(Consistency::Sequential),
        ("eventual", _) => Ok(Consistency::Eventual),
        (_, Some(text)) => bound(text).map(Consistency::Stale),
        (level, None) => level.parse().map(Consistency::Isolation).map_err(|_| {
            let levels: Vec<&str> = Level::ALL.iter().map(|level| level.name()).collect();
            let levels = levels.join(", ");
            format!("expected linearizable, sequential, stale:BOUND, eventual, or for transactions {levels}")
        }),
    }
}

fn bound(text: &str) -> Result<Bound, String> {
    let bare = quantity::parse(text, |unit| unit.is_empty().then_some(1_000_000_000));
    let bare = bare.ok().and_then(|billionths| u128::try_from(billionths).ok());
    let duration = || {
        let what =
            |error| format!("the bound of stale:BOUND is a number in the file's unit of time, or a duration: {error}");
        parse_duration(text).map(|duration| duration.as_nanos()).map_err(what)
    };
    Ok(Bound {
        text: text.to_owned(),
        billionths: bare.map_or_else(duration, Ok)?,
        has_unit: bare.is_none(),
    })
}

pub(super) fn renaming(text: &str) -> Result<(String, String), String> {
    let names = text
        .split_once('=')
        .filter(|(ours, theirs)| !ours.is_empty() && !theirs.is_empty());
    let (ours, theirs) = names.ok_or("write our name, `=`, and the name in the file")?;
    Ok((ours.trim().trim_start_matches(':').to_owned(), theirs.to_owned()))
}

pub(super) fn field(text: &str) -> Result<(String, String), String> {
    let (ours, theirs) = renaming(text)?;
    if !mapping::is_field(&ours) {
        return Err(format!(
            "before `=` comes one of {}, {} or OPERATION.FIELD, and after it the name in the file",
            ReadOptions::FIELDS.join(", "),
            mapping::MORE_FIELDS.join(", ")
        ));
    }
    Ok((ours, theirs))
}
