//! Pipes and FIFOs. As on Linux, one holds a number of pages, which small writes do not quite fill.

use super::{Changes, ERROR, HUNG_UP, IN, OUT, flag};
use crate::copy::Copier;
use crate::outcome::{Outcome, require};
use rustix::io::Errno;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::sync::Arc;

/// This is also `PIPE_BUF`: a write of at most one page is never split.
const PAGE_BYTES: usize = 4_096;
const PAGES: usize = 16;
/// The most that a user without privileges can ask for.
pub(crate) const CAPACITY_MAX: usize = 1 << 20;

#[derive(Clone)]
struct Page {
    bytes: Vec<u8>,
    /// How many of them have been read.
    read: usize,
}

pub(crate) struct Pipe {
    pub inode: u64,
    pages: VecDeque<Page>,
    pages_max: usize,
    pub readers: usize,
    pub writers: usize,
    /// How often each end has ever been opened. Whoever opens a FIFO waits for one of these to change.
    pub readers_opened: usize,
    pub writers_opened: usize,
    for_readers: Arc<Changes>,
    for_writers: Arc<Changes>,
}

impl Pipe {
    pub(crate) fn copy(original: &Rc<RefCell<Self>>, copier: &mut Copier<'_>) -> Rc<RefCell<Self>> {
        copier.share(original, |copier| {
            let pipe = original.borrow();
            RefCell::new(Self {
                pages: pipe.pages.clone(),
                for_readers: copier.copy_changes(&pipe.for_readers),
                for_writers: copier.copy_changes(&pipe.for_writers),
                ..*pipe
            })
        })
    }

    pub(crate) fn new(inode: u64) -> Rc<RefCell<Self>> {
        Rc::new(RefCell::new(Self {
            inode,
            pages: VecDeque::new(),
            pages_max: PAGES,
            readers: 0,
            writers: 0,
            readers_opened: 0,
            writers_opened: 0,
            for_readers: Arc::default(),
            for_writers: Arc::default(),
        }))
    }

    pub(crate) fn measure_input(&self) -> usize {
        self.pages.iter().map(|page| page.bytes.len() - page.read).sum()
    }

    pub(crate) fn capacity(&self) -> usize {
        self.pages_max * PAGE_BYTES
    }

    pub(crate) fn set_capacity(&mut self, bytes: usize) -> Outcome<()> {
        require(bytes <= CAPACITY_MAX, Errno::PERM)?;
        // fcntl(2): the capacity is rounded up to a power of two of pages, and must hold what is in the pipe.
        let pages = bytes.div_ceil(PAGE_BYTES).next_power_of_two();
        require(pages >= self.pages.len(), Errno::BUSY)?;
        self.pages_max = pages;
        self.for_writers.note();
        Ok(())
    }

    /// Lets the host write whatever it has, since it cannot wait for room.
    pub(crate) fn lift_capacity(&mut self) {
        self.pages_max = u32::MAX as usize;
    }

    pub(crate) fn is_full(&self) -> bool {
        self.pages.len() >= self.pages_max
    }

    /// Returns up to `most` of the first bytes, which stay until they are [consumed](Self::consume).
    pub(crate) fn peek(&self, most: usize) -> Outcome<Vec<u8>> {
        // pipe(7): an empty pipe without a writer is at its end, and a read returns 0.
        require(!self.pages.is_empty() || self.writers == 0, Errno::AGAIN)?;
        let mut bytes = Vec::new();
        for page in &self.pages {
            let unread = &page.bytes[page.read..];
            bytes.extend(&unread[..unread.len().min(most - bytes.len())]);
        }
        Ok(bytes)
    }

    pub(crate) fn consume(&mut self, mut len: usize) {
        let was_full = self.is_full();
        while let Some(page) = self.pages.front_mut().filter(|_| len > 0) {
            let taken = len.min(page.bytes.len() - page.read);
            page.read += taken;
            len -= taken;
            if page.read == page.bytes.len() {
                self.pages.pop_front();
            }
        }
        // Only a writer that has found the pipe full waits for news.
        if was_full && !self.is_full() {
            self.for_writers.note();
        }
    }

