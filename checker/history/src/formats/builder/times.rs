//! Reads times in any spelling, exactly, and maps them to the integers of a history once the whole file is known.
//!
//! The mapping keeps their order. It rounds down what is finer than a billionth of the file's unit.

use chrono::{DateTime, NaiveDateTime, Utc};

use crate::clock::Clock;
use crate::formats::edn::Form;
use crate::formats::error::{HistoryError, Place};
use crate::formats::options::TimeUnit;
use crate::formats::text::form::word;
use crate::import::{LineNames, Note};

/// The decimal places of a [`Moment`].
const PLACES: i32 = 18;
const ONE: i128 = 10i128.pow(PLACES as u32);
const BILLION: u64 = 1_000_000_000;

pub(crate) const NOT_A_TIME: &str = "this is not a time: expected a number up to 2^64 - 1, such as 1500 or 1.5, or a \
                                     date of ISO 8601, such as 2025-01-31T12:00:00.5Z";

/// The years 2014 to 2036, in seconds since 1970.
const THESE_YEARS: std::ops::Range<u64> = 1_400_000_000..2_100_000_000;

/// A time in the file's unit, times 10^18. The unit of a date is the second.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment(i128);

impl Moment {
    /// A moment before all that a file can give.
    pub const FIRST: Moment = Moment(i128::MIN);

    /// Returns a pair that sorts as the moment does.
    pub fn sort_key(self) -> (u64, u64) {
        let unsigned = self.0.abs_diff(i128::MIN);
        ((unsigned >> 64) as u64, unsigned as u64)
    }

    #[inline]
    pub fn whole(number: u64) -> Self {
        Moment(i128::from(number) * ONE)
    }

    /// Returns the moment as an integer of a history, if it is one.
    pub fn as_whole(self) -> Option<u64> {
        u64::try_from(self.0 / ONE).ok().filter(|_| self.0 % ONE == 0)
    }

    /// Returns whether `end` is what drivers write for an operation that was called at `call` and never returned: the
    /// greatest number of a type, infinity, or a time that was never set.
    #[inline]
    pub fn is_never(end: &Form<'_>, call: &Form<'_>) -> bool {
        const GREATEST_IN_JAVASCRIPT: i64 = (1 << 53) - 1;
        let is_unset = || Moment::parse(call) > Moment::parse(end);
        match end {
            Form::Integer(i64::MAX | GREATEST_IN_JAVASCRIPT) => true,
            Form::Integer(0 | -1) => is_unset(),
            Form::Text(text) | Form::Other(text) => match text.trim_start_matches(['+', '#']) {
                "" | "-" | "inf" | "Inf" | "infinity" | "Infinity" | "18446744073709551615" => true,
                "0" | "-1" | "0.0" | "-1.0" => is_unset(),
                text => {
                    ["0001-01-01", "9999-12-31", "922337203685477", "9.22337203685477"]
                        .iter()
                        .any(|start| text.starts_with(start))
                        || text.ends_with("308") && text.contains(['e', 'E'])
                }
            },
            _ => false,
        }
    }

    /// Returns the unit, in nanoseconds, in which this is a recent time since 1970.
    pub fn unit_since_1970(self) -> Option<u64> {
        let is_recent =
            |unit: &u64| u64::try_from(self.in_seconds(*unit).0 / ONE).is_ok_and(|time| THESE_YEARS.contains(&time));
        [1, 1_000, 1_000_000, BILLION].into_iter().find(is_recent)
    }

    pub fn billionths(self) -> i128 {
        self.0 / i128::from(BILLION)
    }

    pub fn in_seconds(self, unit: u64) -> Self {
        Moment(self.0 / i128::from(BILLION / unit))
    }

    /// Writes the time that is this long after `start`.
    pub fn write_after(self, start: Moment) -> Form<'static> {
        Form::Other(format!("{}e-{PLACES}", start.0 + self.0).into())
    }

    /// Writes the time that is this long before `end`.
    pub fn write_before(self, end: Moment) -> Form<'static> {
        Moment(-self.0).write_after(end)
    }

    /// Parses a time without noting anything about it.
    pub fn parse(form: &Form<'_>) -> Option<Self> {
        parse(form).map(|(moment, _)| moment)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Number,
    /// A date with an offset from UTC.
    Date,
    LocalDate,
    /// A time of day, or a duration since the start with its unit.
    Elapsed,
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Kind::Number => "a number",
            Kind::Date => "a date with a time zone",
            Kind::LocalDate => "a date without a time zone",
            Kind::Elapsed => "a time of day or a duration",
        }
    }
}

