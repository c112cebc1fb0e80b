//! Carries out a node's file operations, in the order in which its tasks have asked for them.
//!
//! As on Tokio's pool of threads, an operation goes on if its future is dropped. Others overtake a sync, but no other
//! operation, since those that take several steps must not be interleaved.

use super::Machine;
use simulator::{Context, Process, SyncToken};
use squall_files::{Controller, Device, FileError, Files, Names, SCRATCH};
use std::collections::VecDeque;
use std::io::{self, Error, ErrorKind};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{self, Poll, Waker};
use tokio::sync::oneshot;

type Work = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A file operation that has not begun.
pub struct Job {
    is_sync: bool,
    begin: Box<dyn FnOnce(Files) -> Work + Send>,
}

/// The result of a [`Job`].
#[derive(Debug)]
pub struct Ticket<T>(oneshot::Receiver<Result<T, FileError>>);

impl<T> Future for Ticket<T> {
    type Output = io::Result<T>;

    fn poll(mut self: Pin<&mut Self>, context: &mut task::Context<'_>) -> Poll<io::Result<T>> {
        Pin::new(&mut self.0).poll(context).map(|result| match result {
            Ok(result) => result.map_err(to_io_error),
            Err(_) => Err(Error::new(ErrorKind::Unsupported, "a simulated client has no disk")),
        })
    }
}

pub fn to_io_error(error: FileError) -> Error {
    match error {
        FileError::Missing => ErrorKind::NotFound.into(),
        FileError::Exists => ErrorKind::AlreadyExists.into(),
        FileError::IsDirectory => ErrorKind::IsADirectory.into(),
        FileError::NoDirectory => ErrorKind::NotADirectory.into(),
        FileError::NotEmpty => ErrorKind::DirectoryNotEmpty.into(),
        FileError::BadName => ErrorKind::InvalidFilename.into(),
        FileError::TooLarge => Error::new(ErrorKind::FileTooLarge, "a simulated file holds at most 64 MiB"),
        FileError::NoSpace => ErrorKind::StorageFull.into(),
        FileError::Io => Error::other("input/output error"),
    }
}

impl Machine {
    pub fn submit<T: Send + 'static, F: Future<Output = Result<T, FileError>> + Send + 'static>(
        &self,
        work: impl FnOnce(Files) -> F + Send + 'static,
    ) -> Ticket<T> {
        self.queue(false, work)
    }

    pub fn queue<T: Send + 'static, F: Future<Output = Result<T, FileError>> + Send + 'static>(
        &self,
        is_sync: bool,
        work: impl FnOnce(Files) -> F + Send + 'static,
    ) -> Ticket<T> {
        let (done, ticket) = oneshot::channel();
        let begin = Box::new(move |files| -> Work { Box::pin(async move { _ = done.send(work(files).await) }) });
        if let Some(jobs) = &mut self.lock().jobs {
            jobs.push_back(Job { is_sync, begin });
        }
        Ticket(ticket)
    }
}

struct Begun {
    is_sync: bool,
    device: Device,
    work: Work,
}

/// A node's side of its file operations.
pub struct Disk {
    names: Arc<Mutex<Names>>,
    pub controller: Controller,
    /// The operations that wait for a sync.
    waiting: Vec<Begun>,
    has_news: bool,
}

impl Disk {
    pub fn new(names: Arc<Mutex<Names>>) -> Self {
        Self {
            names,
            controller: Controller::default(),
            waiting: Vec::new(),
            has_news: false,
        }
    }

    pub fn end_sync(&mut self, token: SyncToken, result: Result<(), FileError>) {
        self.waiting.iter().for_each(|job| job.device.complete(token, result));
        self.has_news = true;
    }

    /// Works until every operation is over or waits, and returns whether any is over.
    pub fn serve<P: Process>(&mut self, machine: &Machine, ctx: &mut Context<'_, P>) -> bool {
        let mut has_finished = false;
        let mut advance = |job: &mut Begun| {
            while !ctx.has_lost_power() {
                if job
                    .work
                    .as_mut()
                    .poll(&mut task::Context::from_waker(Waker::noop()))
                    .is_ready()
                {
                    has_finished = true;
                    return false;
                } else if !self.controller.serve(&job.device, ctx) {
                    break;
                }
            }
            true
        };
        if std::mem::take(&mut self.has_news) {
            self.waiting.retain_mut(&mut advance);
        }
        while self.waiting.iter().all(|job| job.is_sync) {
            let Some(Job { is_sync, begin }) = machine.lock().jobs.as_mut().and_then(VecDeque::pop_front) else {
                break;
            };
            let files = Files::new(&self.names, SCRATCH[0]);
            let (device, work) = (files.device.clone(), begin(files));
            let mut job = Begun { is_sync, device, work };
            if advance(&mut job) {
                self.waiting.push(job);
            }
        }
        has_finished
    }
}
