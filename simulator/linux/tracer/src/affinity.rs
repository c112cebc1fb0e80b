//! Keeps a tracer and its processes on one processor. They take turns, and waking another processor is slow.
//!
//! A failure of any call here only makes a run slower.

use libc::{cpu_set_t, pid_t};

/// Binds the calling thread to its processor until this is dropped. Otherwise two threads of a sweep that have once met
/// on a processor would share it for good.
#[derive(Debug)]
pub(crate) struct Binding {
    before: cpu_set_t,
}

impl Binding {
    pub(crate) fn new() -> Self {
        let before = read_own();
        bring_here(0);
        Self { before }
    }
}

impl Drop for Binding {
    fn drop(&mut self) {
        set(0, &self.before);
    }
}

/// Binds a thread to the processor on which the calling one runs. That one is also known as 0.
pub(crate) fn bring_here(thread: pid_t) {
    // SAFETY: All zeros are an empty set, and the index is within it.
    unsafe {
        let mut here: cpu_set_t = std::mem::zeroed();
        if let Ok(processor) = usize::try_from(libc::sched_getcpu())
            && processor < libc::CPU_SETSIZE as usize
        {
            libc::CPU_SET(processor, &mut here);
            set(thread, &here);
        }
    }
}

fn read_own() -> cpu_set_t {
    // SAFETY: All zeros are an empty set, and the call writes one.
    unsafe {
        let mut own: cpu_set_t = std::mem::zeroed();
        libc::sched_getaffinity(0, size_of_val(&own), &raw mut own);
        own
    }
}

fn set(thread: pid_t, processors: &cpu_set_t) {
    // SAFETY: It reads one set.
    unsafe { libc::sched_setaffinity(thread, size_of_val(processors), processors) };
}
