//! The planted bugs in how a node opens its files: without a sync, through the page cache, or by a name that was never
//! made durable.

use super::super::bugs::{Mutation, ServiceBug, mutate};
use super::super::node::{Ctx, KvNode};
use simulator::{DiskImage, Duration, FileId, Process, SyncToken};

/// `DirectoryNotSynced`: the file that says that the node has a log, and the token of its sync.
const MANIFEST: FileId = FileId(1);
const MANIFEST_SYNC: SyncToken = SyncToken(u64::MAX);

/// Returns the log file as a node with this bug sees it at boot.
pub(in super::super) fn open_log<'a>(bug: Option<Mutation>, disk: &DiskImage<'a>, ctx: &mut Ctx<'_>) -> DiskImage<'a> {
    // A sync skips the pages whose write has failed before, and a plain read still shows them.
    mutate!(bug, FailedWriteReadBack, () => _ = disk.synced());
    mutate!(bug, DirectoryNotSynced, *disk => match ctx.file(MANIFEST).is_empty() {
        true => DiskImage::new(&[]),
        false => disk.synced(),
    })
}

impl KvNode {
    /// `DirectoryNotSynced`: writes and syncs the manifest, which is all that most file systems ask for.
    pub(in super::super) fn mutant_write_manifest(&mut self, ctx: &mut Ctx<'_>) {
        ctx.file(MANIFEST).write(0, &[1]);
        ctx.file(MANIFEST).sync(MANIFEST_SYNC);
        self.mutant.before_manifest = Some(Vec::new());
    }

    /// `DirectoryNotSynced`: keeps the syncs of the log waiting until the manifest is synced. Returns whether it has
    /// dealt with this sync.
    pub(in super::super) fn mutant_takes_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) -> bool {
        let Some(waiting) = &mut self.mutant.before_manifest else {
            return false;
        };
        if token != MANIFEST_SYNC {
            waiting.push(token);
        } else if let Some(waiting) = self.mutant.before_manifest.take() {
            waiting.into_iter().for_each(|token| self.on_sync(token, ctx));
        }
        true
    }

    /// `DirectoryNotSynced`: starts over if a sync fails before the manifest is synced. Returns whether it does.
    pub(in super::super) fn mutant_takes_failure(&self, ctx: &mut Ctx<'_>) -> bool {
        let restarts = self.mutant.before_manifest.is_some();
        if restarts {
            ctx.restart(Duration::from_millis(10));
        }
        restarts
    }
}
