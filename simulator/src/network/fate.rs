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
        match Self::draw_uneventful(config, latency, generator) {
            Some(fate) => fate,
            None => Self::draw(config, latency, generator),
        }
    }

    /// Does what [`draw`](Self::draw) does for most messages, with fewer steps. Returns `None` and draws nothing if the
    /// message has more than its usual delay.
    #[inline(always)]
    fn draw_uneventful(config: &NetworkConfig, latency: &Latency, generator: &mut Generator) -> Option<Self> {
        let words @ [loss, delay, tail, reorder, duplicate] = generator.peek()?;
        let delay = latency.min.0 + delay.below((latency.max.0 - latency.min.0).checked_add(1)?)?;
        let is_uneventful = loss.misses(config.loss)
            && tail.misses(latency.tail)
            && reorder.misses(config.reorder)
            && duplicate.misses(config.duplicate);
        is_uneventful.then(|| {
            generator.skip(words.len());
            Self {
                lost: false,
                delay: Duration(delay),
                in_tail: false,
                behind: None,
                twice: None,
            }
        })
    }

    #[inline(never)]
    fn draw(config: &NetworkConfig, latency: &Latency, generator: &mut Generator) -> Self {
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

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn the_shortcut_draws_what_the_whole_way_does(
            key: [u8; 32],
            ppms in prop::array::uniform4(prop::sample::select(&[0, 1, 200_000, 1_000_000][..])),
            width in prop::sample::select(&[0, 1_000, 1 << 63, u64::MAX - 5][..]),
        ) {
            let [loss, tail, reorder, duplicate] = ppms.map(Ratio::from_ppm);
            let config = NetworkConfig { loss, duplicate, reorder, ..NetworkConfig::default() };
            let latency = Latency::uniform(Duration(5), Duration(5 + width)).with_tail(tail, Duration(u64::MAX));
            let mut generator = Generator::new(key);
            for _ in 0..40 {
                let mut by_shortcut = generator.clone();
                let before = generator.position();
                let fate = Fate::draw(&config, &latency, &mut generator);
                let drawn = Fate::draw_uneventful(&config, &latency, &mut by_shortcut);
                prop_assert!(drawn.is_none_or(|drawn| drawn == fate));
                prop_assert_eq!(by_shortcut.position(), drawn.map_or(before, |_| generator.position()));
            }
        }
    }
}
