//! Turns a scenario into a text that the reader accepts.

use crate::spec::scenario::Scenario;
use crate::text::derived;
use crate::text::write::write_every_key;

impl Scenario {
    /// Returns TOML that [`parse`](crate::scenario::parse) reads back as an equal scenario. Comments from the original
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
}
