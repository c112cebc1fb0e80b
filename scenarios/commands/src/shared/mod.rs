//! What several commands have in common. Nothing here imports a command.

pub(crate) mod args;
pub(crate) mod breakpoint;
pub(crate) mod chronicle;
pub(crate) mod cut_run;
pub(crate) mod ending;
pub(crate) mod inspect;
pub(crate) mod memory_cap;
pub(crate) mod one_run;
pub(crate) mod publish;
pub(crate) mod repeat;
pub(crate) mod saving;
