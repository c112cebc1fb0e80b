//! What runs have exercised beside their faults, for the account of a sweep or a test.

use serde::{Deserialize, Serialize};

/// What reports say of a check that [`Counter::KnownOutage`] counts.
pub const KNOWN_OUTAGE: &str = "failed while a known failure kept a server down";

/// What runs have exercised beside the classes of faults: a count for each [`Counter`] and subject.
// A sorted list, since a map costs more to compile.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Activity(Vec<(Counter, String, u64)>);

impl Activity {
    /// Adds the counts of other runs.
    pub fn merge(&mut self, other: &Self) {
        for (counter, subject, more) in other.iter() {
            counter.add(self, subject, more);
        }
    }

    /// Returns each counter and subject with its count.
    pub fn iter(&self) -> impl Iterator<Item = (Counter, &str, u64)> {
        self.0
            .iter()
            .map(|(counter, subject, count)| (*counter, subject.as_str(), *count))
    }

    /// Returns the index of a count, or else the index at which it belongs.
    fn locate(&self, counter: Counter, subject: &str) -> Result<usize, usize> {
        self.0
            .binary_search_by(|known| (known.0, known.1.as_str()).cmp(&(counter, subject)))
    }
}

/// A family of counts, with one for each subject. Journals store the names of the variants, in kebab case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Counter {
    /// The runs whose workload had a kind of operation, whether or not they drew it.
    Planned,
    /// The operations of a kind that clients began.
    Tried,
    /// Those of them that got a result, except the ones that count as `Mismatched`.
    Succeeded,
    /// Those of `Tried` that are starts of a test program, under the same kind.
    TestStarted,
    /// The compare-and-sets that changed nothing. They are answered, but say nothing of the swap.
    Mismatched,
    /// The runs that ended while a node was in the middle of its script: test code that holds the run's only checks.
    MidScript,
    /// The runs with a number of nodes.
    Size,
    /// The runs that failed, by their number of nodes and their signature, as in `3/linearizable/kv`.
    Failed,
    /// The runs that had to meet a demand of `[expect]`, such as `progress`.
    Demanded,
    /// Those of them that have put it to the test.
    Tested,
    /// The runs in which `time.heal_majority` has healed a node.
    Healed,
    /// The runs in which the code under test has declared an assertion that is meant to be reached.
    Declared,
    /// Those of them that have reached it.
    Reached,
    /// The faults of a kind that a host injects itself, such as [`PARTIAL_IO_FAULT`].
    Injected,
    /// The runs that have met a failure of `expect.known`, by its signature.
    Known,
    /// How often a host has started a process again that had ended by itself.
    Restarted,
    /// How often a host has seen something bad and let the run go on, by a phrase such as `db exited after …`.
    Excused,
    /// The runs in which something was meant to happen that a pass rests on, by a [`Basis`] and a name.
    Awaited,
    /// Those of them in which it has.
    Happened,
    /// Those of `Excused` for which a known failure is the excuse, by the name of the check.
    KnownOutage,
    /// How often real programs have made a call during the faults. [`CallRow`](crate::call_table::CallRow) reads this
    /// counter and the next two.
    CallMade,
    /// How often a call has got a kind of answer.
    CallAnswered,
    /// How often a call has been given an effect. The count is 0 for a pair that was only met.
    CallStruck,
    /// How often a fault has hit a service of a system file, by both names, as in `api sigterm`.
    ServiceHit,
    /// The requests that a process has read, and left unanswered at its stop signal, by its name.
    Dropped,
}

