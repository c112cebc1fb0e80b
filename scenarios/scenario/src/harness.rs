//! What only `squall-run` and `squall-engine` need. No crate re-exports it, so users have no path to it.

pub use crate::assumptions::breach::Breach;
pub use crate::assumptions::register_assumptions;
pub use crate::ineffective::idle_after_runs;
pub use crate::source::{ScenarioSource, to_source};
pub use crate::spec::cue::Kinds;
pub use crate::spec::disk_defaults::DiskDefaults;
pub use crate::spec::fault_list::find_aim;
pub use crate::spec::late::order_path;
pub use crate::spec::limits::small;
pub use crate::spec::processes::HostedProcess;
pub use crate::spec::progress::{ProgressTimes, WORKING_LOSS_MAX_PPM, raise_progress_bound};
pub use crate::swarm::probe::{Prober, install as install_prober};
pub use crate::syntax::section::numbered;
pub use crate::text::catalog::FOR_CLAIMED_PROGRESS;
pub use crate::text::parse::parse_of_capsule;
pub use crate::warnings::progress::{find_untestable_catching_up, find_untestable_progress};
