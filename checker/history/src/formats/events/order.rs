//! Settles the real-time order of a file's events from three witnesses: the file's order, `index` and `time`.
//!
//! 1. Where `index` numbers the events of all clients, it replaces the file's order.
//! 2. If the times ascend in that order, it stands.
//! 3. If they do not, but the file shows no two operations in flight at once, it was not written as things happened:
//!    logs were joined, or both events of an operation were written at its end. The times give the order.
//! 4. Otherwise, if the file has one operation wholly before another and the times have it wholly after, one of them
//!    is wrong, and the file is refused.
//! 5. What remains is the delay between taking a time and writing the event, which Jepsen's own files show. The file's
//!    order stands, and [`History::in_order_of_times`](crate::History::in_order_of_times) has the other.
//!
//! A file that is grouped by client and has no times may be several logs joined end to end, and is refused if the
//! verdict depends on that.

use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;

use super::event::Type;
use crate::formats::builder::Builder;
use crate::formats::builder::times::Moment;
use crate::formats::edn::Form;
use crate::formats::error::{HistoryError, PackedPlace, Place};
use crate::formats::options::{EventOrder, TimeUnit};
use crate::formats::records::problem::Problem;
use crate::formats::records::record::Record;
use crate::formats::records::role::Role;
use crate::import::Note;
use crate::sort;

/// What one event says about its place in time.
#[derive(Clone, Copy)]
struct Stamp {
    /// An event that has no time or no index takes that of the one before it.
    time: Moment,
    index: i64,
    has_time: bool,
    has_index: bool,
    place: PackedPlace,
    /// The 1-based position in the file, which is the event's time in the history until the order is settled.
    position: u32,
    client: u32,
    /// `None` for the nemesis.
    kind: Option<Type>,
}

impl Stamp {
    /// Whether the event begins or ends an interval. An unknown outcome has no end.
    fn counts(&self) -> bool {
        self.kind.is_some_and(|kind| kind != Type::Info)
    }

    fn place(&self) -> Place {
        self.place.into()
    }
}

#[derive(Default)]
pub(super) struct Order {
    stamps: Vec<Stamp>,
    /// The file of the first event, and the first event of another.
    first_file: Option<usize>,
    second_file: Option<Place>,
}

impl Order {
    /// Returns the position of the latest event.
    pub(super) fn position(&self) -> u64 {
        self.stamps.len() as u64
    }

    /// Returns the line of the latest event.
    pub(super) fn line(&self) -> u32 {
        self.stamps.last().map_or(0, |stamp| stamp.place().line as u32)
    }

    pub(super) fn find_place(&self, line: u64) -> Option<Place> {
        self.stamps.iter().map(Stamp::place).find(|place| place.line == line)
    }

    /// Returns a bound on the memory that is held, or needed to settle the order.
    pub(super) fn bytes(&self) -> usize {
        (size_of::<Stamp>() + 24) * self.stamps.len()
    }

    /// Adds the next event, which is of the nemesis unless `client` gives its client and type.
    pub(super) fn add(
        &mut self,
        builder: &mut Builder<'_>,
        record: &Record<'_>,
        client: Option<(u32, Type)>,
    ) -> Result<(), Problem> {
        let index = match record.given(Role::Index) {
            Some(Form::Integer(index)) => Some(*index),
            Some(_) if client.is_some() => {
                let what = "`:index` is the number of the event, an integer; give `--ignore-field index` if it is not";
                return Err(Problem::in_field(Role::Index, what).offering("--ignore-field index"));
            }
            _ => None,
        };
        let time = match record
            .given(Role::Time)
            .map(|time| builder.times.read(time, record.place))
        {
            Some(Err(what)) if client.is_some() => {
                return Err(
                    Problem::in_field(Role::Time, what + "; `--ignore-field time` leaves the file's order")
                        .offering("--ignore-field time"),
                );
            }
            time => time.and_then(Result::ok),
        };
        if *self.first_file.get_or_insert(record.file) != record.file {
            self.second_file.get_or_insert(record.place);
        }
        let last = self.stamps.last();
        let position = u32::try_from(self.stamps.len() + 1);
        self.stamps.push(Stamp {
            time: time.or(last.map(|last| last.time)).unwrap_or(Moment::FIRST),
            index: index.or(last.map(|last| last.index)).unwrap_or(i64::MIN),
            has_time: time.is_some(),
            has_index: index.is_some(),
            place: record.place.into(),
            position: position.map_err(|_| Problem::whole("a file holds at most 2^32 - 1 events"))?,
            client: client.map_or(0, |(client, _)| client),
            kind: client.map(|(_, kind)| kind),
        });
        Ok(())
    }

