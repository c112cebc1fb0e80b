//! Signals: sets of them, what a process does with each, and which wait to be taken. `delivery` moves them.
//!
//! Masks, actions and pending signals are all kept here. Linux knows only the addresses of the handlers, and builds a
//! handler's frame when the kernel says so. That is always at a stop of the thread, so it is the same in every run.

pub(crate) mod delivery;

use crate::abi::{Sigaction, Siginfo};
use crate::kernel::USER;
use crate::pid::Pid;
use bytemuck::{Pod, Zeroable};
use std::ops::{BitAnd, BitOr, Sub};

/// The highest number of a signal.
pub(crate) const SIGNALS: i32 = 64;
/// From this number on, each signal that is sent is queued. Of a lower one, only one can be pending.
const FIRST_REAL_TIME: i32 = 32;
/// The most signals that wait for one process or thread.
const QUEUED_MAX: usize = 4_096;

/// The status that `wait4` gives for a child that has been continued.
pub(crate) const CONTINUED: i32 = 0xffff;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Pod, Zeroable)]
#[repr(transparent)]
pub(crate) struct SignalSet(pub u64);

impl SignalSet {
    pub(crate) const EMPTY: Self = Self(0);
    const STOPPING: Self = Self::of(&[libc::SIGSTOP, libc::SIGTSTP, libc::SIGTTIN, libc::SIGTTOU]);
    pub(crate) const UNBLOCKABLE: Self = Self::of(&[libc::SIGKILL, libc::SIGSTOP]);

    pub(crate) const fn of(signals: &[i32]) -> Self {
        match signals {
            [] => Self::EMPTY,
            [first, rest @ ..] => Self(1 << (*first - 1) | Self::of(rest).0),
        }
    }

    pub(crate) fn has(self, signal: i32) -> bool {
        self.0 >> (signal - 1) & 1 == 1
    }

    pub(crate) fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns the signals from the lowest number on, which is the order in which they are taken.
    pub(crate) fn list(self) -> impl Iterator<Item = i32> {
        (1..=SIGNALS).filter(move |signal| self.has(*signal))
    }
}

impl BitOr for SignalSet {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl BitAnd for SignalSet {
    type Output = Self;

    fn bitand(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }
}

impl Sub for SignalSet {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }
}

impl Siginfo {
    /// `sender` is the number by which the receiver knows that process.
    pub(crate) fn new(signal: i32, code: i32, sender: i32) -> Self {
        Self {
            signal,
            code,
            pid: sender,
            user: USER,
            ..Self::zeroed()
        }
    }

    /// Tells of a child whose status, as `wait4` gives it, is this.
    pub(crate) fn of_child(child: Pid, user: u32, status: i32) -> Self {
        let (code, value) = if status == CONTINUED {
            (libc::CLD_CONTINUED, libc::SIGCONT)
        } else if libc::WIFSTOPPED(status) {
            (libc::CLD_STOPPED, libc::WSTOPSIG(status))
        } else if libc::WIFEXITED(status) {
            (libc::CLD_EXITED, libc::WEXITSTATUS(status))
        } else {
            (libc::CLD_KILLED, libc::WTERMSIG(status))
        };
        Self {
            value: value as u64,
            user,
            ..Self::new(libc::SIGCHLD, code, child.number)
        }
    }
}

impl Sigaction {
    pub(crate) fn has_flag(&self, flag: i32) -> bool {
        self.flags & u64::from(flag as u32) != 0
    }

    pub(crate) fn has_handler(&self) -> bool {
        ![libc::SIG_DFL, libc::SIG_IGN].contains(&(self.handler as usize))
    }
}

/// What a signal does to a process.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Disposition {
    Ignore,
    Terminate,
    Stop,
    Handle,
}

#[derive(Clone)]
pub(crate) struct Actions(Box<[Sigaction; SIGNALS as usize]>);

