//! The system calls that a confined process may make.
//!
//! Landlock decides on opening, creating and removing files. It does not cover modes, owners, times and attributes,
//! nor UDP and Unix sockets, nor truncation before Linux 6.2. And each release of Linux has new calls. So this is a
//! list of what is allowed, and any other call seems not to exist: io_uring, System V IPC, `ptrace`, `openat2`.

use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};
use std::collections::BTreeMap;

type Rules = BTreeMap<i64, Vec<SeccompRule>>;

#[rustfmt::skip]
const ALLOWED: &[i64] = &[
    // Paths, on which Landlock decides.
    libc::SYS_openat, libc::SYS_execve, libc::SYS_execveat, libc::SYS_mkdirat, libc::SYS_mknodat, libc::SYS_unlinkat,
    libc::SYS_renameat2, libc::SYS_linkat, libc::SYS_symlinkat,
    // What a path or a descriptor leads to.
    libc::SYS_fstat, libc::SYS_newfstatat, libc::SYS_statx, libc::SYS_statfs, libc::SYS_fstatfs, libc::SYS_faccessat,
    libc::SYS_faccessat2, libc::SYS_readlinkat, libc::SYS_getdents64, libc::SYS_getcwd, libc::SYS_chdir,
    libc::SYS_fchdir, libc::SYS_umask, libc::SYS_getxattr, libc::SYS_lgetxattr, libc::SYS_fgetxattr,
    libc::SYS_listxattr, libc::SYS_llistxattr, libc::SYS_flistxattr,
    // Open descriptors.
    libc::SYS_read, libc::SYS_readv, libc::SYS_pread64, libc::SYS_preadv, libc::SYS_preadv2, libc::SYS_write,
    libc::SYS_writev, libc::SYS_pwrite64, libc::SYS_pwritev, libc::SYS_pwritev2, libc::SYS_lseek, libc::SYS_close,
    libc::SYS_close_range, libc::SYS_dup, libc::SYS_dup3, libc::SYS_fcntl, libc::SYS_flock, libc::SYS_fsync,
    libc::SYS_fdatasync, libc::SYS_ftruncate, libc::SYS_fallocate, libc::SYS_splice, libc::SYS_tee,
    libc::SYS_copy_file_range, libc::SYS_pipe2, libc::SYS_memfd_create,
    // The ends of a `socketpair`.
    libc::SYS_sendto, libc::SYS_sendmsg, libc::SYS_recvfrom, libc::SYS_recvmsg, libc::SYS_shutdown,
    libc::SYS_getsockname, libc::SYS_getpeername, libc::SYS_getsockopt, libc::SYS_setsockopt,
    // A fork server gets its socket from Squall.
    libc::SYS_accept, libc::SYS_accept4,
    // Waiting.
    libc::SYS_ppoll, libc::SYS_pselect6, libc::SYS_epoll_create1, libc::SYS_epoll_ctl, libc::SYS_epoll_pwait,
    libc::SYS_epoll_pwait2, libc::SYS_eventfd2, libc::SYS_signalfd4, libc::SYS_futex, libc::SYS_nanosleep,
    libc::SYS_clock_nanosleep, libc::SYS_sched_yield, libc::SYS_restart_syscall,
    // Memory.
    libc::SYS_brk, libc::SYS_mmap, libc::SYS_munmap, libc::SYS_mremap, libc::SYS_mprotect, libc::SYS_madvise,
    libc::SYS_msync, libc::SYS_mincore, libc::SYS_mlock, libc::SYS_munlock, libc::SYS_membarrier,
    libc::SYS_get_mempolicy, libc::SYS_mbind, libc::SYS_pkey_alloc, libc::SYS_pkey_free, libc::SYS_pkey_mprotect,
    // Processes and threads.
    libc::SYS_clone, libc::SYS_clone3, libc::SYS_exit, libc::SYS_exit_group, libc::SYS_wait4, libc::SYS_waitid,
    libc::SYS_set_tid_address, libc::SYS_set_robust_list, libc::SYS_rseq, libc::SYS_prctl, libc::SYS_setpgid,
    libc::SYS_setsid, libc::SYS_getpid, libc::SYS_getppid, libc::SYS_gettid, libc::SYS_getpgid, libc::SYS_getsid,
    libc::SYS_getuid, libc::SYS_geteuid, libc::SYS_getgid, libc::SYS_getegid, libc::SYS_getresuid, libc::SYS_getresgid,
    libc::SYS_getgroups, libc::SYS_capget, libc::SYS_getrusage, libc::SYS_times, libc::SYS_getpriority,
    libc::SYS_setpriority, libc::SYS_getcpu, libc::SYS_sched_getaffinity, libc::SYS_sched_setaffinity,
    libc::SYS_sched_getparam, libc::SYS_sched_getscheduler, libc::SYS_sched_setscheduler,
    libc::SYS_sched_get_priority_min, libc::SYS_sched_get_priority_max,
    // Signals, which Landlock keeps among the node's own processes.
    libc::SYS_kill, libc::SYS_tkill, libc::SYS_tgkill, libc::SYS_rt_sigaction, libc::SYS_rt_sigprocmask,
    libc::SYS_rt_sigreturn, libc::SYS_rt_sigpending, libc::SYS_rt_sigsuspend, libc::SYS_rt_sigtimedwait,
    libc::SYS_sigaltstack,
    // Clocks, and facts about the machine.
    libc::SYS_clock_gettime, libc::SYS_clock_getres, libc::SYS_gettimeofday, libc::SYS_getitimer, libc::SYS_setitimer,
    libc::SYS_timer_create, libc::SYS_timer_settime, libc::SYS_timer_gettime, libc::SYS_timer_getoverrun,
    libc::SYS_timer_delete, libc::SYS_timerfd_create, libc::SYS_timerfd_settime, libc::SYS_timerfd_gettime,
    libc::SYS_getrandom, libc::SYS_uname, libc::SYS_sysinfo,
];

