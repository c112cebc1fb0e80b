//! Remixes: short new runs made of the capsule's own faults, in another order and on other nodes.
//!
//! A rare failure survives no edit: whatever is removed shifts all later events, and the coincidence is gone. It has to
//! be found again, in a smaller run. The capsule has no scenario to draw from, but its faults are a sample of one, and
//! are known to suffice. A remix follows them for a while and then jumps, so that faults which belong together mostly
//! stay together.
//!
//! A capsule is a failing run as data: its scenario, faults, operations and *decisions* (the outcomes of random draws).
//! Its *founders* are the cluster's initial members. Any other nodes are *spares*, and have higher ids.

use super::change::{CHAOS_MIN, changed, cut_id_mut, guess_pace, rename_action, without_client, without_node};
use super::limits::{Limits, Reach};
use super::periods::sort_of_action;
use crate::capsule::{Capsule, ScheduledFault};
use checker::internal::sort;
use simulator::{CutId, Duration, Endpoint, FaultAction, NodeId, Stream, Target, Time};
use std::sync::Arc;

/// The smallest cluster that tolerates a failure.
pub(super) const FEW_NODES: u16 = 3;
/// The most faults in a remix, which also ends one whose faults all share an instant.
const EPISODES_MAX: usize = 200;

/// A fault, with what ends it.
struct Episode {
    /// The nanoseconds since the previous fault.
    gap: u64,
    onset: FaultAction,
    /// The action that ends it, and after how many nanoseconds.
    end: Option<(FaultAction, u64)>,
}

/// Makes remixes of one capsule.
pub struct Mixer {
    limits: Limits,
    /// The capsule without faults and decisions, with various numbers of nodes and clients.
    stages: Vec<Capsule>,
    episodes: Vec<Episode>,
    founders: u16,
    /// The nanoseconds that an election is assumed to take.
    pace: u64,
}

impl Mixer {
    /// Splits the capsule into its faults, and the fault-free runs that remixes put them into.
    pub fn new(capsule: &Capsule, limits: &Limits) -> Self {
        let bare = changed(capsule, |bare| {
            bare.run_plan.faults.clear();
            bare.run_plan.decisions = Arc::default();
            // These hashes of the recorded run's events say nothing about a new run.
            bare.outcome.marks = Default::default();
        });
        let founders = bare.scenario.cluster.nodes.largest() as u16;
        let mut clusters = Vec::new();
        if founders > FEW_NODES {
            // The last founders go first, so that the others keep their ids. This is `None` if one cannot be removed.
            let small = (FEW_NODES..founders)
                .rev()
                .try_fold(bare.clone(), |fewer, node| without_node(&fewer, node));
            clusters.extend(small);
        }
        clusters.push(bare);
        let mut stages = Vec::new();
        for cluster in clusters {
            // Each cluster comes with all its clients, with two and with one.
            let ever_fewer: Vec<Capsule> =
                std::iter::successors(Some(cluster), |more| without_client(more, 0)).collect();
            let last = ever_fewer.len() - 1;
            stages.extend([0, last.saturating_sub(1), last].map(|gone| ever_fewer[gone].clone()));
        }
        Self {
            limits: limits.clone(),
            stages,
            episodes: list_episodes(capsule),
            founders,
            pace: guess_pace(capsule),
        }
    }

    /// Returns the remix with this number, which seeds its choices. It has no decisions, so its run must draw new ones.
    pub fn mix(&self, number: u64) -> Capsule {
        let random = &mut Stream::new(number, "remix", 0);
        let mut remix = random.pick(&self.stages).expect("there is a full stage").clone();
        let timeout = self.pace;
        let whole = remix.scenario.time.chaos_ns;
        // Halve the fault phase one to four times, but leave time for a few elections.
        let length = (whole >> random.range(1, 4)).max(timeout.saturating_mul(4));
        let length = length.clamp(CHAOS_MIN, whole.max(CHAOS_MIN));
        // The simulated operator's commands come sooner too: those at fixed times, and those that follow a pause.
        for scripted in &mut remix.scenario.orders {
            scripted.at_ns /= whole.div_ceil(length);
        }
        let halvings = random.below(3);
        for task in remix.run_plan.orders.iter_mut().flat_map(|orders| &mut orders.tasks) {
            task.pause.0 >>= halvings;
        }
        remix.scenario.end_faults_at(length);
        remix.run_plan.faults = self.draw_faults(&remix, random);
        self.limits.shorten_faults(&mut remix);
        self.limits.skip_excess_crashes(&mut remix);
        remix
    }

