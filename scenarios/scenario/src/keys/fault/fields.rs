//! Reads, writes and documents the keys that the description of a kind lists, each by its syntax.

use crate::keys::fault::call::{check_call, declare_effect, declare_selector};
use crate::keys::fault::hold_thread::declare_thread;
use crate::keys::fault::impair::{declare_impaired, declare_impairment};
use crate::keys::fault::shared::{declare_target, declare_targets, declare_victims};
use crate::keys::fault::stop::{declare_rolled, declare_signalling};
use crate::keys::form::Form;
use crate::keys::pass::{Keys, Pass};
use crate::spec::fault::description::{DownLimit, Field};
use crate::spec::fault::{FaultKind, Identity, Split, When};
use crate::spec::flips::{Flips, parse_flips};
use crate::spec::limits::MAX_NODES;
use crate::spec::named::{LINKS_EXAMPLE, NamedLinks, is_node_name, parse_groups, parse_links};
use crate::spec::range::OffsetRange;
use crate::spec::scenario::Scenario;
use crate::spec::sections::Cluster;
use crate::syntax::document::TomlNode;
use crate::syntax::error::{ReadError, Result};
use crate::syntax::section::Section;
use crate::syntax::units::{HOUR, WHOLE};
use crate::syntax::value::{self, quoted, unknown_word};
use crate::syntax::words::{list_words, meaning_of, word_for};

const SPLITS: [(&str, Split); 6] = [
    ("random", Split::Random),
    ("even", Split::Even),
    ("minority", Split::Minority),
    ("thirds", Split::Thirds),
    ("ring", Split::Ring),
    ("bridge", Split::Bridge),
];

/// Declares the keys of a kind. To be read or described, it must have its defaults.
pub(super) fn declare_fields(keys: &mut Keys<'_>, kind: &mut FaultKind, when: When, scenario: &Scenario) -> Result<()> {
    let mut fields = Vec::new();
    kind.visit_keys(&mut |name, field| fields.push((name, field)));
    for (name, field) in fields {
        declare_field(keys, name, field, when, scenario)?;
    }
    let Some(section) = keys.reading() else { return Ok(()) };
    check_room_for_group(&section, *kind)?;
    match *kind {
        FaultKind::Wipe { identity, .. } => check_identity(&section, identity, &scenario.cluster),
        FaultKind::Partition {
            split,
            is_around_observed: true,
            ..
        } => check_around_observed(&section, &split, when),
        FaultKind::Call { .. } => check_call(&section, *kind, &scenario.known),
        _ => Ok(()),
    }
}

