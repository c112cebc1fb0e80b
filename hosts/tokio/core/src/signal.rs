//! Tokio's signals. A simulated process never gets one, so its code for a graceful end just waits.

#![expect(missing_docs, reason = "the items are Tokio's")]

#[cfg(windows)]
pub use tokio::signal::windows;

use crate::machine::find_current;

pub async fn ctrl_c() -> std::io::Result<()> {
    match find_current() {
        Some(_) => std::future::pending().await,
        None => tokio::signal::ctrl_c().await,
    }
}

#[cfg(unix)]
pub mod unix {
    use std::task::{Context, Poll};
    pub use tokio::signal::unix::SignalKind;

    #[derive(Debug)]
    pub struct Signal(Option<tokio::signal::unix::Signal>);

    pub fn signal(kind: SignalKind) -> std::io::Result<Signal> {
        let real = super::find_current()
            .is_none()
            .then(|| tokio::signal::unix::signal(kind));
        real.transpose().map(Signal)
    }

    impl Signal {
        pub async fn recv(&mut self) -> Option<()> {
            std::future::poll_fn(|context| self.poll_recv(context)).await
        }

        pub fn poll_recv(&mut self, context: &mut Context<'_>) -> Poll<Option<()>> {
            self.0.as_mut().map_or(Poll::Pending, |real| real.poll_recv(context))
        }
    }
}
