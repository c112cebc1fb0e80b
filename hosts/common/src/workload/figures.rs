//! What a run has cost: messages for each operation, latencies, and how long a set takes to spread an element.
//!
//! The definitions are those of Maelstrom's `:servers :msgs-per-op` and of Jepsen's `:stable-latencies`.

use super::{Service, Settings};
use checker::history::{Atom, History, Op, Operation, Output};
use checker::internal::sort;
use squall_base::text::{counted, span};
use squall_run::run::activity::{Activity, Counter};
use squall_run::situations::{Situation, Situations, Sometimes};
use squall_run::system::own_workload::{Figures, MeasuredRun};

/// The run counts how often the nodes report this situation and the next two, and the counts give the figures.
pub const PEER_MESSAGE: Sometimes = Sometimes {
    name: "peer-message",
    about: "a program sends a message to a node",
};

/// A message to one of Maelstrom's services.
pub const SERVICE_REQUEST: Sometimes = Sometimes {
    name: "service-request",
    about: "a program asks a key-value store or the source of timestamps",
};

/// A request that has arrived.
pub const CLIENT_REQUEST: Sometimes = Sometimes {
    name: "client-request",
    about: "a client's request reaches a program",
};

/// A time in nanoseconds, and when the operation that took it was called.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Sample {
    /// How long it took.
    pub time: u64,
    /// The time of the call.
    pub call: u64,
}

/// The times of many operations.
#[derive(Clone, Copy, Debug)]
pub struct Spread {
    /// The middle one.
    pub median: Sample,
    /// The longest one.
    pub max: Sample,
}

impl Spread {
    fn of(mut samples: Vec<Sample>) -> Option<Self> {
        samples.sort_unstable();
        Some(Self {
            max: *samples.last()?,
            median: samples[samples.len() / 2],
        })
    }
}

/// The messages and the latencies of a run.
#[derive(Debug)]
pub struct Costs {
    /// The requests that reached a node.
    delivered: u64,
    /// The messages of nodes and services.
    pub messages: u64,
    /// The number of operations that `messages` is divided by. It is never 0.
    pub operations: u64,
    /// The time until a result, if any operation had one.
    pub latency: Option<Spread>,
    /// For a set, how long it takes until all reads have a new element.
    pub stable: Option<Spread>,
}

impl Costs {
    /// Counts a run's messages and operations as Maelstrom would, and finds its latencies.
    pub fn measure(settings: &Settings, history: &History, situations: &Situations, activity: &Activity) -> Self {
        let delivered = count(situations, CLIENT_REQUEST);
        let mut operations = delivered;
        if settings.service == Service::Kafka && settings.rate.is_some() {
            // A scenario with a rate imitates Maelstrom, where a poll and the commit that follows it are one operation.
            // Our polls after the faults, one for each key, are left out too: Maelstrom needs only a few, for all keys.
            let last_polls = history
                .operations()
                .filter(|it| it.call >= settings.faults_end.0)
                .count() as u64;
            operations = operations.saturating_sub(Counter::Tried.get(activity, "commit_offsets") + last_polls);
        }
        let is_aborted = |it: &Operation| matches!(it.op, Op::Txn { .. }) && it.output == Some(Output::Done(false));
        let latencies = history.operations().filter(|it| !is_aborted(it)).filter_map(|it| {
            Some(Sample {
                time: it.returned? - it.call,
                call: it.call,
            })
        });
        Self {
            delivered,
            // A service answers each request.
            messages: count(situations, PEER_MESSAGE) + 2 * count(situations, SERVICE_REQUEST),
            operations: operations.max(1),
            latency: Spread::of(latencies.collect()),
            stable: settings
                .service
                .is_set()
                .then(|| list_stable_latencies(history))
                .and_then(Spread::of),
        }
    }

    /// Returns a phrase such as "2.5 messages per operation".
    pub fn describe_messages(&self) -> String {
        let tenths = 10 * self.messages / self.operations;
        format!("{}.{} messages per operation", tenths / 10, tenths % 10)
    }