fn declare_field(
    keys: &mut Keys<'_>,
    name: &'static str,
    field: Field<'_>,
    when: When,
    scenario: &Scenario,
) -> Result<()> {
    match field {
        Field::Flag(flag, about) => keys.key(name, about).flag(flag, *flag),
        Field::Count(count, bounds, about) => keys.key(name, about).count(count, *count, bounds),
        Field::Probability(ppm, about) => keys.key(name, about).ratio(ppm, *ppm, 0..=WHOLE),
        Field::Word(value, about) => {
            let mut word = value.get();
            keys.key(name, about).one_of(&mut word, value.get(), &value.list())?;
            value.set(word);
            Ok(())
        }
        Field::Length(lasts, about) => keys.key(name, about).lasts(lasts),
        Field::Durations(range, about) | Field::Gap(range, about) => {
            keys.key(name, about).durations(range, *range, 0..=HOUR)
        }
        Field::Node(target) => declare_target(keys, target, scenario),
        Field::Nodes(target) => declare_targets(keys, target, scenario),
        Field::Victims(victims) => declare_victims(keys, victims, scenario),
        Field::Thread(target) => declare_thread(keys, target, when, scenario),
        Field::Signalling(signalling) => declare_signalling(keys, signalling, scenario),
        Field::Rolled(rolled) => declare_rolled(keys, rolled, scenario),
        Field::Selector(selector, about, example) => declare_selector(keys, name, selector, about, example),
        Field::Effect(effect) => declare_effect(keys, effect),
        Field::MaxDown(max_down, default) => keys
            .key(
                name,
                "skips a crash that would leave more nodes down than this; the largest limit of any fault applies",
            )
            .default_in_words(match default {
                DownLimit::One => "1",
                DownLimit::Half => "half of the nodes, at least 1",
            })
            .optional_count(max_down, 1, 1..=MAX_NODES),
        Field::MaxStopped(max_down) => keys
            .key(
                name,
                "skips a stop while this many nodes are down or have a stopped process other than a dependency",
            )
            .default_in_words("no limit")
            .optional_count(max_down, 1, 1..=MAX_NODES),
        Field::Split(split) => declare_split(keys, split, scenario),
        Field::Links(links) => declare_links(keys, links, scenario),
        Field::Impaired(links) => declare_impaired(keys, links, scenario),
        Field::Impairment(by) => declare_impairment(keys, by),
        Field::Message(message) => declare_message(keys, message, scenario.known.message_kinds),
        Field::Flips(flips) => declare_flips(keys, flips),
        Field::Step(by) => declare_step(keys, by),
        Field::Drift(ppm) => keys
            .key(
                name,
                "the largest error of the clock's rate, in either direction (required)",
            )
            .required("drift = \"500ppm\", how far the clock's rate goes off")?
            .without_default()
            .ratio(ppm, 1, 1..=100_000),
        Field::File(file, about, default) => keys.key(name, about).default_in_words(default).file(file),
        Field::Region(region, about) => keys.key(name, about).region(region),
    }
}

fn declare_links(keys: &mut Keys<'_>, links: &mut NamedLinks, scenario: &Scenario) -> Result<()> {
    let given = keys
        .key(
            "links",
            "the links to cut: \"n0-n1\" both ways, \"n0>n1\" one way (required)",
        )
        .required("links = [\"n0-n1\"], the links that are cut")?
        .texts(Some(&links.names()), LINKS_EXAMPLE)?;
    if let Some(words) = given {
        *links = parse_links(&keys.section, &words, scenario.roster())?;
    }
    Ok(())
}

const GROUPS_EXAMPLE: &str = "n0 n1 | n2";

fn declare_split(keys: &mut Keys<'_>, split: &mut Split, scenario: &Scenario) -> Result<()> {
    let key = keys.key("split", "the shape of the partition, or its groups by name");
    match key.pass() {
        Pass::Read => *split = key.read(Split::Random, &|node, path| parse_split(node, path, scenario))?,
        Pass::Write => match split {
            Split::Named(groups) => key.write(quoted(&groups.to_string())),
            shape => key.write(quoted(word_for(&SPLITS, shape))),
        },
        Pass::Describe => key.describe(Form::WordOr(list_words(&SPLITS), GROUPS_EXAMPLE), "random"),
    }
    Ok(())
}

fn parse_split(node: &TomlNode, path: &str, scenario: &Scenario) -> Result<Split> {
    let text = value::text(node, path, "\"random\"")?;
    if let Some(shape) = meaning_of(&SPLITS, text) {
        return Ok(shape);
    }
    // A text that looks like groups gets the errors of groups. Any other is taken for a misspelt shape.
    let first = text.split(['|', ' ', ',']).find(|name| !name.is_empty());
    if text.contains('|') || first.is_some_and(|name| is_node_name(name) || scenario.roster().find(name).is_some()) {
        return parse_groups(node.mark, path, text, scenario.roster()).map(Split::Named);
    }
    let mut expected = list_words(&SPLITS);
    expected.push(GROUPS_EXAMPLE);
    Err(unknown_word(node.mark, path, text, &expected))
}

