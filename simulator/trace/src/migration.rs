//! Brings the events of earlier releases into the current vocabulary, one at a time.
//!
//! Every event keeps its number, time, place, cause and fields, because results and capsules refer to events by number.
//! Migrating an event twice changes nothing.
//!
//! - Nothing is made up for what `squall-trace/1` did not record: recovered state, configurations, compactions, leases
//!   and the check of the history.
//! - The hosts of real servers once named threads, places and processes only in a sentence. This is the one place that
//!   reads those sentences. They are those of the releases, and must not follow the kernel's.
//! - The account of an impossible history was once wrapped.

use super::TraceEvent;
use super::events::TermSpans;
use super::format::{NO_VOTE, TraceHeader};
use litemap::LiteMap;
use serde_json::{Map, Value, json};

/// What the migration remembers of the events so far.
#[derive(Debug, Default)]
pub(super) struct Migration {
    is_first_schema: bool,
    /// The last term that each node reported since it started.
    terms: LiteMap<u16, u64>,
    /// The number of the last event with which a node entered a term.
    entered: Option<u64>,
}

impl Migration {
    pub fn new(header: &TraceHeader) -> Self {
        Self {
            is_first_schema: header.is_first_schema(),
            ..Self::default()
        }
    }

    /// Migrates the trace's next event.
    pub fn migrate(&mut self, event: &mut TraceEvent) {
        if self.is_first_schema {
            self.migrate_first_schema(event);
        } else if event.kind == "history" {
            if let Some((details, sentence)) = event.fields.text("details").zip(event.fields.text("sentence"))
                && let whole = unwrap_refusal(&details, &sentence)
                && whole != details
            {
                event.fields.insert("details".to_owned(), whole.into());
            }
        } else if event.kind == "squall:boot-event" {
            // The event of a boot is a field of this one.
            if let Some(Value::Object(mut inner)) = event.fields.value("event")
                && let Some(kind) = inner.get("kind").and_then(Value::as_str)
                && let Some(added) = find_reader(kind).and_then(|read| read_sentence(&inner, read))
            {
                inner.extend(added);
                event.fields.insert("event".to_owned(), inner.into());
            }
        } else if let Some(read) = find_reader(&event.kind)
            && let Some(added) = read_sentence(&event.fields.to_map(), read)
        {
            event.fields.extend(added);
        }
    }

