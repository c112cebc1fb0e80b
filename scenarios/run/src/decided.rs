//! Agreement on the entries of any replicated log. `squall::decided` says how to use it.

use crate::logbook::digest;
use crate::operation::Command;
use crate::system::{Broken, Moment, Property};
use simulator::{NodeId, Process};
use std::any::Any;
use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::panic::RefUnwindSafe;
use std::sync::Arc;

/// A node's decided log prefix, stored as a hash chain.
#[derive(Clone, Debug, Default)]
pub struct Decided {
    /// The number of entries covered by a snapshot. Only their final digest is known.
    start: u64,
    /// The digest of the log up to each entry. The first element is the snapshot's digest.
    chain: Vec<u64>,
    /// The entries after the snapshot, for messages.
    entries: Vec<Entry>,
}

/// The most bytes of an entry that are kept for messages.
const HEAD_BYTES: usize = 40;

/// What a message can say of an entry. Nothing is formatted until then.
#[derive(Clone)]
enum Entry {
    Bytes {
        len: usize,
        head: [u8; HEAD_BYTES],
    },
    /// The usual name, which is kept without an allocation.
    Command(Command),
    Named(Arc<dyn Display + Send + Sync + RefUnwindSafe>),
}

impl Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (len, head) = match self {
            Self::Command(command) => return Display::fmt(command, f),
            Self::Named(name) => return name.fmt(f),
            Self::Bytes { len: 0, .. } => return f.write_str("an empty entry"),
            Self::Bytes { len, head } => (*len, &head[..HEAD_BYTES.min(*len)]),
        };
        match str::from_utf8(head) {
            Ok(text) if !text.contains(char::is_control) => write!(f, "\"{text}\"")?,
            _ => {
                f.write_str("0x")?;
                head.iter().try_for_each(|byte| write!(f, "{byte:02x}"))?;
            }
        }
        if len > HEAD_BYTES {
            write!(f, "… ({len} bytes)")?;
        }
        Ok(())
    }
}

impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, f)
    }
}

/// For [`System::inspect`](crate::system::System::inspect): the number of decided entries.
impl serde::Serialize for Decided {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(self.len())
    }
}

impl Decided {
    /// Returns the number of decided entries.
    pub fn len(&self) -> u64 {
        self.start + (self.chain.len() as u64).saturating_sub(1)
    }

    /// Returns whether no entry has been decided.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the digest of all decided entries. Include it in snapshots.
    pub fn hash(&self) -> u64 {
        self.chain.last().copied().unwrap_or_default()
    }

    /// Records the content of the next decided entry. A failure shows its first bytes, as text if they are text.
    pub fn push(&mut self, content: &[u8]) {
        let len = content.len();
        let mut head = [0; HEAD_BYTES];
        let kept = len.min(HEAD_BYTES);
        head[..kept].copy_from_slice(&content[..kept]);
        self.add(content, Entry::Bytes { len, head });
    }

    /// Like [`push`](Self::push), but a failure calls the entry `name`, which may be its
    /// [`Command`]. Only `content` is compared.
    pub fn push_named(&mut self, content: &[u8], name: impl Display + Send + Sync + RefUnwindSafe + 'static) {
        // In an `Option`, a command can be moved out through `dyn Any`.
        let mut name = Some(name);
        let command = <dyn Any>::downcast_mut::<Option<Command>>(&mut name).and_then(Option::take);
        if let Some(command) = command {
            self.add(content, Entry::Command(command));
        } else if let Some(name) = name {
            self.add(content, Entry::Named(Arc::new(name)));
        }
    }

    fn add(&mut self, content: &[u8], entry: Entry) {
        self.entries.push(entry);
        if self.chain.is_empty() {
            self.chain.push(0);
        }
        self.chain.push(digest(content, self.hash()));
    }

    /// Replaces the log with a snapshot that covers `len` entries whose digest is `hash`.
    pub fn install(&mut self, len: u64, hash: u64) {
        self.start = len;
        self.chain = vec![hash];
        self.entries.clear();
    }

