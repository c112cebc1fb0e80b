//! Turns a scenario into a text that the reader accepts.

use crate::spec::scenario::Scenario;
use crate::spec::source::ScenarioSource;
use crate::text::derived;
use crate::text::write::write_every_key;

impl Scenario {
    /// Returns TOML that [`parse`](crate::format::parse) reads back as an equal scenario. Comments from the original
    /// file are lost, and defaults are spelled out unless they fit only some values of a list.
    pub fn to_toml(&self) -> String {
        let mut text = write_every_key(self);
        let has_lists = self.alternatives.iter().any(|list| !list.is_system_setting());
        if has_lists && derived::fit(&self.name, &mut text, &[], &self.known).is_err() && !self.has_late_events() {
            // Only a later value of a list comes after the fault phase.
            text = text.replacen("\n[time]\n", "\n[time]\nallow_late = true\n", 1);
            // Any other error is that of a scenario built by hand, and is reported by whoever reads the text.
            let _ = derived::fit(&self.name, &mut text, &[], &self.known);
        }
        text
    }

    /// Like [`to_toml`](Self::to_toml), with every date named.
    #[doc(hidden)]
    pub fn to_capsule_toml(&self) -> String {
        let text = self.to_toml();
        let mut heading = "\n[system]\n".to_owned();
        for (_, setting, value) in self.settings.each(&self.known) {
            if matches!(setting.form, crate::spec::setting::SettingKind::Date) && !setting.is_named_in(&text) {
                heading += &format!("{} = {}\n", setting.name, setting.written(value));
            }
        }
        text.replacen("\n[system]\n", &heading, 1)
    }
}

/// Returns the form in which a capsule records the scenario that it was drawn from.
pub fn to_source(scenario: &Scenario) -> ScenarioSource {
    let text = scenario.to_capsule_toml();
    let set = match &scenario.swarm {
        Some(swarm) => swarm.overrides.clone(),
        None if crate::mixing::find_mixer(scenario).is_some() => list_overrides_in_force(scenario, &text),
        None => Vec::new(),
    };
    ScenarioSource { scenario: text, set }
}

/// Lists the overrides that leave the scenario's `text` as it is. Something may have changed the others' keys since.
fn list_overrides_in_force(scenario: &Scenario, text: &str) -> Vec<(String, String)> {
    let read = |set: &[(String, String)]| super::parse::parse(&scenario.name, text, set, &scenario.known).ok();
    let plain = read(&[]);
    let mut overrides = scenario.settings.extensions.source.overrides.to_vec();
    overrides.retain(|one| plain.is_some() && read(std::slice::from_ref(one)) == plain);
    overrides
}
