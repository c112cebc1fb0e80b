//! Decides what each service becomes, where that depends on the others: its name, its nodes and the file of its image.

use super::aliases::list_names;
use super::archives::Archives;
use super::names::Names;
use super::project::{Condition, Project, Service};

pub(super) struct Plans<'a> {
    pub project: &'a Project,
    /// One for each service that has a container.
    pub all: Vec<Plan<'a>>,
    pub archives: Archives,
    /// The value of `cluster.nodes`.
    pub shared_nodes: u64,
}

/// What a service becomes.
pub(super) struct Plan<'a> {
    pub service: &'a Service,
    /// The name of its process or test.
    pub name: String,
    /// The host names by which the service is reached, beginning with its own.
    pub hosts: Vec<String>,
    /// The file of its image.
    pub archive: String,
    pub place: Place,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Place {
    /// Another service waits for its end, so it is a test of `setup`.
    Job,
    /// Each of its replicas has a node of its own.
    Replicas,
    /// It has a sidecar or is one, and they reach each other at `localhost` on these nodes.
    Nodes(Vec<String>),
}

impl<'a> Plans<'a> {
    pub(super) fn new(project: &'a Project) -> Result<Self, String> {
        let mut archives = Archives::default();
        let mut names = Names::default();
        let mut all = Vec::new();
        for service in project.services.iter().filter(|it| it.has_container()) {
            let end = (service.name.clone(), Condition::Completed);
            let is_job = project.services.iter().any(|it| it.needs.contains(&end));
            all.push(Plan {
                service,
                name: names.claim(&service.name),
                hosts: list_names(service, project),
                archive: archives.add(service, project)?,
                place: if is_job { Place::Job } else { Place::Replicas },
            });
        }
        let mut plans = Self {
            project,
            all,
            archives,
            shared_nodes: 0,
        };
        plans.place_sidecars();
        Ok(plans)
    }

    pub(super) fn find(&self, service: &str) -> Option<&Plan<'a>> {
        self.all.iter().find(|it| it.service.name == service)
    }

    pub(super) fn count_nodes(&self) -> u64 {
        let alone = self.all.iter().filter(|it| it.place == Place::Replicas);
        self.shared_nodes + alone.map(|it| it.service.replicas).sum::<u64>()
    }

    fn place_sidecars(&mut self) {
        for sidecar in 0..self.all.len() {
            let Some(owner) = self.find_last_owner(sidecar) else {
                continue;
            };
            if self.all[owner].place == Place::Replicas {
                let first = self.shared_nodes;
                self.shared_nodes += self.all[owner].service.replicas;
                let nodes = (first..self.shared_nodes).map(|number| format!("n{number}"));
                self.all[owner].place = Place::Nodes(nodes.collect());
            }
            self.all[sidecar].place = self.all[owner].place.clone();
        }
    }

    /// Returns the process whose network a sidecar joins, also through other sidecars. A cycle has none.
    fn find_last_owner(&self, sidecar: usize) -> Option<usize> {
        let mut current = sidecar;
        for _ in 0..self.all.len() {
            let plan = Some(&self.all[current]).filter(|it| it.place != Place::Job)?;
            let Some(owner) = plan.service.find_network_owner() else {
                return (current != sidecar).then_some(current);
            };
            current = self.all.iter().position(|it| it.service.name == owner)?;
        }
        None
    }
}
