//! Makes one of the engine's systems of a system file.

use crate::client::Client;
use crate::driven::{describe_slow, describe_unserved};
use crate::endings::TEST;
use crate::file::{self, File};
use crate::node::{Node, SharedRun};
use crate::record::ASSERTION;
use crate::run::Run;
use crate::sandbox::OnLastingThread;
use crate::scenarios::{self, Catalogue};
use crate::servers::Servers;
use crate::{binding, dump, settings};
use send_wrapper::SendWrapper;
use simulator::{ClientOf, Endpoint, Exposure};
use squall_base::names::intern;
use squall_engine::account::NOT_EXERCISED;
use squall_engine::prelude::*;
use squall_engine::scenario::{self, Scenario};
use squall_engine::system::hooks::{HostHooks, Origin, SystemFile};
use squall_engine::system::own_client::OwnClient;
use squall_engine::system::own_workload::OwnWorkload;
use squall_engine::verdict::{Failure, FailureKind, LINE_PROTOCOL, RECOVERS};
use squall_engine::{Registered, panics, system};
use squall_hosting::endings::KEEPS_RUNNING;
use squall_hosting::incidents::Excuse;
use squall_hosting::workload::{self, Workload};
use squall_hosting::{add_lines, network};
use squall_net::packet::{Body, KINDS, Packet};
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::sync::Arc;

/// About how many runs a default sweep makes. For a small cluster that takes minutes.
const RUNS: u64 = 100;
/// Real servers wait long before they reconnect. A run ends as soon as they have, so a generous limit costs nothing.
const CATCH_UP: Duration = Duration::from_millis(30_000);
/// How many of each process's last lines the failure of a stalled cluster shows.
const LAST_LINES: usize = 3;

const CAUSES: &str = "\
the usual causes:
  a real file that has changed between the runs, or a folder that a process lists, such as {here}
  `rdrand`, in a program that does not ask `cpuid` first or on a machine that lacks `cpuid_fault`
  an order of addresses, if a container forbids the call `personality`";

struct Described {
    file: &'static File,
    for_commands: &'static SystemFile,
    catalogue: Catalogue,
    /// The host names, each with a node that has it.
    names: &'static [(String, Endpoint)],
    settings: &'static [Setting],
    situations: &'static [Sometimes],
}

/// Reads a system file and registers its system.
pub(crate) fn register(path: &str, text: &str) -> Result<(), String> {
    let file: &'static File = Box::leak(Box::new(file::read(path, text)?));
    if system::find(&file.name).is_ok() {
        let what = format!("Squall has a system \"{}\" of its own", file.name);
        return Err(file.locate("name", what, "choose another name"));
    }
    crate::secrets::learn(text);
    let defaults = scenarios::list_defaults(file).into_iter();
    let for_commands = Box::leak(Box::new(SystemFile {
        path: path.to_owned(),
        defaults: defaults.map(|(path, value)| (path, value.to_string())).collect(),
        runs: RUNS,
        stray_names: file.list_stray_names(),
    }));
    let described = Described {
        file,
        for_commands,
        catalogue: scenarios::fit(file),
        names: list_host_names(file).leak(),
        settings: settings::list().leak(),
        situations: file.list_situations().leak(),
    };
    let known = &Registered::in_sandbox(described, &OnLastingThread).info().known;
    let empty = format!("schema = \"{}\"\nname = \"defaults\"\n", scenario::SCHEMA);
    let checked = scenario::parse(path, &empty, &for_commands.defaults, known);
    checked.map(drop).map_err(|error| error.move_to(path, text).to_string())
}

fn list_host_names(file: &File) -> Vec<(String, Endpoint)> {
    // The first name of a machine is the one that messages use.
    let mut names: Vec<_> = (0..file.nodes)
        .map(NodeId)
        .map(|node| (node.to_string(), node.into()))
        .collect();
    for process in &file.processes {
        names.extend(
            process
                .nodes
                .iter()
                .map(|node| (process.name.clone(), Endpoint::from(*node))),
        );
    }
    names
}

impl System for Described {
    type Process = Node;

