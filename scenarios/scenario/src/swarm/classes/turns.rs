//! Swarm classes that take a leader, a promise or a disk away at the moment when the protocol relies on it.

use crate::spec::cue::{Cue, Kinds};
use crate::spec::fault::{FaultKind, Identity, Rolled, RotForm, When};
use crate::spec::scenario::Scenario;
use crate::spec::sections::Mix;
use crate::spec::target::{Side, Target};
use crate::swarm::classes::aimed::{any_fault, bounce};
use crate::swarm::classes::class::Class;
use crate::swarm::classes::cued::{
    add, add_after, add_hold, add_laggard, at_cue, at_message, depose, end_last, isolate_leader, provoke_snapshots,
    provoke_transfers,
};
use crate::swarm::draws::Draws;
use crate::swarm::kinds;
use crate::swarm::scales::{Scales, THINK_MAX, around, within};

pub(super) const MID_EXCHANGE: Class = Class {
    name: "mid-exchange",
    about: "the leader is lost just after a message is sent, whatever the protocol",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        for _ in 0..2 {
            let trigger = at_message(scenario, draws, Cue::Sent);
            let kind = depose(scales, draws);
            add_after(scenario, trigger, within(draws.of(&[0, scales.round_trip])), kind);
        }
        add_laggard(scenario, draws);
        if draws.flag() {
            provoke_snapshots(scenario, draws);
        }
    },
};

pub(super) const UNAWARE_LEADER: Class = Class {
    name: "unaware-leader",
    about: "the leader is cut off at the moment that another node starts a new epoch, and keeps its clients",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        hide_epochs(scenario);
        add(
            scenario,
            When::Every(scales.interval(draws)),
            leave_bare_quorum(scenario),
        );
    },
};

pub(super) const LEASE_RESTART: Class = Class {
    name: "lease-restart",
    about: "the nodes that uphold a leader's lease restart just as a rival asks for their votes",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        // A rival that has missed a write gets no votes anyway.
        if scenario.workload.model.stores_strings() {
            scenario.workload.mix = Mix {
                read: draws.of(&[40, 200]),
                write: 1,
                cas: 0,
                append: 0,
            };
        } else {
            scenario.workload.think = within((2 * scales.election).min(THINK_MAX));
        }
        add(
            scenario,
            When::Every(around(2 * scales.election)),
            leave_bare_quorum(scenario),
        );
        // Not always: the answers to the rival are rare messages too, and a restart would end its campaign.
        let asked = When::Reached(at_cue(Cue::Incoming(Kinds::Rare), 40, 10));
        add(scenario, asked, bounce(scales));
        // Or the leader's next message would remind the node of its promise.
        let is_back = When::Reached(at_cue(Cue::Restarted, 100, 20));
        add(scenario, is_back, isolate_leader(around(scales.timeout)));
    },
};

pub(super) const LEASE_TRANSFER: Class = Class {
    name: "lease-transfer",
    about: "an operator transfers leadership and orders campaigns during a lease, and the leader hears of it late",
    apply: |scenario, draws| {
        let campaign = draws.of(&[0, 2, 8]);
        provoke_transfers(scenario, draws, campaign);
        hide_epochs(scenario);
        let side = draws.of(&[Side::Out, Side::In]);
        let lasts = Scales::of(scenario).any(draws);
        add_hold(scenario, draws, side, lasts);
    },
};

pub(super) const AFTER_WIPE: Class = Class {
    name: "after-wipe",
    about: "a disk is wiped and its node is notified only once; leader changes, long snapshots or another restart \
            follow",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        scenario.disk.is_wipe_said_once = true;
        let wipe = FaultKind::Wipe {
            lasts: around(draws.of(&[scales.round_trip, scales.timeout])),
            identity: Identity::Old,
            victims: Target::Any,
            max_down: None,
        };
        add(scenario, When::Every(scales.interval(draws)), wipe);
        // What the node has just promised to a new leader is what it most needs to know.
        add_after(scenario, at_cue(Cue::NewLeader, 30, 2), within(scales.heartbeat), wipe);
        follow_damage(scenario, draws);
    },
};

