//! A drill of real processes for any machine: three servers are killed, paused and restarted while clients work.
//!
//! It returns what the clients saw, and judges nothing but that the cluster goes on serving. Each fault lasts until
//! some more requests have been answered, so a slow machine tests as much as a fast one. A kill leaves the page cache,
//! so only a simulation can lose unsynced writes.

mod servers;

use crate::machine_client::MachineClient;
use raft_core::Machine;
use serde::{Deserialize, Serialize};
use servers::{NODES, Servers};
use std::cell::RefCell;
use std::io::{self, Error};
use std::path::Path;
use std::rc::Rc;
use tokio::task::{JoinSet, LocalSet};
use tokio::time::{Duration, Instant, sleep};

const CLIENTS: u32 = 4;
const ANSWERS_PER_STEP: usize = 40;
const THINK: Duration = Duration::from_millis(2);
/// How long the cluster may take for the answers of one step.
const STEP_MAX: Duration = Duration::from_secs(120);

/// What a client of a drill asks.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(bound = "")]
#[non_exhaustive]
pub enum Request<M: Machine> {
    /// A command.
    Command(M::Command),
    /// A query.
    Query(M::Query),
}

impl<M: Machine> Request<M> {
    /// Executes the request on one machine. That is the model by which to judge the calls.
    pub fn execute(machine: &mut M, request: Self) -> M::Reply {
        match request {
            Self::Command(command) => machine.apply(command),
            Self::Query(query) => machine.query(query),
        }
    }
}

/// One request and its reply.
#[non_exhaustive]
pub struct Call<M: Machine> {
    /// The client, which has one call under way at a time.
    pub client: u32,
    /// What it asked.
    pub request: Request<M>,
    /// What it was told.
    pub reply: M::Reply,
    /// When it asked, in nanoseconds from the start of the drill.
    pub called: u64,
    /// When it was told.
    pub returned: u64,
}

/// Drills `server`, a binary whose `main` is [`crate::cli::main`], and returns the calls in the order of their replies.
///
/// Each of the `rounds` kills one node, pauses one, and kills all three. The data and the logs of the nodes go into
/// `folder`, which must be empty or missing. `draw` makes a request from 64 random bits and the calls so far. This
/// needs Unix, and must be called outside a Tokio runtime.
///
/// # Errors
/// If a server stops by itself, a call fails, or the cluster stops answering.
#[tokio::main(flavor = "current_thread")]
pub async fn run<M: Machine + 'static>(
    server: &Path,
    folder: &Path,
    rounds: u32,
    draw: impl FnMut(u64, &[Call<M>]) -> Request<M> + 'static,
) -> io::Result<Vec<Call<M>>> {
    let mut drill = Drill {
        servers: Servers::new(server, folder)?,
        clients: JoinSet::new(),
        shared: Rc::new(RefCell::new(Shared {
            draw: Box::new(draw),
            calls: Vec::new(),
            is_over: false,
        })),
    };
    LocalSet::new().run_until(drill.run(rounds)).await?;
    Ok(std::mem::take(&mut drill.shared.borrow_mut().calls))
}

type Draw<M> = dyn FnMut(u64, &[Call<M>]) -> Request<M>;

/// What the clients share.
struct Shared<M: Machine> {
    draw: Box<Draw<M>>,
    calls: Vec<Call<M>>,
    is_over: bool,
}

impl<M: Machine> Shared<M> {
    fn next_request(&mut self) -> Option<Request<M>> {
        (!self.is_over).then(|| (self.draw)(tokio::random(), &self.calls))
    }
}

struct Drill<M: Machine> {
    servers: Servers,
    clients: JoinSet<io::Result<()>>,
    shared: Rc<RefCell<Shared<M>>>,
}

impl<M: Machine + 'static> Drill<M> {
    async fn run(&mut self, rounds: u32) -> io::Result<()> {
        self.servers.restart_all()?;
        let start = Instant::now();
        for (id, node) in (0..CLIENTS).zip(NODES.into_iter().cycle()) {
            let client = MachineClient::new(self.servers.addresses.clone(), node);
            self.clients.spawn_local(work(id, client, start, self.shared.clone()));
        }
        self.wait_for_answers().await?;
        for node in NODES.into_iter().cycle().take(rounds as usize) {
            self.servers.kill(node)?;
            self.wait_for_answers().await?;
            self.servers.start(node)?;

            let paused = NODES[tokio::random() as usize % NODES.len()];
            self.servers.signal("STOP", paused)?;
            self.wait_for_answers().await?;
            self.servers.signal("CONT", paused)?;
            self.wait_for_answers().await?;

            self.servers.restart_all()?;
            self.wait_for_answers().await?;
        }
        // The clients finish their calls, so no outcome stays unknown.
        self.shared.borrow_mut().is_over = true;
        self.wait_until(|drill| drill.clients.is_empty()).await
    }

    async fn wait_for_answers(&mut self) -> io::Result<()> {
        let goal = self.shared.borrow().calls.len() + ANSWERS_PER_STEP;
        self.wait_until(|drill| drill.shared.borrow().calls.len() >= goal).await
    }

    async fn wait_until(&mut self, is_done: impl Fn(&Self) -> bool) -> io::Result<()> {
        let start = Instant::now();
        loop {
            self.servers.check()?;
            while let Some(ended) = self.clients.try_join_next() {
                ended??;
            }
            if is_done(self) {
                return Ok(());
            }
            if start.elapsed() > STEP_MAX {
                let folder = self.servers.folder.display();
                return Err(Error::other(format!(
                    "the cluster has stopped answering: see the logs in {folder}"
                )));
            }
            sleep(Duration::from_millis(10)).await;
        }
    }
}

async fn work<M: Machine>(
    id: u32,
    mut client: MachineClient<M>,
    start: Instant,
    shared: Rc<RefCell<Shared<M>>>,
) -> io::Result<()> {
    loop {
        let Some(request) = shared.borrow_mut().next_request() else {
            return Ok(());
        };
        let called = start.elapsed().as_nanos() as u64;
        let reply = match &request {
            Request::Command(command) => client.command(command).await?,
            Request::Query(query) => client.query(query).await?,
        };
        shared.borrow_mut().calls.push(Call {
            client: id,
            request,
            reply,
            called,
            returned: start.elapsed().as_nanos() as u64,
        });
        sleep(THINK).await;
    }
}
