//! What a seed mixes into a built-in scenario, so that faults meet work and each other.
//!
//! A real server gets few runs, and computing takes no time in them. So most runs are short and dense, some have a busy
//! server, and most have `episodes` beside the scenario's own faults. A key that the user has set is left alone.

use super::episodes::Episodes;
use super::{CALLS, CLIENTS, DEPLOYS, FIRST_BOOT, KILLS, MILLISECOND, RACES, SECOND, millis, round, stretch};
use crate::calls::{SHAPES, Shape, WANTED};
use crate::file::File;
use crate::settings::{HOLDS, PARTIAL_IO};
use simulator::{Ratio, Stream};
use squall_hosting::settings::{RESETS, SOAK};
use squall_hosting::workload::{Durability, keep_page_cache};
use squall_run::follow_up::FOLLOW_UP;
use squall_run::prelude::SystemShape;
use squall_run::run::activity::{Activity, Counter};
use squall_scenario::fitting::list_paces;
use squall_scenario::mixing::{Group, add_fault, is_overridden};
use squall_scenario::scenario::{self, Choice, Fault, FaultKind, Scenario, Setting, SettingValue, When};
use std::collections::BTreeMap;
use std::sync::OnceLock;

/// The fault phase of a cluster's dense run, in its longest election timeouts: with episodes, and without.
const ELECTIONS_WITH_EPISODES: u64 = 6;
const ELECTIONS_WITHOUT: u64 = 3;
/// The length of the lists in `kills` and `deploys`.
const STOPS_SHAPES: u64 = 5;
/// One of so many seeds of a scenario with restarts goes on for this long after the recovery.
const SOAK_EVERY: u64 = 10;
const SOAK_LENGTH: u64 = 65 * SECOND;
/// One of so many patient runs of `calls` is this long, so that timers of half a minute fire in its first half.
const LONG_CALLS_EVERY: u64 = 3;
const LONG_CALLS_CHAOS: u64 = 64 * SECOND;
/// The longest sync of a busy server.
const BUSY_SYNC_MAX: u64 = 80 * MILLISECOND;
const BUSY_PARTIAL_IO: u64 = 500_000;
/// The chance of a reset each time that TCP sends again, if links are late and lose nothing. Connections then
/// outlast an episode, as in the runs that find the bugs of etcd's lock, Sentinel and Consul.
const RARE_RESETS: u64 = 2_000;
/// About how many restarts a swarm's own faults may cause in one run.
const RESTARTS_MAX: u64 = 20;

pub(crate) struct Mixer {
    file: &'static File,
    shape: SystemShape,
    /// The text of each built-in scenario, and what that is without the user's overrides.
    builtins: BTreeMap<&'static str, (&'static str, OnceLock<Option<Scenario>>)>,
}

/// The mixing of one run.
struct Mix<'a> {
    file: &'static File,
    /// The scenario with the user's overrides, and without.
    given: &'a Scenario,
    builtin: &'a Scenario,
    drawn: &'a mut Scenario,
    seed: u64,
}

impl Mixer {
    /// `builtins` has the name and the text of each scenario, before the engine has fitted it to `shape`.
    pub(crate) fn new(file: &'static File, builtins: &[(&'static str, &'static str)], shape: SystemShape) -> Self {
        // `calm` is the run in which nothing goes wrong.
        let mixed = builtins.iter().filter(|(name, _)| *name != "calm");
        Self {
            file,
            shape,
            builtins: mixed.map(|(name, text)| (*name, (*text, OnceLock::new()))).collect(),
        }
    }

    /// Changes what `seed` has drawn from a scenario, if that is a built-in one.
    pub(crate) fn mix(&self, given: &Scenario, drawn: &mut Scenario, seed: u64) {
        let Some((text, read)) = self.builtins.get(given.name.as_str()) else {
            return;
        };
        let builtin = read.get_or_init(|| {
            let fitted = self.shape.fit(&given.name, text, &given.known)?;
            scenario::parse(&given.name, fitted, &[], &given.known).ok()
        });
        // A scenario of the user's may have the same name, and must run as it is written.
        if let Some(builtin) = builtin.as_ref().filter(|builtin| builtin.about == given.about) {
            let mix = Mix {
                file: self.file,
                given,
                builtin,
                drawn,
                seed,
            };
            mix.apply();
            add_wanted_trials(drawn);
            // A trace stores the drawn scenario, and its replay must not mix that a second time.
            drawn.about += " This is what one seed has drawn from it.";
        }
    }
}