    fn name(&self) -> &'static str {
        &self.file.name
    }

    fn about(&self) -> &'static str {
        &self.file.about
    }

    fn models(&self) -> &'static [Model] {
        &[Model::Kv]
    }

    fn shape(&self) -> SystemShape {
        let shape = SystemShape::default().nodes([self.file.nodes]);
        if self.file.client.is_some() {
            shape
        } else {
            shape.without_clients()
        }
    }

    /// Makes the state that all nodes of a run share. `boot_all` calls this once, and gives each a clone.
    fn boot(&self, cluster: &Cluster<'_>, _: NodeId) -> SharedRun {
        let run = Rc::new(Run::new(self.file, self.names, cluster));
        dump::follow(&run);
        SendWrapper::new(run)
    }

    /// Only tells the engine whether a client takes an operation. The packet is never sent.
    fn request(&self, operation: Operation, _: Attempt) -> Option<Packet> {
        let nowhere = SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0));
        workload::to_body(&operation).map(|_| Packet {
            body: Body::Unreachable {
                from: nowhere,
                to: nowhere,
            },
            describe: |_| None,
        })
    }

    /// Only a client's own process reads packets, so this answers no operation.
    fn answer(&self, _: Packet) -> Answer {
        Answer::new(0, Reply::Unknown)
    }

    fn is_idempotent(&self, _: &Operation) -> bool {
        false
    }

    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        self.catalogue.fitted.clone()
    }

    /// Those of the generic scenarios were measured on state machines.
    fn shares(&self) -> &'static [(&'static str, u32)] {
        &[]
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &KINDS
    }

    fn settings(&self) -> &'static [Setting] {
        self.settings
    }

    /// The nodes may run different programs, so none can be lost for good.
    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        Assumptions::usual(cluster.scenario)
            .claim_recovery(settings::is_durable(cluster.scenario))
            .survive_directory_sync()
            .fixed()
            .lose_at_most(0, (0..cluster.nodes()).map(NodeId))
    }

    fn status(&self, node: &Node) -> Option<NodeStatus> {
        node.find_is_leader().map(|is_leader| NodeStatus {
            word: if is_leader { "leader" } else { "follower" },
            epoch: 0,
            is_primary: Some(is_leader),
        })
    }

    fn sometimes(&self) -> &'static [Sometimes] {
        self.situations
    }

    fn observe<T: Reporter>(&self, node: &mut Node, tell: &mut T) -> Result<(), T::Stop> {
        if let Some(servers) = &mut *node.servers().borrow_mut() {
            for name in servers.machine.seen.situations.drain(..) {
                tell.sometimes(name);
            }
        }
        Ok(())
    }

    fn properties(&self) -> Vec<OwnProperty<Node>> {
        let all = [
            (
                KEEPS_RUNNING,
                "no process dies, and one exits only after an error of its disk or if it is supervised",
            ),
            (ASSERTION, "no assertion of an Antithesis SDK fails"),
            (TEST, "each test program exits with 0, in time"),
        ];
        let all = all.map(|(name, about)| OwnProperty::with(name, about, move |_| Unbroken(name)));
        all.into()
    }

    /// A pattern may miss a change of roles, so only the clients tell whether the cluster works.
    fn is_led(&self, _: &Survivors<'_, Node>) -> bool {
        true
    }

    fn obstacle(&self, survivors: &Survivors<'_, Node>) -> Option<Obstacle> {
        for (_, node) in survivors.up() {
            if let Some(obstacle) = node.servers().borrow().as_ref().and_then(Servers::find_unsettled) {
                return Some(obstacle);
            }
        }
        let (_, node) = survivors.up().next()?;
        let test = node.run.clients[0].borrow().as_ref()?.tests.find_unfinished()?;
        Some(Obstacle {
            place: "test",
            sentence: format!("the test {} has not ended", test.name),
            is_late: true,
        })
    }

    fn waits_until(&self, node: &Node) -> Option<LocalTime> {
        let servers = node.servers().borrow();
        let machine = &servers.as_ref()?.machine;
        Some(machine.to_port_time(machine.kernel.stalled_until()?))
    }

    fn catch_up(&self, _: &Survivors<'_, Node>, cluster: &Cluster<'_>) -> Duration {
        let scenario = cluster.scenario;
        let is_first_edition = false;
        let wait = workload::Settings::read(scenario).map_or(Duration::ZERO, |settings| settings.wait());
        let of_clients = CATCH_UP.max(network::catch_up(scenario, is_first_edition)) + wait;
        // The tests and a loop of restarts have deadlines of their own.
        let is_supervised = self.file.processes.iter().any(|process| process.is_supervised);
        let own = if self.file.tests.is_empty() && !is_supervised {
            0
        } else {
            scenario.time.settle_ns
        };
        of_clients.max(Duration(own))
    }

    fn host_hooks(&self) -> &impl HostHooks<Node> {
        self
    }
}