    /// Writes as many of the bytes as there is room for.
    pub(crate) fn write(&mut self, bytes: &[u8]) -> Outcome<usize> {
        // pipe(7): a write without a reader fails. The caller raises `SIGPIPE`.
        require(self.readers > 0, Errno::PIPE)?;
        let mut written = 0;
        // What would not fill a page goes into the last one, but only if all of it fits.
        let odd = bytes.len() % PAGE_BYTES;
        if let Some(last) = self
            .pages
            .back_mut()
            .filter(|last| last.bytes.len() + odd <= PAGE_BYTES)
        {
            last.bytes.extend(&bytes[..odd]);
            written = odd;
        }
        let room = self.pages_max.saturating_sub(self.pages.len());
        for part in bytes[written..].chunks(PAGE_BYTES).take(room) {
            self.pages.push_back(Page {
                bytes: part.to_vec(),
                read: 0,
            });
            written += part.len();
        }
        require(written > 0, Errno::AGAIN)?;
        self.for_readers.note();
        Ok(written)
    }
}

/// A pipe that is open for reading, for writing, or as a FIFO for both.
pub(crate) struct PipeEnd {
    pub pipe: Rc<RefCell<Pipe>>,
    reads: bool,
    writes: bool,
    /// A reader of a FIFO sees no hang-up before a writer has come. This is how many had come and gone before it.
    writers_before: usize,
    readers_before: usize,
}

impl PipeEnd {
    /// The copy of its pipe counts it already.
    pub(crate) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        Self {
            pipe: Pipe::copy(&self.pipe, copier),
            ..*self
        }
    }

    /// `flags` are those of `open`.
    pub(crate) fn new(pipe: &Rc<RefCell<Pipe>>, flags: i32) -> Self {
        let reads = flags & libc::O_ACCMODE != libc::O_WRONLY;
        let writes = flags & libc::O_ACCMODE != libc::O_RDONLY;
        let it = &mut *pipe.borrow_mut();
        let writers_before = it.writers_opened - it.writers;
        let readers_before = it.readers_opened - it.readers;
        it.readers += usize::from(reads);
        it.readers_opened += usize::from(reads);
        it.writers += usize::from(writes);
        it.writers_opened += usize::from(writes);
        Self {
            pipe: Rc::clone(pipe),
            reads,
            writes,
            writers_before,
            readers_before,
        }
    }

    pub(super) fn changes(&self) -> Arc<Changes> {
        let pipe = self.pipe.borrow();
        Arc::clone(if self.reads {
            &pipe.for_readers
        } else {
            &pipe.for_writers
        })
    }

    pub(crate) fn has_met_writer(&self) -> bool {
        self.pipe.borrow().writers_opened > self.writers_before
    }

    pub(crate) fn has_met_reader(&self) -> bool {
        self.pipe.borrow().readers_opened > self.readers_before
    }

    pub(super) fn find_events(&self) -> u32 {
        let pipe = self.pipe.borrow();
        let has_ended = pipe.writers == 0 && self.has_met_writer();
        let of_reader = flag(!pipe.pages.is_empty(), IN) | flag(has_ended, HUNG_UP);
        // poll(2): a writer sees an error when the last reader is gone, and a reader sees a hang-up.
        let of_writer = flag(!pipe.is_full(), OUT) | flag(pipe.readers == 0, ERROR);
        flag(self.reads, of_reader) | flag(self.writes, of_writer)
    }
}

impl Drop for PipeEnd {
    fn drop(&mut self) {
        let pipe = &mut *self.pipe.borrow_mut();
        pipe.readers -= usize::from(self.reads);
        pipe.writers -= usize::from(self.writes);
        // The other side now sees the end or an error, and that is an edge.
        if pipe.readers == 0 || pipe.writers == 0 {
            pipe.for_readers.note();
            pipe.for_writers.note();
        }
    }
}