    /// Fills the remix's fault phase: follows the capsule's faults in order, and now and then jumps to a random one.
    fn draw_faults(&self, remix: &Capsule, random: &mut Stream) -> Vec<ScheduledFault> {
        let timeout = self.pace;
        let length = remix.scenario.time.chaos_ns;
        let mut cast = Cast {
            names: (0..self.founders).collect(),
            clients: remix.size().clients,
            kept: remix.scenario.cluster.nodes.largest() as u16,
        };
        // Remixes differ in how closely faults follow each other, how long they last, and whether they seek out the
        // primary.
        let gap_halvings = random.below(3);
        let stretch = random.range(1, 2);
        let aims_at_primary = random.below(2) == 0;
        let mut at = random.below(timeout.max(1));
        if self.episodes.is_empty() {
            return Vec::new();
        }
        let mut faults = Vec::new();
        let mut used = vec![false; self.episodes.len()];
        // Start past the end, so that the walk begins with a jump.
        let mut next = self.episodes.len();
        for serial in 0..EPISODES_MAX {
            let jumps = match self.episodes.get(next) {
                // Faults of one instant, such as the crashes of a power loss, are not parted.
                Some(episode) => episode.gap > 0 && random.below(4) == 0,
                None => true,
            };
            if jumps {
                next = random.below(self.episodes.len() as u64) as usize;
                random.shuffle(&mut cast.names);
            }
            let episode = &self.episodes[next];
            at = at.saturating_add(if serial == 0 { 0 } else { episode.gap >> gap_halvings });
            if at >= length {
                break;
            }
            // Repeating a fault that destroys data could do more damage than the scenario allows.
            let is_spent = used[next] && destroys(&episode.onset);
            used[next] = true;
            next += 1;
            let id = CutId(serial as _);
            let reach = self.limits.find_reach(sort_of_action(&episode.onset));
            let is_pinned = reach == Reach::Same || destroys(&episode.onset);
            let Some(mut onset) = cast.recast(&episode.onset, id, is_pinned).filter(|_| !is_spent) else {
                continue;
            };
            if let Some(span) = onset.length_mut() {
                span.0 = span.0.saturating_mul(stretch);
            }
            aim(&mut onset, reach, aims_at_primary && random.below(2) == 0);
            faults.push(schedule(at, onset));
            if let Some((end, lasts)) = &episode.end {
                let ends_at = at.saturating_add(lasts.saturating_mul(stretch));
                // A later end is not needed, since all faults end with the fault phase.
                if ends_at < length
                    && let Some(action) = cast.recast(end, id, is_pinned)
                {
                    faults.push(schedule(ends_at, action));
                }
            }
        }
        sort::by_any_key(&mut faults, |fault| fault.at);
        faults
    }
}

/// Schedules an action at `at` nanoseconds, before any event of that instant.
fn schedule(at: u64, action: FaultAction) -> ScheduledFault {
    ScheduledFault {
        at: Time(at),
        after: 0,
        action,
    }
}

/// Which node of a remix plays which node of the capsule.
struct Cast {
    /// A permutation of the capsule's founders.
    names: Vec<u16>,
    /// The number of founders that the remix has.
    kept: u16,
    /// The number of its clients.
    clients: u16,
}