    /// Returns the last entry of the first `len`, unless a snapshot covers it.
    fn last_of(&self, len: u64) -> Option<&Entry> {
        self.entries.get(len.checked_sub(self.start + 1)? as usize)
    }
}

/// The agreement property. For each log length, it remembers the digest from the first node that decided that far.
#[derive(Clone, Debug, Default)]
pub struct DecidedAgrees {
    first: FirstDecisions,
    /// The end of each node's log when it was last checked, by the node's number.
    compared: Vec<LogEnd>,
}

/// The length and the digest of a node's log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct LogEnd {
    len: u64,
    /// `None` until the node has an entry or a snapshot.
    hash: Option<u64>,
}

/// The first decision for each length of the log.
#[derive(Clone, Debug, Default)]
struct FirstDecisions {
    /// The lengths from 0 on, as far as they have no gap.
    dense: Vec<Decision>,
    /// All that came after a gap. A node may start from a snapshot of any length.
    sparse: BTreeMap<u64, Decision>,
}

impl FirstDecisions {
    fn get(&self, len: u64) -> Option<&Decision> {
        let dense = usize::try_from(len).ok().and_then(|len| self.dense.get(len));
        dense.or_else(|| self.sparse.get(&len))
    }

    /// Adds the decision for a length that has none.
    fn insert(&mut self, len: u64, decision: Decision) {
        if len == self.dense.len() as u64 {
            self.dense.push(decision);
        } else {
            self.sparse.insert(len, decision);
        }
    }
}

/// A node's log up to some length.
#[derive(Clone, Debug)]
struct Decision {
    node: NodeId,
    event: u64,
    hash: u64,
    /// Its last entry, or `None` if the node has it only in a snapshot.
    last: Option<Entry>,
}

impl Decision {
    fn describe(&self, index: u64) -> String {
        match &self.last {
            Some(entry) => format!("{} decides {entry} at index {index}", self.node),
            None => format!("{} installs a snapshot up to index {index}", self.node),
        }
    }

    /// Returns a hint if the entry can only be shown as bytes.
    fn suggest_names(&self) -> &'static str {
        match &self.last {
            Some(entry @ Entry::Bytes { .. }) if entry.to_string().starts_with("0x") => {
                " (`Decided::push_named` would put entries into words)"
            }
            _ => "",
        }
    }

    /// Describes the violation that this log differs from `first`, the earliest that was decided with `len` entries.
    #[cold]
    fn contradict(&self, first: &Self, len: u64) -> Broken {
        let node = self.node;
        // Messages count indexes from 0.
        let index = len.saturating_sub(1);
        let other = match first.node {
            same if same == node => "it had itself".to_owned(),
            other => format!("{other} had"),
        };
        let message = match (&self.last, &first.last) {
            (Some(own), Some(its)) => format!("{node} decides {own} at index {index}, where {other} decided {its}"),
            (Some(own), None) => format!(
                "{node} decides {own} at index {index}, which makes its log differ from the snapshot that {other} \
                 installed up to there"
            ),
            (None, _) => {
                format!("{node} installs a snapshot up to index {index} that differs from what {other} decided")
            }
        };
        // `of` names a node that is involved, and `witness` an event that the report shows as evidence.
        let broken = Broken::new("another-entry", message)
            .of(node)
            .witness(first.event, first.describe(index))
            .witness(self.event, self.describe(index) + self.suggest_names());
        if first.node == node {
            broken
        } else {
            broken.of(first.node)
        }
    }
}

impl DecidedAgrees {
    /// The property's name in scenarios and reports.
    pub const NAME: &'static str = "decided-agrees";
    /// The property's one-line description.
    pub const ABOUT: &'static str = "all nodes decide the same entry at each index, and no decision is undone";

