//! What each thread shows of the run that it is making, and the list of all such threads in the process.

use super::Position;
use simulator::pulse::{Beat, Pulse, Stage};
use squall_base::clock::{BusyMeter, ThreadHandle};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

static POSTS: Mutex<Vec<Weak<Post>>> = Mutex::new(Vec::new());

thread_local! {
    static POST: Arc<Post> = Post::open();
}

/// No code under test runs under the locks of the watchdog, and each update leaves their contents whole.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// One thread that makes runs.
pub(super) struct Post {
    pub pulse: Arc<Pulse>,
    pub thread: ThreadHandle,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The scenario's name and the seed of the run under way.
    run: Option<(String, Option<u64>)>,
    is_in_crew: bool,
    /// The position of a run that another process makes for this thread.
    remote: Option<Position>,
    /// The processor time that this other process has used in all.
    remote_cpu: Duration,
    /// The thread or process that makes the run while this thread waits.
    delegate: Option<ThreadHandle>,
    /// The beat at the last look. Each new run clears it, since two runs may well be seen at equal beats.
    seen: Option<Beat>,
    /// Runs from the second look that finds the same beat.
    meter: Option<BusyMeter>,
}

impl Post {
    fn open() -> Arc<Self> {
        let post = Arc::new(Self {
            pulse: Pulse::of_this_thread(),
            thread: ThreadHandle::current(),
            state: Mutex::default(),
        });
        let mut posts = lock(&POSTS);
        posts.retain(|post| post.strong_count() > 0);
        posts.push(Arc::downgrade(&post));
        post
    }

    /// Returns the calling thread's post, for the crew that watches it from now on.
    pub(super) fn enlist() -> Arc<Self> {
        let post = POST.with(Arc::clone);
        lock(&post.state).is_in_crew = true;
        post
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
    pub(super) fn look(&self) -> Position {
        let mut state = lock(&self.state);
        if let Some(remote) = state.remote {
            return remote;
        }
        // The harness's own checks have a budget of steps, and may take long after a long run.
        let stands = |beat: Beat, seen| seen == Some(beat) && beat.stage != Stage::Concluding;
        let mut still = Duration::ZERO;
        if stands(self.pulse.read(), state.seen) {
            let State { meter, delegate, .. } = &mut *state;
            still = meter
                .get_or_insert_default()
                .sample(delegate.as_ref().unwrap_or(&self.thread));
        }
        // Read again: this thread may have waited for a processor while the run went on and used its time well.
        let beat = self.pulse.read();
        if !stands(beat, state.seen) {
            (state.seen, state.meter, still) = (Some(beat), None, Duration::ZERO);
        }
        Position { beat, still }
    }
}

/// Shows the calling thread's run to the watchdog until it is dropped.
pub struct Shift(Arc<Post>);

impl Shift {
    /// Begins a run of `scenario`. A capsule's run has no seed.
    pub fn begin(scenario: &str, seed: Option<u64>) -> Self {
        let post = POST.with(Arc::clone);
        post.reset();
        lock(&post.state).run = Some((scenario.to_owned(), seed));
        Self(post)
    }

    /// Shows the position of a run in another process. Whether that run is stuck is then for the caller to decide.
    pub fn mirror(&self, position: Position) {
        lock(&self.0.state).remote = Some(position);
    }

    /// Shows how far `delegate` has come, which makes the run while this thread waits. The watchdog measures its time.
    #[doc(hidden)]
    pub fn follow(&self, delegate: &ThreadHandle, beat: Beat) {
        lock(&self.0.state).delegate = Some(delegate.clone());
        self.0.pulse.show(beat);
    }

    /// Shows how much processor time that process has used in all, so that a time limit spares it if it was starved.
    pub fn mirror_cpu(&self, cpu: Duration) {
        lock(&self.0.state).remote_cpu = cpu;
    }
}

impl Drop for Shift {
    fn drop(&mut self) {
        self.0.pulse.enter(Stage::Concluding);
        let mut state = lock(&self.0.state);
        (state.run, state.remote) = (None, None);
        state.delegate = None;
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

fn list_posts() -> Vec<Arc<Post>> {
    lock(&POSTS).iter().filter_map(Weak::upgrade).collect()
}

/// Returns the runs of this process whose results are still awaited.
pub fn under_way() -> Vec<RunUnderWay> {
    let describe = |post: Arc<Post>| {
        let state = lock(&post.state);
        let (scenario, seed) = state.run.clone().filter(|_| !post.pulse.is_abandoned())?;
        let is_watched = state.is_in_crew || state.remote.is_some();
        drop(state);
        Some(RunUnderWay {
            scenario,
            seed,
            position: post.look(),
            is_watched,
        })
    };
    list_posts().into_iter().filter_map(describe).collect()
}

/// Returns the threads of this process that were abandoned and have stayed in their event for some time.
pub fn left_behind() -> Vec<ThreadHandle> {
    let is_left = |post: &Arc<Post>| post.pulse.is_abandoned() && lock(&post.state).meter.is_some();
    let posts = list_posts().into_iter().filter(is_left);
    posts.map(|post| post.thread.clone()).collect()
}

/// Returns whether the calling thread was left behind, so that its results are of no use.
pub fn is_abandoned() -> bool {
    Pulse::of_this_thread().is_abandoned()
}
