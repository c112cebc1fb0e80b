//! The one table of system calls. It says of each whether it is simulated, passed on to Linux, absent or refused.
//!
//! The dispatch, the filter of the tracer and the manual's page all come from it.

use super::caller::Caller;
use super::users::NO_SANDBOX;
use super::{
    aio, arguments, clone, contents, copy, descriptors, exec, futex, inotify, io, locks, machine, memory, messages,
    names, open, poll, process, signals, socket_options, sockets, status, time, timers, users, wait,
};
use crate::outcome::{Effect, Outcome};
use rustix::io::Errno;
use squall_tracer::Untraced;

pub(super) struct Entry {
    number: i64,
    /// Such as `SYS_read`.
    constant: &'static str,
    pub support: Support,
    /// What the call touches may raise this.
    pub effect: Effect,
}

pub(super) enum Support {
    Simulated {
        run: fn(&mut Caller<'_>) -> Outcome,
        show: fn(&Caller<'_>) -> Vec<String>,
        /// How it differs from Linux.
        note: &'static str,
    },
    Native,
    /// Real kernels lack it too, so programs know what to do.
    Absent {
        errno: Errno,
        why: &'static str,
    },
    /// No error would be true, or any would make a correct program fail.
    Refused {
        why: &'static str,
    },
}

impl Entry {
    pub(super) fn name(&self) -> &'static str {
        &self.constant["SYS_".len()..]
    }
}

macro_rules! support {
    (native()) => {
        Support::Native
    };
    (absent($errno:ident, $why:expr)) => {
        Support::Absent {
            errno: Errno::$errno,
            why: $why,
        }
    };
    (refused($why:expr)) => {
        Support::Refused { why: $why }
    };
    ($simulated:ident($handler:path)) => {
        support!($simulated($handler, ""))
    };
    ($simulated:ident($handler:path, $note:expr)) => {
        Support::Simulated {
            run: |caller| arguments::run($handler, caller),
            show: |caller| arguments::show($handler, caller),
            note: $note,
        }
    };
}

/// Of the simulated calls, a `private` one concerns only its caller, and another thread could notice a `public` one.
macro_rules! effect {
    (private) => {
        Effect::Private
    };
    (native) => {
        Effect::Private
    };
    (public) => {
        Effect::SeenByOthers
    };
    ($other:ident) => {
        Effect::Counted
    };
}

macro_rules! table {
    ($($subject:literal { $($($constant:ident)|+ => $how:ident $details:tt,)* })*) => {
        pub(super) static SUBJECTS: &[(&str, &[Entry])] = &[$(($subject, &[$($(Entry {
            number: numbers::$constant,
            constant: stringify!($constant),
            support: support!($how $details),
            effect: effect!($how),
        },)+)*])),*];
    };
}

#[expect(non_upper_case_globals, reason = "they are named as in `libc`, which lacks them")]
mod numbers {
    pub(super) use libc::*;

