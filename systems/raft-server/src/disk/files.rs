//! Writing files so that a power cut leaves either what was there or what was written.

use crate::options::Mistake;
use std::io::{self, Error, ErrorKind, Seek, SeekFrom, Write};
use std::path::PathBuf;
use std::sync::Arc;
use tokio::fs::{self, File};
use tokio::io::{AsyncReadExt, AsyncSeekExt, AsyncWriteExt};
use tokio::task::spawn_blocking;

/// A long file is synced as it grows. One sync of all of it would hold up those of the log, on the same disk.
const UNSYNCED_BYTES_MAX: usize = 4 << 20;

/// The directory of a node's files.
#[derive(Clone)]
pub(crate) struct Folder {
    pub(crate) path: PathBuf,
    pub(crate) mistake: Option<Mistake>,
}

impl Folder {
    pub(crate) async fn create(&self) -> io::Result<()> {
        let created = match fs::create_dir(&self.path).await {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
            _ => async { File::open(self.path.join("..")).await?.sync_all().await }.await,
        };
        created.map_err(|error| self.explain("", &error))
    }

    /// Returns the whole file, if there is one.
    pub(crate) async fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        let read = async {
            let mut file = File::open(self.path.join(name)).await?;
            let mut bytes = vec![0; file.metadata().await?.len() as usize];
            let len = match self.mistake {
                Some(Mistake::ShortRead) if name == "log" => file.read(&mut bytes).await?,
                _ => file.read_exact(&mut bytes).await?,
            };
            bytes.truncate(len);
            io::Result::Ok(bytes)
        };
        match read.await {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            read => read.map(Some).map_err(|error| self.explain(name, &error)),
        }
    }

    /// Replaces a file, durably, and returns the new one. A crash leaves the old one or the new one.
    pub(crate) async fn replace(&self, name: &'static str, bytes: &[u8]) -> io::Result<File> {
        let replace = async {
            let mut draft = Draft::create(self, name).await?;
            draft.append(bytes).await?;
            draft.finish().await
        };
        replace.await.map_err(|error| self.explain(name, &error))
    }

    pub(crate) async fn remove(&self, name: &str) -> io::Result<()> {
        match fs::remove_file(self.path.join(name)).await {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(self.explain(name, &error)),
            _ => Ok(()),
        }
    }

    /// Keeps a damaged file's bytes as `NAME.damaged`, for whoever wants to salvage them. Later copies get a number.
    pub(crate) async fn keep_copy(&self, name: &str) -> io::Result<()> {
        let mut copy = format!("{name}.damaged");
        // A disk that keeps failing must not be filled, so the last number is used again.
        for number in 2..=9 {
            if fs::try_exists(self.path.join(&copy)).await? {
                copy = format!("{name}.damaged.{number}");
            }
        }
        match fs::copy(self.path.join(name), self.path.join(&copy)).await {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(self.explain(&copy, &error)),
            _ => Ok(()),
        }
    }

    /// Adds a file's name to an error, and the remedy if there is one.
    pub(crate) fn explain(&self, name: &str, error: &Error) -> Error {
        let remedy = match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded | ErrorKind::FileTooLarge => {
                "; make room for a second copy of it, and start again"
            }
            _ => "",
        };
        let path = self.path.join(name);
        Error::new(error.kind(), format!("{}: {error}{remedy}", path.display()))
    }
}

/// The next version of a file, under another name until it is whole.
pub(super) struct Draft {
    folder: Folder,
    name: &'static str,
    file: File,
    pub(super) len: usize,
    synced: usize,
}

impl Draft {
    pub(super) async fn create(folder: &Folder, name: &'static str) -> io::Result<Self> {
        Ok(Self {
            file: File::create(folder.path.join(format!("{name}.new"))).await?,
            folder: folder.clone(),
            name,
            len: 0,
            synced: 0,
        })
    }

    pub(super) async fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        write(&mut self.file, bytes).await?;
        self.len += bytes.len();
        if self.len - self.synced > UNSYNCED_BYTES_MAX {
            self.file.sync_data().await?;
            self.synced = self.len;
        }
        Ok(())
    }

    /// Puts the draft in the file's place, durably.
    pub(super) async fn finish(self) -> io::Result<File> {
        let Folder { path, mistake } = &self.folder;
        self.file.sync_all().await?;
        fs::rename(path.join(format!("{}.new", self.name)), path.join(self.name)).await?;
        if *mistake != Some(Mistake::NoDirectorySync) {
            File::open(path).await?.sync_all().await?;
        }
        Ok(self.file)
    }
}

/// Tokio writes in the background. Only a flush reports the error of that: a sync does not.
async fn write(file: &mut File, bytes: &[u8]) -> io::Result<()> {
    file.write_all(bytes).await?;
    file.flush().await
}

/// A file that is written in place.
pub(super) enum InPlace {
    /// Tokio's own calls would change threads for each seek, write and sync, which costs more than a fast disk does.
    Real(Arc<std::fs::File>),
    Simulated(File),
}

impl InPlace {
    pub(super) async fn new(file: File) -> Self {
        if tokio::is_simulated() {
            return Self::Simulated(file);
        }
        Self::Real(Arc::new(file.into_std().await))
    }

    /// The last close of a replaced file frees its blocks, which the caller must not wait for.
    pub(super) fn close_in_background(self) {
        if let Self::Real(file) = self {
            spawn_blocking(move || drop(file));
        }
    }
}

/// Bytes for an offset of a file.
pub(super) type Part = (usize, Vec<u8>);

/// Writes the parts of each file, and syncs it before the next is written.
pub(super) async fn write_in_order(files: Vec<(&mut InPlace, Vec<Part>)>, mistake: Option<Mistake>) -> io::Result<()> {
    let check = move |synced: io::Result<()>| match synced {
        Err(_) if mistake == Some(Mistake::DroppedError) => Ok(()),
        synced => synced,
    };
    let mut real = Vec::new();
    for (file, parts) in files {
        match file {
            InPlace::Real(file) => real.push((file.clone(), parts)),
            InPlace::Simulated(file) => {
                for (offset, bytes) in parts {
                    file.seek(SeekFrom::Start(offset as u64)).await?;
                    write(file, &bytes).await?;
                }
                check(file.sync_data().await)?;
            }
        }
    }
    if real.is_empty() {
        return Ok(());
    }
    let write_all = move || {
        for (mut file, parts) in real {
            for (offset, bytes) in parts {
                file.seek(SeekFrom::Start(offset as u64))?;
                file.write_all(&bytes)?;
            }
            check(file.sync_data())?;
        }
        Ok(())
    };
    spawn_blocking(write_all).await?
}
