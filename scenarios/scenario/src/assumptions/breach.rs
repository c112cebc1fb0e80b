//! Compares a system's assumptions with the faults of a scenario, or with the actions of a run that has no scenario
//! faults because it follows a plan.

use super::ClockBound;
use crate::assumptions::{Assumptions, DataLoss};
use crate::parameters::Parameters;
use crate::spec::disk_defaults::DiskDefaults;
use crate::spec::fault::{Fault, FaultKind, When};
use crate::spec::pace::Pace;
use crate::spec::scenario::Scenario;
use crate::spec::sections::Damage;
use crate::syntax::quantity::{duration, ratio};
use crate::syntax::units::WHOLE;
use crate::syntax::warning::Warning;
use simulator::internal::fault::Hazard;
use simulator::{Exposure, FaultAction, FaultClass};
use std::collections::BTreeMap;

/// Something in a scenario that goes beyond an assumption.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Breach {
    warning: Warning,
    /// The index of the `[[fault]]` at fault, if it is one.
    pub(crate) fault: Option<usize>,
    /// The fault classes of which one fires if a run really breaks the assumption. Empty if there is no such evidence.
    evidence: &'static [FaultClass],
    is_only_slow: bool,
}

impl Breach {
    /// Returns the assumption, the key that breaks it and the remedy.
    pub fn warning(&self) -> &Warning {
        &self.warning
    }

    /// Returns whether it can only keep a correct system from serving, and so excuses no wrong answer and no panic.
    pub fn is_only_slow(&self) -> bool {
        self.is_only_slow
    }

    /// Returns whether a run with these faults may have broken the assumption.
    pub fn shows_in(&self, exposure: &Exposure) -> bool {
        self.evidence.is_empty() || self.evidence.iter().any(|class| exposure.count(*class) > 0)
    }
}

/// Returns the assumption that a hazard breaks, and the classes of which one fires if it does.
fn describe(hazard: Hazard) -> (&'static str, &'static [FaultClass]) {
    match hazard {
        Hazard::Lie => ("no disk lies about a sync", &[FaultClass::LyingSync]),
        Hazard::Rot => (
            "no durable data rots",
            &[FaultClass::BitRot, FaultClass::UnreadableSector],
        ),
        Hazard::Misdirect => ("no write is misdirected", &[FaultClass::MisdirectedWrite]),
        // A node may be gone for good although its disk was still empty.
        Hazard::Wipe => ("no node loses its disk", &[]),
        Hazard::ClockJump => ("no clock jumps", &[FaultClass::ClockStep]),
        Hazard::ClockStop => ("no clock stops", &[]),
        Hazard::Restart => ("no node restarts, since it is volatile", &[FaultClass::Restart]),
    }
}

/// Returns the way in which a hazard loses durable data, if it does.
fn find_loss(hazard: Hazard) -> Option<DataLoss> {
    match hazard {
        Hazard::Lie => Some(DataLoss::Lie),
        Hazard::Rot => Some(DataLoss::Rot),
        Hazard::Misdirect => Some(DataLoss::Misdirect),
        Hazard::Wipe => Some(DataLoss::Wipe),
        Hazard::ClockJump | Hazard::ClockStop | Hazard::Restart => None,
    }
}

/// The largest errors of two different clocks, one fast and one slow, in parts per million.
#[derive(Clone, Copy)]
struct Drift {
    fast: u64,
    slow: u64,
}

impl Drift {
    /// Returns by how much the fast clock outruns the slow one, in parts per million, rounded up.
    fn spread(self) -> u64 {
        let whole = u64::from(WHOLE);
        ((whole + self.fast) * whole).div_ceil(whole.saturating_sub(self.slow).max(1)) - whole
    }
}

