//! A single core that receives messages from node 2 and whose writes complete immediately.

use raft_core::{
    Body, Config, Content, DurableState, Entry, EntryId, HardState, Input, Message, NodeId, Output, Raft, RequestStamp,
    Term, Time,
};

/// An empty entry of each of `terms`, from index `first` on.
fn noops(first: u64, terms: &[Term]) -> Vec<Entry> {
    let entry = |(term, index): (&Term, u64)| Entry {
        index,
        term: *term,
        content: Content::Noop,
    };
    terms.iter().zip(first..).map(entry).collect()
}

/// The disk of a node that has not voted in `term`, with an entry of each of `terms`.
pub fn disk_of(term: Term, terms: &[Term]) -> DurableState {
    DurableState {
        hard_state: HardState { term, voted_for: None },
        entries: noops(1, terms),
        ..DurableState::default()
    }
}

pub fn envelope(from: u64, to: u64, term: Term, body: Body) -> Message {
    let (from, to) = (NodeId(from), NodeId(to));
    Message { from, to, term, body }
}

/// One core of a cluster of `size`, whose log holds an entry of each of `terms`.
pub fn core(size: u64, term: Term, terms: &[Term], configure: fn(&mut Config)) -> Raft {
    let mut config = Config::new(NodeId(1), (1..=size).map(NodeId).collect(), 1);
    configure(&mut config);
    let mut raft = Raft::restore(config, disk_of(term, terms), Time(0)).unwrap();
    // A restarted node waits for any leader it may have heard from. Skip that wait.
    let waited = raft.next_deadline().map_or(0, |deadline| deadline.0 - 1);
    raft.handle(Time(waited), Input::Timeout);
    raft
}

pub fn from_2(term: Term, body: Body) -> Input {
    Input::Message(envelope(2, 1, term, body))
}

pub fn append(prev: (u64, Term), terms: &[Term], commit: u64) -> Body {
    Body::AppendEntries {
        prev: EntryId {
            term: prev.1,
            index: prev.0,
        },
        entries: noops(prev.0 + 1, terms),
        commit,
        quiesce: false,
        stamp: RequestStamp::default(),
    }
}

/// Handles `input`, completing writes immediately, and returns the bodies that the core sends.
pub fn replies(raft: &mut Raft, input: Input) -> Vec<(Term, Body)> {
    let mut sent = Vec::new();
    let mut inputs = vec![input];
    while let Some(input) = inputs.pop() {
        raft.handle(Time(1), input);
        while let Some(output) = raft.poll_output() {
            match output {
                Output::Send(message) => sent.push((message.term, message.body)),
                Output::Persist(write) => {
                    sent.extend(write.then.into_iter().map(|message| (message.term, message.body)));
                    inputs.push(Input::Persisted(write.id));
                }
                Output::Apply(entry) => inputs.insert(0, Input::Applied(entry.index)),
                Output::Answer(_) | Output::Restore(_) | Output::TakeSnapshot { .. } => {}
            }
        }
    }
    sent
}