pub(super) const AFTER_ROT: Class = Class {
    name: "after-rot",
    about: "a node restarts with corrupted data; leader changes, long snapshots or another restart follow",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        scenario.disk.rot_age_ns = scales.heartbeat;
        let form = draws.of(&[RotForm::Any, RotForm::Tail]);
        let rot = super::disk::rot(form, None, None);
        add(scenario, When::Every(around(scales.election)), rot);
        // Rot shows only at a start, and it is not known which node it has hit.
        let restart = FaultKind::RollingRestart {
            rolled: Rolled::Nodes,
            lasts: around(scales.round_trip / 8),
            gap: around(scales.heartbeat),
            max_down: None,
        };
        add(scenario, When::Every(scales.interval(draws)), restart);
        follow_damage(scenario, draws);
    },
};

pub(super) const CUE_AMBUSH: Class = Class {
    name: "cue-ambush",
    about: "faults are triggered by sent or incoming messages, restarts, new epochs and new leaders",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        let of_messages = [Cue::Sent, Cue::Incoming].map(|end| at_message(scenario, draws, end));
        let others = [Cue::Restarted, Cue::NewEpoch, Cue::NewLeader].map(|cue| at_cue(cue, 30, 2));
        for trigger in of_messages.into_iter().chain(others) {
            let after = within(draws.of(&[0, scales.round_trip]));
            add_after(scenario, trigger, after, any_fault(scales, draws));
        }
    },
};

pub(super) const FINAL_REFUSALS: Class = Class {
    name: "final-refusals",
    about: "leaders change, and clients never retry a refused operation, which must have no effect",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        scenario.workload.is_refusal_final = true;
        scenario.network.client_connections = true;
        let when = When::Every(scales.interval(draws));
        let kind = depose(scales, draws);
        add(scenario, when, kind);
    },
};

/// Keeps the leader from hearing of a new epoch, for about as long as a lease lasts.
fn hide_epochs(scenario: &mut Scenario) {
    let cut = isolate_leader(around(Scales::of(scenario).timeout));
    add(scenario, When::Reached(at_cue(Cue::NewEpoch, 70, 10)), cut);
}

/// Returns a cut that leaves the leader just a majority, until the other nodes have begun to campaign.
fn leave_bare_quorum(scenario: &Scenario) -> FaultKind {
    let keeps = scenario.cluster.nodes.smallest() / 2;
    kinds::isolate(Target::Leader, around(Scales::of(scenario).election), keeps)
}

/// Adds some of what is hardest on a node that has just come back without its data.
fn follow_damage(scenario: &mut Scenario, draws: &mut Draws) {
    let scales = Scales::of(scenario);
    let back = at_cue(Cue::Damaged, 60, 4);
    if draws.flag() {
        add_after(scenario, back, scales.any(draws), bounce(scales));
    }
    if draws.flag() {
        let after = within(draws.of(&[0, scales.timeout]));
        let kind = depose(scales, draws);
        add_after(scenario, back, after, kind);
    }
    if draws.flag() {
        // A leader that has been away since before the damage returns together with the node.
        let target = Target::Leader;
        let lasts = around(3 * scales.election);
        let away = draws.of(&[isolate_leader(lasts), FaultKind::Pause { target, lasts }]);
        add(scenario, When::Every(around(3 * scales.election)), away);
        end_last(scenario, Cue::Damaged.name(), within(0));
    }
    if draws.flag() {
        let side = draws.of(&[Side::Out, Side::In]);
        add_hold(scenario, draws, side, around(4 * scales.election));
        end_last(scenario, Cue::Damaged.name(), scales.any(draws));
    }
    if draws.flag() {
        provoke_snapshots(scenario, draws);
    }
    if draws.flag() {
        provoke_transfers(scenario, draws, 1);
    }
}
