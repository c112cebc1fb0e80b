//! The keys of `[swarm]`.

use crate::keys::blank::BLANK_SWARM;
use crate::keys::pass::Keys;
use crate::spec::scenario::Scenario;
use crate::syntax::error::{ReadError, Result};
use crate::syntax::units::WHOLE;

/// Declares the keys that [`Swarm`](crate::scenario::Swarm) holds. Reading them makes the scenario a swarm.
pub(super) fn declare_swarm(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    let known = &scenario.known;
    let swarm = scenario.swarm.get_or_insert(BLANK_SWARM);
    keys.key(
        "share",
        "with a [swarm] section, the probability that a seed enables each class",
    )
    .ratio(&mut swarm.share_ppm, 400_000, 1..=WHOLE)?;
    let classes = keys
        .key("classes", "the fault classes that a seed may enable")
        .default_in_words("all that suit the system")
        .names(swarm.classes.as_deref(), known.swarm_classes, "[\"crash\", \"loss\"]")?;
    keys.key(
        "pairwise",
        "whether each seed enables a few features and fault classes, chosen so that every pair occurs together in \
         some seed",
    )
    .flag(&mut swarm.pairwise, false)?;
    keys.key(
        "turnover",
        "the share of seeds in which leaders change all the time, at a pace measured from the system itself",
    )
    .ratio(&mut swarm.turnover_ppm, 0, 0..=WHOLE)?;
    keys.key(
        "beyond_assumptions",
        "whether seeds may draw what the system does not claim to survive, such as lost data",
    )
    .flag(&mut swarm.is_beyond_assumptions, false)?;

    let mut drawn = known.swarm_classes.to_vec();
    for setting in known.settings {
        if !setting.drawn_values().is_empty() {
            drawn.push(setting.name);
        }
    }
    let favour = keys
        .key(
            "favour",
            "classes and settings that a pairwise swarm also enables at random; `share` then applies only to \
             these",
        )
        .default_in_words("none")
        .written_if(swarm.pairwise)
        .names(Some(&swarm.favour), &drawn, "[\"crash\"]")?;

    let Some(section) = keys.reading() else { return Ok(()) };
    swarm.classes = classes;
    swarm.favour = favour.unwrap_or_default();
    if !swarm.pairwise && !swarm.favour.is_empty() {
        return Err(ReadError::unfit(
            section.mark_of(&["favour"]),
            "`swarm.favour` applies only to a pairwise swarm",
            "write pairwise = true, or remove `favour`",
        ));
    }
    Ok(())
}
