//! The units in which a scenario holds its numbers: nanoseconds, parts per million and bytes.

pub(crate) const NANOSECOND: u64 = 1;
pub(crate) const MICROSECOND: u64 = 1_000 * NANOSECOND;
pub(crate) const MILLISECOND: u64 = 1_000 * MICROSECOND;
pub(crate) const SECOND: u64 = 1_000 * MILLISECOND;
pub(crate) const MINUTE: u64 = 60 * SECOND;
pub(crate) const HOUR: u64 = 60 * MINUTE;

/// 100%, in parts per million.
pub(crate) const WHOLE: u32 = 1_000_000;
pub(crate) const KIB: u64 = 1 << 10;
pub(crate) const MIB: u64 = 1 << 20;
