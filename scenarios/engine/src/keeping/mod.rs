//! A run as a file without a seed, and how small that file can get.

pub mod capsule;
pub mod shrink;
