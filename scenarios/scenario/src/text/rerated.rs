//! Adjusts the rates in `[expect]` when an override changes what a swarm draws from.
//!
//! A file's rates hold for its own share and classes. For a different share, they are scaled to a lower bound, assuming
//! that no goal needs more than three classes to be on, or off. For different classes, nothing can be inferred, and the
//! user must supply the expectations.

use crate::spec::rate::{Expected, Rate};
use crate::spec::scenario::Scenario;
use crate::spec::sections::Swarm;
use crate::syntax::units::WHOLE;

/// The maximum number of classes assumed to be on together, or off together, for a goal to be met.
const CLASSES_TOGETHER: u32 = 3;

/// Adjusts a scenario's rates for overrides of `[swarm]`. `of_file` is that section before the overrides.
pub(crate) fn rerate(scenario: &mut Scenario, of_file: Option<&Swarm>, overrides: &[(String, String)]) {
    let Some(swarm) = &scenario.swarm else { return };
    let factor = match of_file {
        Some(file)
            if (&file.classes, file.pairwise, &file.favour) == (&swarm.classes, swarm.pairwise, &swarm.favour) =>
        {
            factor(file.share_ppm, swarm.share_ppm)
        }
        _ => (0, 1),
    };
    if factor.0 == factor.1 {
        return;
    }
    let is_set = |key: &str| overrides.iter().any(|(path, _)| path == key || path == "expect");
    let expect = &mut scenario.expect;
    if !is_set("expect.fired") {
        expect.fired = expect.fired.take().map(|fired| scaled(fired, factor));
    }
    if !is_set("expect.reach") {
        expect.reach = scaled(std::mem::take(&mut expect.reach), factor);
    }
}

/// Returns the worst-case factor by which rates drop under a different share, as `(numerator, denominator)`.
fn factor(of_file: u32, now: u32) -> (u64, u64) {
    let (less, more) = if now < of_file {
        (now, of_file)
    } else {
        (WHOLE - now, WHOLE - of_file)
    };
    // Both at 100%.
    if less == more {
        return (1, 1);
    }
    let power = |ppm: u32| u64::from(ppm).pow(CLASSES_TOGETHER);
    (power(less), power(more))
}

/// Scales every rate by a factor, dropping entries that become too rare to express as a rate.
fn scaled(all: Vec<Expected>, (times, by): (u64, u64)) -> Vec<Expected> {
    let scale = |expected: Expected| {
        let rate = expected.rate.unwrap_or(Rate::NAMED);
        let millionths = u128::from(rate.of) * u128::from(WHOLE) * u128::from(times) / u128::from(by);
        let millionths = u32::try_from(millionths / u128::from(rate.runs)).ok()?;
        (millionths > 0).then_some(Expected {
            rate: Some(Rate {
                of: millionths,
                runs: WHOLE,
            }),
            ..expected
        })
    };
    all.into_iter().filter_map(scale).collect()
}