/// Declares `message`, which must be one of the system's `kinds` of message.
fn declare_message(keys: &mut Keys<'_>, message: &mut Option<&'static str>, kinds: &[&'static str]) -> Result<()> {
    let key = keys
        .key("message", "the kind of message to hold")
        .default_in_words("every kind");
    if let Some(node) = key.given()
        && kinds.is_empty()
    {
        let what = format!("`{}` names a kind of message, and the system names none", key.path());
        let remedy = "leave it out: messages of every kind are held";
        return Err(ReadError::unfit(node.mark, what, remedy));
    }
    let has_value = message.is_some() || key.given().is_some();
    let mut kind = message.unwrap_or_default();
    key.written_if(has_value).one_of(&mut kind, "", kinds)?;
    *message = has_value.then_some(kind);
    Ok(())
}

fn declare_flips(keys: &mut Keys<'_>, flips: &mut Flips) -> Result<()> {
    let given = keys
        .key(
            "flips",
            "the settings to flip, out of pre-vote, check-quorum, batches, window and compression",
        )
        .default_in_words("all")
        .texts(Some(&flips.names()), "[\"pre-vote\", \"batches\"]")?;
    if let Some(section) = keys.reading() {
        *flips = match given {
            Some(words) => parse_flips(&section, words)?,
            None => Flips::ALL,
        };
    }
    Ok(())
}

fn declare_step(keys: &mut Keys<'_>, by: &mut OffsetRange) -> Result<()> {
    let hour = HOUR.cast_signed();
    keys.key("by", "how far the clock jumps, backwards if negative (required)")
        .required("by = \"-500ms..500ms\", how far the clock jumps")?
        .offsets(by, -hour..=hour)?;
    if let Some(section) = keys.reading()
        && by.min_ns == 0
        && by.max_ns == 0
    {
        return Err(ReadError::unfit(
            section.mark_of(&["by"]),
            format!("`{}` moves no clock", section.path("by")),
            "write a range such as \"-500ms..500ms\", how far the clock jumps, or remove the fault",
        ));
    }
    Ok(())
}

fn check_identity(section: &Section<'_>, identity: Identity, cluster: &Cluster) -> Result<()> {
    if identity == Identity::New && section.get("when").is_some() {
        return Err(ReadError::unfit(
            section.mark_of(&["when"]),
            format!(
                "`{}` waits for a situation, and the operator must know beforehand whom to replace",
                section.path("when")
            ),
            "write `at` or `every` in its place, or identity = \"old\"",
        ));
    }
    if identity == Identity::New && cluster.spares.smallest() == 0 {
        return Err(ReadError::unfit(
            section.mark_of(&["identity", "kind"]),
            "a node that comes back under a new name takes that of a spare, and `cluster.spares` may be 0",
            "write spares = 1 or more in [cluster], or identity = \"old\"",
        ));
    }
    Ok(())
}

fn check_around_observed(section: &Section<'_>, split: &Split, when: When) -> Result<()> {
    const KEY: &str = "around_observed";
    let remedy = match (when, split) {
        (When::Reached(_), Split::Even | Split::Minority) => return Ok(()),
        (When::Reached(_), _) => "write split = \"even\" or \"minority\"",
        _ => "write `when` with a situation in place of `at` or `every`",
    };
    let what = format!("`{}` needs an observed node and a smaller group", section.path(KEY));
    Err(ReadError::unfit(section.mark_of(&[KEY]), what, remedy))
}

/// Refuses a `max_down` under which the fault's own group could never go down.
fn check_room_for_group(section: &Section<'_>, mut kind: FaultKind) -> Result<()> {
    let size = kind.group().len();
    let mut limit = None;
    kind.visit_keys(&mut |_, field| {
        if let Field::MaxDown(max_down, _) | Field::MaxStopped(max_down) = field {
            limit = *max_down;
        }
    });
    let Some(max_down) = limit.filter(|max_down| *max_down < size) else {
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
