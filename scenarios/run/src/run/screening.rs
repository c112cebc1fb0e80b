//! A run among many: it leaves out what a passing run does not need, and is made again in full if it fails.
//!
//! The online check of the history only ends a failing run sooner, since the check at the end decides the same history.
//! Conformance checks decide something of their own, so the caller chooses the runs that make them. Neither changes an
//! event, and so a screened run has the digest of a full one.

use super::request::{RunRequest, Source};
use super::{RunOptions, RunReport};
use crate::verdict::Failure;
use crate::{panics, watchdog};
use squall_base::names::is_conformance;
use squall_scenario::scenario::{Scenario, Verdict};
use squall_scenario::swarm;
use std::borrow::Cow;

/// Whether a screened run makes the system's [conformance](crate::system::OwnProperty::conformance) checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Conformance {
    /// The report is that of [`guarded`](super::guarded).
    Checked,
    /// The run passes if only they would fail, and the situations that they detect are not counted.
    Skipped,
}

/// Like [`guarded`](super::guarded), but faster if the run passes and slower if it fails.
pub fn screen(scenario: &Scenario, seed: u64, options: RunOptions, conformance: Conformance) -> RunReport {
    super::heap::keep_freed_memory();
    let in_full = RunRequest::new(scenario, seed, options);
    let Ok(Some(lean)) = panics::caught(|| run_lean(scenario, seed, options, conformance)) else {
        return in_full.execute_guarded();
    };
    // A pass stands. A failure is not repeated if the run would never end, or if nobody waits for it any longer.
    if lean.failure.as_ref().is_none_or(Failure::is_endless) || watchdog::is_abandoned() {
        return lean;
    }
    let full = in_full.execute_guarded();
    // A system that is not deterministic may pass this time. What it did before is still a finding.
    if full.failure.is_some() { full } else { lean }
}

/// Runs a seed with fewer checks. Returns `None` without a run if that is unlikely to save anything.
fn run_lean(scenario: &Scenario, seed: u64, options: RunOptions, conformance: Conformance) -> Option<RunReport> {
    let resolved = swarm::resolve(scenario, seed).ok()?;
    // Conformance checks pin down how an implementation behaves, beyond what is correct. They must stay if a planted
    // bug is gated: it is enabled only after certain situations, which perhaps only those checks detect.
    let may_skip = conformance == Conformance::Skipped && options.bug.is_none_or(|bug| !bug.is_gated());
    let is_skipped = |property: &String| may_skip && is_conformance(property);
    let expect = &resolved.expect;
    // A program's own code takes far longer than the check of its history.
    let saves_check = super::prepare::checks_online(&resolved) && super::find_sandbox(scenario).is_none();
    let saves_work = saves_check || expect.properties.iter().any(is_skipped);
    // A run that fails is made twice, so screening would only slow down those that are likely to.
    let is_meant_to_fail = expect.verdict != Verdict::Pass || (options.bug.is_some() && !may_skip);
    if !saves_work || is_meant_to_fail {
        return None;
    }
    let is_drawn_by_swarm = matches!(resolved, Cow::Owned(_));
    let mut kept = expect.properties.clone();
    kept.retain(|property| !is_skipped(property));
    // The checks are taken out and later put back, which is cheaper than a second copy of the scenario.
    let mut lean = resolved.into_owned();
    let all_properties = std::mem::replace(&mut lean.expect.properties, kept);
    let was_online = std::mem::replace(&mut lean.expect.online, false);
    let mut request = RunRequest::new(&lean, seed, options);
    request.source = Source::ResolvedSeed;
    let mut report = request.execute();
    // If the seed drew its own scenario from a `[swarm]`, the report has that one, with all its checks.
    if is_drawn_by_swarm {
        lean.expect.properties = all_properties;
        lean.expect.online = was_online;
        report.resolved = Some(Box::new(lean));
    }
    Some(report)
}