    /// Gives the history's operations their final times. `unit` is that of the format's times, if it has one.
    pub(super) fn settle(&mut self, builder: &mut Builder<'_>, unit: Option<TimeUnit>) -> Result<(), HistoryError> {
        let (scale, options) = (builder.settle_times(unit)?, builder.options);
        let untimed = self.counting().find(|stamp| !stamp.has_time).map(Stamp::place);
        let has_any_time = self.counting().any(|stamp| stamp.has_time);
        if let Some(place) = untimed
            && (options.order == EventOrder::Time || options.needs_durations && has_any_time)
        {
            return Err(place.refuse("this event has no `time`, which the check needs of all; give it one"));
        }
        let is_by_time = match options.order {
            EventOrder::File => false,
            EventOrder::Time => true,
            // The order in which the user has named the files says nothing.
            EventOrder::Auto if self.second_file.is_some() && untimed.is_none() => {
                if let Some([before, stamp]) = Order::find_descent(self.counting(), true, |stamp| stamp.time) {
                    let name = options
                        .find_field("client")
                        .or(options.find_field("process"))
                        .unwrap_or("process");
                    return Err(stamp
                        .place()
                        .refuse(format!(
                            "this client's `time` runs backwards from {}; give `--field client=@file+{name}` if each \
                         file numbers its own clients, or else name the files in their order",
                            builder.history.import.line_names.name(before.place().line)
                        ))
                        .offering(format!("--field client=@file+{name}")));
                }
                true
            }
            EventOrder::Auto => {
                if let Some(place) = self.second_file
                    && options.needs_real_time
                    && !self.counting().all(|stamp| stamp.has_index)
                {
                    let error = place.refuse(
                        "without a `time`, nothing orders the events of several files; name it with `--field time=NAME`, \
                         or give `--consistency sequential`, or `--order file` if each file follows the one before",
                    );
                    return Err(error.offering("--consistency sequential").offering("--order file"));
                }
                self.follow_index(builder, untimed.is_none())?;
                self.compare_with_times(builder, untimed.is_none())?
            }
        };
        if is_by_time {
            builder.history.import.evidence.may_have_ties = true;
            self.sort_by_time();
        }
        let places = self.number_positions(is_by_time);
        if !places.iter().copied().eq(0..places.len() as u32) {
            builder.history.retime(&|position| places[position as usize].into());
        }
        if untimed.is_none() {
            let mut latest = 0;
            let timed = self.counting().map(|stamp| {
                latest = latest.max(scale.apply(stamp.time));
                (places[stamp.position as usize].into(), latest)
            });
            builder.history.import.times = timed.collect();
        }
        Ok(())
    }

    fn counting(&self) -> impl Iterator<Item = &Stamp> + Clone {
        self.stamps.iter().filter(|stamp| stamp.counts())
    }

