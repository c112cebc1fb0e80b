//! The situations that faults are meant to provoke. Reports count them, `[expect] reach` requires them, and a
//! `[[fault]]` can fire `when` one is reached.

pub use squall_run::situations::{ServiceSignal, Situation, Situations, Sometimes};
