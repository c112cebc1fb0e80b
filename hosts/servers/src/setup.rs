//! What the machines of one run share.

use crate::calls::{Calls, Surroundings};
use crate::containers::Containers;
use crate::file::{File, Names, Process, Volumes};
use crate::record::Record;
use crate::{packets, real_view, shown};
use simulator::internal::supervisor::Restart;
use simulator::{Duration, Endpoint, NodeId, Time};
use squall_fs::Volume;
use squall_hosting::hosted::MachineContext;
use squall_hosting::linux;
use squall_hosting::network::Network;
use squall_linux::{Launcher, SharedDisk};
use squall_net::addresses::{Directory, to_ip};
use squall_run::prelude::Cluster;
use squall_run::setup::Parameters;
use squall_run::verdict::Failure;
use squall_scenario::scenario::{NamedChoices, Scenario};
use std::cell::{Cell, OnceCell, RefCell, RefMut};
use std::io;
use std::rc::Rc;

pub(crate) struct Setup {
    pub file: &'static File,
    names: &'static [(String, Endpoint)],
    pub scenario: Scenario,
    draw: Parameters,
    choices: NamedChoices,
    pub network: Network,
    pub volumes: Volumes,
    pub shared_disk: SharedDisk,
    pub containers: RefCell<Containers>,
    /// A run that starts from a copy has the launcher of its original.
    launcher: OnceCell<io::Result<Rc<Launcher>>>,
    /// The nanoseconds that the boot has taken, by which all clocks are ahead of the run's.
    pub head_start: Cell<u64>,
    /// Whether the user wants all lines on standard error.
    pub prints: bool,
    record: RefCell<Record>,
    calls: RefCell<Calls>,
    /// The ends of single processes since the boot.
    pub restarts: RefCell<Vec<(Restart, &'static Process)>>,
}

impl Setup {
    /// `names` are the host names, each with a node that has it.
    pub(crate) fn new(file: &'static File, names: &'static [(String, Endpoint)], cluster: &Cluster<'_>) -> Self {
        shown::begin_run(file);
        real_view::begin_run(file);
        let directory = Directory {
            nodes: cluster.nodes(),
            resolve: |_| None,
            names,
        };
        Self {
            file,
            names,
            scenario: cluster.scenario.clone(),
            draw: *cluster.draw,
            choices: cluster.scenario.named_choices(),
            network: Network::new(directory, packets::describe),
            volumes: file.find_volumes(),
            shared_disk: SharedDisk::new(cluster.scenario.disk.model.ordered_listings),
            containers: RefCell::default(),
            launcher: OnceCell::new(),
            head_start: Cell::new(0),
            prints: std::env::var_os("SQUALL_PRINT").is_some_and(|value| value == "all" || value == "unlimited"),
            record: RefCell::default(),
            calls: RefCell::default(),
            restarts: RefCell::default(),
        }
    }

    /// Returns the setup of another run like this one, in which nothing has happened yet.
    pub(crate) fn renew(&self) -> Self {
        Self::new(self.file, self.names, &Cluster::new(&self.scenario, &self.draw))
    }

    /// Lets the tests of `setup` reach their volumes on the `disks` of the nodes, through `shared`.
    pub(crate) fn lend_volumes(&self, disks: &[Volume], shared: &SharedDisk) {
        for (node, disk) in (0..).map(NodeId).zip(disks) {
            for loan in self.volumes.list_loans(node) {
                shared.add_lender(loan, disk);
            }
        }
    }

    pub(crate) fn launcher(&self) -> Result<&Rc<Launcher>, &io::Error> {
        let start = || Launcher::for_jobs(linux::traces_calls()).map(Rc::new);
        self.launcher.get_or_init(start).as_ref()
    }

    /// Call it before any machine has booted.
    pub(crate) fn adopt_launcher(&self, launcher: &Rc<Launcher>) {
        self.launcher.get_or_init(|| Ok(Rc::clone(launcher)));
    }

    /// Lets this thread use any processor again. The launcher may outlive the run.
    pub(crate) fn release_processor(&self) {
        if let Some(Ok(launcher)) = self.launcher.get() {
            launcher.release_processor();
        }
    }

    /// Returns for how long from `now` the run may go on, only to see whether a process still crashes. That is at most
    /// `longest`. No deadline of the recovery may pass for that.
    pub(crate) fn find_time_to_watch(&self, now: Time, longest: Duration) -> Duration {
        let time = &self.scenario.time;
        if self
            .scenario
            .recovery
            .firm_deadlines
            .iter()
            .any(|key| key != "time.settle")
        {
            return Duration::ZERO;
        }
        longest.min(Duration((time.chaos_ns + time.settle_ns).saturating_sub(now.0) / 4))
    }

    pub(crate) fn is_booting(&self) -> bool {
        self.head_start.get() == 0
    }

    /// Returns the cluster with the settings that a machine has.
    pub(crate) fn cluster_at(&self, machine: Endpoint) -> Cluster<'_> {
        let whole = Cluster::new(&self.scenario, &self.draw);
        machine.node().map_or(whole, |node| whole.at(node))
    }

    pub(crate) fn names_on(&self, machine: Endpoint) -> Names<'_> {
        let number = match machine {
            Endpoint::Node(node) => self.file.find_number(node),
            Endpoint::Client(client) => client.0 + 1,
        };
        Names {
            node: machine.to_string(),
            number,
            address: to_ip(machine).to_string(),
            here: &self.file.seen_here,
            choices: &self.choices,
            listed: self.file.find_choices(),
            volumes: &self.volumes,
        }
    }

    /// Adds to the run's digest how a job has ended, or what else decides its verdict without any packet.
    pub(crate) fn digest_outcome(&self, job: &str, outcome: &str, context: &mut dyn MachineContext) {
        let line = format!("{job}: {outcome}\n");
        match context.true_time() {
            Some(_) => context.digest_outcome(&line),
            None => self.record().outcomes_of_boot += &line,
        }
    }

    /// Counts a fault that has hit a process.
    pub(crate) fn count_hit(&self, process: &Process, fault: &str) {
        if self.file.has_several_services() {
            self.record().incidents.hit(&process.name, fault);
        }
    }

    /// Fails the run, unless the failure is known. Returns whether it is, and the run goes on.
    pub(crate) fn fail(&self, failure: Failure) -> bool {
        self.record().fail(failure, &self.scenario)
    }

    pub(crate) fn record(&self) -> RefMut<'_, Record> {
        self.record.borrow_mut()
    }

    pub(crate) fn calls(&self) -> RefMut<'_, Calls> {
        self.calls.borrow_mut()
    }

    pub(crate) fn surroundings(&self) -> Surroundings<'_> {
        Surroundings {
            file: self.file,
            scenario: &self.scenario,
            record: &self.record,
        }
    }
}
