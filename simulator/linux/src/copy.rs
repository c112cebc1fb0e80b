//! Copies a kernel between two of its events, with all its processes. The copy goes on exactly as the original would.
//!
//! Much of a kernel's state is shared: descriptors by processes, pipes by their ends, connections by two machines. The
//! [`Copier`] copies each such object once. Each type says in its own module how it is copied.
//!
//! The copy has the same [`Launcher`](crate::Launcher), and so the same shared memory. Only one of the two may
//! therefore be used at a time, and that memory must be [restored](crate::Launcher::restore_memory) in between.

use crate::fd::{Changes, OpenFile, OpenFiles};
use crate::fs::address_space::list_mappings;
use crate::fs::sharing::SharedDisk;
use crate::kernel::Kernel;
use crate::thread::ThreadId;
use squall_fs::VolumeCopy;
use squall_net::sockets::LinkCopies;
use squall_tracer::{ForkAdvice, Tracee, copy_process};
use std::any::Any;
use std::collections::BTreeMap;
use std::io;
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::task::Waker;

/// The copies that have been made, by the addresses of their originals. Those are only looked up, and decide nothing.
pub(crate) struct Copier<'a> {
    pub volume: &'a mut VolumeCopy,
    pub open_files: OpenFiles,
    objects: BTreeMap<*const (), Rc<dyn Any>>,
    changes: BTreeMap<*const (), Arc<Changes>>,
    wakers: BTreeMap<*const (), Waker>,
}

impl Copier<'_> {
    /// Returns the copy of a shared object. It calls `make` and then `fill` if there is none yet. Only `fill` may copy
    /// what can refer back to the object.
    pub(crate) fn share_in_steps<T: Any>(
        &mut self,
        original: &Rc<T>,
        make: impl FnOnce(&mut Self) -> T,
        fill: impl FnOnce(&mut Self, &T),
    ) -> Rc<T> {
        let address = Rc::as_ptr(original).cast();
        if let Some(known) = self.objects.get(&address) {
            return Rc::clone(known).downcast().expect("an address has one object");
        }
        let copy = Rc::new(make(self));
        // The copy is known before it is filled, so that a cycle of references ends here.
        self.objects.insert(address, Rc::clone(&copy) as Rc<dyn Any>);
        fill(self, &copy);
        copy
    }

    /// The same, for an object to which nothing in it refers.
    pub(crate) fn share<T: Any>(&mut self, original: &Rc<T>, make: impl FnOnce(&mut Self) -> T) -> Rc<T> {
        self.share_in_steps(original, make, |_, _| {})
    }

    /// Copies a weak reference, given how a strong one is copied.
    pub(crate) fn follow<T>(&mut self, original: &Weak<T>, copy: fn(&Rc<T>, &mut Self) -> Rc<T>) -> Weak<T> {
        match original.upgrade() {
            Some(original) => Rc::downgrade(&copy(&original, self)),
            None => Weak::new(),
        }
    }

    /// Copies a map, given how a value is copied. Collecting its pairs would compile a sort for each type of map.
    pub(crate) fn copy_map<K: Ord + Clone, V>(
        &mut self,
        original: &BTreeMap<K, V>,
        copy: impl Fn(&V, &mut Self) -> V,
    ) -> BTreeMap<K, V> {
        let mut map = BTreeMap::new();
        for (key, value) in original {
            map.insert(key.clone(), copy(value, self));
        }
        map
    }

    pub(crate) fn copy_files(&mut self, files: &[Weak<OpenFile>]) -> Vec<Weak<OpenFile>> {
        files.iter().map(|file| self.follow(file, OpenFile::copy)).collect()
    }

    pub(crate) fn copy_changes(&mut self, original: &Arc<Changes>) -> Arc<Changes> {
        let copy = self.changes.entry(Arc::as_ptr(original).cast());
        let copy = copy.or_insert_with(|| Arc::new(original.copy()));
        let old = original.make_wakers();
        let new = copy.make_wakers();
        self.wakers
            .extend([(old.input.data(), new.input), (old.room.data(), new.room)]);
        Arc::clone(copy)
    }

    /// Returns the waker of the copy of a file. Call it only once all files are copied. One that is closed has none.
    pub(crate) fn find_waker(&self, original: &Waker) -> Option<Waker> {
        self.wakers.get(&original.data()).cloned()
    }
}

