//! Answers `rdrand` and `rdseed` from the seed, on a machine that cannot hide them from `cpuid`.
//!
//! C++'s `std::random_device` uses them wherever it finds them, and no processor can make them fault. So they are
//! replaced as a real file is mapped. Elsewhere the code is left as it is, since a program may check its own.

use crate::kernel::Kernel;
use crate::scheduler::Next;
use crate::thread::ThreadId;
use squall_tracer::{Memory, hides_processor};
use std::ops::Range;
use std::sync::LazyLock;

static IS_NEEDED: LazyLock<bool> = LazyLock::new(|| !hides_processor());

/// Replaces those of a real file, which has just been mapped privately at `addresses` from `offset` on.
pub(crate) fn replace_in(memory: Memory<'_>, path: &str, addresses: &Range<u64>, offset: u64) {
    if !*IS_NEEDED {
        return;
    }
    for place in squall_places::list_random_instructions(path) {
        let address = place.checked_sub(offset).map(|distance| addresses.start + distance);
        if let Some(address) = address.filter(|it| addresses.contains(it)) {
            memory.replace_random_instruction(address);
        }
    }
}

impl Kernel {
    pub(crate) fn answer_random(&mut self, id: ThreadId) -> Next {
        let bytes = self.draw_bytes(size_of::<u64>());
        self.note_draw(self.threads[id].pid, &bytes);
        self.threads
            .get(id)
            .tracee
            .answer_random(bytemuck::pod_read_unaligned(&bytes));
        self.count_instruction(id, None)
    }
}
