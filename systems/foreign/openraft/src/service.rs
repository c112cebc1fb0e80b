//! Serves clients and operators through the library's API, with one task for each request.

use crate::host::Host;
use crate::runtime::Runtime;
use crate::types::{Proposal, Raft, Types};
use crate::workarounds;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, RaftError};
use openraft::{AsyncRuntime, ChangeMembers, EmptyNode, LogIdOptionExt, ReadPolicy};
use squall::kit::{Mistake, Request, Response};
use squall::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

type WriteError = RaftError<Types, ClientWriteError<Types>>;

pub(crate) async fn serve(host: Host, raft: Raft, client: ClientId, request: Request) {
    let (operation, mut written) = (&request.operation, None);
    let reply = match *operation {
        Operation::Campaign => {
            let pre_vote = host.config.raft.enable_pre_vote == Some(true);
            raft.trigger()
                .elect(pre_vote)
                .await
                .map_or(Reply::Refused, |()| Reply::Done)
        }
        _ if !raft.is_leader() => Reply::NotLeader {
            leader: raft.current_leader().await,
        },
        Operation::Read { .. } => read(&host, &raft, operation).await,
        Operation::Transfer { to } => {
            if host.config.settings.ends_failed_transfers {
                drop(Runtime::spawn(workarounds::end_failed_transfer(host.clone())));
            }
            let begun = raft.trigger().transfer_leader(to).await;
            begun.map_or(Reply::Refused, |()| Reply::Done)
        }
        _ if operation.changes_members() => change_members(&raft, operation).await.unwrap_or_else(refusal),
        _ => match raft.client_write(Proposal(request.command())).await {
            Ok(response) => {
                written = Some(response.log_id);
                response.data.unwrap_or(Reply::Unknown)
            }
            Err(error) => refusal(error),
        },
    };
    let applied = written.or(host.state.borrow().applied).next_index();
    host.effect(move |_, ctx| ctx.respond(client, Response::new(request.sequence, reply, applied)));
}

fn refusal(error: WriteError) -> Reply {
    match error.api_error() {
        Some(ClientWriteError::ForwardToLeader(to)) => Reply::NotLeader { leader: to.leader_id },
        Some(ClientWriteError::ChangeMembershipError(_)) => Reply::Refused,
        _ => Reply::Unknown,
    }
}

/// Reads as `docs::protocol::read` says: confirm the leadership, wait for the state machine, then read it.
async fn read(host: &Host, raft: &Raft, operation: &Operation) -> Reply {
    let policy = match host.config.settings.reads {
        "lease" => ReadPolicy::LeaseRead,
        _ => ReadPolicy::ReadIndex,
    };
    let is_safe = match host.config.kit.mistake {
        Some(Mistake::ReadOnLeadersWord) => true,
        Some(Mistake::ReadBeforeApplied) => raft.get_read_linearizer(policy).await.is_ok(),
        _ => raft.ensure_linearizable(policy).await.is_ok(),
    };
    if !is_safe {
        return Reply::NotLeader { leader: None };
    }
    host.state.borrow_mut().store.carry_out(operation)
}

/// Follows `docs::cluster_control::dynamic_membership`: new nodes become learners first, then the voters change.
async fn change_members(raft: &Raft, order: &Operation) -> Result<Reply, WriteError> {
    let mut now = raft.metrics().borrow_watched().membership_config.membership().clone();
    let old = Vec::from_iter(now.get_joint_config().last().into_iter().flatten().copied());
    let Some((voters, learners)) = order.members_after(&old, &Vec::from_iter(now.learner_ids())) else {
        return Ok(Reply::Refused);
    };
    let new = voters
        .iter()
        .chain(&learners)
        .filter(|node| now.get_node(node).is_none());
    let new: BTreeMap<_, _> = new.map(|node| (*node, EmptyNode {})).collect();
    if !new.is_empty() {
        raft.change_membership(ChangeMembers::AddNodes(new), true).await?;
    }
    let voters = BTreeSet::from_iter(voters);
    if now.get_joint_config() != std::slice::from_ref(&voters) {
        let demotes = now.voter_ids().any(|node| learners.contains(&node));
        now = raft.change_membership(voters, demotes).await?.membership.unwrap_or(now);
    }
    let unwanted: BTreeSet<_> = now.learner_ids().filter(|node| !learners.contains(node)).collect();
    if !unwanted.is_empty() {
        raft.change_membership(ChangeMembers::RemoveNodes(unwanted), false)
            .await?;
    }
    Ok(Reply::Done)
}
