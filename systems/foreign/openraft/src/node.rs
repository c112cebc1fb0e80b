//! One server: each event of the world starts or wakes a task, and then all tasks run until they wait again.

use crate::host::{Host, Io};
use crate::log::Stored;
use crate::network::{self, Calls, Message};
use crate::runtime::Executor;
use crate::settings::{Mutant, Settings};
use crate::types::{Raft, Types};
use crate::{observer, service};
use openraft::async_runtime::WatchReceiver;
use openraft::{Config, RaftMetrics};
use squall::kit::{Journal, Options, Request, Response, require};
use squall::prelude::*;
use std::cell::OnceCell;
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;
use std::sync::Arc;

/// The configuration passed to each boot.
#[derive(Clone, Debug)]
pub struct ServerConfig {
    pub(crate) raft: Arc<Config>,
    pub(crate) kit: Options,
    pub(crate) settings: Settings,
    pub(crate) mutant: Option<Mutant>,
}

impl ServerConfig {
    pub(crate) fn restores_leader(&self) -> bool {
        self.raft.enable_leader_restore == Some(true)
    }
}

/// A server of the key-value service.
pub struct Server {
    executor: Executor,
    /// The latest reading of the node's clock.
    clock: LocalTime,
    /// Empty until the library has replayed its log. Until then the server does not listen.
    raft: Rc<OnceCell<Raft>>,
    pub(crate) host: Host,
    pub(crate) io: Io,
}

pub(crate) type Ctx<'a> = Context<'a, Server>;

impl Process for Server {
    type Config = ServerConfig;
    type Message = Message;
    type Request = Request;
    type Response = Response;

    fn boot(config: &ServerConfig, image: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        let (journal, records) = Journal::recover(image, &config.kit);
        let mut stored = Stored::default();
        records.into_iter().for_each(|record| stored.replay(record));
        let host = Host {
            id: ctx.id().0,
            config: Rc::new(config.clone()),
            state: Rc::new(stored.snapshot.clone().into()),
            stored: Rc::new(stored.into()),
            calls: Rc::new(Calls::new(ctx.boots()).into()),
            acknowledged: Rc::default(),
            effects: Rc::default(),
        };
        let io = Io {
            journal,
            book: observer::booted(&host, ctx),
            final_commit: 0,
            unsynced: Vec::new(),
            working: VecDeque::new(),
        };
        let (executor, raft) = (Executor::new(ctx.random()), Rc::default());
        executor.spawn(start(host.clone(), Rc::clone(&raft)));
        let mut server = Self {
            executor,
            clock: ctx.now(),
            raft,
            host,
            io,
        };
        server.run(ctx);
        server
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Ctx<'_>) {
        if let Some(raft) = self.raft.get().cloned() {
            self.executor
                .spawn(network::receive(self.host.clone(), raft, from, message));
            self.run(ctx);
        }
    }

    fn on_request(&mut self, client: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        if let Some(raft) = self.raft.get().cloned() {
            self.executor
                .spawn(service::serve(self.host.clone(), raft, client, request));
            self.run(ctx);
        }
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.run(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.io.journal.synced(token);
        self.run(ctx);
    }

    /// The library treats any error of its storage as fatal.
    fn on_sync_failed(&mut self, token: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        self.io.journal.sync_failed(token, ctx);
    }

    fn on_worked(&mut self, _: u64, ctx: &mut Ctx<'_>) {
        self.io.working.pop_front();
        self.run(ctx);
    }

    fn is_primary(&self) -> bool {
        self.raft.get().is_some_and(Raft::is_leader)
    }
}

/// Starts the library. A new cluster is initialized "on exactly one node" (`docs::cluster_control::cluster_formation`).
async fn start(host: Host, started: Rc<OnceCell<Raft>>) {
    let raft = Raft::new(
        host.id,
        host.config.raft.clone(),
        host.clone(),
        host.clone(),
        host.clone(),
    );
    let raft = require(raft.await, "the library cannot start from its storage");
    let raft = started.get_or_init(|| raft);
    if host.id == 0 {
        // After a restart "it will simply return an error and remain safe".
        _ = raft.initialize(BTreeSet::from_iter(0..host.config.kit.founders)).await;
    }
}

impl Server {
    pub(crate) fn metrics<T>(&self, read: impl FnOnce(&RaftMetrics<Types>) -> T) -> Option<T> {
        Some(read(&self.raft.get()?.metrics().borrow_watched()))
    }

    /// Runs the tasks and carries out their effects until nothing is left to do.
    fn run(&mut self, ctx: &mut Ctx<'_>) {
        // An `Instant` is monotonic, so a step back counts as no time.
        let before = std::mem::replace(&mut self.clock, ctx.now());
        let mut elapsed = std::time::Duration::from_nanos(self.clock.0.saturating_sub(before.0));
        let io = &mut self.io;
        loop {
            while let Some(sync) = io.journal.release(ctx) {
                sync.covers.into_iter().for_each(|durable| io.book.note(durable));
                (sync.then)();
            }
            self.executor.run(std::mem::take(&mut elapsed));
            let effects = self.host.effects.take();
            if effects.is_empty() {
                break;
            }
            effects.into_iter().for_each(|effect| effect(io, ctx));
        }
        if let Some(Err(fatal)) = self.metrics(|metrics| metrics.running_state.clone()) {
            panic!("the library has stopped: {fatal}");
        }
        let wait = self.executor.next_timer();
        ctx.set_timer(wait.map(|wait| LocalTime(self.clock.0 + wait.as_nanos() as u64)));
    }
}