/// Older forms of those calls, which newer architectures lack.
#[cfg(target_arch = "x86_64")]
#[rustfmt::skip]
const ALLOWED_OLDER: &[i64] = &[
    libc::SYS_open, libc::SYS_creat, libc::SYS_mkdir, libc::SYS_rmdir, libc::SYS_mknod, libc::SYS_unlink,
    libc::SYS_rename, libc::SYS_renameat, libc::SYS_link, libc::SYS_symlink, libc::SYS_stat, libc::SYS_lstat,
    libc::SYS_access, libc::SYS_readlink, libc::SYS_getdents, libc::SYS_dup2, libc::SYS_pipe, libc::SYS_poll,
    libc::SYS_select, libc::SYS_epoll_create, libc::SYS_epoll_wait, libc::SYS_eventfd, libc::SYS_signalfd,
    libc::SYS_pause, libc::SYS_alarm, libc::SYS_time, libc::SYS_fork, libc::SYS_vfork, libc::SYS_getpgrp,
    libc::SYS_getrlimit, libc::SYS_setrlimit, libc::SYS_arch_prctl, libc::SYS_sendfile, libc::SYS_fadvise64,
];
#[cfg(target_arch = "aarch64")]
const ALLOWED_OLDER: &[i64] = &[libc::SYS_renameat];
#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
const ALLOWED_OLDER: &[i64] = &[];

/// The calls that ordinary programs make, and that are therefore denied with the same error as Landlock's.
#[rustfmt::skip]
const DENIED: &[i64] = &[
    libc::SYS_socket, libc::SYS_connect, libc::SYS_bind, libc::SYS_listen,
    libc::SYS_truncate, libc::SYS_fchmod, libc::SYS_fchmodat, libc::SYS_fchown, libc::SYS_fchownat, libc::SYS_utimensat,
    libc::SYS_setxattr, libc::SYS_lsetxattr, libc::SYS_fsetxattr, libc::SYS_removexattr, libc::SYS_lremovexattr,
    libc::SYS_fremovexattr,
];

