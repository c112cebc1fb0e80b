//! Re-exports for `squall-tokio-core`, which may name no crate that the patches of earlier releases lack.
//!
//! Those patches name this package and this folder, so both must stay. No other crate may depend on it: `squall-libc`
//! would replace the C library's functions in the `squall` binary.

pub use squall_fs::*;
pub use squall_libc::from_raw;
pub use squall_net as net;
