//! Random bytes, and the keys of `HashMap`.
//!
//! `std` asks for random keys once in each thread, and then adds one to them for each new map. All processes of a run
//! share a thread with each other and with the harness, which may make more maps when it writes a trace. So seeded
//! bytes are not enough: a process must set the keys themselves. `std` has no function for that, so this module gives
//! it known bytes, and looks where among the thread-local variables they end up.

#![expect(clippy::disallowed_types, reason = "this is what makes them safe to use")]

use super::on_frozen_thread;
use crate::Kernel;
use libc::{c_int, c_uint, c_void, dl_phdr_info};
use std::hash::RandomState;
use std::ops::Range;
use std::sync::LazyLock;

/// Each random byte of a frozen thread.
pub(super) const MARKER: u8 = 0xa7;

/// The distance from [`ANCHOR`] to the keys, which is the same in every thread. `None` if they were not found.
pub(super) static KEYS_OFFSET: LazyLock<Option<usize>> = LazyLock::new(|| on_frozen_thread(find_keys)?);

thread_local! {
    static ANCHOR: u8 = const { 1 };
}

interpose! {
    fn getrandom(buffer: *mut c_void, len: usize, flags: c_uint) -> isize = |kernel| {
        // SAFETY: These are a buffer and its length.
        Some(unsafe { fill(kernel, buffer, len) })
    };

    fn getentropy(buffer: *mut c_void, len: usize) -> c_int = |kernel| {
        // SAFETY: These are a buffer and its length.
        unsafe { fill(kernel, buffer, len) };
        Some(0)
    };
}

/// # Safety
/// `buffer` must have room for `len` bytes.
pub(super) unsafe fn fill(kernel: &dyn Kernel, buffer: *mut c_void, len: usize) -> isize {
    // Libraries ask for no bytes, without a buffer, to learn whether the call exists.
    if len > 0 {
        // SAFETY: The caller promises the room, and it is initialised before it becomes a slice.
        kernel.fill_random(unsafe {
            buffer.cast::<u8>().write_bytes(0, len);
            std::slice::from_raw_parts_mut(buffer.cast(), len)
        });
    }
    len as isize
}

/// Sets the keys of the next `HashMap` that this thread makes. Existing maps have their own copy.
///
/// It does nothing if this version of `std` keeps them where they are not found. The caller must try it, and say so.
#[inline]
pub fn set_hash_keys(keys: [u64; 2]) {
    let Some(offset) = *KEYS_OFFSET else { return };
    // The first map of a thread would replace the keys.
    std::hint::black_box(RandomState::new());
    let place = std::ptr::with_exposed_provenance_mut::<[u64; 2]>(locate_anchor().wrapping_add(offset));
    // SAFETY: `find_keys` has seen that this is a counter of `std` in the block of this thread. It is a `Cell` of two
    // integers, so any value is valid and nothing refers to its content.
    unsafe { place.write_volatile(keys) };
}

#[inline]
fn locate_anchor() -> usize {
    ANCHOR.with(|anchor| std::ptr::from_ref(anchor).expose_provenance())
}

/// Must run on a frozen thread that has made no map yet.
fn find_keys() -> Option<usize> {
    const MAPS: u64 = 3;
    for _ in 0..MAPS {
        std::hint::black_box(RandomState::new());
    }
    let given = u64::from_ne_bytes([MARKER; 8]);
    let block = find_thread_block().filter(|block| block.contains(&locate_anchor()))?;
    let last = block.end.checked_sub(size_of::<[u64; 2]>())?;
    for address in (block.start.next_multiple_of(8)..=last).step_by(8) {
        // SAFETY: The address is aligned and within this thread's block, all of which the loader has initialised.
        let found = unsafe { std::ptr::with_exposed_provenance::<[u64; 2]>(address).read_volatile() };
        if found == [given + MAPS, given] {
            return Some(address.wrapping_sub(locate_anchor()));
        }
    }
    None
}

/// Returns the addresses of the program's thread-local variables in this thread.
fn find_thread_block() -> Option<Range<usize>> {
    unsafe extern "C" fn visit(info: *mut dl_phdr_info, _: usize, result: *mut c_void) -> c_int {
        // SAFETY: The loader passes a description of an object with its headers, and the pointer given below.
        unsafe {
            let headers = std::slice::from_raw_parts((*info).dlpi_phdr, (*info).dlpi_phnum.into());
            let start = (*info).dlpi_tls_data.expose_provenance();
            let header = headers.iter().find(|header| header.p_type == libc::PT_TLS);
            *result.cast::<Option<Range<usize>>>() = header.map(|header| start..start + header.p_memsz as usize);
        }
        // The program itself comes first, so this stops the walk.
        1
    }
    let mut block: Option<Range<usize>> = None;
    // SAFETY: `visit` takes the pointer for what it is, and does not keep it.
    unsafe { libc::dl_iterate_phdr(Some(visit), (&raw mut block).cast()) };
    block
}