/// What the times of a file have shown so far.
#[derive(Default)]
pub(crate) struct Times {
    /// Whether one machine wrote all times, so that their zone does not matter.
    pub(crate) is_of_one_machine: bool,
    kind: Option<Kind>,
    has_fractions: bool,
    /// The least time if it is negative, and the greatest, rounded outwards to whole units.
    least: i128,
    greatest: u64,
    /// The first time that would be a recent one in seconds, milliseconds, microseconds or nanoseconds since 1970.
    since_1970: [Option<Place>; 4],
    has_others: bool,
    /// The first time such as `1,234`, whose comma may be a decimal one or separate thousands.
    unclear_comma: Option<Place>,
    /// Whether a comma can only be a decimal one, and whether a time has none.
    has_decimal_comma: bool,
    has_no_comma: bool,
    /// The first time of day in the hour after midnight, and in the hour before it.
    near_midnight: [Option<Place>; 2],
}

/// The mapping from a file's times to a history's.
#[derive(Clone, Copy)]
pub(crate) struct Scale {
    least: i128,
    /// What one unit of the file becomes.
    pub(super) ticks: u64,
    /// The unit of the result, if the file or the user says what it is.
    pub(super) known: Option<Clock>,
    /// The unit in which the result is shown, unless that is left to [`Clock::guess`].
    pub(crate) shown: Option<Clock>,
    pub(super) has_dates: bool,
}

impl Scale {
    /// Returns whether a whole time stays as it is.
    pub(crate) fn is_identity(self) -> bool {
        self.least == 0 && self.ticks == 1
    }

    pub(crate) fn apply(self, moment: Moment) -> u64 {
        let ticks = (moment.0 - self.least * ONE) / (ONE / i128::from(self.ticks));
        u64::try_from(ticks).expect("the scale was chosen for the greatest time")
    }
}

impl Times {
    pub(crate) fn has_fractions(&self) -> bool {
        self.has_fractions
    }

    /// Reads a time that is a plain integer, if `form` is one.
    #[inline]
    pub(crate) fn read_whole(&mut self, form: &Form<'_>, place: Place) -> Option<u64> {
        let &Form::Integer(time @ 0..) = form else { return None };
        self.has_no_comma = true;
        (*self.kind.get_or_insert(Kind::Number) == Kind::Number).then(|| self.count(time as u64, place))
    }

    /// Reads any time, or returns the words for an error.
    pub(crate) fn read(&mut self, form: &Form<'_>, place: Place) -> Result<Moment, String> {
        if let Some(time) = self.read_whole(form, place) {
            return Ok(Moment::whole(time));
        }
        if matches!(form, Form::Other(text) if is_cut_short(text)) {
            return Err(
                "a spreadsheet has rounded this time, which hides the order; export all of its digits".to_owned(),
            );
        }
        let (moment, kind) = parse(form).ok_or(NOT_A_TIME)?;
        let first = *self.kind.get_or_insert(kind);
        if first != kind {
            let (this, first) = (kind.name(), first.name());
            return Err(format!(
                "this time is {this}, but the first was {first}; write all times in one way"
            ));
        }
        if let Form::Text(text) | Form::Other(text) = form {
            match text.trim().split_once(',') {
                Some((whole, fraction)) if whole.len() <= 3 && whole != "0" && fraction.len() == 3 => {
                    self.unclear_comma.get_or_insert(place);
                }
                Some(_) => self.has_decimal_comma = true,
                None => self.has_no_comma = true,
            }
            if kind == Kind::Elapsed
                && let Some(hour) = ["00:", "23:"].iter().position(|hour| text.starts_with(hour))
            {
                self.near_midnight[hour].get_or_insert(place);
            }
        }
        self.has_fractions |= moment.0 % ONE != 0;
        self.least = self.least.min(moment.0.div_euclid(ONE));
        self.count(u64::try_from((moment.0 + ONE - 1) / ONE).unwrap_or(0), place);
        Ok(moment)
    }

    #[inline]
    fn count(&mut self, time: u64, place: Place) -> u64 {
        self.greatest = self.greatest.max(time);
        if !self.has_others {
            let is_recent = |power: &u32| THESE_YEARS.contains(&(time / 1_000u64.pow(*power)));
            match (0..4).find(is_recent) {
                Some(power) => drop(self.since_1970[power as usize].get_or_insert(place)),
                None => self.has_others = true,
            }
        }
        time
    }

    /// Refuses times whose order depends on what the file does not say.
    pub(crate) fn refuse_unclear(&self) -> Result<(), HistoryError> {
        if let Some(place) = self
            .unclear_comma
            .filter(|_| self.has_no_comma && !self.has_decimal_comma)
        {
            return Err(
                place.refuse("the comma in this time may be a decimal one or separate thousands; write it without")
            );
        }
        match self.near_midnight {
            [Some(place), Some(_)] => Err(place.refuse("these times of day may pass midnight; write their dates too")),
            _ => Ok(()),
        }
    }

