//! The keys that say when a fault fires (once, repeatedly or on a situation), and the situation that ends it.

use crate::keys::fault::call::find_awaited_request;
use crate::keys::pass::{Keys, Pass};
use crate::keys::time::{in_time, soon};
use crate::spec::cue::Cue;
use crate::spec::fault::{Fault, FaultKind, Trigger, When};
use crate::spec::known::KnownNames;
use crate::spec::range::NO_TIME;
use crate::syntax::error::{ReadError, Result, SourceMark};
use crate::syntax::quantity::duration;
use crate::syntax::section::Section;
use crate::syntax::units::{HOUR, MILLISECOND, WHOLE};
use crate::syntax::value::unknown_word;
use squall_base::program;

// The schedules before their keys are read.
pub(super) const BLANK_AT: When = When::At { ns: 0 };
pub(super) const BLANK_EVERY: When = When::Every(NO_TIME);
pub(super) const BLANK_WHEN: When = When::Reached(Trigger {
    situation: "",
    probability_ppm: 0,
    after: NO_TIME,
    limit: 0,
});

/// Declares the keys of one schedule. The fault must be able to fire before `end_ns`.
pub(super) fn declare_schedule(keys: &mut Keys<'_>, fault: &mut Fault, known: &KnownNames, end_ns: u64) -> Result<()> {
    if let Some(section) = keys.reading() {
        fault.when = choose_schedule(&section, &fault.kind)?;
    }
    match &mut fault.when {
        When::At { ns } => keys
            .key(
                "at",
                "fires the fault once, at this time; a fault needs exactly one of `at`, `every` and `when`",
            )
            .without_default()
            .duration(ns, 0, 0..=HOUR)?,
        When::Every(pause) => keys
            .key(
                "every",
                "fires the fault repeatedly, each time after an interval drawn from this",
            )
            .without_default()
            .durations(pause, NO_TIME, MILLISECOND..=HOUR)?,
        When::Reached(trigger) => return declare_trigger(keys, trigger, known, end_ns),
    }
    check_start(keys, fault.when, end_ns)
}

fn declare_trigger(keys: &mut Keys<'_>, trigger: &mut Trigger, known: &KnownNames, end_ns: u64) -> Result<()> {
    let given = keys
        .key(
            "when",
            "fires the fault when this situation is reached, or at a cue such as sent:KIND, node:restarted or \
             leader:new",
        )
        .text(Some(trigger.situation), "\"leader-elected\"")?;
    keys.key("after", "with `when`, the delay between the situation and the fault")
        .durations(&mut trigger.after, NO_TIME, 0..=HOUR)?;
    check_start(keys, When::Reached(*trigger), end_ns)?;
    if let Some((word, mark)) = given {
        trigger.situation = find_awaited(mark, &keys.section.path("when"), word, known)?;
    }
    keys.key("probability", "with `when`, the probability of firing each time")
        .ratio(&mut trigger.probability_ppm, WHOLE, 1..=WHOLE)?;
    keys.key(
        "limit",
        "with `when`, the most times that the fault fires in a run; a cue about messages has this limit for each kind \
         of message",
    )
    .count(&mut trigger.limit, 10, 1..=100_000)
}

/// Returns the blank schedule for the one of `at`, `every` and `when` that a fault must have.
fn choose_schedule(section: &Section<'_>, kind: &FaultKind) -> Result<When> {
    if section.get("when").is_some() {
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
        return Ok(BLANK_WHEN);
    }
    let trigger_keys = ["probability", "after", "limit"];
    if let Some(stray) = trigger_keys.iter().find(|key| section.get(key).is_some()) {
        return Err(ReadError::unfit(
            section.mark_of(&[*stray]),
            format!("`{}` belongs to `when`, which is not given", section.path(stray)),
            program::named("write `when` with a situation (`squall list situations`), or leave it out"),
        ));
    }
    match (section.get("at"), section.get("every")) {
        (Some(_), None) => Ok(BLANK_AT),
        (None, Some(_)) => Ok(BLANK_EVERY),
        (Some(_), Some(second)) => Err(ReadError::unfit(
            second.mark,
            format!(
                "`{}` and `{}` are both given",
                section.path("at"),
                section.path("every")
            ),
            "keep `at` for a fault that fires once, or `every` for one that repeats",
        )),
        // The call itself says when, so the fault waits for it from the start.
        (None, None) if matches!(kind, FaultKind::Call { .. }) => Ok(BLANK_AT),
        (None, None) => Err(section.missing(
            "every",
            "every = \"2s..4s\" to fire repeatedly, at = \"3s\" for once, or when = \"leader-elected\" for each time",
        )),
    }
}

