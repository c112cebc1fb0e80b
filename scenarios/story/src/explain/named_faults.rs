//! Finds the faults that a number in a story stands for.
//!
//! A story numbers steps, and a fault is often only one event of its step. It also tells what ends a fault, and what a
//! fault does later. Each of these numbers names the fault.

use super::phrases;
use super::steps::Steps;
use super::{NoSuchEvent, Scene};
use crate::chronicle::{Chronicle, Event};
use crate::timeline::faults::{self, HOLD_THREAD, STOP};
use crate::timeline::{Row, strikes};
use simulator::internal::call::CallEffect;
use simulator::{Endpoint, TraceEvent};

const THREAD_HELD: &str = "thread-held";
const POWER_CUT: &str = "squall:power-cut";

/// A fault that a story tells.
#[derive(Clone, Debug)]
pub struct NamedFault {
    /// The number of its step.
    pub step: u64,
    /// What it does, with its place.
    pub words: String,
    /// The event in which it begins.
    pub event: TraceEvent,
    /// Which input of the run it comes from.
    pub source: FaultSource,
}

/// The input of a run from which a fault comes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultSource {
    /// An action of the plan, after so many others of the same instant and place.
    Action {
        /// Those others.
        earlier: usize,
    },
    /// A strike at the call of this name.
    Strike(String, CallEffect),
    /// A hold of a thread at an instruction, for so many nanoseconds.
    Hold(u64),
    /// A delay of a thread, a task or a process, with its nanoseconds.
    Delay(Option<u64>),
    /// The random loss of a message from this sender.
    Loss(Endpoint),
    /// The random duplication of a message to this receiver.
    Duplicate(Endpoint),
    /// The random failure of a sync.
    SyncError,
    /// The random break of a connection, or the failure to accept one.
    BrokenConnection,
}

impl Chronicle {
    /// Returns the faults that the step or event `seq` tells of. There may be none.
    pub fn find_faults(&self, seq: u64) -> Result<Vec<NamedFault>, NoSuchEvent> {
        let scene = Scene::new(self);
        let row = scene.row_of(seq)?;
        let bands = faults::list_bands(self);
        let mut begins = Vec::from_iter(scene.steps.rows(row).filter_map(|it| self.find_beginning(it, &bands)));
        begins.dedup();
        let mut found = Vec::from_iter(begins.into_iter().filter_map(|it| self.name_fault(it, &scene.steps)));
        // A short delay that falls into the step of a greater fault is not what the story tells there.
        let is_delay = |it: &NamedFault| matches!(it.source, FaultSource::Delay(_));
        if !found.iter().all(is_delay) {
            found.retain(|it| !is_delay(it));
        }
        Ok(found)
    }

    /// Returns up to `count` planned faults and strikes that begin around the event `seq`.
    pub fn list_faults_near(&self, seq: u64, count: usize) -> Vec<NamedFault> {
        let steps = Steps::new(self);
        let bands = faults::list_bands(self);
        let begun = bands.partition_point(|band| self.events[band.row].seq <= seq);
        let near = bands
            .iter()
            .skip(begun.saturating_sub(count / 2).min(bands.len().saturating_sub(count)))
            .take(count);
        let mut begins = Vec::from_iter(near.filter_map(|band| self.find_beginning(band.row, &bands)));
        begins.dedup();
        Vec::from_iter(begins.into_iter().filter_map(|row| self.name_fault(row, &steps)))
    }

    /// Returns the event in which the fault begins that the event in `row` is a part of.
    fn find_beginning(&self, row: Row, bands: &[faults::Band]) -> Option<Row> {
        let event = &self.events[row];
        let action = event.fields.text("action");
        let find_earlier = |is_it: &dyn Fn(&Event) -> bool| {
            let mut earlier = self.events[..row].iter();
            earlier.rposition(|it| it.place() == event.place() && is_it(it))
        };
        let find_disk_fault = |name: &str| find_earlier(&|it| is_disk_fault(it, name));
        match (&*event.kind, action.as_deref()) {
            ("crash", Some("call")) => strikes::find_power_cut(self, row),
            ("crash", Some("crash-at-disk")) => find_earlier(&|it| it.kind == "disk" && is_action(it, "crash-at-disk")),
            ("crash", Some("crash-loop")) if is_later_round(event) => {
                find_earlier(&|it| is_action(it, "crash-loop") && !is_later_round(it))
            }
            ("child-dies", _) => find_earlier(&|it| it.kind == STOP),
            ("rot", _) => find_disk_fault("rot"),
            ("unreadable", _) => find_disk_fault("unreadable"),
            ("misdirected", _) => find_disk_fault("misdirect"),
            ("sync-lies", _) => find_disk_fault("lie"),
            ("squall:no-space", _) => find_disk_fault("full"),
            ("sync-failed", _) => {
                let fault = find_earlier(&|it| {
                    (is_disk_fault(it, "error") || is_disk_fault(it, "full")) && event.t <= find_end_of_disk_fault(it)
                });
                fault.or(Some(row))
            }
            (THREAD_HELD, _) => find_earlier(&|it| it.kind == HOLD_THREAD && it.t == event.t).or(Some(row)),
            ("deliver" | "request" | "response", _) if event.fields.value("copy") == Some(true.into()) => {
                let mut earlier = self.events[..row].iter();
                let copied = earlier.rposition(|it| it.kind == "duplicate" && it.cause() == event.cause());
                copied.or_else(|| self.events[..row].iter().rposition(|it| it.kind == "replay-old"))
            }
            // A copy is told where it arrives.
            ("duplicate", _) => None,
            _ if self.find_source(row).is_some() => Some(row),
            ("mend" | "release" | "restore" | "resume" | "restart" | "process-restarts", _) => {
                let ended = bands.iter().rfind(|band| band.end == Some(row) && band.row < row)?;
                self.find_beginning(ended.row, bands)
            }
            _ => None,
        }
    }

