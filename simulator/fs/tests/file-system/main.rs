//! The file system on a world's disk. A script stands in for the program, and the test reads what a crash has left.

mod data;
mod errors;
mod lab;
mod limits;
mod names;
mod spared;
mod traces;
mod transactions;
