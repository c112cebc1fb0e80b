//! The ways to keep the texts.

use redb::{Database, Durability, ReadableDatabase, ReadableTable, TableDefinition};
use rusqlite::{Connection, OptionalExtension};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write;

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

pub trait Engine: Send {
    /// A key that was never written has the empty text.
    fn get(&mut self, key: &str) -> Result<String>;
    fn set(&mut self, key: &str, text: &str) -> Result<()>;
}

const STORE: &str = "store";
const DRAFT: &str = "draft";

pub fn open(name: &str, syncs: bool) -> Result<Box<dyn Engine>> {
    settle_files()?;
    Ok(match name {
        "log" => Box::new(Log::open(syncs)?),
        "redb" => Box::new(Redb::open(syncs)?),
        "sqlite" => Box::new(open_sqlite("DELETE", syncs)?),
        "sqlite-wal" => Box::new(open_sqlite("WAL", syncs)?),
        _ => return Err(format!("no engine is called {name}").into()),
    })
}

/// Makes sure that what the engine will read is on the disk. None of them does that itself, although the cache may
/// have writes that an earlier process has not synced, or whose sync has failed.
fn settle_files() -> Result<()> {
    for entry in fs::read_dir(".")? {
        let file = File::open(entry?.path())?;
        file.sync_all()?;
        rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed)?;
    }
    sync_folder()
}

fn sync_folder() -> Result<()> {
    Ok(File::open(".")?.sync_all()?)
}

/// Makes the draft the store, so that a crash leaves either the old one or the new.
fn publish_draft() -> Result<()> {
    File::open(DRAFT)?.sync_all()?;
    fs::rename(DRAFT, STORE)?;
    sync_folder()
}

/// A line with a checksum for each write.
struct Log {
    file: File,
    texts: BTreeMap<String, String>,
    syncs: bool,
}

impl Log {
    fn open(syncs: bool) -> Result<Self> {
        let old = if fs::exists(STORE)? {
            fs::read(STORE)?
        } else {
            Vec::new()
        };
        let mut texts = BTreeMap::new();
        for line in String::from_utf8_lossy(&old).split_inclusive('\n') {
            let record = line
                .split_once(' ')
                .and_then(|(_, rest)| rest.trim_end_matches('\n').split_once('='));
            let Some((key, text)) = record.filter(|(key, text)| encode(key, text) == line) else {
                // A crash has torn this write, so neither it nor a later one was acknowledged.
                break;
            };
            texts.insert(key.to_owned(), text.to_owned());
        }
        // A new file has no torn end, and no outdated lines.
        _ = fs::remove_file(DRAFT);
        let mut file = File::create(DRAFT)?;
        for (key, text) in &texts {
            file.write_all(encode(key, text).as_bytes())?;
        }
        publish_draft()?;
        Ok(Self { file, texts, syncs })
    }
}

fn encode(key: &str, text: &str) -> String {
    let mut checksum = DefaultHasher::new();
    (key, text).hash(&mut checksum);
    format!("{:x} {key}={text}\n", checksum.finish())
}

impl Engine for Log {
    fn get(&mut self, key: &str) -> Result<String> {
        Ok(self.texts.get(key).cloned().unwrap_or_default())
    }

    fn set(&mut self, key: &str, text: &str) -> Result<()> {
        self.file.write_all(encode(key, text).as_bytes())?;
        if self.syncs {
            self.file.sync_data()?;
        }
        self.texts.insert(key.to_owned(), text.to_owned());
        Ok(())
    }
}

struct Redb {
    database: Database,
    syncs: bool,
}

const TABLE: TableDefinition<&str, &str> = TableDefinition::new("texts");

impl Redb {
    fn open(syncs: bool) -> Result<Self> {
        // redb cannot open a file whose creation a crash has interrupted.
        if !fs::exists(STORE)? {
            _ = fs::remove_file(DRAFT);
            let database = Database::create(DRAFT)?;
            let transaction = database.begin_write()?;
            transaction.open_table(TABLE)?;
            transaction.commit()?;
            drop(database);
            publish_draft()?;
        }
        let database = Database::open(STORE)?;
        Ok(Self { database, syncs })
    }
}

impl Engine for Redb {
    fn get(&mut self, key: &str) -> Result<String> {
        let table = self.database.begin_read()?.open_table(TABLE)?;
        let found = table.get(key)?;
        Ok(found.map(|text| text.value().to_owned()).unwrap_or_default())
    }

    fn set(&mut self, key: &str, text: &str) -> Result<()> {
        let mut transaction = self.database.begin_write()?;
        if !self.syncs {
            transaction.set_durability(Durability::None)?;
        }
        transaction.open_table(TABLE)?.insert(key, text)?;
        Ok(transaction.commit()?)
    }
}

fn open_sqlite(journal: &str, syncs: bool) -> Result<Connection> {
    let connection = Connection::open(STORE)?;
    // `FULL` would not sync the removal of the journal, and so could lose the last commit.
    let level = if syncs { "EXTRA" } else { "OFF" };
    connection.execute_batch(&format!("PRAGMA synchronous = {level}"))?;
    // This gives a row first, and commits after that. `execute_batch` would stop at the row and drop an error of the
    // commit. SQLite would then log beside an empty database, and delete that log at its next start.
    let mut pragma = connection.prepare(&format!("PRAGMA journal_mode = {journal}"))?;
    pragma.query_map([], |_| Ok(()))?.collect::<rusqlite::Result<()>>()?;
    drop(pragma);
    connection.execute_batch("CREATE TABLE IF NOT EXISTS texts (key TEXT PRIMARY KEY, text TEXT)")?;
    Ok(connection)
}

impl Engine for Connection {
    fn get(&mut self, key: &str) -> Result<String> {
        let found = self.query_row("SELECT text FROM texts WHERE key = ?", [key], |row| row.get(0));
        Ok(found.optional()?.unwrap_or_default())
    }

    fn set(&mut self, key: &str, text: &str) -> Result<()> {
        self.execute("REPLACE INTO texts VALUES (?, ?)", [key, text])?;
        Ok(())
    }
}
