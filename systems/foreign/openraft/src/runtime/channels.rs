//! openraft's channels and lock as those of `tokio::sync`, which work on any executor.

use openraft::{OptionalSend, OptionalSync, async_runtime as rt};
use tokio::sync::{Mutex, MutexGuard, mpsc, oneshot, watch};

/// Creates all three kinds of channel.
pub struct Channels;

/// One of tokio's types, wrapped so that it may implement one of openraft's traits.
#[derive(Clone)]
pub struct Wrapped<T>(T);

impl rt::Mpsc for Channels {
    type Sender<T: OptionalSend> = Wrapped<mpsc::Sender<T>>;
    type Receiver<T: OptionalSend> = Wrapped<mpsc::Receiver<T>>;
    type WeakSender<T: OptionalSend> = Wrapped<mpsc::WeakSender<T>>;

    fn channel<T: OptionalSend>(capacity: usize) -> (Self::Sender<T>, Self::Receiver<T>) {
        let (sender, receiver) = mpsc::channel(capacity);
        (Wrapped(sender), Wrapped(receiver))
    }
}

impl<T> rt::MpscSender<Channels, T> for Wrapped<mpsc::Sender<T>> {
    async fn send(&self, value: T) -> Result<(), rt::SendError<T>> {
        self.0.send(value).await.map_err(|unsent| rt::SendError(unsent.0))
    }

    fn downgrade(&self) -> Wrapped<mpsc::WeakSender<T>> {
        Wrapped(self.0.downgrade())
    }
}

impl<T> rt::MpscWeakSender<Channels, T> for Wrapped<mpsc::WeakSender<T>> {
    fn upgrade(&self) -> Option<Wrapped<mpsc::Sender<T>>> {
        self.0.upgrade().map(Wrapped)
    }
}

impl<T> rt::MpscReceiver<T> for Wrapped<mpsc::Receiver<T>> {
    fn recv(&mut self) -> impl Future<Output = Option<T>> {
        self.0.recv()
    }

    fn try_recv(&mut self) -> Result<T, rt::TryRecvError> {
        self.0.try_recv().map_err(|error| match error {
            mpsc::error::TryRecvError::Empty => rt::TryRecvError::Empty,
            mpsc::error::TryRecvError::Disconnected => rt::TryRecvError::Disconnected,
        })
    }
}

impl rt::Watch for Channels {
    type Sender<T: OptionalSend + OptionalSync> = Wrapped<watch::Sender<T>>;
    type Receiver<T: OptionalSend + OptionalSync> = Wrapped<watch::Receiver<T>>;
    type Ref<'a, T: OptionalSend + 'a> = watch::Ref<'a, T>;

    fn channel<T: OptionalSend + OptionalSync>(first: T) -> (Self::Sender<T>, Self::Receiver<T>) {
        let (sender, receiver) = watch::channel(first);
        (Wrapped(sender), Wrapped(receiver))
    }
}

impl<T> rt::WatchSender<Channels, T> for Wrapped<watch::Sender<T>> {
    fn send(&self, value: T) -> Result<(), rt::watch::SendError<T>> {
        self.0.send(value).map_err(|unsent| rt::watch::SendError(unsent.0))
    }

    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        self.0.send_if_modified(modify)
    }

    fn borrow_watched(&self) -> watch::Ref<'_, T> {
        self.0.borrow()
    }

    fn subscribe(&self) -> Wrapped<watch::Receiver<T>> {
        Wrapped(self.0.subscribe())
    }
}

impl<T> rt::WatchReceiver<Channels, T> for Wrapped<watch::Receiver<T>> {
    async fn changed(&mut self) -> Result<(), rt::RecvError> {
        self.0.changed().await.map_err(|_| rt::RecvError(()))
    }

    fn borrow_watched(&self) -> watch::Ref<'_, T> {
        self.0.borrow()
    }

    fn borrow_and_update(&mut self) -> watch::Ref<'_, T> {
        self.0.borrow_and_update()
    }
}

impl rt::Oneshot for Channels {
    type Sender<T: OptionalSend> = Wrapped<oneshot::Sender<T>>;
    type Receiver<T: OptionalSend> = oneshot::Receiver<T>;
    type ReceiverError = oneshot::error::RecvError;

    fn channel<T: OptionalSend>() -> (Self::Sender<T>, Self::Receiver<T>) {
        let (sender, receiver) = oneshot::channel();
        (Wrapped(sender), receiver)
    }
}

impl<T> rt::OneshotSender<T> for Wrapped<oneshot::Sender<T>> {
    fn send(self, value: T) -> Result<(), T> {
        self.0.send(value)
    }
}

impl<T: 'static> rt::Mutex<T> for Wrapped<Mutex<T>> {
    type Guard<'a> = MutexGuard<'a, T>;

    fn new(value: T) -> Self {
        Self(Mutex::new(value))
    }

    fn lock(&self) -> impl Future<Output = MutexGuard<'_, T>> {
        self.0.lock()
    }
}
