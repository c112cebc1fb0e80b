//! The keys whose values are kept in [`FaultExtras`]. A new key of a fault is declared here.

use crate::keys::fault::shared::{HALF_OF_THE_NODES, declare_max_down};
use crate::keys::form::Form;
use crate::keys::key::Key;
use crate::keys::pass::{Keys, Pass};
use crate::spec::disk_fault::DiskKind;
use crate::spec::extensions::FaultExtras;
use crate::spec::fault::{FaultKind, Split};
use crate::spec::group::NodeGroup;
use crate::spec::sections::Cluster;
use crate::spec::target::Target;
use crate::syntax::error::{Problem, ReadError, Result, SourceMark, shown};
use crate::syntax::quantity::{self, RATIO, SIZE};
use crate::syntax::units::{HOUR, WHOLE};
use crate::syntax::value::{self, quoted};
use simulator::{FileId, FileRegion, Ratio};

/// The largest offset in a region.
const OFFSET_MAX: u64 = 1 << 40;

const REGION_EXAMPLE: &str = "0B..4KiB";

/// Declares the extra keys that a fault of this `kind` has.
pub(super) fn declare_extras(
    keys: &mut Keys<'_>,
    kind: &FaultKind,
    extras: &mut FaultExtras,
    cluster: &Cluster,
) -> Result<()> {
    if kind.destroys_data() {
        declare_victim(keys, &mut extras.victim, &mut extras.group, cluster)?;
    }
    if kind.has_extra_max_down() {
        let default = match kind {
            FaultKind::RollingRestart { .. } | FaultKind::Upgrade { .. } => "1",
            _ => HALF_OF_THE_NODES,
        };
        declare_max_down(keys, &mut extras.max_down, default)?;
    }
    check_room_for_group(keys, kind, extras)?;
    if let FaultKind::Partition { split, .. } = kind {
        declare_around_observed(keys, &mut extras.is_around_observed, split)?;
    }
    if may_take_turns(kind) {
        keys.key(
            "exclusive",
            "whether it takes turns with the other faults that have this key, so that one is in force at a time",
        )
        .flag(&mut extras.is_exclusive, false)?;
    }
    if extras.may_end_early(kind) {
        keys.key(
            "linger",
            "with `until`, how much longer the fault goes on, unless `for` ends it first",
        )
        .optional_durations(&mut extras.linger, 0..=HOUR)?;
    }
    if extras.may_end_early(kind) && kind.target().is_some() {
        keys.key(
            "until_on_target",
            "whether `until` counts only if it is observed on the node that the fault has hit",
        )
        .flag(&mut extras.is_until_on_target, false)?;
    }
    if keys.is_given("linger") {
        require_until(keys, "linger")?;
    }
    if keys.is_given("until_on_target") && extras.is_until_on_target {
        require_until(keys, "until_on_target")?;
    }
    if matches!(kind, FaultKind::Disk(DiskKind::Lie { .. })) {
        keys.key("file", "the only file whose syncs lie; 0 is the main file")
            .default_in_words("all files")
            .file(&mut extras.file)?;
        keys.key(
            "region",
            "only syncs of a write into these bytes lie, such as \"0B..4KiB\" or \"90%..100%\" of the file",
        )
        .region(&mut extras.region)?;
    }
    if matches!(kind, FaultKind::Disk(DiskKind::Rot { .. })) {
        keys.key("file", "the file to hit; 0 is the main file")
            .default_in_words("any one")
            .file(&mut extras.file)?;
        keys.key(
            "region",
            "the bytes to hit, such as \"0B..4KiB\" or \"90%..100%\" of the file",
        )
        .region(&mut extras.region)?;
    }
    keys.key(
        "stream",
        "the number of the fault's random stream; set it to keep a seed's draws when other faults come or go",
    )
    .default_in_words("the fault's position, from 0")
    .optional_count(&mut extras.stream, 1, 0..=9_999)?;
    Ok(())
}

