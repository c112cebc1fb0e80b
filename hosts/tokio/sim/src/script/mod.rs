//! A test that is written as hosts and clients: [`Sim`].
//!
//! `control` is what such a test can do to its world, and `plan` checks it and makes a scenario of it.

mod control;
mod plan;

pub(crate) use control::{STAYS_DOWN, Script};
pub use control::{crash, lookup, partition, partition_oneway, repair, restart};
pub(crate) use plan::Plan;

use super::binary::Binary;
use super::error::Error;
use std::path::PathBuf;
use std::pin::Pin;
use std::time::Duration;

type Work = Pin<Box<dyn Future<Output = Result<(), Error>>>>;

/// A host or a client.
struct Program {
    name: String,
    start: Box<dyn Fn() -> Work + Send + Sync>,
    /// What a host runs in place of `start`.
    binary: Option<Binary>,
}

impl Program {
    fn new<F>(name: String, start: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<(), Error>> + 'static,
    {
        Self {
            name,
            start: Box::new(move || Box::pin(start())),
            binary: None,
        }
    }
}

/// A kind of fault that strikes at random, if a test [asks for it](Sim::faults).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Fault {
    /// A host is cut off for a while, and its connections may break.
    Partitions,
    /// A host loses its power and starts again. What it has not synced may be lost.
    Crashes,
    /// A host stands still for a while.
    Pauses,
    /// Packets are lost, repeated and reordered, and connections may break.
    Loss,
}

/// A test of some hosts, which passes if in every seed all its clients return `Ok` and nothing panics.
///
/// ```ignore
/// #[test]
/// fn a_ping_outlasts_a_partition() {
///     Sim::new()
///         .host("server", || async { Ok(my_crate::serve("0.0.0.0:7000").await?) })
///         .client("alice", || async {
///             sim::partition("alice", "server");
///             let ping = tokio::spawn(my_crate::ping("server:7000"));
///             tokio::time::sleep(Duration::from_secs(1)).await;
///             sim::repair("alice", "server");
///             Ok(ping.await??)
///         })
///         .run();
/// }
/// ```
///
/// Each run is made in a copy of the process. So the clients may share values, such as an `Arc<Barrier>`, and each run
/// finds them new. But the code after [`run`](Self::run) does not see what a run did to them: assert in a client. Hosts
/// share such values too, unless they have [processes of their own](Self::own_processes).
#[must_use = "call `run`"]
#[non_exhaustive]
pub struct Sim {
    hosts: Vec<Program>,
    clients: Vec<Program>,
    pub(super) seeds: u64,
    /// `None` draws another each time.
    pub(super) first_seed: Option<u64>,
    pub(super) faults: Vec<Fault>,
    timeout: Duration,
    settings: Vec<(String, String)>,
    pub(super) folder: PathBuf,
    pub(super) has_own_processes: bool,
    pub(super) declared: Vec<PathBuf>,
}

impl Default for Sim {
    fn default() -> Self {
        Self::new()
    }
}

impl Sim {
    /// Starts a test of 100 seeds without random faults, whose clients have a simulated minute.
    pub fn new() -> Self {
        Self {
            hosts: Vec::new(),
            clients: Vec::new(),
            seeds: 100,
            first_seed: Some(0),
            faults: Vec::new(),
            timeout: Duration::from_secs(60),
            settings: Vec::new(),
            folder: "capsules".into(),
            has_own_processes: cfg!(feature = "processes"),
            declared: Vec::new(),
        }
    }

    /// Adds a machine with a disk, which others reach as `name`. It calls `start` at first and after each crash. The
    /// test fails if that returns an error. There can be 64.
    pub fn host<F>(mut self, name: impl Into<String>, start: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<(), Error>> + 'static,
    {
        self.hosts.push(Program::new(name.into(), start));
        self
    }

    /// Adds a machine with a disk that starts `binary`, at first and after each crash. The test fails if that exits, or
    /// if one of its threads panics.
    pub fn binary(mut self, name: impl Into<String>, binary: Binary) -> Self {
        // On a platform without processes for hosts, this says so.
        let copy = binary.clone();
        let mut host = Program::new(name.into(), move || std::future::ready(copy.exec()));
        host.binary = Some(binary);
        self.hosts.push(host);
        self
    }

    /// Sets whether each boot of a host is a process of its own, with its own statics, threads and `std::fs`. It then
    /// has a copy of what its closure holds, and shares nothing with other hosts or with the clients.
    ///
    /// Otherwise the hosts share the run's process, which is faster. The default is whether `squall-tokio` has its
    /// feature `processes`, as it has after `squall new tokio`. A [`binary`](Self::binary) always has its own process.
    pub fn own_processes(mut self, own: bool) -> Self {
        self.has_own_processes = own;
        self
    }

    /// Lets all hosts with processes of their own read a real file or folder: see [`Binary::reading`].
    pub fn reading(mut self, path: impl Into<PathBuf>) -> Self {
        self.declared.push(path.into());
        self
    }

    /// Adds a machine that calls `start` once, and must return `Ok` in time. It never crashes, has no disk, and reaches
    /// only hosts. There can be 256.
    pub fn client<F>(mut self, name: impl Into<String>, start: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<(), Error>> + 'static,
    {
        self.clients.push(Program::new(name.into(), start));
        self
    }

    /// Sets the number of seeds. By default they count from 0, so a test does the same each time.
    pub fn seeds(mut self, count: u64) -> Self {
        self.seeds = count;
        self
    }

    /// Counts the seeds from `seed`. The variable `SQUALL_FIRST_SEED` overrides this.
    pub fn first_seed(mut self, seed: u64) -> Self {
        self.first_seed = Some(seed);
        self
    }

    /// Draws other seeds each time that the test runs, and prints the first. `SQUALL_FIRST_SEED=fresh` does the same
    /// for every test.
    pub fn fresh_seeds(mut self) -> Self {
        self.first_seed = None;
        self
    }

    /// Adds random faults, so clients must expect errors and try again. The faults go on for one to four times as long
    /// as the test takes without them, and for ten minutes at most. The [timeout](Self::timeout) counts from their end.
    pub fn faults(mut self, faults: impl IntoIterator<Item = Fault>) -> Self {
        self.faults.extend(faults);
        self
    }

    /// Sets the simulated time within which all clients must return, up to 23 hours.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Sets a key of the test's scenario, such as `network.latency` to `10ms..50ms`.
    pub fn set(mut self, key: &str, value: &str) -> Self {
        self.settings.push((key.to_owned(), value.to_owned()));
        self
    }

    /// Sets the folder below which failures are saved, in place of `capsules` in the working directory.
    pub fn keeping_in(mut self, folder: impl Into<PathBuf>) -> Self {
        self.folder = folder.into();
        self
    }
}
