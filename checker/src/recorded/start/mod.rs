//! Checks a history whose initial values are unknown: it passes if it does from some start.
//!
//! A start gives a value to each *cell*: a key, a register of a database, an element of a set, or a version. Only the
//! first operations on a cell can see that value, so a few candidates stand for all. The ordinary check, with its fast
//! methods, runs on the likeliest ones. After a failure, only the cells that it depends on get another candidate.
//!
//! | module | owns |
//! |---|---|
//! | `touches` | what each operation sees of a cell, and leaves there |
//! | `candidates` | the values to try for a cell, and the operations that rule out the others |
//! | `search` | the order in which starts are tried |
//! | `rebase`, `strings` | how a model that starts empty checks another start |
//! | `blame` | the cells that a core depends on |
//! | `linearizable`, `sequential`, `isolation` | the check and the report at each level |
//!
//! If a limit is reached, or the ordinary check cannot decide a start that has to be tried, the verdict is unknown.

mod blame;
mod candidates;
mod isolation;
mod linearizable;
mod rebase;
mod search;
#[cfg(feature = "consistency")]
mod sequential;
mod strings;
mod touches;

pub use candidates::StartValue;
pub use isolation::check_isolation;
pub use linearizable::{check_history_guided, verify_history};
#[cfg(feature = "consistency")]
pub use sequential::decide_sequential_history;

use touches::Object;

/// What is asked of a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Guarantee {
    /// Linearizability, also with stale reads or by a witness.
    Linearizable,
    /// Sequential consistency.
    Sequential,
    /// Any isolation level.
    Isolation,
}

/// The answer of a check, with the start that it has found.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Solved<T> {
    /// What the ordinary check returns, about the caller's history.
    pub answer: T,
    /// On a pass, the values that cannot be empty while the others are as listed. Other starts may pass too.
    pub start: Vec<StartValue>,
}

/// Returns whether the start of `model` can be solved for under `guarantee`.
pub fn is_supported(model: &str, guarantee: Guarantee) -> bool {
    Object::of(model).is_some_and(|object| match guarantee {
        Guarantee::Linearizable => true,
        // These two take one initial value for all keys, and their histories cannot be rebased.
        Guarantee::Sequential => !matches!(object, Object::Order | Object::Database),
        Guarantee::Isolation => object == Object::Database,
    })
}

fn expect_supported(model: &str, guarantee: Guarantee) -> Object {
    let object = Object::of(model).filter(|_| is_supported(model, guarantee));
    object.expect("the caller has asked `is_supported`")
}