    /// Returns the source of the fault that begins in `row`, if one does.
    fn find_source(&self, row: Row) -> Option<FaultSource> {
        let event = &self.events[row];
        let read_endpoint = |field| event.fields.text(field)?.parse().ok();
        if let Some(effect) = strikes::read_effect(event) {
            return Some(FaultSource::Strike(event.fields.text("call")?, effect));
        }
        Some(match &*event.kind {
            THREAD_HELD => FaultSource::Hold(event.fields.number("nanoseconds")?),
            "thread-late" | "task-late" | "busy" => FaultSource::Delay(event.fields.number("nanoseconds")),
            "drop" if event.fields.text("reason")? == "loss" => FaultSource::Loss(read_endpoint("from")?),
            "duplicate" => FaultSource::Duplicate(read_endpoint("to")?),
            "sync-failed" => FaultSource::SyncError,
            "connection-breaks" | "accept-fails" => FaultSource::BrokenConnection,
            _ if is_planned(event) => {
                let at_once = self.events[..row].iter().rev().take_while(|it| it.t == event.t);
                let is_alike = |it: &&Event| is_planned(it) && it.node == event.node && !has_link_id(it);
                FaultSource::Action {
                    earlier: at_once.filter(is_alike).count(),
                }
            }
            _ => return None,
        })
    }

    fn name_fault(&self, row: Row, steps: &Steps<'_>) -> Option<NamedFault> {
        let event = &self.events[row];
        let deed = match &*event.kind {
            "duplicate" => format!("its message to {} is duplicated", event.fields.text("to")?),
            _ => phrases::trigger(self, row, &[]),
        };
        Some(NamedFault {
            step: self.events[steps.root(row)].seq,
            words: match self.name_place(&phrases::at(event)) {
                place if place == "world" => deed,
                place => format!("{place}: {deed}"),
            },
            event: event.restore(),
            source: self.find_source(row)?,
        })
    }
}

/// Returns whether an event is an action of the plan that begins a fault.
fn is_planned(event: &Event) -> bool {
    let Some(action) = event
        .fields
        .text("action")
        .filter(|_| event.cause().is_none() && !event.is_own())
    else {
        return event.kind == POWER_CUT;
    };
    match (&*event.kind, &*action) {
        // These did nothing, only end a fault, or follow from an earlier one.
        ("skip" | strikes::AWAIT_CALL, _) | (_, "clock-thaw") | ("crash", "call" | "crash-at-disk") => false,
        (_, "clock-drift") => {
            let lasts = event.fields.number("lasts");
            lasts != Some(0) && (lasts.is_some() || event.fields.number("ppm") != Some(0))
        }
        _ => !is_later_round(event),
    }
}

fn is_action(event: &Event, action: &str) -> bool {
    event.fields.text("action").is_some_and(|it| it == action)
}

/// Returns whether a crash of a crash loop is not its first.
fn is_later_round(event: &Event) -> bool {
    event.fields.number("left").is_some()
}

fn has_link_id(event: &Event) -> bool {
    event.fields.number("id").is_some()
}

/// `name` is the start of the fault's word, so `rot` also finds `rot-tail`.
fn is_disk_fault(event: &Event, name: &str) -> bool {
    let Some(fault) = Some(event)
        .filter(|it| it.kind == "disk")
        .and_then(|it| it.fields.value("fault"))
    else {
        return false;
    };
    let word = fault
        .as_str()
        .or_else(|| fault.as_object()?.keys().next().map(String::as_str));
    word.is_some_and(|word| word.starts_with(name))
}

fn find_end_of_disk_fault(event: &Event) -> u64 {
    let fault = event.fields.value("fault");
    let lasts = fault.and_then(|fault| fault.as_object()?.values().next()?["lasts"].as_u64());
    event.t.saturating_add(lasts.unwrap_or(0))
}