impl Assumptions {
    /// Returns what in a scenario without lists or a swarm goes beyond these assumptions.
    #[doc(hidden)]
    pub fn find_breaches(&self, scenario: &Scenario, parameters: &Parameters) -> Vec<Breach> {
        let check = Check::new(self, scenario, parameters);
        let mut breaches = Vec::new();
        let on_time = |(_, fault): &(usize, &Fault)| !fault.when.is_late(scenario.time.chaos_ns);
        let baseline = u64::from(scenario.clock.drift_max_ppm);
        // The largest drift so far, which another clock may have while this fault acts.
        let mut other = baseline;
        breaches.extend(check.drift(
            Drift {
                fast: other,
                slow: other,
            },
            None,
        ));
        for (index, fault) in scenario.faults.iter().enumerate().filter(on_time) {
            if let Some(hazard) = fault.kind.describe().hazard {
                breaches.extend(check.hazard(hazard, fault.kind.name(), Some(index)));
            }
            breaches.extend(check.group(index));
            if let FaultKind::ClockDrift {
                target, drift_max_ppm, ..
            } = fault.kind
            {
                let own = u64::from(drift_max_ppm);
                let hits_one = matches!(fault.when, When::At { .. }) || !target.nodes().is_empty();
                let second = if hits_one { other } else { other.max(own) };
                let fast = own.min(second);
                let slow = own.max(second);
                breaches.extend(
                    check
                        .drift(Drift { fast, slow }, Some(index))
                        .filter(|_| own > baseline),
                );
                other = slow;
            }
        }
        breaches.extend(check.settings());
        breaches
    }

    /// Like [`find_breaches`](Self::find_breaches), for a run with these actions in place of the scenario's faults.
    #[doc(hidden)]
    pub fn find_breaches_by(
        &self,
        actions: &[&FaultAction],
        scenario: &Scenario,
        parameters: &Parameters,
    ) -> Vec<Breach> {
        let check = Check::new(self, scenario, parameters);
        let mut breaches = BTreeMap::new();
        let mut drift = Drift { fast: 0, slow: 0 };
        for &action in actions {
            let description = action.describe();
            if let Some(hazard) = description.hazard {
                breaches
                    .entry(hazard)
                    .or_insert_with(|| check.hazard(hazard, description.sort, None));
            }
            if let FaultAction::ClockDrift { ppm, .. } = action {
                let side = if *ppm > 0 { &mut drift.fast } else { &mut drift.slow };
                *side = u64::from(ppm.unsigned_abs()).max(*side);
            }
        }
        let of_faults = breaches.into_values().flatten().chain(check.drift(drift, None));
        of_faults.chain(check.settings()).collect()
    }
}

/// The rules, for one scenario and its parameters.
struct Check<'a> {
    assumptions: &'a Assumptions,
    scenario: &'a Scenario,
    parameters: &'a Parameters,
}

impl<'a> Check<'a> {
    fn new(assumptions: &'a Assumptions, scenario: &'a Scenario, parameters: &'a Parameters) -> Self {
        Self {
            assumptions,
            scenario,
            parameters,
        }
    }

    fn breach(&self, path: &str, assumption: &str, remedy: &str) -> Breach {
        let what = format!("{} assumes that {assumption}", self.scenario.known.system);
        Breach {
            warning: Warning::new(path, &what, remedy),
            fault: None,
            evidence: &[],
            is_only_slow: false,
        }
    }

    /// Checks the hazard of a `kind` of fault.
    fn hazard(&self, hazard: Hazard, kind: &str, fault: Option<usize>) -> Option<Breach> {
        if hazard == Hazard::Restart && !self.assumptions.shape.is_volatile() {
            return None;
        }
        let (assumption, evidence) = describe(hazard);
        let loss = find_loss(hazard);
        let path = fault.map_or_else(|| "fault".to_owned(), |index| format!("fault.{index}.kind"));
        let breach = match hazard {
            Hazard::Lie | Hazard::Rot | Hazard::Misdirect | Hazard::Wipe => {
                self.loss(loss?, kind, assumption, &path)?
            }
            Hazard::Restart => self.breach(
                &path,
                assumption,
                "remove the fault, or take `volatile` out of the system's `shape`",
            ),
            Hazard::ClockJump | Hazard::ClockStop => {
                let ClockBound { key, .. } = self.assumptions.clocks.as_ref()?;
                let assumption = format!("{assumption} while `{key}` is on, and `{kind}` breaks that");
                self.breach(
                    &path,
                    &assumption,
                    &format!("turn `{key}` off, or remove the `{kind}` fault"),
                )
            }
        };
        // Too many nodes that distrust their disks stop a cluster at their next restart, with no damage done.
        let is_survived = loss.is_some_and(|loss| self.assumptions.survives(loss));
        let needs_no_damage = is_survived && self.scenario.disk.distrust;
        Some(Breach {
            fault,
            evidence: if needs_no_damage { &[] } else { evidence },
            ..breach
        })
    }

