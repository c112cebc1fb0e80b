//! The key `mix` of `[workload]` and `[operator]`: a table of weights on one line, such as `{ read = 4, write = 3 }`.

use crate::keys::pass::{Keys, Pass};
use crate::syntax::error::Result;
use crate::syntax::section::Section;
use std::sync::OnceLock;

const MIX: &str = "mix";

/// A key within a `mix`.
pub(super) struct Weight<'a> {
    pub name: &'static str,
    pub about: &'static str,
    pub field: &'a mut u32,
    /// The weight if the file has no `mix`. If it has one, the weights that it leaves out are 0.
    pub usual: u32,
}

/// The names of a section's keys, found on first use. The error about an unknown key borrows them for good.
pub(super) type NameCache = OnceLock<Vec<&'static str>>;

impl Keys<'_> {
    /// Declares `mix`. An error suggests the line `example`.
    pub(super) fn mix(&mut self, weights: &mut [Weight<'_>], names: &'static NameCache, example: &str) -> Result<()> {
        let prefix = format!("{}.", self.section.path(MIX));
        match self.pass {
            Pass::Read => {
                let Some(node) = self.section.get(MIX) else {
                    for weight in weights {
                        *weight.field = weight.usual;
                    }
                    return Ok(());
                };
                let title = format!("`{}`", self.section.path(MIX));
                let section = Section::of(node, &prefix, &title, example)?;
                section.only(names.get_or_init(|| weights.iter().map(|weight| weight.name).collect()))?;
                declare_weights(&mut Keys::reader(section), weights)?;
            }
            Pass::Write => {
                let mut pairs = Vec::new();
                for (name, value) in &Keys::write(&prefix, self.lists, &mut |keys| declare_weights(keys, weights)) {
                    pairs.push(format!("{name} = {value}"));
                }
                self.lines.push((MIX, format!("{{ {} }}", pairs.join(", "))));
            }
            Pass::Describe => {
                for (_, description) in Keys::describe(&prefix, &mut |keys| declare_weights(keys, weights)) {
                    self.described.push((MIX, description));
                }
            }
        }
        Ok(())
    }
}

fn declare_weights(keys: &mut Keys<'_>, weights: &mut [Weight<'_>]) -> Result<()> {
    for weight in weights {
        let default = match weight.usual {
            0 => "0".to_owned(),
            usual => format!("{usual}, or 0 if `{MIX}` is given"),
        };
        keys.key(weight.name, weight.about)
            .default_in_words(&default)
            .count(weight.field, 0, 0..=1_000)?;
    }
    Ok(())
}