#[cfg(target_arch = "x86_64")]
#[rustfmt::skip]
const DENIED_OLDER: &[i64] = &[
    libc::SYS_chmod, libc::SYS_chown, libc::SYS_lchown, libc::SYS_utime, libc::SYS_utimes, libc::SYS_futimesat,
];
#[cfg(not(target_arch = "x86_64"))]
const DENIED_OLDER: &[i64] = &[];

/// The requests that concern only the descriptor. Others can change a file that is open for reading, as `chattr` does.
const IOCTLS: [libc::Ioctl; 6] = [
    libc::FIONBIO,
    libc::FIONREAD,
    libc::FIOCLEX,
    libc::FIONCLEX,
    libc::TCGETS,
    libc::TIOCGWINSZ,
];

/// The bits of a socket's type that are no flags.
const SOCKET_KIND: i32 = 0xf;

/// Installs the filters on the calling thread.
pub(super) fn restrict() -> Result<(), seccompiler::Error> {
    let architecture = std::env::consts::ARCH.try_into()?;
    let denied = list_denied()?;
    let mut known = list_allowed()?;
    // A filter has only one error, so there are two. The second lets through what the first decides on.
    known.extend(denied.keys().map(|call| (*call, Vec::new())));
    let fail = |error: i32| SeccompAction::Errno(error.cast_unsigned());
    let filters = [
        SeccompFilter::new(denied, SeccompAction::Allow, fail(libc::EACCES), architecture)?,
        SeccompFilter::new(known, fail(libc::ENOSYS), SeccompAction::Allow, architecture)?,
    ];
    for filter in filters {
        seccompiler::apply_filter(&BpfProgram::try_from(filter)?)?;
    }
    Ok(())
}

/// Returns a rule that holds if the bits `mask` of an argument have this value.
fn when(argument: u8, mask: i32, value: i32) -> Result<SeccompRule, BackendError> {
    let comparison = SeccompCmpOp::MaskedEq(mask.cast_unsigned().into());
    let value = value.cast_unsigned().into();
    let condition = SeccompCondition::new(argument, SeccompCmpArgLen::Dword, comparison, value)?;
    SeccompRule::new(vec![condition])
}

fn list_allowed() -> Result<Rules, BackendError> {
    let always = ALLOWED.iter().chain(ALLOWED_OLDER);
    let mut rules: Rules = always.map(|call| (*call, Vec::new())).collect();
    let requests = IOCTLS.iter().map(|request| when(1, !0, *request as i32));
    rules.insert(libc::SYS_ioctl, requests.collect::<Result<_, _>>()?);
    // Only the limits of the caller itself.
    rules.insert(libc::SYS_prlimit64, vec![when(0, !0, 0)?]);
    Ok(rules)
}

fn list_denied() -> Result<Rules, BackendError> {
    let always = DENIED.iter().chain(DENIED_OLDER);
    let mut rules: Rules = always.map(|call| (*call, Vec::new())).collect();
    // An end of a pair for datagrams can send to any address. Unix sockets take `SOCK_RAW` for the same.
    let of_datagrams = vec![
        when(1, SOCKET_KIND, libc::SOCK_DGRAM)?,
        when(1, SOCKET_KIND, libc::SOCK_RAW)?,
    ];
    rules.insert(libc::SYS_socketpair, of_datagrams);
    // This would signal all of the user's processes, where Landlock is too old to prevent that.
    rules.insert(libc::SYS_kill, vec![when(0, !0, -1)?]);
    rules.insert(libc::SYS_openat, list_truncating(2)?);
    #[cfg(target_arch = "x86_64")]
    rules.insert(libc::SYS_open, list_truncating(1)?);
    Ok(rules)
}

/// Returns the rules for flags that empty a file without opening it for writing, which is all that an old Landlock
/// checks. The access mode 3 means neither reading nor writing.
fn list_truncating(flags: u8) -> Result<Vec<SeccompRule>, BackendError> {
    let mask = libc::O_TRUNC | 3;
    Ok(vec![
        when(flags, mask, libc::O_TRUNC | libc::O_RDONLY)?,
        when(flags, mask, libc::O_TRUNC | 3)?,
    ])
}
