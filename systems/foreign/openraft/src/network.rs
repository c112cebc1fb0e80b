//! Remote calls over the world's datagrams. Quotations are from the documentation of `RaftNetworkV2`.

use crate::host::Host;
use crate::machine::State;
use crate::runtime::Runtime;
use crate::settings::Mutant;
use crate::types::{Raft, Snapshot, Types, Vote};
use crate::{observer, workarounds};
use futures_util::future::{Either, LocalBoxFuture, select};
use futures_util::stream::{self, LocalBoxStream};
use futures_util::{Stream, StreamExt};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{self, AppendEntriesRequest, StreamAppendResult, VoteRequest, VoteResponse};
use openraft::{AsyncRuntime, EmptyNode};
use serde::Serialize;
use squall::kit::require;
use squall::prelude::{NodeId, Payload};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::pin::pin;
use tokio::sync::oneshot;

/// A request or a response between servers.
#[derive(Clone, Serialize)]
pub struct Message {
    call: CallId,
    /// The previous request of the same stream.
    after: Option<CallId>,
    body: Body,
}

/// The caller's boot and a number, so that no process takes a response that was meant for an earlier one.
type CallId = (u32, u64);
type Rpc<T> = Result<T, RPCError<Types>>;

#[derive(Clone, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Body {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<Types>),
    PreVote(VoteRequest<Types>),
    Snapshot(Vote, State),
    Transfer(raft::TransferLeaderRequest<Types>),
    Appended(StreamAppendResult<Types>),
    Voted(VoteResponse<Types>),
    Installed(Vote),
    Transferred(raft::TransferLeaderResponse<Types>),
}

/// The message kinds that a `hold` fault can select.
pub(crate) const KINDS: [&str; 9] = [
    "append",
    "vote",
    "pre-vote",
    "snapshot",
    "transfer",
    "appended",
    "voted",
    "installed",
    "transferred",
];

impl Payload for Body {}

impl Payload for Message {
    fn kind(&self) -> &'static str {
        self.body.kind()
    }
}

/// The calls that a server has made and received.
#[derive(Default)]
pub(crate) struct Calls {
    last: CallId,
    waiting: BTreeMap<CallId, oneshot::Sender<Body>>,
    /// The latest request of each incoming stream.
    streams: BTreeSet<(NodeId, CallId)>,
}

impl Calls {
    pub(crate) fn new(boot: u32) -> Self {
        Self {
            last: (boot, 0),
            ..Self::default()
        }
    }

    /// Pipelining needs "sequence numbers or an ordered transport": a request that overtakes another is dropped.
    fn is_in_order(&mut self, from: NodeId, call: CallId, after: Option<CallId>) -> bool {
        let follows = after.is_none_or(|previous| self.streams.remove(&(from, previous)));
        if follows {
            self.streams.insert((from, call));
        }
        follows
    }
}

/// Hands a request to the library and sends its response, or hands a response to the task that waits for it.
pub(crate) async fn receive(host: Host, raft: Raft, from: NodeId, Message { call, after, body }: Message) {
    const RUNS: &str = "the library has stopped";
    let body = match body {
        Body::Append(request) => {
            if !host.calls.borrow_mut().is_in_order(from, call, after) {
                return;
            }
            let vote = request.vote;
            let mut responses = pin!(raft.stream_append(stream::iter([request])));
            let response = require(responses.next().await.expect(RUNS), RUNS);
            if let Ok(last) = &response {
                observer::answered_append(&host, vote, *last);
            }
            Body::Appended(response)
        }
        Body::Vote(request) => {
            let response = require(raft.vote(request).await, RUNS);
            if response.vote_granted {
                observer::vote_cast(&host, response.vote);
            }
            Body::Voted(response)
        }
        Body::PreVote(request) => Body::Voted(require(raft.pre_vote(request).await, RUNS)),
        Body::Snapshot(vote, state) => {
            if host.config.settings.probes_before_snapshot {
                workarounds::probe_before_snapshot(&raft, vote, state.applied).await;
            }
            let response = raft.install_full_snapshot(vote, state.into_snapshot()).await;
            Body::Installed(require(response, RUNS).vote)
        }
        Body::Transfer(request) => Body::Transferred(require(raft.handle_transfer_leader(request).await, RUNS)),
        response => {
            if let Some(caller) = host.calls.borrow_mut().waiting.remove(&call) {
                _ = caller.send(response);
            }
            return;
        }
    };
    host.effect(move |_, ctx| {
        ctx.send(
            from,
            Message {
                call,
                after: None,
                body,
            },
        )
    });
}

