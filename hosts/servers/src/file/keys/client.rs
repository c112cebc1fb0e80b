//! The keys of the `[client]`.

use super::Key;
use super::command::{COMMAND, DIRECTORY, ENV, FILES, HOSTNAME, IMAGE, USER, VOLUMES};

pub(super) const CLIENT: &[Key] = &[COMMAND, IMAGE, DIRECTORY, ENV, FILES, VOLUMES, HOSTNAME, USER];
