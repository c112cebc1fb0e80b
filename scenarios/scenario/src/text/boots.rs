//! Gives each seed its boot, for a system whose runs start from a snapshot of a booted cluster.
//!
//! A boot often costs more than a run, so seeds share boots. The first seeds share as few as still have each value that
//! a boot draws. Later seeds share one with their neighbours, so that a long sweep meets ever new clusters.

use crate::spec::scenario::Scenario;
use crate::spec::setting::{Setting, SettingValue};
use crate::syntax::choices::NamedChoices;
use std::cmp::Reverse;

/// The seeds below this share a few boots. A default sweep has no others.
const FIRST_SEEDS: u64 = 32;

/// The ranks that the first seeds take in turns. A boot of rank 0 has the commonest value of each setting, one of rank
/// 1 the second commonest, and so on. The lists of those settings have their values 3, 2 and 1 times in 6, as here.
const RANKS: [usize; 6] = [0, 1, 0, 1, 0, 2];
/// How many boots are looked at for one that fits a rank.
const CANDIDATES: u64 = 1_024;

/// The boots that the seeds so far have got.
struct SharedBoots {
    /// The number of each, with its rank.
    boots: Vec<(u64, usize)>,
    choices: NamedChoices,
    /// For each list of `choices`, the values that no boot has drawn.
    missing: Vec<Vec<&'static str>>,
    /// The settings that a boot draws, each with its values from the commonest on.
    settings: Vec<(&'static Setting, Vec<SettingValue>)>,
}

impl SharedBoots {
    fn new(scenario: &Scenario) -> Self {
        let choices = scenario.named_choices();
        let settings = scenario.list_open_settings().into_iter();
        Self {
            boots: Vec::new(),
            missing: choices.list_values(),
            choices,
            settings: settings.map(|it| (it, rank_values(it.drawn_values()))).collect(),
        }
    }

    /// Returns the boot of a seed. Call it for each seed in order, from 0 on.
    fn assign(&mut self, seed: u64) -> u64 {
        let rank = RANKS[seed as usize % RANKS.len()];
        let of_rank = self.boots.iter().filter(|(_, other)| *other == rank);
        let numbers: Vec<u64> = of_rank.map(|(number, _)| *number).collect();
        if !numbers.is_empty() && self.count_incomplete_lists() == 0 {
            // The seeds of one rank are two or six apart, and take turns among its boots.
            let step = if rank == 2 { RANKS.len() } else { 2 };
            return numbers[seed as usize / step % numbers.len()];
        }
        let number = self.find_new_boot(rank);
        self.boots.push((number, rank));
        for (missing, drawn) in self.missing.iter_mut().zip(self.choices.draw_values(number)) {
            missing.retain(|value| *value != drawn);
        }
        number
    }

    fn count_incomplete_lists(&self) -> usize {
        self.missing.iter().filter(|values| !values.is_empty()).count()
    }

    /// Returns the first unused boot of a rank that draws the most of the missing choices.
    fn find_new_boot(&self, rank: usize) -> u64 {
        let mut best: Option<(u64, usize)> = None;
        for number in 0..CANDIDATES {
            if !self.has_rank(number, rank) || self.boots.iter().any(|(used, _)| *used == number) {
                continue;
            }
            let drawn = self.missing.iter().zip(self.choices.draw_values(number));
            let new = drawn.filter(|(missing, value)| missing.contains(value)).count();
            if new == self.count_incomplete_lists() {
                return number;
            }
            if best.is_none_or(|(_, most)| new > most) {
                best = Some((number, new));
            }
        }
        best.map_or(0, |(number, _)| number)
    }

    fn has_rank(&self, boot: u64, rank: usize) -> bool {
        let mut settings = self.settings.iter();
        settings.all(|(setting, values)| setting.draw(boot) == Some(values[rank % values.len()]))
    }
}

/// Returns each value of a list once, with the commonest first.
fn rank_values(list: &[SettingValue]) -> Vec<SettingValue> {
    let mut values = Vec::new();
    for value in list {
        if !values.contains(value) {
            values.push(*value);
        }
    }
    values.sort_by_key(|value| Reverse(list.iter().filter(|other| *other == value).count()));
    values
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
        for setting in self.list_open_settings() {
            self.set(setting, setting.draw(boot).expect("it has values to draw"));
        }
        boot
    }

    /// A run that boots by itself anyway may as well try another boot.
    fn can_share_boot(&self) -> bool {
        self.clock.offset_max_ns == 0 && self.setting(&Setting::FIRST_BOOT_FAULTS) != SettingValue::Flag(true)
    }

    /// Returns the settings that the scenario leaves to the boot.
    fn list_open_settings(&self) -> Vec<&'static Setting> {
        let settings = self.known.settings.iter();
        let drawn = settings.filter(|it| it.is_fixed() && !it.drawn_values().is_empty());
        drawn.filter(|it| self.setting(it) == SettingValue::Off).collect()
    }

    fn find_shared_boot(&self, seed: u64) -> u64 {
        let mut shared = SharedBoots::new(self);
        for earlier in 0..seed {
            shared.assign(earlier);
        }
        shared.assign(seed)
    }
}

/// Returns the boot of any other seed. Each of the first 8 has another. Then 2 seeds in a row have the same, then 4,
/// and so on up to 32.
fn number_boot(seed: u64) -> u64 {
    let shared_bits = (u64::BITS - seed.leading_zeros()).saturating_sub(3).min(5);
    let first = seed >> shared_bits << shared_bits;
    (first ^ first >> 32) & u64::from(u32::MAX)
}
