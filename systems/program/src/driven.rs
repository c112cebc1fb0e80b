//! Maelstrom's workloads for the clients of a system file, which `squall-binary` drives. This is no stable interface.

pub use crate::settings::FOR_CLIENTS as SETTINGS;
pub use crate::workload::{to_answer, to_body};

use crate::maelstrom::protocol::{KEY_DOES_NOT_EXIST, PRECONDITION_FAILED};
use crate::settings::Settings;
use crate::workload::Workload;
use serde_json::Value;
use simulator::Duration;
use squall_engine::scenario::Scenario;
use squall_engine::system::own_workload::OwnWorkload;
use std::sync::Arc;

/// Returns the workload that `system.workload` names.
///
/// # Errors
/// Says what is wrong with the settings, with a remedy.
pub fn find_workload(scenario: &Scenario) -> Result<Arc<dyn OwnWorkload>, String> {
    Ok(Arc::new(Workload::new(Settings::read_for_clients(scenario)?, scenario)))
}

/// Returns how long its clients wait after the faults, before their last requests.
pub fn find_wait(scenario: &Scenario) -> Duration {
    Settings::read_for_clients(scenario).map_or(Duration::ZERO, |settings| settings.wait())
}

/// Returns whether the body of a reply has a result. That a key is missing or has another value is one.
pub fn is_result(body: &Value) -> bool {
    body["type"] != "error" || matches!(body["code"].as_u64(), Some(KEY_DOES_NOT_EXIST | PRECONDITION_FAILED))
}
