//! Swarm classes that hold a message back past the end of what it belonged to.
//!
//! Each catches a message, brings that end about, and lets the message go some time after it: at once, or when the
//! next boot, reign or transfer is well under way.

use crate::spec::cue::{Cue, Kinds};
use crate::spec::fault::When;
use crate::spec::scenario::Scenario;
use crate::spec::sections::OrderMix;
use crate::spec::target::{Side, Target};
use crate::swarm::classes::class::{Class, order};
use crate::swarm::classes::cued::{
    add, add_after, add_hold, add_laggard, at_cue, depose, end_last, hold_observed, isolate_leader, provoke_snapshots,
    provoke_transfers,
};
use crate::swarm::draws::Draws;
use crate::swarm::kinds;
use crate::swarm::scales::{Scales, around, within};

const SIDES: [Side; 2] = [Side::Out, Side::In];

pub(super) const PAST_RESTART: Class = Class {
    name: "past-restart",
    about: "a message is held while its sender or its receiver restarts",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        hold_until(scenario, draws, Cue::Restarted.name());
        let lasts = around(draws.of(&[scales.round_trip / 16, scales.round_trip, scales.timeout]));
        let crash = kinds::crash(Target::Observed, lasts);
        add_after(scenario, at_cue(Cue::Held, 80, 10), within(scales.round_trip), crash);
    },
};

pub(super) const PAST_LEADER: Class = Class {
    name: "past-leader",
    about: "a message is held while the leader changes, once or twice",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        hold_until(scenario, draws, Cue::NewLeader.name());
        let first = depose(scales, draws);
        add_after(scenario, at_cue(Cue::Held, 70, 4), within(scales.round_trip), first);
        // After a second change, the message may find its old leader in office again.
        let second = depose(scales, draws);
        add_after(
            scenario,
            at_cue(Cue::NewLeader, 30, 3),
            around(scales.heartbeat),
            second,
        );
    },
};

pub(super) const PAST_EXCHANGE: Class = Class {
    name: "past-exchange",
    about: "a message is held until its exchange has been repeated or given up",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        for side in SIDES {
            let lasts = around(draws.of(&[scales.timeout, scales.election, 2 * scales.election]));
            add_hold(scenario, draws, side, lasts);
        }
        // A calm cluster has few exchanges.
        add_laggard(scenario, draws);
    },
};

pub(super) const PAST_TRANSFER: Class = Class {
    name: "past-transfer",
    about: "a message of a leadership transfer arrives after the transfer was abandoned",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        provoke_transfers(scenario, draws, 0);
        // All of them, since a second attempt would complete the transfer.
        let hold = kinds::hold(Side::Out, 100, around(2 * scales.election));
        add(scenario, When::Reached(at_cue(Cue::Sent(Kinds::Rare), 30, 2)), hold);
        end_last(
            scenario,
            "transfer-aborted",
            around(draws.of(&[scales.round_trip, scales.timeout])),
        );
        // The late message may start an election, which the leader then misses.
        let cut = isolate_leader(around(scales.timeout));
        add(scenario, When::Reached(at_cue(Cue::NewEpoch, 50, 10)), cut);
    },
};

pub(super) const PAST_SNAPSHOT: Class = Class {
    name: "past-snapshot",
    about: "a message of a snapshot, or from before it, arrives after the snapshot was installed",
    apply: |scenario, draws| {
        let scales = Scales::of(scenario);
        provoke_snapshots(scenario, draws);
        add_laggard(scenario, draws);
        let when = When::Reached(at_cue(Cue::Sent(Kinds::Rare), 15, 3));
        add(
            scenario,
            when,
            hold_observed(draws, Side::Out, around(3 * scales.election)),
        );
        end_last(scenario, "snapshot-installed", scales.any(draws));
        hold_until(scenario, draws, "snapshot-installed");
    },
};

pub(super) const PAST_MEMBERS: Class = Class {
    name: "past-members",
    about: "a message is held while an operator changes the members",
    apply: |scenario, draws| {
        draws.mask.scales = Some(Scales::of(scenario));
        let mix = OrderMix {
            change: 2,
            replace: draws.of(&[0, 1]),
            single: draws.of(&[0, 2]),
            ..OrderMix::NONE
        };
        order(scenario, draws, mix);
        let until = draws.of(&["joint-configuration", "joint-configuration", "node-returned"]);
        hold_until(scenario, draws, until);
    },
};

/// Adds a hold around a sender and one around a receiver, which end some time after `until`.
fn hold_until(scenario: &mut Scenario, draws: &mut Draws, until: &'static str) {
    let scales = Scales::of(scenario);
    for side in SIDES {
        add_hold(scenario, draws, side, around(4 * scales.election));
        end_last(scenario, until, scales.any(draws));
    }
}
