//! The interface of `own`, on a platform where every node shares the run's process.

use super::run::Run;
use super::{Ctx, Reported, Stop};
use crate::machine::packet::Packet;
use simulator::{Endpoint, LocalTime, NodeId, Stream, SyncToken};
use squall_fs::FileError;
use std::io::Write;
use std::sync::{Arc, Once};

const NOT_COVERED: &str = "note: nodes get processes of their own only on Linux with glibc on x86-64. Here they share \
    one, with its statics, and cannot use threads or `std::fs`.\n";

#[cfg(unix)]
pub(crate) fn find_running_process() -> Option<u32> {
    None
}

pub(crate) fn hides_processor() -> bool {
    true
}

#[derive(Clone)]
pub(super) struct Processes;

impl Processes {
    pub(super) fn prepare(run: &Arc<Run>) -> Self {
        static NOTE: Once = Once::new();
        if run.service.has_own_processes() {
            NOTE.call_once(|| _ = std::io::stderr().write_all(NOT_COVERED.as_bytes()));
        }
        Self
    }

    pub(super) fn has_one_for(&self, _: NodeId) -> bool {
        false
    }

    pub(super) fn start(&self, _: &Run, _: Stream, _: &mut Ctx<'_>) -> OwnLife {
        unreachable!("no node has one")
    }
}

pub(super) enum OwnLife {}

impl OwnLife {
    pub(super) fn end_sync(&mut self, _: SyncToken, _: Result<(), FileError>, _: LocalTime) {
        match *self {}
    }

    pub(super) fn stalled_until(&self) -> Option<LocalTime> {
        match *self {}
    }

    pub(super) fn describe_waits(&self) -> Vec<String> {
        match *self {}
    }

    pub(super) fn describe_gaps(&self) -> Vec<String> {
        match *self {}
    }

    pub(super) fn crash(&self, _: &Run, _: NodeId) {
        match *self {}
    }

    pub(super) fn advance(
        &mut self,
        _: &Run,
        _: Option<(Endpoint, Packet)>,
        _: &mut Reported,
        _: &mut Ctx<'_>,
    ) -> Option<Box<Stop>> {
        match *self {}
    }
}
