//! Futexes: which word two threads mean, who is woken, and what a thread's end does to the words that it holds.

use crate::abi::RobustListHead;
use crate::kernel::Kernel;
use crate::thread::{Resumption, State, ThreadId, Wait};
use bytemuck::Pod;
use squall_tracer::Memory;

/// How much of a list of robust mutexes is followed, as on Linux. It may be a circle.
const ROBUST_MAX: usize = 2_048;

/// Names a word, whatever address each process has it at.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FutexKey {
    Private {
        space: u64,
        address: u64,
    },
    /// In a shared mapping of the real file with this inode.
    Shared {
        inode: u64,
        offset: u64,
    },
}

impl Kernel {
    /// Returns the key of the word that a thread has at `address`. `may_be_shared` unless the call says it is private.
    pub(crate) fn find_futex(&self, id: ThreadId, address: u64, may_be_shared: bool) -> FutexKey {
        let thread = &self.threads[id];
        let space = &self.processes[thread.pid].space;
        // futex(2): processes may map one word at different addresses. Without the private flag, a word in private
        // memory is still private.
        if may_be_shared && let Some((inode, offset)) = space.locate_shared(&thread.tracee, address) {
            return FutexKey::Shared { inode, offset };
        }
        FutexKey::Private {
            space: space.id,
            address,
        }
    }

    /// Returns the threads that wait on a futex for one of these bits, in the order in which they came.
    fn list_waiters(&self, futex: FutexKey, wanted: u32) -> Vec<ThreadId> {
        let mut waiters = Vec::new();
        for (id, thread) in self.threads.list() {
            if let State::Waiting(Wait::Futex { key, bits }) = *thread.schedule.state()
                && key == futex
                && bits & wanted != 0
            {
                waiters.push(id);
            }
        }
        // Linux promises no order. First come, first served keeps any waiter from starving.
        waiters.sort_unstable_by_key(|id| self.threads[*id].schedule.ticket());
        waiters
    }

    /// Wakes up to `most` waiters of a futex, and returns how many there were.
    pub(crate) fn wake_futex(&mut self, futex: FutexKey, wanted: u32, most: usize) -> usize {
        let mut waiters = self.list_waiters(futex, wanted);
        waiters.truncate(most);
        for id in &waiters {
            self.threads.make_ready(*id, Resumption::Answer(Ok(0)));
        }
        waiters.len()
    }

    /// Makes up to `most` waiters of one futex wait on another, and returns how many there were.
    pub(crate) fn requeue_futex(&mut self, from: FutexKey, to: FutexKey, most: usize) -> usize {
        let mut waiters = self.list_waiters(from, u32::MAX);
        waiters.truncate(most);
        for id in &waiters {
            if let State::Waiting(Wait::Futex { bits, .. }) = *self.threads[*id].schedule.state() {
                self.threads.make_wait(*id, Wait::Futex { key: to, bits });
            }
        }
        waiters.len()
    }

    /// Tells those who wait for a thread that ends, or for a robust mutex that it holds.
    pub(crate) fn release_futexes(&mut self, id: ThreadId) {
        let thread = self.threads.get(id);
        let robust_list = std::mem::take(&mut thread.robust_list);
        let exit_word = std::mem::take(&mut thread.exit_word);
        for address in list_robust_words(thread.tracee.memory(), robust_list) {
            let thread = &self.threads[id];
            let memory = thread.tracee.memory();
            let Some(word) = load::<u32>(memory, address) else {
                continue;
            };
            // set_robust_list(2): a mutex that the thread still owns is marked, and one waiter gets `EOWNERDEAD`.
            if word & libc::FUTEX_TID_MASK == thread.tid.number as u32 {
                let dead = word & libc::FUTEX_WAITERS | libc::FUTEX_OWNER_DIED;
                _ = memory.write(address, &dead.to_ne_bytes());
                self.wake_futex(self.find_futex(id, address, true), u32::MAX, 1);
            }
        }
        // set_tid_address(2): the word is cleared and woken. A bad address is ignored.
        if exit_word != 0 && self.threads[id].tracee.memory().write(exit_word, &[0; 4]).is_ok() {
            self.wake_futex(self.find_futex(id, exit_word, true), u32::MAX, usize::MAX);
        }
    }
}

fn load<T: Pod>(memory: Memory<'_>, address: u64) -> Option<T> {
    let mut value = T::zeroed();
    memory.read(address, bytemuck::bytes_of_mut(&mut value)).ok()?;
    Some(value)
}

/// Returns the addresses of the words on a robust list, and of the one that was about to be put on it or taken off.
fn list_robust_words(memory: Memory<'_>, list: u64) -> Vec<u64> {
    let Some(head) = Some(list)
        .filter(|list| *list != 0)
        .and_then(|list| load::<RobustListHead>(memory, list))
    else {
        return Vec::new();
    };
    // The lowest bit of each link says whether its mutex inherits priorities.
    let links = std::iter::successors(Some(head.first & !1), |entry| Some(load::<u64>(memory, *entry)? & !1));
    let entries = links.take_while(|entry| *entry != list).take(ROBUST_MAX);
    let entries = entries.chain([head.pending & !1]).filter(|entry| *entry != 0);
    entries
        .map(|entry| entry.wrapping_add_signed(head.futex_offset))
        .collect()
}
