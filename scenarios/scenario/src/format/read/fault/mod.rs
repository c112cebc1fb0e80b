//! Converts one `[[fault]]` to a [`Fault`]: checks the keys against the kind, and reads the schedule and shared
//! settings.
//!
//! The settings of each kind are read in the modules below, one for each domain.

mod clock;
mod disk;
mod network;
mod process;
mod when;

pub(in crate::format) use clock::THAWS;
pub(in crate::format) use disk::ROT_FORMS;
pub(in crate::format) use network::{DIRECTIONS, SIDES, SPLITS};
pub(in crate::format) use process::IDENTITIES;

use super::document::TomlNode;
use super::section::{Section, unknown_word};
use super::{HOUR, MICROSECOND};
use crate::format::error::{Problem, ReadError, shown};
use crate::format::fault::{Fault, FaultKind, Fires, Target, When};
use crate::format::fault_extras::FaultExtras;
use crate::format::nearest::nearest;
use crate::format::spec::{Cluster, DurationRange, Timing};
use crate::format::{KnownNames, MAX_NODES, Result};

/// A kind of fault with its keys.
type Kind = (&'static str, &'static [&'static str]);

/// Every kind, in the order of the documentation.
fn kinds() -> impl Iterator<Item = Kind> {
    network::KINDS
        .into_iter()
        .chain(process::KINDS)
        .chain(disk::KINDS)
        .chain(clock::KINDS)
}

/// The names of all kinds.
pub(in crate::format) fn kind_names() -> impl Iterator<Item = &'static str> {
    kinds().map(|(kind, _)| kind)
}

/// The keys common to all kinds.
const OF_ALL: [&str; 8] = {
    let [when, probability, after, limit] = when::OF_TRIGGERS;
    [when, probability, after, limit, "fires", "until", "linger", "stream"]
};

/// Reads the fault at the 0-based `index`.
pub(crate) fn fault(
    node: &TomlNode,
    index: usize,
    cluster: &Cluster,
    time: &Timing,
    known: &KnownNames,
) -> Result<(Fault, FaultExtras)> {
    let (prefix, title) = (format!("fault.{index}."), crate::format::numbered("fault", index));
    let section = Section::of(node, &prefix, &title, "[[fault]] above the keys of each")?;
    let Some((word, mark)) = section.text("kind", "\"crash\"")? else {
        return Err(section.missing("kind", "kind = \"crash\", or another kind of fault"));
    };
    let Some((kind, keys)) = kinds().find(|(kind, _)| *kind == word) else {
        let known: Vec<&str> = kinds().map(|(kind, _)| kind).collect();
        return Err(unknown_word(mark, &section.path("kind"), word, &known));
    };
    own_keys(&section, kind, keys)?;
    let when = when::when(&section, time, known)?;
    let kind = settings(&section, kind, cluster, known)?;
    if kind.target() == Some(Target::Observed) && !matches!(when, When::Reached(_)) {
        return Err(ReadError::unfit(
            section.mark_of(&["target"]),
            format!(
                "`{}` is \"observed\", but the fault waits for no situation",
                section.path("target")
            ),
            "write `when` with a situation in place of `at` or `every`, or another target",
        ));
    }
    let fires = match section.rate_or_off("fires")? {
        None => Fires::Derived,
        Some(None) => Fires::Off,
        Some(Some(rate)) => Fires::At(rate),
    };
    let until = when::until(&section, &kind, known)?;
    let fault = Fault {
        when,
        kind,
        fires,
        until,
    };
    Ok((fault, read_extras(&section, &kind, cluster)?))
}

fn read_extras(section: &Section<'_>, kind: &FaultKind, cluster: &Cluster) -> Result<FaultExtras> {
    let optional = |key, bounds| {
        let count = section.count(key, 1, bounds)?;
        Ok(section.get(key).map(|_| count))
    };
    let mut extras = FaultExtras::default();
    if kind.destroys_data() {
        extras.victim = read_victim(section, cluster)?;
    }
    if kind.has_extra_max_down() {
        extras.max_down = optional("max_down", 1..=MAX_NODES)?;
    }
    extras.linger = when::linger(section, kind)?;
    crate::format::disk_model::read_aim(section, kind, &mut extras)?;
    extras.stream = optional("stream", 0..=9_999)?;
    Ok(extras)
}

/// Reads the `target` of a fault that destroys data.
fn read_victim(section: &Section<'_>, cluster: &Cluster) -> Result<Option<u32>> {
    match target(section, cluster)? {
        Target::Any => Ok(None),
        Target::Node(node) => Ok(Some(node)),
        moving @ (Target::Leader | Target::Backup | Target::Observed) => Err(ReadError::unfit(
            section.mark_of(&["target"]),
            format!(
                "`{}` is \"{moving}\", but the nodes that may lose data are fixed before the run",
                section.path("target")
            ),
            "write \"any\" or a name such as \"n0\"; an [[operator]] with `transfer` can make that node the leader",
        )),
    }
}

fn settings(section: &Section<'_>, kind: &str, cluster: &Cluster, known: &KnownNames) -> Result<FaultKind> {
    if let Some(kind) = network::settings(section, kind, cluster, known.message_kinds)? {
        return Ok(kind);
    }
    for domain in [process::settings, disk::settings, clock::settings] {
        if let Some(kind) = domain(section, kind, cluster)? {
            return Ok(kind);
        }
    }
    unreachable!("a kind of fault, `{kind}`, is known and nothing reads it")
}

/// Rejects keys that the kind does not have. If a key belongs to other kinds, the error names them.
fn own_keys(section: &Section<'_>, kind: &'static str, keys: &'static [&'static str]) -> Result<()> {
    let foreign = kinds().flat_map(|(_, others)| others).filter(|key| !keys.contains(key));
    for &key in foreign {
        if let Some(mark) = section.key_mark(key) {
            let kinds = kinds()
                .filter(|(_, others)| others.contains(&key))
                .map(|(name, _)| name)
                .collect();
            return Err(ReadError::new(
                mark,
                Problem::ForeignKey {
                    key,
                    kind,
                    kinds,
                    known: keys,
                },
            ));
        }
    }
    section.only_and(keys, &OF_ALL)
}

