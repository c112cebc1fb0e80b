//! The keys and settings of disk faults.

use super::{Kind, lasts, target};
use crate::format::Result;
use crate::format::disk_fault::{DiskKind, RotForm};
use crate::format::fault::FaultKind;
use crate::format::read::section::Section;
use crate::format::spec::Cluster;

pub(crate) const KINDS: [Kind; 6] = [
    ("disk-error", &["kind", "at", "every", "for", "target"]),
    ("disk-full", &["kind", "at", "every", "for", "target"]),
    ("disk-stall", &["kind", "at", "every", "for", "target"]),
    ("disk-lie", &["kind", "at", "every", "for", "target", "file", "region"]),
    ("disk-rot", &["kind", "at", "every", "how", "target", "file", "region"]),
    ("disk-misdirect", &["kind", "at", "every", "target"]),
];

pub(crate) const ROT_FORMS: [(&str, RotForm); 4] = [
    ("any", RotForm::Any),
    ("bits", RotForm::Bits),
    ("sector", RotForm::Sector),
    ("tail", RotForm::Tail),
];

/// Reads the settings of `kind`, or returns `None` if it is not a disk fault.
pub(crate) fn settings(section: &Section<'_>, kind: &str, cluster: &Cluster) -> Result<Option<FaultKind>> {
    let target = || target(section, cluster);
    let lasts = || lasts(section);
    Ok(Some(FaultKind::Disk(match kind {
        "disk-error" => DiskKind::Error {
            target: target()?,
            lasts: lasts()?,
        },
        "disk-full" => DiskKind::Full {
            target: target()?,
            lasts: lasts()?,
        },
        "disk-stall" => DiskKind::Stall {
            target: target()?,
            lasts: lasts()?,
        },
        "disk-lie" => DiskKind::Lie { lasts: lasts()? },
        "disk-rot" => DiskKind::Rot {
            form: section.word("how", RotForm::Any, &ROT_FORMS)?,
        },
        "disk-misdirect" => DiskKind::Misdirect,
        _ => return Ok(None),
    })))
}
