//! A database-backed job queue for the shards of sweeps, with tables for their results.
//!
//! There is no server: every process opens the database, which is PostgreSQL for many hosts or an SQLite file for one.
//! Leases, heartbeats and retries belong to [`apalis`]. A job is delivered at least once, and a result is keyed by its
//! shard, so each shard counts exactly once. Runs are deterministic, so it does not matter which delivery's result is
//! kept. This crate runs nothing: plans and journals are opaque to it.
//!
//! `apalis` was chosen because it supports both databases; `graphile_worker` and `pgmq` are for PostgreSQL.
//!
//! | module | owns |
//! |---|---|
//! | `address` | URLs and paths, and warnings about their options |
//! | `database` | connections, the schema and its version |
//! | `sweeps` | submitting, pausing and listing sweeps |
//! | `results` | the journals of shards, and failures |
//! | `jobs` | everything that touches the job table of `apalis` |
//! | `worker` | taking leases, also across outages of the database |
//!
//! All calls block. The async runtime is internal.
//!
//! ```
//! use squall_queue::{Address, Queue};
//!
//! let folder = tempfile::tempdir()?;
//! let address: Address = folder.path().join("queue.db").display().to_string().parse()?;
//! assert!(Queue::open(&address).is_err(), "only `create` sets a database up");
//! assert!(Queue::create(&address)?.sweeps()?.is_empty());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod address;
mod database;
mod jobs;
mod results;
mod sweeps;
mod tls;
mod tunnel;
mod worker;

pub use address::Address;
pub use database::{Error, Queue};
pub use jobs::{ATTEMPTS_MAX, Backlog, Job, Outlook};
pub use results::{Finding, Host, ShardResult};
pub use sweeps::{State, Sweep};
pub use worker::{Event, Lease, Worker};
