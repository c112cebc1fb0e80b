//! A disk that no fault reaches, and whose syncs take no time. Clients have one, and so do nodes until a run begins.
//!
//! A dependency's syncs may save the names of the node's other files, as on ext4.

use crate::file::{Command, Names};
use crate::setup::Setup;
use simulator::internal::volume::{Drive, SyncEnding};
use simulator::{DiskConfig, DiskEffect, DiskModel, Endpoint, FaultClass, Ratio, Stream, SyncToken, Time, Topic};
use squall_fs::{Controller, Directory, Entry, Extent, FileError, Files, MountTable, Volume};
use squall_linux::PROVIDED_FILES;
use std::pin::pin;
use std::sync::PoisonError;
use std::task::{Context, Poll, Waker};

pub(crate) struct IdealDisk {
    volume: Volume,
    /// A file system asks for the order of its listings only once, so that rule must be the run's from the start.
    model: DiskModel,
    stream: Stream,
    syncs: Vec<SyncToken>,
    misdirects: bool,
    /// What its paths mean.
    view: Files,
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
            view: Files::new(volume),
            held_bytes: 0,
        }
    }

    /// Returns the disk of `volume`, which is a copy of its own.
    pub(crate) fn copy(&self, volume: &Volume) -> Self {
        Self {
            volume: volume.clone(),
            view: Files::new(volume),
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

    /// Gives a machine that boots the files that these commands begin with. Its disk `is_new` if it is empty.
    pub(crate) fn prepare(&mut self, setup: &Setup, me: Endpoint, boots: u32, is_new: bool, commands: &[&Command]) {
        // The kernel keeps the folders of `/dev/shm` on the disk, but a real one starts empty. If a crash has damaged
        // them so that some cannot be removed, the program meets what is left.
        _ = self.empty_folder("/dev/shm");
        for root in self.volume.list_mounts() {
            self.view = Files::new(&self.volume).within(root);
            self.reset_container(commands);
        }
        if is_new {
            // A wipe has left the files of a dependency, which may have changed them.
            let new = commands.iter().filter(|command| boots == 1 || !command.is_spared);
            self.put_files(setup, me, boots, &new.copied().collect::<Vec<_>>());
            // Those files are the user's configuration and scripts, and no data.
            self.volume.let_new_files_decay();
        }
    }

    /// Takes from the root of an image what a container's runtime makes anew at each start.
    fn reset_container(&mut self, commands: &[&Command]) {
        _ = self.empty_folder("/dev/shm");
        for name in PROVIDED_FILES {
            let path = format!("/etc/{name}");
            let mut files = commands.iter().flat_map(|command| &command.files);
            if files.all(|(own, _)| *own != path) {
                let is_spared = false;
                _ = self.carry_out(is_spared, async |files| files.remove_file(Directory::ROOT, &path).await);
            }
        }
    }

    /// Takes the view of a command. Returns `false` if a file is in the way of a mount, which its job will say.
    fn enter(&mut self, command: &Command, setup: &Setup, names: &Names<'_>, generation: u32) -> bool {
        let image = command.image.as_ref();
        let root = image.map_or(Directory::ROOT, |it| {
            self.volume.mount_generation(&it.image.tree, generation)
        });
        let files = Files::new(&self.volume)
            .sharing(Some(setup.shared_disk.volume()))
            .borrowing(setup.shared_disk.list_lenders());
        let mounts = names.volumes.list_mounts(&command.mounts, &names.node);
        files.within(root).mount(&mounts).map(|view| self.view = view).is_ok()
    }

    fn put_files(&mut self, setup: &Setup, me: Endpoint, boots: u32, commands: &[&Command]) {
        let names = &setup.names_on(me);
        for command in commands {
            if !self.enter(command, setup, names, 0) {
                continue;
            }
            for (path, text) in command
                .files
                .iter()
                .filter(|(path, _)| !command.mounts.is_in_tmpfs(path))
            {
                // Another machine may have had the file first, and a volume on no node's disk outlives a wipe.
                let global = self.to_global(path);
                let is_kept = boots > 1 && !MountTable::is_lent(&global);
                if MountTable::is_shared(&global) && (is_kept || self.is_written(path)) {
                    continue;
                }
                let put = self.carry_out(command.is_spared, async |files| {
                    files.put_file(path, &names.fill(text)).await
                });
                // Two paths can still collide through links or volumes. The program then misses its file.
                assert!(
                    put.is_ok()
                        || command.image.is_some()
                        || !self.volume.list_volumes().is_empty()
                        || !command.mounts.is_empty(),
                    "the paths were checked when the system file was read"
                );
            }
        }
        // A job would create its directory too, but a crash could undo that. If a file is in the way, the job says so.
        for command in commands {
            if let Some(path) = command.find_own_directory(names)
                && self.enter(command, setup, names, 0)
            {
                _ = self.carry_out(command.is_spared, async |files| {
                    files.adopt_directories(&expand(files, &path)?).await
                });
            }
        }
        self.sync_all();
    }

    /// Gives a new container of a running node the files of its command. Its volumes stay as they are, and what the
    /// node has not synced stays unsynced.
    pub(crate) fn fill_container(&mut self, setup: &Setup, me: Endpoint, command: &Command, generation: u32) {
        let names = &setup.names_on(me);
        if command.image.is_none() || !self.enter(command, setup, names, generation) {
            return;
        }
        self.view = self.view.clone().of_host();
        self.volume.clone().provide_files(|| {
            for (path, text) in &command.files {
                if self.is_in_container(command, path) {
                    // As at the first boot, the program misses a file whose path collides with another.
                    _ = self.carry_out(command.is_spared, async |files| {
                        files.put_file(path, &names.fill(text)).await
                    });
                }
            }
            if let Some(path) = command
                .find_own_directory(names)
                .filter(|it| self.is_in_container(command, it))
            {
                _ = self.carry_out(command.is_spared, async |files| {
                    files.adopt_directories(&expand(files, &path)?).await
                });
            }
        });
    }

    fn is_in_container(&self, command: &Command, path: &str) -> bool {
        !command.mounts.is_in_tmpfs(path)
            && expand(&self.view, path).is_ok_and(|path| !self.view.mounts().is_in_volume(&path))
    }

    /// Returns an empty text for a path that leads nowhere.
    fn to_global(&self, path: &str) -> String {
        expand(&self.view, path).map_or_else(|_| String::new(), |path| self.view.mounts().to_global(&path))
    }

    fn is_written(&self, path: &str) -> bool {
        let found = self.view.find(Directory::ROOT, path, true);
        found.is_ok_and(|entry| !self.view.is_pristine(&entry))
    }

    /// Removes all that lies in a folder, if that exists.
    fn empty_folder(&mut self, path: &str) -> Result<(), FileError> {
        let files = self.view.clone();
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

    fn carry_out<T>(&mut self, is_spared: bool, work: impl AsyncFnOnce(&Files) -> T) -> T {
        let files = self.view.clone().spared(is_spared);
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