impl HostHooks<Node> for Described {
    fn system_file(&self) -> Option<&'static SystemFile> {
        Some(self.for_commands)
    }

    fn bind(&self, scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String> {
        binding::bind(self.file, self.names, scenario, origin)
    }

    fn runs_by_default(&self, scenario: &Scenario) -> bool {
        settings::is_durable(scenario) || !self.catalogue.restarting.contains(&scenario.name.as_str())
    }

    fn boot_all(&self, cluster: &Cluster<'_>) -> Option<Vec<SharedRun>> {
        Some(vec![self.boot(cluster, NodeId(0)); cluster.nodes().into()])
    }

    fn own_workload(&self, scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>> {
        self.file.client.as_ref()?;
        let settings = workload::Settings::read(scenario).ok()?;
        Some(Arc::new(Workload::new(settings, scenario)))
    }

    fn own_client<C: ClientOf<Node>>(&self, nodes: &[SharedRun], id: ClientId) -> Option<Box<dyn OwnClient<C>>> {
        Some(Box::new(Client::new(nodes.first()?.clone(), id)))
    }

    fn count_activity(&self, run: &SharedRun, counts: &mut Exposure) {
        let record = run.setup.record();
        run.setup.network.count_cuts(counts);
        record.coverage.count(self.file, &run.setup.scenario, counts);
        record.count(counts);
    }

    fn explain_failure(&self, id: NodeId, node: &Node, failure: &mut Failure) -> bool {
        if failure.property == LINE_PROTOCOL {
            crate::secrets::mask_failure(failure);
            failure.kind = FailureKind::Inconclusive;
            failure.details = "That is a mistake of the [client], and says nothing about the servers.".to_owned();
            return true;
        }
        if failure.property == RECOVERS
            && let Some(other) = self.find_cause_of_stall(&node.run, failure)
        {
            *failure = other;
        }
        let is_stalled = failure.kind == FailureKind::Liveness && failure.property != KEEPS_RUNNING
            || failure.signature == "not-exercised/client";
        if failure.node == Some(id.0.into()) || is_stalled {
            let torn = node.run.volumes[id.index()].list_torn();
            let torn: Vec<String> = torn.iter().map(|path| squall_base::plain::line(path).into()).collect();
            add_lines(
                &mut failure.details,
                &format!("A write was torn in these files of {id}"),
                &torn,
            );
        }
        if let Some(servers) = &*node.servers().borrow()
            && (is_stalled
                || failure.signature.starts_with("keeps-running/stops/") && failure.node == Some(id.0.into()))
        {
            if let Some(slot) = servers.find_unready().filter(|_| is_stalled) {
                let name = &slot.process.name;
                let unready = format!("{name} on {id} has not got ready since it was last started.");
                failure.details = format!("{}\n{unready}", failure.details).trim().to_owned();
            }
            for (name, words) in servers.list_output_tail().filter(|_| is_stalled) {
                let lines: Vec<String> = words
                    .lines()
                    .map(|line| squall_base::plain::line(line).into())
                    .collect();
                let last = &lines[lines.len().saturating_sub(LAST_LINES)..];
                add_lines(&mut failure.details, &format!("{name} on {id} last printed"), last);
            }
            let gaps = servers.machine.kernel.describe_gaps();
            add_lines(&mut failure.details, &format!("What may have troubled {id}"), &gaps);
        }
        crate::secrets::mask_failure(failure);
        false
    }

    fn nondeterminism_causes(&self) -> Option<&'static str> {
        Some(CAUSES)
    }
}

impl Described {
    /// Returns what ends the run in place of a missed recovery, if that is no new bug of the servers.
    fn find_cause_of_stall(&self, run: &Run, stall: &Failure) -> Option<Failure> {
        let scenario = &run.setup.scenario;
        let mut record = run.setup.record();
        if let Some(known) = record.known_outages.values().next().cloned() {
            record.incidents.excuse("the recovery", Excuse::KnownOutage);
            return Some(known);
        }
        // If a fault in the first boot has kept the servers from ever getting ready, no client was at fault.
        if self.file.client.is_none() || !record.was_ready {
            return None;
        }
        // A result that a fault has held up says nothing, so the servers must have been slow to the end.
        let midway = u64::midpoint(scenario.time.chaos_ns, stall.time.unwrap_or(0));
        match record.late_result {
            Some((at, took)) if at >= midway || !record.has_served => {
                Some(describe_slow(Duration(took), Duration(scenario.workload.timeout_ns)))
            }
            _ => (!record.has_served).then(|| describe_unserved(&record.client_error)),
        }
    }
}

/// The property of this name, whose violations the machines put into the run's record.
#[derive(Clone)]
struct Unbroken(&'static str);

impl Property<Node> for Unbroken {
    fn judge(&mut self, moment: &Moment<'_, Node>) -> Result<(), Broken> {
        // While all nodes are down, a violation waits for the first that comes back.
        let Some((_, node)) = moment.up().next() else {
            return Ok(());
        };
        let Some(failure) = node.run.setup.record().broken.remove(self.0) else {
            return Ok(());
        };
        let mut broken = Broken::new(intern(failure.rule()), failure.message);
        broken.nodes.extend(failure.node.map(|node| NodeId(node as u16)));
        Err(broken.reported_as(failure.kind, failure.details))
    }

    /// A pass must rest on something.
    fn at_rest(&mut self, moment: &Moment<'_, Node>) -> Result<(), Broken> {
        self.judge(moment)?;
        let Some((_, node)) = moment.up().next() else {
            return Ok(());
        };
        if !std::mem::replace(&mut node.run.setup.record().is_at_rest, true) {
            for (_, node) in moment.up() {
                node.servers().borrow().iter().for_each(Servers::excuse_unready);
            }
        }
        let (doubt, has_checked) = {
            let record = node.run.setup.record();
            // Another property is about to fail the run.
            if !record.broken.is_empty() {
                return Ok(());
            }
            (record.doubt.clone(), record.has_served || record.has_checked)
        };
        if let Some(failure) = doubt {
            panics::raise(failure);
        }
        if !has_checked {
            let message = "the servers got ready and kept running, but nothing was checked. Add a [client], or a \
                           [[test]] of the phase \"faults\" or \"end\"";
            panics::raise(Failure::new(
                FailureKind::Inconclusive,
                NOT_EXERCISED,
                "nothing",
                message.to_owned(),
            ));
        }
        Ok(())
    }
}
