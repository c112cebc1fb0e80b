//! Three cores go through a short story. Each test falsifies the settings or the outputs that their contracts see.

use super::super::store::Applied;
use super::sessions::Sessions;
use super::{Contract, Driver, FileUse, Metadata};
use raft_core::{Body, Config, DurableState, Input, Members, NodeId, Options, Outcome, Output, Raft, RequestId, Time};
use simulator::{LocalTime, SyncToken};
use std::cell::RefCell;
use std::collections::VecDeque;

const MILLISECOND: u64 = 1_000_000;

struct Cluster<F> {
    nodes: Vec<(Raft, Contract)>,
    now: u64,
    falsify: F,
}

fn config(id: u64) -> Config {
    Config {
        snapshot_threshold: Some(3),
        snapshot_tail: 1,
        max_inflight: 2,
        quiesce_after: Some(200 * MILLISECOND),
        ..Config::new(NodeId(id), (0..3).map(NodeId).collect(), id)
    }
}

/// Starts a core whose contract expects the settings that `claim` makes of the real ones.
fn node(id: u64, state: &DurableState, claim: fn(&mut Config)) -> (Raft, Contract) {
    let restore = |config| Raft::restore(config, state.clone(), Time(0)).unwrap();
    let mut claimed = config(id);
    claim(&mut claimed);
    (restore(config(id)), Contract::new(&restore(claimed), 0, None, None))
}

impl<F: Fn(&mut Vec<Output>)> Cluster<F> {
    /// Gives a node inputs, and then all nodes whatever follows. Returns the first rule that is broken.
    fn give(&mut self, node: usize, inputs: impl IntoIterator<Item = Input>) -> Result<(), &'static str> {
        let mut queue: VecDeque<(usize, Input)> = inputs.into_iter().map(|input| (node, input)).collect();
        let delivery = |message: raft_core::Message| (message.to.0 as usize, Input::Message(message));
        while let Some((node, input)) = queue.pop_front() {
            let (raft, contract) = &mut self.nodes[node];
            contract.given(self.now, &input, raft);
            raft.handle(Time(self.now), input);
            let mut outputs = std::iter::from_fn(|| raft.poll_output()).collect();
            (self.falsify)(&mut outputs);
            contract.handled(raft, &outputs, drop);
            contract.breach().map_or(Ok(()), |breach| Err(breach.rule))?;
            for output in outputs {
                match output {
                    Output::Send(message) => queue.push_back(delivery(message)),
                    Output::Persist(persist) => {
                        queue.push_back((node, Input::Persisted(persist.id)));
                        queue.extend(persist.then.into_iter().map(delivery));
                    }
                    Output::Apply(entry) => queue.push_back((node, Input::Applied(entry.index))),
                    Output::Restore(snapshot) => queue.push_back((node, Input::Applied(snapshot.last.index))),
                    Output::TakeSnapshot { index } => queue.push_back((
                        node,
                        Input::SnapshotTaken {
                            index,
                            data: [0].into(),
                        },
                    )),
                    Output::Answer(_) => {}
                }
            }
        }
        Ok(())
    }
}

fn story(claim: fn(&mut Config), falsify: impl Fn(&mut Vec<Output>)) -> Result<(), &'static str> {
    story_with(Options::none(), claim, falsify)
}

fn story_with(
    options: Options,
    claim: fn(&mut Config),
    falsify: impl Fn(&mut Vec<Output>),
) -> Result<(), &'static str> {
    let nodes = (0..3).map(|id| node(id, &DurableState::default(), claim));
    let nodes = nodes
        .map(|(raft, contract)| (raft.with_options(options), contract))
        .collect();
    let mut cluster = Cluster { nodes, now: 0, falsify };
    let id = RequestId(0);
    cluster.give(0, [Input::Campaign])?;
    cluster.give(
        0,
        (1..7).map(|id| Input::Propose {
            id: RequestId(id),
            payload: [0; 8].into(),
        }),
    )?;
    cluster.give(0, [Input::Read { id }])?;
    cluster.give(1, [Input::Read { id }])?;
    for _ in 0..8 {
        cluster.now += 50 * MILLISECOND;
        cluster.give(0, [Input::Timeout])?;
    }
    let members = Members {
        voters: vec![NodeId(0), NodeId(1)],
        learners: Vec::new(),
    };
    cluster.give(0, [Input::ChangeMembership { id, members }])?;
    cluster.give(0, [Input::Transfer { id, to: NodeId(1) }])
}