/// Refuses a `max_down` under which the fault's own group could never go down.
fn check_room_for_group(keys: &Keys<'_>, kind: &FaultKind, extras: &FaultExtras) -> Result<()> {
    let max_down = match kind {
        FaultKind::Crash { max_down, .. } => *max_down,
        _ => extras.max_down,
    };
    let size = extras.group.len();
    let (Some(section), Some(max_down)) = (keys.reading(), max_down.filter(|max_down| *max_down < size)) else {
        return Ok(());
    };
    Err(ReadError::unfit(
        section.mark_of(&["max_down"]),
        format!(
            "`{}` is {max_down}, and `target` takes {size} nodes down at once",
            section.path("max_down")
        ),
        format!("write {size} or more, or leave it out"),
    ))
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

/// Declares the `target` of a fault that destroys data.
fn declare_victim(
    keys: &mut Keys<'_>,
    victim: &mut Option<u32>,
    group: &mut NodeGroup,
    cluster: &Cluster,
) -> Result<()> {
    let mut target = victim.map_or(Target::Any, Target::Node);
    keys.key(
        "target",
        "the nodes to hit, such as n2 or \"n0 n1\", which then count towards `budget.damage`; or any within it",
    )
    .written_if(victim.is_some())
    .target(&mut target, group, cluster)?;
    *victim = match target {
        Target::Any => None,
        Target::Node(node) => Some(node),
        Target::Leader | Target::Backup | Target::Observed => {
            let path = keys.section.path("target");
            return Err(ReadError::unfit(
                keys.section.mark_of(&["target"]),
                format!("`{path}` is \"{target}\", but the nodes that may lose data are fixed before the run"),
                "write \"any\" or a name such as \"n0\"; an [[operator]] with `transfer` can make that node the leader",
            ));
        }
    };
    Ok(())
}

impl Key<'_, '_> {
    /// The number of a file, or `None` if the key is not given.
    fn file(self, field: &mut Option<FileId>) -> Result<()> {
        let mut number = field.map(|file| file.0.into());
        self.optional_count(&mut number, 0, 0..=u16::MAX.into())?;
        *field = number.map(|number| FileId(number as u16));
        Ok(())
    }

    /// A part of a file, or `None` for "any".
    fn region(self, field: &mut Option<FileRegion>) -> Result<()> {
        match self.pass() {
            Pass::Read => {
                *field = self.read(None, &|node, path| match value::text(node, path, "\"any\"")? {
                    "any" => Ok(None),
                    text => parse_region(text, path, node.mark).map(Some),
                })?;
            }
            Pass::Write => match field {
                Some(region) => self.write(quoted(&region.to_string())),
                None => self.write(quoted("any")),
            },
            Pass::Describe => self.describe(Form::WordOr(vec!["any"], REGION_EXAMPLE), "any"),
        }
        Ok(())
    }
}

fn parse_region(text: &str, path: &str, mark: SourceMark) -> Result<FileRegion> {
    let instead = format!("write a range of bytes such as \"{REGION_EXAMPLE}\", or of shares such as \"90%..100%\"");
    let is_share = text.ends_with('%') || text.ends_with("ppm");
    let (family, max) = if is_share {
        (&RATIO, WHOLE.into())
    } else {
        (&SIZE, OFFSET_MAX)
    };
    let (start, end) = quantity::parse_range(family, text).map_err(|error| {
        let path = path.to_owned();
        let instead = instead.clone();
        ReadError::new(mark, Problem::Quantity { path, error, instead })
    })?;
    let refuse = |why: &str| ReadError::unfit(mark, format!("`{path}` is \"{}\", {why}", shown(text)), &instead);
    if start >= end {
        return Err(refuse("which is empty, since a region ends before its second value"));
    }
    let bound = |value: i128| {
        let within = u64::try_from(value).ok().filter(|value| *value <= max);
        within.ok_or_else(|| {
            refuse(&format!(
                "and must lie between 0 and {}",
                quantity::format(family, max.into())
            ))
        })
    };
    let start = bound(start)?;
    let end = bound(end)?;
    let share = |ppm: u64| Ratio::from_ppm(ppm as u32);
    Ok(match is_share {
        true => FileRegion::Share {
            start: share(start),
            end: share(end),
        },
        false => FileRegion::Bytes { start, end },
    })
}

/// Returns whether a fault of this kind affects links, and begins at one moment.
fn may_take_turns(kind: &FaultKind) -> bool {
    matches!(
        kind,
        FaultKind::Partition { .. }
            | FaultKind::CutClients { .. }
            | FaultKind::CutLinks { .. }
            | FaultKind::Isolate { .. }
            | FaultKind::OneWay { .. }
            | FaultKind::Impair { .. }
            | FaultKind::Clog { .. }
            | FaultKind::ClogLink { .. }
            | FaultKind::Hold { .. }
    )
}

fn declare_around_observed(keys: &mut Keys<'_>, is_around_observed: &mut bool, split: &Split) -> Result<()> {
    const KEY: &str = "around_observed";
    keys.key(
        KEY,
        "with `when` and an even or minority `split`, whether the observed node is in the smaller group",
    )
    .flag(is_around_observed, false)?;
    let fits = keys.is_given("when") && matches!(split, Split::Even | Split::Minority);
    if keys.is_given(KEY) && *is_around_observed && !fits {
        return Err(ReadError::unfit(
            keys.section.mark_of(&[KEY]),
            format!(
                "`{}` needs an observed node and a smaller group",
                keys.section.path(KEY)
            ),
            if keys.is_given("when") {
                "write split = \"even\" or \"minority\""
            } else {
                "write `when` with a situation in place of `at` or `every`"
            },
        ));
    }
    Ok(())
}
