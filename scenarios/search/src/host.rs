//! The host that runs a search: its name and its date.
//!
//! No decision in a run may depend on these: they are only displayed.

#![expect(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "the date never reaches a run"
)]

use chrono::{DateTime, Local, NaiveDateTime, NaiveTime, SecondsFormat, TimeDelta, TimeZone, Utc};
use std::time::{Duration, SystemTime};

/// Returns the host name, or `None` if the OS does not report it.
pub fn name() -> Option<String> {
    #[cfg(unix)]
    return Some(rustix::system::uname().nodename().to_string_lossy().into_owned());
    #[cfg(not(unix))]
    None
}

/// Returns the current UTC date and time in RFC 3339 format.
pub fn now() -> String {
    DateTime::<Utc>::from(SystemTime::now()).to_rfc3339_opts(SecondsFormat::Secs, true)
}

/// Returns the duration until the local clock next shows `time`.
pub fn until(time: NaiveTime) -> Duration {
    between(&Local::now(), time)
}

/// Returns the duration from `now` until the clock of its time zone next shows `time`.
fn between<Zone: TimeZone>(now: &DateTime<Zone>, time: NaiveTime) -> Duration {
    let days = now.date_naive().iter_days();
    let next = days
        .filter_map(|day| in_zone(day.and_time(time), &now.timezone()))
        .find(|at| at > now);
    next.and_then(|at| (at - now).to_std().ok()).unwrap_or_default()
}

/// Returns the first instant at which the clocks of `zone` show `local`, or an hour more if summer time skips it.
fn in_zone<Zone: TimeZone>(local: NaiveDateTime, zone: &Zone) -> Option<DateTime<Zone>> {
    let exact = zone.from_local_datetime(&local).earliest();
    exact.or_else(|| zone.from_local_datetime(&(local + TimeDelta::hours(1))).earliest())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_of_day_is_today_if_it_is_still_to_come_and_tomorrow_otherwise() {
        let now = DateTime::parse_from_rfc3339("2026-03-01T22:30:00+02:00").unwrap();
        let minutes = |hour| between(&now, NaiveTime::from_hms_opt(hour, 0, 0).unwrap()).as_secs() / 60;
        assert_eq!([23, 7, 22].map(minutes), [30, 510, 1410]);
    }
}
