//! Finds the times and the client of operations by one rule: a client has one operation in flight at a time.

use checker_core::internal::formats::{Dialect, Role, Tone, is_circumstance, is_outcome, stem, words};

use super::sample::SeenField;
use super::{Finder, only};
use crate::mapping::shape::{Duration, SECOND};
use crate::verbs;
use checker_core::history::TimeUnit;
use checker_core::sort;

/// The units of time, in nanoseconds.
const UNITS: [u64; 4] = [SECOND, 1_000_000, 1_000, 1];

/// The call and the return of the operation in a record of the sample.
struct Span {
    record: usize,
    call: i128,
    end: i128,
}

/// Pairs `first` with `second` in each record that has both.
fn list_spans(first: &SeenField, second: &SeenField, ends: &dyn Fn(i128, i128) -> [i128; 2]) -> Vec<Span> {
    let spans = first.given().filter_map(|seen| {
        let [call, end] = ends(seen.time?.billionths(), second.at(seen.record)?.time?.billionths());
        Some(Span {
            record: seen.record,
            call,
            end,
        })
    });
    spans.collect()
}

fn list_lasting(duration: &Duration, time: &SeenField, length: &SeenField) -> Vec<Span> {
    list_spans(time, length, &|time, length| {
        let time = time / i128::from(SECOND / duration.time_unit);
        let length = length / i128::from(SECOND / duration.unit);
        if duration.is_before {
            [time - length, time]
        } else {
            [time, time + length]
        }
    })
}

/// Returns whether some value of `client` has several operations, and none has two at once.
fn is_serial(spans: &[Span], client: &SeenField) -> bool {
    let owned = spans
        .iter()
        .map(|span| (client.at(span.record).map(|seen| seen.number), span.call, span.end));
    let owned = sort::distinct(owned);
    let mut pairs = owned.windows(2).filter(|pair| pair[0].0 == pair[1].0).peekable();
    pairs.peek().is_some() && pairs.all(|pair| pair[0].2 <= pair[1].1)
}

/// Returns whether many records have both times of the one before, as the statements of a transaction may.
fn are_in_batches(spans: &[Span]) -> bool {
    let repeats = spans
        .windows(2)
        .filter(|pair| pair[0].call == pair[1].call && pair[0].end == pair[1].end);
    5 * repeats.count() > spans.len()
}

/// Fields that sort the records alike, as a client and its machine may, are no rivals.
fn sorts_alike(one: &SeenField, other: &SeenField) -> bool {
    let pairs = one.count_pairs(other);
    pairs == one.count_distinct() && pairs == other.count_distinct()
}

impl<'s> Finder<'s> {
    pub(super) fn find_times(&mut self) -> Option<()> {
        if self.reshape.has_no_times || self.reshape.duration.is_some() && self.is_stated(Role::Return) {
            return Some(());
        }
        self.assign(Role::Call, self.find_named(Role::Call, &SeenField::is_time));
        if self.reshape.duration.is_some() {
            return Some(());
        }
        if let Some(call) = self.field(Role::Call) {
            self.assign(
                Role::Return,
                self.find_named(Role::Return, &|field| field.follows(call)),
            );
            if self.field(Role::Return).is_some() {
                return Some(());
            }
        }
        let Some([call, end]) = self.infer_interval().or_else(|| self.find_qualified_times()) else {
            return self.find_duration().or_else(|| self.do_without_times());
        };
        self.assign(Role::Call, Some(call));
        self.assign(Role::Return, Some(end));
        Some(())
    }

    /// Takes each client's order from the file, if the level needs no real time and no field suggests another order.
    fn do_without_times(&mut self) -> Option<()> {
        let client = self.field(Role::Client).filter(|_| !self.options.needs_real_time)?;
        let mut others = self.list_free();
        others.retain(|field| {
            [Role::Key, Role::Value, Role::Output, Role::From, Role::To]
                .iter()
                .all(|role| role.rank_name(&field.name).is_none())
        });
        let has_other_order = others
            .iter()
            .filter(|field| {
                !field.is_named(words::OPERATION_DETAILS) && !is_circumstance(&field.name) || field.unit(true).is_some()
            })
            .any(|field| {
                let times = sort::distinct(
                    field
                        .given()
                        .map(|seen| (client.at(seen.record).map(|own| own.number), seen.record, seen.time)),
                );
                // Equal numbers may be those of a transaction whose statements have a row each.
                field.is_time()
                    && times
                        .windows(2)
                        .any(|pair| pair[0].0 == pair[1].0 && pair[0].2 >= pair[1].2)
            });
        let has_rows =
            self.reshape.accesses.is_none() && others.iter().any(|field| field.is_named(words::COMMON_TRANSACTION_IDS));
        self.reshape.has_no_times =
            !has_other_order && !has_rows && self.field(Role::Call).or(self.field(Role::Return)).is_none();
        self.reshape.has_no_times.then_some(())
    }

