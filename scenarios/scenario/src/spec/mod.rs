//! A scenario as plain data. `scenario` has the whole, and `sections` and `fault` its parts. `setting` and `log` are
//! for the keys that systems bring.

pub(crate) mod cue;
pub(crate) mod disk_defaults;
pub(crate) mod fault;
pub(crate) mod fault_list;
pub(crate) mod flips;
pub(crate) mod group;
pub(crate) mod impair;
pub(crate) mod known;
pub(crate) mod late;
pub(crate) mod limits;
pub(crate) mod links;
pub mod log;
pub(crate) mod named;
pub(crate) mod pace;
pub(crate) mod processes;
pub(crate) mod progress;
pub(crate) mod range;
pub(crate) mod rate;
pub(crate) mod scenario;
pub(crate) mod sections;
pub(crate) mod setting;
pub(crate) mod settings;
pub(crate) mod target;
