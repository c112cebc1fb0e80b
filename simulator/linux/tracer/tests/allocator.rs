//! A program of its own, since it has another global allocator.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

use squall_tracer::{Filter, ForkSafe, MESSAGE, Stop, Template, exchange};
use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::hint::black_box;

thread_local! {
    static USES: Cell<u64> = const { Cell::new(0) };
}

struct Counting;

// SAFETY: It passes both calls on.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        USES.set(USES.get() + 1);
        // SAFETY: The caller promises the same.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        USES.set(USES.get() + 1);
        // SAFETY: The same.
        unsafe { System.dealloc(block, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: ForkSafe<Counting> = ForkSafe {
    inner: Counting,
    prepare: || {},
};

/// Returns the bytes with two more, and then how often the allocator was used for that.
fn extend(mut bytes: Vec<u8>) -> Vec<u8> {
    let before = USES.get();
    drop(black_box(Box::new(1)));
    bytes.extend(black_box(vec![0; 2]));
    bytes.push((USES.get() - before) as u8);
    bytes
}

#[test]
fn a_copy_keeps_its_data_but_does_not_use_the_allocator() {
    let inherited = Cell::new(vec![7; 3]);
    let main = move || _ = exchange(&extend(inherited.take()), &mut []);
    let mut template = Template::start(&Filter::default(), &[], main).unwrap();
    let mut copy = template.spawn().unwrap().tracee;
    let [address, len, ..] = loop {
        match copy.resume().unwrap() {
            Stop::Call(call) if call.number == MESSAGE => break call.arguments,
            Stop::Call(_) | Stop::Computing => {}
            stop => panic!("{stop:?}"),
        }
    };
    let mut message = vec![0; len as usize];
    copy.memory().read(address, &mut message).unwrap();
    copy.kill(std::iter::empty());
    assert_eq!(message, [7, 7, 7, 0, 0, 0]);
    assert_eq!(extend(vec![7; 3]), [7, 7, 7, 0, 0, 6]);
}

#[test]
fn a_block_keeps_its_bytes_as_it_moves_to_the_c_library_and_back() {
    let mut bytes = black_box(vec![7_u8; 3]);
    let before = USES.get();
    bytes.reserve_exact(1 << 20);
    assert_eq!(USES.get() - before, 1, "only the small block is freed");
    bytes.reserve_exact(8 << 20);
    assert_eq!(USES.get() - before, 1);
    bytes.shrink_to_fit();
    assert_eq!(USES.get() - before, 2);
    assert_eq!(bytes, [7; 3]);
}