    /// Returns the unit of the times, if the level needs it and the file shows it.
    pub(super) fn find_unit(&self) -> Option<TimeUnit> {
        let is_open = self.options.needs_durations && self.options.unit.is_none() && self.reshape.duration.is_none();
        let call = self.field(Role::Call).or(self.field(Role::Time)).filter(|_| is_open)?;
        let spans = list_spans(call, self.field(Role::Return).unwrap_or(call), &|call, end| [call, end]);
        let billion = i128::from(SECOND);
        // A finer clock may pass for a date too, but its first records would then seem to take hours.
        let since_1970 = call.unit(true).filter(|unit| {
            spans
                .iter()
                .all(|span| (span.end - spans[0].call).abs() / i128::from(SECOND / unit) < 3_600 * billion)
        });
        Some(match call.unit(false).or(since_1970)? {
            1 => TimeUnit::Nanoseconds,
            1_000 => TimeUnit::Microseconds,
            1_000_000 => TimeUnit::Milliseconds,
            _ => TimeUnit::Seconds,
        })
    }

    /// Returns the field that has `role`, or else all that are free.
    pub(super) fn list_candidates(&self, role: Role) -> Vec<&'s SeenField> {
        self.field(role).map_or_else(|| self.list_free(), |field| vec![field])
    }

    fn list_serial_clients(&self, spans: &[Span]) -> Vec<&'s SeenField> {
        let mut clients = self.list_candidates(Role::Client);
        clients.retain(|client| client.given().len() == self.sample.records && is_serial(spans, client));
        clients
    }

    /// Returns the only two fields that behave as a call and its return.
    fn infer_interval(&self) -> Option<[&'s SeenField; 2]> {
        let mut calls = self.list_candidates(Role::Call);
        let records = self.sample.records;
        calls.retain(|call| call.is_time() && call.given().len() == records && 2 * call.count_distinct() > records);
        let mut found = Vec::new();
        for call in calls {
            for end in self.list_candidates(Role::Return) {
                let spans = list_spans(call, end, &|call, end| [call, end]);
                let lasting = spans.iter().filter(|span| span.call < span.end).count();
                if 2 * lasting > records
                    && spans.iter().all(|span| span.call <= span.end)
                    && !self.list_serial_clients(&spans).is_empty()
                {
                    found.push([call, end]);
                }
            }
        }
        only(found.into_iter())
    }

    /// Returns the only two times that are named as the ends of one thing, as `txn_start` and `txn_end` are.
    fn find_qualified_times(&self) -> Option<[&'s SeenField; 2]> {
        only(words::TIMED_THINGS.iter().filter_map(|thing| {
            let [call, end] = [Role::Call, Role::Return].map(|role| {
                only(self.list_candidates(role).into_iter().filter(|field| {
                    stem(&field.name)
                        .strip_prefix(thing)
                        .is_some_and(|rest| role.rank_name(rest).is_some())
                }))
            });
            Some([call?, end?]).filter(|[call, end]| call.is_time() && end.follows(call))
        }))
    }

    /// Finds one time and a duration. Where names leave the unit open, or whether the time is the call or the return,
    /// the one choice is taken under which no client overlaps itself.
    fn find_duration(&mut self) -> Option<()> {
        let mut lengths = self.list_free();
        lengths.retain(|field| field.is_named(words::DURATIONS));
        // Fields that always agree are no rivals.
        lengths.dedup_by(|one, other| {
            one.given()
                .map(|seen| seen.time)
                .eq(other.given().map(|seen| seen.time))
        });
        let length = only(lengths.into_iter())?;
        let end = self.find_named(Role::Return, &SeenField::is_time);
        let (time, choices): (_, &[bool]) = match (self.field(Role::Call), end) {
            (Some(call), _) => (call, &[false]),
            (None, Some(end)) => (end, &[true]),
            (None, None) => (self.find_named(Role::Time, &SeenField::is_time)?, &[false, true]),
        };
        let units = [
            self.options.unit.and_then(TimeUnit::nanoseconds).or(time.unit(true)),
            length.unit(false),
        ];
        let is_stated = units.iter().all(Option::is_some) && choices.len() == 1;
        let mut found = Vec::new();
        for &is_before in choices {
            for unit in UNITS {
                let duration = Duration {
                    name: length.name.clone(),
                    time_unit: units[0].or(units[1].map(|_| unit)).unwrap_or(SECOND),
                    unit: units[1].unwrap_or(unit),
                    is_before,
                    is_in_seconds: units.iter().any(Option::is_some),
                };
                if !found.contains(&duration) && (is_stated || self.fits(&duration, time, length)) {
                    found.push(duration);
                }
            }
        }
        self.reshape.duration = Some(only(found.into_iter())?);
        self.assign(Role::Call, Some(time));
        Some(())
    }

    fn fits(&self, duration: &Duration, time: &SeenField, length: &SeenField) -> bool {
        let spans = list_lasting(duration, time, length);
        // Too small a unit has no overlaps either, but leaves the clients idle nearly all the time.
        let busy: i128 = spans.iter().map(|span| span.end - span.call).sum();
        let first = spans.iter().map(|span| span.call).min().unwrap_or(0);
        spans.iter().all(|span| span.end - first < 20 * busy) && !self.list_serial_clients(&spans).is_empty()
    }

    /// Returns when each operation was in flight, unless the file has events.
    fn list_flights(&self) -> Option<Vec<Span>> {
        let call = self.field(Role::Call)?;
        if let Some(duration) = &self.reshape.duration {
            let length = self.sample.fields.iter().find(|field| field.name == duration.name)?;
            return Some(list_lasting(duration, call, length));
        }
        let end = self.field(Role::Return)?;
        let mut spans = list_spans(call, end, &|call, end| [call, end]);
        // Not even an operation that never returns is called while another is in flight.
        let calls = list_spans(call, call, &|call, _| [call, call]);
        spans.extend(calls.into_iter().filter(|span| end.at(span.record).is_none()));
        Some(spans)
    }

    /// Finds the client among the fields that are left, or does without one.
    pub(super) fn infer_client(&mut self) {
        let spans = self.list_flights();
        if let Some(named) = self.field(Role::Client) {
            if let Some(spans) = spans.filter(|spans| named.is_constant() && !is_serial(spans, named)) {
                self.replace_client(named, &spans);
            }
            return;
        }
        // Each file is then of one client.
        if self.has_several_files || self.reshape.has_no_clients {
            return;
        }
        let serial = match &spans {
            Some(spans) => self.list_serial_clients(spans),
            None if self.dialect == Dialect::Events => self
                .list_free()
                .into_iter()
                .filter(|field| self.pairs_events(field))
                .collect(),
            None => return,
        };
        if self.options.needs_sessions {
            self.assign(Role::Client, self.choose_session(serial));
        } else if spans.as_deref().is_some_and(are_in_batches) {
            // The ID of a transaction would pass for its client. Rows that nothing joins are not independent either.
            self.reshape.has_no_clients = self.find_transaction_id().is_some() && !self.options.needs_real_time;
        } else if let Some(client) = self.choose_client(serial) {
            self.assign(Role::Client, Some(client));
        } else {
            self.reshape.has_no_clients = spans.is_some_and(|spans| !self.needs_clients(&spans));
        }
    }

    /// Looks for a better client than `named`, such as the `pid` that a logger adds to every record.
    fn replace_client(&mut self, named: &SeenField, spans: &[Span]) {
        let mut serial = self.list_free();
        serial.retain(|field| field.given().len() == self.sample.records && is_serial(spans, field));
        let client = self
            .choose_client(serial)
            .filter(|_| !self.options.needs_sessions && !are_in_batches(spans));
        let mut guesses = self.options.fields.iter_mut().skip(self.given_fields);
        if let Some((client, (_, theirs))) = client.zip(guesses.find(|(_, theirs)| *theirs == named.name)) {
            theirs.clone_from(&client.name);
        }
    }

    /// A logger's `process` is that of the operating system. If it cannot pair the events, its threads may.
    pub(super) fn replace_process(&mut self) {
        let Some(process) = self.field(Role::Client) else {
            return;
        };
        if process.has_stem("process")
            && !self.is_stated(Role::Client)
            && process.is_constant()
            && !self.pairs_events(process)
            && let Some(thread) = self.find_named(Role::Client, &|field| self.pairs_events(field))
        {
            self.options.fields.push(("process".to_owned(), thread.name.clone()));
        }
    }

    /// Returns whether it may change the verdict who did what, at a level without sessions.
    fn needs_clients(&self, spans: &[Span]) -> bool {
        let calls = sort::distinct(spans.iter().map(|span| span.call));
        // Only a client orders a return and a call in the same tick. Beyond the sample there may be such a tick.
        let may_touch = self.sample.is_cut
            || calls.len() < spans.len()
            || spans
                .iter()
                .any(|span| span.call < span.end && calls.binary_search(&span.end).is_ok());
        // A lock may let its holder in again.
        let is_lock = self.count(|info| info.name == "acquire") > 0;
        // The user has named a field that the file lacks.
        let is_named = self
            .options
            .fields
            .iter()
            .any(|(ours, _)| ours == "client" || ours == "process");
        may_touch && !self.list_serial_clients(spans).is_empty() || self.options.needs_durations || is_lock || is_named
    }

    /// The verdict rests on the sessions, so a field must be named as one, and all such fields must agree.
    fn choose_session(&self, mut serial: Vec<&'s SeenField>) -> Option<&'s SeenField> {
        // A user who reads what another wrote is no part of the key.
        let is_user = |field: &SeenField| {
            self.field(Role::Key).is_some() && field.has_stem("user") && self.count_travel(field)[1] > 0
        };
        let is_named = |field: &SeenField| Role::Client.rank_name(&field.name).is_some() || field.has_stem("sid");
        let has_named = serial.iter().any(|field| is_named(field));
        serial.retain(|field| is_named(field) || !has_named && (is_user(field) || field.is_named(words::PROCESSORS)));
        serial.dedup_by(|one, other| sorts_alike(one, other));
        let session = only(serial.into_iter())?;
        // A process may have several sessions, but a thread that borrows connections leaves open which is meant.
        let mut named = self
            .list_free()
            .into_iter()
            .filter(|field| Role::Client.rank_name(&field.name).is_some());
        named
            .all(|other| session.count_pairs(other) == session.count_distinct())
            .then_some(session)
    }

    fn choose_client(&self, mut clients: Vec<&'s SeenField>) -> Option<&'s SeenField> {
        // Transactions and transfers have their keys inside.
        let has_keys =
            self.field(Role::Key).is_some() || self.count(|info| matches!(info.name, "txn" | "transfer")) > 0;
        // Values never cross a part of the key, which must stay for the readings.
        clients.retain(|field| {
            let is_name = field
                .given()
                .all(|seen| matches!(seen.tone, Tone::Zero | Tone::Number | Tone::Label | Tone::Word))
                && !is_outcome(&field.name);
            let [within, across] = self.count_travel(field);
            is_name
                && !field.is_constant()
                && Role::Key.rank_name(&field.name).is_none()
                && (across > 0 || within < 2 && (has_keys || field.is_named(words::SERVER_SESSIONS)))
        });
        // A field with more values is serial by accident, as a number of the request is.
        let fewest = clients.iter().map(|field| field.count_distinct()).min();
        clients.retain(|field| Some(field.count_distinct()) == fewest);
        clients.dedup_by(|one, other| sorts_alike(one, other));
        only(clients.into_iter())
    }

    /// Returns the ID that pairs the events where `client` does not, as when it goes on without waiting for a response.
    pub(super) fn find_request_id(&self, client: &SeenField) -> Option<&'s SeenField> {
        if self.options.needs_sessions || self.pairs_events(client) {
            return None;
        }
        let requests = self.list_requests().len();
        let is_id = |field: &&SeenField| field.count_distinct() == requests && self.pairs_events(field);
        only(self.list_free().into_iter().filter(is_id))
    }

    /// Returns whether invocations and completions alternate for each value of `field`.
    pub(super) fn pairs_events(&self, field: &SeenField) -> bool {
        let mut open = Vec::new();
        for kind in self.types.into_iter().flat_map(SeenField::given) {
            let Some(client) = field.at(kind.record) else {
                return false;
            };
            match (
                verbs::find_type(&kind.word) == Some("invoke"),
                open.iter().position(|&own| own == client.number),
            ) {
                (true, None) => open.push(client.number),
                (false, Some(place)) => drop(open.swap_remove(place)),
                _ => return false,
            }
        }
        true
    }
}