impl Mix<'_> {
    fn apply(mut self) {
        let name = self.given.name.as_str();
        if name == CALLS.0 {
            return self.provoke_rare_calls();
        }
        let is_cluster = self.file.nodes > 1;
        let has_dependency = self.file.processes.iter().any(|it| it.is_dependency);
        if has_dependency && [KILLS.0, DEPLOYS.0].contains(&name) {
            self.keep_outage_single();
        }
        self.add_soak();
        if self.given.swarm.is_some() {
            self.limit_restarts();
        }
        // A lone server gets many runs, so each scenario first runs as it is written, which gives the simplest story.
        // The first seeds of `kills` and `deploys` have long outages for the timers of an application, which no other
        // fault must cut short. A cluster that only serves a client would be idle in those.
        let has_timers = !is_cluster || !self.file.tests.is_empty() || has_dependency;
        let is_of_stops = (has_timers || self.file.has_upgrade()) && [KILLS.0, DEPLOYS.0].contains(&name);
        if !is_cluster && self.seed == 0 || is_of_stops && self.seed < STOPS_SHAPES {
            return;
        }
        if is_cluster && name == RACES.0 {
            self.make_dense(ELECTIONS_WITHOUT);
        }
        // The faults of a first boot leave no working cluster for an episode.
        let has_own_shape = is_of_stops || [FIRST_BOOT.0, RACES.0].contains(&name) || self.given.swarm.is_some();
        let has_episodes = match name {
            _ if name == FIRST_BOOT.0 => false,
            _ if has_own_shape => self.has_share("episodes", 1, 3),
            _ if is_cluster => self.has_share("episodes", 7, 8),
            _ => self.has_share("episodes", 1, 2),
        };
        // Only long runs reach snapshots and slow timers.
        if is_cluster && !has_own_shape && self.has_share("dense", 7, 8) {
            self.make_dense(if has_episodes {
                ELECTIONS_WITH_EPISODES
            } else {
                ELECTIONS_WITHOUT
            });
        }
        if self.has_share("busy", 1, 4) {
            self.make_busy();
        }
        if self.has_share("holds", 1, 10) {
            self.set_if_free(&HOLDS, SettingValue::Flag(true));
        }
        if has_episodes && self.builtin.setting(&RESETS) == RESETS.default() && self.has_share("resets", 3, 4) {
            self.set_if_free(&RESETS, SettingValue::Number(RARE_RESETS));
        }
        let durability = Durability::of(self.drawn);
        let restarts_all = durability >= Durability::Stop && self.has_share("last-restart", 1, 4);
        let mut episodes = self.open_episodes();
        if has_episodes {
            episodes.fill_fault_phase();
        }
        let restarts = episodes.scenario.faults.iter().any(|it| it.kind.restarts_nodes());
        if restarts && durability >= Durability::Kill && name != FIRST_BOOT.0 {
            episodes.strike_unusual_calls();
        }
        if restarts_all {
            episodes.restart_all();
        }
        let has_crashes = self
            .drawn
            .faults
            .iter()
            .any(|it| matches!(it.kind, FaultKind::CrashAtDisk { .. }));
        if durability == Durability::Kill && has_crashes && self.is_free("disk.kill", |it| it.disk.model.kill) {
            keep_page_cache(self.drawn);
        }
    }

    /// Gives a run of `calls` its background, in which the calls of shutdowns, of catching up and of timers come by.
    fn provoke_rare_calls(&mut self) {
        let turn = self.seed / SHAPES;
        match Shape::of(self.seed) {
            _ if !self.has_own_faults() => {}
            Shape::Kills if turn > 0 => {
                let mut episodes = self.open_episodes();
                if turn % 2 == 1 || !episodes.leave_one_behind(turn) {
                    episodes.stop_in_background(turn, 24..31);
                }
            }
            Shape::Kills | Shape::Errors => {}
            Shape::Patient => {
                let is_short = self.file.has_work_of_fixed_length();
                if !is_short && turn % LONG_CALLS_EVERY == 2 && self.is_free("time.chaos", |it| it.time.chaos_ns) {
                    self.drawn.time.chaos_ns = LONG_CALLS_CHAOS;
                }
                let mut episodes = self.open_episodes();
                let steps = if is_short {
                    2..16
                } else if episodes.leave_one_behind(turn) {
                    28..30
                } else {
                    8..31
                };
                episodes.stop_in_background(turn, steps);
                // The drawn victims of `kills` and `deploys` may leave a process out, and such a run restarts all.
                if turn % SOAK_EVERY == 1 {
                    self.set_if_free(&SOAK, SettingValue::Number(SOAK_LENGTH));
                }
            }
        }
    }

    fn open_episodes(&mut self) -> Episodes<'_> {
        Episodes {
            file: self.file,
            stream: self.open_stream("faults"),
            durability: Durability::of(self.drawn),
            scenario: self.drawn,
        }
    }

    /// Lets a few runs go on for over a minute after their last restart. A default sweep has one such run after each
    /// kind of restart.
    fn add_soak(&mut self) {
        let turn = match self.given.name.as_str() {
            name if name == KILLS.0 => 0,
            "crashes" => 1,
            name if name == DEPLOYS.0 => 2,
            _ => return,
        };
        if self.seed % SOAK_EVERY == turn {
            self.set_if_free(&SOAK, SettingValue::Number(SOAK_LENGTH));
        }
    }

    /// Keeps a long outage the only one. `max_down` does that for other processes, but not for a dependency.
    fn keep_outage_single(&mut self) {
        let chaos = self.drawn.time.chaos_ns;
        let Some(Fault {
            when: When::Every(every),
            kind,
            ..
        }) = self.drawn.faults.first()
        else {
            return;
        };
        if kind.lasts().is_some_and(|lasts| lasts.min_ns >= chaos) && self.has_own_faults() {
            let ns = round(self.open_stream("outage").range(every.min_ns, every.max_ns));
            self.drawn.retain_faults(|index, _| index == 0);
            self.drawn.faults[0].when = When::At { ns };
        }
    }

    /// Returns whether no override has changed the scenario's faults.
    fn has_own_faults(&self) -> bool {
        self.given.faults == self.builtin.faults
    }

    /// Makes a swarm's restarts rarer, if it has drawn too many. Each costs a real server up to seconds of CPU time.
    fn limit_restarts(&mut self) {
        let chaos = self.drawn.time.chaos_ns;
        let nodes = u64::from(self.file.nodes);
        let faults = self.drawn.faults.iter();
        let restarts: u64 = faults.map(|fault| estimate_restarts(fault, chaos, nodes)).sum();
        if restarts <= RESTARTS_MAX {
            return;
        }
        for (index, fault) in self.drawn.faults.iter_mut().enumerate() {
            let is_free = |key: &str| !is_overridden(self.given, &format!("fault.{index}.{key}"));
            match &mut fault.when {
                _ if !fault.kind.restarts_nodes() => {}
                When::Every(every) if is_free("every") => {
                    // The fault must still strike.
                    let longest = (every.max_ns * restarts / RESTARTS_MAX).min(chaos / 2);
                    *every = stretch(*every, longest.max(every.max_ns));
                }
                When::Reached(trigger) if is_free("limit") => {
                    trigger.limit = (u64::from(trigger.limit) * RESTARTS_MAX).div_ceil(restarts) as u32;
                }
                _ => {}
            }
        }
    }

    /// Each scenario has its own draws, since a short sweep has only the first few seeds of all.
    fn open_stream(&self, what: &str) -> Stream {
        Stream::new(self.seed, &format!("mix/{}/{what}", self.given.name), 0)
    }

    /// Returns `true` for `share` of every `whole` seeds in a row, so that a few seeds already have both outcomes.
    fn has_share(&self, what: &str, share: u64, whole: u64) -> bool {
        let name = format!("mix/{}/{what}", self.given.name);
        let first = Stream::new(self.seed / whole, &name, 0).below(whole);
        (first + self.seed % whole) % whole < share
    }

    /// Returns whether neither the file nor an override has set the key at `path`, whose value `read` returns.
    fn is_free<T: PartialEq>(&self, path: &str, read: impl Fn(&Scenario) -> T) -> bool {
        let has_list = |scenario: &Scenario| scenario.alternatives.iter().any(|list| list.path == path);
        let is_as_built = read(self.given) == read(self.builtin) && has_list(self.given) == has_list(self.builtin);
        is_as_built && !is_overridden(self.given, path) && self.file.find_default(path).is_none()
    }

    fn set_if_free(&mut self, setting: &Setting, value: SettingValue) {
        let read = |scenario: &Scenario| scenario.settings.get(&scenario.known, setting.name);
        if self.is_free(&setting.path(), read) {
            self.drawn.set(setting, value);
        }
    }

    /// Shortens the fault phase, in which the scenario's own faults then begin soon and still strike twice.
    fn make_dense(&mut self, elections: u64) {
        let before = self.drawn.time.chaos_ns;
        let chaos = before.min((elections * self.drawn.cluster.election.max_ns).max(elections * SECOND / 2));
        if !self.is_free("time.chaos", |it| (it.time.chaos_ns, it.faults.clone())) {
            return;
        }
        self.drawn.time.chaos_ns = chaos;
        if self.drawn.workload.think.max_ns > 0 && self.is_free("workload.think", |it| it.workload.think) {
            // Clients spend much of such a run waiting for a leader, and must get their work done in between.
            let think = &mut self.drawn.workload.think;
            *think = stretch(*think, think.max_ns / 2);
        }
        for fault in &mut self.drawn.faults {
            for range in list_paces(fault) {
                *range = stretch(*range, range.max_ns.min(chaos / 2));
            }
            if let When::Every(interval) = &mut fault.when {
                interval.min_ns = round(interval.min_ns.min(interval.max_ns / 5));
            }
        }
    }

    /// Keeps requests in flight: syncs are slow, there are more clients, and reads and writes are partial.
    fn make_busy(&mut self) {
        // A cluster must still elect a leader, which takes some syncs in a row.
        let of_election = self.drawn.cluster.election.min_ns / if self.file.nodes > 1 { 10 } else { 1 };
        let longest = round(BUSY_SYNC_MAX.min(of_election));
        let paths = ["disk.sync", "disk.slow", "disk.slow_max"];
        let read = |it: &Scenario| (it.disk.sync, it.disk.slow_ppm, it.disk.slow_max_ns);
        if paths.iter().all(|path| self.is_free(path, read)) {
            // Slow syncs end with the faults. A longer `disk.sync` would also slow the recovery and the last tests,
            // whose deadlines do not allow for that.
            let disk = &mut self.drawn.disk;
            disk.slow_ppm = Ratio::ONE.ppm();
            disk.slow_max_ns = longest.max(disk.sync.max_ns);
        }
        if self.file.client.is_some() && self.is_free("workload.clients", |it| it.workload.clients.clone()) {
            let factor = self.open_stream("clients").range(2, 3) as u32;
            self.drawn.workload.clients = Choice::one(CLIENTS * factor);
        }
        self.set_if_free(&PARTIAL_IO, SettingValue::Number(BUSY_PARTIAL_IO));
    }
}

