//! Queue addresses, database connections and schema versions.

use apalis_postgres::PostgresStorage;
use apalis_sqlite::SqliteStorage;
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use sqlx::sqlite::{SqliteConnectOptions, SqlitePoolOptions};
use sqlx::{ConnectOptions, Connection, PgPool, SqlitePool};
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;
use tokio::runtime::Runtime;

/// The version of `schema.sql`.
const VERSION: i64 = 1;
/// The timeout for connecting, and for acquiring the lock on an SQLite file.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for any call. A connection to a host that has vanished would otherwise never fail.
const CALL_TIMEOUT: Duration = Duration::from_secs(120);
/// One connection carries heartbeats while the other carries a result.
const CONNECTIONS: u32 = 2;
/// The maximum number of setup attempts. Processes that set up the same database concurrently collide and retry.
const SETUP_ATTEMPTS: u32 = 8;

/// The address of a queue: `postgres://USER@HOST/NAME`, or the path of an SQLite file. It is displayed without its
/// password.
#[derive(Clone)]
pub struct Address(Location);

#[derive(Clone)]
enum Location {
    Postgres(Box<PgConnectOptions>),
    Sqlite(PathBuf),
}

impl Address {
    /// The path, if this is an SQLite file.
    pub fn file(&self) -> Option<&Path> {
        match &self.0 {
            Location::Sqlite(path) => Some(path),
            Location::Postgres(_) => None,
        }
    }
}

impl FromStr for Address {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let bad = |why: &str| Error::BadAddress(why.to_owned());
        let path = match text.split_once(':') {
            Some(("postgres" | "postgresql", rest)) if rest.starts_with("//") => {
                // Otherwise part of the password would be parsed as the host or database name, which errors display.
                let (place, query) = rest[2..].split_once('?').unwrap_or((&rest[2..], ""));
                let name = place.split_once(['/', '#']).map_or("", |(_, name)| name);
                if name.contains(['@', '=']) || query.contains('@') {
                    return Err(bad(
                        "the characters @ / ? # in a password must be percent-encoded, and `?` begins the options",
                    ));
                }
                let options = text.parse().map_err(|error: sqlx::Error| bad(&error.to_string()))?;
                return Ok(Self(Location::Postgres(Box::new(options))));
            }
            Some(("postgres" | "postgresql", _)) => return Err(bad("`//` must follow the scheme")),
            Some(("sqlite", path)) => path.strip_prefix("//").unwrap_or(path),
            _ if text.contains("://") => return Err(bad("its scheme is not supported")),
            _ if looks_like_a_server(text) => return Err(bad("it is not a URL")),
            _ => text,
        };
        if path.is_empty() || path == ":memory:" {
            return Err(bad("it names no file"));
        }
        Ok(Self(Location::Sqlite(path.into())))
    }
}

/// Returns whether a string without a scheme was meant for a server, and so must not be displayed or used as a file
/// name.
fn looks_like_a_server(text: &str) -> bool {
    let has_login = text.split_once('@').is_some_and(|(login, _)| login.contains(':'));
    has_login || ["host=", "dbname=", "password="].iter().any(|key| text.contains(key))
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Location::Sqlite(path) => path.display().fmt(f),
            Location::Postgres(options) => {
                let (user, host, port) = (options.get_username(), options.get_host(), options.get_port());
                let name = options.get_database().unwrap_or(user);
                write!(f, "postgres://{user}@{host}:{port}/{name}")
            }
        }
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// An error from a queue operation.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The text is not an address.
    #[error("{0}; write postgres://USER@HOST/NAME, or the path of an SQLite file")]
    BadAddress(String),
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

/// Runs the same statements on either kind of database, and waits for them.
macro_rules! with_pool {
    ($queue:expr, |$pool:ident| $body:expr) => {
        $queue.wait(async {
            Ok(match &$queue.pool {
                $crate::database::Pool::Postgres($pool) => $body,
                $crate::database::Pool::Sqlite($pool) => $body,
            })
        })
    };
}
pub(crate) use with_pool;

/// An open queue. Every method fails with an [`Error`] when the database does, and is safe to call again.
#[derive(Debug)]
pub struct Queue {
    pub(crate) pool: Pool,
    pub(crate) runtime: Runtime,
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
        let pool = runtime.block_on(within(CONNECT_TIMEOUT, pool(&address.0)));
        let pool = pool.map_err(Error::Unreachable)?;
        Ok(Self { pool, runtime })
    }

    fn is_set_up(&self) -> Result<bool, Error> {
        let exists = match self.pool {
            Pool::Postgres(_) => "SELECT COUNT(to_regclass('squall_schema'))",
            Pool::Sqlite(_) => "SELECT COUNT(*) FROM sqlite_master WHERE name = 'squall_schema'",
        };
        with_pool!(self, |pool| {
            let tables = sqlx::query_scalar::<_, i64>(exists).fetch_one(pool).await;
            if tables.map_err(Error::Unreachable)? == 0 {
                return Ok(false);
            }
            match sqlx::query_scalar("SELECT version FROM squall_schema")
                .fetch_one(pool)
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
                // A migration that fails keeps its lock, so its connection must not go back to the pool.
                Pool::Postgres(pool) => {
                    let mut connection = pool.acquire().await?.detach();
                    PostgresStorage::migrations()
                        .run(&mut connection)
                        .await
                        .map_err(sqlx::Error::from)?;
                }
                // `SqliteStorage::setup` would switch syncs off.
                Pool::Sqlite(pool) => {
                    sqlx::query("PRAGMA journal_mode = WAL").execute(pool).await?;
                    SqliteStorage::migrations().run(pool).await.map_err(sqlx::Error::from)?;
                }
            }
            Ok(())
        })?;
        with_pool!(self, |pool| {
            let mut transaction = pool.begin().await?;
            sqlx::raw_sql(include_str!("schema.sql"))
                .execute(&mut *transaction)
                .await?;
            let version = sqlx::query("INSERT INTO squall_schema VALUES ($1)").bind(VERSION);
            version.execute(&mut *transaction).await?;
            transaction.commit().await?;
        })
    }
}

impl Drop for Queue {
    /// The last connection to an SQLite file folds its write-ahead log back in, so that the file can be copied alone.
    fn drop(&mut self) {
        let _ = with_pool!(self, |pool| {
            let _ = tokio::time::timeout(Duration::from_secs(1), pool.close()).await;
        });
    }
}

async fn pool(location: &Location) -> Result<Pool, sqlx::Error> {
    match location {
        Location::Postgres(options) => {
            // A pool would retry until it times out, and then report the timeout instead of the cause.
            options.connect().await?.close().await?;
            let pool = PgPoolOptions::new()
                .max_connections(CONNECTIONS)
                .acquire_timeout(CONNECT_TIMEOUT);
            Ok(Pool::Postgres(pool.connect_lazy_with((**options).clone())))
        }
        Location::Sqlite(path) => {
            let file = SqliteConnectOptions::new().filename(path).create_if_missing(true);
            let pool = SqlitePoolOptions::new().max_connections(CONNECTIONS);
            Ok(Pool::Sqlite(
                pool.connect_with(file.busy_timeout(CONNECT_TIMEOUT)).await?,
            ))
        }
    }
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
