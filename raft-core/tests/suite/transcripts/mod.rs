//! Transcripts of whole exchanges between cores, in `tests/transcripts/*.txt`, with the input above each separator and
//! the output below. They run on the cluster in `common`, which checks the safety properties after every step.
//!
//! `REWRITE=1 cargo test -p raft-core transcripts` regenerates the expected output. Review the diff before you keep it.

mod phrases;

use crate::common::{Cluster, MILLISECOND, snapshot_bytes};
use datadriven::{DataDrivenError, TestCase, walk};
use raft_core::{Config, Content, Entry, HardState, Input, Members, Message, NodeId, Options, Output, Role, Term};
use std::collections::BTreeSet;
use std::fmt::Write;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/transcripts");

#[test]
fn the_transcripts_say_what_the_cores_do() {
    run(FOLDER);
}

fn run(path: &str) {
    walk(path, |file| {
        let mut transcript = Transcript::default();
        file.run(|case| transcript.carry_out(case));
    });
}

/// The settings that a transcript may choose.
fn settings(name: &str) -> fn(&mut Config) {
    match name {
        "default" => |_| {},
        // Elections as in the paper, without pre-vote or the thesis' leader stickiness.
        "paper" => |config| (config.pre_vote, config.check_quorum) = (false, false),
        // One entry in a message, to see them arrive one by one.
        "one-by-one" => |config| {
            (config.pre_vote, config.check_quorum) = (false, false);
            config.max_entries_per_append = 1;
        },
        "leases" => |config| config.lease_drift_ppm = Some(0),
        "snapshots" => |config| (config.snapshot_tail, config.snapshot_chunk_bytes) = (2, 8),
        _ => panic!("there are no settings of the name {name}"),
    }
}

/// The cluster of one transcript, and what it has done since the last command.
struct Transcript {
    cluster: Cluster,
    /// The nodes whose writes become durable only on command. All other writes complete immediately.
    slow: BTreeSet<u64>,
    /// How many requests clients and operators have made.
    requests: u64,
    /// The last reported role, term and commit index of each node.
    reported: Vec<(Role, Term, u64)>,
    text: String,
}

impl Default for Transcript {
    fn default() -> Self {
        Self::of(Cluster::new(1, 1, |_| {}))
    }
}

impl Transcript {
    fn of(mut cluster: Cluster) -> Self {
        cluster.said = Some(Vec::new());
        let mut transcript = Self {
            cluster,
            slow: BTreeSet::new(),
            requests: 0,
            reported: Vec::new(),
            text: String::new(),
        };
        transcript.reported = transcript.ids().map(|id| transcript.standing(id)).collect();
        transcript
    }

    fn ids(&self) -> std::ops::RangeInclusive<u64> {
        1..=self.cluster.nodes.len() as u64
    }

    fn standing(&self, id: u64) -> (Role, Term, u64) {
        let raft = self.cluster.raft(id);
        (raft.role(), raft.term(), raft.commit_index())
    }

    fn carry_out(&mut self, case: &mut TestCase) -> Result<String, DataDrivenError> {
        let directive = case.directive.clone();
        match directive.as_str() {
            "cluster" => self.begin(case)?,
            "logs" => self.logs(),
            "election-timeout" => {
                let id = case.take_arg("node")?;
                self.act(id, |cluster| cluster.timeout(id));
            }
            "wait" => {
                let nanoseconds = case.take_arg::<u64>("ms")? * MILLISECOND;
                self.ids()
                    .for_each(|id| self.act(id, |cluster| cluster.pass(id, nanoseconds)));
            }
            "deliver" => self.deliver(&Link::of(case)?),
            "lose" => {
                let link = Link::of(case)?;
                self.cluster.wire.retain(|message| !link.has(message));
            }
            "settle" => self.settle(
                &case
                    .try_take_args("among")?
                    .unwrap_or_else(|| self.ids().collect::<Vec<u64>>()),
            ),
            "slow-disk" => _ = self.slow.insert(case.take_arg("node")?),
            "persist" => {
                let id = case.take_arg("node")?;
                self.persist(id);
            }
            "restart" => {
                let id: u64 = case.take_arg("node")?;
                self.cluster.crash(id, 0);
                self.reported[id as usize - 1] = self.standing(id);
            }
            "propose" => {
                let (id, command) = (case.take_arg("node")?, case.take_arg::<String>("command")?);
                self.ask(id, |cluster, request| cluster.propose(id, request, command.as_bytes()));
            }
            "read" => {
                let id = case.take_arg("node")?;
                self.ask(id, |cluster, request| cluster.read(id, request));
            }
            "change" => {
                let (at, voters) = (case.take_arg("node")?, ids(&case.take_args("voters")?));
                let learners = ids(&case.try_take_args("learners")?.unwrap_or_default());
                let members = Members { voters, learners };
                self.ask(at, |cluster, request| {
                    cluster.order(at, request, |id| Input::ChangeMembership { id, members })
                });
            }
            "transfer" => {
                let (at, to) = (case.take_arg("node")?, NodeId(case.take_arg("to")?));
                self.ask(at, |cluster, request| {
                    cluster.order(at, request, |id| Input::Transfer { id, to })
                });
            }
            "snapshot" => {
                let id = case.take_arg("node")?;
                let index = self.cluster.raft(id).status().applied;
                let data = snapshot_bytes(index);
                self.act(id, |cluster| cluster.input(id, Input::SnapshotTaken { index, data }));
            }
            "lease" => {
                let id = case.take_arg("node")?;
                let now = self.cluster.node(id).now.0;
                let left = self
                    .cluster
                    .raft(id)
                    .lease_until()
                    .map(|until| until.0.saturating_sub(now));
                let text = left.map_or("none".to_owned(), |left| format!("{} ms", left / MILLISECOND));
                self.line(&text);
            }
            other => panic!("there is no command {other}"),
        }
        case.expect_empty()?;
        Ok(std::mem::take(&mut self.text))
    }