/// Something that a pass of real servers rests on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Basis {
    /// A client or a test, such as `the test load`, has reached a server.
    Contact,
    /// The same for a test that runs during the faults, and so is there for nothing else.
    Load,
    /// Such a test was still running when the first fault struck. Runs without a fault do not count.
    Overlap,
    /// Such a test has also heard from a server, or tried to, after the first fault.
    Strain,
    /// A test has had a result of its own, and has not only failed while a known failure kept a server down.
    Verdict,
    /// A pattern of a role, such as `leader` of a process, has matched a line.
    Role,
    /// The pattern of a situation has matched a line.
    Situation,
    /// The function of a situation has been called.
    Call,
    /// A file that a process has loaded has the function of a situation. If so, the name is the place of that situation
    /// in the system file. Otherwise it is a whole warning, which begins with that place and a colon.
    Function,
    /// In a run without faults, most operations of a kind have succeeded.
    Service,
    /// In a run that draws holds, a thread has been held.
    Hold,
    /// Such a run has found no generated code in a process. Only the processes that have some are counted.
    PlainCode,
    /// A thread has left its loop without calls before the end of the run. Only those that have not are counted.
    LoopEnd,
    /// A run has needed no real timer to find a spin loop. Only those that have are counted, by each word of their
    /// `system.loops`.
    KnownLoop,
    /// A process with `drains` has had a request to answer at its stop signal. Runs without that signal do not count.
    Drain,
    /// A crash or a disk fault has struck, and has spared a volume that several machines use. Only the runs in which a
    /// process under test has written to that volume are counted.
    SparedVolume,
}

impl Basis {
    fn prefix(self) -> &'static str {
        match self {
            Self::Contact => "contact/",
            Self::Load => "load/",
            Self::Overlap => "overlap/",
            Self::Strain => "strain/",
            Self::Verdict => "verdict/",
            Self::Role => "role/",
            Self::Situation => "situation/",
            Self::Call => "call/",
            Self::Function => "function/",
            Self::Service => "service/",
            Self::Hold => "hold/",
            Self::Drain => "drain/",
            Self::SparedVolume => "spared-volume/",
            Self::LoopEnd => "loop-end/",
            Self::KnownLoop => "known-loop/",
            Self::PlainCode => "plain-code/",
        }
    }

    /// Counts a run in which this was awaited of `name`.
    pub fn count(self, counts: &mut Activity, name: &str, has_happened: bool) {
        let subject = [self.prefix(), name].concat();
        Counter::Awaited.add(counts, &subject, 1);
        Counter::Happened.add(counts, &subject, has_happened.into());
    }

    /// Returns each name, with the runs in which this has happened and those in which it was awaited.
    pub fn list(self, counts: &Activity) -> Vec<(&str, u64, u64)> {
        let mut all = Vec::new();
        for (subject, awaited) in Counter::Awaited.list(counts) {
            if let Some(name) = subject.strip_prefix(self.prefix()) {
                all.push((name, Counter::Happened.get(counts, subject), awaited));
            }
        }
        all
    }
}

/// Counts that one run has met a known failure, however often it does.
pub fn count_known(counts: &mut Activity, signature: &str) {
    if Counter::Known.get(counts, signature) == 0 {
        Counter::Known.add(counts, signature, 1);
    }
}

/// A read or a write that has handled only a part of its bytes.
pub const PARTIAL_IO_FAULT: &str = "partial-io";

impl Counter {
    /// Adds to the count of `subject`.
    pub fn add(self, counts: &mut Activity, subject: &str, more: u64) {
        match counts.locate(self, subject) {
            Ok(index) => counts.0[index].2 = counts.0[index].2.saturating_add(more),
            Err(index) => counts.0.insert(index, (self, subject.to_owned(), more)),
        }
    }

    /// Returns the count of `subject`.
    pub fn get(self, counts: &Activity, subject: &str) -> u64 {
        counts.locate(self, subject).map_or(0, |index| counts.0[index].2)
    }

    /// Returns each subject with its count, in alphabetical order.
    pub fn list(self, counts: &Activity) -> impl Iterator<Item = (&str, u64)> {
        counts
            .iter()
            .filter_map(move |(counter, subject, count)| (counter == self).then_some((subject, count)))
    }
}
