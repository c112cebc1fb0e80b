//! Database connections and schema versions.
//!
//! A process has one connection to PostgreSQL, and keeps it: connecting for each heartbeat would cost the server more
//! than all its other work. No call relies on its session, so more workers than the server admits can share a pooler.

use crate::address::{Address, Location};
use crate::tunnel::{self, SocketFolder};
use apalis_postgres::PostgresStorage;
use apalis_sqlite::SqliteStorage;
use sqlx::postgres::PgPoolOptions;
use sqlx::sqlite::{SqliteConnectOptions, SqlitePoolOptions};
use sqlx::{ConnectOptions, Connection, PgConnection, PgPool, PgTransaction, SqlitePool};
use std::io;
use std::path::Path;
use std::time::Duration;
use tokio::runtime::Runtime;

/// The version of `schema.sql`.
const VERSION: i64 = 1;
/// The timeout for connecting, and for acquiring the lock on an SQLite file.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for any call. A connection to a host that has vanished would otherwise never fail.
const CALL_TIMEOUT: Duration = Duration::from_secs(120);
/// One connection to SQLite carries heartbeats while the other carries a result.
const SQLITE_CONNECTIONS: u32 = 2;
/// The key of PostgreSQL's advisory lock for setting a queue up.
const SETUP_LOCK: i64 = i64::from_be_bytes(*b"squall-1");
/// The maximum number of setup attempts. Processes that set up the same database concurrently collide and retry.
const SETUP_ATTEMPTS: u32 = 8;

