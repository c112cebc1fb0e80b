//! What the kernels of a run tell each other about the volumes that they share, so that those behave as on one machine.
//!
//! Only one kernel runs at a time. At the end of each event it *publishes* its locks, its stores to mappings and its
//! changes of files. At the start of each it *catches up* with the others. Machines cannot wake each other, so one that
//! waits for another looks again [after a while](LOOK_EVERY).
//!
//! A socket or a FIFO would have to carry descriptors and wake-ups between two kernels, and is refused.

use super::Vfs;
use super::locks::Lock;
use super::status::FileKey;
use crate::clock::KernelTime;
use crate::fd::inotify::{Change, EVENTS_MAX};
use crate::futex::FutexKey;
use crate::host::{End, Host, Limit};
use crate::kernel::Kernel;
use crate::outcome::{Outcome, refuse};
use crate::thread::{State, Wait};
use simulator::internal::volume::VOLUME_BYTES_MAX;
use squall_fs::{Lenders, MountTable, Volume, VolumeCopy};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

const LOOK_EVERY: Duration = Duration::from_millis(20);

/// The volumes that several machines of a run use, and those in memory. No fault reaches them.
#[derive(Clone)]
pub struct SharedDisk {
    volume: Volume,
    board: Rc<RefCell<Board>>,
    lenders: Rc<RefCell<Lenders>>,
}

#[derive(Clone, Default)]
struct Board {
    /// By the number of each machine that is up.
    machines: BTreeMap<u16, Published>,
    /// The machine that has first used each socket or FIFO, by its inode.
    endpoints: BTreeMap<u64, u16>,
}

#[derive(Clone, Default)]
struct Published {
    held: Vec<Lock>,
    awaited: Vec<Lock>,
    /// The events of inotify that any of its watches of shared files wants.
    watched: u32,
    /// What others have done since its last event.
    inbox: Vec<Change>,
}

impl SharedDisk {
    /// Returns an empty one. It lists directories in the order of creation if it `has_ordered_listings`.
    pub fn new(has_ordered_listings: bool) -> Self {
        Self {
            volume: Volume::for_sharing(has_ordered_listings),
            board: Rc::default(),
            lenders: Rc::default(),
        }
    }

    /// Returns its files.
    pub fn volume(&self) -> &Volume {
        &self.volume
    }

    /// See [`Lenders::add`].
    pub fn add_lender(&self, loan: u32, disk: &Volume) {
        self.lenders.borrow_mut().add(loan, disk);
    }

    /// Returns the disks of nodes that other machines can reach too.
    pub fn list_lenders(&self) -> Lenders {
        self.lenders.borrow().clone()
    }

    /// Makes it a copy of another, for the [copies](Kernel::copy) of that one's kernels. No kernel may use it yet.
    pub fn copy_from(&self, original: &Self) {
        VolumeCopy::new(&original.volume, &self.volume);
        self.board.replace(original.board.borrow().clone());
    }
}

/// One kernel's use of the shared disk. Dropping it releases that kernel's locks.
pub(crate) struct Share {
    disk: SharedDisk,
    machine: u16,
    /// How many changes the disk had when the kernel last saw it, and when that was.
    changes_seen: u64,
    looked_at: KernelTime,
}

impl Share {
    pub(super) fn volume(&self) -> &Volume {
        &self.disk.volume
    }

    pub(super) fn list_lenders(&self) -> Lenders {
        self.disk.list_lenders()
    }

    pub(super) fn copy(&self, disk: &SharedDisk) -> Self {
        Self {
            disk: disk.clone(),
            ..*self
        }
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.disk.board.borrow_mut().machines.remove(&self.machine);
    }
}

impl Kernel {
    /// Lets its jobs mount the volumes of a shared disk. Call it before any job.
    pub fn share_disk(&mut self, disk: &SharedDisk) {
        disk.board.borrow_mut().machines.insert(self.node, Published::default());
        self.files.share = Some(Share {
            disk: disk.clone(),
            machine: self.node,
            changes_seen: 0,
            looked_at: self.clock.now(),
        });
    }

