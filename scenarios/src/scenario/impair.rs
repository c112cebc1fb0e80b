//! `kind = "impair"`: links that are worse than usual for a while. Type, reading, writing.
//!
//! Owns which links, and by what they are worse; what that does to a message is the simulator's.

use super::Result;
use super::error::Misfit;
use super::fault::{Side, Target};
use super::named::{self, Groups, NamedLinks};
use super::read::{MINUTE, WHOLE};
use super::read_fault::{SIDES, target};
use super::section::Section;
use super::spec::{Cluster, DurationRange};
use super::write::{Writer, word};

/// Which links are impaired.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Impaired {
    /// `target`: those between one node and the others.
    Around {
        /// Which node; default `any`.
        target: Target,
        /// `side`: for what it sends, what it receives, or both; default `both`.
        side: Side,
        /// `clients`: whether those between it and the clients are too; default false.
        clients: bool,
    },
    /// `between = "n0 n1 | n2"`: those from group to group, both ways.
    Between(Groups),
    /// `links = ["n0-n1", "n2>n1"]`: these.
    Links(NamedLinks),
}

/// By what links are worse than usual; at least one of these is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Impairment {
    /// `loss`: share of messages (ppm) that are lost beside those that the network loses; default 0. Connections of
    /// clients lose none.
    pub loss_ppm: u32,
    /// `latency`: what is added to the latency of each message; up to 10 min; default 0.
    pub latency: DurationRange,
    /// `bandwidth`: bytes per second that each direction of a link carries, 64 B to 1,024 MiB; `None`, written "off",
    /// is the default: no bound. What waits is bounded by `network.queue` and `network.queue_bytes`.
    pub bandwidth: Option<u64>,
}

/// Reads which links.
pub(super) fn links(section: &Section<'_>, cluster: &Cluster) -> Result<Impaired> {
    let around = Impaired::Around {
        target: target(section, cluster)?,
        side: section.word("side", Side::Both, &SIDES)?,
        clients: section.flag("clients", false)?,
    };
    let between = between(section, cluster)?;
    let links = named::links(section, cluster)?;
    let named: Vec<&str> = ["between", "links"]
        .into_iter()
        .filter(|key| section.get(key).is_some())
        .collect();
    let others = ["target", "side", "clients", "links"];
    if let Some(first) = named.first()
        && let Some(other) = others
            .into_iter()
            .find(|key| key != first && section.get(key).is_some())
    {
        return Err(Misfit::unfit(
            section.mark_of(&[other]),
            format!(
                "`{}` and `{}` both say which links are impaired",
                section.path(first),
                section.path(other)
            ),
            "keep one: `between` for groups, `links` for single links, or `target` with `side` and `clients` for those of one node",
        ));
    }
    Ok(between
        .map(Impaired::Between)
        .or(links.map(Impaired::Links))
        .unwrap_or(around))
}

fn between(section: &Section<'_>, cluster: &Cluster) -> Result<Option<Groups>> {
    let Some((text, mark)) = section.text("between", "\"n0 n1 | n2\"")? else {
        return Ok(None);
    };
    named::groups(mark, &section.path("between"), text, cluster).map(Some)
}

/// Reads by what.
pub(super) fn impairment(section: &Section<'_>) -> Result<Impairment> {
    let none = DurationRange { min_ns: 0, max_ns: 0 };
    let read = Impairment {
        loss_ppm: section.ratio("loss", 0, 0..=WHOLE)?,
        latency: section.durations("latency", none, 0..=10 * MINUTE)?,
        bandwidth: section.size_or_off("bandwidth", 64..=1 << 30)?,
    };
    if read.loss_ppm > 0 || read.latency.max_ns > 0 || read.bandwidth.is_some() {
        return Ok(read);
    }
    let is_given = |key: &&str| section.get(key).is_some();
    let Some(key) = ["loss", "latency", "bandwidth"].into_iter().find(is_given) else {
        return Err(section.missing(
            "loss",
            "loss = \"20%\", latency = \"50ms..200ms\" or bandwidth = \"64KiB\", by what links are worse",
        ));
    };
    Err(Misfit::unfit(
        section.mark_of(&[key]),
        format!("`{}` impairs no link", section.path(key)),
        "write loss = \"20%\", latency = \"50ms..200ms\" or bandwidth = \"64KiB\", or remove the fault",
    ))
}

/// Writes both, but for the target.
pub(super) fn write(out: &mut Writer<'_>, links: &Impaired, by: &Impairment) {
    match links {
        Impaired::Around { side, clients, .. } => {
            out.text("side", word(&SIDES, side));
            out.raw("clients", clients);
        }
        Impaired::Between(groups) => out.text("between", &groups.to_string()),
        Impaired::Links(links) => out.texts("links", &links.names()),
    }
    out.ratio("loss", by.loss_ppm);
    out.durations("latency", by.latency);
    out.size_or_off("bandwidth", by.bandwidth);
}
