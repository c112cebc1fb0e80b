//! Hash tables, for data whose order shows in no output.
//!
//! Each type of `BTreeMap` is several times as much code to compile. This crate has them only for maps that may be
//! large and whose order matters. A small one is a `LiteMap`.

use rustc_hash::FxBuildHasher;

pub(crate) type LookupMap<K, V> = hashbrown::HashMap<K, V, FxBuildHasher>;
pub(crate) type LookupSet<T> = hashbrown::HashSet<T, FxBuildHasher>;
