//! A small store with a log and snapshots, into which one mistake at a time can be planted.
//!
//! `logs/N` has the writes that came after `snapshots/latest`, which says where they begin. Both hold records.

use squall_tokio::fs::{self, File};
use squall_tokio::io::AsyncWriteExt;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{Error, Result};

/// `docs/reference/crashes.md` has the source of the rule that each breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mistake {
    NoSyncOfLog,
    NoSyncBeforeRename,
    NoDirectorySyncAfterRename,
    NoDirectorySyncAfterCreation,
    NoSyncOfNewDirectory,
    SyncsWrongDirectory,
    ReplacesByTruncation,
    RemovesLogsFirst,
    TrustsLength,
    TrustsTrailer,
    TakesTornEndForDamage,
    AppendsAfterTornEnd,
    RetriesFailedSync,
    IgnoresShortWrite,
    IgnoresFullDisk,
    TrustsCacheAfterRestart,
    TrustsOrderOfListing,
}

use Mistake::*;

pub const MISTAKES: [Mistake; 17] = [
    NoSyncOfLog,
    NoSyncBeforeRename,
    NoDirectorySyncAfterRename,
    NoDirectorySyncAfterCreation,
    NoSyncOfNewDirectory,
    SyncsWrongDirectory,
    ReplacesByTruncation,
    RemovesLogsFirst,
    TrustsLength,
    TrustsTrailer,
    TakesTornEndForDamage,
    AppendsAfterTornEnd,
    RetriesFailedSync,
    IgnoresShortWrite,
    IgnoresFullDisk,
    TrustsCacheAfterRestart,
    TrustsOrderOfListing,
];

/// A record is a checksum, a line amid padding, and a trailer. It lies in several sectors.
const RECORD_BYTES: usize = 1_200;
const TEXT_START: usize = 600;
const TRAILER: &[u8] = b"done";
const RECORDS_IN_LOG: usize = 3;
const LOGS_IN_SNAPSHOT: u64 = 3;
const SNAPSHOT: &str = "snapshots/latest";
/// The key under which a snapshot has the number of the first log that follows it.
const FIRST_LOG: &str = "first-log";

pub struct Store {
    mistake: Option<Mistake>,
    texts: BTreeMap<String, String>,
    log: Option<File>,
    log_number: u64,
    records_in_log: usize,
}

fn sum_up(body: &[u8]) -> [u8; 8] {
    let mut hasher = DefaultHasher::new();
    body.hash(&mut hasher);
    hasher.finish().to_le_bytes()
}

fn encode(key: &str, text: &str) -> Vec<u8> {
    let mut record = vec![b' '; TEXT_START];
    record.extend(format!("{key}={text}").bytes());
    record.resize(RECORD_BYTES - TRAILER.len(), b' ');
    record.extend(TRAILER);
    let checksum = sum_up(&record[8..]);
    record[..8].copy_from_slice(&checksum);
    record
}

async fn sync_directory(path: &str) -> Result<()> {
    File::open(path).await?.sync_all().await
}

