//! Ready command lines: [`main`] for any machine, and that of `kv-server`.

mod kv;
mod load;
mod logger;
mod machine;
mod serve;
mod shared;
mod status;

pub use kv::kv_main;
pub use machine::main;
