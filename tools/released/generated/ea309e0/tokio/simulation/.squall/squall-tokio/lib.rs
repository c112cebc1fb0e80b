pub use squall_tokio::*;
