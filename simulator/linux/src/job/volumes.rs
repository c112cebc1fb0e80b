//! Mounts the image and the volumes of a job that starts.

use super::{Command, JobId};
use crate::kernel::Kernel;
use squall_fs::{Directory, FileError, LowerTree, Mount, MountTable};
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

/// A mount in memory, which belongs to one start of a job. It lies on the [shared disk](Kernel::share_disk).
#[derive(Clone, Debug)]
pub struct Tmpfs {
    /// The absolute path of its mount point.
    pub path: String,
    /// What it begins with: the absolute path and the text of each file.
    pub files: Vec<(String, String)>,
}

impl Kernel {
    /// Returns what the processes of a job see of the files.
    pub(super) fn mount_for_job(&self, id: JobId, command: &Command) -> io::Result<MountTable> {
        let image = command.container.as_ref();
        let root = image.map_or(Directory::ROOT, |it| self.files.mount_image(&it.tree, it.generation));
        let mut mounts = command.mounts.clone();
        for tmpfs in &command.tmpfs {
            let volume = format!("tmpfs/{}/{id}{}", self.node, tmpfs.path);
            let shared = self.files.shared_volume().expect("the host has shared a disk");
            shared.clear_volume(&volume);
            mounts.push(Mount {
                path: tmpfs.path.clone(),
                volume,
                tree: Arc::new(LowerTree::empty(0o1777)),
                part: String::new(),
                is_shared: true,
                loan: None,
            });
        }
        let describe = |error: FileError| io::Error::other(format!("a file is in the way of a mount ({error:?})"));
        let files = self.view_files().within(root).mount(&mounts).map_err(describe)?;
        for (path, text) in command.tmpfs.iter().flat_map(|tmpfs| &tmpfs.files) {
            // An operation on the shared disk never waits.
            match pin!(files.put_file(path, text)).poll(&mut Context::from_waker(Waker::noop())) {
                Poll::Ready(result) => result.map_err(describe)?,
                Poll::Pending => return Err(describe(FileError::CrossesMounts)),
            }
        }
        Ok(files.mounts().clone())
    }
}
