//! Makes one run of a scenario and a seed.
//!
//! A run has two phases. In the first, faults are injected while clients work, and every event is checked against the
//! safety properties. Then the faults end, and within `time.settle` the cluster must elect a leader, serve every key
//! and converge. Finally, the clients' history is checked against the model.

pub use squall_run::run::activity::Activity;
pub use squall_run::run::outage::Outage;
pub use squall_run::run::{RunOptions, RunReport, SizeLimit, guarded, run};
pub use squall_run::run_plan::RunPlan;
pub use squall_scenario::parameters::Parameters;