    /// Chooses the scale for all times, and says in a note what it assumes. `unit` is what the user or the format says.
    pub(super) fn settle(
        &self,
        unit: Option<TimeUnit>,
        lines: &LineNames,
    ) -> Result<(Scale, Option<Note>), HistoryError> {
        self.refuse_unclear()?;
        let has_dates = self.kind.is_some_and(|kind| kind != Kind::Number);
        let span = i128::from(self.greatest) - self.least;
        let fits = |ticks: &u64| span * i128::from(*ticks) <= i128::from(u64::MAX);
        let mut scale = Scale {
            least: self.least,
            ticks: 1,
            known: None,
            shown: None,
            has_dates,
        };
        if !fits(&1) {
            return Err(Place::START.refuse("the times span more than 2^64 units; write them on one clock"));
        }
        let unit = if has_dates { Some(TimeUnit::Seconds) } else { unit };
        if unit.is_none() {
            self.refuse_mixed_units(lines)?;
        }
        let clock = match unit {
            Some(TimeUnit::Milliseconds) => Some(Clock::Milliseconds),
            Some(TimeUnit::Microseconds) => Some(Clock::Microseconds),
            Some(TimeUnit::Nanoseconds) => Some(Clock::Nanoseconds),
            Some(TimeUnit::None) => Some(Clock::Counter),
            Some(TimeUnit::Seconds) | None => None,
        };
        if !self.has_fractions && unit != Some(TimeUnit::Seconds) {
            (scale.known, scale.shown) = (clock.filter(|clock| clock.is_known()), clock);
            return Ok((scale, None));
        }
        // Fractions become nanoseconds. Without a unit, it is the largest in which the times fit.
        let nanoseconds = unit.and_then(TimeUnit::nanoseconds).filter(|&ticks| ticks > 1);
        let mut choices = nanoseconds.into_iter().chain([BILLION, 1_000_000, 1_000, 1]);
        scale.ticks = choices.find(fits).expect("one tick fits");
        let is_in_nanoseconds = unit.is_none_or(|unit| unit.nanoseconds() == Some(scale.ticks));
        scale.shown = Some(if is_in_nanoseconds {
            Clock::Nanoseconds
        } else {
            Clock::Counter
        });
        scale.known = scale.shown.filter(|clock| clock.is_known() && unit.is_some());
        let name = match scale.ticks {
            BILLION => "seconds",
            1_000_000 => "milliseconds",
            1_000 => "microseconds",
            _ => "nanoseconds",
        };
        let note = match self.kind {
            Some(Kind::LocalDate) if !self.is_of_one_machine => {
                Some("dates without a time zone, all taken to be in the same one".to_owned())
            }
            _ if unit.is_none() => Some(format!("fractions, read as {name} (`--unit` overrides)")),
            _ => None,
        };
        Ok((scale, note.map(|text| Note::new("times", text).guessed())))
    }

    /// Refuses a file whose times are all recent ones since 1970, but not in the same unit.
    fn refuse_mixed_units(&self, lines: &LineNames) -> Result<(), HistoryError> {
        let names = ["seconds", "milliseconds", "microseconds", "nanoseconds"];
        let mut found = self
            .since_1970
            .iter()
            .zip(names)
            .filter_map(|(place, name)| Some(((*place)?, name)));
        match (found.next(), found.next()) {
            (Some((one, coarse)), Some((other, fine))) if !self.has_others => Err(other.refuse(format!(
                "this time looks like {fine} since 1970, but that of {} like {coarse}; write all times in one \
                 unit, or name it with `--unit` if they are",
                lines.name(one.line)
            ))),
            _ => Ok(()),
        }
    }
}

fn parse(form: &Form<'_>) -> Option<(Moment, Kind)> {
    let text = match form {
        Form::Integer(time) => return Some((Moment(i128::from(*time) * ONE), Kind::Number)),
        Form::Text(text) => text.trim(),
        // A duration or a time of Rust or of Protocol Buffers.
        Form::Map(parts) => {
            let [(first, Form::Integer(seconds)), (second, Form::Integer(nanos))] = &parts[..] else {
                return None;
            };
            let is_time = word(first)?.starts_with("sec") && word(second)?.starts_with("nanos");
            return is_time.then(|| {
                (
                    Moment(i128::from(*seconds) * ONE + i128::from(*nanos) * i128::from(BILLION)),
                    Kind::Elapsed,
                )
            });
        }
        // Clojure's dates and decimals.
        Form::Other(text) => text.strip_prefix("#inst").unwrap_or(text).trim_matches([' ', '"', 'M']),
        _ => return None,
    };
    let number = parse_decimal(text).map(|number| (Moment(number), Kind::Number));
    number
        .or_else(|| parse_date(text))
        .or_else(|| Some((Moment(parse_elapsed(text)?), Kind::Elapsed)))
}

