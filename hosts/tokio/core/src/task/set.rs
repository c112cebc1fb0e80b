//! A set whose tasks the seed can delay, like those of [`spawn`](super::spawn).

use super::hand_over;
use crate::machine::find_current;
use crate::machine::late_tasks::Delayable;
use crate::machine::task_name::TaskName;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::panic::Location;
use tokio::task::AbortHandle;

/// [Tokio's `JoinSet`](tokio::task::JoinSet), from which it has its other methods.
pub struct JoinSet<T>(tokio::task::JoinSet<T>);

impl<T> JoinSet<T> {
    /// Creates an empty set.
    pub fn new() -> Self {
        Self(tokio::task::JoinSet::new())
    }

    /// Returns the number of tasks.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether there is no task.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<T: 'static> JoinSet<T> {
    /// [Tokio's `spawn`](tokio::task::JoinSet::spawn).
    #[track_caller]
    pub fn spawn<F>(&mut self, task: F) -> AbortHandle
    where
        F: Future<Output = T> + Send + 'static,
        T: Send,
    {
        self.0
            .spawn(Delayable::new(task, TaskName::SpawnedAt(Location::caller())))
    }

    /// [Tokio's `spawn_local`](tokio::task::JoinSet::spawn_local).
    #[track_caller]
    pub fn spawn_local<F>(&mut self, task: F) -> AbortHandle
    where
        F: Future<Output = T> + 'static,
    {
        self.0
            .spawn_local(Delayable::new(task, TaskName::SpawnedAt(Location::caller())))
    }

    /// [Tokio's `spawn_blocking`](tokio::task::JoinSet::spawn_blocking).
    #[track_caller]
    pub fn spawn_blocking<F>(&mut self, work: F) -> AbortHandle
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send,
    {
        match find_current() {
            None => self.0.spawn_blocking(work),
            Some(machine) if machine.sees_waits() => self.0.spawn_blocking(hand_over(work)),
            Some(_) => self.spawn(async move { work() }),
        }
    }

    /// [Tokio's `join_all`](tokio::task::JoinSet::join_all).
    pub async fn join_all(self) -> Vec<T> {
        self.0.join_all().await
    }
}

impl<T> Deref for JoinSet<T> {
    type Target = tokio::task::JoinSet<T>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<T> DerefMut for JoinSet<T> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

impl<T> Default for JoinSet<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> fmt::Debug for JoinSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<T: Send + 'static, F: Future<Output = T> + Send + 'static> Extend<F> for JoinSet<T> {
    #[track_caller]
    fn extend<I: IntoIterator<Item = F>>(&mut self, tasks: I) {
        for task in tasks {
            self.spawn(task);
        }
    }
}

impl<T: Send + 'static, F: Future<Output = T> + Send + 'static> FromIterator<F> for JoinSet<T> {
    fn from_iter<I: IntoIterator<Item = F>>(tasks: I) -> Self {
        let mut set = Self::new();
        set.extend(tasks);
        set
    }
}
