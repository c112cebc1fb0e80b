//! The keys of a `[[fault]]`.
//!
//! # Adding a key
//!
//! Say that `pause` is to get a key `jitter`.
//!
//! 1. Add the field `pub jitter: Option<DurationRange>` to `FaultExtras`, in `spec/extensions.rs`. `Fault` and
//!    `FaultKind` are released, and cannot get another field.
//! 2. Declare the key at the end of `declare_extras`, in `extras.rs`:
//!
//!    ```text
//!    if matches!(kind, FaultKind::Pause { .. }) {
//!        keys.key("jitter", "how much later than planned the pause may begin")
//!            .optional_durations(&mut extras.jitter, 0..=MINUTE)?;
//!    }
//!    ```
//!
//!    `keys/key.rs` has the other types.
//!    Reading, writing, `--set`, lists of values, errors, the schema and `squall list settings` all follow.
//!    Add a key that every kind has to `UNLISTED` too, or the errors that list a kind's keys change.
//! 3. Give the key its effect in `scenarios/run/src/nemesis`, which has each fault's extras from `Scenario::extras`.
//!    Draw no random number unless the key is given, or the seeds of existing scenarios become other runs. Timed
//!    faults start in `Planner::fault`, and triggered ones in `Triggers::react`. Faults that a search adds have no
//!    extras. If the key changes when a fault fires, also look at `check_start` and the callers of `When::is_late`.
//! 4. Tell the generator of random scenarios which values to try, in `tools/generators/src/alarms/rules.rs`. Then
//!    describe the key in `docs/reference/settings.md` (a test fails if it is missing), and add to the changelog.

mod extras;
mod fields;
mod hold_thread;
mod impair;
pub(crate) mod kinds;
mod schedule;
mod shared;
mod stop;

use crate::keys::form::Form;
use crate::keys::pass::list_names;
use crate::keys::pass::{Described, Keys, Pass};
use crate::keys::weights::NameCache;
use crate::spec::extensions::FaultExtras;
use crate::spec::fault::{Fault, FaultKind, Fires, When};
use crate::spec::rate::rate_or_off;
use crate::spec::scenario::Scenario;
use crate::spec::target::Target;
use crate::syntax::error::{Problem, ReadError, Result};
use crate::syntax::section::Section;
use crate::syntax::value::{OFF, quoted, unknown_word};
use extras::declare_extras;
use fields::declare_fields;
use kinds::{KINDS, Kind};
use schedule::{BLANK_AT, BLANK_EVERY, BLANK_WHEN, declare_schedule, declare_until};

/// The keys that are never called unknown, and that an error leaves out when it lists the keys of a kind.
const UNLISTED: [&str; 8] = [
    "when",
    "probability",
    "after",
    "limit",
    "fires",
    "until",
    "linger",
    "stream",
];

/// Declares all keys of a fault. It must be able to fire before `end_ns`.
pub(crate) fn declare_fault(
    keys: &mut Keys<'_>,
    fault: &mut Fault,
    extras: &mut FaultExtras,
    scenario: &Scenario,
    end_ns: u64,
) -> Result<()> {
    declare_kind(keys, &mut fault.kind, extras, scenario)?;
    declare_schedule(keys, &mut fault.when, &scenario.known, end_ns)?;
    match &mut extras.stop {
        Some(stop) => stop::declare_stop(keys, &mut fault.kind, stop, &mut extras.group, scenario)?,
        None if extras.holds_thread => hold_thread::declare_hold(keys, fault, scenario)?,
        None => declare_fields(keys, &mut fault.kind, &mut extras.group, scenario)?,
    }
    if let Some(section) = keys.reading()
        && fault.kind.target() == Some(Target::Observed)
        && !matches!(fault.when, When::Reached(_))
    {
        return Err(ReadError::unfit(
            section.mark_of(&["target"]),
            format!(
                "`{}` is \"observed\", but the fault waits for no situation",
                section.path("target")
            ),
            "write `when` with a situation in place of `at` or `every`, or another target",
        ));
    }
    declare_fires(keys, &mut fault.fires)?;
    declare_until(keys, fault, extras, &scenario.known)?;
    declare_extras(keys, &fault.kind, extras, &scenario.cluster)
}

