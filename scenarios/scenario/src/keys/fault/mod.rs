//! The keys of a `[[fault]]`.
//!
//! Those that belong to a kind are listed in `spec/fault/kinds.rs`, and `fields` has their syntaxes. Those that any
//! kind may have are fields of `Fault`, and are declared here or in `schedule`. Add such a key to `UNLISTED` too.

pub(crate) mod call;
mod fields;
mod hold_thread;
mod impair;
mod region;
mod schedule;
mod shared;
mod stop;

use crate::keys::form::Form;
use crate::keys::pass::{Described, Keys, Pass, list_names};
use crate::keys::weights::NameCache;
use crate::spec::fault::{Fault, FaultKind, Fires, When};
use crate::spec::rate::rate_or_off;
use crate::spec::scenario::Scenario;
use crate::spec::target::Target;
use crate::syntax::error::{Problem, ReadError, Result};
use crate::syntax::section::Section;
use crate::syntax::value::{OFF, quoted, unknown_word};
use fields::declare_fields;
use schedule::{BLANK_AT, BLANK_EVERY, BLANK_WHEN, declare_ending, declare_schedule};

/// The keys that are never called unknown, and that an error leaves out when it lists the keys of a kind.
const UNLISTED: [&str; 6] = ["probability", "after", "limit", "until", "linger", "stream"];

/// Returns whether a key says which fault fires, or when it fires or ends, rather than what it does.
pub(crate) fn is_common(key: &str) -> bool {
    UNLISTED.contains(&key) || ["kind", "at", "every", "when", "fires", "exclusive", "until_on_target"].contains(&key)
}

/// Declares all keys of a fault. It must be able to fire before `end_ns`.
pub(crate) fn declare_fault(keys: &mut Keys<'_>, fault: &mut Fault, scenario: &Scenario, end_ns: u64) -> Result<()> {
    declare_kind(keys, &mut fault.kind, scenario)?;
    declare_schedule(keys, fault, &scenario.known, end_ns)?;
    declare_fields(keys, &mut fault.kind, fault.when, scenario)?;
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
    declare_ending(keys, fault, &scenario.known)?;
    keys.key(
        "stream",
        "the number of the fault's random stream; set it to keep a seed's draws when other faults come or go",
    )
    .default_in_words("the fault's position, from 0")
    .optional_count(&mut fault.stream, 1, 0..=9_999)
}

/// Declares `kind`. Reading it gives `kind` the defaults of that name, and rejects the keys that it does not have.
fn declare_kind(keys: &mut Keys<'_>, kind: &mut FaultKind, scenario: &Scenario) -> Result<()> {
    let given = keys
        .key("kind", kind.describe().summary)
        .required("kind = \"crash\", or another kind of fault")?
        .text(Some(kind.name()), "\"crash\"")?;
    let Some((word, mark)) = given else { return Ok(()) };
    let Some(index) = FaultKind::ALL.iter().position(|kind| kind.name() == word) else {
        let names: Vec<&str> = FaultKind::ALL.iter().map(FaultKind::name).collect();
        return Err(unknown_word(mark, &keys.section.path("kind"), word, &names));
    };
    *kind = FaultKind::ALL[index];
    if let Some(instead) = kind.describe().without_processes {
        require_processes(keys, scenario, word, instead)?;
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
pub(crate) fn read_fault(section: Section<'_>, scenario: &Scenario, end_ns: u64) -> Result<Fault> {
    let mut fault = Fault::new(BLANK_AT, FaultKind::ALL[0]);
    declare_fault(&mut Keys::reader(section), &mut fault, scenario, end_ns)?;
    Ok(fault)
}

/// Describes the keys of a kind, with those of all three schedules.
pub(crate) fn describe_fault(kind: &FaultKind, scenario: &Scenario) -> Vec<Described> {
    let mut fault = Fault::new(BLANK_AT, *kind);
    Keys::describe(&format!("fault.{}.", kind.name()), &mut |keys| {
        declare_fault(keys, &mut fault, scenario, u64::MAX)?;
        for when in [BLANK_EVERY, BLANK_WHEN] {
            declare_schedule(keys, &mut Fault::new(when, *kind), &scenario.known, u64::MAX)?;
        }
        Ok(())
    })
}

/// Returns the keys of the kind at `index`, except the [`UNLISTED`] ones. They are the same in every scenario.
fn key_names(index: usize, scenario: &Scenario) -> &'static [&'static str] {
    static NAMES: [NameCache; FaultKind::ALL.len()] = [const { NameCache::new() }; FaultKind::ALL.len()];
    NAMES[index].get_or_init(|| {
        let mut names = list_names(describe_fault(&FaultKind::ALL[index], scenario));
        names.retain(|name| !UNLISTED.contains(name));
        names
    })
}

/// Returns an error if `section` has a key that belongs only to other kinds than the one at `index`.
fn find_foreign_key(section: &Section<'_>, index: usize, scenario: &Scenario) -> Option<ReadError> {
    let known = key_names(index, scenario);
    let mut all_keys = (0..FaultKind::ALL.len()).flat_map(|other| key_names(other, scenario));
    let key = *all_keys.find(|key| !known.contains(key) && section.get(key).is_some())?;
    let mut kinds = Vec::new();
    for (other, kind) in FaultKind::ALL.iter().enumerate() {
        if key_names(other, scenario).contains(&key) {
            kinds.push(kind.name());
        }
    }
    let kind = FaultKind::ALL[index].name();
    let problem = Problem::ForeignKey {
        key,
        kind,
        kinds,
        known,
    };
    Some(ReadError::new(section.key_mark(key)?, problem))
}
