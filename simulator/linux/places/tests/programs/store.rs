//! A store with a lock, a trait and a generic method. The tests know some line numbers.

use std::hint::black_box;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

trait Save {
    fn save(&self);
}

struct Store<T> {
    value: Mutex<T>,
    saves: AtomicU64,
}

impl<T> Store<T> {
    #[inline(never)]
    fn put(&self, value: T) {
        *self.value.lock().unwrap() = value;
    }
}

impl Save for Store<u8> {
    #[inline(never)]
    fn save(&self) {
        self.saves.fetch_add(1, Ordering::SeqCst);
    }
}

fn create<T>(value: T) -> Store<T> {
    Store {
        value: Mutex::new(value),
        saves: AtomicU64::new(0),
    }
}

fn main() {
    black_box(&create(1_u8)).put(black_box(2));
    black_box(&create(1_u64)).put(black_box(2));
    black_box(&create(1_u8)).save();
}
