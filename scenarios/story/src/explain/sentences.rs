//! Describes a step in one sentence: its trigger, what it changed, what it sent, and what became of its writes.

use super::folded::fold_clauses;
use super::ingredients::Ingredient;
use super::origins;
use super::phrases;
use super::sends::{Detail, StoryContext};
use super::sentence::Sentence;
use super::steps::{Steps, is_from_leader, listed};
use crate::chronicle::Event;
use crate::timeline::Row;
use serde_json::Value;
use simulator::trace::events::{Install, Recovered};
use squall_base::text::{counted, grouped};
use std::collections::BTreeMap;

impl Steps<'_> {
    /// Describes the effects of a step.
    pub(crate) fn effects(&self, root: Row) -> Vec<String> {
        let clauses = self
            .members(root)
            .filter_map(|row| match &*self.timeline.events[row].kind {
                "apply" => Some((row, self.applied(row)?)),
                "stand" if self.is_told_as_role(row) => None,
                "kept" | "lost" | "torn" => Some((row, self.describe_writes(row)?)),
                _ => Some((
                    row,
                    phrases::effect(&self.timeline.events[row].restore(), &self.ingredients)?,
                )),
            })
            .map(|(row, effect)| effect + &self.votes(row) + &self.dropped(row) + self.haste(row));
        fold_clauses(&clauses.collect::<Vec<_>>())
    }

    /// Describes a step in one sentence.
    pub(crate) fn sentence(&self, root: Row) -> Sentence {
        self.describe(root, None)
    }

    fn describe(&self, root: Row, story: Option<&StoryContext<'_>>) -> Sentence {
        let event = &self.timeline.events[root];
        let mut text = phrases::trigger(self.timeline, root, &self.ingredients);
        // In a story, only an unusual latency is worth its words.
        let is_punctual = matches!(&*event.kind, "deliver" | "request" | "response" | "drop") && !self.is_late(root);
        text += &self.mention_hidden_values(root, &text);
        if let Some(asked) = self
            .timeline
            .cause(root)
            .filter(|_| story.is_some() && event.kind == "sync")
        {
            // A sync may have begun on the end of another, which has no sentence of its own.
            let writers = std::iter::successors(Some(self.root(asked)), |step| self.written(*step));
            text = format!(
                "its sync of #{} completes",
                self.timeline.events[writers.last().unwrap_or(asked)].seq
            );
        } else if let Some(more) = self.since(root).filter(|_| story.is_none() || !is_punctual) {
            text += &more;
        }
        let mut effects = self.effects(root);
        // A system's own events do not say what it sent, as the reports of a replicated log do.
        let own = self.members(root).filter(|row| self.timeline.events[*row].is_own());
        let is_unexplained = effects.len() <= own.count();
        let is_verdict = |row: &Row| self.timeline.events[*row].kind == "violation";
        let verdict = self.members(root).find(is_verdict).and_then(|_| effects.pop());
        let detail = match (&verdict, is_unexplained) {
            (Some(_), _) => Detail::Contents,
            _ if story.is_some() && !self.has_log => Detail::Contents,
            (None, true) if self.ingredients.contains(&Ingredient::Exchange) => Detail::Contents,
            (None, true) => Detail::Kinds,
            (None, false) => Detail::Acks,
        };
        effects.extend(self.describe_sends(root, detail, story));
        // A timer that fails by doing nothing would otherwise seem to lack its description.
        if effects.is_empty() && verdict.is_some() && event.kind == "timer" && event.node.is_some() {
            effects.push("sends nothing".to_owned());
        }
        effects.extend(verdict);
        if effects.is_empty() && event.client.is_some() {
            text = self.asks_again(root).unwrap_or(text);
        }
        // Client operations always start on a timer, so the timer is not worth mentioning. Nor is the one by which
        // a program's host delivers the reply of a service.
        let is_reply = self
            .members(root)
            .any(|row| phrases::is_reply_of_service(&self.timeline.events[row]));
        let begins = (event.client.is_some() || is_reply) && event.kind == "timer" && !effects.is_empty();
        let text = match (begins, effects.is_empty()) {
            (true, _) => effects.join(", "),
            (false, true) => text,
            (false, false) => format!("{text}: {}", listed(&effects)),
        };
        Sentence {
            seq: event.seq,
            t: event.t,
            place: phrases::at(event),
            text: text + &self.describe_reported(root),
        }
    }

    /// Returns whether a node's own status only repeats the role and term that its step reports too.
    fn is_told_as_role(&self, row: Row) -> bool {
        let fields = &self.timeline.events[row].fields;
        let roles = self.members(self.root(row)).map(|row| &self.timeline.events[row]);
        roles.filter(|event| event.kind == "role").last().is_some_and(|role| {
            let (word, role_word) = (fields.text("word"), role.fields.text("role"));
            word.zip(role_word)
                .is_some_and(|(word, role)| word.eq_ignore_ascii_case(&role))
                && [Some(0), role.fields.number("term")].contains(&fields.number("epoch"))
        })
    }

    /// Describes all the entries that a step applies, if that matters and this event is the first of them.
    fn applied(&self, row: Row) -> Option<String> {
        let events = &self.timeline.events;
        let mut applies = self.members(self.root(row)).filter(|row| events[*row].kind == "apply");
        (self.ingredients.contains(&Ingredient::Applies) && applies.next() == Some(row)).then_some(())?;
        let indices = std::iter::once(row).chain(applies);
        let indices: Vec<u64> = indices.filter_map(|row| events[row].fields.number("index")).collect();
        Some(format!("applies {}", phrases::indices(&indices)))
    }

    /// Describes all the writes of a step that share this event's fate, if that matters and it is the first of them.
    fn describe_writes(&self, row: Row) -> Option<String> {
        let events = &self.timeline.events;
        let alike = || {
            self.members(self.root(row))
                .filter(|other| events[*other].kind == events[row].kind)
        };
        (alike().next() == Some(row)).then_some(())?;
        let one = phrases::effect(&events[row].restore(), &self.ingredients)?;
        let sum = |field| {
            let lengths = alike().filter_map(|other| events[other].fields.number(field));
            lengths.fold(0, u64::saturating_add)
        };
        let bytes = counted(sum("len"), "byte");
        Some(match (alike().count(), &*events[row].kind) {
            (1, _) => one,
            (count, "kept") => format!("keeps {count} unsynced writes ({bytes})"),
            (count, "lost") => format!("loses {count} unsynced writes ({bytes})"),
            (count, _) => format!(
                "has {count} torn writes: {} of {bytes} survive",
                grouped(sum("survived"))
            ),
        })
    }

    /// Says that a compaction did not wait for the disk, if disks matter.
    fn haste(&self, row: Row) -> &'static str {
        match self.ingredients.contains(&Ingredient::Disks) && origins::is_compacted_early(self, row) {
            true => ", without waiting for a sync",
            false => "",
        }
    }

    /// Describes a client's retry: a send on a timer that starts no operation.
    fn asks_again(&self, root: Row) -> Option<String> {
        let sent = self
            .members(root)
            .find(|row| self.timeline.events[*row].kind == "send")?;
        let sends = phrases::trigger(self.timeline, sent, &self.ingredients);
        if !self.is_attempt(root) {
            return None;
        }
        // The client of a test runs its own code, and has no operations to attempt.
        let has_operations = self.timeline.events[..root]
            .iter()
            .any(|event| matches!(&*event.kind, "invoke" | "order"));
        Some(if has_operations {
            format!("{sends} (attempt {})", self.attempts(root))
        } else {
            sends
        })
    }

    /// Says so if a crash loses a step's write, or if that is still volatile at `end`.
    pub(crate) fn describe_fate_of_write(&self, root: Row, end: Row) -> Option<String> {
        let unsynced = self.unsynced_write_note(root, end).map(str::to_owned);
        unsynced.or_else(|| self.lost_write_note(root, end))
    }

    /// Names the crash that loses or tears a step's write, if one does by `end`.
    fn lost_write_note(&self, root: Row, end: Row) -> Option<String> {
        let events = &self.timeline.events;
        let writes = self.members(root).filter(|row| events[*row].kind == "write");
        let writes: Vec<u64> = writes.map(|row| events[row].seq).collect();
        writes.first()?;
        let hits = |row: &Row| {
            matches!(&*events[*row].kind, "lost" | "torn")
                && events[*row]
                    .fields
                    .number("write")
                    .is_some_and(|write| writes.contains(&write))
        };
        let row = (root..=end).find(hits)?;
        let verb = if events[row].kind == "lost" { "loses" } else { "tears" };
        let crash = events[self.root(row)].seq;
        Some(format!("; the crash #{crash} {verb} what it wrote here"))
    }

    /// Describes a step's write if the disk has not confirmed it by `end`. Returns `None` after a later sync, which
    /// covers earlier writes, and after a crash, which leaves the write's fate unknown.
    fn unsynced_write_note(&self, root: Row, end: Row) -> Option<&'static str> {
        let events = &self.timeline.events;
        let is_asked = |row: &Row| events[*row].kind == "sync-start";
        let asked = self
            .members(root)
            .filter(is_asked)
            .last()
            .filter(|asked| *asked <= end)?;
        let is_of_this = |row: Row| self.timeline.cause(row).is_none_or(|cause| cause >= asked);
        let own = (asked..=end).filter(|row| events[*row].node == events[asked].node);
        let mut settled = own.filter_map(|row| match &*events[row].kind {
            "crash" => Some(None),
            "sync" if is_of_this(row) => Some(None),
            "sync-failed" if is_of_this(row) => Some(Some("; its disk failed to write that")),
            _ => None,
        });
        let concerns = [Ingredient::Disks, Ingredient::Acks, Ingredient::Votes];
        let matters = self.ingredients.is_empty() || concerns.iter().any(|one| self.ingredients.contains(one));
        settled
            .next()
            .unwrap_or(matters.then_some("; what it wrote here is not durable yet"))
    }

    /// Describes the entries after a snapshot that the node dropped when installing it.
    fn dropped(&self, row: Row) -> String {
        let event = &self.timeline.events[row];
        let Some(Install { log, .. }) = event.read() else {
            return String::new();
        };
        let last_of = |before: &Event| match &*before.kind {
            "append" | "truncate" => before.fields.number("last"),
            "install" => before.read::<Install>().map(|install| install.log.last()),
            "recovered" => before.read::<Recovered>().map(|recovered| recovered.log.last()),
            _ => None,
        };
        let mut own = self.timeline.events[..row]
            .iter()
            .rev()
            .filter(|before| before.node == event.node);
        let was = own.find_map(last_of).unwrap_or(0);
        match was.saturating_sub(log.last()) {
            0 => String::new(),
            1 => format!(" and drops its entry {was}"),
            _ => format!(" and drops its entries {} to {was}", log.last() + 1),
        }
    }

    /// Describes steps as sentences. A completed sync with no immediate effect is merged into the sentence of its
    /// write.
    pub(crate) fn sentences(&self, roots: &[Row]) -> Vec<Sentence> {
        self.describe_all(roots, None).into_values().collect()
    }

    /// Like [`sentences`](Self::sentences), with each sentence under the first event of its step.
    pub(crate) fn describe_all(&self, roots: &[Row], story: Option<&StoryContext<'_>>) -> BTreeMap<Row, Sentence> {
        let mut told: BTreeMap<Row, Sentence> = BTreeMap::new();
        // For each step, the one in whose sentence it is told.
        let mut places: BTreeMap<Row, Row> = BTreeMap::new();
        let mut notes = BTreeMap::new();
        for &root in roots {
            let written = self.written(root).and_then(|written| places.get(&written));
            if let Some(&place) = written {
                let event = &self.timeline.events[root];
                let later = event.t.saturating_sub(told[&place].t);
                let lies = |row: Row| {
                    self.timeline.events[row].kind == "sync-lies"
                        && self.timeline.cause(row) == self.timeline.cause(root)
                };
                // Of several syncs, the last says when all of the step's writes were durable.
                if (self.timeline.cause(root).unwrap_or(root)..root).any(lies) {
                    notes.insert(place, "; its disk falsely reports that as durable".to_owned());
                } else if later > 0 {
                    notes.insert(place, format!("; durable {} later", phrases::span(later)));
                } else if self.ingredients.contains(&Ingredient::Disks) {
                    notes.insert(place, "; synced at once".to_owned());
                }
                places.insert(root, place);
            } else {
                places.insert(root, root);
                told.insert(root, self.describe(root, story));
            }
        }
        for (place, note) in notes {
            told.entry(place).and_modify(|sentence| sentence.add_note(&note));
        }
        told
    }

    /// Describes the time since a step's cause, such as a message's latency or the silence before a timeout.
    fn since(&self, root: Row) -> Option<String> {
        let event = &self.timeline.events[root];
        let cause = self.timeline.cause(root)?;
        let before = phrases::span(event.t.saturating_sub(self.timeline.events[cause].t));
        match &*event.kind {
            "deliver" | "request" | "response" => Some(format!(", sent {before} earlier")),
            "timer" if event.node.is_some() => self.silence(root),
            "drop" if self.timeline.events[cause].t < event.t => Some(format!(", sent {before} earlier")),
            "sync" if self.timeline.events[cause].t < event.t => Some(format!(", requested {before} earlier")),
            "restart" if self.timeline.events[cause].kind == "crash" => Some(format!(", {before} after its crash")),
            "restart" => Some(format!(", {before} after it stopped")),
            _ => None,
        }
    }

    /// Describes how long a campaigning node has not heard from a leader.
    fn silence(&self, root: Row) -> Option<String> {
        let event = &self.timeline.events[root];
        self.members(root)
            .any(|row| self.timeline.events[row].kind == "role")
            .then_some(())?;
        let from_leader = |before: &&Event| before.node == event.node && is_from_leader(before);
        let before = &self.timeline.events[..root];
        let at = before.iter().rposition(|event| from_leader(&event))?;
        let heard = &before[at];
        // The message is irrelevant if the node has led or restarted since, or if the sender's term was already over.
        let is_own = |event: &&Event| event.node == heard.node;
        let leads = |event: &Event| event.kind == "role" && event.fields.text("role").as_deref() == Some("leader");
        if before[at..]
            .iter()
            .filter(is_own)
            .any(|event| event.kind == "restart" || leads(event))
        {
            return None;
        }
        let term = heard
            .fields
            .get("message")
            .and_then(|message| message.get("term")?.as_u64());
        let later = |event: &Event| event.kind == "role" && event.fields.number("term") > term;
        if term.is_some() && before[..at].iter().filter(is_own).any(later) {
            return None;
        }
        let from = heard.fields.get("from").unwrap_or_default();
        let silent = phrases::span(event.t.saturating_sub(heard.t));
        Some(format!(
            ", {silent} after it last heard from a leader ({})",
            phrases::plain(from.as_str().unwrap_or("?"))
        ))
    }

    /// Names the nodes whose votes elected a leader.
    fn votes(&self, row: Row) -> String {
        let event = &self.timeline.events[row];
        let is_leader = event.kind == "role" && event.fields.get("role").is_some_and(|role| role == "leader");
        let term = event.fields.number("term");
        let (Some(node), true) = (event.node, is_leader) else {
            return String::new();
        };
        let granted = |before: &Event| {
            let is_reply = before.kind == "deliver"
                && before.node == Some(node)
                && before.fields.text("type").as_deref() == Some("vote-reply");
            is_reply && {
                let message = before.fields.get("message");
                let message = message.as_ref();
                let body = message.and_then(|message| message.get("body"));
                message.and_then(|message| message.get("term")).and_then(Value::as_u64) == term
                    && body.and_then(|body| body.get("granted")) == Some(&Value::Bool(true))
            }
        };
        let mut voters: Vec<String> = Vec::new();
        // The node forgot any votes it received before its last restart.
        let restarts = |event: &Event| event.kind == "restart" && event.node == Some(node);
        let since = self.timeline.events[..row].iter().rposition(restarts).unwrap_or(0);
        for vote in self.timeline.events[since..row].iter().filter(|event| granted(event)) {
            let from = phrases::plain(vote.fields.text("from").as_deref().unwrap_or("?"));
            if !voters.contains(&from) {
                voters.push(from);
            }
        }
        if voters.is_empty() {
            return String::new();
        }
        format!(" with votes from {}", listed(&voters))
    }
}
