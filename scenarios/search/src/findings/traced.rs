//! Rescues the run of a finding whose seed now draws another scenario, as it may in a later release.
//!
//! Without a capsule, a retry would try only runs that never failed, and take their passes for a fix. The trace in the
//! failure's directory still has the scenario that was drawn.

use super::record::Record;
use crate::store::trace::TraceReader;
use crate::store::{failures, rerun};
use squall_engine::internal::capsule::Capsule;
use squall_run::run::registry::Info;
use squall_run::verdict::FailureKind;
use squall_scenario::swarm;
use std::path::Path;

/// Returns a capsule of the traced run, if the finding's seed no longer gives that run, and the run still fails.
pub(super) fn capture(out: &Path, record: &Record, system: &'static Info) -> Option<Capsule> {
    // Such a run might take this process down, or has nothing that a capsule could repeat.
    let is_unfit = matches!(
        record.kind,
        Some(FailureKind::Inconclusive | FailureKind::NonDeterminism)
    );
    if is_unfit || record.limits.is_some() || record.is_of_process() {
        return None;
    }
    let now = record.load_subject(system).ok()?;
    now.scenario.swarm.as_ref()?;

    let path = failures::folder_of(out, &record.signature).join(failures::TRACE);
    let trace = TraceReader::open(&path).ok()?;
    let (traced, seed) = rerun::read_subject(&path, trace.header(), system).ok()?;
    // The directory may have gone to another run with this signature.
    let is_own = seed == record.seed() && traced.name == now.name && traced.bug == now.bug;
    if !is_own || swarm::resolve(&now.scenario, seed).is_ok_and(|drawn| drawn.to_toml() == traced.scenario.to_toml()) {
        return None;
    }
    let capsule = rerun::capsule_of(&traced, seed).ok()?;
    capsule.signature().is_some().then_some(capsule)
}