/// An error from a queue operation.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The text is not an address.
    #[error("{0}; write postgres://USER@HOST/NAME, or the path of an SQLite file")]
    BadAddress(String),
    /// An option or a variable is invalid, or asks for a check that cannot be made.
    #[error("{0}")]
    BadSetting(String),
    /// The database cannot be reached, or is not a database.
    #[error("cannot be opened: {0}; check the address, the permissions, and that the database is up")]
    Unreachable(sqlx::Error),
    /// Nothing was ever submitted here.
    #[error("there is no queue here; check the address, or submit a sweep first")]
    NoQueue,
    /// The tables belong to a different version of this crate. They have not been touched.
    #[error(
        "its tables have version {0}, and this program needs version {VERSION}; use the program that created them, or another database"
    )]
    OtherVersion(i64),
    /// A statement failed.
    #[error(transparent)]
    Database(#[from] sqlx::Error),
    /// The job queue on PostgreSQL failed.
    #[error(transparent)]
    PostgresJobs(#[from] apalis_postgres::Error),
    /// The job queue on SQLite failed.
    #[error(transparent)]
    SqliteJobs(#[from] apalis_sqlite::Error),
    /// A thread or directory could not be created, or the database timed out.
    #[error(transparent)]
    Io(#[from] io::Error),
}

#[derive(Clone, Debug)]
pub(crate) enum Pool {
    Postgres(PgPool),
    Sqlite(SqlitePool),
}

/// Runs the same statements on either kind of database in one transaction, and waits for them.
///
/// Even a single statement needs the transaction. The driver prepares and executes it in two round trips, between which
/// a pooler could otherwise change the server's connection.
macro_rules! in_transaction {
    ($queue:expr, |$connection:ident| $body:expr) => {
        $queue.wait(async {
            Ok(match &$queue.pool {
                $crate::database::Pool::Postgres(pool) => in_transaction!(@on pool, $connection, $body),
                $crate::database::Pool::Sqlite(pool) => in_transaction!(@on pool, $connection, $body),
            })
        })
    };
    (@on $pool:ident, $connection:ident, $body:expr) => {{
        let mut transaction = $pool.begin().await?;
        let $connection = &mut *transaction;
        let answer = $body;
        transaction.commit().await?;
        answer
    }};
}
pub(crate) use in_transaction;

/// An open queue. Every method fails with an [`Error`] when the database does, and is safe to call again.
#[derive(Debug)]
pub struct Queue {
    pub(crate) pool: Pool,
    pub(crate) runtime: Runtime,
    _tunnel: Option<SocketFolder>,
}

impl Queue {
    /// Opens an existing queue.
    ///
    /// # Errors
    /// If the database cannot be reached, has no queue, or has a queue of a different version.
    pub fn open(address: &Address) -> Result<Self, Error> {
        if matches!(address.file().map(Path::try_exists), Some(Ok(false))) {
            return Err(Error::NoQueue);
        }
        let queue = Self::connect(address)?;
        queue.is_set_up()?.then_some(queue).ok_or(Error::NoQueue)
    }

    /// Opens a queue, creating its tables and file if they are missing.
    ///
    /// # Errors
    /// If the database cannot be reached or written, or has a queue of a different version.
    pub fn create(address: &Address) -> Result<Self, Error> {
        if let Some(folder) = address.file().and_then(Path::parent) {
            std::fs::create_dir_all(folder).map_err(|error| Error::Unreachable(error.into()))?;
        }
        let queue = Self::connect(address)?;
        let mut attempts = 0;
        while !queue.is_set_up()? {
            attempts += 1;
            match queue.set_up() {
                Ok(()) => {}
                Err(error) if attempts == SETUP_ATTEMPTS => return Err(error),
                Err(_) => queue.sleep(Duration::from_millis(50) * attempts),
            }
        }
        // The connection may be older than the extension.
        if let Pool::Postgres(pool) = &queue.pool {
            queue.wait(async { Ok(learn_hstore(&mut *pool.acquire().await?).await?) })?;
        }
        Ok(queue)
    }

    /// Blocks for `time`, for example before a retry.
    pub fn sleep(&self, time: Duration) {
        self.runtime.block_on(async { tokio::time::sleep(time).await });
    }

    pub(crate) fn wait<T>(&self, call: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        self.runtime.block_on(within(CALL_TIMEOUT, call))
    }

    fn connect(address: &Address) -> Result<Self, Error> {
        let mut builder = tokio::runtime::Builder::new_multi_thread();
        let runtime = builder.worker_threads(1).enable_all().build()?;
        let pool = runtime.block_on(within(CONNECT_TIMEOUT, pool(&address.location)));
        let (pool, tunnel) = pool.map_err(Error::Unreachable)?;
        Ok(Self {
            pool,
            runtime,
            _tunnel: tunnel,
        })
    }

    fn is_set_up(&self) -> Result<bool, Error> {
        let exists = match self.pool {
            Pool::Postgres(_) => "SELECT COUNT(to_regclass('squall_schema'))",
            Pool::Sqlite(_) => "SELECT COUNT(*) FROM sqlite_master WHERE name = 'squall_schema'",
        };
        in_transaction!(self, |connection| {
            let tables = sqlx::query_scalar::<_, i64>(exists).fetch_one(&mut *connection).await;
            if tables.map_err(Error::Unreachable)? == 0 {
                return Ok(false);
            }
            match sqlx::query_scalar("SELECT version FROM squall_schema")
                .fetch_one(&mut *connection)
                .await?
            {
                VERSION => true,
                other => return Err(Error::OtherVersion(other)),
            }
        })
    }

    fn set_up(&self) -> Result<(), Error> {
        self.wait(async {
            match &self.pool {
                // The migrator's own lock belongs to the session, and would stay behind in a pooler.
                Pool::Postgres(pool) => {
                    let mut transaction = begin_setup(pool).await?;
                    let mut migrations = PostgresStorage::migrations();
                    migrations.set_locking(false);
                    migrations.run(&mut *transaction).await.map_err(sqlx::Error::from)?;
                    transaction.commit().await?;
                }
                // `SqliteStorage::setup` would switch syncs off.
                Pool::Sqlite(pool) => {
                    sqlx::query("PRAGMA journal_mode = WAL").execute(pool).await?;
                    SqliteStorage::migrations().run(pool).await.map_err(sqlx::Error::from)?;
                }
            }
            Ok(())
        })?;
        in_transaction!(self, |connection| {
            sqlx::raw_sql(include_str!("schema.sql"))
                .execute(&mut *connection)
                .await?;
            let version = sqlx::query("INSERT INTO squall_schema VALUES ($1)").bind(VERSION);
            version.execute(&mut *connection).await?;
        })
    }
}

impl Drop for Queue {
    /// The last connection to an SQLite file folds its write-ahead log back in, so that the file can be copied alone.
    fn drop(&mut self) {
        let close = async {
            match &self.pool {
                Pool::Postgres(pool) => pool.close().await,
                Pool::Sqlite(pool) => pool.close().await,
            }
        };
        let _ = self
            .runtime
            .block_on(async { tokio::time::timeout(Duration::from_secs(1), close).await });
    }
}

async fn pool(location: &Location) -> Result<(Pool, Option<SocketFolder>), sqlx::Error> {
    match location {
        Location::Postgres(options, tls) => {
            let (options, tunnel) = tunnel::apply((**options).clone(), tls)?;
            // No column is a float, and PgBouncer refuses a client that sets this.
            let options = options.extra_float_digits(None);
            // A pool would retry until it times out, and then report the timeout instead of the cause.
            options.connect().await?.close().await?;
            let pool = PgPoolOptions::new().max_connections(1).acquire_timeout(CONNECT_TIMEOUT);
            let pool = pool.after_connect(|connection, _| Box::pin(learn_hstore(connection)));
            Ok((Pool::Postgres(pool.connect_lazy_with(options)), tunnel))
        }
        Location::Sqlite(path) => {
            let file = SqliteConnectOptions::new().filename(path).create_if_missing(true);
            let pool = SqlitePoolOptions::new().max_connections(SQLITE_CONNECTIONS);
            let pool = pool.connect_with(file.busy_timeout(CONNECT_TIMEOUT)).await?;
            Ok((Pool::Sqlite(pool), None))
        }
    }
}

/// Begins a transaction that holds [`SETUP_LOCK`]. It waits outside any transaction, because a crowd that waited inside
/// would take all connections of a pooler.
async fn begin_setup(pool: &PgPool) -> Result<PgTransaction<'static>, sqlx::Error> {
    loop {
        let mut transaction = pool.begin().await?;
        let lock = sqlx::query_scalar("SELECT pg_try_advisory_xact_lock($1)").bind(SETUP_LOCK);
        if lock.fetch_one(&mut *transaction).await? {
            return Ok(transaction);
        }
        transaction.rollback().await?;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// Has the driver look up the type `hstore`, if the database has it.
///
/// A pooler needs the statement cache off. The driver then loses a statement in whose rows it first meets a type, as in
/// the one with which `apalis` takes a job, unless that statement is marked as not persistent.
async fn learn_hstore(connection: &mut PgConnection) -> Result<(), sqlx::Error> {
    let mut transaction = connection.begin().await?;
    let exists = sqlx::query_scalar("SELECT to_regtype('hstore') IS NOT NULL");
    if exists.fetch_one(&mut *transaction).await? {
        let select = sqlx::query("SELECT CAST(NULL AS hstore)").persistent(false);
        select.execute(&mut *transaction).await?;
    }
    transaction.commit().await
}

async fn within<T, E: From<io::Error>>(limit: Duration, call: impl Future<Output = Result<T, E>>) -> Result<T, E> {
    let silent = |_| {
        io::Error::new(
            io::ErrorKind::TimedOut,
            format!("no answer within {} s", limit.as_secs()),
        )
    };
    tokio::time::timeout(limit, call).await.map_err(silent)?
}

/// Converts a count to SQL's signed type, saturating.
pub(crate) fn signed(count: u64) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}
