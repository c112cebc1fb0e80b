//! Leaves out markers, the notes that `--ignore-op` names, and both events of an operation of which `--skip-if` names
//! one.

use super::event::{Event, Parsed, Type};
use super::{Importer, event};
use crate::formats::builder::clients::Client;
use crate::formats::records::naming::Function;
use crate::formats::records::record::Record;
use crate::formats::records::role::{Dialect, Role};
use crate::formats::rules::Meaning;
use crate::formats::text::form::word;

impl Importer<'_> {
    /// Returns whether `record` is left out.
    pub(super) fn skip(&mut self, record: &Record<'_>) -> bool {
        let is_skipped = record.stated.has(Meaning::Skip);
        // Where events name no process, a bare `:info` completes an operation.
        if !is_skipped && record.is_marker() && self.signs.unnamed.is_none() {
            self.builder.count_marker(record);
            self.signs.first_marker.get_or_insert_with(|| {
                let problem = record.describe_missing(&[Role::Client, Role::Type, Role::Op], Dialect::Events);
                self.builder.explain(problem, record)
            });
            return true;
        }
        if !is_skipped && self.is_ignored_note(record) {
            self.builder.history.import.other_requests += 1;
            return true;
        }
        if !is_skipped && self.skipping.is_empty() {
            return false;
        }
        let Ok(Parsed::Client(
            event @ Event {
                client: Some(client), ..
            },
        )) = event::parse(record)
        else {
            return is_skipped;
        };
        let client = self.builder.clients.number(client);
        match (is_skipped, event.kind) {
            // A skipped record in the middle of an operation may be its completion, or a remark such as a retry. Only
            // the client's next event tells which.
            (true, kind) => {
                if kind == Type::Invoke || self.pending.contains_key(&client) {
                    self.skipping.insert(client);
                }
                true
            }
            (false, Type::Invoke) => {
                if self.skipping.remove(&client) {
                    self.drop_pending(client);
                }
                false
            }
            (false, _) => self.skipping.remove(&client) && !self.pending.contains_key(&client),
        }
    }

    /// Returns whether `--ignore-op` names `record`, and it neither begins nor ends an operation of its process.
    fn is_ignored_note(&mut self, record: &Record<'_>) -> bool {
        if self.builder.options.ignored_operations.is_empty() {
            return false;
        }
        let name = record.given(Role::Op).and_then(word);
        if name.is_none_or(|name| self.builder.naming.function(name) != Ok(Function::Ignored)) {
            return false;
        }
        let (client, kind) = match event::parse(record) {
            Ok(Parsed::Client(event)) => (event.client, event.kind),
            Ok(Parsed::Nemesis(_)) => return false,
            // A note needs no type.
            Err(_) => return true,
        };
        let in_flight = match client {
            // A nemesis with another name must not become a client by getting a number.
            Some(Client::Keyword(keyword)) if !self.builder.clients.knows(keyword) => None,
            Some(client) => self.pending.get(&self.builder.clients.number(client)),
            None if kind == Type::Invoke => None,
            None => self.pending.values().find(|it| it.function == Function::Ignored),
        };
        match in_flight {
            Some(pending) => pending.function != Function::Ignored,
            None => kind != Type::Invoke,
        }
    }

    /// Leaves out the last operations of clients, where their completions were skipped.
    pub(super) fn finish_skips(&mut self) {
        for client in std::mem::take(&mut self.skipping) {
            self.drop_pending(client);
        }
    }

    fn drop_pending(&mut self, client: u32) {
        if let Some(id) = self.pending.remove(&client).and_then(|pending| pending.id) {
            self.keep[id.index()] = false;
        }
    }
}
