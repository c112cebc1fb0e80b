//! The requests of the system file that have never worked in a run, and have got answers that suggest a mistake.
//!
//! One such answer proves nothing: a server may give it under contention, or while it recovers. But if the request
//! never gets another, the servers are not to blame for a run that stalls.

use squall_engine::internal::account::NOT_EXERCISED;
use squall_run::verdict::{Failure, FailureKind};
use std::collections::BTreeMap;

#[derive(Clone, Default)]
pub(crate) struct Doubts {
    /// By a key of the system file, such as `client.requests.add`.
    requests: BTreeMap<String, Standing>,
}

#[derive(Clone)]
enum Standing {
    HasWorked,
    Doubted { mistake: Box<Failure>, times: u32 },
}

/// Returns the end of a run for a mistake at `place` in the system file.
pub(crate) fn describe_mistake(place: &str, what: &str, remedy: &str) -> Failure {
    let message = format!("{place}: {what}. That says nothing about the servers");
    Failure {
        details: format!("Remedy: {remedy}."),
        ..Failure::new(FailureKind::Inconclusive, NOT_EXERCISED, "request", message)
    }
}

impl Doubts {
    pub(crate) fn note_result(&mut self, key: &str) {
        if !matches!(self.requests.get(key), Some(Standing::HasWorked)) {
            self.requests.insert(key.to_owned(), Standing::HasWorked);
        }
    }

    /// Returns how often the request has been doubted, which is 0 if it has ever worked.
    pub(crate) fn note_doubt(&mut self, key: &str, mistake: Failure) -> u32 {
        let times = match self.requests.get(key) {
            Some(Standing::HasWorked) => return 0,
            Some(Standing::Doubted { times, .. }) => times + 1,
            None => 1,
        };
        self.requests.insert(
            key.to_owned(),
            Standing::Doubted {
                mistake: Box::new(mistake),
                times,
            },
        );
        times
    }

    /// Returns the first mistake in the section `client` or `effect`.
    pub(crate) fn find_mistake(&self, section: &str) -> Option<Failure> {
        self.requests.iter().find_map(|(key, standing)| match standing {
            Standing::Doubted { mistake, .. } if key.starts_with(section) => Some(*mistake.clone()),
            _ => None,
        })
    }
}