/// Declares `kind`. Reading it sets `kind` to the blank fault of that name, and rejects the keys that it does not have.
fn declare_kind(
    keys: &mut Keys<'_>,
    kind: &mut FaultKind,
    extras: &mut FaultExtras,
    scenario: &Scenario,
) -> Result<()> {
    let name = extras.name_kind(kind);
    let current = find_kind(name).expect("every kind is in `KINDS`");
    let given = keys
        .key("kind", KINDS[current].about)
        .required("kind = \"crash\", or another kind of fault")?
        .text(Some(name), "\"crash\"")?;
    let Some((word, mark)) = given else { return Ok(()) };
    let Some(index) = find_kind(word) else {
        let names: Vec<&str> = KINDS.iter().map(Kind::name).collect();
        return Err(unknown_word(mark, &keys.section.path("kind"), word, &names));
    };
    *kind = KINDS[index].blank;
    *extras = KINDS[index].blank_extras();
    if extras.stop.is_some() {
        require_processes(keys, scenario, word, "kind = \"crash\", which stops a whole node")?;
    } else if extras.holds_thread {
        require_processes(keys, scenario, word, "kind = \"pause\", which suspends a whole node")?;
    }
    let checked = keys.section.only_and(key_names(index, scenario), &UNLISTED);
    checked.map_err(|unknown| find_foreign_key(&keys.section, index, scenario).unwrap_or(unknown))
}

/// Refuses a `kind` for a system without processes. That comes before all else, since any other error would mislead.
fn require_processes(keys: &Keys<'_>, scenario: &Scenario, kind: &str, instead: &str) -> Result<()> {
    let (Some(section), None) = (keys.reading(), scenario.known.processes) else {
        return Ok(());
    };
    Err(ReadError::unfit(
        section.mark_of(&["kind"]),
        format!(
            "`{}` is \"{kind}\", which needs the processes of a system file",
            section.path("kind")
        ),
        format!("give `--system FILE`, or write {instead}"),
    ))
}

fn declare_fires(keys: &mut Keys<'_>, fires: &mut Fires) -> Result<()> {
    let key = keys
        .key(
            "fires",
            "the share of a sweep's runs in which the fault is expected to have an effect",
        )
        .default_in_words("derived from its schedule");
    match key.pass() {
        Pass::Read => {
            *fires = match key.given() {
                None => Fires::Derived,
                Some(node) => rate_or_off(node, &key.path())?.map_or(Fires::Off, Fires::At),
            };
        }
        Pass::Write => match fires {
            Fires::Derived => {}
            Fires::Off => key.write(quoted(OFF)),
            Fires::At(rate) => key.write(quoted(&rate.to_string())),
        },
        Pass::Describe => key.describe(Form::Rate, ""),
    }
    Ok(())
}

/// Reads one fault. `scenario` has the cluster and the system's names.
pub(crate) fn read_fault(section: Section<'_>, scenario: &Scenario, end_ns: u64) -> Result<(Fault, FaultExtras)> {
    let mut fault = blank_fault(&KINDS[0]);
    let mut extras = FaultExtras::default();
    declare_fault(&mut Keys::reader(section), &mut fault, &mut extras, scenario, end_ns)?;
    Ok((fault, extras))
}

/// Describes the keys of a kind, with those of all three schedules.
pub(crate) fn describe_fault(kind: &Kind, scenario: &Scenario) -> Vec<Described> {
    let mut fault = blank_fault(kind);
    Keys::describe(&format!("fault.{}.", kind.name()), &mut |keys| {
        declare_fault(keys, &mut fault, &mut kind.blank_extras(), scenario, u64::MAX)?;
        for when in &mut [BLANK_EVERY, BLANK_WHEN] {
            declare_schedule(keys, when, &scenario.known, u64::MAX)?;
        }
        Ok(())
    })
}

fn blank_fault(kind: &Kind) -> Fault {
    Fault {
        when: BLANK_AT,
        kind: kind.blank,
        fires: Fires::Derived,
        until: None,
    }
}

/// Returns the index of a kind in [`KINDS`].
fn find_kind(name: &str) -> Option<usize> {
    KINDS.iter().position(|kind| kind.name() == name)
}

/// Returns the keys of the kind at `index`, except the [`UNLISTED`] ones. They are the same in every scenario.
fn key_names(index: usize, scenario: &Scenario) -> &'static [&'static str] {
    static NAMES: [NameCache; KINDS.len()] = [const { NameCache::new() }; KINDS.len()];
    NAMES[index].get_or_init(|| {
        let mut names = list_names(describe_fault(&KINDS[index], scenario));
        names.retain(|name| !UNLISTED.contains(name));
        names
    })
}

/// Returns an error if `section` has a key that belongs only to other kinds than the one at `index`.
fn find_foreign_key(section: &Section<'_>, index: usize, scenario: &Scenario) -> Option<ReadError> {
    let known = key_names(index, scenario);
    let mut all_keys = (0..KINDS.len()).flat_map(|other| key_names(other, scenario));
    let key = *all_keys.find(|key| !known.contains(key) && section.get(key).is_some())?;
    let mut kinds = Vec::new();
    for (other, kind) in KINDS.iter().enumerate() {
        if key_names(other, scenario).contains(&key) {
            kinds.push(kind.name());
        }
    }
    let kind = KINDS[index].name();
    let problem = Problem::ForeignKey {
        key,
        kind,
        kinds,
        known,
    };
    Some(ReadError::new(section.key_mark(key)?, problem))
}
