//! Reads a fault's schedule (once, repeatedly or on a situation) and the situation that ends it.

use crate::format::error::ReadError;
use crate::format::fault::{FaultKind, Trigger, When};
use crate::format::feasible::{in_time, soon};
use crate::format::read::section::{Section, unknown_word};
use crate::format::read::{HOUR, MILLISECOND, WHOLE, duration, millis};
use crate::format::spec::{DurationRange, Timing};
use crate::format::{Cue, KnownNames, Result};
use squall_base::program;

/// The keys of a fault that waits for a situation; every kind has them.
pub(crate) const OF_TRIGGERS: [&str; 4] = ["when", "probability", "after", "limit"];

/// Reads a fault's schedule.
pub(crate) fn when(section: &Section<'_>, time: &Timing, known: &KnownNames) -> Result<When> {
    if section.get("when").is_some() {
        return reached(section, time, known).map(When::Reached);
    }
    if let Some(stray) = OF_TRIGGERS.iter().find(|key| section.get(key).is_some()) {
        return Err(ReadError::unfit(
            section.mark_of(&[*stray]),
            format!("`{}` belongs to `when`, which is not given", section.path(stray)),
            program::named("write `when` with a situation (`squall list situations`), or leave it out"),
        ));
    }
    match (section.get("at"), section.get("every")) {
        (Some(_), None) => {
            let ns = section.duration("at", 0, 0..=HOUR)?;
            if ns < time.chaos_ns {
                return Ok(When::At { ns });
            }
            let (at, chaos) = (duration(ns), duration(time.chaos_ns));
            let what = format!(
                "`{}` is {at}, when the faults are over: `time.chaos` is {chaos}",
                section.path("at")
            );
            let remedy = in_time("fire it", &section.path("at"), ns, &duration(time.chaos_ns / 2));
            Err(ReadError::unfit(section.mark_of(&["at"]), what, remedy))
        }
        (None, Some(_)) => {
            let pause = section.durations("every", millis(1, 1), MILLISECOND..=HOUR)?;
            if pause.min_ns < time.chaos_ns {
                return Ok(When::Every(pause));
            }
            let (every, chaos) = (duration(pause.min_ns), duration(time.chaos_ns));
            let what = format!(
                "`{}` starts at {every} and never fires: `time.chaos` is {chaos}",
                section.path("every")
            );
            let remedy = in_time("fire it", &section.path("every"), pause.min_ns, &soon(time.chaos_ns));
            Err(ReadError::unfit(section.mark_of(&["every"]), what, remedy))
        }
        (Some(_), Some(second)) => Err(ReadError::unfit(
            second.mark,
            format!(
                "`{}` and `{}` are both given",
                section.path("at"),
                section.path("every")
            ),
            "keep `at` for a fault that fires once, or `every` for one that repeats",
        )),
        (None, None) => Err(section.missing(
            "every",
            "every = \"2s..4s\" to fire repeatedly, at = \"3s\" for once, or when = \"leader-elected\" for each time",
        )),
    }
}

fn reached(section: &Section<'_>, time: &Timing, known: &KnownNames) -> Result<Trigger> {
    if let Some(other) = ["at", "every"].into_iter().find(|key| section.get(key).is_some()) {
        return Err(ReadError::unfit(
            section.mark_of(&[other]),
            format!(
                "`{}` and `{}` are both given",
                section.path("when"),
                section.path(other)
            ),
            "keep `when` for a fault that waits for a situation, or the other for a timed one",
        ));
    }
    let Some((word, mark)) = section.text("when", "\"leader-elected\"")? else {
        unreachable!("`when` is there: its caller looked");
    };
    let after = section.durations("after", millis(0, 0), 0..=HOUR)?;
    if after.min_ns >= time.chaos_ns {
        let after_ns = after.min_ns;
        let (after, chaos) = (duration(after_ns), duration(time.chaos_ns));
        return Err(ReadError::unfit(
            section.mark_of(&["after"]),
            format!(
                "`{}` starts at {after}, when the faults are over: `time.chaos` is {chaos}",
                section.path("after")
            ),
            in_time("fire it", &section.path("after"), after_ns, &soon(time.chaos_ns)),
        ));
    }
    Ok(Trigger {
        situation: find_awaited(word, known)
            .map_err(|names| unknown_word(mark, &section.path("when"), word, &names))?,
        probability_ppm: section.ratio("probability", WHOLE, 1..=WHOLE)?,
        after,
        limit: section.count("limit", 10, 1..=100_000)?,
    })
}

/// Reads the situation that ends a fault, if any.
pub(crate) fn until(section: &Section<'_>, kind: &FaultKind, known: &KnownNames) -> Result<Option<&'static str>> {
    if !kind.may_end_early() {
        return match section.get("until") {
            None => Ok(None),
            Some(node) => Err(ReadError::unfit(
                node.mark,
                format!(
                    "`{}` cannot end a fault of kind \"{}\"",
                    section.path("until"),
                    kind.name()
                ),
                "leave it out: a situation can only end a single ongoing fault, such as a cut, a crash, a pause or a full disk",
            )),
        };
    }
    let Some((word, mark)) = section.text("until", "\"leader-elected\"")? else {
        return Ok(None);
    };
    let awaited = find_awaited(word, known).map_err(|names| unknown_word(mark, &section.path("until"), word, &names));
    awaited.map(Some)
}

/// Reads how long a fault outlasts its `until`, if that is given.
pub(crate) fn linger(section: &Section<'_>, kind: &FaultKind) -> Result<Option<DurationRange>> {
    let read = || section.durations("linger", millis(0, 0), 0..=HOUR);
    let linger = kind.may_end_early().then(read).transpose()?;
    match (section.get("linger"), section.get("until")) {
        (None, _) => Ok(None),
        (Some(_), Some(_)) => Ok(linger),
        (Some(node), None) => Err(ReadError::unfit(
            node.mark,
            format!("`{}` belongs to `until`, which is not given", section.path("linger")),
            "write `until` with a situation, or leave `linger` out",
        )),
    }
}

/// Returns the situation or cue called `word`, or else the names among which it was probably meant to be.
fn find_awaited(word: &str, known: &KnownNames) -> std::result::Result<&'static str, Vec<&'static str>> {
    let mut names = known.situations.to_vec();
    if word.contains(':') && !names.contains(&word) {
        names = Cue::list(known).map(Cue::name).collect();
    }
    names.iter().copied().find(|name| *name == word).ok_or(names)
}
