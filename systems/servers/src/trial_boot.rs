//! The boot before the first run, which tells a mistake in the system file from a finding.

use crate::file::File;
use crate::record::ASSERTION;
use crate::run::Run;
use crate::warm_up::WarmUp;
use simulator::{Endpoint, LocalTime};
use squall_base::names::{MUST_NOT_HAPPEN, UNSUPPORTED};
use squall_base::signatures::covers;
use squall_engine::account::NOT_EXERCISED;
use squall_engine::prelude::Cluster;
use squall_engine::scenario::Scenario;
use squall_engine::setup::Parameters;
use squall_engine::verdict::Failure;
use squall_hosting::endings::KEEPS_RUNNING;

/// Boots the cluster once. If it does not get ready, no run would say anything about the servers.
pub(crate) fn try_boot(
    file: &'static File,
    names: &'static [(String, Endpoint)],
    scenario: &Scenario,
) -> Result<(), String> {
    let scenario = &*scenario.of_seed(0).map_err(|error| error.to_string())?;
    let draw = Parameters::new(scenario, 0);
    let run = Run::new(file, names, &Cluster::new(scenario, &draw));
    let offsets = vec![LocalTime::ZERO; file.nodes.into()];
    let mut warm_up = WarmUp::begin(&run.setup, &run.volumes, &offsets).map_err(|failure| failure.message)?;
    let Err((place, unready)) = warm_up.get_ready() else {
        return Ok(());
    };
    let mut record = run.setup.record();
    // A run reports a finding with its seed. A wrong option often ends in a panic or an abort, but not in one of these.
    let is_ruled_out = record
        .halt
        .as_ref()
        .is_some_and(|halt| halt.property == MUST_NOT_HAPPEN);
    if is_ruled_out || record.has_undefined_behaviour || record.broken.contains_key(ASSERTION) {
        return Ok(());
    }
    let Failure {
        mut message,
        mut details,
        ..
    } = *unready;
    let is_death = |failure: &Failure| covers("keeps-running/dies", &failure.signature);
    let halt = record
        .halt
        .take()
        .or_else(|| record.broken.remove(KEEPS_RUNNING).filter(is_death));
    if let Some(halt) = &halt {
        message.clone_from(&halt.message);
        if !halt.details.is_empty() && !details.contains(&halt.details) {
            details.clone_from(&halt.details);
        }
    }
    let mut key = "command";
    let mut remedy = "it must stay in the foreground. It starts in an empty folder, so write {here}/NAME for a file \
                      beside this one";
    if let Some(halt) = halt {
        remedy = match (halt.property.as_str(), halt.rule()) {
            (UNSUPPORTED, "limit") => "that is a limit of this machine, and no bug of the server",
            (UNSUPPORTED, _) => {
                "that is a gap of Squall, and no bug of the server. Turn the feature off, if the server has an option"
            }
            (NOT_EXERCISED, _) => "a program in the folder of this file is {here}/NAME",
            _ => {
                "read what it has printed. It starts in an empty folder, so write {here}/NAME for a file beside \
                 this one"
            }
        };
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
