//! Keeps the latest clusters that a thread has booted, so that further runs can start from copies of them.
//!
//! It is only a cache. A [`Key`] has all that a boot depends on, and a copy goes on exactly as its original does. So
//! a run is the same whether or not it finds its cluster here. The same holds for the spin loop at which the timer has
//! ended a boot: any boot with that key would come to it.

use super::Booted;
use crate::record::Record;
use crate::secrets::{self, SentCredentials};
use crate::setup::Setup;
use crate::{loops, real_view};
use simulator::LocalTime;
use squall_engine::internal::machine::DATE;
use squall_engine::internal::{machine, real_files};
use squall_fs::Volume;
use squall_hosting::hosted::BootReport;
use squall_hosting::settings::TIMER_SLACK;
use squall_linux::{KnownLoop, KnownLoops, Launcher, SavedMemory, SharedDisk};
use squall_net::sockets::LinkCopies;
use squall_run::watchdog;
use squall_scenario::scenario::{Setting, SettingValue};
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::io;
use std::rc::Rc;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// The first seeds share three boots, or more for long lists of choices. A default sweep goes back and forth between
/// those, and a run whose clocks differ needs one more.
const KEPT_MAX: usize = 6;
/// A cluster can take hundreds of megabytes. Beyond this much memory, only `KEPT_MIN` are kept.
const KEPT_BYTES_MAX: u64 = 512 << 20;
const KEPT_MIN: usize = 2;
/// A cluster is dropped when this many runs have done without it. A long sweep never comes back to a boot.
const UNUSED_RUNS_MAX: u32 = 64;

/// Each run with clocks that differ has a key of its own.
const STUCK_BOOTS_MAX: usize = 256;

/// The latest boots that the timer has ended, each with the loop that it has found.
static STUCK_BOOTS: Mutex<VecDeque<(Key, KnownLoop)>> = Mutex::new(VecDeque::new());

thread_local! {
    /// The one that was used last is the last.
    static KEPT: RefCell<Vec<Kept>> = const { RefCell::new(Vec::new()) };
    static IS_ALLOWED: Cell<bool> = const { Cell::new(false) };
    static HAS_COPIED: Cell<bool> = const { Cell::new(false) };
}

#[derive(PartialEq, Eq)]
pub(crate) struct Key {
    /// A process can hold several systems.
    system: &'static str,
    loops: KnownLoops,
    stuck_after: Duration,
    settings: [SettingValue; 6],
    has_ordered_listings: bool,
    patience: u64,
    offsets: Vec<LocalTime>,
    /// These decide what fails in a boot.
    properties: Vec<String>,
    known: Vec<String>,
    never: Vec<String>,
}

/// Its processes never run.
struct Kept {
    key: Key,
    /// The real memory of its processes.
    bytes: u64,
    /// How many runs have looked for another cluster since this one was last used.
    unused_runs: u32,
    cluster: Booted,
    shared_disk: SharedDisk,
    report: BootReport,
    launcher: Rc<Launcher>,
    memory: SavedMemory,
    record: Record,
    credentials: SentCredentials,
    connections: u64,
    head_start: u64,
}

/// Makes a run that `may_copy` a cluster and leave one here. Also returns whether it has started from a copy.
pub(crate) fn keeping<T>(may_copy: bool, run: impl FnOnce() -> T) -> (T, bool) {
    IS_ALLOWED.set(may_copy);
    let result = run();
    IS_ALLOWED.set(false);
    (result, HAS_COPIED.take())
}

/// Ends the processes of this thread's clusters. That needs other thread-locals, so it cannot be left to a destructor.
pub(crate) fn forget_all() {
    drop(KEPT.take());
}

impl Key {
    /// `offsets` has what the clock of each node shows when the run begins.
    pub(crate) fn new(setup: &Setup, offsets: &[LocalTime]) -> Self {
        let scenario = &setup.scenario;
        let settings = [
            Setting::BOOT,
            Setting::CHOICES,
            crate::settings::OVERRIDES,
            machine::CORES,
            DATE,
            TIMER_SLACK,
        ];
        Self {
            system: &setup.file.name,
            loops: loops::list(scenario),
            stuck_after: watchdog::limit(),
            settings: settings.map(|setting| scenario.setting(&setting)),
            has_ordered_listings: scenario.disk.model.ordered_listings,
            patience: scenario.time.settle_ns,
            offsets: offsets.to_vec(),
            properties: scenario.expect.properties.clone(),
            known: scenario.expect.known_failures.clone(),
            never: scenario
                .expect
                .never
                .iter()
                .filter(|_| scenario.expect.never_from_ns == 0)
                .cloned()
                .collect(),
        }
    }

    fn has_offsets(&self) -> bool {
        self.offsets.iter().any(|offset| *offset != LocalTime::ZERO)
    }
}

