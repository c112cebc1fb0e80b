//! Takes the requests of clients, and answers them.
//!
//! Decoding a request, and answering a query, run the user's code but change nothing. So a panic in them fails only
//! that request. A panic in `apply` may have left the machine half changed, and stops the node.

use super::Driver;
use crate::dialect::{Ask, Dialect};
use crate::protocol::{Answer, Asked, Response, Upkeep};
use crate::report::Report;
use raft_core::replica::{self, Proposal, Request};
use raft_core::sessions::SessionId;
use raft_core::{Machine, Refusal, RequestId, Role};
use std::panic::{AssertUnwindSafe, catch_unwind};
use tokio::sync::oneshot;

pub(super) struct Waiting<Q> {
    pub(super) client: oneshot::Sender<Answer>,
    /// What to ask the machine once it is up to date.
    query: Option<Q>,
}

impl<M: Machine, L: Dialect<M>> Driver<M, L> {
    pub(super) fn next_request_id(&mut self) -> RequestId {
        self.requests += 1;
        RequestId(self.requests)
    }

    pub(super) fn admit(&mut self, asked: Asked<L>, client: oneshot::Sender<Answer>) {
        let id = self.next_request_id();
        self.waiting.insert(id, Waiting { client, query: None });
        if let Err(why) = self.begin(id, asked) {
            self.answer_plainly(id, Response::Refused(why));
        }
    }

    fn begin(&mut self, id: RequestId, asked: Asked<L>) -> Result<(), String> {
        let is_leader = self.raft().role() == Role::Leader;
        let ask = match asked {
            Asked::Upkeep(Upkeep::Status {}) => {
                self.answer(id, Answer::Status(Box::new(self.report())));
                return Ok(());
            }
            // Only the leader judges a command. It may have a later version, and know what this one does not.
            Asked::Machine(line) if is_leader || line.is_query() => contain_panic("request", || line.into_ask())??,
            Asked::Upkeep(Upkeep::Close(session)) if is_leader => Ask::Close(session),
            _ => {
                self.send_to_leader(id);
                return Ok(());
            }
        };
        match ask {
            Ask::Query(query) => {
                self.waiting.get_mut(&id).expect("it has just come").query = Some(query);
                self.replica.request(self.now(), id, Request::Read);
            }
            Ask::Members(members) => self.queue_change(id, members)?,
            Ask::Command(proposal) => self.propose(id, proposal),
            Ask::Open => self.propose(id, Proposal::open::<M>(Some(draw_session()))?),
            Ask::Close(session) => self.propose(id, Proposal::close::<M>(session)?),
        }
        Ok(())
    }

    pub(super) fn answer(&mut self, id: RequestId, answer: Answer) {
        if let Some(waiting) = self.waiting.remove(&id) {
            // The client may have left.
            _ = waiting.client.send(answer);
        }
    }

    pub(super) fn answer_plainly(&mut self, id: RequestId, response: Response) {
        self.answer(id, Answer::Plain(response));
    }

    pub(super) fn send_to_leader(&mut self, id: RequestId) {
        self.answer_plainly(id, Response::Retry(self.raft().status().leader));
    }

    pub(super) fn respond(&mut self, id: RequestId, response: replica::Response<M::Reply>) {
        use replica::Response as Replied;
        let response = match response {
            Replied::Readable => return self.answer_query(id),
            Replied::Reply { reply, .. } => {
                let answer = contain_panic("reply", || L::spell(reply));
                return self.answer(id, answer.unwrap_or_else(Answer::Unsendable));
            }
            Replied::Opened(session) => Response::Opened(session),
            Replied::Done => Response::Done,
            Replied::Expired | Replied::Superseded => Response::Expired,
            Replied::Refused(Refusal::NotLeader { leader }) => Response::Retry(leader),
            Replied::Refused(Refusal::TooLarge) => Response::Refused("the command is too large".to_owned()),
            Replied::Refused(_) => return self.send_to_leader(id),
            _ => Response::Unknown,
        };
        self.answer_plainly(id, response);
    }

    fn answer_query(&mut self, id: RequestId) {
        let Some(query) = self.waiting.get_mut(&id).and_then(|waiting| waiting.query.take()) else {
            return;
        };
        match contain_panic("query", || L::spell(self.replica.machine().query(query))) {
            Ok(answer) => self.answer(id, answer),
            Err(why) => self.answer_plainly(id, Response::Refused(why)),
        }
    }

    fn report(&self) -> Report {
        let status = self.raft().status();
        let (_, configuration) = self.raft().configuration();
        let (voters, learners) = configuration.members().partition(|id| configuration.is_voter(*id));
        let damage = self.fence.map(|fence| match status.leader {
            Some(_) => format!("it was damaged, and does not vote until it has entry {fence}"),
            None => format!(
                "it was damaged, and does not vote until it has entry {fence}; if no leader can be elected, use \
                 `recover`"
            ),
        });
        let unreadable = self.unreadable.clone().filter(|(index, _)| status.applied < *index);
        let roster = self.links.roster.current();
        Report {
            id: status.id,
            cluster: roster.name_cluster(),
            version: roster.nodes[&status.id].version.clone().unwrap_or_default(),
            role: status.role,
            term: status.term,
            last_index: status.last_index,
            commit: status.commit,
            applied: status.applied,
            problem: unreadable
                .map(|(_, why)| why)
                .or(damage)
                .or(roster.describe_wait())
                .or(self.snapshots.problem.clone()),
            voters,
            learners,
            addresses: roster.nodes.iter().map(|(id, node)| (*id, node.address)).collect(),
            acknowledged: self.raft().peers().iter().map(|it| (it.id, it.match_index())).collect(),
        }
    }
}

/// Returns an id that is above every index, and that JavaScript's numbers still hold.
fn draw_session() -> SessionId {
    (1 << 52) | (tokio::random() >> 12)
}

pub(super) fn contain_panic<T>(noun: &str, work: impl FnOnce() -> T) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or(panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
        // The message may quote the request, and the answer must fit into a line.
        let text: String = text.chars().take(1_000).collect();
        format!("the machine's code has panicked on this {noun}: {text}")
    })
}