/// Refuses a file whose fault cannot fire before `end_ns`.
fn check_start(keys: &Keys<'_>, when: When, end_ns: u64) -> Result<()> {
    if keys.pass != Pass::Read || !when.is_late(end_ns) {
        return Ok(());
    }
    let (key, start_ns) = when.earliest();
    let path = keys.section.path(key);
    let start = duration(start_ns);
    let problem = match when {
        When::At { .. } => format!("is {start}, when the faults are over"),
        When::Every(_) => format!("starts at {start} and never fires"),
        When::Reached(_) => format!("starts at {start}, when the faults are over"),
    };
    let sooner = match when {
        When::At { .. } => duration(end_ns / 2),
        When::Every(_) | When::Reached(_) => soon(end_ns),
    };
    Err(ReadError::unfit(
        keys.section.mark_of(&[key]),
        format!("`{path}` {problem}: `time.chaos` is {}", duration(end_ns)),
        in_time("fire it", &path, start_ns, &sooner),
    ))
}

/// Declares the keys that may end a fault before its `for` is over.
pub(super) fn declare_ending(keys: &mut Keys<'_>, fault: &mut Fault, known: &KnownNames) -> Result<()> {
    declare_until(keys, fault, known)?;
    if fault.kind.may_take_turns() {
        keys.key(
            "exclusive",
            "whether it takes turns with the other faults that have this key, so that one is in force at a time",
        )
        .flag(&mut fault.is_exclusive, false)?;
    }
    if fault.kind.may_end_early() {
        keys.key(
            "linger",
            "with `until`, how much longer the fault goes on, unless `for` ends it first",
        )
        .optional_durations(&mut fault.linger, 0..=HOUR)?;
    }
    if fault.kind.may_end_early() && fault.kind.target().is_some() {
        keys.key(
            "until_on_target",
            "whether `until` counts only if it is observed on the node that the fault has hit",
        )
        .flag(&mut fault.is_until_on_target, false)?;
    }
    if keys.is_given("linger") {
        require_until(keys, "linger")?;
    }
    if keys.is_given("until_on_target") && fault.is_until_on_target {
        require_until(keys, "until_on_target")?;
    }
    Ok(())
}

/// Refuses a key that refines `until` if the fault has none.
fn require_until(keys: &Keys<'_>, key: &'static str) -> Result<()> {
    if keys.is_given("until") {
        return Ok(());
    }
    let path = keys.section.path(key);
    Err(ReadError::unfit(
        keys.section.mark_of(&[key]),
        format!("`{path}` belongs to `until`, which is not given"),
        format!("write `until` with a situation, or leave `{key}` out"),
    ))
}

fn declare_until(keys: &mut Keys<'_>, fault: &mut Fault, known: &KnownNames) -> Result<()> {
    let key = keys.key("until", "a situation or a cue that ends the fault");
    let path = key.path();
    // A program may have set `until` on any kind. It is then written, so that the reader reports it.
    if fault.kind.may_end_early() || fault.until.is_some() {
        if let Some((word, mark)) = key.text(fault.until, "\"leader-elected\"")? {
            fault.until = Some(find_awaited(mark, &path, word, known)?);
        }
    } else if let Some(node) = key.given() {
        return Err(ReadError::unfit(
            node.mark,
            format!("`{path}` cannot end a fault of kind \"{}\"", fault.kind.name()),
            "leave it out: a situation can only end a single ongoing fault, such as a cut, a crash, a pause or a \
             full disk",
        ));
    }
    Ok(())
}

/// Returns the situation or cue called `word`.
fn find_awaited(mark: SourceMark, path: &str, word: &str, known: &KnownNames) -> Result<&'static str> {
    let mut names = known.situations.to_vec();
    // Cues have a colon, so a misspelt one is compared with the cues and not with the situations.
    let lacks_prefix = || Cue::list(known).any(|cue| cue.name().split_once(':').is_some_and(|(_, end)| end == word));
    if !names.contains(&word) && (word.contains(':') || lacks_prefix()) {
        names = Cue::list(known).map(Cue::name).collect();
    }
    let found = names.iter().copied().find(|name| *name == word);
    found.ok_or_else(|| {
        let of_request = find_awaited_request(mark, path, word, known, &names);
        of_request.unwrap_or_else(|| unknown_word(mark, path, word, &names))
    })
}
