//! What a host can ask a kernel for a report: what the node has found missing, and, after a run in which it has
//! stopped making progress, what its threads wait for.

use crate::fd::{File, OUT, OpenFile};
use crate::futex::FutexKey;
use crate::host::Host;
use crate::kernel::Kernel;
use crate::thread::{Resumption, State, Thread, ThreadId, Wait};
use rustix::io::Errno;
use squall_tracer::Memory;

/// What a thread waits for, as far as the kernel can tell.
enum Reason {
    /// A futex of which nothing is known. Idle workers wait so, but also those that wait for a channel or a lock.
    Parked,
    /// Descriptors, as an event loop does that has nothing to do.
    Polling,
    /// Anything else, in words such as "sleeps".
    Other(String),
}

impl Reason {
    fn is_idle(&self) -> bool {
        matches!(self, Self::Parked | Self::Polling)
    }

    fn words(&self) -> &str {
        match self {
            Self::Parked => "is parked: idle, or waiting for a channel or a lock",
            Self::Polling => "waits for its sockets",
            Self::Other(words) => words,
        }
    }
}

/// A thread that waits.
#[derive(Debug)]
pub struct WaitingThread {
    /// The name that its program has given it.
    pub name: String,
    /// Whether it is the first of the node.
    pub is_main: bool,
    /// Whether it waits as one does that has nothing to do.
    pub is_idle: bool,
    /// Such as "its thread 3 sleeps".
    pub line: String,
}

fn is_pipe(open: &OpenFile) -> bool {
    matches!(*open.file.borrow(), File::Pipe(_))
}

impl Kernel {
    /// Returns a line for each thing that the node has asked for and the simulation lacks, the latest first.
    pub fn describe_gaps(&self) -> Vec<String> {
        self.gaps.describe(&|_| true)
    }

    /// Like [`describe_gaps`](Self::describe_gaps), for processes that still run but get nowhere.
    ///
    /// Programs probe many folders, and one that misses what it needs exits or complains. So a hidden folder is named
    /// only if their `output` names it.
    pub fn describe_gaps_of_hang(&self, output: &str) -> Vec<String> {
        self.gaps.describe(&|path| output.contains(path))
    }

    /// Returns the memory of the first process.
    pub fn first_memory(&self) -> Option<Memory<'_>> {
        let first = self.processes.find(self.processes.first)?;
        Some(self.threads[first.leader].tracee.memory())
    }

    /// Says what each thread waits for.
    pub fn list_waiting_threads(&self) -> Vec<WaitingThread> {
        let mut waiting = Vec::new();
        for (id, thread) in self.threads.list() {
            let reason = match thread.schedule.state() {
                State::Waiting(wait) => self.describe_wait(thread, wait),
                State::Stopped(_) => Reason::Other("is stopped by a signal".to_owned()),
                _ => continue,
            };
            waiting.push(WaitingThread {
                name: thread.name.clone(),
                is_main: id == 0,
                is_idle: reason.is_idle(),
                line: format!("{} {}", self.threads.describe(id), reason.words()),
            });
        }
        waiting
    }

    fn describe_wait(&self, thread: &Thread, wait: &Wait) -> Reason {
        let words = match wait {
            Wait::Futex {
                key: FutexKey::Private { address, .. },
                ..
            } => return self.describe_futex(thread, *address),
            Wait::Futex { .. } => "waits for a lock or a semaphore that it shares with other processes",
            Wait::Time => "sleeps",
            Wait::Events(files) => match &files[..] {
                [(open, OUT)] if is_pipe(open) => "waits for room in a pipe",
                [(open, _)] if is_pipe(open) => "waits for bytes from a pipe",
                _ => return Reason::Polling,
            },
            Wait::Signal(_) => "waits for a signal",
            Wait::Child | Wait::Vfork => "waits for a child process",
            Wait::Lock(_) => "waits for a file that another thread holds",
            Wait::Peer => "waits for the other end of a FIFO or a Unix socket",
            Wait::Disk => "waits for a sync of the disk",
            Wait::Aio => return Reason::Polling,
            Wait::Memory => "spins in a loop that no other thread ends",
        };
        Reason::Other(words.to_owned())
    }

    /// Linux cannot tell a lock from a channel or an idle worker, but a mutex of C knows its owner.
    fn describe_futex(&self, thread: &Thread, address: u64) -> Reason {
        const CONTENDED: i32 = 2;
        let mut siblings = self.threads.list_of(thread.pid);
        // `pthread_join` waits on the word that Linux clears when the other thread ends.
        if let Some((other, _)) = siblings.find(|(_, other)| other.exit_word == address) {
            return Reason::Other(format!("waits for the end of {}", self.threads.describe(other)));
        }
        // A mutex of glibc begins with its state, its count of recursions and the ID of its owner.
        let mut words = [0_i32; 3];
        let memory = thread.tracee.memory();
        if memory.read(address, bytemuck::bytes_of_mut(&mut words)).is_ok()
            && let [CONTENDED, _, owner] = words
        {
            return Reason::Other(match self.threads.find(thread.pid.namespace.pid(owner)) {
                Some(other) => format!("waits for a mutex that {} holds", self.threads.describe(other)),
                None => "waits for a mutex".to_owned(),
            });
        }
        Reason::Parked
    }

    /// Says what each socket of the Internet is, such as "the port 7000 (1 not accepted)".
    pub fn describe_sockets(&mut self) -> Vec<String> {
        let mut seen = std::collections::BTreeSet::new();
        let mut lines = Vec::new();
        for (_, open) in self.processes.list().flat_map(|process| process.descriptors.list()) {
            // Several descriptors and processes may have one socket.
            if let File::Socket(socket) = &*open.file.borrow()
                && seen.insert(open.id)
            {
                lines.extend(socket.describe(&mut self.network.sockets));
            }
        }
        // A server often has one port in both families.
        lines.dedup();
        lines
    }

    /// Ends the timed wait of the first process's thread with this name, and runs all threads once more. That is how a
    /// host has its own code in there report. The run must be over, since the node is not the same afterwards.
    pub fn run_once_more(&mut self, name: &str, host: &mut dyn Host) {
        let mut threads = self.threads.list_of(self.processes.first);
        let found: Option<ThreadId> = threads.find(|(_, thread)| thread.name == name).map(|(id, _)| id);
        drop(threads);
        let Some(id) = found else { return };
        if matches!(self.threads[id].schedule.state(), State::Waiting(Wait::Futex { .. })) {
            self.threads.make_ready(id, Resumption::Answer(Err(Errno::TIMEDOUT)));
        }
        self.threads.set_next_delay(None);
        // If the process ends now, what it has said is still worth showing.
        _ = self.run_threads(host);
    }
}