    /// Checks that a group which restarts together leaves a majority from which it can get its state back.
    fn group(&self, index: usize) -> Option<Breach> {
        if !self.assumptions.shape.needs_peers() || !self.scenario.faults[index].kind.restarts_nodes() {
            return None;
        }
        let size = self.scenario.faults[index].kind.group().len();
        let nodes = u32::from(self.parameters.nodes);
        if size == 0 || 2 * size < nodes {
            return None;
        }
        let assumption = format!("a majority keeps its state, and `target` restarts {size} of {nodes} nodes at once");
        let remedy = "name fewer nodes in `target`, or raise `cluster.nodes`";
        Some(Breach {
            fault: Some(index),
            evidence: &[FaultClass::Restart],
            ..self.breach(&format!("fault.{index}.target"), &assumption, remedy)
        })
    }

    fn loss(&self, loss: DataLoss, kind: &str, assumption: &str, path: &str) -> Option<Breach> {
        let damaged = self.parameters.damageable.iter().count();
        if damaged == 0 {
            return None;
        }
        if !self.assumptions.survives(loss) {
            let assumption = format!("{assumption}, and `{kind}` breaks that");
            let remedy = match self.assumptions.remedies.get(&loss) {
                Some(remedy) => format!("{remedy}, or remove the `{kind}` fault"),
                None if self.assumptions.is_fixed() => {
                    format!("remove the `{kind}` fault, unless the servers promise to survive it")
                }
                None => format!("remove the `{kind}` fault, or declare in `System::assumptions` that it is survived"),
            };
            return Some(self.breach(path, &assumption, &remedy));
        }
        if self.scenario.budget.damage == Damage::Unlimited {
            let assumption = format!("only a minority loses data, and `budget.damage` lets `{kind}` hit every node");
            let remedy = "set `budget.damage` to \"minority\", or say in `expect.verdict` how the runs should end";
            return Some(self.breach("budget.damage", &assumption, remedy));
        }
        let voters = self.scenario.fewest_voters(self.parameters.nodes.into());
        // Only named targets can exceed the budget. A capsule no longer has their names.
        if 2 * damaged >= voters as usize {
            let assumption = format!(
                "only a minority loses data, and the faults may destroy that of {damaged} of as few as {voters} voters"
            );
            let remedy = format!(
                "name fewer nodes in `target`, or {}",
                self.scenario.advise_more_voters()
            );
            return Some(self.breach(path, &assumption, &remedy));
        }
        // Any nodes may be drawn for the damage, so they may all be of one group.
        let groups = self.assumptions.groups.iter();
        let most = groups
            .filter(|(nodes, most)| damaged.min(nodes.len()) > *most)
            .map(|(_, most)| *most)
            .min()?;
        let assumption =
            format!("at most {most} of its nodes are lost, and `{kind}` may destroy the data of {damaged}");
        Some(self.breach(
            path,
            &assumption,
            &format!("remove the `{kind}` fault, or lower `cluster.nodes`"),
        ))
    }

