//! The calls that the seccomp profile of a container may refuse. The tracer traps them, so that they get the simulated
//! answer there too. None of them may ever be passed on to Linux.

use super::table::{self, Support};
use std::ops::RangeInclusive;

/// The flags of `clone` that make a namespace.
pub(crate) const NAMESPACES: i32 = libc::CLONE_NEWNS
    | libc::CLONE_NEWCGROUP
    | libc::CLONE_NEWUTS
    | libc::CLONE_NEWIPC
    | libc::CLONE_NEWUSER
    | libc::CLONE_NEWPID
    | libc::CLONE_NEWNET;

/// No call of the table has this number, or a higher one.
const NUMBERS_END: u32 = 512;

/// Simulated calls that a profile refuses, always or with some arguments.
const RESTRICTED: [i64; 30] = [
    libc::SYS_socket,
    libc::SYS_personality,
    libc::SYS_chroot,
    libc::SYS_mbind,
    libc::SYS_get_mempolicy,
    libc::SYS_set_mempolicy,
    libc::SYS_migrate_pages,
    libc::SYS_move_pages,
    libc::SYS_pkey_alloc,
    libc::SYS_pkey_free,
    libc::SYS_pkey_mprotect,
    libc::SYS_settimeofday,
    libc::SYS_clock_settime,
    libc::SYS_clock_adjtime,
    libc::SYS_sethostname,
    libc::SYS_setdomainname,
    libc::SYS_reboot,
    libc::SYS_syslog,
    libc::SYS_acct,
    libc::SYS_swapon,
    libc::SYS_swapoff,
    libc::SYS_vhangup,
    libc::SYS_iopl,
    libc::SYS_ioperm,
    libc::SYS_quotactl,
    libc::SYS_init_module,
    libc::SYS_finit_module,
    libc::SYS_delete_module,
    libc::SYS_kexec_load,
    libc::SYS_kexec_file_load,
];

/// Returns the numbers of those calls.
pub(crate) fn list() -> Vec<RangeInclusive<u32>> {
    let numbers: Vec<u32> = (0..NUMBERS_END).filter(|it| is_trapped((*it).into())).collect();
    let rows = numbers.chunk_by(|one, next| one + 1 == *next);
    let mut ranges: Vec<_> = rows.map(|row| row[0]..=row[row.len() - 1]).collect();
    // The highest number is the one with which the tracer skips a call.
    ranges.push(NUMBERS_END..=u32::MAX - 1);
    ranges
}

fn is_trapped(number: i64) -> bool {
    match table::find(number).map(|entry| &entry.support) {
        None | Some(Support::Absent { .. } | Support::Refused { .. }) => true,
        Some(Support::Native) => false,
        // A profile also refuses the calls that are newer than itself. That includes `clone3`. But a process can be
        // copied only while one of its threads waits in a call that is not trapped.
        Some(Support::Simulated { .. }) => {
            RESTRICTED.contains(&number) || number > libc::SYS_rseq && number != libc::SYS_epoll_pwait2
        }
    }
}
