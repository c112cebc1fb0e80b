//! Drafts the options for who did an operation, and when.

use checker_core::internal::formats::{Dialect, Moment, Role, Tone, separate_words, words};
use checker_core::sort;

use super::{CODES_MAX, hints_at, list_words, offer, together};
use crate::mapping::shape::UNITS;
use crate::names::Finder;
use crate::names::sample::{Seen, SeenField};
use crate::verbs;

impl<'s> Finder<'s> {
    /// The type of an event may have words of which only some are known, or be a code.
    pub(super) fn draft_types(&self) -> Vec<String> {
        if self.types.is_some() || self.field(Role::Return).is_some() {
            return Vec::new();
        }
        for field in &self.sample.fields {
            let words = list_words(field);
            let known = words.iter().find(|word| {
                separate_words(word)
                    .split(' ')
                    .any(|part| verbs::find_type(part) == Some("invoke"))
            });
            let is_code = words.len() == 2
                && hints_at(field, Role::Type)
                && !words.iter().any(|word| verbs::is_verb(word))
                && self.list_times().len() < 2;
            // A history begins with an invocation.
            let call = known
                .cloned()
                .or(field.given().next().filter(|_| is_code).map(Seen::spell));
            let Some(call) = call.filter(|_| (2..=CODES_MAX).contains(&words.len())) else {
                continue;
            };
            let mut options = vec![format!("--invoke-if {}={call}", field.name)];
            for word in words.iter().filter(|word| **word != call && words.len() > 2) {
                let option = match separate_words(word).split(' ').find_map(verbs::find_type) {
                    Some("fail") => "--failed-if",
                    Some("info" | verbs::ERROR) => "--unknown-if",
                    Some(_) => continue,
                    None if Tone::of_text(word).is_adverse() => "--unknown-if",
                    None => "--skip-if",
                };
                options.push(format!("{option} {}={word}", field.name));
            }
            return together(&options);
        }
        Vec::new()
    }

    fn list_times(&self) -> Vec<&'s SeenField> {
        let mut times = self.list_free();
        times.retain(|field| {
            !field.is_named(words::DURATIONS) && field.is_time() && 2 * field.count_distinct() > self.sample.records
        });
        times
    }

    pub(super) fn draft_times(&self) -> Vec<String> {
        if self.dialect == Dialect::Events {
            let is_needed = self.has_several_files && self.field(Role::Time).is_none();
            return if is_needed {
                offer("time", Role::Time, self.list_times())
            } else {
                Vec::new()
            };
        }
        if self.reshape.duration.is_some() || self.reshape.has_no_times {
            return Vec::new();
        }
        if self.options.assumes("header", "none") && self.field(Role::Call).is_none() {
            return self.draft_columns_of_times();
        }
        let mut times = self.list_times();
        match (self.field(Role::Call), self.field(Role::Return)) {
            (None, _) => {
                // Times are greater than the numbers of requests.
                sort::by_key(&mut times, |field| {
                    u64::from(
                        field
                            .given()
                            .last()
                            .and_then(|seen| seen.time)
                            .map_or(0, Moment::billionths)
                            .leading_zeros(),
                    )
                });
                offer("call", Role::Call, times)
            }
            (Some(call), None) => {
                times.retain(|field| field.follows(call));
                if times.is_empty() {
                    return self.draft_duration(call);
                }
                offer("return", Role::Return, times)
            }
            _ => Vec::new(),
        }
    }

    /// Offers a number as the duration, in the unit that its name has, or else in each likely one.
    fn draft_duration(&self, call: &SeenField) -> Vec<String> {
        let mut lengths = self.list_free();
        lengths.retain(|field| {
            field.given().all(|seen| seen.time.is_some())
                && (field.unit(false).is_some() || field.is_named(words::DURATIONS))
        });
        let Some(length) = lengths.first() else {
            return Vec::new();
        };
        let clock = UNITS.iter().find(|unit| {
            self.options
                .unit
                .map_or(Some(unit.1) == call.unit(true), |own| own == unit.2)
        });
        let start = format!("--field call={} --field duration={}", call.name, length.name);
        if clock.is_none() && length.unit(false).is_none() {
            return vec![start];
        }
        let stated = UNITS
            .iter()
            .find(|unit| self.options.assumes("duration", unit.0))
            .map(|unit| unit.1);
        let units = UNITS
            .iter()
            .filter(|unit| stated.or(length.unit(false)).is_none_or(|own| own == unit.1));
        units
            .rev()
            .map(|unit| {
                format!(
                    "{start} --unit {} --assume duration={}",
                    clock.map_or("s", |clock| clock.0),
                    unit.0
                )
            })
            .collect()
    }

    /// Without names, the times are two columns side by side, of which the second is never less.
    fn draft_columns_of_times(&self) -> Vec<String> {
        let mut choices = Vec::new();
        for pair in self.list_free().windows(2).rev() {
            let is_later = |end: &Seen| pair[0].at(end.record).is_some_and(|call| call.time <= end.time);
            if pair[0].is_time() && pair[1].is_time() && pair[1].given().all(is_later) {
                choices.push(format!("--field call={} --field return={}", pair[0].name, pair[1].name));
            }
        }
        choices
    }

    /// Joins a field to the file or the operation, where it does not pair the events alone.
    fn draft_joined_client(&self) -> Vec<String> {
        let mut fields = self.list_candidates(Role::Client);
        fields.retain(|field| !field.is_constant() && field.given().len() == self.sample.records && field.repeats());
        let file = if self.has_several_files { "@file+" } else { "" };
        let mut choices = Vec::new();
        for field in fields.iter().take(2).filter(|field| !field.name.contains('+')) {
            choices.extend(
                self.has_several_files
                    .then(|| format!("--field client={file}{}", field.name)),
            );
            choices.extend(
                self.field(Role::Op)
                    .map(|op| format!("--field client={file}{}+{}", field.name, op.name)),
            );
        }
        choices
    }

    pub(super) fn draft_client(&self) -> Vec<String> {
        let mut fields = self.list_free();
        if self.dialect == Dialect::Events {
            if self.field(Role::Client).is_some_and(|client| self.pairs_events(client)) {
                return Vec::new();
            }
            fields.retain(|field| self.pairs_events(field));
            // A time or a value may pair the events by chance, and clients recur more often.
            sort::by_key(&mut fields, |field| field.count_distinct() as u64);
            return if fields.is_empty() {
                self.draft_joined_client()
            } else {
                offer("client", Role::Client, fields)
            };
        }
        if self.field(Role::Client).is_some() || self.reshape.has_no_clients || self.has_several_files {
            return Vec::new();
        }
        fields.retain(|field| hints_at(field, Role::Client));
        let named = offer("client", Role::Client, fields);
        if named.is_empty() {
            vec!["--assume clients=none".to_owned()]
        } else {
            named
        }
    }
}
