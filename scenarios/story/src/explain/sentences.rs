//! Describes a step in one sentence: its trigger, what it changed, what it sent, and what became of its writes.
//!
//! A step is a trigger and all that a node did in response. It goes by the index (*row*) of its trigger, its *root*.
//! The `ingredients` are the topics that the failure is about, and details on other topics are left out.

use super::folded::fold_clauses;
use super::ingredients::Ingredient;
use super::phrases;
use super::sends::{Detail, StoryContext};
use super::sentence::Sentence;
use super::steps::{Steps, is_from_leader, listed};
use crate::chronicle::Event;
use crate::lookup::LookupMap;
use crate::timeline::Row;
use litemap::LiteMap;
use simulator::internal::trace::events::{Install, Recovered};
use squall_base::text::{counted, grouped};
use std::collections::BTreeSet;

impl Steps<'_> {
    /// Describes the effects of a step. Most of its messages are left to `describe_sends`.
    pub(crate) fn effects(&self, root: Row) -> Vec<String> {
        let mut clauses = Vec::new();
        for row in self.members(root) {
            let event = &self.timeline.events[row];
            let clause = phrases::effect(&event.restore(), &self.ingredients);
            clauses.extend(match &*event.kind {
                // One clause sums up all events of such a kind, and stands at the first of them.
                "apply" | "kept" | "lost" | "torn" if self.of_kind(root, &event.kind).next() != Some(row) => None,
                "apply" if self.ingredients.contains(&Ingredient::Applies) => {
                    let indices = self.list_numbers(root, "apply", "index");
                    Some(format!("applies {}", phrases::indices(&indices)))
                }
                "kept" | "lost" | "torn" => clause.map(|one| self.sum_up_writes(root, &event.kind).unwrap_or(one)),
                "sync-lies" => Some(phrases::trigger(self.timeline, row, &self.ingredients)),
                "stand" if self.is_told_as_role(row) => None,
                "role" if is_election_won(event) => clause.map(|clause| clause + &self.name_voters(row)),
                // A missed deadline is noticed in the next step, whoever takes it.
                "violation" if event.node.is_some() && event.node != self.timeline.events[root].node => {
                    clause.map(|clause| format!("meanwhile {} {clause}", phrases::at(event)))
                }
                // The client's next operation has nothing to do with the wrong answer.
                "invoke"
                    if self.timeline.events[root].kind == "response"
                        && self.of_kind(root, "violation").next().is_some() =>
                {
                    None
                }
                "install" => clause.map(|clause| clause + &self.name_dropped_entries(row)),
                _ => clause,
            });
        }
        fold_clauses(&clauses)
    }

    /// Describes a step in one sentence.
    pub(crate) fn sentence(&self, root: Row) -> Sentence {
        self.describe(root, None)
    }

    /// Describes a step, as a part of `story` or standing alone.
    fn describe(&self, root: Row, story: Option<&StoryContext<'_>>) -> Sentence {
        let events = &self.timeline.events;
        let event = &events[root];
        let reactions = self.list_reactions(root, story);
        // A client acts, and a service's reply reaches a program, on a timer of the harness, which is not worth a word.
        let is_reply = self.members(root).any(|row| phrases::is_reply_of_service(&events[row]));
        let is_harness_timer = event.kind == "timer" && (event.client.is_some() || is_reply);
        let mut text = if reactions.is_empty() {
            let resent = self.of_kind(root, "send").next().filter(|_| self.is_retry(root));
            self.describe_trigger(resent.unwrap_or(root), story.is_some())
        } else if is_harness_timer {
            reactions.join(", ")
        } else {
            self.describe_trigger(root, story.is_some())
        };
        // A client's request or its answer says more than that a message has arrived.
        let is_of_client = matches!(&*event.kind, "request" | "response");
        let trigger_length = if is_harness_timer || is_of_client {
            0
        } else {
            text.len()
        };
        if !reactions.is_empty() && !is_harness_timer {
            text += &format!(": {}", listed(&reactions));
        }
        Sentence {
            reported: self.describe_reported(root),
            trigger_length,
            ..Sentence::at(event, text)
        }
    }

    /// Describes what set off a step, and how long after its cause.
    fn describe_trigger(&self, root: Row, is_in_story: bool) -> String {
        let events = &self.timeline.events;
        let mut text = phrases::trigger(self.timeline, root, &self.ingredients);
        text += &self.mention_hidden_values(root, &text);
        let Some(cause) = self.timeline.cause(root) else {
            return text;
        };
        let is_later = events[cause].t < events[root].t;
        let delay = phrases::span(events[root].t.saturating_sub(events[cause].t));
        match &*events[root].kind {
            // In a story, only an unusual latency is worth its words.
            "deliver" | "request" | "response" | "drop" if is_later && (!is_in_story || self.is_late(root)) => {
                format!("{text}, sent {delay} earlier")
            }
            "sync" if is_in_story => {
                // A sync may have begun on the end of another, which has no sentence of its own.
                let writers = std::iter::successors(Some(self.root(cause)), |step| self.find_writer(*step));
                let writer = events[writers.last().unwrap_or(cause)].seq;
                match phrases::name_synced(self.timeline, root) {
                    Some(file) => format!("its sync of {file} (#{writer}) completes"),
                    None => format!("its sync of #{writer} completes"),
                }
            }
            "sync" if is_later => format!("{text}, requested {delay} earlier"),
            "timer" => text + &self.describe_silence(root).unwrap_or_default(),
            "restart" if events[cause].kind == "crash" => format!("{text}, {delay} after its crash"),
            "restart" => format!("{text}, {delay} after it stopped"),
            _ => text,
        }
    }

    /// Lists what a step did: its effects, then its messages, and last the violation.
    fn list_reactions(&self, root: Row, story: Option<&StoryContext<'_>>) -> Vec<String> {
        let events = &self.timeline.events;
        let mut clauses = self.effects(root);
        // A report such as "becomes candidate" implies the messages. An event that the system named itself does not.
        let implies_sends = clauses.len() > self.members(root).filter(|row| events[*row].is_own()).count();
        let violation = self.of_kind(root, "violation").next().and_then(|_| clauses.pop());
        let detail = if violation.is_some() || story.is_some() && !self.has_log {
            Detail::Contents
        } else if implies_sends {
            Detail::Acks
        } else if self.ingredients.contains(&Ingredient::Exchange) {
            Detail::Contents
        } else {
            Detail::Kinds
        };
        clauses.extend(self.describe_sends(root, detail, story));
        // If the fault is that a node did nothing on its timer, the sentence must say so.
        let is_blamed = self
            .of_kind(root, "violation")
            .any(|row| events[row].node == events[root].node);
        if clauses.is_empty() && is_blamed && events[root].kind == "timer" && events[root].node.is_some() {
            clauses.push("sends nothing".to_owned());
        }
        clauses.extend(violation);
        clauses
    }

    /// Returns whether a node's own status only repeats the role and term that its step reports too.
    fn is_told_as_role(&self, row: Row) -> bool {
        let status = &self.timeline.events[row].fields;
        self.of_kind(self.root(row), "role").last().is_some_and(|role| {
            let role = &self.timeline.events[role].fields;
            // A status without an epoch has 0.
            status.text("word").map(|word| word.to_lowercase()) == role.text("role")
                && [Some(0), role.number("term")].contains(&status.number("epoch"))
        })
    }

    /// Returns a field of each of a step's events of one kind.
    fn list_numbers(&self, root: Row, kind: &str, field: &str) -> Vec<u64> {
        let events = self.of_kind(root, kind).map(|row| &self.timeline.events[row]);
        events.filter_map(|event| event.fields.number(field)).collect()
    }

    /// Describes the writes that a crash has `kept`, `lost` or `torn`, if there are several with that `fate`.
    fn sum_up_writes(&self, crash: Row, fate: &str) -> Option<String> {
        let count = Some(self.of_kind(crash, fate).count()).filter(|count| *count > 1)?;
        let [written, survived] = ["len", "survived"].map(|field| self.list_numbers(crash, fate, field));
        let written = counted(written.into_iter().fold(0, u64::saturating_add), "byte");
        let survived = grouped(survived.into_iter().fold(0, u64::saturating_add));
        let files = self.mention_files("to", self.of_kind(crash, fate));
        let mut events = self.of_kind(crash, fate).map(|row| self.timeline.events[row].restore());
        let zeros = events
            .find_map(|event| phrases::mention_zeros(&event))
            .unwrap_or_default();
        Some(match fate {
            "kept" => format!("keeps {count} unsynced writes ({written}){files}"),
            "lost" => format!("loses {count} unsynced writes ({written}){files}{zeros}"),
            _ => format!("has {count} torn writes{files}: {survived} of {written} survive{zeros}"),
        })
    }

    /// Returns a space, a preposition and the files of some events, or nothing if they have no names.
    fn mention_files(&self, preposition: &str, rows: impl Iterator<Item = Row>) -> String {
        let names = rows.filter_map(|row| phrases::name_file(&self.timeline.events[row].restore()));
        phrases::list_distinct(names).map_or_else(String::new, |names| format!(" {preposition} {names}"))
    }

    /// Says so if a crash loses a step's write, or if that is still volatile at `end`.
    pub(crate) fn describe_fate_of_write(&self, root: Row, end: Row) -> Option<String> {
        let unsynced = self.unsynced_write_note(root, end).map(str::to_owned);
        unsynced.or_else(|| self.lost_write_note(root, end))
    }

    /// Names the crash that loses or tears a step's write, if one does by the event `end`.
    fn lost_write_note(&self, root: Row, end: Row) -> Option<String> {
        let events = &self.timeline.events;
        let first_write = self.of_kind(root, "write").next()?;
        let is_own_loss = |row: &Row| {
            matches!(&*events[*row].kind, "lost" | "torn") && {
                let seq = events[*row].fields.number("write");
                self.of_kind(root, "write").any(|write| Some(events[write].seq) == seq)
            }
        };
        let loss = (first_write..=end).find(is_own_loss)?;
        // These are the names at the crash. A file may have had another when it was written.
        let files = self.mention_files("in", self.rows(self.root(loss)).filter(is_own_loss));
        let verb = if events[loss].kind == "lost" { "loses" } else { "tears" };
        let crash = events[self.root(loss)].seq;
        Some(format!("; the crash #{crash} {verb} what it wrote here{files}"))
    }

    /// Says so if the last sync that a step asked for has failed, or is still under way at the event `end`.
    fn unsynced_write_note(&self, root: Row, end: Row) -> Option<&'static str> {
        let events = &self.timeline.events;
        let start = self.of_kind(root, "sync-start").last().filter(|start| *start <= end)?;
        for row in (start..=end).filter(|row| events[*row].node == events[start].node) {
            // The cause of a sync's end is its start. A sync that started earlier does not cover this step's write.
            let covers_write = self.timeline.cause(row).is_none_or(|cause| cause >= start);
            match &*events[row].kind {
                "sync" if covers_write => return None,
                "sync-failed" if covers_write => return Some("; its disk failed to write that"),
                // The write may have survived the crash. If not, `lost_write_note` says so.
                "crash" => return None,
                _ => {}
            }
        }
        // The sync is under way. That is told unless the failure is known to have nothing to do with durability.
        let topics = [Ingredient::Disks, Ingredient::Acks, Ingredient::Votes];
        let matters = self.ingredients.is_empty() || topics.iter().any(|topic| self.ingredients.contains(topic));
        matters.then_some("; what it wrote here is not durable yet")
    }

    /// Returns the earlier events of this event's node, latest first.
    fn look_back(&self, row: Row) -> impl Iterator<Item = &Event> {
        let events = &self.timeline.events;
        let node = events[row].node;
        events[..row].iter().rev().filter(move |event| event.node == node)
    }

    /// Describes the entries after a snapshot that the node dropped when installing it.
    fn name_dropped_entries(&self, row: Row) -> String {
        let before = self.look_back(row).find_map(read_last_index);
        match before.zip(read_last_index(&self.timeline.events[row])) {
            Some((old, new)) if old.checked_sub(1) == Some(new) => format!(" and drops its entry {old}"),
            Some((old, new)) if old > new => format!(" and drops its entries {} to {old}", new + 1),
            _ => String::new(),
        }
    }

    /// Describes steps as sentences. A completed sync with no immediate effect is merged into the sentence of its
    /// write.
    pub(crate) fn sentences(&self, roots: &[Row]) -> Vec<Sentence> {
        let sentences = self.describe_all(roots, None);
        sentences.into_iter().map(|(_, sentence)| sentence).collect()
    }

    /// Describes steps, and returns each sentence under the root of its step.
    pub(crate) fn describe_all(&self, roots: &[Row], story: Option<&StoryContext<'_>>) -> LiteMap<Row, Sentence> {
        let mut sentences = LiteMap::new();
        // For each step, the one in whose sentence it is told.
        let mut told_in: LookupMap<Row, Row> = LookupMap::default();
        let mut notes: LiteMap<Row, String> = LiteMap::new();
        // For each sentence, the starts of the syncs that it tells.
        let mut starts: LiteMap<Row, Vec<Row>> = LiteMap::new();
        for &root in roots {
            if let Some(&writer) = self.find_writer(root).and_then(|writer| told_in.get(&writer)) {
                let starts = starts.entry(writer).or_default();
                starts.extend(self.timeline.cause(root));
                if let Some(note) = self.describe_sync(writer, root, starts) {
                    notes.insert(writer, note);
                }
                told_in.insert(root, writer);
            } else {
                told_in.insert(root, root);
                sentences.insert(root, self.describe(root, story));
            }
        }
        for (writer, note) in notes {
            sentences.entry(writer).and_modify(|sentence| sentence.text += &note);
        }
        sentences
    }

    /// Describes the end of a sync, as a note on the step that made the write. `starts` are the beginnings of this
    /// sync and of the earlier ones that the note stands for.
    fn describe_sync(&self, writer: Row, sync: Row, starts: &[Row]) -> Option<String> {
        let events = &self.timeline.events;
        let start = self.timeline.cause(sync)?;
        if (start..sync).any(|row| events[row].kind == "sync-lies" && self.timeline.cause(row) == Some(start)) {
            let what = phrases::name_synced(self.timeline, sync).unwrap_or_else(|| "that".to_owned());
            return Some(format!("; its disk falsely reports {what} as durable"));
        }
        // A step may have written to other files too, so it is not simply durable.
        let files = self.mention_files("synced", starts.iter().copied());
        match events[sync].t.saturating_sub(events[writer].t) {
            // Of several syncs, only the last makes all of the step's writes durable.
            _ if self.of_kind(writer, "sync-start").last() > Some(start) => None,
            0 if !self.ingredients.contains(&Ingredient::Disks) => None,
            0 if files.is_empty() => Some("; synced at once".to_owned()),
            0 => Some(format!(";{files} at once")),
            delay if !files.is_empty() => Some(format!(";{files} {} later", phrases::span(delay))),
            delay => Some(format!("; durable {} later", phrases::span(delay))),
        }
    }

    /// If a node changes its role on a timer, says how long it has not heard from a leader.
    fn describe_silence(&self, root: Row) -> Option<String> {
        self.of_kind(root, "role").next()?;
        let mut earlier = self.look_back(root);
        // What it heard before it led or restarted did not set this timer.
        let heard = earlier.find(|event| is_from_leader(event) || is_election_won(event) || event.kind == "restart")?;
        // Nor did a message from a term that was already over.
        let own_term = earlier
            .find(|event| event.kind == "role")
            .and_then(|role| role.fields.number("term"));
        if !is_from_leader(heard) || phrases::carried(heard, "/term").is_some_and(|term| Some(term) < own_term) {
            return None;
        }
        let leader = phrases::plain(&heard.fields.text("from")?);
        let silence = phrases::span(self.timeline.events[root].t.saturating_sub(heard.t));
        Some(format!(", {silence} after it last heard from a leader ({leader})"))
    }

    /// Names the nodes whose votes elected a leader.
    fn name_voters(&self, row: Row) -> String {
        let term = self.timeline.events[row].fields.number("term");
        let mut voters = BTreeSet::new();
        // The node forgot any votes that it received before its last restart.
        let earlier = self.look_back(row).take_while(|event| event.kind != "restart");
        for reply in earlier.filter(|event| event.kind == "deliver" && phrases::is_message(event, &["vote-reply"])) {
            let message = reply.fields.value("message").unwrap_or_default();
            if message["term"].as_u64() == term && message["body"]["granted"] == true {
                voters.extend(self.timeline.peer_of(reply));
            }
        }
        if voters.is_empty() {
            return String::new();
        }
        let names = voters.into_iter().map(|lane| self.timeline.lanes[lane].to_string());
        format!(" with votes from {}", listed(&Vec::from_iter(names)))
    }
}

fn is_election_won(event: &Event) -> bool {
    event.kind == "role" && event.fields.text("role").as_deref() == Some("leader")
}

/// Returns the index of the last entry of a node's log, if this event sets it.
fn read_last_index(event: &Event) -> Option<u64> {
    match &*event.kind {
        "append" | "truncate" => event.fields.number("last"),
        "install" => event.read::<Install>().map(|install| install.log.last()),
        "recovered" => event.read::<Recovered>().map(|recovered| recovered.log.last()),
        _ => None,
    }
}
