//! Has a node's kernel watch the functions that are situations, and takes their entries.

use super::Machine;
use super::forbidden::{Evidence, is_forbidden};
use super::output::EventOwner;
use crate::file::{Function, Process};
use serde_json::json;
use squall_base::names::FUNCTION_ENTERED;
use squall_linux::{JobId, Reached};

impl Machine {
    /// Returns the processes of this node that have such functions.
    fn list_watched_processes(&self) -> impl Iterator<Item = (JobId, &'static Process)> + use<> {
        let file = self.setup.file;
        let own = self.me.node().into_iter().flat_map(|node| file.list_processes(node));
        own.filter(|(_, process)| !process.situations.watched.is_empty())
            .map(|(place, process)| (place as JobId, process))
    }

    pub(super) fn watch_functions(&mut self) {
        for (job, process) in self.list_watched_processes() {
            self.kernel.watch_functions(job, &process.situations.watched);
        }
    }

    /// Notes where those functions could be. Call it before the kernel is dropped, and at the end of the run.
    pub(crate) fn note_code_files(&self) {
        for (job, _) in self.list_watched_processes() {
            let paths = self.kernel.list_code_files(job);
            self.setup.record().watches.note_code_files(job, paths);
        }
    }
}

impl EventOwner<'_> {
    /// Takes the entry of the function at `index` among those that are watched in a job.
    pub(super) fn enter_function(&mut self, job: JobId, index: usize) -> Reached {
        let process = &self.setup.file.processes[job as usize];
        let name = &process.situations.watched[index];
        let mut outcome = Reached::Unwatch;
        // Several situations may have the same function.
        for function in process.situations.functions.iter().filter(|it| it.name == *name) {
            match self.reach_function(job, function) {
                Reached::EndEvent => outcome = Reached::EndEvent,
                Reached::GoOn if matches!(outcome, Reached::Unwatch) => outcome = Reached::GoOn,
                _ => {}
            }
        }
        if matches!(outcome, Reached::EndEvent) {
            let fields = || json!({ "process": process.name, "function": name });
            self.context.trace(FUNCTION_ENTERED, &fields);
        }
        outcome
    }

    fn reach_function(&mut self, job: JobId, function: &'static Function) -> Reached {
        let scenario = &self.setup.scenario;
        let situation = function.situation.name;
        let now = self.context.true_time().expect("a boot watches no function");
        let is_reported = self.setup.record().watches.note_entry(function, now, scenario);
        if is_forbidden(situation, Some(now), scenario) {
            self.reach(situation, job, Evidence::Function(&function.name));
            // The run fails, or the failure is known. Further entries would say nothing new.
            Reached::Unwatch
        } else if is_reported {
            self.reach(situation, job, Evidence::Function(&function.name));
            Reached::EndEvent
        } else if scenario.expect.never.iter().any(|name| name == situation) {
            // It is ruled out only from a later time on.
            Reached::GoOn
        } else {
            Reached::Unwatch
        }
    }
}