/// Returns whether `text` is a large number with few digits, such as `1.76723E+18`.
fn is_cut_short(text: &str) -> bool {
    let exponent = text
        .split_once("E+")
        .and_then(|(_, exponent)| exponent.parse::<usize>().ok());
    exponent.is_some_and(|exponent| exponent >= 11 && text.len() < exponent + 6)
}

fn parse_decimal(text: &str) -> Option<i128> {
    let (number, exponent) = match text.split_once(['e', 'E']) {
        Some((number, exponent)) => (number, i32::from(exponent.parse::<i8>().ok()?)),
        None => (text, 0),
    };
    let unsigned = number.strip_prefix(['-', '+']).unwrap_or(number);
    let (whole, fraction) = unsigned.split_once(['.', ',']).unwrap_or((unsigned, ""));
    let digits = || whole.bytes().chain(fraction.bytes());
    if digits().next().is_none() || !digits().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    let count = usize::try_from(i32::try_from(whole.len()).ok()? + exponent + PLACES).unwrap_or(0);
    let mut padded = digits().chain(std::iter::repeat(b'0')).take(count);
    let size = padded.try_fold(0i128, |size, digit| {
        size.checked_mul(10)?.checked_add((digit - b'0').into())
    })?;
    (size <= Moment::whole(u64::MAX).0).then_some(if number.starts_with('-') { -size } else { size })
}

/// Parses `10:00:01.5`, or a duration as Go prints it, such as `1m2.5s`.
fn parse_elapsed(mut text: &str) -> Option<i128> {
    if let [hours, minutes, seconds] = text.split(':').collect::<Vec<_>>()[..] {
        return parse_elapsed(&format!("{hours}h{minutes}m{seconds}s"));
    }
    let mut total = None;
    while !text.is_empty() {
        let (number, rest) = text.split_at(text.find(char::is_alphabetic)?);
        text = rest.trim_start_matches(char::is_alphabetic);
        let number = parse_decimal(number.trim())?;
        let part = match &rest[..rest.len() - text.len()] {
            "h" => number.checked_mul(3_600)?,
            "m" => number.checked_mul(60)?,
            "s" => number,
            "ms" => number / 1_000,
            "us" | "µs" | "μs" => number / 1_000_000,
            "ns" => number / 1_000_000_000,
            _ => return None,
        };
        total = Some(part.checked_add(total.unwrap_or(0))?);
    }
    total.filter(|total| (0..=Moment::whole(u64::MAX).0).contains(total))
}

fn parse_date(text: &str) -> Option<(Moment, Kind)> {
    let (date, kind) = parse_iso_date(text).or_else(|| {
        // As mail, HTTP and the logs of web servers have it.
        let date =
            DateTime::parse_from_rfc2822(text).or_else(|_| DateTime::parse_from_str(text, "%d/%b/%Y:%H:%M:%S%.f %z"));
        Some((date.ok()?.to_utc(), Kind::Date))
    })?;
    let fraction = i128::from(date.timestamp_subsec_nanos()) * i128::from(BILLION);
    Some((Moment(i128::from(date.timestamp()) * ONE + fraction), kind))
}

fn parse_iso_date(text: &str) -> Option<(DateTime<Utc>, Kind)> {
    // After the offset, Go adds the name of the zone and the reading of its monotonic clock.
    let text = text.match_indices(' ').nth(2).map_or(text, |(end, _)| &text[..end]);
    // ISO 8601 allows a decimal comma, and RFC 3339 a space for the `T`. Go's logs have slashes.
    let mut text = text.replacen(',', ".", 1);
    if text.as_bytes().get(4) == Some(&b'/') {
        text = text.replacen('/', "-", 2);
    }
    if text.as_bytes().get(10) == Some(&b' ') {
        text.replace_range(10..11, "T");
    }
    // Java adds the name of the zone, and leaves out seconds that are zero.
    text.truncate(text.find('[').unwrap_or(text.len()));
    if text.is_char_boundary(16) && text.as_bytes()[13] == b':' && !text[16..].starts_with(':') {
        text.insert_str(16, ":00");
    }
    if let Ok(date) = text.parse::<NaiveDateTime>() {
        return Some((date.and_utc(), Kind::LocalDate));
    }
    // PostgreSQL leaves out the offset's minutes.
    let date = text
        .parse()
        .or_else(|_| DateTime::parse_from_str(&text, "%Y-%m-%dT%H:%M:%S%.f%#z"));
    Some((date.ok()?.to_utc(), Kind::Date))
}
