//! Starts a process from a thread that has confined itself.
//!
//! Landlock, seccomp and capabilities all belong to a thread, and a child inherits those of the thread that starts it.
//! So no code has to run between `fork` and `exec`, and the rest of Squall keeps its rights. None of this needs a
//! privilege, and Docker's default profile allows all of it.

use super::calls;
use crate::guest::readable::Grant;
use caps::{CapSet, Capability};
use landlock::{
    ABI, Access as _, AccessFs, Ruleset, RulesetAttr as _, RulesetCreatedAttr as _, RulesetError, RulesetStatus, Scope,
    path_beneath_rules,
};
use std::io;
use std::path::Path;

/// The newest version whose rights are asked for. What an older kernel lacks of them, `calls` makes up for, except
/// that signals are scoped only since Linux 6.12.
const VERSION: ABI = ABI::V6;

/// Runtimes learn here of their own memory and of the processors. Landlock keeps the variables, the memory and the
/// descriptors of other processes closed all the same.
const OF_KERNEL: [&str; 5] = ["/proc", "/sys", "/dev/zero", "/dev/random", "/dev/urandom"];

/// Calls `work` on a new thread, which can read only what is granted, and write only in `scratch`.
#[expect(clippy::disallowed_methods, reason = "the thread only starts a process")]
pub(super) fn run_confined<T: Send>(
    grants: &[Grant],
    scratch: Option<&Path>,
    work: impl FnOnce() -> io::Result<T> + Send,
) -> io::Result<T> {
    // Landlock checks a file only when it is opened, and Squall's own parent may have left some open.
    close_fds::set_fds_cloexec_threadsafe(3, &[]);
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, || {
            confine_thread(grants, scratch)?;
            work()
        })?;
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

fn confine_thread(grants: &[Grant], scratch: Option<&Path>) -> io::Result<()> {
    if restrict_paths(grants, scratch).map_err(io::Error::other)? == RulesetStatus::NotEnforced {
        return Err(io::Error::other(
            "Landlock is missing or forbidden (Linux has it since 5.13)",
        ));
    }
    drop_capabilities().map_err(io::Error::other)?;
    calls::restrict().map_err(|error| io::Error::other(format!("seccomp does not work ({error})")))
}

fn restrict_paths(grants: &[Grant], scratch: Option<&Path>) -> Result<RulesetStatus, RulesetError> {
    let read = AccessFs::from_read(VERSION);
    let all = AccessFs::from_all(VERSION);
    let mut rules = Ruleset::default()
        .handle_access(all)?
        .scope(Scope::from_all(VERSION))?
        .create()?
        .add_rules(path_beneath_rules(OF_KERNEL, read))?
        .add_rules(path_beneath_rules(["/dev/null"], all))?
        .add_rules(path_beneath_rules(
            scratch,
            all & !(AccessFs::MakeBlock | AccessFs::MakeChar),
        ))?;
    for grant in grants {
        rules = match grant {
            Grant::Contents(path) => rules.add_rules(path_beneath_rules([path], read))?,
            Grant::Names(path) => rules.add_rules(path_beneath_rules([path], AccessFs::ReadDir))?,
        };
    }
    Ok(rules.restrict_self()?.ruleset)
}

/// Takes root's privileges, some of which open the variables of other processes in spite of Landlock. Those that
/// override the modes of files stay, since a container's root often works in a checkout that is another user's.
fn drop_capabilities() -> Result<(), caps::errors::CapsError> {
    // The sets shrink in this order, since no thread may use more than it is permitted. Landlock has set
    // `no_new_privs`, so `exec` brings nothing back.
    for set in [CapSet::Effective, CapSet::Permitted] {
        let mut kept = caps::read(None, set)?;
        if !kept.is_empty() {
            kept.retain(|it| matches!(it, Capability::CAP_DAC_OVERRIDE | Capability::CAP_DAC_READ_SEARCH));
            caps::set(None, set, &kept)?;
        }
    }
    Ok(())
}
