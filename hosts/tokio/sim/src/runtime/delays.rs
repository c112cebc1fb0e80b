//! Sets how often tasks and threads are delayed, and tells the trace of each delay that the simulator draws.

use super::Owner;
use crate::machine::late_tasks::Note;
use simulator::internal::delays::{Delay, Delays, Moment};
use squall_base::text::span;
use squall_hosting::settings::{TASK_DELAYS, make_delays};
use squall_run::system::Cluster;

pub(crate) fn read_delays(cluster: &Cluster<'_>) -> Delays {
    make_delays(cluster.number(TASK_DELAYS.name), cluster.scenario)
}

/// Draws how much later than it could a thread runs.
pub(super) fn draw_for_thread(delays: Delays, owner: &mut impl Owner) -> Option<u64> {
    let length = delays.draw_for_blocking_work(owner.stream())?;
    owner.disturb("thread-late", Some(length), || {
        format!("its blocking work takes {} longer", span(length.into()))
    });
    Some(length)
}

pub(super) fn tell_busy(length: u64, owner: &mut impl Owner) {
    owner.disturb("busy", Some(length), || describe_busy(length));
}

pub(crate) fn describe_busy(length: u64) -> String {
    format!("is busy, and runs no task for {}", span(length.into()))
}

pub(super) fn tell_late_task(note: Note, owner: &mut impl Owner) {
    let (kind, length) = note.classify();
    owner.disturb(kind, length, || describe_late_task(note));
}

pub(crate) fn describe_late_task(note: Note) -> String {
    match note {
        Note::Held(task, Delay { moment, length, .. }) => {
            let length = span(length.into());
            match moment {
                Moment::Wake => format!("{task} is woken {length} late"),
                Moment::Operation => format!("{task} is held up at an await for {length}"),
            }
        }
        Note::Released(task) => format!("{task} goes on after its delay"),
    }
}
