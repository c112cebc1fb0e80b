//! What the machines of one run share.

use crate::file::{File, Names};
use crate::packets;
use crate::record::Record;
use simulator::Endpoint;
use squall_engine::prelude::Cluster;
use squall_engine::scenario::{NamedChoices, Scenario};
use squall_engine::setup::Parameters;
use squall_hosting::linux;
use squall_hosting::network::Network;
use squall_linux::Launcher;
use squall_net::addresses::{Directory, to_ip};
use std::cell::{Cell, RefCell, RefMut};
use std::io;

pub(crate) struct Setup {
    pub file: &'static File,
    pub scenario: Scenario,
    draw: Parameters,
    choices: NamedChoices,
    pub network: Network,
    pub launcher: io::Result<Launcher>,
    /// The nanoseconds that the warm-up has taken, by which all clocks are ahead of the run's.
    pub head_start: Cell<u64>,
    /// Whether the user wants all lines on standard error.
    pub prints: bool,
    record: RefCell<Record>,
}

impl Setup {
    /// `names` are the host names, each with a node that has it.
    pub(crate) fn new(file: &'static File, names: &'static [(String, Endpoint)], cluster: &Cluster<'_>) -> Self {
        let directory = Directory {
            nodes: cluster.nodes(),
            resolve: |_| None,
            names,
        };
        let is_first_edition = false;
        Self {
            file,
            scenario: cluster.scenario.clone(),
            draw: *cluster.draw,
            choices: cluster.scenario.named_choices(),
            network: Network::new(directory, packets::describe, is_first_edition),
            launcher: Launcher::for_jobs(linux::traces_calls()),
            head_start: Cell::new(0),
            prints: std::env::var_os("SQUALL_PRINT").is_some_and(|value| value == "all" || value == "unlimited"),
            record: RefCell::default(),
        }
    }

    /// Returns the cluster with the settings that a machine has.
    pub(crate) fn cluster_at(&self, machine: Endpoint) -> Cluster<'_> {
        let whole = Cluster::new(&self.scenario, &self.draw);
        machine.node().map_or(whole, |node| whole.at(node))
    }

    pub(crate) fn names_on(&self, machine: Endpoint) -> Names<'_> {
        let index = match machine {
            Endpoint::Node(node) => node.0,
            Endpoint::Client(client) => client.0,
        };
        Names {
            node: machine.to_string(),
            number: index + 1,
            address: to_ip(machine).to_string(),
            here: &self.file.here,
            choices: &self.choices,
        }
    }

    pub(crate) fn record(&self) -> RefMut<'_, Record> {
        self.record.borrow_mut()
    }
}