impl Actions {
    /// Returns the actions with which a Rust program's `main` begins. `read_real` gives those of Squall's own process.
    pub(crate) fn of_first_process(read_real: impl Fn(i32) -> [u64; 4]) -> Self {
        let mut actions = Self(Box::new(Zeroable::zeroed()));
        // `std` reports overflows of a stack with the first two, and the C library has the next two for itself. What
        // else the run's process has set up is none of a node's business.
        for signal in [libc::SIGSEGV, libc::SIGBUS, FIRST_REAL_TIME, FIRST_REAL_TIME + 1] {
            let action: Sigaction = bytemuck::cast(read_real(signal));
            if action.has_handler() {
                *actions.get_mut(signal) = action;
            }
        }
        // Rust's runtime ignores `SIGPIPE` before it calls `main`.
        actions.get_mut(libc::SIGPIPE).handler = libc::SIG_IGN as u64;
        actions
    }

    pub(crate) fn get(&self, signal: i32) -> Sigaction {
        self.0[signal as usize - 1]
    }

    pub(crate) fn get_mut(&mut self, signal: i32) -> &mut Sigaction {
        &mut self.0[signal as usize - 1]
    }

    pub(crate) fn find_disposition(&self, signal: i32) -> Disposition {
        match (self.get(signal).handler as usize, signal) {
            // The default actions are those of signal(7). `SIGCONT` has done its work when it was sent.
            (libc::SIG_IGN, _) | (libc::SIG_DFL, libc::SIGCHLD | libc::SIGCONT | libc::SIGURG | libc::SIGWINCH) => {
                Disposition::Ignore
            }
            (libc::SIG_DFL, _) if SignalSet::STOPPING.has(signal) => Disposition::Stop,
            (libc::SIG_DFL, _) => Disposition::Terminate,
            _ => Disposition::Handle,
        }
    }

    /// Returns whether a child that ends stays until it is waited for.
    pub(crate) fn keeps_zombies(&self) -> bool {
        let action = self.get(libc::SIGCHLD);
        action.handler != libc::SIG_IGN as u64 && !action.has_flag(libc::SA_NOCLDWAIT)
    }

    /// Forgets the handlers, as a new program does. What was ignored stays so.
    pub(crate) fn reset(&mut self) {
        for action in &mut self.0 {
            *action = Sigaction {
                handler: if action.has_handler() {
                    libc::SIG_DFL as u64
                } else {
                    action.handler
                },
                ..Sigaction::zeroed()
            };
        }
    }
}

/// The signals that wait to be taken, in the order in which they were sent.
#[derive(Clone, Default)]
pub(crate) struct Pending(Vec<Siginfo>);

impl Pending {
    pub(crate) fn to_set(&self) -> SignalSet {
        let sets = self.0.iter().map(|info| SignalSet::of(&[info.signal]));
        sets.fold(SignalSet::EMPTY, BitOr::bitor)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.0.len() >= QUEUED_MAX
    }

    fn add(&mut self, info: Siginfo) {
        // signal(7): standard signals do not queue, but real-time signals do.
        if !self.to_set().has(info.signal) || info.signal >= FIRST_REAL_TIME && !self.is_full() {
            self.0.push(info);
        }
    }

    /// Takes the first of the signals with the lowest number among those that are `wanted`.
    fn take(&mut self, wanted: SignalSet) -> Option<Siginfo> {
        let signal = (self.to_set() & wanted).list().next()?;
        let place = self.0.iter().position(|info| info.signal == signal)?;
        Some(self.0.remove(place))
    }

    fn discard(&mut self, signals: SignalSet) {
        self.0.retain(|info| !signals.has(info.signal));
    }

    pub(crate) fn find_of_timer(&mut self, timer: i32) -> Option<&mut Siginfo> {
        let mut queued = self.0.iter_mut();
        queued.find(|info| info.code == libc::SI_TIMER && info.pid == timer)
    }
}