fn lasts(section: &Section<'_>) -> Result<DurationRange> {
    let none = DurationRange { min_ns: 0, max_ns: 0 };
    let lasts = section.durations("for", none, MICROSECOND..=HOUR)?;
    if lasts == none && section.get("until").is_some() {
        // No fault phase lasts longer than this.
        return Ok(DurationRange {
            min_ns: HOUR,
            max_ns: HOUR,
        });
    }
    if lasts == none {
        return Err(section.missing("for", "for = \"500ms..2s\", how long it lasts"));
    }
    Ok(lasts)
}

pub(in crate::format) fn target(section: &Section<'_>, cluster: &Cluster) -> Result<Target> {
    let Some((word, mark)) = section.text("target", "\"leader\"")? else {
        return Ok(Target::Any);
    };
    let path = section.path("target");
    match word {
        "leader" => return Ok(Target::Leader),
        "backup" => return Ok(Target::Backup),
        "any" => return Ok(Target::Any),
        "observed" => return Ok(Target::Observed),
        _ => {}
    }
    let digits = word
        .strip_prefix('n')
        .filter(|digits| digits.bytes().all(|b| b.is_ascii_digit()));
    let Some(number) = digits.filter(|digits| *digits == "0" || !digits.starts_with(['0', '+']) && !digits.is_empty())
    else {
        let known = ["leader", "backup", "any", "observed"];
        let problem = Problem::UnknownWord {
            path,
            word: shown(word),
            nearest: nearest(word, &known).map(str::to_owned),
            known: ["leader", "backup", "any", "observed", "n0, n1, ... for one node"]
                .map(str::to_owned)
                .to_vec(),
        };
        return Err(ReadError::new(mark, problem));
    };
    let (nodes, spares) = (cluster.nodes.smallest(), cluster.spares.smallest());
    let fewest = nodes + spares;
    number
        .parse()
        .ok()
        .filter(|number| *number < fewest)
        .map(Target::Node)
        .ok_or_else(|| {
            let word = shown(word);
            let more = match spares {
                0 => String::new(),
                _ => format!(", `cluster.spares` {spares},"),
            };
            let what =
                format!("`{path}` is \"{word}\", but `cluster.nodes` may be {nodes}{more} and numbers start at 0");
            ReadError::unfit(mark, what, format!("write one of \"n0\" to \"n{}\"", fewest - 1))
        })
}
