//! Gives each seed its boot, for a system whose runs start from a snapshot of a booted cluster.
//!
//! A boot often costs more than a run, so seeds share boots. The first seeds share as few as still have each value that
//! a boot draws. Later seeds share one with their neighbours, so that a long sweep meets ever new clusters.

use crate::spec::scenario::Scenario;
use crate::spec::setting::{Setting, SettingValue};
use std::cmp::Reverse;

/// The seeds below this share a few boots. A default sweep has no others.
const FIRST_SEEDS: u64 = 32;

/// A boot, and the values that it draws: those of `system.choices`, and then those of the settings.
struct Boot {
    number: u64,
    values: Vec<SettingValue>,
}

impl Boot {
    /// Counts its values that none of the `others` has.
    fn count_new(&self, others: &[&Self]) -> usize {
        let values = self.values.iter().enumerate();
        values
            .filter(|(place, value)| others.iter().all(|other| other.values[*place] != **value))
            .count()
    }

    /// Returns for each value whether `other` has it too. In a comparison of such lists, earlier values count more.
    fn compare(&self, other: &Self) -> Vec<bool> {
        let pairs = self.values.iter().zip(&other.values);
        pairs.map(|(own, other)| own == other).collect()
    }
}

impl Scenario {
    /// Fills in `system.boot` and what is drawn with it, where the scenario leaves them open. Returns that number.
    pub(super) fn draw_boot(&mut self, seed: u64) -> u64 {
        let boot = match self.setting(&Setting::BOOT) {
            SettingValue::Number(boot) => boot,
            _ if seed < FIRST_SEEDS && self.can_share_boot() => self.find_shared_boot(seed),
            _ => number_boot(seed),
        };
        self.set(&Setting::BOOT, SettingValue::Number(boot));
        for (setting, value) in self.draw_settings(boot) {
            self.set(setting, value);
        }
        boot
    }

    /// A run that boots by itself anyway may as well try another boot.
    fn can_share_boot(&self) -> bool {
        self.clock.offset_max_ns == 0 && self.setting(&Setting::FIRST_BOOT_FAULTS) != SettingValue::Flag(true)
    }

    /// Returns the settings that the scenario leaves to the boot, each with the value that `boot` draws.
    fn draw_settings(&self, boot: u64) -> Vec<(&'static Setting, SettingValue)> {
        let settings = self.known.settings.iter();
        let open = settings.filter(|setting| setting.is_fixed() && self.setting(setting) == SettingValue::Off);
        open.filter_map(|setting| Some((setting, setting.draw(boot)?)))
            .collect()
    }

    fn describe_boot(&self, number: u64) -> Boot {
        let choices = self.named_choices().draw_values(number).into_iter();
        let settings = self.draw_settings(number).into_iter().map(|(_, value)| value);
        Boot {
            number,
            values: choices.map(SettingValue::Word).chain(settings).collect(),
        }
    }

    /// Returns the shared boot whose values are most like those of the seed's own. So each value stays about as common
    /// as its list makes it.
    fn find_shared_boot(&self, seed: u64) -> u64 {
        let mut numbers: Vec<u64> = (0..FIRST_SEEDS).map(number_boot).collect();
        numbers.dedup();
        let boots: Vec<Boot> = numbers.into_iter().map(|number| self.describe_boot(number)).collect();
        let own = self.describe_boot(number_boot(seed));
        let shared = choose_covering(&boots).into_iter();
        let nearest = shared.min_by_key(|boot| Reverse(boot.compare(&own)));
        nearest.expect("the first boot is always shared").number
    }
}

/// Returns the first of `boots`, and then always the earliest one that adds the most values, until none is missing.
fn choose_covering(boots: &[Boot]) -> Vec<&Boot> {
    let mut chosen = vec![&boots[0]];
    while let Some(best) = boots.iter().min_by_key(|boot| Reverse(boot.count_new(&chosen)))
        && best.count_new(&chosen) > 0
    {
        chosen.push(best);
    }
    chosen
}

/// Returns a seed's own boot. Each of the first 8 has another. Then 2 seeds in a row have the same, then 4, and so on
/// up to 32.
fn number_boot(seed: u64) -> u64 {
    let shared_bits = (u64::BITS - seed.leading_zeros()).saturating_sub(3).min(5);
    let first = seed >> shared_bits << shared_bits;
    (first ^ first >> 32) & u64::from(u32::MAX)
}
