//! The job table of `apalis`: a job for each shard, and a named queue for each build.
//!
//! `apalis` has no calls that hold jobs back, reorder them or revive them, so those statements are ours. They find the
//! jobs of a sweep by their idempotency keys, `SWEEP/SHARD`.

use crate::database::{Error, Pool, Queue, with_pool};
use crate::sweeps::{State, Sweep};
use apalis::prelude::{Task, TaskBuilder};
use serde::{Deserialize, Serialize};
use sqlx::{AssertSqlSafe, PgConnection, SqliteConnection};

/// A shard that was started this many times without a result becomes a dead letter.
pub const ATTEMPTS_MAX: usize = 10;
/// The start time of a job that is held back: the year 9999, in seconds since 1970.
const NEVER: u64 = 253_370_764_800;
/// The condition for a dead letter.
const DEAD: &str = "(status = 'Killed' OR (status = 'Failed' AND attempts >= max_attempts))";
/// The condition for a job of the sweep `$1`.
const OF_SWEEP: &str = "idempotency_key LIKE $1 || '/%'";
/// The condition for a job of the sweep `$1` without a complete result. A result is stored before its job is done.
const LACKS_RESULT: &str =
    "idempotency_key NOT IN (SELECT sweep || '/' || shard FROM squall_shards WHERE sweep = $1 AND is_complete)";

/// One shard of one sweep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Job {
    /// The [`Sweep::id`].
    pub sweep: String,
    /// The shard number, from 1 to `shards`.
    pub shard: u64,
    /// The [`Sweep::shards`].
    pub shards: u64,
}

/// The shards of a sweep that have no complete result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, sqlx::FromRow)]
pub struct Backlog {
    /// Shards waiting for a worker.
    #[sqlx(try_from = "i64")]
    pub waiting: u64,
    /// Shards leased to a worker, which may have died since.
    #[sqlx(try_from = "i64")]
    pub leased: u64,
    /// Shards abandoned after [`ATTEMPTS_MAX`] attempts.
    #[sqlx(try_from = "i64")]
    pub dead: u64,
}

/// A connection through which the jobs of a sweep can be added.
pub(crate) trait Push {
    async fn push_jobs(&mut self, sweep: &Sweep) -> Result<(), Error>;
}

impl Push for PgConnection {
    async fn push_jobs(&mut self, sweep: &Sweep) -> Result<(), Error> {
        Ok(apalis_postgres::queries::push_tasks(self, &sweep.build, tasks(sweep)).await?)
    }
}

impl Push for SqliteConnection {
    async fn push_jobs(&mut self, sweep: &Sweep) -> Result<(), Error> {
        Ok(apalis_sqlite::queries::push_tasks(self, &sweep.build, &tasks(sweep)).await?)
    }
}

fn tasks(sweep: &Sweep) -> Vec<Task<Vec<u8>>> {
    let task = |shard| {
        let job = Job {
            sweep: sweep.id.clone(),
            shard,
            shards: sweep.shards,
        };
        TaskBuilder::new(serde_json::to_vec(&job).expect("a job is JSON"))
            .idempotency_key(format!("{}/{shard}", sweep.id))
            .max_attempts(ATTEMPTS_MAX)
            .priority(sweep.priority.into())
            // A time far in the past is independent of host clocks. It orders the shards and lets sweeps take turns.
            .run_at_timestamp(if sweep.state == State::Active { shard } else { NEVER })
            .build()
    };
    (1..=sweep.shards).map(task).collect()
}

impl Pool {
    fn jobs(&self) -> &'static str {
        match self {
            Self::Postgres(_) => "apalis.jobs",
            Self::Sqlite(_) => "Jobs",
        }
    }

    /// Returns the statement that applies the priority and state of sweep `$1` to its jobs.
    pub(crate) fn reschedule(&self) -> AssertSqlSafe<String> {
        let time = match self {
            Self::Postgres(_) => "to_timestamp",
            Self::Sqlite(_) => "",
        };
        AssertSqlSafe(format!(
            "UPDATE {} SET priority = s.priority, run_at = {time}(CASE s.state
                 WHEN 'active' THEN CAST(substr(idempotency_key, length(s.id) + 2) AS BIGINT) ELSE {NEVER} END)
             FROM squall_sweeps s WHERE s.id = $1 AND {OF_SWEEP} AND status <> 'Done'",
            self.jobs()
        ))
    }
}

impl Queue {
    /// Counts the unfinished shards of a sweep.
    pub fn backlog(&self, sweep: &str) -> Result<Backlog, Error> {
        let count = AssertSqlSafe(format!(
            "SELECT COUNT(*) FILTER (WHERE status IN ('Pending', 'Failed') AND NOT {DEAD}) AS waiting,
                    COUNT(*) FILTER (WHERE status IN ('Queued', 'Running')) AS leased,
                    COUNT(*) FILTER (WHERE {DEAD}) AS dead
             FROM {} WHERE {OF_SWEEP} AND status <> 'Done' AND {LACKS_RESULT}",
            self.pool.jobs()
        ));
        with_pool!(self, |pool| sqlx::query_as(count).bind(sweep).fetch_one(pool).await?)
    }

    /// Requeues a sweep's dead letters and any shards whose results were deleted. Returns how many were requeued.
    pub fn revive(&self, sweep: &str) -> Result<u64, Error> {
        let revive = AssertSqlSafe(format!(
            "UPDATE {} SET status = 'Pending', attempts = 0, lock_by = NULL, lock_at = NULL, done_at = NULL
             WHERE {OF_SWEEP} AND (status = 'Done' OR {DEAD}) AND {LACKS_RESULT}",
            self.pool.jobs()
        ));
        with_pool!(self, |pool| {
            let mut transaction = pool.begin().await?;
            let revived = sqlx::query(revive).bind(sweep).execute(&mut *transaction).await?;
            sqlx::query(self.pool.reschedule())
                .bind(sweep)
                .execute(&mut *transaction)
                .await?;
            transaction.commit().await?;
            revived.rows_affected()
        })
    }
}
