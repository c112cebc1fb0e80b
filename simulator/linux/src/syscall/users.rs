//! The calls about the user and the groups of a process. Only one in a container can change them.
//!
//! The IDs belong to the process, and not to the thread as on Linux. C libraries and Go repeat each call in all
//! threads, and abort unless all succeed. So no change is refused, not even one back to root.

use super::arguments::{Ptr, Text};
use super::caller::Caller;
use crate::container::{Credentials, Ids};
use crate::fd::table::Fd;
use crate::fs::Node;
use crate::kernel::USER;
use crate::outcome::{Outcome, refuse, require, unsupported};
use rustix::io::Errno;

pub(super) const NO_SANDBOX: &str = "there are no namespaces, mounts or filters. Turn the program's sandbox off";

/// In place of the ID of a user or a group, this leaves it as it is.
const UNCHANGED: u32 = u32::MAX;
/// getgroups(2): `NGROUPS_MAX`.
const GROUPS_MAX: usize = 65_536;

/// Chooses between the IDs of the user and those of the group.
type Kind = fn(&mut Credentials) -> &mut Ids;
const OF_USER: Kind = |credentials| &mut credentials.user;
const OF_GROUP: Kind = |credentials| &mut credentials.group;

pub(super) fn getuid(caller: &mut Caller<'_>) -> Outcome {
    Ok(caller.process().credentials.user.real.into())
}

pub(super) fn getgid(caller: &mut Caller<'_>) -> Outcome {
    Ok(caller.process().credentials.group.real.into())
}

/// Also for `setfsuid`, which returns the earlier ID.
pub(super) fn geteuid(caller: &mut Caller<'_>) -> Outcome {
    Ok(caller.process().credentials.user.effective.into())
}

/// Also for `setfsgid`.
pub(super) fn getegid(caller: &mut Caller<'_>) -> Outcome {
    Ok(caller.process().credentials.group.effective.into())
}

pub(super) fn getresuid(caller: &mut Caller<'_>, real: Ptr<u32>, effective: Ptr<u32>, saved: Ptr<u32>) -> Outcome {
    store_ids(caller, OF_USER, [real, effective, saved])
}

pub(super) fn getresgid(caller: &mut Caller<'_>, real: Ptr<u32>, effective: Ptr<u32>, saved: Ptr<u32>) -> Outcome {
    store_ids(caller, OF_GROUP, [real, effective, saved])
}

fn store_ids(caller: &mut Caller<'_>, kind: Kind, pointers: [Ptr<u32>; 3]) -> Outcome {
    let Ids { real, effective, saved } = *kind(&mut caller.process().credentials);
    for (pointer, id) in pointers.into_iter().zip([real, effective, saved]) {
        caller.store(pointer, id)?;
    }
    Ok(0)
}

/// Succeeds if the process may give itself or a file these IDs of users or groups.
pub(super) fn allow_ids(caller: &mut Caller<'_>, ids: &[u32]) -> Outcome {
    if caller.process().root.is_some() || ids.iter().all(|id| [USER, UNCHANGED].contains(id)) {
        return Ok(0);
    }
    unsupported(
        Errno::PERM,
        "every process and file has the user 1000, who has no privileges. Have the program keep its user",
    )
}

pub(super) fn setuid(caller: &mut Caller<'_>, user: u32) -> Outcome {
    set_ids(caller, OF_USER, [user; 3])
}

pub(super) fn setgid(caller: &mut Caller<'_>, group: u32) -> Outcome {
    set_ids(caller, OF_GROUP, [group; 3])
}

pub(super) fn setreuid(caller: &mut Caller<'_>, real: u32, effective: u32) -> Outcome {
    set_two_ids(caller, OF_USER, real, effective)
}

pub(super) fn setregid(caller: &mut Caller<'_>, real: u32, effective: u32) -> Outcome {
    set_two_ids(caller, OF_GROUP, real, effective)
}

pub(super) fn setresuid(caller: &mut Caller<'_>, real: u32, effective: u32, saved: u32) -> Outcome {
    set_ids(caller, OF_USER, [real, effective, saved])
}

pub(super) fn setresgid(caller: &mut Caller<'_>, real: u32, effective: u32, saved: u32) -> Outcome {
    set_ids(caller, OF_GROUP, [real, effective, saved])
}

fn set_two_ids(caller: &mut Caller<'_>, kind: Kind, real: u32, effective: u32) -> Outcome {
    let old = *kind(&mut caller.process().credentials);
    // setreuid(2): the saved ID follows the effective one if the real one is set, or differs from that.
    let saved = match (real, effective) {
        (UNCHANGED, _) if effective == old.real => UNCHANGED,
        (UNCHANGED, _) => effective,
        (_, UNCHANGED) => old.effective,
        _ => effective,
    };
    set_ids(caller, kind, [real, effective, saved])
}

/// `new` has the real, the effective and the saved ID.
fn set_ids(caller: &mut Caller<'_>, kind: Kind, new: [u32; 3]) -> Outcome {
    allow_ids(caller, &new)?;
    let Ids { real, effective, saved } = kind(&mut caller.process().credentials);
    for (id, new) in [real, effective, saved].into_iter().zip(new) {
        if new != UNCHANGED {
            *id = new;
        }
    }
    Ok(0)
}

pub(super) fn getgroups(caller: &mut Caller<'_>, room: i32, list: Ptr<u32>) -> Outcome {
    let groups = caller.process().credentials.groups.clone();
    // getgroups(2): a size of 0 asks only for their number.
    if room != 0 {
        require(
            usize::try_from(room).is_ok_and(|room| room >= groups.len()),
            Errno::INVAL,
        )?;
        for (index, group) in groups.iter().enumerate() {
            caller.store(list.at(index), *group)?;
        }
    }
    Ok(groups.len() as i64)
}

pub(super) fn setgroups(caller: &mut Caller<'_>, count: usize, list: Ptr<u32>) -> Outcome {
    if caller.process().root.is_none() {
        return super::machine::forbid(caller);
    }
    require(count <= GROUPS_MAX, Errno::INVAL)?;
    let mut groups: Vec<u32> = (0..count)
        .map(|index| caller.load(list.at(index)))
        .collect::<Outcome<_>>()?;
    groups.sort_unstable();
    caller.process().credentials.groups = groups;
    Ok(0)
}

/// Entry scripts call `chroot --userspec USER /` only to change their user.
pub(super) fn chroot(caller: &mut Caller<'_>, path: Text) -> Outcome {
    let root = caller.process().mounts.root();
    if caller.process().root.is_some()
        && let Node::Directory(folder) = caller.find(Fd::CWD, path, 0)?.node
        && folder.on_disk == Some(root)
    {
        return Ok(0);
    }
    refuse(NO_SANDBOX)
}
