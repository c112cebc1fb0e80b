//! Connects a cluster of replicas to Squall's engine.

use crate::checks::agreement::{Agreement, REPLICAS_AGREE};
use crate::checks::audit::{Invariant, SNAPSHOT_COMPLETE};
use crate::checks::encoding::ENCODING_COMPLETE;
use crate::disk::{FOUNDED_AT, Writes};
use crate::machine::Simulated;
use crate::node::{Node, NodeConfig};
use crate::protocol::{Request, Response};
use crate::{recovery, report, settings};
use raft_core::Body;
use serde::Serialize;
use squall::prelude::{
    Answer, Attempt, Broken, Cluster, LocalTime, Model, Moment, NodeId, NodeProgress, Obstacle, Operation, OwnProperty,
    Property, Reporter, Setting, Situation, Survivors, System,
};
use squall::workload::Workload;
use squall_run::kit;
use squall_run::system::GENERIC_SHARES;
use squall_scenario::scenario::{FOR_ANY_SYSTEM, SystemShape, log};
use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};

/// The scenarios beside the generic ones.
const SCENARIOS: [(&str, &str); 2] = [
    ("snapshots", include_str!("../scenarios/snapshots.toml")),
    ("members", include_str!("../scenarios/members.toml")),
];

/// Each of those gets about a tenth of the seeds of a sweep that is given only a time.
static SHARES: LazyLock<Vec<(&str, u32)>> =
    LazyLock::new(|| [&SCENARIOS.map(|(name, _)| (name, 70)), GENERIC_SHARES].concat());

const NONDETERMINISM_CAUSES: &str = "\
the usual causes, in the machine or in the function that draws requests:
  SystemTime::now or Instant::now: put the time into the command
  the order of a HashMap or HashSet: sort its items, or use BTreeMap or BTreeSet
  rand::rng or Uuid::new_v4: put the value into the command, and draw it from the client's stream
  a static or a thread-local: keep all state in the machine";

pub(crate) struct MachineSystem<M> {
    pub name: &'static str,
    pub workload: Workload,
    pub invariants: Vec<Arc<Invariant<M>>>,
}

impl<M: Simulated> System for MachineSystem<M> {
    type Process = Node<M>;

    kit::defaults! { status(report.book) }

    fn name(&self) -> &'static str {
        self.name
    }

    fn about(&self) -> &'static str {
        "a state machine on raft-core's replica"
    }

    fn models(&self) -> &'static [Model] {
        &[]
    }

    // Without this, a failure that was seen at one size only would be blamed on that size.
    fn shape(&self) -> SystemShape {
        SystemShape::default().nodes(1..)
    }

    fn workload(&self) -> Option<Workload> {
        Some(self.workload.clone())
    }

    fn settings(&self) -> &'static [Setting] {
        &settings::SETTINGS
    }

    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        [FOR_ANY_SYSTEM, &SCENARIOS].concat()
    }

    fn shares(&self) -> &'static [(&'static str, u32)] {
        &SHARES
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &Body::NAMES
    }

    fn boot(&self, cluster: &Cluster<'_>, node: NodeId) -> NodeConfig<M> {
        NodeConfig {
            raft: settings::configure(cluster, node.0),
            options: settings::choose_options(cluster),
            follower_reads: cluster.flag(log::FOLLOWER_READS.name),
            clients: cluster.clients(),
            invariants: self.invariants.clone(),
            writes: Writes::default(),
        }
    }

    fn request(&self, operation: Operation, attempt: Attempt) -> Option<Request> {
        Some(Request {
            session: attempt.session,
            sequence: attempt.sequence,
            operation,
        })
    }

    fn answer(&self, response: Response) -> Answer {
        Answer {
            applied: Some(response.applied),
            ..Answer::new(response.sequence, response.reply)
        }
    }

    fn inspect(&self, node: &Node<M>) -> impl Serialize {
        node.replica.machine()
    }

    fn properties(&self) -> Vec<OwnProperty<Node<M>>> {
        let audited = |name, about| {
            let property = OwnProperty::with(name, about, move |_| Audited(name));
            property.watching(|node: &Node<M>| &node.audit.findings)
        };
        let about = "replicas give equal replies, and their machines are equal after the same entry";
        let agreement = OwnProperty::with(REPLICAS_AGREE, about, |_| Agreement::<M>::new(FOUNDED_AT.index, None));
        let mut properties = vec![
            audited(SNAPSHOT_COMPLETE, "a snapshot of the machine decodes to its live state"),
            agreement.watching(|node: &Node<M>| &node.deeds),
            audited(
                ENCODING_COMPLETE,
                "each command, query and reply decodes to what was encoded",
            ),
        ];
        for invariant in &self.invariants {
            properties.push(audited(
                invariant.name,
                "an invariant of the machine holds after each command",
            ));
        }
        properties
    }

    fn log_properties(&self) -> Vec<&'static str> {
        // That one compares hashes of states. `replicas-agree` takes its place.
        kit::provided::list_properties(&report::PROPERTIES, &["state-determinism"])
    }

    fn observe<T: Reporter>(&self, node: &mut Node<M>, tell: &mut T) -> Result<(), T::Stop> {
        for (operation, index) in node.effects.drain(..) {
            tell.took_effect(operation, index);
        }
        node.report.book.tell(tell)
    }

    fn situations(&self) -> Vec<Situation> {
        Situation::ALL.to_vec()
    }

    fn founded_at(&self) -> (u64, u64) {
        (FOUNDED_AT.index, FOUNDED_AT.term)
    }

    fn obstacle(&self, all: &Survivors<'_, Node<M>>) -> Option<Obstacle> {
        kit::provided::find_obstacle(all, |node| &node.report.book)
    }

    fn progress(&self, node: &Node<M>) -> NodeProgress {
        NodeProgress {
            receiving: node.replica.raft().receiving().unwrap_or_default(),
            ..node.report.book.progress()
        }
    }

    fn waits_until(&self, node: &Node<M>) -> Option<LocalTime> {
        node.replica.next_deadline().map(|deadline| LocalTime(deadline.0))
    }

    fn can_do_without(
        &self,
        lost: &BTreeSet<NodeId>,
        all: &Survivors<'_, Node<M>>,
        orders: (&BTreeSet<Vec<u16>>, &[Operation]),
    ) -> bool {
        let held = |node: &Node<M>| node.report.book.configurations().values().cloned().collect();
        let remaining = all.up().filter(|(id, _)| !lost.contains(id));
        let cores: Vec<_> = remaining.map(|(_, node)| node.replica.raft()).collect();
        kit::can_lose(lost, all, orders, held) && recovery::can_elect(&cores)
    }

    fn nondeterminism_causes(&self) -> Option<&'static str> {
        Some(NONDETERMINISM_CAUSES)
    }
}

/// Reports what the nodes' audits have found of the property with this name.
#[derive(Clone)]
struct Audited(&'static str);

impl<M: Simulated> Property<Node<M>> for Audited {
    fn judge(&mut self, moment: &Moment<'_, Node<M>>) -> Result<(), Broken> {
        for (id, node) in moment.up() {
            if let Some(broken) = node.audit.findings.get(self.0) {
                return Err(broken.clone().of(id));
            }
        }
        Ok(())
    }
}

impl<M: Simulated> Property<Node<M>> for Agreement<M> {
    fn judge(&mut self, moment: &Moment<'_, Node<M>>) -> Result<(), Broken> {
        let Some((id, node)) = moment.node() else {
            return Ok(());
        };
        self.check(id, &node.deeds, node.replica.machine(), node.replica.applied())
    }
}
