//! The pairs that a [follow-up](squall_run::follow_up) is to try, and which of them a call gets next.

use super::call::Effects;
use super::table::Row;
use crate::file::File;
use simulator::internal::call::CallEffect;
use squall_base::plain;
use squall_run::follow_up::{CallPairs, FOLLOW_UP};
use squall_scenario::scenario::Scenario;
use std::collections::BTreeMap;

/// A strike at a request has no effect if the connection ends first. It then gets another try.
const TRIES_MAX: u8 = 3;

pub(super) struct Wanted {
    pairs: CallPairs,
    /// By the row of the call, and the effect.
    tries: BTreeMap<(usize, CallEffect), u8>,
}

/// Checks the `system.follow_up` of a scenario.
pub(crate) fn check_follow_up(file: &File, scenario: &Scenario) -> Result<(), String> {
    CallPairs::read(scenario).map(drop).map_err(|error| {
        let key = FOLLOW_UP.path();
        let what = format!("in `{key}`, {}", plain::line(&error.to_string()));
        file.locate(&key, what, "copy the whole replay line, as the sweep has printed it")
    })
}

impl Wanted {
    pub(super) fn of(scenario: &Scenario) -> Self {
        Self {
            pairs: CallPairs::read(scenario).unwrap_or_default(),
            tries: BTreeMap::new(),
        }
    }

    /// Takes the next of the `allowed` effects that is wanted for the call in the row at `index`.
    pub(super) fn take(&mut self, index: usize, row: &Row, allowed: Effects) -> Option<CallEffect> {
        let is_wanted = |effect: &CallEffect| {
            let tries = self.tries.get(&(index, *effect)).copied().unwrap_or(0);
            self.pairs.contains(row.hash, *effect) && !row.has_got(*effect) && tries < TRIES_MAX
        };
        let effect = allowed.list().filter(is_wanted).min_by_key(|it| rank(*it))?;
        *self.tries.entry((index, effect)).or_default() += 1;
        Some(effect)
    }
}

/// Puts the effects first after which a rare call is most likely to come by again.
fn rank(effect: CallEffect) -> u8 {
    match effect {
        // The program has not done what it meant to, and will try again.
        CallEffect::IoError | CallEffect::NoSpace | CallEffect::TooManyFiles | CallEffect::LoseRequest => 0,
        // What it has done may be undone.
        CallEffect::PowerCut => 1,
        // It goes on to the next call.
        CallEffect::Hold | CallEffect::Delay | CallEffect::LateReply => 3,
        _ => 2,
    }
}
