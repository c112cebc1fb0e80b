//! The interface of `linux`, on a target where nothing is interposed.

#![expect(missing_docs, reason = "they are in `linux`")]

use std::io;
use std::process::ExitStatus;
use std::time::Duration;

pub fn is_available() -> bool {
    false
}

pub fn set_hash_keys(_: [u64; 2]) {}

pub fn on_frozen_thread<T: Send + 'static>(_: fn() -> T) -> Option<T> {
    None
}

pub fn fix_addresses() -> bool {
    false
}

pub enum Child {}

impl Child {
    pub fn id(&self) -> u32 {
        match *self {}
    }

    pub fn end(self) -> (ExitStatus, Duration) {
        match self {}
    }
}

pub fn fork(_: impl Fn() + Sync + 'static, _: impl Fn() + 'static) -> io::Result<Child> {
    Err(io::ErrorKind::Unsupported.into())
}
