//! Which version and which container each process has.
//!
//! One that changes to another image gets a new one, and keeps only its volumes.

use crate::file::{Command, Process};
use simulator::Endpoint;
use squall_linux::JobId;
use std::collections::BTreeMap;

/// Those of a run. They outlive the crashes of their nodes. A boot has no upgrade, so its snapshot needs none.
#[derive(Default)]
pub(crate) struct Containers(BTreeMap<(Endpoint, JobId), Container>);

#[derive(Default)]
struct Container {
    /// That of the latest upgrade of this process alone, or 0.
    version: u32,
    has_second_image: bool,
    /// The version at which it was made. Processes that change to one image together still share files.
    generation: u32,
    is_wiped: bool,
}

impl Containers {
    pub(crate) fn note_wipe(&mut self, machine: Endpoint) {
        for (_, container) in self.0.iter_mut().filter(|((owner, _), _)| *owner == machine) {
            // The machine fills the first generation as it boots.
            container.is_wiped = container.generation > 0;
        }
    }

    pub(crate) fn note_upgrade(&mut self, machine: Endpoint, job: JobId, version: u32) {
        self.0.entry((machine, job)).or_default().version = version;
    }

    pub(crate) fn find_own_version(&self, machine: Endpoint, job: JobId) -> u32 {
        self.0.get(&(machine, job)).map_or(0, |it| it.version)
    }

    pub(crate) fn find_generation(&self, machine: Endpoint, job: JobId) -> u32 {
        self.0.get(&(machine, job)).map_or(0, |it| it.generation)
    }

    /// Notes that a process starts with `version`. Returns its command if its container is new, and so
    /// needs that command's files.
    pub(crate) fn note_start<'a>(
        &mut self,
        machine: Endpoint,
        job: JobId,
        process: &'a Process,
        version: u32,
    ) -> Option<&'a Command> {
        let (upgrade, _) = process.upgrade.as_ref()?;
        if upgrade.find_digest() == process.command.find_digest() {
            return None;
        }
        let has_second_image = version % 2 == 1;
        let command = if has_second_image { upgrade } else { &process.command };
        let container = self.0.entry((machine, job)).or_default();
        // A wipe leaves the files of a dependency.
        let is_wiped = std::mem::take(&mut container.is_wiped) && !command.is_spared;
        if container.has_second_image == has_second_image {
            return is_wiped.then_some(command);
        }
        container.has_second_image = has_second_image;
        container.generation = version;
        Some(command)
    }
}
