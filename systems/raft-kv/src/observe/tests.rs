use super::*;
use raft_core::{Config, DurableState, Index, Input, NodeId, RequestStamp, Time};

const LEADER: NodeId = NodeId(0);
const FOLLOWER: NodeId = NodeId(1);

fn members(ids: &[u64]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// Sends a follower a configuration of `voters` as its first entry, from the leader of `term`. Returns the indexes of
/// the configurations that it then reports as active.
fn told_active(raft: &mut Raft, observer: &mut Observer, term: Term, voters: &[u64]) -> Vec<Index> {
    let entry = Entry {
        term,
        index: 1,
        content: Content::Configuration(Box::new(Configuration::of(members(voters)))),
    };
    let body = Body::AppendEntries {
        prev: EntryId::default(),
        entries: vec![entry],
        commit: 0,
        quiesce: false,
        stamp: RequestStamp::default(),
    };
    let message = Message {
        from: LEADER,
        to: FOLLOWER,
        term,
        body,
    };
    let mut state = super::super::tracker::CoreState::of(raft);
    raft.handle(Time(term), Input::Message(message));
    let outputs: Vec<Output> = std::iter::from_fn(|| raft.poll_output()).collect();
    observer.handled(&state.advance(raft), raft, &outputs);
    let mut active = Active::default();
    assert_eq!(observer.tell(&mut active), Ok(()));
    active.0
}

/// The indexes of the configurations that a node reports as active.
#[derive(Default)]
struct Active(Vec<Index>);

impl Reporter for Active {
    type Stop = ();

    fn observation(&mut self, observation: &Observation<'_>) -> Result<(), ()> {
        if let Observation::ConfigurationActive { index } = observation {
            self.0.push(*index);
        }
        Ok(())
    }

    fn sometimes(&mut self, _: &str) {}

    fn signal(&mut self, _: ServiceSignal) {}
}

/// In about one in 1,300 runs of `single-server-change`, the checkers believed that such a node was still using the
/// configuration of the removed entry.
#[test]
fn a_configuration_that_takes_the_index_of_another_is_told() {
    let config = Config::new(FOLLOWER, members(&[0, 1, 2]), 1);
    let state = DurableState::default();
    let mut observer = Observer::new(true, true, &state);
    let mut raft = Raft::restore(config, state, Time(0)).expect("a good configuration");
    assert_eq!(told_active(&mut raft, &mut observer, 1, &[0, 1, 2, 3]), [1]);
    let again = told_active(&mut raft, &mut observer, 1, &[0, 1, 2, 3]);
    assert!(again.is_empty(), "nothing is new");
    assert_eq!(told_active(&mut raft, &mut observer, 2, &[0, 1, 2, 4]), [1]);
    assert_eq!(raft.configuration().1.voters, members(&[0, 1, 2, 4]));
}
