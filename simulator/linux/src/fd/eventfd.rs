//! The counter behind an `eventfd`.

use super::{IN, OUT, flag};
use crate::outcome::{Outcome, require};
use rustix::io::Errno;

const COUNT_MAX: u64 = u64::MAX - 1;

#[derive(Clone)]
pub(crate) struct Eventfd {
    pub count: u64,
    pub is_semaphore: bool,
}

impl Eventfd {
    pub(crate) fn find_events(&self) -> u32 {
        flag(self.count > 0, IN) | flag(self.count < COUNT_MAX, OUT)
    }

    pub(crate) fn take(&mut self) -> Outcome<u64> {
        require(self.count > 0, Errno::AGAIN)?;
        // eventfd(2): a semaphore gives 1 at each read. Any other read empties the counter.
        let taken = if self.is_semaphore { 1 } else { self.count };
        self.count -= taken;
        Ok(taken)
    }

    pub(crate) fn add(&mut self, added: u64) -> Outcome<()> {
        // eventfd(2): the highest value is never valid, but a sum that is too high only has to wait.
        require(added <= COUNT_MAX, Errno::INVAL)?;
        require(added <= COUNT_MAX - self.count, Errno::AGAIN)?;
        self.count += added;
        Ok(())
    }
}
