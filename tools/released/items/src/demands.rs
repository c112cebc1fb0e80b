//! The macros in which the lists state what a type must be. Each expands to code that compiles only if it is so.
//!
//! A demand on a generic type begins with `@[PARAMETERS][PREDICATES]`. A list of fields or variants that ends in
//! `;..` may grow; any other is complete.

pub use serde::de::DeserializeOwned;
pub use std::marker::PhantomData;
use std::panic::{RefUnwindSafe, UnwindSafe};

/// All the traits that the compiler implements by itself, and that a new private field can take away.
pub trait Auto: Send + Sync + Unpin + UnwindSafe + RefUnwindSafe {}
impl<T: Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + ?Sized> Auto for T {}

/// The value with which items that are generic over a length are checked.
pub const N: usize = 3;

pub fn find_type<T: ?Sized>(_: &T) -> PhantomData<T> {
    PhantomData
}

pub fn conjure<T>() -> T {
    unreachable!("the lists are only compiled")
}

/// A value has exactly this type. In a single statement, the compiler would coerce it.
macro_rules! typed {
    ($value:expr, $type:ty) => {
        let found = find_type($value);
        let _: PhantomData<$type> = found;
    };
}

/// A pattern that takes the place of a type.
macro_rules! wildcard {
    ($type:ty) => {
        _
    };
}

/// Two paths lead to one item: otherwise the name that both globs import is ambiguous.
macro_rules! same {
    ($path:path, $usual:path) => {
        const _: () = {
            mod one {
                use super::*;
                pub use $path as Both;
            }
            mod other {
                use super::*;
                pub use $usual as Both;
            }
            use {Both as _, one::*, other::*};
        };
    };
}

/// A type alias stands for this type.
macro_rules! alias {
    ($(@[$($generic:tt),*][$($where:tt)*])? $alias:ident$(<$($argument:tt),*>)? = $type:ty) => {
        const _: () = {
            fn check<$($($generic),*)?>(alias: &$alias$(<$($argument),*>)?) where $($($where)*)? {
                typed!(alias, $type);
            }
        };
    };
}

/// A type implements these traits.
macro_rules! implements {
    (@[$($generic:tt),*][$($where:tt)*] $type:ty: $($bounds:tt)*) => {
        const _: () = {
            trait Demand<$($generic),*>: $($bounds)* where $($where)* {}
            impl<$($generic),*> Demand<$($generic),*> for $type where $($where)* {}
        };
    };
    ($type:ty: $($bounds:tt)*) => {
        implements!(@[][] $type: $($bounds)*);
    };
}

/// An associated type has these bounds.
macro_rules! bounded {
    (@[$($generic:tt),*][$($where:tt)*] $type:ty: $($bounds:tt)*) => {
        const _: () = {
            trait Demand<$($generic),*> where $($where)* {
                type Bounded: $($bounds)*;
            }
            impl<$($generic),*> Demand<$($generic),*> for () where $($where)* {
                type Bounded = $type;
            }
        };
    };
}

/// A struct has these public fields. After `as` stands the type of a tuple struct's or unit struct's name as a value.
macro_rules! fields {
    (
        $(@[$($generic:tt),*][$($where:tt)*])? $name:ident$(<$($argument:tt),*>)?
        { $($field:tt: $type:ty),* $(; $rest:tt)? } $(as $constructor:ty)?
    ) => {
        const _: () = {
            fn check<$($($generic),*)?>(value: &$name$(<$($argument),*>)?) where $($($where)*)? {
                let $name { $($field: _,)* $($rest)? } = value;
                $(typed!(&value.$field, $type);)*
                $(let _: $constructor = $name;)?
            }
        };
    };
}

/// An enum has these variants.
macro_rules! variants {
    (
        $(@[$($generic:tt),*][$($where:tt)*])? $name:ident$(<$($argument:tt),*>)?
        {
            $($variant:ident $(($($element:ty),*))? $({ $($field:ident: $type:ty),* $(; $rest:tt)? })?),*
            $(; $others:tt)?
        }
    ) => {
        const _: () = {
            fn check<$($($generic),*)?>(value: &$name$(<$($argument),*>)?) where $($($where)*)? {
                match *value {
                    $($name::$variant $(($(wildcard!($element)),*))? $({ $(ref $field,)* $($rest)? })? => {
                        $(
                            let constructor: fn($($element),*) -> _ = $name::$variant;
                            // This tells the compiler the enum's parameters, which a variant need not mention.
                            let _ = [value, &constructor($(conjure::<$element>()),*)];
                        )?
                        $($(typed!($field, $type);)*)?
                    })*
                    $(_ => drop($others),)?
                }
            }
        };
    };
}