    pub(super) const SYS_create_module: i64 = 174;
    pub(super) const SYS_get_kernel_syms: i64 = 177;
    pub(super) const SYS_query_module: i64 = 178;
    pub(super) const SYS_io_pgetevents: i64 = 333;
}

pub(super) const NO_PIDFD: &str = "processes have no descriptors. Use `wait4` and `kill`";
pub(super) const NO_TRACING: &str =
    "a simulated process cannot trace another. For AddressSanitizer, set `detect_leaks=0`";
const NO_ASYNC: &str = "Linux would read and write behind the simulation's back. Have the program use ordinary calls";
const AT_ONCE: &str =
    "reads and writes happen at once and in order, also with `O_DIRECT`. Only syncs and polls can wait";
const OF_REMOVED: &str =
    "a removed file that is still open loses its watch at once, and has its events by its old name";
const NO_ATTRIBUTES: &str = "the simulated disk has no extended attributes";
const NO_QUEUES: &str = "there are no semaphores of System V, and no message queues. Use those of POSIX, or a socket";
const OBSOLETE: &str = "it is obsolete, or no longer part of Linux";
const PRIVILEGED: &str = "it always fails with `EPERM`, since the user has no privileges";
const HINT: &str = "it succeeds and changes nothing, which only a program's speed could show";
const READS_BACK: &str = "what is set reads back, and needs no privilege. Only the seed decides who runs";
const ONE_USER: &str = "the only user and group is 1000, except in an image";

table! {
    "Descriptors" {
        SYS_read => simulated(io::read),
        SYS_pread64 => simulated(io::pread64),
        SYS_readv => simulated(io::readv),
        SYS_preadv => simulated(io::preadv),
        SYS_preadv2 => simulated(io::preadv2),
        SYS_write => public(io::write),
        SYS_pwrite64 => public(io::pwrite64),
        SYS_writev => public(io::writev),
        SYS_pwritev => public(io::pwritev),
        SYS_pwritev2 => public(io::pwritev2),
        SYS_lseek => simulated(io::lseek, "`SEEK_DATA` treats space from `fallocate` as data"),
        SYS_sendfile => public(copy::sendfile),
        SYS_splice => public(copy::splice),
        SYS_copy_file_range => public(copy::copy_file_range),
        SYS_close => simulated(descriptors::close),
        SYS_close_range => simulated(descriptors::close_range),
        SYS_dup => simulated(descriptors::dup),
        SYS_dup2 => simulated(descriptors::dup2),
        SYS_dup3 => simulated(descriptors::dup3),
        SYS_fcntl => simulated(descriptors::fcntl, "there are no leases and no dnotify, and `O_ASYNC` sends no signal"),
        SYS_ioctl => simulated(descriptors::ioctl, "nothing is a terminal"),
        SYS_pipe => simulated(descriptors::pipe),
        SYS_pipe2 => simulated(descriptors::pipe2, "there is no `O_DIRECT`"),
        SYS_eventfd => simulated(descriptors::eventfd),
        SYS_eventfd2 => simulated(descriptors::eventfd2),
        SYS_tee | SYS_vmsplice => absent(NOSYS, "that call is not implemented. Use `read` and `write`"),
        SYS_io_uring_setup | SYS_io_uring_enter | SYS_io_uring_register => absent(NOSYS, NO_ASYNC),
        SYS_io_setup => simulated(aio::io_setup),
        SYS_io_destroy => simulated(aio::io_destroy),
        SYS_io_submit => public(aio::io_submit, AT_ONCE),
        SYS_io_cancel => simulated(aio::io_cancel),
        SYS_io_getevents => simulated(aio::io_getevents),
        SYS_io_pgetevents => simulated(aio::io_pgetevents),
    }
    "Waiting for descriptors" {
        SYS_poll => simulated(poll::poll),
        SYS_ppoll => simulated(poll::ppoll),
        SYS_select => simulated(poll::select),
        SYS_pselect6 => simulated(poll::pselect6),
        SYS_epoll_create => simulated(poll::epoll_create),
        SYS_epoll_create1 => simulated(poll::epoll_create1),
        SYS_epoll_ctl => simulated(poll::epoll_ctl, "with `EPOLLEXCLUSIVE` all waiters are woken, as Linux allows"),
        SYS_epoll_wait => simulated(poll::epoll_wait),
        SYS_epoll_pwait => simulated(poll::epoll_pwait),
        SYS_epoll_pwait2 => simulated(poll::epoll_pwait2),
    }
    "Files and directories" {
        SYS_open => simulated(open::open),
        SYS_openat => simulated(open::openat),
        SYS_creat => simulated(open::creat),
        SYS_mknod => simulated(open::mknod),
        SYS_mknodat => simulated(open::mknodat),
        SYS_mkdir => simulated(names::mkdir, "it succeeds where only a real directory is"),
        SYS_mkdirat => simulated(names::mkdirat, "it succeeds where only a real directory is"),
        SYS_rmdir => simulated(names::rmdir),
        SYS_unlink => public(names::unlink),
        SYS_unlinkat => public(names::unlinkat),
        SYS_rename => public(names::rename),
        SYS_renameat => public(names::renameat),
        SYS_renameat2 => public(names::renameat2),
        SYS_link => simulated(names::link),
        SYS_linkat => simulated(names::linkat),
        SYS_symlink => simulated(names::symlink),
        SYS_symlinkat => simulated(names::symlinkat),
        SYS_readlink => simulated(names::readlink),
        SYS_readlinkat => simulated(names::readlinkat),
        SYS_getdents64 => simulated(
            names::getdents64,
            "the seed draws the order of names, and `/` has only the disk's"
        ),
        SYS_chdir => simulated(names::chdir),
        SYS_fchdir => simulated(names::fchdir),
        SYS_getcwd => simulated(names::getcwd),
        SYS_stat => simulated(status::stat),
        SYS_lstat => simulated(status::lstat),
        SYS_fstat => simulated(status::fstat),
        SYS_newfstatat => simulated(status::newfstatat),
        SYS_statx => simulated(status::statx),
        SYS_statfs => simulated(status::statfs, "every disk has 64 GiB, and is nearly empty unless a fault fills it"),
        SYS_fstatfs => simulated(status::fstatfs, "every disk has 64 GiB, and is nearly empty unless a fault fills it"),
        SYS_access => simulated(status::access),
        SYS_faccessat => simulated(status::faccessat),
        SYS_faccessat2 => simulated(status::faccessat2),
        SYS_umask => simulated(status::umask),
        SYS_chmod => simulated(status::chmod, MODES),
        SYS_fchmod => simulated(status::fchmod, MODES),
        SYS_fchmodat => simulated(status::fchmodat, MODES),
        SYS_fchmodat2 => simulated(status::fchmodat2, MODES),
        SYS_chown | SYS_lchown => simulated(status::chown, ONE_USER),
        SYS_fchown => simulated(status::fchown, ONE_USER),
        SYS_fchownat => simulated(status::fchownat, ONE_USER),
        SYS_utime => simulated(status::utime, TIMES),
        SYS_utimes => simulated(status::utimes, TIMES),
        SYS_futimesat => simulated(status::futimesat, TIMES),
        SYS_utimensat => simulated(status::utimensat, TIMES),
        SYS_truncate => simulated(contents::truncate),
        SYS_ftruncate => public(contents::ftruncate),
        SYS_fallocate => simulated(contents::fallocate, "it neither collapses nor inserts a range"),
        SYS_fsync => simulated(contents::fsync),
        SYS_fdatasync => simulated(contents::fdatasync),
        SYS_sync_file_range => simulated(contents::sync_file_range, "it makes nothing durable, unless `disk.range_sync` is set"),
        SYS_fadvise64 => simulated(contents::fadvise64),
        SYS_readahead => simulated(machine::succeed, HINT),
        SYS_flock => simulated(locks::flock),
        SYS_sync => simulated(contents::sync),
        SYS_syncfs => simulated(contents::syncfs),
        SYS_openat2 => absent(NOSYS, "paths cannot be kept below a directory. Use `openat`"),
        SYS_name_to_handle_at | SYS_open_by_handle_at => absent(OPNOTSUPP, "files have no handles"),
        SYS_inotify_init => simulated(inotify::inotify_init),
        SYS_inotify_init1 => simulated(inotify::inotify_init1),
        SYS_inotify_add_watch => simulated(inotify::inotify_add_watch, OF_REMOVED),
        SYS_inotify_rm_watch => simulated(inotify::inotify_rm_watch),
        SYS_fanotify_init | SYS_fanotify_mark => absent(NOSYS, "only inotify watches files"),
        SYS_setxattr | SYS_lsetxattr | SYS_fsetxattr => absent(OPNOTSUPP, NO_ATTRIBUTES),
        SYS_removexattr | SYS_lremovexattr | SYS_fremovexattr => absent(OPNOTSUPP, NO_ATTRIBUTES),
        SYS_getxattr | SYS_lgetxattr | SYS_fgetxattr => simulated(status::getxattr, NO_ATTRIBUTES),
        SYS_listxattr | SYS_llistxattr | SYS_flistxattr => simulated(status::getxattr, NO_ATTRIBUTES),
    }
    "Sockets" {
        SYS_socket => simulated(sockets::socket, "it has TCP, UDP and Unix. Netlink lists interfaces and sockets"),
        SYS_socketpair => simulated(sockets::socketpair),
        SYS_bind => simulated(sockets::bind),
        SYS_listen => simulated(sockets::listen),
        SYS_accept => simulated(sockets::accept),
        SYS_accept4 => simulated(sockets::accept4),
        SYS_connect => simulated(sockets::connect),
        SYS_shutdown => simulated(sockets::shutdown),
        SYS_getsockname => simulated(sockets::getsockname),
        SYS_getpeername => simulated(sockets::getpeername),
        SYS_setsockopt => simulated(socket_options::setsockopt, OPTIONS),
        SYS_getsockopt => simulated(socket_options::getsockopt, OPTIONS),
        SYS_sendto => public(messages::sendto, SENDING),
        SYS_sendmsg => public(messages::sendmsg, SENDING),
        SYS_sendmmsg => simulated(messages::sendmmsg, "it waits only for the first message"),
        SYS_recvfrom => simulated(messages::recvfrom),
        SYS_recvmsg => simulated(messages::recvmsg, "a datagram has no control message but `IP_PKTINFO`"),
        SYS_recvmmsg => simulated(messages::recvmmsg, "it waits only for the first message"),
    }
    "Memory" {
        SYS_mmap => simulated(memory::mmap),
        SYS_mprotect => simulated(memory::mprotect),
        SYS_madvise => simulated(memory::madvise),
        SYS_msync => simulated(memory::msync),
        SYS_brk => simulated(memory::brk),
        SYS_mremap => simulated(memory::mremap),
        SYS_munmap => native(),
        SYS_mincore => simulated(memory::mincore, "every page that is mapped is resident"),
        SYS_mlock | SYS_mlock2 | SYS_munlock | SYS_mlockall | SYS_munlockall => simulated(machine::succeed, HINT),
        SYS_membarrier => simulated(machine::succeed, HINT),
        SYS_memfd_create => simulated(open::memfd_create),
        SYS_shmget => simulated(memory::shmget),
        SYS_shmat => simulated(memory::shmat),
        SYS_shmdt => simulated(memory::shmdt),
        SYS_shmctl => simulated(memory::shmctl, "it only describes and removes"),
        SYS_futex => public(futex::futex, "priority-inheritance futexes are refused"),
        SYS_set_tid_address => private(futex::set_tid_address),
        SYS_set_robust_list => private(futex::set_robust_list),
        SYS_get_robust_list => private(futex::get_robust_list),
        SYS_mbind | SYS_get_mempolicy | SYS_set_mempolicy => simulated(machine::decline, PLAIN),
        SYS_set_mempolicy_home_node => simulated(machine::decline, PLAIN),
        SYS_migrate_pages | SYS_move_pages => simulated(machine::decline, PLAIN),
        SYS_pkey_alloc | SYS_pkey_free | SYS_pkey_mprotect => simulated(machine::decline, PLAIN),
        SYS_futex_waitv => absent(NOSYS, "a thread waits on one futex at a time"),
        SYS_userfaultfd | SYS_memfd_secret => absent(NOSYS, "memory is of the ordinary kind"),
        SYS_semget | SYS_semop | SYS_semtimedop | SYS_semctl => absent(NOSYS, NO_QUEUES),
        SYS_msgget | SYS_msgsnd | SYS_msgrcv | SYS_msgctl => absent(NOSYS, NO_QUEUES),
        SYS_mq_open | SYS_mq_unlink | SYS_mq_timedsend | SYS_mq_timedreceive => absent(NOSYS, NO_QUEUES),
        SYS_mq_notify | SYS_mq_getsetattr => absent(NOSYS, NO_QUEUES),
    }
    "Processes" {
        SYS_fork => simulated(clone::fork),
        SYS_vfork => simulated(clone::vfork),
        SYS_clone => private(clone::clone, CLONING),
        SYS_clone3 => private(clone::clone3, CLONING),
        SYS_execve => simulated(exec::execve),
        SYS_execveat => simulated(exec::execveat),
        SYS_exit => private(process::exit),
        SYS_exit_group => simulated(process::exit_group),
        SYS_wait4 => simulated(wait::wait4),
        SYS_waitid => simulated(wait::waitid),
        SYS_getpid => simulated(process::getpid),
        SYS_gettid => simulated(process::gettid),
        SYS_getppid => simulated(process::getppid),
        SYS_getpgrp => simulated(process::getpgrp),
        SYS_getpgid => simulated(process::getpgid),
        SYS_setpgid => simulated(process::setpgid),
        SYS_getsid => simulated(process::getsid),
        SYS_setsid => simulated(process::setsid),
        SYS_getuid => simulated(users::getuid, ONE_USER),
        SYS_getgid => simulated(users::getgid, ONE_USER),
        SYS_geteuid | SYS_setfsuid => simulated(users::geteuid, ONE_USER),
        SYS_getegid | SYS_setfsgid => simulated(users::getegid, ONE_USER),
        SYS_getresuid => simulated(users::getresuid, ONE_USER),
        SYS_getresgid => simulated(users::getresgid, ONE_USER),
        SYS_getgroups => simulated(users::getgroups, ONE_USER),
        SYS_setgroups => simulated(users::setgroups, ONE_USER),
        SYS_setuid => simulated(users::setuid, ONE_USER),
        SYS_setgid => simulated(users::setgid, ONE_USER),
        SYS_setreuid => simulated(users::setreuid, ONE_USER),
        SYS_setregid => simulated(users::setregid, ONE_USER),
        SYS_setresuid => simulated(users::setresuid, ONE_USER),
        SYS_setresgid => simulated(users::setresgid, ONE_USER),
        SYS_capget => simulated(process::capget, ONE_USER),
        SYS_capset => simulated(process::capset, ONE_USER),
        SYS_getrlimit => simulated(process::getrlimit),
        SYS_setrlimit => simulated(process::setrlimit, LIMITS),
        SYS_prlimit64 => simulated(process::prlimit64, LIMITS),
        SYS_prctl => simulated(process::prctl, "it knows the options about names, parents and hints"),
        SYS_arch_prctl => private(process::arch_prctl),
        SYS_pidfd_open | SYS_pidfd_getfd | SYS_pidfd_send_signal => absent(NOSYS, NO_PIDFD),
        SYS_process_madvise | SYS_process_mrelease => absent(NOSYS, NO_PIDFD),
        SYS_ptrace => refused(NO_TRACING),
        SYS_process_vm_readv | SYS_process_vm_writev | SYS_kcmp => absent(NOSYS, "a process cannot look into another"),
        SYS_unshare | SYS_setns | SYS_seccomp | SYS_landlock_create_ruleset => absent(NOSYS, NO_SANDBOX),
        SYS_landlock_add_rule | SYS_landlock_restrict_self => absent(NOSYS, NO_SANDBOX),
        SYS_chroot => simulated(users::chroot, "it is refused, unless a process in an image names its own root"),
        SYS_pivot_root | SYS_mount | SYS_umount2 | SYS_mount_setattr => refused(NO_SANDBOX),
        SYS_open_tree | SYS_move_mount | SYS_fsopen | SYS_fsconfig | SYS_fsmount | SYS_fspick => refused(NO_SANDBOX),
    }
    "Signals" {
        SYS_rt_sigaction => private(signals::rt_sigaction),
        SYS_rt_sigprocmask => private(signals::rt_sigprocmask),
        SYS_rt_sigreturn => private(signals::rt_sigreturn),
        SYS_sigaltstack => native(),
        SYS_rt_sigpending => simulated(signals::rt_sigpending),
        SYS_pause => simulated(signals::pause),
        SYS_rt_sigsuspend => simulated(signals::rt_sigsuspend),
        SYS_rt_sigtimedwait => simulated(signals::rt_sigtimedwait),
        SYS_kill => public(signals::kill),
        SYS_tkill => public(signals::tkill),
        SYS_tgkill => public(signals::tgkill),
        SYS_rt_sigqueueinfo => public(signals::rt_sigqueueinfo),
        SYS_rt_tgsigqueueinfo => public(signals::rt_tgsigqueueinfo),
        SYS_signalfd => simulated(signals::signalfd),
        SYS_signalfd4 => simulated(signals::signalfd4),
    }
    "Time" {
        SYS_clock_gettime => simulated(time::clock_gettime),
        SYS_clock_getres => simulated(time::clock_getres),
        SYS_gettimeofday => simulated(time::gettimeofday),
        SYS_time => simulated(time::time),
        SYS_nanosleep => simulated(time::nanosleep),
        SYS_clock_nanosleep => simulated(time::clock_nanosleep),
        SYS_getrusage => simulated(time::getrusage, CPU_TIME),
        SYS_times => simulated(time::times, CPU_TIME),
        SYS_adjtimex => simulated(time::adjtimex, "it only reads, and says that the clock has no error"),
        SYS_clock_adjtime => simulated(time::clock_adjtime, "it only reads, and says that the clock has no error"),
        SYS_alarm => simulated(timers::alarm),
        SYS_setitimer => simulated(timers::setitimer, "a timer of CPU time never expires"),
        SYS_getitimer => simulated(timers::getitimer),
        SYS_timer_create => simulated(timers::timer_create, "a timer of CPU time never expires"),
        SYS_timer_settime => simulated(timers::timer_settime),
        SYS_timer_gettime => simulated(timers::timer_gettime),
        SYS_timer_getoverrun => simulated(timers::timer_getoverrun),
        SYS_timer_delete => simulated(timers::timer_delete),
        SYS_timerfd_create => simulated(timers::timerfd_create),
        SYS_timerfd_settime => simulated(timers::timerfd_settime, "a step of the clock never cancels a timer"),
        SYS_timerfd_gettime => simulated(timers::timerfd_gettime),
        SYS_settimeofday | SYS_clock_settime => simulated(machine::forbid, PRIVILEGED),
    }
    "The machine" {
        SYS_getrandom => simulated(machine::getrandom, "the bytes follow from the seed"),
        SYS_uname => simulated(machine::uname),
        SYS_sysinfo => simulated(machine::sysinfo),
        SYS_personality => simulated(machine::personality, "it only reads"),
        SYS_getcpu => simulated(machine::getcpu, "every thread is on core 0"),
        SYS_rseq => simulated(machine::rseq, "every thread is on core 0"),
        SYS_sched_yield => simulated(machine::sched_yield),
        SYS_sched_getaffinity => simulated(machine::sched_getaffinity),
        SYS_sched_setaffinity => simulated(machine::sched_setaffinity, READS_BACK),
        SYS_sched_getscheduler => simulated(machine::sched_getscheduler),
        SYS_sched_setscheduler => simulated(machine::sched_setscheduler, READS_BACK),
        SYS_sched_getparam => simulated(machine::sched_getparam),
        SYS_sched_setparam => simulated(machine::sched_setparam, READS_BACK),
        SYS_sched_get_priority_min => simulated(machine::sched_get_priority_min),
        SYS_sched_get_priority_max => simulated(machine::sched_get_priority_max),
        SYS_sched_rr_get_interval => simulated(machine::sched_rr_get_interval),
        SYS_getpriority => simulated(machine::getpriority),
        SYS_setpriority => simulated(machine::setpriority, READS_BACK),
        SYS_ioprio_get | SYS_ioprio_set => simulated(machine::succeed, HINT),
        SYS_sched_getattr | SYS_sched_setattr => absent(NOSYS, "use `sched_getscheduler` and `sched_setscheduler`"),
        SYS_perf_event_open | SYS_bpf => absent(NOSYS, "the kernel has no counters, and runs no programs"),
        SYS_add_key | SYS_request_key | SYS_keyctl => absent(NOSYS, "the kernel keeps no keys"),
        SYS_sethostname | SYS_setdomainname | SYS_reboot => simulated(machine::forbid, PRIVILEGED),
        SYS_syslog | SYS_acct | SYS_swapon | SYS_swapoff | SYS_vhangup => simulated(machine::forbid, PRIVILEGED),
        SYS_iopl | SYS_ioperm | SYS_quotactl | SYS_quotactl_fd => simulated(machine::forbid, PRIVILEGED),
        SYS_init_module | SYS_finit_module | SYS_delete_module => simulated(machine::forbid, PRIVILEGED),
        SYS_kexec_load | SYS_kexec_file_load => simulated(machine::forbid, PRIVILEGED),
        SYS_getdents | SYS_uselib | SYS_ustat | SYS_sysfs | SYS_modify_ldt | SYS__sysctl => absent(NOSYS, OBSOLETE),
        SYS_create_module | SYS_get_kernel_syms | SYS_query_module | SYS_nfsservctl => absent(NOSYS, OBSOLETE),
        SYS_getpmsg | SYS_putpmsg | SYS_afs_syscall | SYS_tuxcall | SYS_security => absent(NOSYS, OBSOLETE),
        SYS_set_thread_area | SYS_get_thread_area | SYS_lookup_dcookie | SYS_vserver => absent(NOSYS, OBSOLETE),
        SYS_epoll_ctl_old | SYS_epoll_wait_old | SYS_remap_file_pages | SYS_restart_syscall => absent(NOSYS, OBSOLETE),
    }
}

const MODES: &str = "a directory's mode reads back, but keeps nobody out. That of a real file stays as it is";
const TIMES: &str = "no time is before 1970, and reading a file changes none";
const OPTIONS: &str = "[some options](linux.md#the-network) are stored, but have no effect";
const SENDING: &str = "urgent data stays in the stream. Broadcast and multicast are refused";
const PLAIN: &str = "it fails with `ENOSYS`, as on a machine with one NUMA node and no protection keys";
const CLONING: &str = "it makes threads, and children as `fork` and `vfork` do. There are no namespaces";
const LIMITS: &str = "the limits on descriptors, the size of files, the stack, data and the address space hold. \
    The others are only stored";
const CPU_TIME: &str = "only system calls and spinning on a clock use CPU time";

/// The entries by their numbers.
static INDEX: [Option<&Entry>; 512] = {
    let mut index = [None; 512];
    let mut subject = 0;
    while subject < SUBJECTS.len() {
        let entries = SUBJECTS[subject].1;
        let mut place = 0;
        while place < entries.len() {
            let number = entries[place].number as usize;
            assert!(index[number].is_none(), "a call stands twice in the table");
            index[number] = Some(&entries[place]);
            place += 1;
        }
        subject += 1;
    }
    // Linux 6.1 has these two ranges of numbers.
    let mut number = 0;
    while number <= 450 {
        assert!(
            index[number].is_some() || number > 334 && number < 424,
            "a call is missing from the table"
        );
        number += 1;
    }
    index
};

pub(super) fn find(number: i64) -> Option<&'static Entry> {
    *INDEX.get(usize::try_from(number).ok()?)?
}

