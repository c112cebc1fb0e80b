//! openraft's `AsyncRuntime` on a deterministic executor.
//!
//! The adapter does not use `squall-tokio`: this executor draws the order of tasks, which Tokio cannot, and the stored
//! runs depend on it.

mod channels;
mod executor;

pub(crate) use executor::Executor;

use channels::{Channels, Wrapped};
use executor::Sleep;
use futures_util::FutureExt;
use openraft::{AsyncRuntime, OptionalSend};
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake};
use std::time::Duration;
use tokio::sync::oneshot;

/// The runtime that the library is given. Its tasks, time and randomness are those of the executor that is running.
#[derive(Debug)]
pub struct Runtime;

impl AsyncRuntime for Runtime {
    type JoinError = oneshot::error::RecvError;
    type JoinHandle<T: OptionalSend + 'static> = oneshot::Receiver<T>;
    type Sleep = Sleep;
    type Instant = Instant;
    type TimeoutError = &'static str;
    type Timeout<R, F: Future<Output = R> + OptionalSend> = Timeout<F>;
    type ThreadLocalRng = rand_chacha::ChaCha8Rng;
    type Mpsc = Channels;
    type Watch = Channels;
    type Oneshot = Channels;
    type Mutex<T: OptionalSend + 'static> = Wrapped<tokio::sync::Mutex<T>>;

    fn spawn<F: Future + 'static>(future: F) -> oneshot::Receiver<F::Output> {
        let (result, handle) = oneshot::channel();
        executor::spawn(Box::pin(future.map(|output| _ = result.send(output))));
        handle
    }

    fn sleep(duration: Duration) -> Sleep {
        Sleep::until(executor::now() + duration)
    }

    fn sleep_until(deadline: Instant) -> Sleep {
        Sleep::until(deadline.0)
    }

    fn timeout<R, F: Future<Output = R>>(duration: Duration, future: F) -> Timeout<F> {
        Timeout(Box::pin(future), Self::sleep(duration))
    }

    fn timeout_at<R, F: Future<Output = R>>(deadline: Instant, future: F) -> Timeout<F> {
        Timeout(Box::pin(future), Self::sleep_until(deadline))
    }

    /// A panic ends the run, so no task lives to see one.
    fn is_panic(_: &Self::JoinError) -> bool {
        false
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        executor::random()
    }

    fn new(_threads: usize) -> Self {
        Self
    }

    /// For tests outside a world: time jumps to the next timer when nothing else can happen.
    fn block_on<F: Future<Output = T>, T>(&mut self, future: F) -> T {
        let (executor, mut future) = (Executor::new(0), pin!(future));
        let woken = Arc::new(Woken(true.into()));
        let waker = woken.clone().into();
        loop {
            executor.run(Duration::ZERO);
            if !woken.0.swap(false, Ordering::Relaxed) {
                executor.run(executor.next_timer().expect("all tasks wait for each other"));
            } else if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
                return output;
            }
        }
    }

    /// The default starts a thread.
    async fn spawn_blocking<F: FnOnce() -> T + Send + 'static, T: Send + 'static>(work: F) -> std::io::Result<T> {
        Ok(work())
    }
}

struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// A future with a deadline.
pub struct Timeout<F>(Pin<Box<F>>, Sleep);

impl<F: Future> Future for Timeout<F> {
    type Output = Result<F::Output, &'static str>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match self.0.poll_unpin(context) {
            Poll::Ready(output) => Poll::Ready(Ok(output)),
            Poll::Pending => self.1.poll_unpin(context).map(|()| Err("timed out")),
        }
    }
}

/// A reading of an executor's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Instant(Duration);

impl openraft::Instant for Instant {
    fn now() -> Self {
        Self(executor::now())
    }
}

impl Add<Duration> for Instant {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0 + duration)
    }
}

impl Sub<Duration> for Instant {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        Self(self.0 - duration)
    }
}

impl Sub for Instant {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, duration: Duration) {
        self.0 += duration;
    }
}

impl SubAssign<Duration> for Instant {
    fn sub_assign(&mut self, duration: Duration) {
        self.0 -= duration;
    }
}
