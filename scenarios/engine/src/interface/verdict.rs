//! Why a run has failed, and the exit code for that.

pub use squall_run::verdict::{Failure, FailureKind};