    fn line(&mut self, text: &str) {
        writeln!(self.text, "{text}").expect("a string can be written to");
    }

    /// Starts a new cluster. Each line of the input gives the terms in the log of one node.
    fn begin(&mut self, case: &mut TestCase) -> Result<(), DataDrivenError> {
        let voters = case.take_arg("voters")?;
        let size = case.try_take_arg("nodes")?.unwrap_or(voters);
        let name = case.try_take_arg::<String>("settings")?;
        let term = case.try_take_arg("term")?;
        let cluster = Cluster::founded_by(voters, size, 1, settings(name.as_deref().unwrap_or("default")));
        // The transcripts follow the paper, which has none of the options' messages.
        let mut cluster = cluster.with_options(Options::none());
        for (id, line) in (1..).zip(case.input.lines()) {
            let terms = line.split_once(':').expect("a node and the terms in its log").1;
            let entry = |(term, index): (&str, u64)| Entry {
                index,
                term: term.parse().expect("a term"),
                content: Content::Noop,
            };
            let entries: Vec<Entry> = terms.split_whitespace().zip(1..).map(entry).collect();
            let last_term = entries.last().map_or(0, |entry| entry.term);
            cluster.crash_damaged(id, 0, |disk| {
                let term = term.unwrap_or(last_term);
                disk.hard_state = HardState { term, voted_for: None };
                disk.entries = entries;
            });
        }
        *self = Self::of(cluster);
        Ok(())
    }

    /// Submits a client or operator request to a node.
    fn ask(&mut self, id: u64, request: impl FnOnce(&mut Cluster, u64) -> Result<(), String>) {
        self.requests += 1;
        let number = self.requests;
        self.act(id, |cluster| request(cluster, number));
    }

    /// Applies an event to a node.
    fn act(&mut self, id: u64, event: impl FnOnce(&mut Cluster) -> Result<(), String>) {
        event(&mut self.cluster).expect("the safety properties hold");
        self.report(id);
        while !self.slow.contains(&id) && !self.cluster.node(id).writes.is_empty() {
            self.persist(id);
        }
    }

    /// Makes a node's oldest write durable.
    fn persist(&mut self, id: u64) {
        let write = self
            .cluster
            .node(id)
            .writes
            .front()
            .expect("a write is in flight")
            .clone();
        if self.slow.contains(&id) {
            self.line(&format!("write {} of n{id} is durable", write.id.0));
        }
        for message in write.then {
            self.line(&phrases::message(&message));
        }
        self.cluster.persist(id).expect("the safety properties hold");
        self.report(id);
    }

    /// Reports a node's state changes and outputs.
    fn report(&mut self, id: u64) {
        let (role, term, commit) = self.standing(id);
        let (last_role, last_term, last_commit) =
            std::mem::replace(&mut self.reported[id as usize - 1], (role, term, commit));
        if (role, term) != (last_role, last_term) {
            self.line(&format!("n{id} is {} in term {term}", phrases::role(role)));
        }
        if commit != last_commit {
            self.line(&format!("n{id} has commit index {commit}"));
        }
        let said = self.cluster.said.as_mut().map(std::mem::take);
        for output in said.unwrap_or_default() {
            let is_quick = matches!(output, Output::Persist(_)) && !self.slow.contains(&id);
            if let Some(text) = phrases::output(id, &output).filter(|_| !is_quick) {
                self.line(&text);
            }
        }
    }

