//! The work that the kernel does for a program, counted in units that do not depend on the machine's speed.

use crate::lab::{Run, compile};
use squall_linux::End;

/// Returns the bytes that the calling thread has read from files, among them the copies of mapped ones.
fn count_bytes_read() -> u64 {
    let counts = std::fs::read_to_string("/proc/thread-self/io").unwrap();
    let count = counts.lines().find_map(|line| line.strip_prefix("rchar: "));
    count.unwrap().parse().unwrap()
}

#[test]
fn a_mapping_costs_what_is_written_to_it() {
    let folder = tempfile::tempdir().unwrap();
    let program = compile("mappings", folder.path(), &[]);
    let before = count_bytes_read();
    let record = Run::new(&program, &["mostly_read"]).run();
    let mebibytes = (count_bytes_read() - before) >> 20;
    assert_eq!(record.end, Some(End::Exited(0)));
    // The program fills 8 MiB, and then stores a byte in each of 100 events. To compare all of it takes 800 MiB.
    assert!((8..40).contains(&mebibytes), "{mebibytes} MiB were read");
}
