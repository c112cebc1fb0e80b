//! Locks on files: see flock(2) and fcntl(2). They are advisory, and concern the processes of one node. On a shared
//! volume, `sharing` adds those of the other machines.

use super::status::FileKey;
use crate::pid::Pid;
use std::ops::Range;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Owner {
    /// Of a classic lock of `fcntl`.
    Process(Pid),
    /// Of the others: the ID of an open file.
    Description(u64),
    /// On the machine with this number, with its process if the lock is a classic one.
    Elsewhere(u16, Option<Pid>),
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Lock {
    pub file: FileKey,
    pub owner: Owner,
    /// The bytes of a lock of `fcntl`, or `None` for one of `flock`. The two kinds ignore each other.
    pub bytes: Option<Range<u64>>,
    pub is_exclusive: bool,
}

impl Lock {
    /// Returns those of a machine's locks that are on shared files, as the other machines know them.
    pub(super) fn publish(locks: &[Self], machine: u16) -> Vec<Self> {
        let shared = locks.iter().filter(|lock| lock.file.is_shared());
        shared
            .map(|lock| Self {
                owner: Owner::Elsewhere(
                    machine,
                    match lock.owner {
                        Owner::Process(pid) => Some(pid),
                        _ => None,
                    },
                ),
                ..lock.clone()
            })
            .collect()
    }

    fn overlaps(&self, other: &Self) -> bool {
        self.file == other.file
            && match (&self.bytes, &other.bytes) {
                (Some(one), Some(other)) => one.start < other.end && other.start < one.end,
                // flock(2): the two kinds of locks do not interact.
                (one, other) => one == other,
            }
    }

    /// Returns what is left of this lock beside the bytes of another.
    fn subtract(self, other: &Self) -> Vec<Self> {
        if self.owner != other.owner || !self.overlaps(other) {
            return vec![self];
        }
        let (Some(own), Some(taken)) = (&self.bytes, &other.bytes) else {
            return Vec::new();
        };
        // fcntl(2): unlocking the middle of a range splits the lock in two.
        let rests = [own.start..taken.start, taken.end..own.end].into_iter();
        rests
            .filter(|rest| !rest.is_empty())
            .map(|rest| Self {
                bytes: Some(rest),
                ..self
            })
            .collect()
    }

    /// Grows by another of the same owner and kind, if that lies right beside it.
    fn absorb(&mut self, other: &Self) -> bool {
        let is_alike = self.file == other.file && self.owner == other.owner && self.is_exclusive == other.is_exclusive;
        match (&mut self.bytes, &other.bytes) {
            (Some(own), Some(other)) if is_alike && (own.end == other.start || other.end == own.start) => {
                *own = own.start.min(other.start)..own.end.max(other.end);
                true
            }
            _ => false,
        }
    }
}

#[derive(Clone, Default)]
pub(crate) struct Locks {
    held: Vec<Lock>,
    /// What the other machines hold, and what they wait for.
    foreign: Vec<Lock>,
    awaited_elsewhere: Vec<Lock>,
}

impl Locks {
    pub(crate) fn is_empty(&self) -> bool {
        self.held.is_empty()
    }

    pub(super) fn list_own(&self) -> &[Lock] {
        &self.held
    }

    /// Learns of the other machines' locks. Returns whether those that are held have changed.
    pub(super) fn set_foreign(&mut self, held: Vec<Lock>, awaited: Vec<Lock>) -> bool {
        self.awaited_elsewhere = awaited;
        std::mem::replace(&mut self.foreign, held) != self.foreign
    }

    /// Returns the first lock of another owner that is in the way of `wanted`.
    pub(crate) fn find_obstacle(&self, wanted: &Lock) -> Option<&Lock> {
        let others = self
            .held
            .iter()
            .chain(&self.foreign)
            .filter(|it| it.owner != wanted.owner && it.overlaps(wanted));
        let obstacles = others.filter(|it| it.is_exclusive || wanted.is_exclusive);
        obstacles.min_by_key(|it| it.bytes.as_ref().map(|bytes| bytes.start))
    }

    /// Returns whether waiting for a classic lock would close a circle, given what other processes wait for.
    pub(crate) fn would_deadlock(&self, wanted: &Lock, awaited: &[Lock]) -> bool {
        let is_classic = |owner: &Owner| matches!(owner, Owner::Process(_) | Owner::Elsewhere(_, Some(_)));
        let find_holder = |lock: &Lock| Some(self.find_obstacle(lock)?.owner).filter(is_classic);
        let awaited: Vec<&Lock> = awaited.iter().chain(&self.awaited_elsewhere).collect();
        let holders = std::iter::successors(find_holder(wanted), |holder| {
            find_holder(awaited.iter().rfind(|lock| lock.owner == *holder)?)
        });
        // The chain may run into a circle of which the caller is no part.
        holders.take(awaited.len() + 1).any(|holder| holder == wanted.owner)
    }

    /// Gives up what the owner of `lock` has of its bytes, and returns whether that was anything.
    pub(crate) fn unlock(&mut self, lock: &Lock) -> bool {
        let had_any = self
            .held
            .iter()
            .any(|held| held.owner == lock.owner && held.overlaps(lock));
        self.held = self.held.drain(..).flat_map(|held| held.subtract(lock)).collect();
        had_any
    }

    /// Takes a lock to which there is no obstacle, in place of what its owner has of those bytes.
    pub(crate) fn lock(&mut self, mut lock: Lock) {
        self.unlock(&lock);
        // fcntl(2): adjacent locks of one owner and type merge, as `F_GETLK` shows.
        self.held.retain(|held| !lock.absorb(held));
        self.held.push(lock);
    }

    /// Releases the locks of an open file, and returns whether it had any.
    pub(crate) fn release_description(&mut self, id: u64) -> bool {
        self.held
            .extract_if(.., |it| it.owner == Owner::Description(id))
            .count()
            > 0
    }

    /// Releases the classic locks of a process, on one file or on all. Returns whether it had any.
    pub(crate) fn release_process(&mut self, pid: Pid, file: Option<FileKey>) -> bool {
        let is_meant = |it: &mut Lock| it.owner == Owner::Process(pid) && file.is_none_or(|file| it.file == file);
        self.held.extract_if(.., is_meant).count() > 0
    }
}
