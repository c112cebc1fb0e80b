//! Types, parsing and serialization for `kind = "impair"`, which temporarily degrades links.
//!
//! This module describes which links are degraded and how. The simulator applies the effect to messages.

use super::Result;
use super::error::ReadError;
use super::fault::{Side, Target};
use super::named::{self, Groups, NamedLinks};
use super::read::fault::{SIDES, target};
use super::read::section::Section;
use super::read::{MINUTE, WHOLE};
use super::spec::{Cluster, DurationRange};
use super::write::{Writer, word};

/// Which links are impaired.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Impaired {
    /// `target`: the links between one node and the others.
    Around {
        /// The affected node; default `any`.
        target: Target,
        /// `side`: outgoing messages, incoming messages or both; default `both`.
        side: Side,
        /// `clients`: whether the node's links to clients are impaired too; default false.
        clients: bool,
    },
    /// `between = "n0 n1 | n2"`: the links between groups, in both directions.
    Between(Groups),
    /// `links = ["n0-n1", "n2>n1"]`: an explicit list of links.
    Links(NamedLinks),
}

/// How links are degraded. At least one field differs from its default.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Impairment {
    /// `loss`: the share of messages (ppm) lost on top of the network's own loss; default 0. Client connections lose
    /// none.
    pub loss_ppm: u32,
    /// `latency`: extra latency per message; up to 10 min; default 0.
    pub latency: DurationRange,
    /// `bandwidth`: bytes per second in each direction of a link, 64 B to 1,024 MiB; default `None` ("off"), meaning
    /// unlimited. `network.queue` and `network.queue_bytes` bound the backlog.
    pub bandwidth: Option<u64>,
}

/// Reads the keys that select the links.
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
        return Err(ReadError::unfit(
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

/// Reads `loss`, `latency` and `bandwidth`.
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
            "loss = \"20%\", latency = \"50ms..200ms\" or bandwidth = \"64KiB\", how the links are degraded",
        ));
    };
    Err(ReadError::unfit(
        section.mark_of(&[key]),
        format!("`{}` impairs no link", section.path(key)),
        "write loss = \"20%\", latency = \"50ms..200ms\" or bandwidth = \"64KiB\", or remove the fault",
    ))
}

/// Writes the links and the impairment, except for `target`.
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