#[track_caller]
fn claiming(rule: &str, claim: fn(&mut Config)) {
    assert_eq!(story(claim, |_| {}), Err(rule));
}

#[track_caller]
fn without(rule: &str, is_dropped: impl Fn(&Output) -> bool) {
    assert_eq!(
        story(|_| {}, |outputs| outputs.retain(|output| !is_dropped(output))),
        Err(rule)
    );
}

#[track_caller]
fn without_message(rule: &str, kind: &str) {
    without(
        rule,
        |output| matches!(output, Output::Send(sent) if sent.body.name() == kind),
    );
}

#[test]
fn the_true_story_keeps_the_contract() {
    assert_eq!(story(|_| {}, |_| {}), Ok(()));
}

#[test]
fn limits_are_neither_exceeded_nor_narrowed() {
    claiming("window-exceeded", |config| config.max_inflight = 1);
    claiming("window-exceeded", |config| config.max_inflight_bytes = 8);
    claiming("window-unused", |config| config.max_inflight = 3);
    claiming("batch-too-large", |config| config.max_entries_per_append = 3);
    claiming("batch-too-large", |config| config.max_bytes_per_append = 31);
    claiming("not-refused", |config| config.max_entry_bytes = 7);
    claiming("not-refused", |config| config.max_uncommitted_bytes = 47);
    claiming("too-many-unapplied", |config| config.max_unapplied = 1);
}

#[test]
fn a_paced_leader_keeps_the_limits_and_sends_no_copies() {
    let mut paced = Options::none();
    paced.pace_replication = true;
    assert_eq!(story_with(paced, |_| {}, |_| {}), Ok(()));
    let claiming = |claim| story_with(paced, claim, |_| {});
    assert_eq!(claiming(|config| config.max_inflight = 1), Err("window-exceeded"));
    assert_eq!(
        claiming(|config| config.max_bytes_per_append = 31),
        Err("batch-too-large")
    );
    let repeat_entries = |outputs: &mut Vec<Output>| {
        let has_entries =
            |output: &&Output| matches!(output, Output::Send(sent) if sent.body.name() == "append-entries");
        let copy = outputs.iter().find(has_entries).cloned();
        outputs.extend(copy);
    };
    assert_eq!(story_with(paced, |_| {}, repeat_entries), Err("resent-unasked"));
}

#[test]
fn a_feature_that_has_died_is_noticed() {
    claiming("election-timeout", |config| config.priority = 0);
    claiming("lease-not-extended", |config| config.lease_drift_ppm = Some(1));
    claiming("not-quiet", |config| config.quiesce_after = Some(100 * MILLISECOND));
    claiming("not-awake", |config| config.quiesce_after = None);
    claiming("snapshot-threshold", |config| config.snapshot_threshold = Some(2));
    claiming("compaction", |config| config.snapshot_tail = 0);
}

#[test]
fn every_request_is_answered() {
    let unanswered = |rule, is_dropped: fn(u64, Outcome) -> bool| {
        without(
            rule,
            |output| matches!(output, Output::Answer(answer) if is_dropped(answer.id.0, answer.outcome)),
        );
    };
    unanswered("proposal-unanswered", |id, _| id == 3);
    unanswered("read-unanswered", |_, outcome| {
        matches!(outcome, Outcome::Readable { .. })
    });
    unanswered("change-outcome", |id, outcome| {
        id == 0 && matches!(outcome, Outcome::Committed { .. })
    });
    unanswered("transfer-outcome", |_, outcome| outcome == Outcome::Transferred);
    without_message("read-unanswered", "read-index-reply");
    without_message("wrong-reply", "pre-vote-reply");
}

#[test]
fn what_is_due_is_done_at_once() {
    without_message("order-ignored", "pre-vote");
    without_message("heartbeat-missing", "heartbeat");
    without_message("transfer-order", "timeout-now");
    without("not-handed-out", |output| matches!(output, Output::Apply(_)));
}

#[test]
fn an_acknowledgement_waits_for_the_disk() {
    let hasty = |outputs: &mut Vec<Output>| {
        if let Some(Output::Persist(persist)) = outputs.last_mut() {
            let held = std::mem::take(&mut persist.then);
            outputs.extend(held.into_iter().map(Output::Send));
        }
    };
    assert_eq!(story(|_| {}, hasty), Err("acknowledged-early"));
}

