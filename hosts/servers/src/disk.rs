//! A disk that no fault reaches, and whose syncs take no time. Clients have one, and so do nodes until a run begins.
//!
//! A dependency's syncs may save the names of the node's other files, as on ext4.

use simulator::internal::volume::{Drive, SyncEnding};
use simulator::{DiskConfig, DiskEffect, DiskModel, FaultClass, Ratio, Stream, SyncToken, Time, Topic};
use squall_fs::{Controller, Directory, Entry, Extent, FileError, Files, Opening, REGULAR, Volume};
use std::pin::pin;
use std::sync::PoisonError;
use std::task::{Context, Poll, Waker};

/// Only a machine's own user gets access, which satisfies programs that guard their keys.
const PLAIN_MODE: u32 = 0o600;
const PROGRAM_MODE: u32 = 0o700;

pub(crate) struct IdealDisk {
    volume: Volume,
    /// A file system asks for the order of its listings only once, so that rule must be the run's from the start.
    model: DiskModel,
    stream: Stream,
    syncs: Vec<SyncToken>,
    misdirects: bool,
    /// Where its paths begin.
    pub root: Directory,
    /// The memory that its files take.
    pub held_bytes: u64,
}

impl IdealDisk {
    pub(crate) fn new(volume: &Volume, of_run: DiskModel, stream: Stream) -> Self {
        // The other rules matter only at a crash, and would keep scenarios from sharing a boot.
        let mut model = DiskModel::default();
        model.ordered_listings = of_run.ordered_listings;
        Self {
            volume: volume.clone(),
            model,
            stream,
            syncs: Vec::new(),
            misdirects: false,
            root: Directory::ROOT,
            held_bytes: 0,
        }
    }

    /// Returns the disk of `volume`, which is a copy of its own.
    pub(crate) fn copy(&self, volume: &Volume) -> Self {
        Self {
            volume: volume.clone(),
            stream: self.stream.clone(),
            syncs: self.syncs.clone(),
            ..*self
        }
    }

    pub(crate) fn has_syncs(&self) -> bool {
        !self.syncs.is_empty()
    }

    /// Ends the syncs that are under way, and returns them.
    pub(crate) fn end_syncs(&mut self) -> Vec<SyncToken> {
        let tokens = std::mem::take(&mut self.syncs);
        let volume = self.volume.share();
        for token in &tokens {
            let mut volume = volume.lock().unwrap_or_else(PoisonError::into_inner);
            volume.end_sync(*token, SyncEnding::Durable, self);
        }
        tokens
    }

    /// Makes all files durable. No other sync may be under way.
    pub(crate) fn sync_all(&mut self) {
        let is_spared = false;
        self.carry_out(is_spared, async |files| files.sync(Extent::All).await)
            .expect("this disk has no errors");
    }

    /// Creates a folder with all above it.
    pub(crate) fn put_folder(&mut self, path: &str, is_spared: bool) -> Result<(), FileError> {
        self.carry_out(is_spared, async |files| {
            files.adopt_directories(&expand(files, path)?).await
        })
    }

    /// Writes a file with all folders above it. No fault ever reaches one that `is_spared`.
    pub(crate) fn put_file(&mut self, path: &str, text: &str, is_spared: bool) -> Result<(), FileError> {
        let how = Opening {
            creates: true,
            truncates: true,
            mode: Some(
                REGULAR
                    | if text.starts_with("#!") {
                        PROGRAM_MODE
                    } else {
                        PLAIN_MODE
                    },
            ),
            ..Opening::default()
        };
        self.carry_out(is_spared, async |files| {
            let path = &expand(files, path)?;
            let (folder, _) = path.rsplit_once('/').expect("it begins at the root");
            files.adopt_directories(&format!("{folder}/")).await?;
            let Entry::File(file) = files.open(Directory::ROOT, path, how).await? else {
                return Err(FileError::IsADirectory);
            };
            files.write_all(&file, Some(0), text.into()).await.map(drop)
        })
    }

    /// Removes all that lies in a folder, if that exists.
    pub(crate) fn empty_folder(&mut self, path: &str) -> Result<(), FileError> {
        let files = Files::new(&self.volume).within(self.root);
        let follows_links = false;
        let Ok(Entry::Directory(folder)) = files.find(Directory::ROOT, path, follows_links) else {
            return Ok(());
        };
        let is_spared = false;
        for listed in files.list(folder, 0, usize::MAX) {
            let name = &listed.name;
            if listed.status.is_directory() {
                self.empty_folder(&format!("{path}/{name}"))?;
                self.carry_out(is_spared, async |files| files.remove_directory(folder, name).await)?;
            } else {
                self.carry_out(is_spared, async |files| files.remove_file(folder, name).await)?;
            }
        }
        Ok(())
    }

    /// Removes a file, if there is one.
    pub(crate) fn remove_file(&mut self, path: &str) {
        let is_spared = false;
        _ = self.carry_out(is_spared, async |files| files.remove_file(Directory::ROOT, path).await);
    }

    fn carry_out<T>(&mut self, is_spared: bool, work: impl AsyncFnOnce(&Files) -> T) -> T {
        let files = Files::new(&self.volume).spared(is_spared).within(self.root);
        let mut future = pin!(work(&files));
        loop {
            if let Poll::Ready(result) = future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                return result;
            }
            if !Controller::default().serve_on(&files.device, self) {
                for token in self.end_syncs() {
                    files.device.complete(token, Ok(()));
                }
            }
        }
    }
}

/// Follows the links that an image has in a path.
fn expand(files: &Files, path: &str) -> Result<String, FileError> {
    Ok(files
        .expand(Directory::ROOT, path, true)?
        .unwrap_or_else(|| path.to_owned()))
}

impl Drive for IdealDisk {
    fn now(&self) -> Time {
        Time::ZERO
    }

    fn config(&self) -> DiskConfig {
        DiskConfig::default()
    }

    fn model(&self) -> DiskModel {
        self.model
    }

    fn full_until(&self) -> Option<Time> {
        None
    }

    fn misdirects(&mut self) -> &mut bool {
        &mut self.misdirects
    }

    fn admit(&mut self) -> Ratio {
        Ratio::ONE
    }

    fn start_sync(&mut self, _: u32, token: SyncToken, _: u64) {
        self.syncs.push(token);
    }

    fn begin(&mut self, _: Topic) {}

    fn decide(&mut self, draw: &mut dyn FnMut(&mut Stream) -> u64) -> u64 {
        draw(&mut self.stream)
    }

    fn digest(&mut self, _: &[u64], _: &[u8]) {}

    fn note(&mut self, _: &'static str, _: Option<u64>, _: &dyn Fn() -> serde_json::Value) -> u64 {
        0
    }

    fn count(&mut self, _: FaultClass) {}

    fn count_effect(&mut self, _: DiskEffect) {}

    fn hold(&mut self, bytes: u64) {
        self.held_bytes = bytes;
    }
}
