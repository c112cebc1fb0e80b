//! The checks of the models that Squall's workloads have, compiled in this crate. For Squall, and no stable interface.
//!
//! [`check_guided`] is generic, so its caller compiles it for each model. `squall-run` would optimise all those copies
//! in every user's first build, although a system uses one model.

use super::{Guide, Options, Report, check_guided};
use crate::history::History;
use crate::internal::models::{EventLog, Orders, Transactions};
use crate::models::{AppendList, Bank, Collection, Counter, Lock, ModelMismatch, Set};

/// A model whose check is compiled here.
pub trait Precompiled {
    /// Calls [`check_guided`] with this model.
    ///
    /// # Errors
    /// Fails if an operation does not fit the model.
    fn check(&self, history: &History, options: &Options, guide: Guide<'_>) -> Result<Report, ModelMismatch>;
}

macro_rules! precompile {
    ($($model:ty),*) => {$(
        impl Precompiled for $model {
            #[inline(never)]
            fn check(&self, history: &History, options: &Options, guide: Guide<'_>) -> Result<Report, ModelMismatch> {
                check_guided(history, self, options, guide)
            }
        }
    )*};
}

precompile! { AppendList, Bank, Collection, Counter, EventLog, Lock, Orders, Set, Transactions }