impl Kernel {
    /// Returns a copy whose disk is `volume`, which must be a copy of its own. All machines that have connections to
    /// each other must be copied with the same `links`. `shared` must be a copy of its shared disk, if it has one.
    ///
    /// # Errors
    /// Fails if the kernel is in a state that cannot be copied, or if the system refuses another process.
    pub fn copy(
        &mut self,
        volume: &mut VolumeCopy,
        shared: Option<&SharedDisk>,
        links: &mut LinkCopies,
    ) -> io::Result<Self> {
        self.check_can_be_copied()?;
        if let Some(shared) = shared {
            volume.share(shared.volume());
        }
        let tracees = self.copy_real_processes()?;
        let copier = &mut Copier {
            volume,
            open_files: self.open_files.begin_copy(),
            objects: BTreeMap::new(),
            changes: BTreeMap::new(),
            wakers: BTreeMap::new(),
        };
        Ok(Self {
            node: self.node,
            identity: self.identity.clone(),
            clock: self.clock.clone(),
            timers: self.timers.copy(copier),
            processes: self.processes.copy(copier),
            threads: self.threads.copy(tracees, copier),
            files: self.files.copy(copier, shared),
            jobs: self.jobs.copy(copier),
            // The sockets wake files, so they come after all that has one.
            network: self.network.copy(links, copier),
            open_files: std::mem::take(&mut copier.open_files),
            random: self.random.clone(),
            gaps: self.gaps.clone(),
            rules: self.rules,
            clock_page: Arc::clone(&self.clock_page),
            loops: self.loops.clone(),
            places: self.places.clone(),
            traces_calls: self.traces_calls,
            events: self.events,
            fork_advice: self.fork_advice.clone(),
        })
    }

    fn check_can_be_copied(&mut self) -> io::Result<()> {
        // A closed file that waits in the queue is in no table, and the copy would never release it.
        self.release_files();
        // A sync is a future with an event in the simulator's queue, and neither can be copied.
        if self.files.is_syncing() {
            return Err(io::Error::other("a sync is under way"));
        }
        if self.files.has_lost_private_pages() {
            return Err(io::Error::other(
                "an earlier copy has truncated a file that is mapped privately",
            ));
        }
        for process in self.processes.list() {
            // Each real process is forked by itself, so a child of `vfork` would stop sharing its parent's memory.
            if Rc::strong_count(&process.space) > 1 {
                return Err(io::Error::other("two processes share all their memory"));
            }
            // A snapshot is copied for each run, and its mappings stay as they were found.
            if self.fork_advice.iter().any(|(pid, _)| *pid == process.pid) {
                continue;
            }
            // Real files are open only for reading, so a shared mapping of one never changes.
            let leader = &self.threads[process.leader].tracee;
            if list_mappings(leader)
                .iter()
                .any(|it| it.is_shared() && it.is_anonymous())
            {
                return Err(io::Error::other("a process shares memory that we cannot restore"));
            }
            self.fork_advice.push((process.pid, ForkAdvice::read(leader)?));
        }
        Ok(())
    }

    fn copy_real_processes(&mut self) -> io::Result<Vec<(ThreadId, Tracee)>> {
        let mut copied: Vec<(Vec<ThreadId>, Vec<Tracee>)> = Vec::new();
        for process in self.processes.list() {
            // A leader is older than the other threads of its process, and so comes first.
            let (ids, mut tracees): (Vec<_>, Vec<_>) = self.threads.list_tracees(process.pid).unzip();
            let advice = self.fork_advice.iter().find(|(pid, _)| *pid == process.pid);
            match copy_process(&mut tracees, &advice.expect("each process has been checked").1) {
                Ok(copies) => copied.push((ids, copies)),
                Err(error) => {
                    // No kernel owns these processes yet, so nothing else would kill them.
                    for (_, mut copies) in copied {
                        let (first, others) = copies.split_first_mut().expect("a process has a thread");
                        first.kill(others.iter_mut());
                    }
                    return Err(error);
                }
            }
        }
        let pairs = copied.into_iter().flat_map(|(ids, copies)| ids.into_iter().zip(copies));
        Ok(pairs.collect())
    }
}
