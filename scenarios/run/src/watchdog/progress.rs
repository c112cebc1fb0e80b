//! What each thread shows of the run that it is making, and the list of all such threads in the process.

use super::{Awaited, Position};
use simulator::internal::pulse::{Beat, Pulse, Stage};
use squall_base::clock::{BusyMeter, ThreadHandle};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

static THREADS: Mutex<Vec<Weak<Progress>>> = Mutex::new(Vec::new());

thread_local! {
    static THIS_THREAD: Arc<Progress> = Progress::register();
}

/// No code under test runs under the locks of the watchdog, and each update leaves their contents whole.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// What one thread shows of the run that it is making.
pub(super) struct Progress {
    pub pulse: Arc<Pulse>,
    pub thread: ThreadHandle,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The scenario's name and the seed of the run under way.
    run: Option<(String, Option<u64>)>,
    is_in_pool: bool,
    /// The position of a run that another process makes for this thread.
    remote: Option<Position>,
    /// The processor time that this other process has used in all.
    remote_cpu: Duration,
    /// The thread or process that makes the run while this thread waits.
    delegate: Option<ThreadHandle>,
    awaited: Option<Awaited>,
    /// The beat at the last look: the run's latest event, and its stage within that event. Each new run clears it,
    /// since two runs may well be seen at equal beats.
    seen: Option<Beat>,
    /// Measures how long the run has stood still. It starts at the second look that finds the same beat.
    meter: Option<BusyMeter>,
}

impl State {
    /// Returns whether the run has made no progress since the last look.
    fn stands_still_at(&self, beat: Beat) -> bool {
        // The harness's own checks have a budget of steps, and may take long after a long run.
        // So may one event of a boot, in which each kernel finds out by itself if a process is stuck.
        self.seen == Some(beat) && beat.stage != Stage::Concluding && self.awaited.is_none()
    }
}

impl Progress {
    /// Adds the calling thread to the list, and drops the threads that have ended from it.
    fn register() -> Arc<Self> {
        let progress = Arc::new(Self {
            pulse: Pulse::of_this_thread(),
            thread: ThreadHandle::current(),
            state: Mutex::default(),
        });
        let mut threads = lock(&THREADS);
        threads.retain(|progress| progress.strong_count() > 0);
        threads.push(Arc::downgrade(&progress));
        progress
    }

    /// Returns the calling thread's progress, for the pool that watches it from now on.
    pub(super) fn join_pool() -> Arc<Self> {
        let progress = THIS_THREAD.with(Arc::clone);
        lock(&progress.state).is_in_pool = true;
        progress
    }

    /// Starts the watch afresh.
    pub(super) fn reset(&self) {
        lock(&self.state).seen = None;
        self.pulse.reset();
    }

    pub(super) fn is_remote(&self) -> bool {
        lock(&self.state).remote.is_some()
    }

    /// Returns the processor time of the thread, or of the process that makes its runs, if the OS tells.
    pub(super) fn cpu(&self) -> Option<Duration> {
        let state = lock(&self.state);
        match state.remote {
            Some(_) => Some(state.remote_cpu),
            None => state.delegate.as_ref().unwrap_or(&self.thread).cpu(),
        }
    }

    /// Returns the run's position. The time that it stands still is measured from one call to the next.
    pub(super) fn sample_position(&self) -> Position {
        let mut state = lock(&self.state);
        if let Some(remote) = state.remote {
            return remote;
        }

        let mut still = Duration::ZERO;
        if state.stands_still_at(self.pulse.read()) {
            let State { meter, delegate, .. } = &mut *state;
            still = meter
                .get_or_insert_default()
                .sample(delegate.as_ref().unwrap_or(&self.thread));
        }
        // Read the beat again. The run may have moved on while the meter was sampled, and the time measured would then
        // include useful work.
        let beat = self.pulse.read();
        if !state.stands_still_at(beat) {
            state.seen = Some(beat);
            state.meter = None;
            still = Duration::ZERO;
        }
        Position {
            beat,
            still,
            awaited: state.awaited,
        }
    }
}

/// Shows the calling thread's run to the watchdog until it is dropped.
pub struct WatchedRun(Arc<Progress>);

impl WatchedRun {
    /// Begins a run of `scenario`. A capsule's run has no seed.
    pub fn begin(scenario: &str, seed: Option<u64>) -> Self {
        let progress = THIS_THREAD.with(Arc::clone);
        progress.reset();
        lock(&progress.state).run = Some((scenario.to_owned(), seed));
        Self(progress)
    }

    /// Shows the position of a run in another process. Whether that run is stuck is then for the caller to decide.
    pub fn mirror(&self, position: Position) {
        lock(&self.0.state).remote = Some(position);
    }

    /// Shows how far `delegate` has come, which makes the run while this thread waits. The watchdog measures its time.
    pub fn follow(&self, delegate: &ThreadHandle, beat: Beat) {
        let mut state = lock(&self.0.state);
        // One event may have many delegates in turn, whose total times have nothing to do with each other.
        if state.delegate.replace(delegate.clone()).as_ref() != Some(delegate)
            && let Some(meter) = &mut state.meter
        {
            meter.change_thread();
        }
        self.0.pulse.show(beat);
    }

    /// Shows what the run's cluster waits for while it boots, or that it does not boot any more.
    pub fn show_awaited(&self, awaited: Option<&'static str>) {
        lock(&self.0.state).awaited = awaited.map(Awaited);
    }

    /// Shows how much processor time that process has used for runs, so that a time limit spares a starved one.
    pub fn mirror_cpu(&self, cpu: Duration) {
        lock(&self.0.state).remote_cpu = cpu;
    }
}

impl Drop for WatchedRun {
    fn drop(&mut self) {
        self.0.pulse.enter(Stage::Concluding);
        let mut state = lock(&self.0.state);
        state.run = None;
        state.remote = None;
        state.delegate = None;
        state.awaited = None;
    }
}

/// A run that some thread of this process is making.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RunUnderWay {
    /// The name of its scenario.
    pub scenario: String,
    /// Its seed, or `None` for a capsule's run.
    pub seed: Option<u64>,
    /// How far it has come.
    pub position: Position,
    /// Whether another thread will give it up if it is stuck.
    pub is_watched: bool,
}

fn list_threads() -> Vec<Arc<Progress>> {
    lock(&THREADS).iter().filter_map(Weak::upgrade).collect()
}

/// Returns the runs of this process whose results are still awaited.
pub fn under_way() -> Vec<RunUnderWay> {
    let mut runs = Vec::new();
    for progress in list_threads() {
        let state = lock(&progress.state);
        if let Some((scenario, seed)) = state.run.clone()
            && !progress.pulse.is_abandoned()
        {
            let is_watched = state.is_in_pool || state.remote.is_some();
            // Sampling takes the same lock.
            drop(state);
            runs.push(RunUnderWay {
                scenario,
                seed,
                position: progress.sample_position(),
                is_watched,
            });
        }
    }
    runs
}

/// Returns the threads of this process that were abandoned and have stayed in their event for some time.
pub fn left_behind() -> Vec<ThreadHandle> {
    let is_left = |progress: &Arc<Progress>| progress.pulse.is_abandoned() && lock(&progress.state).meter.is_some();
    let threads = list_threads().into_iter().filter(is_left);
    threads.map(|progress| progress.thread.clone()).collect()
}

/// Returns whether the calling thread was left behind, so that its results are of no use.
pub fn is_abandoned() -> bool {
    Pulse::of_this_thread().is_abandoned()
}