/// Gives a follow-up the fault that strikes its pairs, unless it has trials anyway. Their strikes then need that fault,
/// so a replay has only those of its plan.
fn add_wanted_trials(drawn: &mut Scenario) {
    let mut kinds = drawn.faults.iter().map(|fault| fault.kind);
    let has_trials = kinds.any(|kind| matches!(kind, FaultKind::Call { effect: None, .. }));
    if has_trials || drawn.setting(&FOLLOW_UP) == FOLLOW_UP.default() {
        return;
    }
    let kind = FaultKind::Call {
        from: None,
        to: None,
        path: None,
        text: Some(WANTED),
        effect: None,
        lasts: millis(0, 0),
    };
    add_fault(drawn, Group::Plain, Fault::optional(When::At { ns: 0 }, kind));
}

/// Returns about how many times a fault restarts a node, in a fault phase of the length `chaos`.
pub(super) fn estimate_restarts(fault: &Fault, chaos: u64, nodes: u64) -> u64 {
    let strikes = match fault.when {
        _ if !fault.kind.restarts_nodes() => 0,
        When::Every(every) => 2 * chaos / (every.min_ns + every.max_ns).max(1),
        When::Reached(trigger) => trigger.limit.into(),
        When::At { .. } => 1,
    };
    match fault.kind {
        FaultKind::PowerLoss { .. } | FaultKind::RollingRestart { .. } => strikes * nodes,
        _ => strikes,
    }
}

/// Counts a run that has had a busy server. The engine counts the added faults, by their effects.
pub(crate) fn count(scenario: &Scenario, counts: &mut Activity) {
    let is_partial = scenario.setting(&PARTIAL_IO) == SettingValue::Number(BUSY_PARTIAL_IO);
    if is_partial && scenario.disk.slow_ppm == Ratio::ONE.ppm() {
        Counter::Injected.add(counts, "busy-server", 1);
    }
}