    /// Returns the first two of `stamps` in which `value` descends: between any two, or only within a client.
    fn find_descent<'s, T: Ord>(
        stamps: impl Iterator<Item = &'s Stamp>,
        is_within_client: bool,
        value: impl Fn(&Stamp) -> T,
    ) -> Option<[Stamp; 2]> {
        let mut latest: HashMap<u32, &Stamp, FxBuildHasher> = HashMap::default();
        stamps.into_iter().find_map(|stamp| {
            let before = latest.insert(if is_within_client { stamp.client } else { 0 }, stamp)?;
            (value(stamp) < value(before)).then_some([*before, *stamp])
        })
    }

    /// Applies rule 1.
    fn follow_index(&mut self, builder: &mut Builder<'_>, has_times: bool) -> Result<(), HistoryError> {
        let indexed = || {
            self.stamps
                .iter()
                .filter(|stamp| stamp.kind.is_some() && stamp.has_index)
        };
        let Some(descent) = Order::find_descent(indexed(), false, |stamp| stamp.index) else {
            return Ok(());
        };
        let refuse = |[before, stamp]: [Stamp; 2]| {
            stamp.place().refuse(format!(
                "this event has :index {} but comes after :index {}; sort the events by :index, or give `--order file` \
                 if the file's order is the true one",
                stamp.index, before.index
            )).offering("--order file")
        };
        if let Some(descent) = Order::find_descent(indexed(), true, |stamp| stamp.index) {
            return Err(refuse(descent));
        }
        let mut seen: HashSet<i64, FxBuildHasher> = HashSet::default();
        if self.counting().all(|stamp| stamp.has_index && seen.insert(stamp.index)) {
            sort::by_key(&mut self.stamps, |stamp| stamp.index.abs_diff(i64::MIN));
            builder.note(Note::new(
                "order",
                "by `index`, which the file's order does not follow (`--order` overrides)",
            ));
        } else if !has_times && builder.options.needs_real_time {
            // Each client numbers its own events, so the file may be several logs in a row.
            return Err(refuse(descent));
        }
        Ok(())
    }

    /// Applies the rules from 2 on, and returns whether the times give the order.
    fn compare_with_times(&mut self, builder: &mut Builder<'_>, has_times: bool) -> Result<bool, HistoryError> {
        let options = builder.options;
        let timed = || self.counting().filter(|stamp| stamp.has_time);
        let Some([before, stamp]) = Order::find_descent(timed(), false, |stamp| stamp.time) else {
            let has_index = self.counting().any(|stamp| stamp.has_index);
            let import = &mut builder.history.import;
            import.evidence.is_untimed = !has_index && timed().next().is_none();
            // Logs that were merged by their times have the events of one tick in any order.
            let is_tie = |pair: &&[Stamp]| pair[0].time == pair[1].time && pair[0].client != pair[1].client;
            if import.evidence.has_foreign_events
                && has_times
                && !has_index
                && !options.needs_durations
                && let Some(pair) = self.stamps.windows(2).find(is_tie)
            {
                import.evidence.disordered_line = pair[1].place().line;
                import.by_time = self.number_positions(true);
            }
            return Ok(false);
        };
        let [line, other] = [stamp, before].map(|it| builder.history.import.line_names.name(it.place().line));
        let descent = format!("`time` runs backwards from {other} to {line}");
        if has_times && self.is_serial() && Order::find_descent(timed(), true, |stamp| stamp.time).is_none() {
            let text = format!(
                "by `time`; {descent}, and the file's own order shows nothing concurrent (`--order file` overrides)"
            );
            builder.note(Note::new("order", text).stated_by("--order time"));
            return Ok(true);
        }
        if !options.needs_real_time {
            return Ok(false);
        }
        if let Some([earlier, later]) = self.find_contradiction() {
            return Err(later
                .place()
                .refuse(format!(
                    "`time` runs backwards: by the times, this operation ended before the one of {} began, but the \
                 file has them the other way round; give `--order time` if all times are from one clock, or `--order \
                 file` if events were written as they happened",
                    builder.history.import.line_names.name(earlier.place().line)
                ))
                .offering("--order time")
                .offering("--order file"));
        }
        if !has_times {
            return Err(stamp.place().refuse(format!(
                "{descent}, and some events have no time; give all a time, or `--order file` if events were written as \
                 they happened"
            )).offering("--order file"));
        }
        // A bound on staleness is measured on the times, so they must ascend.
        if options.needs_durations {
            builder.note(
                Note::new("order", format!("by `time`; {descent} (`--order` overrides)")).stated_by("--order time"),
            );
            return Ok(true);
        }
        let places = self.number_positions(false);
        let mut other = Order {
            stamps: self.stamps.clone(),
            ..Order::default()
        };
        other.sort_by_time();
        let mut by_time = vec![0; places.len()];
        for (place, by_other) in places.into_iter().zip(other.number_positions(false)) {
            by_time[place as usize] = by_other;
        }
        builder.history.import.by_time = by_time;
        builder.history.import.evidence.disordered_line = stamp.place().line;
        let text = format!("the file's, although {descent} (`--order time` overrides)");
        // No option names the order of the indices.
        let is_of_file = self.stamps.is_sorted_by_key(|stamp| stamp.position);
        builder.note(Note::new("order", text).stated_by(if is_of_file { "--order file" } else { "" }));
        Ok(false)
    }

    /// Returns whether each completion directly follows its invocation.
    fn is_serial(&self) -> bool {
        let stamps = self.stamps.iter().filter(|stamp| stamp.kind.is_some());
        let is_completion = |stamp: &Stamp| matches!(stamp.kind, Some(Type::Ok | Type::Fail));
        let mut pairs = stamps.clone().zip(stamps.skip(1));
        pairs.all(|(before, stamp)| !is_completion(stamp) || before.client == stamp.client)
    }

    /// Returns an invocation and a completion that contradict each other as in rule 4.
    fn find_contradiction(&self) -> Option<[Stamp; 2]> {
        // Of the operations that have completed, the invocation with the latest time.
        let mut latest: Option<&Stamp> = None;
        // Each client's invocation, and what `latest` was then.
        let mut in_flight: HashMap<u32, (&Stamp, Option<&Stamp>), FxBuildHasher> = HashMap::default();
        for stamp in self.counting() {
            if stamp.kind == Some(Type::Invoke) {
                in_flight.insert(stamp.client, (stamp, latest));
            } else if let Some((call, before)) = in_flight.remove(&stamp.client) {
                if let Some(before) = before.filter(|before| stamp.has_time && stamp.time < before.time) {
                    return Some([*before, *stamp]);
                }
                if call.has_time && latest.is_none_or(|latest| latest.time < call.time) {
                    latest = Some(call);
                }
            }
        }
        None
    }

    /// Sorts the events by time, but never ahead of an earlier one of their own client.
    fn sort_by_time(&mut self) {
        let mut latest: HashMap<u32, Moment, FxBuildHasher> = HashMap::default();
        for stamp in self.stamps.iter_mut().filter(|stamp| stamp.kind.is_some()) {
            let is_own = stamp.counts();
            let latest = latest.entry(stamp.client).or_insert(Moment::FIRST);
            *latest = if is_own { stamp.time.max(*latest) } else { *latest };
            stamp.time = *latest;
        }
        sort::by_key(&mut self.stamps, |stamp| stamp.time.sort_key());
    }

    /// Returns the time in the history of each position in the file. With `has_ties`, the events of several clients at
    /// one time stay at one time, since nothing says which came first.
    fn number_positions(&self, has_ties: bool) -> Vec<u32> {
        let (mut places, mut place) = (vec![0; self.stamps.len() + 1], 0);
        for tied in self.stamps.chunk_by(|one, other| has_ties && one.time == other.time) {
            let mut clients = tied.iter().filter(|stamp| stamp.counts()).map(|stamp| stamp.client);
            let first = clients.next();
            let is_of_one_client = clients.all(|client| Some(client) == first);
            for (index, stamp) in tied.iter().enumerate() {
                place += u32::from(index == 0 || is_of_one_client);
                places[stamp.position as usize] = place;
            }
        }
        places
    }
}
