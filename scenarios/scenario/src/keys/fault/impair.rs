//! The keys of `kind = "impair"`: which links are degraded, and how.

use crate::keys::fault::shared::declare_target;
use crate::keys::pass::Keys;
use crate::keys::world::LINK_BYTES;
use crate::spec::fault::description::Worded;
use crate::spec::fault::kinds::{CLIENTS, SIDE};
use crate::spec::impair::{Impaired, Impairment};
use crate::spec::named::{LINKS_EXAMPLE, parse_groups, parse_links};
use crate::spec::range::NO_TIME;
use crate::spec::scenario::Scenario;
use crate::spec::target::Side;
use crate::syntax::error::{ReadError, Result};
use crate::syntax::quantity::SIZE;
use crate::syntax::section::Section;
use crate::syntax::units::{MINUTE, WHOLE};

/// Declares the three ways to select links, of which a fault uses one.
pub(super) fn declare_impaired(keys: &mut Keys<'_>, impaired: &mut Impaired, scenario: &Scenario) -> Result<()> {
    let section = keys.section;
    // The reader starts from `Around`, and goes on to another variant if the file has its key.
    if let Impaired::Around { target, side, clients } = impaired {
        declare_target(keys, target, scenario)?;
        keys.key("side", SIDE).word(side, Side::Both, Side::WORDS)?;
        keys.key("clients", CLIENTS).flag(clients, false)?;
    }

    let groups = match impaired {
        Impaired::Between(groups) => Some(groups.to_string()),
        _ => None,
    };
    let key = keys.key(
        "between",
        "instead of `target`, the links between groups, such as \"n0 n1 | n2\"",
    );
    if let Some((text, mark)) = key.text(groups.as_deref(), "\"n0 n1 | n2\"")? {
        *impaired = Impaired::Between(parse_groups(mark, &section.path("between"), text, scenario.roster())?);
    }

    let links = match impaired {
        Impaired::Links(links) => Some(links.names()),
        _ => None,
    };
    let key = keys.key(
        "links",
        "instead of `target`, single links: \"n0-n1\" both ways, \"n0>n1\" one way",
    );
    if let Some(words) = key.texts(links.as_deref(), LINKS_EXAMPLE)? {
        *impaired = Impaired::Links(parse_links(&section, &words, scenario.roster())?);
    }
    check_one_selection(&section)
}

fn check_one_selection(section: &Section<'_>) -> Result<()> {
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
            "keep one: `between` for groups, `links` for single links, or `target` with `side` and \
             `clients` for those of one node",
        ));
    }
    Ok(())
}

pub(super) fn declare_impairment(keys: &mut Keys<'_>, by: &mut Impairment) -> Result<()> {
    keys.key("loss", "the share of messages lost on top of `network.loss`")
        .ratio(&mut by.loss_ppm, 0, 0..=WHOLE)?;
    keys.key("latency", "the extra delay of each message")
        .durations(&mut by.latency, NO_TIME, 0..=10 * MINUTE)?;
    keys.key("bandwidth", "the bytes per second in each direction of a link")
        .quantity_or_off(&SIZE, &mut by.bandwidth, LINK_BYTES)?;

    let Some(section) = keys.reading() else { return Ok(()) };
    if by.loss_ppm > 0 || by.latency.max_ns > 0 || by.bandwidth.is_some() {
        return Ok(());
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
