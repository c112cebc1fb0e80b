//! The faults of a seed with a high turnover of leaders. Each is drawn only if the swarm may draw its class.

use super::themes::{Deposition, Links, Pattern, Size};
use super::{PERCENT, Turnover};
use crate::spec::cue::{Cue, Kinds};
use crate::spec::extensions::FaultExtras;
use crate::spec::fault::{Direction, FaultKind, Split, When};
use crate::spec::range::DurationRange;
use crate::spec::target::{Side, Target};
use crate::swarm::classes::cued::{add, add_after, at_cue, end_last};
use crate::swarm::scales::{Scales, around, within};

/// The longest delay of a message, in nanoseconds. It may outlast the faults, and so shortens the time to converge.
const DELAY_MAX: u64 = 3_000_000_000;

/// How often a fault may follow its cue. A system without a leader gives far more cues than there are failovers.
const LIMIT: u32 = 40;

impl Turnover<'_> {
    fn allows(&self, class: &str) -> bool {
        self.allowed.contains(&class)
    }

    /// Draws whether this seed has a class that `percent` of all have.
    fn has(&mut self, class: &str, percent: u32) -> bool {
        self.draws.chance(percent * PERCENT) && self.allows(class)
    }

    pub(super) fn draw_faults(&mut self) {
        if self.scenario.cluster.nodes.smallest() > 1 {
            match self.theme.pattern {
                Pattern::Chase(deposition, reign) if self.allows("isolate") => self.chase(deposition, self.time(reign)),
                Pattern::LastWords if self.allows("isolate") => self.cut_at_answers(),
                Pattern::Laggards if self.allows("isolate") => self.leave_followers_behind(),
                Pattern::Deafness if self.allows("clog") => self.deafen(),
                Pattern::Outage if self.allows("partition") => self.cut_for_long(),
                // This also stands in for a pattern whose class the swarm may not draw.
                _ if self.allows("partition") => self.churn(),
                _ => {}
            }
            self.disturb_links();
            if self.is_mixture {
                self.hold_messages();
            }
        }
        if self.has("crash", 45) {
            self.bounce();
        }
    }

    /// Deposes each new leader after a short reign, and lets the one before it return just then. Had that returned
    /// any sooner, its successor would have repaired its log before the next election.
    fn chase(&mut self, deposition: Deposition, reign: u64) {
        let deposed_after = DurationRange {
            min_ns: reign / 2,
            max_ns: reign,
        };
        // After a long reign it returns earlier, or it would hardly ever be part of the cluster.
        let overlap = reign.min(self.time(60));
        let returns_after = DurationRange {
            min_ns: overlap * 4 / 5,
            max_ns: overlap * 8 / 5,
        };
        let kind = self.draw_deposition(deposition);
        add_after(self.scenario, at_cue(Cue::NewLeader, 100, LIMIT), deposed_after, kind);
        let extras = FaultExtras {
            is_around_observed: matches!(kind, FaultKind::Partition { .. }),
            ..FaultExtras::default()
        };
        self.scenario.set_extras(self.scenario.faults.len() - 1, extras);
        end_last(self.scenario, Cue::NewLeader.name(), returns_after);
        // A leader that has outlasted its fault would otherwise stay for the rest of the run.
        self.depose_now_and_then(returns_after);
    }

    fn cut_at_answers(&mut self) {
        let cut = isolate(Target::Observed, around(self.time(250)), 0);
        add(self.scenario, When::Reached(at_cue(Cue::Answered, 30, LIMIT)), cut);
        // It stays away while its successor gets the first requests.
        let returns_after = around(self.time(20));
        end_last(self.scenario, Cue::NewLeader.name(), returns_after);
    }

    fn depose_now_and_then(&mut self, returns_after: DurationRange) {
        let cut = isolate(Target::Leader, around(self.time(200)), 0);
        self.repeat(600, cut);
        end_last(self.scenario, Cue::NewLeader.name(), returns_after);
    }

    /// Adds a fault whose mean period is this percentage of the failover.
    fn repeat(&mut self, period: u64, kind: FaultKind) {
        let when = When::Every(around(self.time(period)));
        add(self.scenario, when, kind);
    }

    /// Draws the fault that deposes a leader in this way. Without the class for that, the leader is isolated.
    fn draw_deposition(&mut self, deposition: Deposition) -> FaultKind {
        let target = Target::Observed;
        let lasts = around(self.time(250));
        let nodes = self.scenario.cluster.nodes.smallest();
        match deposition {
            Deposition::Minority if self.allows("partition") => FaultKind::Partition {
                lasts,
                // Equal halves would leave no majority to elect another.
                split: if nodes % 2 == 1 { Split::Even } else { Split::Minority },
                clients: false,
            },
            // It is one follower short of a majority, or it competes with its rivals for that one.
            Deposition::Contested => isolate(target, lasts, self.draws.of(&[nodes / 2 - 1, nodes / 2])),
            Deposition::Clogged if self.allows("clog") => clog(target, lasts, Side::Both),
            Deposition::Muted if self.has("one-way", 25) => FaultKind::OneWay {
                target,
                direction: Direction::Out,
                lasts,
                clients: false,
            },
            Deposition::Muted if self.allows("clog") => clog(target, lasts, Side::Out),
            _ => isolate(target, lasts, 0),
        }
    }

    fn leave_followers_behind(&mut self) {
        // A short absence causes no election, and a long one lets the leader discard what the follower lacks.
        let lasts = DurationRange {
            min_ns: self.time(20),
            max_ns: self.time(150),
        };
        self.repeat(150, isolate(Target::Backup, lasts, 0));
        // What a follower has made of it shows only when it leads.
        self.depose_now_and_then(around(self.time(50)));
    }

    /// The cut ends halfway through the fault phase. A sender that has doubled its wait all along can then try again
    /// before the deadlines of recovery begin.
    fn cut_for_long(&mut self) {
        let phase = self.scenario.time.chaos_ns;
        let kind = FaultKind::Partition {
            lasts: DurationRange {
                min_ns: phase * 25 / 100,
                max_ns: phase * 45 / 100,
            },
            split: Split::Random,
            clients: false,
        };
        add(self.scenario, When::At { ns: phase / 10 }, kind);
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
        let kind = FaultKind::Partition {
            lasts: period,
            split,
            clients: false,
        };
        add(self.scenario, When::Every(period), kind);
    }

    fn disturb_links(&mut self) {
        let delays: &[u64] = match self.theme.links {
            Links::Clean => &[],
            Links::Reordering => &[15, 25, 40],
            Links::Lossy => &[50, 50, 150],
        };
        if !delays.is_empty() && self.allows("late-messages") {
            let is_lossy = matches!(self.theme.links, Links::Lossy);
            self.scenario.network.reorder_ppm = if is_lossy { 20 } else { 50 } * PERCENT;
            self.scenario.network.reorder_delay_ns = self.draw_time(delays);
        }
        self.scenario.network.reorder_delay_ns = self.scenario.network.reorder_delay_ns.min(DELAY_MAX);
        if matches!(self.theme.links, Links::Lossy) && self.allows("loss") {
            self.scenario.network.loss_ppm = self.draws.of(&[5, 10]) * PERCENT;
        }
        if self.has("late-copies", 30) {
            self.scenario.network.duplicate_ppm = self.draws.of(&[10, 30]) * PERCENT;
            self.scenario.network.duplicate_delay_ns = self.draw_time(&[50, 200, 800]);
        }
    }

    fn hold_messages(&mut self) {
        // The first answers that a leader is owed arrive once it has been replaced, or when it leads again.
        if self.has("hold", 20) {
            let hold = hold_incoming(self.draws.of(&[2, 6]), around(self.draw_time(&[200, 400])));
            let after = within(self.time(40));
            add_after(self.scenario, at_cue(Cue::NewLeader, 100, LIMIT), after, hold);
        }
        // Most rare messages are those of an election. They arrive during a rival's campaign, or during the next one.
        if self.has("hold", 40) {
            let hold = hold_incoming(1, around(self.draw_time(&[30, 120, 300])));
            add(
                self.scenario,
                When::Reached(at_cue(Cue::Incoming(Kinds::Rare), 30, LIMIT)),
                hold,
            );
        }
    }

    /// Restarts nodes so quickly that the exchange in which they have just taken part is still going on.
    fn bounce(&mut self) {
        let round_trip = Scales::of(self.scenario).round_trip;
        let crash = FaultKind::Crash {
            target: Target::Observed,
            lasts: around(round_trip / 16),
            max_down: None,
        };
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

fn isolate(target: Target, lasts: DurationRange, keeps: u32) -> FaultKind {
    FaultKind::Isolate {
        target,
        lasts,
        clients: false,
        keeps,
    }
}

fn clog(target: Target, lasts: DurationRange, side: Side) -> FaultKind {
    FaultKind::Clog {
        target,
        side,
        lasts,
        clients: false,
    }
}

fn hold_incoming(count: u32, lasts: DurationRange) -> FaultKind {
    FaultKind::Hold {
        target: Target::Observed,
        side: Side::In,
        message: None,
        skip: 0,
        count,
        lasts,
        reversed: false,
    }
}