impl Store {
    fn makes(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    pub async fn open(mistake: Option<Mistake>) -> Result<Self> {
        let mut store = Self {
            mistake,
            texts: BTreeMap::new(),
            log: None,
            log_number: 0,
            records_in_log: 0,
        };
        for directory in ["logs", "snapshots"] {
            fs::create_dir_all(directory).await?;
        }
        if !store.makes(NoSyncOfNewDirectory) {
            sync_directory(".").await?;
        }
        store.recover().await?;
        let last = format!("logs/{}", store.log_number);
        if store.makes(AppendsAfterTornEnd) && fs::try_exists(&last).await? {
            store.log = Some(File::options().append(true).open(last).await?);
            store.log.as_mut().unwrap().sync_all().await?;
            sync_directory("logs").await?;
            return Ok(store);
        }
        store.log_number += 1;
        // What it has read may be only in the page cache.
        if !store.makes(TrustsCacheAfterRestart) {
            store.take_snapshot().await?;
        }
        store.start_log().await?;
        Ok(store)
    }

    async fn recover(&mut self) -> Result<()> {
        if fs::try_exists(SNAPSHOT).await? && !self.replay(SNAPSHOT).await? {
            return Err(Error::other("the snapshot is damaged"));
        }
        let first = self.texts.remove(FIRST_LOG).map_or(0, |text| text.parse().unwrap());
        let mut numbers = list_logs().await?;
        if !self.makes(TrustsOrderOfListing) {
            numbers.sort_unstable();
        }
        numbers.retain(|number| *number >= first);
        self.log_number = numbers.iter().copied().max().unwrap_or(first);
        for number in numbers {
            // A crash can tear only the end of the last log.
            let may_be_torn = number == self.log_number && !self.makes(TakesTornEndForDamage);
            if !self.replay(&format!("logs/{number}")).await? && !may_be_torn {
                return Err(Error::other("a log is damaged"));
            }
        }
        Ok(())
    }

    /// Applies the records of a file up to the first that is not whole, and returns whether all were.
    async fn replay(&mut self, path: &str) -> Result<bool> {
        for record in fs::read(path).await?.chunks(RECORD_BYTES) {
            let is_whole = record.len() == RECORD_BYTES
                && match self.mistake {
                    Some(TrustsLength) => true,
                    Some(TrustsTrailer) => record.ends_with(TRAILER),
                    _ => record[..8] == sum_up(&record[8..]),
                };
            if !is_whole {
                return Ok(false);
            }
            let line = String::from_utf8_lossy(&record[8..RECORD_BYTES - TRAILER.len()]);
            let pair = line.trim().split_once('=').filter(|_| !line.contains('\0'));
            let (key, text) = pair.ok_or_else(|| Error::other("a record cannot be parsed"))?;
            self.texts.insert(key.to_owned(), text.to_owned());
        }
        Ok(true)
    }

    pub fn get(&self, key: &str) -> String {
        self.texts.get(key).cloned().unwrap_or_default()
    }

    /// After an error, the store must be opened again.
    pub async fn set(&mut self, key: &str, text: &str) -> Result<()> {
        if self.records_in_log == RECORDS_IN_LOG {
            self.log_number += 1;
            if self.log_number.is_multiple_of(LOGS_IN_SNAPSHOT) {
                self.take_snapshot().await?;
            }
            self.start_log().await?;
        }
        let log = self.log.as_mut().unwrap();
        match self.mistake {
            Some(IgnoresShortWrite) => _ = log.write(&encode(key, text)).await?,
            _ => log.write_all(&encode(key, text)).await?,
        }
        // Tokio reports the error of a write here.
        let flushed = log.flush().await;
        if self.mistake != Some(IgnoresFullDisk) {
            flushed?;
        }
        match self.mistake {
            Some(NoSyncOfLog) => {}
            Some(RetriesFailedSync) => while log.sync_data().await.is_err() {},
            _ => log.sync_data().await?,
        }
        self.records_in_log += 1;
        self.texts.insert(key.to_owned(), text.to_owned());
        Ok(())
    }

    async fn start_log(&mut self) -> Result<()> {
        self.log = Some(File::create(format!("logs/{}", self.log_number)).await?);
        self.records_in_log = 0;
        match self.mistake {
            Some(NoDirectorySyncAfterCreation) => Ok(()),
            Some(SyncsWrongDirectory) => sync_directory(".").await,
            _ => sync_directory("logs").await,
        }
    }

    /// Takes the place of all logs before the current one.
    async fn take_snapshot(&mut self) -> Result<()> {
        if self.makes(RemovesLogsFirst) {
            remove_logs().await?;
        }
        let mut bytes = encode(FIRST_LOG, &self.log_number.to_string());
        bytes.extend(self.texts.iter().flat_map(|(key, text)| encode(key, text)));
        let path = if self.makes(ReplacesByTruncation) {
            SNAPSHOT
        } else {
            "snapshots/draft"
        };
        let mut draft = File::create(path).await?;
        draft.write_all(&bytes).await?;
        draft.flush().await?;
        if !self.makes(NoSyncBeforeRename) {
            draft.sync_all().await?;
        }
        fs::rename(path, SNAPSHOT).await?;
        if !self.makes(NoDirectorySyncAfterRename) {
            sync_directory("snapshots").await?;
        }
        remove_logs().await
    }
}

async fn list_logs() -> Result<Vec<u64>> {
    let mut numbers = Vec::new();
    let mut entries = fs::read_dir("logs").await?;
    while let Some(entry) = entries.next_entry().await? {
        numbers.push(entry.file_name().to_string_lossy().parse().unwrap());
    }
    Ok(numbers)
}

async fn remove_logs() -> Result<()> {
    for number in list_logs().await? {
        fs::remove_file(format!("logs/{number}")).await?;
    }
    Ok(())
}
