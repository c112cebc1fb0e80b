//! What a process from a container image has that others lack: a root directory of its own, and a user that can change.
//!
//! The kernel keeps each process's IDs, but enforces nothing with them. Files have no owners: each seems to belong to
//! whoever looks at it. That satisfies entry scripts which `chown` their data, and servers which check who owns it.

use crate::kernel::USER;
use squall_fs::LowerTree;
use std::rc::Rc;
use std::sync::Arc;

/// The image that a job runs in.
#[derive(Clone, Debug)]
pub struct Container {
    /// The jobs of a machine share their files if they agree in this and in their image.
    pub generation: u32,
    /// Its files. The jobs of a node that have the same ones share their changes.
    pub tree: Arc<LowerTree>,
    /// The ID of its first user.
    pub user: u32,
    /// The ID of that user's primary group.
    pub group: u32,
    /// The supplementary groups.
    pub groups: Vec<u32>,
    /// The only real folder that it sees, as the path of one of the node's [mounts](crate::Mounts).
    pub shared_folder: Option<String>,
    /// Whether process 1 is an init, as with `docker run --init`. Like the node's, that is no real process. It passes
    /// signals on to the command, reaps orphans at once, and ends with the command.
    pub has_init: bool,
}

/// What a process in a container sees beside its mounts.
#[derive(Clone)]
pub(crate) struct Root {
    pub shared_folder: Option<Rc<str>>,
}

/// See credentials(7).
#[derive(Clone)]
pub(crate) struct Credentials {
    pub user: Ids,
    pub group: Ids,
    pub groups: Vec<u32>,
}

/// The IDs of a user or of a group.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Ids {
    pub real: u32,
    pub effective: u32,
    pub saved: u32,
}

impl Ids {
    pub(crate) fn all(id: u32) -> Self {
        Self {
            real: id,
            effective: id,
            saved: id,
        }
    }
}

impl Default for Credentials {
    fn default() -> Self {
        Self {
            user: Ids::all(USER),
            group: Ids::all(USER),
            groups: Vec::new(),
        }
    }
}

impl Container {
    pub(crate) fn credentials(&self) -> Credentials {
        Credentials {
            user: Ids::all(self.user),
            group: Ids::all(self.group),
            groups: self.groups.clone(),
        }
    }
}