/// Returns the loop that the timer would find in the boot with this key, if such a boot has been made.
pub(crate) fn recall_loop(key: &Key) -> Option<KnownLoop> {
    let boots = STUCK_BOOTS.lock().unwrap_or_else(PoisonError::into_inner);
    boots
        .iter()
        .find(|(known, _)| known == key)
        .map(|(_, found)| found.clone())
}

pub(crate) fn remember_loop(key: Key, found: KnownLoop) {
    let mut boots = STUCK_BOOTS.lock().unwrap_or_else(PoisonError::into_inner);
    boots.truncate(STUCK_BOOTS_MAX - 1);
    boots.push_front((key, found));
}

/// Returns a copy of the cluster with this key, if there is one. Its nodes get the run's `volumes` as their disks.
pub(crate) fn find(key: &Key, setup: &Rc<Setup>, volumes: &[Volume]) -> Option<(Booted, BootReport)> {
    if !IS_ALLOWED.get() {
        return None;
    }
    let mut kept = KEPT.with_borrow_mut(|all| {
        for kept in all.iter_mut() {
            kept.unused_runs = if kept.key == *key { 0 } else { kept.unused_runs + 1 };
        }
        all.retain(|kept| kept.unused_runs < UNUSED_RUNS_MAX);
        let place = all.iter().position(|kept| kept.key == *key)?;
        Some(all.remove(place))
    })?;
    kept.launcher.claim_processor();
    setup.shared_disk.copy_from(&kept.shared_disk);
    let Ok(copy) = kept.cluster.copy(setup, volumes, &setup.shared_disk) else {
        // The run boots by itself, on disks that must be empty again.
        volumes.iter().for_each(Volume::erase);
        setup.shared_disk.copy_from(&SharedDisk::new(key.has_ordered_listings));
        return None;
    };
    kept.launcher.restore_memory(&kept.memory);
    setup.adopt_launcher(&kept.launcher);
    setup.network.continue_after(kept.connections);
    setup.head_start.set(kept.head_start);
    for (path, is_declared) in &kept.record.real_files {
        real_files::note(path, *is_declared);
    }
    for observation in &kept.record.observations {
        real_view::note(observation);
    }
    *setup.record() = kept.record.clone();
    secrets::restore_sent(kept.credentials.clone());
    let report = kept.report.clone();
    KEPT.with_borrow_mut(|all| all.push(kept));
    HAS_COPIED.set(true);
    Some((copy, report))
}

/// Keeps a copy of a cluster that has just booted, if it can be copied.
pub(crate) fn keep(key: Key, cluster: &mut Booted, report: BootReport, setup: &Rc<Setup>) {
    let Ok(launcher) = setup.launcher() else { return };
    // Such a run ends at its first event.
    if !IS_ALLOWED.get() || setup.record().has_failed() {
        return;
    }
    KEPT.with_borrow_mut(|all| {
        let bytes = cluster.list_machines().map(|it| it.kernel.measure_memory()).sum();
        make_room(all, bytes);
        let volumes: Vec<Volume> = cluster.nodes.iter().map(|_| Volume::default()).collect();
        let memory = launcher.save_memory();
        let shared_disk = SharedDisk::new(key.has_ordered_listings);
        shared_disk.copy_from(&setup.shared_disk);
        match cluster.copy(setup, &volumes, &shared_disk) {
            Ok(cluster) => all.push(Kept {
                key,
                bytes,
                unused_runs: 0,
                cluster,
                shared_disk,
                report,
                launcher: Rc::clone(launcher),
                memory,
                record: setup.record().clone(),
                credentials: secrets::save_sent(),
                connections: setup.network.count_connections(),
                head_start: setup.head_start.get(),
            }),
            // The machines that were copied until then have cleared their part of it as they ended.
            Err(_) => launcher.restore_memory(&memory),
        }
    });
}

/// Drops clusters until there is room for another, which takes `bytes`.
fn make_room(all: &mut Vec<Kept>, bytes: u64) {
    // Each run draws its own offsets, so such a cluster serves only the repeats of that run, and those are over.
    all.retain(|kept| !kept.key.has_offsets());
    while all.len() >= KEPT_MAX
        || all.len() >= KEPT_MIN && bytes + all.iter().map(|kept| kept.bytes).sum::<u64>() > KEPT_BYTES_MAX
    {
        all.remove(0);
    }
}

impl Booted {
    fn copy(&mut self, setup: &Rc<Setup>, volumes: &[Volume], shared: &SharedDisk) -> io::Result<Self> {
        let links = &mut LinkCopies::default();
        let nodes = self.nodes.iter_mut().zip(volumes);
        let nodes = nodes.map(|(node, volume)| node.copy(setup, volume, shared, links));
        let nodes = nodes.collect::<io::Result<_>>()?;
        let clients = self.clients.iter_mut().map(|client| client.copy(setup, shared, links));
        setup.lend_volumes(volumes, shared);
        Ok(Self {
            nodes,
            clients: clients.collect::<io::Result<_>>()?,
        })
    }
}
