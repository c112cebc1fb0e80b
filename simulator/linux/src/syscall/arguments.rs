//! The types of a handler's arguments, and how registers become those.

use super::caller::Caller;
use crate::fd::table::Fd;
use crate::outcome::{Outcome, require};
use crate::pid::Pid;
use crate::signal::SIGNALS;
use rustix::io::Errno;
use std::marker::PhantomData;

/// The address of a `T` in the caller's memory. It may be null.
pub(super) struct Ptr<T>(pub u64, PhantomData<T>);

impl<T> Ptr<T> {
    pub(super) const NULL: Self = Self::new(0);

    pub(super) const fn new(address: u64) -> Self {
        Self(address, PhantomData)
    }

    pub(super) fn is_null(self) -> bool {
        self.0 == 0
    }

    /// Returns the address of a later element of its array.
    pub(super) fn at(self, index: usize) -> Self {
        Self::new(self.0.wrapping_add((index * size_of::<T>()) as u64))
    }

    pub(super) fn cast<U>(self) -> Ptr<U> {
        Ptr::new(self.0)
    }
}

impl<T> Clone for Ptr<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Ptr<T> {}

/// The address of a C string.
#[derive(Clone, Copy)]
pub(super) struct Text(pub u64);

/// Flags of which only these are known. Any other makes the call fail with `EINVAL`, as on Linux.
#[derive(Clone, Copy)]
pub(super) struct Flags<const KNOWN: i32>(pub i32);

impl<const KNOWN: i32> Flags<KNOWN> {
    pub(super) fn check(flags: i32) -> Outcome<Self> {
        require(flags & !KNOWN == 0, Errno::INVAL)?;
        Ok(Self(flags))
    }

    pub(super) fn has(self, flag: i32) -> bool {
        self.0 & flag != 0
    }
}

/// The number of a signal, or 0.
#[derive(Clone, Copy)]
pub(super) struct Signal(pub i32);

pub(super) trait Argument: Sized {
    fn decode(register: u64, caller: &Caller<'_>) -> Outcome<Self>;

    /// Returns it as a trace shows it.
    fn show(register: u64, _caller: &Caller<'_>) -> String {
        // The upper half of an `int` is undefined.
        (register as i32).to_string()
    }
}

macro_rules! numbers {
    ($($type:ty),*) => {$(
        impl Argument for $type {
            fn decode(register: u64, _: &Caller<'_>) -> Outcome<Self> {
                Ok(register as Self)
            }

            fn show(register: u64, _: &Caller<'_>) -> String {
                (register as Self).to_string()
            }
        }
    )*};
}

numbers!(i32, u32, i64, u64, usize);

impl Argument for Fd {
    fn decode(register: u64, _: &Caller<'_>) -> Outcome<Self> {
        Ok(Self(register as i32))
    }
}

impl Argument for Pid {
    fn decode(register: u64, caller: &Caller<'_>) -> Outcome<Self> {
        Ok(caller.to_pid(register as i32))
    }
}

impl Argument for Signal {
    fn decode(register: u64, _: &Caller<'_>) -> Outcome<Self> {
        require((0..=SIGNALS).contains(&(register as i32)), Errno::INVAL)?;
        Ok(Self(register as i32))
    }
}

impl<const KNOWN: i32> Argument for Flags<KNOWN> {
    fn decode(register: u64, _: &Caller<'_>) -> Outcome<Self> {
        Self::check(register as i32)
    }

    fn show(register: u64, _: &Caller<'_>) -> String {
        format!("{:#x}", register as i32)
    }
}

impl<T> Argument for Ptr<T> {
    fn decode(register: u64, _: &Caller<'_>) -> Outcome<Self> {
        Ok(Self::new(register))
    }

    /// Addresses may differ between two runs of a seed, whose traces must not.
    fn show(register: u64, _: &Caller<'_>) -> String {
        if register == 0 { "NULL" } else { "*" }.to_owned()
    }
}

impl Argument for Text {
    fn decode(register: u64, _: &Caller<'_>) -> Outcome<Self> {
        Ok(Self(register))
    }

    fn show(register: u64, caller: &Caller<'_>) -> String {
        match caller.load_text(Self(register)) {
            Ok(text) => format!("{text:?}"),
            Err(_) => Ptr::<u8>::show(register, caller),
        }
    }
}

/// A function that takes the caller and up to six arguments, whose types are the tuple `A`.
pub(super) trait Handler<A> {
    fn run(self, caller: &mut Caller<'_>) -> Outcome;
    fn show(self, caller: &Caller<'_>) -> Vec<String>;
}

macro_rules! handlers {
    ($(($($type:ident $place:tt),*)),*) => {$(
        impl<F: Fn(&mut Caller<'_>, $($type),*) -> Outcome, $($type: Argument),*> Handler<($($type,)*)> for F {
            fn run(self, caller: &mut Caller<'_>) -> Outcome {
                let _registers = caller.call.arguments;
                let _arguments = ($($type::decode(_registers[$place], caller)?,)*);
                self(caller, $(_arguments.$place),*)
            }

            fn show(self, _caller: &Caller<'_>) -> Vec<String> {
                vec![$($type::show(_caller.call.arguments[$place], _caller)),*]
            }
        }
    )*};
}

handlers!(
    (),
    (A0 0),
    (A0 0, A1 1),
    (A0 0, A1 1, A2 2),
    (A0 0, A1 1, A2 2, A3 3),
    (A0 0, A1 1, A2 2, A3 3, A4 4),
    (A0 0, A1 1, A2 2, A3 3, A4 4, A5 5)
);

pub(super) fn run<A>(handler: impl Handler<A>, caller: &mut Caller<'_>) -> Outcome {
    handler.run(caller)
}

pub(super) fn show<A>(handler: impl Handler<A>, caller: &Caller<'_>) -> Vec<String> {
    handler.show(caller)
}