    fn migrate_first_schema(&mut self, event: &mut TraceEvent) {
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

/// Returns the fields that a sentence stands for. A null is a field that the event does not have.
type SentenceReader = fn(&str) -> Option<Value>;

fn find_reader(kind: &str) -> Option<SentenceReader> {
    match kind {
        "thread-held" => Some(read_hold),
        "thread-overtakes" => Some(read_overtaking),
        "process-ends" | "process-restarts" | "test-ends" => Some(read_name),
        _ => None,
    }
}

/// Returns the fields to add to an event, unless it is of today and has them already.
fn read_sentence(fields: &Map<String, Value>, read: SentenceReader) -> Option<Map<String, Value>> {
    if fields.contains_key("thread") || fields.contains_key("name") {
        return None;
    }
    let mut added = read(fields.get("disturbance")?.as_str()?)?.as_object()?.clone();
    added.retain(|_, value| !value.is_null());
    Some(added)
}

/// Reads `its thread 4 is held for 2 ms at main.set (swap.go:33)`, in which the place may be missing.
fn read_hold(words: &str) -> Option<Value> {
    let (thread, rest) = words.split_once(" is held for ")?;
    let place = rest.split_once(" at ").map(|(_, place)| place);
    // Without symbols, a place is the name of a file and an offset in it.
    let function = place
        .and_then(|it| it.split(' ').next())
        .filter(|it| !it.contains("+0x"));
    Some(json!({ "thread": thread, "place": place, "function": function }))
}

/// Reads `the hold of THREAD ends. …`, `OTHER overtakes THREAD at PLACE` and `another task of THREAD overtakes the held
/// one at PLACE`.
fn read_overtaking(words: &str) -> Option<Value> {
    if let Some(rest) = words.strip_prefix("the hold of ") {
        return Some(json!({ "thread": rest.split_once(" ends. ")?.0 }));
    }
    let (other, rest) = words.split_once(" overtakes ")?;
    let (held, place) = rest.split_once(" at ")?;
    Some(json!({ "thread": other.strip_prefix("another task of ").unwrap_or(held), "place": place }))
}

/// Reads `its process db has exited`, `restarts its process db, …` and `copy 2 of the test audit has exited`.
fn read_name(words: &str) -> Option<Value> {
    let (_, rest) = words
        .split_once("its process ")
        .or_else(|| words.split_once("the test "))?;
    // The process of a client has no name.
    let name = rest.split([' ', ',']).next().filter(|name| *name != "has")?;
    Some(json!({ "name": name }))
}

/// Puts each paragraph of a refusal, the checker's account of an impossible history, on one line, so that it can be
/// wrapped for its reader. Older traces hold it wrapped at 100 columns, and its main paragraph, `sentence`, unwrapped.
fn unwrap_refusal(whole: &str, sentence: &str) -> String {
    // Wrapping has put line breaks in place of spaces, so the sentence has kept its length.
    let Some(start) = whole.replace('\n', " ").find(sentence).filter(|_| !sentence.is_empty()) else {
        return whole.to_owned();
    };
    let before = unwrap_last_paragraph(&whole[..start], "\nmeanwhile: ");
    // The items of the list after the sentence go on in lines that are indented by four.
    let after = whole[start + sentence.len()..].replace("\n    ", " ");
    format!("{before}{sentence}{}", unwrap_last_paragraph(&after, "\nit "))
}

/// Joins the lines from `opening` to the end of a text.
fn unwrap_last_paragraph(text: &str, opening: &str) -> String {
    let Some((head, rest)) = text.split_once(opening) else {
        return text.to_owned();
    };
    let (paragraph, line_break) = rest.split_at(rest.trim_end().len());
    format!("{head}{opening}{}{line_break}", paragraph.replace('\n', " "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::{Append, TypedEvent};

    fn migrate(lines: &[&str]) -> Vec<TraceEvent> {
        let mut migration = Migration {
            is_first_schema: true,
            ..Migration::default()
        };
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
    fn an_event_of_real_servers_gets_the_fields_that_its_sentence_stood_for() {
        let cases = [
            (
                "thread-held",
                "its thread 4 is held for 2.0 ms at main.set (swap.go:33)",
                json!({ "thread": "its thread 4", "place": "main.set (swap.go:33)", "function": "main.set" }),
            ),
            (
                "thread-held",
                "its thread 4 is held for 2.0 ms at db+0x1f",
                json!({ "thread": "its thread 4", "place": "db+0x1f" }),
            ),
            (
                "thread-held",
                "its main thread is held for 2.0 ms",
                json!({ "thread": "its main thread" }),
            ),
            (
                "thread-overtakes",
                "its thread 3 overtakes its thread 2 at add (store.c:40)",
                json!({ "thread": "its thread 2", "place": "add (store.c:40)" }),
            ),
            (
                "thread-overtakes",
                "another task of its thread 3 overtakes the held one at add",
                json!({ "thread": "its thread 3", "place": "add" }),
            ),
            (
                "thread-overtakes",
                "the hold of its thread 2 ends. Meanwhile its thread 1 has run on from poll",
                json!({ "thread": "its thread 2" }),
            ),
            (
                "process-ends",
                "its process db has exited with code 2",
                json!({ "name": "db" }),
            ),
            ("process-ends", "its process has exited with code 2", json!({})),
            (
                "process-restarts",
                "restarts its process db, with the command",
                json!({ "name": "db" }),
            ),
            (
                "test-ends",
                "copy 2 of the test audit has exited",
                json!({ "name": "audit" }),
            ),
        ];
        for (kind, words, mut fields) in cases {
            let old = json!({ "seq": 1, "t": 0, "kind": kind, "disturbance": words });
            let of_boot = json!({ "seq": 1, "t": 0, "kind": "squall:boot-event", "event": old });
            let [event, of_boot] = [old, of_boot].map(|line| {
                let mut event = TraceEvent::of_line(&line.to_string()).unwrap();
                Migration::default().migrate(&mut event);
                event
            });
            fields["disturbance"] = words.into();
            assert_eq!(Value::from(event.fields.to_map()), fields);
            assert_eq!(of_boot.fields["event"], json!(event));
        }
    }

    #[test]
    fn the_sentence_of_an_event_of_today_is_not_read() {
        let line = r#"{"seq":1,"t":0,"kind":"process-ends","disturbance":"its process a has died","name":"b"}"#;
        let mut event = TraceEvent::of_line(line).unwrap();
        Migration::default().migrate(&mut event);
        assert_eq!(event.fields.line(), Some(line));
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

    #[test]
    fn a_refusal_that_an_older_trace_holds_wrapped_is_whole_again() {
        let wrapped = "impossible already:\n  client 1  read\nmeanwhile: a\nb\nit began after\nthat\n\
                       the nearest orders:\n  after a\n    b\n  after c\nit became\nimpossible";
        let whole = "impossible already:\n  client 1  read\nmeanwhile: a b\nit began after that\n\
                     the nearest orders:\n  after a b\n  after c\nit became impossible";
        assert_eq!(unwrap_refusal(wrapped, "it began after that"), whole);
        assert_eq!(unwrap_refusal(whole, "it began after that"), whole);
    }
}
