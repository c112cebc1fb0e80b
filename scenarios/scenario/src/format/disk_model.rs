//! The keys that put a page cache and a directory between a process and its disk, and those that aim a disk fault at a
//! file and a region. `Disk` and `Fault` have no room for them, so they are kept in the scenario's `Settings`.

use super::error::{Problem, ReadError, shown};
use super::quantity::{self, RATIO, SIZE};
use super::read::WHOLE;
use super::read::document::SourceMark;
use super::read::section::Section;
use super::write::Writer;
use super::{DiskKind, FaultExtras, FaultKind, Result, Scenario};
use simulator::{DiskModel, FaultAim, FileId, FileRegion, Ratio};

/// The largest offset in a region.
const OFFSET_MAX: u64 = 1 << 40;
const REGION_EXAMPLE: &str = "0B..4KiB";

impl Scenario {
    /// Returns `disk.kill`, `disk.phantom` and `disk.directory_sync`.
    pub fn disk_model(&self) -> DiskModel {
        self.settings.disk_model
    }

    /// Sets the keys that [`disk_model`](Self::disk_model) returns.
    #[doc(hidden)]
    pub fn set_disk_model(&mut self, model: DiskModel) {
        self.settings.disk_model = model;
    }

    /// Returns the aim of the fault at `index`, which may be past the last one.
    #[doc(hidden)]
    pub fn find_aim(&self, index: usize) -> FaultAim {
        let (extras, kind) = (self.extras(index), self.faults.get(index).map(|fault| fault.kind));
        let mut aim = FaultAim::default();
        (aim.file, aim.region) = (extras.file, extras.region);
        aim.cuts_power = matches!(kind, Some(FaultKind::PowerLoss { .. }));
        aim
    }
}

/// Reads the model's keys from `[disk]`.
pub(super) fn read_model(section: &Section<'_>) -> Result<DiskModel> {
    let mut model = DiskModel::default();
    model.kill = Ratio::from_ppm(section.ratio("kill", 0, 0..=WHOLE)?);
    model.phantom = Ratio::from_ppm(section.ratio("phantom", 0, 0..=WHOLE)?);
    model.directory_sync = section.flag("directory_sync", false)?;
    Ok(model)
}

/// Writes the keys that are in use. The others are left out, so that a scenario without them keeps its text.
pub(super) fn write_model(out: &mut Writer<'_>, model: DiskModel) {
    for (key, ratio) in [("kill", model.kill), ("phantom", model.phantom)] {
        if !ratio.is_zero() || out.has_list(key) {
            out.ratio(key, ratio.ppm());
        }
    }
    if model.directory_sync || out.has_list("directory_sync") {
        out.raw("directory_sync", model.directory_sync);
    }
}

/// Reads `file` and `region`, if this kind of fault has them.
pub(super) fn read_aim(section: &Section<'_>, kind: &FaultKind, extras: &mut FaultExtras) -> Result<()> {
    if !matches!(kind, FaultKind::Disk(DiskKind::Lie { .. } | DiskKind::Rot { .. })) {
        return Ok(());
    }
    let file = section.count("file", 0, 0..=u16::MAX.into())?;
    extras.file = section.get("file").and_then(|_| file.try_into().ok()).map(FileId);
    extras.region = section.word_or("region", None, &[("any", None)], REGION_EXAMPLE, |node, path, text| {
        Some(parse_region(text, path, node.mark).map(Some))
    })?;
    Ok(())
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
        let (path, instead) = (path.to_owned(), instead.clone());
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
    let (start, end) = (bound(start)?, bound(end)?);
    let share = |ppm: u64| Ratio::from_ppm(ppm as u32);
    Ok(match is_share {
        true => FileRegion::Share {
            start: share(start),
            end: share(end),
        },
        false => FileRegion::Bytes { start, end },
    })
}

/// Writes `file` and `region`, if they are in use.
pub(super) fn write_aim(out: &mut Writer<'_>, extras: FaultExtras) {
    if let Some(file) = extras.file {
        out.raw("file", file.0);
    }
    if extras.region.is_some() || out.has_list("region") {
        let region = extras
            .region
            .map_or_else(|| "any".to_owned(), |region| region.to_string());
        out.text("region", &region);
    }
}
