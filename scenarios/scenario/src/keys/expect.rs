//! The keys of `[expect]`.

use crate::keys::form::Form;
use crate::keys::pass::{Keys, Pass};
use crate::spec::fault::{Fault, When};
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Expect, ProgressDemand, Verdict};
use crate::syntax::document::TomlNode;
use crate::syntax::error::{ReadError, Result};
use crate::syntax::quantity::{DURATION, duration};
use crate::syntax::units::{HOUR, MILLISECOND};
use crate::syntax::value::{self, OFF, quoted, unknown_word};

const AUTO: &str = "auto";

const VERDICTS: [(&str, Verdict); 4] = [
    ("pass", Verdict::Pass),
    ("safety-violation", Verdict::SafetyViolation),
    ("liveness-violation", Verdict::LivenessViolation),
    ("inconclusive", Verdict::Inconclusive),
];

pub(super) fn declare_expect(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    declare_never(keys, scenario)?;
    declare_known(keys, scenario)?;
    let known = &scenario.known;
    let expect = &mut scenario.expect;
    let listed = keys
        .key("properties", "the properties to check")
        .default_in_words("all")
        .names(Some(&expect.properties), known.properties, "[\"election-safety\"]")?;
    // This key is never written, because `properties` holds only what is left.
    let skipped = keys
        .key("skip", "the properties to leave out, even if `properties` lists them")
        .names(None, known.properties, "[\"recovers\"]")?
        .unwrap_or_default();
    let fired = keys
        .key("fired", "the fault classes that must fire during a sweep")
        .names_with_rates(expect.fired.as_deref(), known.fault_classes, "[\"crash\"]")?;
    let reach = keys
        .key("reach", "the situations that a sweep must reach")
        .names_with_rates(Some(&expect.reach), known.situations, "[\"two-leaders\"]")?;
    if keys.pass == Pass::Read {
        expect.properties = listed.unwrap_or_else(|| known.properties.iter().map(|&name| name.to_owned()).collect());
        expect.properties.retain(|name| !skipped.contains(name));
        expect.fired = fired;
        expect.reach = reach.unwrap_or_default();
    }
    keys.key("verdict", "how runs are expected to end")
        .word(&mut expect.verdict, Verdict::Pass, &VERDICTS)?;
    keys.key(
        "online",
        "whether responses are checked during the run rather than only at its end",
    )
    .flag(&mut expect.online, true)?;
    keys.key(
        "generic",
        "whether the scenario is meant for any system; if so, a fault that never has an effect is reported, but does \
         not make the sweep inconclusive",
    )
    .flag(&mut expect.is_generic, false)?;
    declare_promises(keys, expect)
}

fn declare_never(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    let expect = &mut scenario.expect;
    let given = keys
        .key("never", "the situations that fail a run if it reaches them")
        .names(Some(&expect.never), scenario.known.situations, "[\"two-leaders\"]")?;
    if let Some(never) = given {
        expect.never = never;
    }
    let is_used = !expect.never.is_empty();
    let default = if is_used { first_fault_ns(&scenario.faults) } else { 0 };
    keys.key("never_from", "the time from which `never` applies")
        .default_in_words("the earliest time that a fault with `at` or `every` can fire, or else 0ms")
        .written_if(is_used)
        .duration(&mut expect.never_from_ns, default, 0..=HOUR)?;
    if !is_used && keys.is_given("never_from") {
        return Err(ReadError::unfit(
            keys.section.mark_of(&["never_from"]),
            "`expect.never_from` is set, but `expect.never` names nothing",
            "name situations in `never`, or remove `never_from`",
        ));
    }
    Ok(())
}

fn declare_known(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    let known = &mut scenario.expect.known_failures;
    let given = keys
        .key(
            "known",
            "the signatures of failures that are counted and shown, but leave the exit code alone",
        )
        .texts(Some(known), "[\"keeps-running/stops/redis\"]")?;
    for (signature, mark) in given.unwrap_or_default() {
        if signature.trim() != signature || signature.is_empty() || signature.ends_with('/') {
            return Err(ReadError::unfit(
                mark,
                format!("{} in `expect.known` is no signature", quoted(signature)),
                "copy one from a report, whole or up to one of its slashes, as in \"test/audit\"",
            ));
        }
        known.push(signature.to_owned());
    }
    Ok(())
}

/// Returns the earliest time at which a fault with `at` or `every` can fire, or 0 if there is none.
fn first_fault_ns(faults: &[Fault]) -> u64 {
    let starts = faults.iter().filter_map(|fault| match fault.when {
        When::At { ns } => Some(ns),
        When::Every(pause) => Some(pause.min_ns),
        When::Reached(_) => None,
    });
    starts.min().unwrap_or(0)
}

/// Declares the keys that hold a system to its own promises.
fn declare_promises(keys: &mut Keys<'_>, expect: &mut Expect) -> Result<()> {
    keys.key(
        "bounded",
        "whether each node's log and disk must shrink after recovery to the size that `System::footprint` promises",
    )
    .flag(&mut expect.is_growth_bounded, false)?;
    keys.key(
        "steady",
        "whether the promises of `System::steadiness`, such as keeping its leader, are checked until the first fault",
    )
    .flag(&mut expect.is_steady, false)?;
    declare_demand(
        keys,
        "progress",
        "how long writes may fail while clients can reach a healthy, connected majority; `auto` derives it from the \
         timeouts",
        &mut expect.progress,
    )?;
    declare_demand(
        keys,
        "catch_up",
        "how long a follower may lag under load after its link could have brought it up to date; `auto` derives it \
         from the timeouts",
        &mut expect.catch_up,
    )
}

fn declare_demand(
    keys: &mut Keys<'_>,
    name: &'static str,
    about: &'static str,
    demand: &mut ProgressDemand,
) -> Result<()> {
    let key = keys.key(name, about);
    match key.pass() {
        Pass::Read => *demand = key.read(ProgressDemand::Off, &read_progress)?,
        Pass::Write => match *demand {
            ProgressDemand::Off => key.write(quoted(OFF)),
            ProgressDemand::Auto => key.write(quoted(AUTO)),
            ProgressDemand::Within(bound_ns) => key.write(quoted(&duration(bound_ns))),
        },
        Pass::Describe => key.describe(Form::WordOr(vec![OFF, AUTO], "5s"), OFF),
    }
    Ok(())
}

fn read_progress(node: &TomlNode, path: &str) -> Result<ProgressDemand> {
    match value::text(node, path, "\"5s\", \"auto\" or \"off\"")? {
        OFF => Ok(ProgressDemand::Off),
        AUTO => Ok(ProgressDemand::Auto),
        word if word.starts_with(char::is_alphabetic) => Err(unknown_word(
            node.mark,
            path,
            word,
            &[OFF, AUTO, "a duration such as 5s"],
        )),
        _ => value::single(&DURATION, node, path, &(MILLISECOND..=HOUR)).map(ProgressDemand::Within),
    }
}
