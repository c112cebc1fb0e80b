//! Files behave as those of Tokio on Linux do.

#![cfg(target_os = "linux")]
#![allow(
    clippy::duplicate_mod,
    reason = "the same source is compiled against Tokio's `fs` and against ours"
)]

mod calls;
mod differential;
mod interface;

#[path = "."]
mod theirs {
    use tokio::fs;
    pub(super) mod perform;
    mod uses;
}

#[path = "."]
mod ours {
    use squall_tokio::fs;
    pub(super) mod perform;
    mod uses;
}