    /// Returns a phrase for each figure.
    pub fn list_phrases(&self) -> Vec<String> {
        let mut phrases = vec![self.describe_messages()];
        for (label, spread) in [
            ("latency", self.latency),
            ("time until every read sees a value", self.stable),
        ] {
            if let Some(Spread { median, max }) = spread {
                phrases.push(format!(
                    "{label}: median {}, at most {}",
                    span(median.time.into()),
                    span(max.time.into())
                ));
            }
        }
        phrases
    }
}

fn count(situations: &Situations, counted: Sometimes) -> u64 {
    Situation::from_name(counted.name).map_or(0, |situation| situations.count(situation))
}

/// Returns a run's figures for its report, or `None` if no operation has completed.
pub(super) fn describe(settings: &Settings, run: &MeasuredRun<'_>) -> Option<Figures> {
    let costs = Costs::measure(settings, run.history, run.situations, run.activity);
    let latency = costs.latency?;
    // A compare-and-set that found another value is `Mismatched`. The node has served it all the same.
    let results = Counter::Succeeded
        .list(run.activity)
        .chain(Counter::Mismatched.list(run.activity));
    let succeeded: u64 = results.map(|(_, count)| count).sum();
    let nodes = run.nodes.into();
    let mut figures = Figures::default();
    figures.values.extend([
        ("nodes", nodes),
        ("operations", costs.delivered),
        ("succeeded", succeeded),
        ("server_messages", costs.messages),
        ("messages_per_1000_operations", 1000 * costs.messages / costs.operations),
        ("latency_median_ns", latency.median.time),
        ("latency_max_ns", latency.max.time),
    ]);
    if let Some(stable) = costs.stable {
        figures.values.extend([
            ("stable_median_ns", stable.median.time),
            ("stable_max_ns", stable.max.time),
        ]);
    }
    figures.phrases = vec![
        counted(nodes, "node"),
        format!("{succeeded} of {} delivered requests succeeded", costs.delivered),
    ];
    figures.phrases.extend(costs.list_phrases());
    Some(figures)
}

/// A read of a set that has returned.
struct Read {
    call: u64,
    returned: u64,
    /// In ascending order.
    elements: Vec<i64>,
}

impl Read {
    fn has(&self, element: i64) -> bool {
        self.elements.binary_search(&element).is_ok()
    }
}

fn to_number(atom: Atom) -> Option<i64> {
    match atom {
        Atom::Integer(number) => Some(number),
        _ => None,
    }
}

/// Returns the completed reads of a set, in the order of their calls.
fn list_reads(history: &History) -> Vec<Read> {
    let mut reads = Vec::new();
    for operation in history.operations() {
        if let (Some(Output::Value(Atom::List(list))), Some(returned)) = (operation.output, operation.returned) {
            let mut elements: Vec<i64> = history.list(list).iter().copied().filter_map(to_number).collect();
            sort::ascending(&mut elements);
            reads.push(Read {
                call: operation.call,
                returned,
                elements,
            });
        }
    }
    reads
}

/// Returns the stable latency of each element of a set: the time from when a client first knew that it was added, to
/// the call of the last read that still missed it.
fn list_stable_latencies(history: &History) -> Vec<Sample> {
    let reads = list_reads(history);
    let mut samples = Vec::new();
    for add in history.operations().filter(|it| matches!(it.op, Op::Add { .. })) {
        let Some(element) = add.op.arguments().next().and_then(to_number) else {
            continue;
        };
        // An element is known once its add returns, or once a read shows it, if that is sooner. Otherwise a node could
        // hide the latency by acknowledging late.
        let early = reads
            .iter()
            .filter(|read| read.returned >= add.call && add.returned.is_none_or(|end| read.returned < end));
        let first_shown = early.filter(|read| read.has(element)).map(|read| read.returned).min();
        let Some(known) = first_shown.or(add.returned) else {
            continue;
        };
        let missed = reads.iter().rfind(|read| !read.has(element));
        samples.push(Sample {
            time: missed.map_or(0, |read| read.call.saturating_sub(known)),
            call: add.call,
        });
    }
    samples
}