    /// Delivers the messages in flight on these links, printing the effects below each one.
    fn deliver(&mut self, link: &Link) {
        let (mut arriving, rest): (Vec<Message>, _) = std::mem::take(&mut self.cluster.wire)
            .into_iter()
            .partition(|message| link.has(message));
        self.cluster.wire = rest;
        for message in arriving.drain(..) {
            let before = std::mem::take(&mut self.text);
            let (arrives, to) = (phrases::message(&message), message.to.0);
            self.act(to, |cluster| cluster.input(to, Input::Message(message)));
            let after = std::mem::replace(&mut self.text, before);
            self.line(&arrives);
            after.lines().for_each(|line| self.line(&format!("  {line}")));
        }
    }

    /// Delivers messages among these nodes, and drops all others, until none is in flight. Reports only state changes
    /// and the outcomes of requests.
    fn settle(&mut self, among: &[u64]) {
        let link = Link::default();
        while !self.cluster.wire.is_empty() {
            let linked = |message: &Message| among.contains(&message.from.0) && among.contains(&message.to.0);
            self.cluster.wire.retain(linked);
            self.deliver(&link);
        }
        let text = std::mem::take(&mut self.text);
        let reported = text.lines().map(str::trim_start).filter(|line| !line.contains(" -> "));
        reported.for_each(|line| self.line(line));
    }

    /// The terms of all entries in all logs, as the paper draws them. A bar follows the last entry that the node knows
    /// to be committed.
    fn logs(&mut self) {
        let last = self.ids().map(|id| self.cluster.raft(id).log().last_index()).max();
        let indexes: String = (1..=last.unwrap_or(0)).map(|index| format!("{index:>3} ")).collect();
        self.line(format!("    {indexes}").trim_end());
        for id in self.ids() {
            let raft = self.cluster.raft(id);
            let cell = |index| {
                let term = raft
                    .log()
                    .entry(index)
                    .map_or("-".to_owned(), |entry| entry.term.to_string());
                let bar = if index == raft.commit_index() { '|' } else { ' ' };
                format!("{term:>3}{bar}")
            };
            let terms: String = (1..=raft.log().last_index()).map(cell).collect();
            self.line(format!("n{id}: {terms}").trim_end());
        }
    }
}

/// A message filter: by sender, recipient, kind, or any combination.
#[derive(Default)]
struct Link {
    from: Option<u64>,
    to: Option<u64>,
    kind: Option<String>,
}

impl Link {
    fn of(case: &mut TestCase) -> Result<Self, DataDrivenError> {
        Ok(Self {
            from: case.try_take_arg("from")?,
            to: case.try_take_arg("to")?,
            kind: case.try_take_arg("kind")?,
        })
    }

    fn has(&self, message: &Message) -> bool {
        self.from.is_none_or(|from| message.from.0 == from)
            && self.to.is_none_or(|to| message.to.0 == to)
            && self.kind.as_ref().is_none_or(|kind| message.body.name() == kind)
    }
}

fn ids(list: &[u64]) -> Vec<NodeId> {
    list.iter().copied().map(NodeId).collect()
}

/// Each transcript changes when the bug that it is about is planted.
#[cfg(feature = "bugs")]
mod planted {
    use super::{FOLDER, run};
    use crate::common::BUG;
    use raft_core::Bug;
    use std::panic::catch_unwind;
    use std::path::Path;

    #[test]
    fn each_transcript_notices_its_bug() {
        for (name, bug) in [
            ("figure-7", Bug::NackHintLastIndex),
            ("figure-8", Bug::CommitPriorTerm),
            ("joint-consensus", Bug::UnionQuorum),
            ("overtaken-write", Bug::AsyncAppendAba),
            ("snapshot-with-tail", Bug::SnapshotAckLost),
            ("lease-and-transfer", Bug::LeaseFromAckTime),
        ] {
            let file = format!("{name}.txt");
            // Use a copy, since it may be rewritten.
            let copy = Path::new(env!("CARGO_TARGET_TMPDIR")).join(&file);
            let text = std::fs::read_to_string(Path::new(FOLDER).join(&file)).expect("a transcript");
            std::fs::write(&copy, &text).expect("a folder for temporary files");
            BUG.set(Some(bug));
            let differs = catch_unwind(|| run(copy.to_str().expect("a path in Unicode"))).is_err();
            BUG.set(None);
            let is_rewritten = std::fs::read_to_string(&copy).expect("the copy") != text;
            assert!(differs || is_rewritten, "{name} is the same with {bug:?}");
        }
    }
}
