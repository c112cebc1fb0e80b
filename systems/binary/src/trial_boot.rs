//! The boot before the first run, which tells a mistake in the system file from a finding.

use crate::file::File;
use crate::run::Run;
use crate::warm_up::WarmUp;
use simulator::{Endpoint, LocalTime};
use squall_base::names::UNSUPPORTED;
use squall_engine::prelude::Cluster;
use squall_engine::scenario::Scenario;
use squall_engine::setup::Parameters;
use squall_engine::verdict::Failure;

/// Boots the cluster once. If it does not get ready, no run would say anything about the servers.
pub(crate) fn try_boot(file: &'static File, names: &'static [(String, Endpoint)], scenario: &Scenario) -> Result<(), String> {
    let scenario = &*scenario.of_seed(0).map_err(|error| error.to_string())?;
    let draw = Parameters::new(scenario, 0);
    let run = Run::new(file, names, &Cluster::new(scenario, &draw));
    let offsets = vec![LocalTime::ZERO; file.nodes.into()];
    let mut warm_up = WarmUp::begin(&run.setup, &run.volumes, &offsets).map_err(|failure| failure.message)?;
    let Err((place, unready)) = warm_up.get_ready() else {
        return Ok(());
    };
    let mut record = run.setup.record();
    // A false assertion is a finding, which a run reports with its seed.
    if record.broken.contains_key(crate::record::ASSERTION) {
        return Ok(());
    }
    let Failure {
        mut message,
        mut details,
        ..
    } = *unready;
    let mut is_our_gap = false;
    if let Some(halt) = record.halt.take() {
        is_our_gap = halt.property == UNSUPPORTED;
        message = halt.message;
    }
    let mut key = "command";
    let mut remedy = "it must stay in the foreground. It starts in an empty folder, so write {here}/NAME for a file \
                      beside this one";
    if is_our_gap {
        remedy = "that is a gap of Squall, and no bug of the server. Turn the feature off, if the server has an option";
    } else if message.ends_with(|it: char| it.is_ascii_alphabetic()) && message.contains(" within ") {
        key = "ready";
        remedy = "set `ready` to a pattern of a line that it prints, or to \"\" if it needs no wait. If it is only \
                  slow, raise `time.settle`";
    }
    if details.is_empty() {
        details = "it printed nothing".to_owned();
    }
    let located = file.locate(&format!("process.{place}.{key}"), message, remedy);
    Err(format!(
        "{located}\n{details}\nSQUALL_PRINT=all shows all lines of all processes"
    ))
}
