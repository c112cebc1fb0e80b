//! `explain --follow`: tells all that has one word, in a whole trace.

use super::selection::Selection;
use super::telling::Telling;
use super::word::mentions;
use super::{Scene, Sentence, servers};
use crate::chronicle::Chronicle;
use checker::internal::sort;

impl Chronicle {
    /// Counts the messages of real servers that are cut or unreadable in the trace, so that [`Self::follow`] may miss a
    /// word in them.
    pub fn count_cut_messages(&self) -> u64 {
        match self.events.len().checked_sub(1) {
            Some(last) if self.scenario.is_of_servers() => {
                servers::follow::count_cut_messages(Scene::new(self).past(last))
            }
            _ => 0,
        }
    }

    /// Tells each step that has `word`. It must stand by itself, so `job-1` is not in `job-17`.
    pub fn follow(&self, word: &str) -> Vec<Sentence> {
        let scene = Scene::new(self);
        let Some(last) = self.events.len().checked_sub(1) else {
            return Vec::new();
        };
        if self.scenario.is_of_servers() {
            let past = scene.past(last);
            let mut selection = Selection::default();
            selection.facts = servers::follow::list_facts(past, word);
            return Telling::new(past, &selection).tell(&Vec::from_iter(&selection.facts));
        }
        // The notes of the checks have no place, and are nothing that happened in the run.
        let rows = (0..=last).filter(|row| self.events[*row].place().is_some() && mentions(&self.events[*row], word));
        scene
            .steps
            .sentences(&sort::distinct(rows.map(|row| scene.steps.root(row))))
    }
}
