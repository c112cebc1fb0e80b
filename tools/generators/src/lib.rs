//! The generated files that a test keeps current. The measurements, which no test runs, are modules of the binary.

pub mod digests;
pub mod faults;
