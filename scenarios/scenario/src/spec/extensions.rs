//! The values of the keys that are newer than the released structs.
//!
//! Users can write `Scenario`, `Fault` and the sections as literals, so none of them can get another field. The value
//! of a new key goes here instead: in [`FaultExtras`] for a key of `[[fault]]`, and otherwise in [`Extensions`].

use crate::spec::fault::FaultKind;
use crate::spec::group::NodeGroup;
use crate::spec::range::DurationRange;
use simulator::supervisor::StopSignal;
use simulator::{FileId, FileRegion};
use std::collections::BTreeMap;

/// What the released structs have no field for. It is kept in the scenario's `Settings`, whose fields are private.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Extensions {
    /// The extras by the position of their fault, each with the name of the fault's kind. The name guards against a
    /// program that has edited the list of faults.
    pub faults: BTreeMap<usize, (&'static str, FaultExtras)>,
}

/// More keys of one `[[fault]]`. A field's `Default` must mean that its key is not given.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FaultExtras {
    /// `target` of a fault that destroys data: the node. By default the seed draws one within the budget.
    pub victim: Option<u32>,
    /// `stream`: the number of the fault's random stream. By default it is the fault's position.
    pub stream: Option<u32>,
    /// `max_down` of a kind other than `crash`, which has a field for it.
    pub max_down: Option<u32>,
    /// `linger`: how long the fault goes on after its `until`. By default it ends at once.
    pub linger: Option<DurationRange>,
    /// `until_on_target`: its `until` counts only on the node that the fault has hit.
    pub is_until_on_target: bool,
    /// `file` of `disk-lie` and `disk-rot`. By default a lie hits all files, and rot any one.
    pub file: Option<FileId>,
    /// `region` of `disk-lie` and `disk-rot`.
    pub region: Option<FileRegion>,
    /// `around_observed` of a `partition`: the node on which its `when` was observed is in the smaller group.
    pub is_around_observed: bool,
    /// `exclusive` of a fault of links: it takes turns with the other faults that have this key.
    pub is_exclusive: bool,
    /// `target`, if it names several nodes. The fault's own target, or `victim`, is then the last of them.
    pub group: NodeGroup,
    /// Makes a `crash` the fault `stop`.
    pub stop: Option<StopExtras>,
    /// Makes a `pause` the fault `hold-thread`.
    pub holds_thread: bool,
}

impl FaultExtras {
    /// Returns the `kind` of the fault that has these extras.
    pub(crate) fn name_kind(&self, kind: &FaultKind) -> &'static str {
        if self.stop.is_some() {
            "stop"
        } else if self.holds_thread {
            "hold-thread"
        } else {
            kind.name()
        }
    }

    /// Returns whether a situation can end the fault that has these extras.
    pub(crate) fn may_end_early(&self, kind: &FaultKind) -> bool {
        kind.may_end_early() && !self.holds_thread
    }
}

/// The keys of a `stop` that a `crash` lacks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct StopExtras {
    /// The process in `target`. Without one, `any` means any process, and a node all of its processes.
    pub process: Option<&'static str>,
    /// Whether `target` asks for a child of that process.
    pub is_of_child: bool,
    /// `signal`.
    pub signal: StopSignal,
}
