//! Named lists of values for a hosted program, as in `batch=64,1,4 snapshot=1000,5`.
//!
//! Each seed keeps one value of each list, which then stands for `{batch}` in the program's arguments. The draw has the
//! same syntax, `batch=4 snapshot=5`, so a capsule stores it like any other setting.

use crate::syntax::error::shown;
use simulator::Stream;

/// The text of each combination that is drawn stays in memory.
const COMBINATIONS_MAX: usize = 4_096;

/// Names, each with at least one value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NamedChoices {
    lists: Vec<(&'static str, Vec<&'static str>)>,
}

impl NamedChoices {
    /// Reads the lists. The error completes a sentence that begins with the setting's name.
    pub(crate) fn parse(text: &'static str) -> Result<Self, String> {
        let mut choices = Self::default();
        let mut combinations = 1_usize;
        for list in text.split_whitespace() {
            let Some((name, values)) = list.split_once('=').filter(|(name, _)| is_word(name, "_-")) else {
                return Err(format!(
                    "has \"{}\", which does not begin with a name and `=`",
                    shown(list)
                ));
            };
            if choices.names().any(|earlier| earlier == name) {
                return Err(format!("names `{}` twice", shown(name)));
            }
            // A value may come from somebody else's capsule, and go into a command that runs with the user's rights.
            // So it has no slash, and nothing that a shell would act on.
            let values: Vec<&str> = values.split(',').collect();
            if let Some(value) = values.iter().find(|value| !is_word(value, "_-+.:%")) {
                return Err(format!(
                    "has the value \"{}\", but a value consists of letters, digits and `_-+.:%`",
                    shown(value)
                ));
            }
            combinations = combinations.saturating_mul(values.len());
            choices.lists.push((name, values));
        }
        if combinations > COMBINATIONS_MAX {
            return Err(format!("has more than {COMBINATIONS_MAX} combinations"));
        }
        Ok(choices)
    }

    /// Returns the text of what `seed` draws, or `None` if there is nothing to choose.
    pub(crate) fn draw(&self, seed: u64) -> Option<String> {
        if self.lists.iter().all(|(_, values)| values.len() == 1) {
            return None;
        }
        let pairs = self.names().zip(self.draw_values(seed));
        let drawn: Vec<String> = pairs.map(|(name, value)| format!("{name}={value}")).collect();
        Some(drawn.join(" "))
    }

    /// Returns the values of each list.
    pub(crate) fn list_values(&self) -> Vec<Vec<&'static str>> {
        self.lists.iter().map(|(_, values)| values.clone()).collect()
    }

    /// Returns the value that `seed` draws from each list.
    pub(crate) fn draw_values(&self, seed: u64) -> Vec<&'static str> {
        let mut drawn = Vec::new();
        for (name, values) in &self.lists {
            // With a stream for each name, a further list does not change what a seed draws from the others.
            let mut stream = Stream::new(seed, &format!("system.choices.{name}"), 0);
            drawn.extend(stream.pick(values).copied());
        }
        drawn
    }

    fn names(&self) -> impl Iterator<Item = &'static str> {
        self.lists.iter().map(|(name, _)| *name)
    }

    /// Returns a name whose placeholder is in none of `texts`.
    pub fn find_unused(&self, texts: &[&str]) -> Option<&'static str> {
        self.names()
            .find(|name| texts.iter().all(|text| Self::replace(text, name, "") == *text))
    }

    /// Replaces each `{name}` by its value, or before a draw by the first of its list. Other braces stay.
    pub fn fill(&self, text: &str) -> String {
        let mut filled = text.to_owned();
        for (name, values) in &self.lists {
            filled = Self::replace(&filled, name, values[0]);
        }
        filled
    }

    /// Replaces `{name}`, but not a shell's `${name}`.
    pub fn replace(text: &str, name: &str, value: &str) -> String {
        let placeholder = format!("{{{name}}}");
        let variable = format!("${placeholder}");
        let parts: Vec<String> = text
            .split(&variable)
            .map(|part| part.replace(&placeholder, value))
            .collect();
        parts.join(&variable)
    }

    /// Returns the sentence by which a failure names the values that [`fill`](Self::fill) uses, if there are any.
    pub fn describe(&self) -> Option<String> {
        let values: Vec<String> = self
            .lists
            .iter()
            .map(|(name, values)| format!("{name}={}", values[0]))
            .collect();
        (!values.is_empty()).then(|| format!("This run has the choices `{}`.", values.join(" ")))
    }
}

fn is_word(text: &str, signs: &str) -> bool {
    !text.is_empty() && text.chars().all(|it| it.is_ascii_alphanumeric() || signs.contains(it))
}
