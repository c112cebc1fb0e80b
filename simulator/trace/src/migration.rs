//! Brings the events of `squall-trace/1` into the current vocabulary, one at a time.
//!
//! Every event keeps its number, time, place, cause and fields, because results and capsules refer to events by number.
//! Nothing is made up for what that schema did not record: recovered state, configurations, compactions, leases and the
//! check of the history. Migrating an event twice changes nothing.

use super::TraceEvent;
use super::events::TermSpans;
use super::format::NO_VOTE;
use litemap::LiteMap;
use serde_json::json;

/// What the migration remembers of the events so far.
#[derive(Debug, Default)]
pub(super) struct Migration {
    /// The last term that each node reported since it started.
    terms: LiteMap<u16, u64>,
    /// The number of the last event with which a node entered a term.
    entered: Option<u64>,
}

impl Migration {
    /// Migrates the trace's next event.
    pub fn migrate(&mut self, event: &mut TraceEvent) {
        let Some(node) = event.node else { return };
        match &*event.kind {
            "restart" => _ = self.terms.remove(&node),
            "role" => {
                let Some(term) = event.fields.number("term") else {
                    return;
                };
                if self.terms.insert(node, term) != Some(term) {
                    self.entered = Some(event.seq);
                }
            }
            // A null vote now means that the node forgot the vote of its term, which is a bug. Then it also followed
            // each entry into a term without a vote.
            "vote" if event.fields.number("candidate").is_none() && self.entered == event.seq.checked_sub(1) => {
                event.kind = NO_VOTE.into();
            }
            "append" if event.fields.value("terms").is_none() => {
                let number = |name| event.fields.number(name);
                // The event has the term of the last entry only, which says nothing about those before it.
                let terms: TermSpans = match (number("was"), number("last"), number("term")) {
                    (Some(was), Some(last), Some(term)) if last.checked_sub(was) == Some(1) => vec![(term, last)],
                    _ => Vec::new(),
                };
                event.fields.insert("terms".to_owned(), json!(terms));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::{Append, TypedEvent};

    fn migrate(lines: &[&str]) -> Vec<TraceEvent> {
        let mut migration = Migration::default();
        let mut events: Vec<TraceEvent> = lines.iter().map(|line| TraceEvent::of_line(line).unwrap()).collect();
        events.iter_mut().for_each(|event| migration.migrate(event));
        events
    }

    #[test]
    fn only_a_vote_that_is_lost_within_its_term_is_forgotten() {
        let events = migrate(&[
            r#"{"seq":1,"t":0,"node":0,"kind":"role","role":"follower","term":2}"#,
            r#"{"seq":2,"t":0,"node":0,"kind":"vote","candidate":null,"term":2}"#,
            r#"{"seq":3,"t":1,"node":0,"kind":"role","role":"candidate","term":3}"#,
            r#"{"seq":4,"t":1,"node":0,"kind":"vote","candidate":0,"term":3}"#,
            r#"{"seq":5,"t":2,"node":0,"kind":"role","role":"follower","term":3}"#,
            r#"{"seq":6,"t":2,"node":0,"kind":"vote","candidate":null,"term":3}"#,
        ]);
        assert_eq!([1, 3, 5].map(|at| &*events[at].kind), [NO_VOTE, "vote", "vote"]);
    }

    #[test]
    fn an_append_has_terms_only_if_it_told_them_all() {
        let events = migrate(&[
            r#"{"seq":1,"t":0,"node":0,"kind":"append","last":1,"term":2,"was":0}"#,
            r#"{"seq":2,"t":1,"node":0,"kind":"append","last":4,"term":3,"was":1}"#,
        ]);
        let terms = [0, 1].map(|at| Append::read(&events[at]).unwrap().terms);
        assert_eq!(terms, [vec![(2, 1)], vec![]]);
    }
}