impl Cast {
    /// Moves the action to the remix's nodes, and gives it `id` if it is a fault of links. Returns `None` if the remix
    /// lacks its target. A pinned action stays on its nodes: only they may lose data, or the scenario names them.
    fn recast(&self, action: &FaultAction, id: CutId, is_pinned: bool) -> Option<FaultAction> {
        let mut moved = action.clone();
        rename_action(&mut moved, &|endpoint| match endpoint {
            Endpoint::Client(client) => (client.0 < self.clients).then_some(endpoint),
            Endpoint::Node(NodeId(node)) => Some(NodeId(self.recast_node(node, action, is_pinned)?).into()),
        })?;
        if let Some(cut_id) = cut_id_mut(&mut moved) {
            *cut_id = id;
        }
        Some(moved)
    }

    /// Returns the node of the remix that `action` hits in place of the capsule's `node`, if any.
    fn recast_node(&self, node: u16, action: &FaultAction, is_pinned: bool) -> Option<u16> {
        let Some(&shuffled) = self.names.get(usize::from(node)) else {
            // A spare stays the same spare, whose id has moved down.
            let removed_founders = self.names.len() as u16 - self.kept;
            return Some(node - removed_founders);
        };
        match action {
            _ if is_pinned => (node < self.kept).then_some(node),
            // Wrapping around could put one node on both sides of these links.
            FaultAction::Cut { .. } | FaultAction::Hold { .. } | FaultAction::Impair { .. } => {
                (shuffled < self.kept).then_some(shuffled)
            }
            _ => Some(shuffled % self.kept),
        }
    }
}

/// Returns whether the fault may destroy data, and must therefore stay on its node.
pub(super) fn destroys(action: &FaultAction) -> bool {
    matches!(action, FaultAction::Wipe { .. } | FaultAction::Disk { .. })
}

/// Aims a fault at the role that its `reach` demands, or else at the primary if that is preferred. The run then
/// chooses the node. A fault whose end names the node stays as it is.
pub(super) fn aim(action: &mut FaultAction, reach: Reach, prefers_primary: bool) {
    let role = match reach {
        Reach::Primary => Target::Primary,
        Reach::Backup => Target::RandomBackup,
        Reach::Any if prefers_primary => Target::Primary,
        Reach::Any | Reach::Same => return,
    };
    match action {
        FaultAction::Isolate { target, .. }
        | FaultAction::HoldAround { target, .. }
        | FaultAction::ImpairAround { target, .. }
        | FaultAction::Crash {
            target,
            restart_after: Some(_),
        }
        | FaultAction::Pause {
            target,
            resume_after: Some(_),
        } => *target = role,
        _ => {}
    }
}

/// Pairs each fault with its end. One that was still in force when the run failed is taken to end an election timeout
/// after the fault phase.
fn list_episodes(capsule: &Capsule) -> Vec<Episode> {
    let faults = &capsule.run_plan.faults;
    let timeout = guess_pace(capsule);
    let horizon = capsule.scenario.time.chaos_ns.saturating_add(timeout);
    let mut episodes = Vec::new();
    let mut previous_at = None;
    for (index, fault) in faults.iter().enumerate() {
        if fault.action.describe().is_end {
            continue;
        }
        let mut onset = fault.action.clone();
        let ends_by_itself = onset.length_mut().is_some();
        let mut end = onset.end(onset.node()).filter(|_| !ends_by_itself).map(|action| {
            let found = faults[index..].iter().find(|later| later.action == action);
            let ends_at = found.map_or(horizon, |later| later.at.0);
            (action, ends_at.saturating_sub(fault.at.0))
        });
        // A crash or a pause gets a duration instead of an end that names its node, so that it can hit the primary.
        if let FaultAction::Crash {
            restart_after: span @ None,
            ..
        }
        | FaultAction::Pause {
            resume_after: span @ None,
            ..
        } = &mut onset
        {
            *span = end.take().map(|(_, lasts)| Duration(lasts));
        }
        // The first fault needs a gap too, since a remix may put it after another.
        let gap = previous_at.map_or(timeout, |at| fault.at.0 - at);
        previous_at = Some(fault.at.0);
        episodes.push(Episode { gap, onset, end });
    }
    episodes
}