#[test]
fn a_promise_outlives_a_restart() {
    let asked_after = |now| {
        let mut state = DurableState::default();
        state.hard_state.term = 1;
        let mut nodes: Vec<_> = (0..3).map(|id| node(id, &state, |_| {})).collect();
        nodes[0].0 = Raft::restore(
            Config {
                check_quorum: false,
                ..config(0)
            },
            state,
            Time(0),
        )
        .unwrap();
        let body = Body::RequestVote {
            last: Default::default(),
            transfer: false,
        };
        let request = raft_core::Message {
            from: NodeId(1),
            to: NodeId(0),
            term: 2,
            body,
        };
        Cluster {
            nodes,
            now,
            falsify: |_: &mut Vec<Output>| {},
        }
        .give(0, [Input::Message(request)])
    };
    assert_eq!(asked_after(149 * MILLISECOND), Err("promise-broken"));
    assert_eq!(asked_after(150 * MILLISECOND), Ok(()));
}

#[test]
fn a_session_lives_exactly_as_long_as_its_lifetime() {
    for (index, had_session, is_right) in [(6, true, true), (6, false, false), (7, true, false), (7, false, true)] {
        let (mut sessions, reached) = (Sessions::new(Some(5)), RefCell::default());
        let applied = Applied {
            reply: None,
            effect: true,
            had_session,
        };
        sessions.check(1, 0, &applied, &reached).unwrap();
        assert_eq!(sessions.check(index, 0, &applied, &reached).is_ok(), is_right);
    }
}

/// Returns the rule that an idle node breaks once its driver, metadata or file is falsified.
fn broken(falsify: fn(&mut Driver, &mut Metadata, &mut FileUse)) -> Option<&'static str> {
    let (raft, mut contract) = node(0, &DurableState::default(), |_| {});
    let (mut driver, mut metadata, mut file) = <(Driver, Metadata, FileUse)>::default();
    driver.timer = Some(LocalTime(0));
    falsify(&mut driver, &mut metadata, &mut file);
    contract.acted(&raft, driver, &metadata, &mut file);
    contract.breach().map(|breach| breach.rule)
}

#[test]
fn the_driver_passes_everything_on() {
    assert_eq!(broken(|_, _, _| {}), None);
    assert_eq!(broken(|driver, _, _| driver.applied = 1), Some("applied-index"));
    assert_eq!(broken(|driver, _, _| driver.pending = 1), Some("answer-not-passed-on"));
    assert_eq!(broken(|driver, _, _| driver.replies = 1), Some("replies-kept"));
    assert_eq!(broken(|driver, _, _| driver.timer = None), Some("timer-not-set"));
    assert_eq!(broken(|driver, _, _| driver.pieces = 1), Some("work-needless"));
    assert_eq!(broken(|_, next, _| next.amnesia = true), Some("loss-misrecorded"));
}

#[test]
fn the_file_is_written_in_order() {
    const NOW: LocalTime = LocalTime(0);
    fn rewrite(file: &mut FileUse) -> &mut FileUse {
        file.rewrote((1_000, &[0]));
        file.sync_begun(SyncToken(1));
        file
    }
    fn lose(file: &mut FileUse) {
        let recovered = super::super::log_file::LogFile::recover(&simulator::DiskImage::new(&[]));
        *file = FileUse::new(0..0, &recovered, true, NOW);
    }
    assert_eq!(broken(|_, _, file| file.rewrote((0, &[0]))), Some("write-without-sync"));
    assert_eq!(broken(|_, _, file| lose(file)), Some("loss-not-recorded"));
    assert_eq!(broken(|_, _, file| rewrite(file).sync_ended()), Some("rewrite-early"));
    assert_eq!(
        broken(|_, _, file| rewrite(file).discarded(1_000)),
        Some("discard-early")
    );
    assert_eq!(
        broken(|_, _, file| rewrite(file).sync_begun(SyncToken(1))),
        Some("token-reused")
    );
    assert_eq!(broken(|_, _, file| file.retried(NOW)), Some("retry-early"));
    assert_eq!(
        broken(|_, _, file| file.appended(None, None, || NOW)),
        Some("vouching-needless")
    );
}
