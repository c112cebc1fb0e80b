//! The state machine, of the kind that `RaftStateMachine::apply` describes as having "a persistent snapshot": applying
//! writes nothing, "every snapshot has to be persistent", and a restart begins from the last one.

use crate::host::Host;
use crate::log::Record;
use crate::observer;
use crate::settings::Mutant;
use crate::types::{Entry, LogId, Snapshot, Types};
use futures_util::{Stream, TryStreamExt};
use openraft::alias::{SnapshotMetaOf, StoredMembershipOf};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, RaftSnapshotBuilder, SnapshotMeta, StoredMembership};
use serde::{Deserialize, Serialize};
use squall::kit::Mistake;
use squall::prelude::{Reply, Store};
use std::io;

/// The replicated state, which is also the content of a snapshot.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct State {
    pub(crate) applied: Option<LogId>,
    pub(crate) members: StoredMembershipOf<Types>,
    pub(crate) store: Store,
}

impl State {
    fn apply(&mut self, entry: &Entry) -> Option<Reply> {
        self.applied = Some(entry.log_id);
        match &entry.payload {
            EntryPayload::Normal(proposal) => return self.store.apply(&proposal.0),
            EntryPayload::Membership(members) => self.members = StoredMembership::new(self.applied, members.clone()),
            EntryPayload::Blank => {}
        }
        None
    }

    pub(crate) fn into_snapshot(self) -> Snapshot {
        let meta = SnapshotMeta {
            last_log_id: self.applied,
            last_membership: self.members.clone(),
        };
        Snapshot { meta, snapshot: self }
    }
}

impl RaftStateMachine<Types> for Host {
    type SnapshotData = State;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembershipOf<Types>)> {
        let state = self.state.borrow();
        Ok((state.applied, state.members.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin,
    {
        self.worked().await;
        while let Some((entry, responder)) = entries.try_next().await? {
            let reply = self.state.borrow_mut().apply(&entry);
            observer::applied(self, &entry);
            if let Some(responder) = responder {
                responder.send(reply);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        let mut state = self.state.borrow().clone();
        match (self.config.kit.mistake, self.config.mutant) {
            (Some(Mistake::SnapshotWithoutSessions), _) => state.store.forget_sessions(),
            (_, Some(Mutant::SnapshotWithoutMembers)) => state.members = StoredMembership::default(),
            _ => {}
        }
        Builder(self.clone(), state)
    }

    async fn install_snapshot(&mut self, _: &SnapshotMetaOf<Types>, state: State) -> io::Result<()> {
        self.state.replace(state.clone());
        self.write(Record::Snapshot(state));
        observer::installed(self);
        self.synced().await;
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        let state = self.stored.borrow().snapshot.clone();
        Ok(state.applied.is_some().then(|| state.into_snapshot()))
    }
}

/// A copy of the state, since "subsequent changes won't affect the view".
pub(crate) struct Builder(Host, State);

impl RaftSnapshotBuilder<Types> for Builder {
    type SnapshotData = State;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let Self(host, state) = self;
        host.write(Record::Snapshot(state.clone()));
        observer::built(host, state);
        host.synced().await;
        Ok(state.clone().into_snapshot())
    }
}