    fn drift(&self, drift: Drift, fault: Option<usize>) -> Option<Breach> {
        let ClockBound { ppm, key } = self.assumptions.clocks.as_ref()?;
        let spread = drift.spread();
        if spread <= *ppm {
            return None;
        }
        let shown = |ppm: u64| ratio(u32::try_from(ppm).unwrap_or(u32::MAX));
        let path = fault.map_or_else(|| "clock.drift".to_owned(), |index| format!("fault.{index}.drift"));
        let assumption = format!(
            "no two clocks differ in rate by more than {} (`{key}`), and with this drift they may differ by {}",
            shown(*ppm),
            shown(spread)
        );
        let remedy = format!("lower `{path}`, or change `{key}` to allow {}", shown(spread));
        Some(Breach {
            fault,
            ..self.breach(&path, &assumption, &remedy)
        })
    }

    /// Returns the breaches that need no fault.
    fn settings(&self) -> impl Iterator<Item = Breach> {
        let unmet = self.assumptions.unmet.iter();
        let unmet = unmet.map(|unmet| self.breach(&unmet.path, &unmet.what, &unmet.remedy));
        unmet
            .chain(self.elections())
            .chain(self.disk_model())
            .chain(self.shape())
    }

    fn shape(&self) -> Vec<Breach> {
        let shape = &self.assumptions.shape;
        let mut breaches = Vec::new();
        if !shape.supports(self.parameters.nodes.into()) {
            let assumption = format!("the number of nodes is {}", shape.describe_sizes());
            let remedy = "change `cluster.nodes`, or the sizes in the system's `shape`";
            breaches.push(self.breach("cluster.nodes", &assumption, remedy));
        }
        if shape.needs_unique_values() && self.scenario.workload.edge_values_ppm > 0 {
            let assumption = "no value is zero, empty or repeated";
            breaches.push(self.breach("workload.edge_values", assumption, "remove `workload.edge_values`"));
        }
        breaches
    }

    fn disk_model(&self) -> Vec<Breach> {
        let model = self.scenario.disk.model;
        let mut breaches = Vec::new();
        let of_cache = [
            ("disk.kill", model.kill, 0),
            (
                "disk.phantom",
                model.phantom,
                DiskDefaults::of(self.scenario).phantom_ppm,
            ),
        ];
        for (path, ratio, default_ppm) in of_cache {
            if !ratio.is_zero() && ratio.ppm() != default_ppm && !self.assumptions.survives_cache() {
                let assumption = format!("whatever it reads at boot is durable, and `{path}` breaks that");
                let remedy = format!("remove `{path}`, or let the system recover from `DiskImage::synced`");
                breaches.push(self.breach(path, &assumption, &remedy));
            }
        }
        if model.directory_sync && !self.assumptions.survives_directory_sync() {
            breaches.push(self.breach(
                "disk.directory_sync",
                "any sync makes the names of files durable, and `disk.directory_sync` breaks that",
                "remove `disk.directory_sync`, or call `Context::sync_directory` and declare `survive_directory_sync`",
            ));
        }
        breaches
    }

    /// Checks that an election can end within the system's own timeout. The reader does so for `cluster.election`.
    fn elections(&self) -> Option<Breach> {
        let timeout = self.assumptions.election?;
        let pace = Pace::with_election(self.scenario, timeout);
        if pace.can_elect(timeout) {
            return None;
        }
        let range = format!("{}..{}", duration(timeout.min_ns), duration(timeout.max_ns));
        // With a timeout that is long enough, nodes fail to elect only because they all campaign at once.
        let breach = if timeout.min_ns > pace.votes_ns {
            let assumption =
                format!("its nodes campaign at different times, but its timeout of {range} has too little spread");
            let remedy = "declare the whole range from which it draws its timeout, or none if it holds no elections";
            self.breach("cluster.election", &assumption, remedy)
        } else {
            let votes = duration(pace.votes_ns);
            let assumption =
                format!("an election takes well under its own timeout of {range}, and here it takes about {votes}");
            let remedy =
                "lower `network.latency` or `disk.sync`; `cluster.election` does not change this system's timeout";
            self.breach("network.latency", &assumption, remedy)
        };
        Some(Breach {
            is_only_slow: true,
            ..breach
        })
    }
}