    /// Learns what the other machines have done since its last event.
    pub(crate) fn catch_up(&mut self) -> Result<(), End> {
        let Some(share) = &mut self.files.share else {
            return Ok(());
        };
        share.looked_at = self.clock.now();
        let has_changes = share.disk.volume.count_changes() != share.changes_seen;
        let board = Rc::clone(&share.disk.board);
        let mut board = board.borrow_mut();
        let others = board.machines.iter().filter(|(machine, _)| **machine != self.node);
        let others: Vec<&Published> = others.map(|(_, published)| published).collect();
        let held = others.iter().flat_map(|it| &it.held).cloned().collect();
        let awaited = others.iter().flat_map(|it| &it.awaited).cloned().collect();
        if self.files.locks.set_foreign(held, awaited) {
            self.threads.wake_for_files();
        }
        self.files.watchers.watched_elsewhere = others.iter().fold(0, |events, it| events | it.watched);

        for change in std::mem::take(&mut board.machines.entry(self.node).or_default().inbox) {
            if let Change::Renaming { from, to, .. } = &change {
                self.follow_rename(from, to);
            }
            self.files.watchers.deliver(&change);
        }
        if has_changes && self.refresh_shared_mappings()? {
            self.clock.close_past();
            // A wake-up is not passed on. But the word has changed, which a waiter sees when it makes its call again.
            let is_on_memory = |wait: &Wait| {
                matches!(
                    wait,
                    Wait::Memory
                        | Wait::Futex {
                            key: FutexKey::Shared { .. },
                            ..
                        }
                )
            };
            self.threads.wake_all(|_, wait| is_on_memory(wait));
        }
        Ok(())
    }

    /// Tells the other machines what it has done in this event.
    pub(crate) fn publish(&mut self, host: &mut dyn Host) {
        if self.files.share.is_none() {
            return;
        }
        self.write_back_shared_mappings(host);
        let awaited: Vec<Lock> = self.threads.list_awaited_locks().cloned().collect();
        let files = &mut self.files;
        let share = files.share.as_mut().expect("that was checked");
        share.changes_seen = share.disk.volume.count_changes();
        let changes = files.watchers.take_for_others();
        for (machine, published) in &mut share.disk.board.borrow_mut().machines {
            if *machine == self.node {
                published.held = Lock::publish(files.locks.list_own(), self.node);
                published.awaited = Lock::publish(&awaited, self.node);
                published.watched = files.watchers.find_shared_events();
                continue;
            }
            for change in changes.iter().filter(|change| change.concerns(published.watched)) {
                match published.inbox.len() {
                    ..EVENTS_MAX => published.inbox.push(change.clone()),
                    EVENTS_MAX => published.inbox.push(Change::Overflow),
                    _ => {}
                }
            }
        }
    }

    /// Ends the run if the shared disk holds more than a node's may.
    pub(crate) fn check_shared_disk(&self) -> Result<(), End> {
        if self
            .files
            .share
            .as_ref()
            .is_some_and(|it| it.volume().weigh() > VOLUME_BYTES_MAX)
        {
            let advice = "the shared volumes and those of `tmpfs` take more than 2 GiB. Have it write less";
            return Err(End::Exceeded(Limit::Memory, advice.to_owned()));
        }
        Ok(())
    }

    /// Returns when it must next catch up, if it waits for what another machine may do.
    pub(crate) fn find_next_look(&self) -> Option<KernelTime> {
        let share = self.files.share.as_ref()?;
        let waits = self.threads.list().any(|(_, thread)| match thread.schedule.state() {
            State::Waiting(Wait::Lock(lock)) => lock.file.is_shared(),
            State::Waiting(Wait::Futex {
                key: FutexKey::Shared { inode, .. },
                ..
            }) => self.list_shared_slots().any(|slot| slot.backing.inode() == *inode),
            State::Waiting(Wait::Memory) => self.list_shared_slots().next().is_some(),
            _ => false,
        });
        (waits || self.files.watchers.find_shared_events() != 0).then(|| share.looked_at + LOOK_EVERY)
    }

    /// Has all processes know a file or a directory by its new [global path](MountTable::to_global).
    pub(crate) fn follow_rename(&mut self, from: &str, to: &str) {
        let translate = |mounts: &MountTable| mounts.to_local(from).zip(mounts.to_local(to));
        for process in self.processes.list_mut() {
            let Some((from, to)) = translate(&process.mounts) else {
                continue;
            };
            process.working_directory.follow_rename(&from, &to);
            for (_, open) in process.descriptors.list() {
                open.file.borrow_mut().follow_rename(&from, &to);
            }
        }
    }
}

impl Vfs<'_> {
    /// Ends the run if another machine has used this socket or FIFO. `what` says which of the two it is.
    pub(crate) fn claim_endpoint(&self, file: FileKey, what: &str) -> Outcome<()> {
        let Some(share) = self.kernel.files.share.as_ref().filter(|_| file.is_shared()) else {
            return Ok(());
        };
        let mut board = share.disk.board.borrow_mut();
        if *board.endpoints.entry(file.inode).or_insert(share.machine) == share.machine {
            return Ok(());
        }
        refuse(format!(
            "a {what} on a shared volume cannot connect two machines. Put both processes on one node, or use TCP"
        ))
    }
}
