//! The faults of a seed with a high turnover of leaders. Each is drawn only if the swarm may draw its class.

use super::themes::{Links, Pattern, Size};
use super::{LIMIT, PERCENT, Turnover};
use crate::spec::cue::{Cue, Kinds};
use crate::spec::fault::{FaultKind, Split, When};
use crate::spec::range::DurationRange;
use crate::spec::target::{Side, Target};
use crate::swarm::classes::cued::{add, add_after, at_cue, end_last};
use crate::swarm::kinds::{self, clog, hold, isolate, partition};
use crate::swarm::scales::{Scales, around, within};

/// The longest delay of a message, in nanoseconds. It may outlast the faults, and so shortens the time to converge.
const DELAY_MAX: u64 = 3_000_000_000;

impl Turnover<'_> {
    pub(super) fn allows(&self, class: &str) -> bool {
        self.allowed.contains(&class)
    }

    /// Draws whether this seed has a class that `percent` of all have.
    pub(super) fn has(&mut self, class: &str, percent: u32) -> bool {
        self.draws.chance(percent * PERCENT) && self.allows(class)
    }

    pub(super) fn draw_faults(&mut self) {
        if self.scenario.cluster.nodes.smallest() > 1 {
            match self.theme.pattern {
                Pattern::Chase(chase) if self.allows("isolate") => self.chase(chase),
                Pattern::Laggards if self.allows("isolate") => self.leave_followers_behind(),
                Pattern::Deafness if self.allows("clog") => self.deafen(),
                Pattern::Outage if self.allows("partition") => self.cut_for_long(),
                // This also stands in for a pattern whose class the swarm may not draw.
                _ if self.allows("partition") => self.churn(),
                _ => {}
            }
            self.disturb_links();
            self.hold_messages();
        }
        if self.has("crash", 45) {
            self.bounce();
        }
    }

    /// Adds a fault whose mean period is this percentage of the failover.
    fn repeat(&mut self, period: u64, kind: FaultKind) {
        let when = When::Every(around(self.time(period)));
        add(self.scenario, when, kind);
    }

    fn leave_followers_behind(&mut self) {
        // A short absence causes no election, and a long one lets the leader discard what the follower lacks.
        let lasts = DurationRange {
            min_ns: self.time(20),
            max_ns: self.time(150),
        };
        self.repeat(150, isolate(Target::Backup, lasts, 0));
        // What a follower has made of it shows only when it leads.
        self.repeat(600, isolate(Target::Leader, around(self.time(200)), 0));
        let returns_after = around(self.time(50));
        end_last(self.scenario, Cue::NewLeader.name(), returns_after);
    }

    /// The cut ends halfway through the fault phase. A sender that has doubled its wait all along can then try again
    /// before the deadlines of recovery begin.
    fn cut_for_long(&mut self) {
        let phase = self.scenario.time.chaos_ns;
        let lasts = DurationRange {
            min_ns: phase * 25 / 100,
            max_ns: phase * 45 / 100,
        };
        // A node that is alone keeps looking for its peers, whereas two halves may each be content.
        let split = self.draws.of(&[Split::Even, Split::Even, Split::Random]);
        add(self.scenario, When::At { ns: phase / 10 }, partition(lasts, split));
    }

    fn deafen(&mut self) {
        self.repeat(150, clog(Target::Any, around(self.time(250)), Side::In));
    }

    /// Splits the nodes anew about as soon as a majority can have elected a leader, which brings former leaders back.
    fn churn(&mut self) {
        let period = around(self.draw_time(&[100, 150, 200]));
        let split = if matches!(self.theme.size, Size::Even) {
            Split::Even
        } else if self.has("partial-partition", 50) {
            // Across a bridge, two candidates ask the same voter.
            Split::Bridge
        } else {
            self.draws.of(&[Split::Random, Split::Even])
        };
        add(self.scenario, When::Every(period), partition(period, split));
    }

    fn disturb_links(&mut self) {
        let delays: &[u64] = match self.theme.links {
            Links::Clean | Links::LateVotes | Links::Held(_) => &[],
            Links::Reordering => &[20, 30, 50],
            Links::Lossy => &[50, 70, 150],
        };
        if !delays.is_empty() && self.allows("late-messages") {
            let is_lossy = matches!(self.theme.links, Links::Lossy);
            self.scenario.network.reorder_ppm = if is_lossy { 20 } else { 35 } * PERCENT;
            self.scenario.network.reorder_delay_ns = self.draw_time(delays);
        }
        self.scenario.network.reorder_delay_ns = self.scenario.network.reorder_delay_ns.min(DELAY_MAX);
        if matches!(self.theme.links, Links::Lossy) && self.allows("loss") {
            self.scenario.network.loss_ppm = self.draws.of(&[3, 8]) * PERCENT;
        }
        if self.has("late-copies", 30) {
            self.scenario.network.duplicate_ppm = self.draws.of(&[10, 30]) * PERCENT;
            self.scenario.network.duplicate_delay_ns = self.draw_time(&[50, 200, 800]);
        }
    }

    fn hold_messages(&mut self) {
        if let Links::Held(stale) = self.theme.links
            && self.allows("hold")
        {
            self.hold_until_stale(stale);
        }
        // Most rare messages are those of an election.
        if matches!(self.theme.links, Links::LateVotes) && self.allows("hold") {
            let lasts = DurationRange {
                min_ns: self.time(1),
                max_ns: self.draw_time(&[50, 150, 400]),
            };
            add(
                self.scenario,
                When::Reached(at_cue(Cue::Incoming(Kinds::Rare), 30, LIMIT)),
                hold(Side::In, 1, lasts),
            );
        }
    }

    /// Restarts nodes so quickly that the exchange in which they have just taken part is still going on.
    fn bounce(&mut self) {
        let round_trip = Scales::of(self.scenario).round_trip;
        let crash = kinds::crash(Target::Observed, around(round_trip / 16));
        if self.draws.flag() {
            let has_spoken = at_cue(Cue::Sent(Kinds::Rare), 25, LIMIT);
            add_after(self.scenario, has_spoken, within(round_trip / 4), crash);
        }
        // A restart sets the node's election timer back, so frequent ones leave the cluster with the leader it has.
        let period = around(self.draw_time(&[25, 100, 100, 300]));
        let target = self.draws.of(&[Target::Any, Target::Backup]);
        let target = if self.scenario.cluster.nodes.smallest() == 1 {
            Target::Any
        } else {
            target
        };
        add(self.scenario, When::Every(period), crash.aimed(target));
    }
}