/// Returns the name of the call with this number.
pub(crate) fn name_call(number: i64) -> &'static str {
    find(number).map_or("syscall", Entry::name)
}

/// Returns whether the call with this number is always passed on to Linux.
pub(crate) fn is_native(number: i64) -> bool {
    find(number).is_some_and(|entry| matches!(entry.support, Support::Native))
}

/// Returns whether a call is meant to create, move or remove a name.
pub(super) fn changes_names(number: i64) -> bool {
    use libc::{
        SYS_link, SYS_linkat, SYS_mkdir, SYS_mkdirat, SYS_rename, SYS_renameat, SYS_renameat2, SYS_rmdir, SYS_symlink,
        SYS_symlinkat, SYS_unlink, SYS_unlinkat,
    };
    let creating = [SYS_mkdir, SYS_mkdirat, SYS_link, SYS_linkat, SYS_symlink, SYS_symlinkat];
    let others = [
        SYS_rename,
        SYS_renameat,
        SYS_renameat2,
        SYS_unlink,
        SYS_unlinkat,
        SYS_rmdir,
    ];
    creating.contains(&number) || others.contains(&number)
}

/// Returns the calls at which a thread need not stop, since their handlers would only pass them on.
pub(crate) fn list_untraced() -> Vec<Untraced> {
    let when = |number: i64, argument: u32, mask: i32, value: i32| Untraced {
        number,
        argument,
        mask: mask as u32,
        value: value as u32,
    };
    let mut untraced = vec![
        when(
            libc::SYS_mmap,
            3,
            libc::MAP_ANONYMOUS | libc::MAP_SHARED | libc::MAP_FIXED,
            libc::MAP_ANONYMOUS,
        ),
        when(libc::SYS_brk, 0, 0, 0),
        when(libc::SYS_mremap, 0, 0, 0),
        when(libc::SYS_mprotect, 2, libc::PROT_WRITE, 0),
        // All ordinary advice is below 64.
        when(libc::SYS_madvise, 2, !63, 0),
    ];
    let native = INDEX
        .iter()
        .flatten()
        .filter(|entry| matches!(entry.support, Support::Native));
    untraced.extend(native.map(|entry| when(entry.number, 0, 0, 0)));
    untraced
}