/// A client of one other server.
pub(crate) struct Peer(Host, NodeId);

impl RaftNetworkFactory<Types> for Host {
    type Network = Peer;

    async fn new_client(&mut self, target: u16, _: &EmptyNode) -> Peer {
        Peer(self.clone(), NodeId(target))
    }
}

impl Peer {
    /// Sends a request at once, as the next of the stream whose `latest` is given. "Network implementations are
    /// responsible for applying `RPCOption::soft_ttl()`".
    fn call(&self, body: Body, latest: &mut Option<CallId>, option: &RPCOption) -> LocalBoxFuture<'static, Rpc<Body>> {
        let (caller, response) = oneshot::channel();
        let mut calls = self.0.calls.borrow_mut();
        calls.last.1 += 1;
        let (to, call, after) = (self.1, calls.last, latest.replace(calls.last));
        calls.waiting.retain(|_, caller| !caller.is_closed());
        calls.waiting.insert(call, caller);
        self.0.effect(move |_, ctx| ctx.send(to, Message { call, after, body }));
        let response = Runtime::timeout(option.soft_ttl(), response);
        Box::pin(async {
            let timed_out = || NetworkError::new(&io::Error::from(io::ErrorKind::TimedOut)).into();
            response.await.ok().and_then(Result::ok).ok_or_else(timed_out)
        })
    }
}

/// Unwraps a response of the kind that answers the request.
macro_rules! response {
    ($kind:ident, $body:expr) => {
        match $body {
            Body::$kind(response) => response,
            other => unreachable!("`{}` answers another request", other.kind()),
        }
    };
}

impl RaftNetworkV2<Types> for Peer {
    type SnapshotData = State;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Rpc<raft::AppendEntriesResponse<Types>> {
        Ok(response!(Appended, self.call(Body::Append(request), &mut None, &option).await?).into())
    }

    /// It "must yield responses in the same order as the input requests", and "terminates when the input is exhausted
    /// or an error occurs".
    fn stream_append<'s, S: Stream<Item = AppendEntriesRequest<Types>> + Unpin + 'static>(
        &'s mut self,
        requests: S,
        option: RPCOption,
    ) -> LocalBoxFuture<'s, Rpc<LocalBoxStream<'s, Rpc<StreamAppendResult<Types>>>>> {
        let (window, mut latest) = (self.0.config.settings.max_inflight as usize, None);
        let (host, peer) = (self.0.clone(), self.1);
        let calls = requests.map(move |request| {
            let last = request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id);
            let assumed = self.0.has(Mutant::TimeoutAsSuccess).then_some(Ok(last));
            let call = self.call(Body::Append(request), &mut latest, &option);
            async {
                let response = call.await.map(|body| response!(Appended, body));
                response.or_else(|error| assumed.ok_or(error))
            }
        });
        let responses = stream::unfold(Some(calls.buffered(window)), |calls| async {
            let mut calls = calls?;
            let response = calls.next().await?;
            let rest = matches!(response, Ok(Ok(_))).then_some(calls);
            Some((response, rest))
        });
        let responses = responses.inspect(move |response| {
            if let Ok(Ok(last)) = response {
                observer::acknowledged(&host, peer.0, *last);
            }
        });
        Box::pin(async { Ok(responses.boxed_local()) })
    }

    async fn vote(&mut self, request: VoteRequest<Types>, option: RPCOption) -> Rpc<VoteResponse<Types>> {
        observer::vote_cast(&self.0, request.vote);
        Ok(response!(
            Voted,
            self.call(Body::Vote(request), &mut None, &option).await?
        ))
    }

    async fn pre_vote(&mut self, request: VoteRequest<Types>, option: RPCOption) -> Rpc<VoteResponse<Types>> {
        Ok(response!(
            Voted,
            self.call(Body::PreVote(request), &mut None, &option).await?
        ))
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + 'static,
        option: RPCOption,
    ) -> Result<raft::SnapshotResponse<Types>, StreamingError<Types>> {
        let call = self.call(Body::Snapshot(vote, snapshot.snapshot), &mut None, &option);
        match select(call, pin!(cancel)).await {
            Either::Left((body, _)) => Ok(raft::SnapshotResponse::new(response!(Installed, body?))),
            Either::Right((closed, _)) => Err(closed.into()),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: raft::TransferLeaderRequest<Types>,
        option: RPCOption,
    ) -> Rpc<raft::TransferLeaderResponse<Types>> {
        Ok(response!(
            Transferred,
            self.call(Body::Transfer(request), &mut None, &option).await?
        ))
    }
}
