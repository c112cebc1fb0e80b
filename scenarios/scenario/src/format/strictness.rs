//! The keys that ask more of a system than a scenario does by default. Users can write `Workload`, `Disk` and `Expect`
//! as literals, so these are kept in the scenario's [`Settings`](super::Settings).

use super::error::ReadError;
use super::read::WHOLE;
use super::read::section::Section;
use super::{Network, Result, Scenario};

pub(super) const REFUSALS: [(&str, bool); 2] = [("retried", false), ("final", true)];
pub(super) const WIPE_NOTICES: [(&str, bool); 2] = [("every-boot", false), ("once", true)];

/// What a scenario asks beyond the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Strictness {
    /// `workload.refusals`: a client gives up an operation whose only attempt is refused, and it must have no effect.
    pub is_refusal_final: bool,
    /// `disk.wipe_notice`: a node is told of a wipe only until its first successful sync.
    pub is_wipe_said_once: bool,
    /// `expect.bounded`: after recovery, logs and disks must shrink to what the system's settings promise.
    pub is_growth_bounded: bool,
    /// `expect.steady`: until the first fault, the system must be as steady as it promises.
    pub is_steady: bool,
    /// `workload.late_requests`: the share of requests that stall, in parts per million.
    pub late_requests_ppm: u32,
    /// `workload.edge_values`: the share of values that are zero, empty or repeated, in parts per million.
    pub edge_values_ppm: u32,
    /// `network.infer_leader`: while no node has reported that it leads, faults find the leader by its messages.
    pub infers_leader: bool,
}

impl Scenario {
    /// Returns what the scenario asks beyond the default.
    #[doc(hidden)]
    pub fn strictness(&self) -> Strictness {
        self.settings.strictness
    }

    /// Returns `expect.generic`: the scenario was written for any system, and so cannot know which faults will hit.
    #[doc(hidden)]
    pub fn is_generic(&self) -> bool {
        self.settings.is_generic
    }
}

pub(super) fn read(top: &Section<'_>, network: &Network) -> Result<Strictness> {
    let workload = top.child("workload", "workload.", "[workload]")?;
    let disk = top.child("disk", "disk.", "[disk]")?;
    let expect = top.child("expect", "expect.", "[expect]")?;
    let links = top.child("network", "network.", "[network]")?;
    let strictness = Strictness {
        is_refusal_final: workload.word("refusals", false, &REFUSALS)?,
        is_wipe_said_once: disk.word("wipe_notice", false, &WIPE_NOTICES)?,
        is_growth_bounded: expect.flag("bounded", false)?,
        is_steady: expect.flag("steady", false)?,
        late_requests_ppm: workload.ratio("late_requests", 0, 0..=WHOLE)?,
        edge_values_ppm: workload.ratio("edge_values", 0, 0..=WHOLE)?,
        infers_leader: links.flag("infer_leader", false)?,
    };
    if strictness.is_refusal_final && !network.client_connections {
        return Err(ReadError::unfit(
            workload.mark_of(&["refusals"]),
            "`workload.refusals` is \"final\", but clients send datagrams, and a refused one may arrive again",
            "set `network.clients` to \"connections\", or remove `refusals`",
        ));
    }
    Ok(strictness)
}
