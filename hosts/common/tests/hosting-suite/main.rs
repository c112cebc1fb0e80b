//! The tests of `squall-hosting`. None starts a process.

#[cfg(feature = "workloads")]
mod current_reads;
#[cfg(feature = "workloads")]
mod effects;
#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
mod endings;
mod panics;
#[cfg(feature = "workloads")]
mod workloads;
