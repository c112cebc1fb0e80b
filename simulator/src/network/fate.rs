//! The draws that every message makes when it is sent, whatever the state of its link.

use super::NetworkConfig;
use crate::decision::{DecisionScope, Topic};
use crate::id::Endpoint;
use crate::latency::Latency;
use crate::random::{Generator, Ratio, Stream};
use crate::time::Duration;
use std::hint::cold_path;

/// What chance does to one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Fate {
    pub lost: bool,
    pub delay: Duration,
    /// Whether `delay` is from the tail of the latency.
    pub in_tail: bool,
    /// The extra delay, if later messages may overtake this one.
    pub behind: Option<Duration>,
    /// The time between the message and its copy, if it has one.
    pub twice: Option<Duration>,
}

impl Fate {
    /// Draws the same numbers with and without a tape. Without one, it asks for the tape only once.
    #[inline(always)]
    pub fn of_message(
        config: &NetworkConfig,
        latency: &Latency,
        link: (Endpoint, Endpoint),
        stream: &mut Stream,
    ) -> Self {
        if stream.is_taped() {
            cold_path();
            return Self::on_tape(config, latency, link, stream);
        }
        let generator = stream.generator();
        let lost = generator.chance(config.loss);
        let (delay, in_tail) = latency.sample(generator);
        Self {
            lost,
            delay,
            in_tail,
            behind: maybe_delay(generator, config.reorder, config.reorder_delay_max),
            twice: maybe_delay(generator, config.duplicate, config.duplicate_delay_max),
        }
    }

    /// Makes four decisions, each under its own topic.
    #[inline(never)]
    fn on_tape(
        config: &NetworkConfig,
        latency: &Latency,
        (from, to): (Endpoint, Endpoint),
        stream: &mut Stream,
    ) -> Self {
        stream.about(Topic::Loss, DecisionScope::Link(from, to));
        let lost = stream.chance(config.loss);
        stream.topic(Topic::Delay);
        let (delay, in_tail) = latency.draw(stream);
        let mut decide = |topic, ratio, max| {
            stream.topic(topic);
            let more = stream.decide(0, |stream| {
                maybe_delay(stream.generator(), ratio, max).map_or(0, |span| span.0.saturating_add(1))
            });
            more.checked_sub(1).map(Duration)
        };
        Self {
            lost,
            delay,
            in_tail,
            behind: decide(Topic::Behind, config.reorder, config.reorder_delay_max),
            twice: decide(Topic::Copy, config.duplicate, config.duplicate_delay_max),
        }
    }
}

/// With probability `ratio`, returns a duration of up to `max`.
#[inline(always)]
fn maybe_delay(generator: &mut Generator, ratio: Ratio, max: Duration) -> Option<Duration> {
    generator.chance(ratio).then(|| {
        cold_path();
        Duration(generator.range(0, max.0))
    })
}
