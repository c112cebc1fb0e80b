//! An append-only record file for a process's persistent state. Each record has a length and a checksum chained to the
//! previous record's, so recovery never accepts a torn record or anything after it.
//!
//! Durable records survive crashes, and whatever recovery returns is durable, even if a killed process had left it in
//! the page cache. Bit rot and writes lost by a lying disk are not reported: the file just appears to end early. A
//! process that needs to detect this must track it separately.
//!
//! ```
//! # extern crate squall_engine as squall;
//! use simulator::DiskImage;
//! use squall::records::Records;
//!
//! let (records, found) = Records::<u64>::recover(&DiskImage::new(&[]));
//! assert_eq!((found.len(), records.len()), (0, 0));
//! ```

pub use squall_run::records::Records;
