//! The keys `file` and `region`, which aim a fault at a part of a disk.

use crate::keys::form::Form;
use crate::keys::key::Key;
use crate::keys::pass::Pass;
use crate::syntax::error::{Problem, ReadError, Result, SourceMark, shown};
use crate::syntax::quantity::{self, RATIO, SIZE};
use crate::syntax::units::WHOLE;
use crate::syntax::value::{self, quoted};
use simulator::{FileId, FileRegion, Ratio};

/// The largest offset in a region.
const OFFSET_MAX: u64 = 1 << 40;

const REGION_EXAMPLE: &str = "0B..4KiB";

impl Key<'_, '_> {
    /// The number of a file, or `None` if the key is not given.
    pub(super) fn file(self, field: &mut Option<FileId>) -> Result<()> {
        let mut number = field.map(|file| file.0.into());
        self.optional_count(&mut number, 0, 0..=u16::MAX.into())?;
        *field = number.map(|number| FileId(number as u16));
        Ok(())
    }

    /// A part of a file, or `None` for "any".
    pub(super) fn region(self, field: &mut Option<FileRegion>) -> Result<()> {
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