    /// Compares what `node` has decided since it was last compared with what was decided first.
    fn compare(&mut self, node: NodeId, decided: &Decided, event: u64) -> Result<(), Broken> {
        let decided_len = decided.len();
        if node.index() >= self.compared.len() {
            self.compared.resize(node.index() + 1, LogEnd::default());
        }
        let end = LogEnd {
            len: decided_len,
            hash: decided.chain.last().copied(),
        };
        // Most events decide nothing.
        if self.compared[node.index()] == end {
            return Ok(());
        }
        let compared = self.compared[node.index()].len;
        if decided_len < compared {
            let message =
                format!("{node} had decided {compared} entries, but has undone those from index {decided_len} on");
            let broken = Broken::new("moved-back", message).of(node);
            // As evidence, show where the first undone entry was decided. It ends the log that is one entry longer.
            return Err(match self.first.get(decided_len + 1) {
                Some(undone) => broken.witness(undone.event, undone.describe(decided_len)),
                None => broken,
            });
        }
        // Logs shorter than the node's snapshot have no digests left to compare.
        let from_len = compared.max(decided.start);
        let hashes = &decided.chain[(from_len - decided.start) as usize..];
        for (len, hash) in (from_len..).zip(hashes) {
            let decision = || Decision {
                node,
                event,
                hash: *hash,
                last: decided.last_of(len).cloned(),
            };
            match self.first.get(len) {
                Some(first) if first.hash == *hash => {}
                Some(first) => return Err(decision().contradict(first, len)),
                None => self.first.insert(len, decision()),
            }
        }
        self.compared[node.index()] = end;
        Ok(())
    }
}

impl<P: Process + AsRef<Decided>> Property<P> for DecidedAgrees {
    fn judge(&mut self, moment: &Moment<'_, P>) -> Result<(), Broken> {
        let Some((node, process)) = moment.node() else {
            return Ok(());
        };
        if moment.has_restarted()
            && let Some(compared) = self.compared.get_mut(node.index())
        {
            *compared = LogEnd::default();
        }
        self.compare(node, process.as_ref(), moment.event())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_stands_for_the_entries_that_it_covers() {
        let (mut one, mut other) = (Decided::default(), Decided::default());
        assert!(one.is_empty());
        one.push(b"a");
        one.push(b"b");
        other.install(one.len(), one.hash());
        one.push(b"c");
        other.push(b"c");
        assert_eq!((one.len(), one.hash()), (3, other.hash()));
        assert_eq!(other.len(), 3);
    }

    #[test]
    fn logs_are_compared_after_a_snapshot_of_any_length() {
        for len in [0, 1, 1 << 60] {
            let mut property = DecidedAgrees::default();
            let mut log = Decided::default();
            log.install(len, 7);
            log.push(b"a");
            property.compare(NodeId(0), &log, 1).unwrap();
            property.compare(NodeId(1), &log, 2).unwrap();
            // The length stays, and only the digest shows the change.
            log.install(len + 1, 8);
            assert_eq!(property.compare(NodeId(1), &log, 3).unwrap_err().rule, "another-entry");
        }
    }

    #[test]
    fn a_disagreement_names_both_nodes_and_both_entries() {
        let disagree = |second: &Decided| {
            let (mut first, mut property) = (Decided::default(), DecidedAgrees::default());
            first.push(b"x = 1");
            property.compare(NodeId(1), &first, 5).unwrap();
            let broken = property.compare(NodeId(3), second, 9).unwrap_err();
            let [earlier, later] = &broken.evidence.witnesses[..] else {
                panic!("{broken:?}")
            };
            assert_eq!((earlier.seq, &*earlier.about), (5, "n1 decides \"x = 1\" at index 0"));
            assert_eq!(
                (later.seq, later.about.contains("push_named")),
                (9, later.about.contains("0x"))
            );
            assert_eq!(broken.nodes, [NodeId(3), NodeId(1)]);
            broken.message
        };
        let [mut bytes, mut named, mut snapshot] = std::array::from_fn(|_| Decided::default());
        bytes.push(&[0, 255]);
        named.push_named(&[7], "a no-op");
        snapshot.install(1, 7);
        assert_eq!(
            [&bytes, &named, &snapshot].map(disagree),
            [
                "n3 decides 0x00ff at index 0, where n1 had decided \"x = 1\"",
                "n3 decides a no-op at index 0, where n1 had decided \"x = 1\"",
                "n3 installs a snapshot up to index 0 that differs from what n1 had decided",
            ]
        );
    }
}
