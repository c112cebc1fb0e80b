//! Chooses one value from each list of a scenario, by writing the scenario and reading it with those values.

use crate::spec::fault::{FaultKind, Rolled};
use crate::spec::scenario::{Alternatives, Scenario};
use crate::spec::setting::{Setting, SettingKind, SettingValue};
use crate::syntax::choices::NamedChoices;
use crate::syntax::error::ScenarioError;
use crate::text::derived::reread;
use simulator::Stream;
use squall_base::names;
use std::borrow::Cow;

/// The most combinations that are searched for warnings.
const LISTED_MAX: usize = 256;

fn stops_process(kind: &FaultKind) -> bool {
    match kind {
        FaultKind::RollingRestart { rolled, .. } => *rolled != Rolled::Nodes,
        _ => matches!(kind, FaultKind::Stop { .. }),
    }
}

impl Scenario {
    /// Returns the scenario for `seed`, with one value drawn from each list. Does not expand a swarm.
    ///
    /// # Errors
    /// Never fails for a parsed scenario, because every combination was validated. A hand-built one may be rejected.
    pub fn of_seed(&self, seed: u64) -> Result<Cow<'_, Self>, ScenarioError> {
        // Real servers get few seeds, and the shapes of `kills` and `deploys` each take a value from several lists.
        let takes_turns = self.expect.is_generic && self.faults.iter().any(|it| stops_process(&it.kind));
        let draw = |list: &Alternatives| {
            if takes_turns && (list.path == "time.chaos" || list.path.starts_with("fault.")) {
                return (seed % list.options.len() as u64) as usize;
            }
            let setting = self.known.settings.iter().find(|setting| setting.has_path(&list.path));
            let mut stream = match setting.filter(|_| list.is_system_setting()) {
                Some(setting) => setting.list_stream(seed),
                None => Stream::new(seed, &list.path, 0),
            };
            stream.below(list.options.len() as u64) as usize
        };
        let mut chosen = Cow::Borrowed(self);
        if !self.alternatives.is_empty() {
            chosen = Cow::Owned(self.choose(&format!("{} as drawn by seed {seed:#018x}", self.name), draw)?);
        }
        let has_boots = self.known.settings.contains(&Setting::BOOT);
        let seed_of_choices = if has_boots {
            chosen.to_mut().draw_boot(seed)
        } else {
            seed
        };
        if let Some(drawn) = chosen.named_choices().draw(seed_of_choices) {
            chosen
                .to_mut()
                .set(&Setting::CHOICES, SettingValue::Word(names::intern(&drawn)));
        }
        Ok(chosen)
    }

    /// Returns the lists of `system.choices`. In the scenario of a run, each has one value.
    #[doc(hidden)]
    pub fn named_choices(&self) -> NamedChoices {
        // It is found by its kind, since a user's system may have a setting of the same name.
        let mut settings = self.known.settings.iter();
        let setting = settings.find(|setting| matches!(setting.form, SettingKind::Choices));
        match setting.map(|setting| self.setting(setting)) {
            // The text was checked when the scenario was read.
            Some(SettingValue::Word(text)) => NamedChoices::parse(text).unwrap_or_default(),
            _ => NamedChoices::default(),
        }
    }

    /// Returns the scenario with each combination of its lists. If there are more than [`LISTED_MAX`], it returns those
    /// of that many seeds, in which any three values of short lists are all but certain to meet.
    pub(crate) fn list_combinations(&self) -> impl Iterator<Item = Self> {
        let sizes = || self.alternatives.iter().map(|list| list.options.len());
        let count = sizes().fold(1, usize::saturating_mul);
        (0..count.min(LISTED_MAX)).filter_map(move |number| {
            if count > LISTED_MAX {
                return self.of_seed(number as u64).ok().map(Cow::into_owned);
            }
            let digit = |list: &Alternatives| {
                let place = self
                    .alternatives
                    .iter()
                    .position(|other| other.path == list.path)
                    .unwrap_or(0);
                number / sizes().take(place).product::<usize>() % list.options.len()
            };
            self.choose(&self.name, digit).ok()
        })
    }

    /// Returns the scenario with the value of each list at the index that `pick` gives.
    fn choose(&self, name: &str, pick: impl Fn(&Alternatives) -> usize) -> Result<Self, ScenarioError> {
        let (of_system, others): (Vec<&Alternatives>, Vec<&Alternatives>) =
            self.alternatives.iter().partition(|list| list.is_system_setting());
        let mut chosen = Self {
            alternatives: Vec::new(),
            ..self.clone()
        };
        if !others.is_empty() {
            let draw = |list: &&Alternatives| (list.path.clone(), list.options[pick(list)].clone());
            let mut drawn: Vec<_> = others.iter().map(draw).collect();
            // Every combination has been read, so one that comes late was allowed to.
            drawn.push(("time.allow_late".to_owned(), "true".to_owned()));
            // A swarm stores overrides to apply to the scenarios it draws, and must not pick up these ones.
            let swarm = chosen.swarm.take();
            chosen = reread(name, &chosen, &drawn)?;
            chosen.swarm = swarm;
            chosen.overrides = self.overrides.clone();
        }
        for list in of_system {
            let settings = self.known.settings;
            let at = settings.iter().position(|setting| setting.has_path(&list.path));
            let at = at.expect("its values were read by the setting");
            chosen.settings.set(at, list.values[pick(list)]);
        }
        Ok(chosen)
    }
}
