//! The faults of a seed with a high turnover of leaders. Each is drawn only if the swarm may draw its class.

use super::{PERCENT, Turnover};
use crate::spec::cue::{Cue, Kinds};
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
            let is_chased = self.has("isolate", 75);
            if is_chased {
                self.chase();
            }
            if self.has("partition", if is_chased { 15 } else { 100 }) {
                self.churn();
            }
            self.delay_messages();
        }
        if self.has("crash", 45) {
            self.bounce();
        }
    }

    /// Deposes each new leader after a short reign, and lets the one before it return just then. Had that returned
    /// any sooner, its successor would have repaired its log before the next election.
    fn chase(&mut self) {
        let reign = self.draw_time(&[12, 40, 40, 40, 80, 120]);
        let deposed_after = DurationRange {
            min_ns: reign / 2,
            max_ns: reign,
        };
        let returns_after = DurationRange {
            min_ns: reign * 4 / 5,
            max_ns: reign * 8 / 5,
        };
        let kind = self.draw_deposition();
        add_after(self.scenario, at_cue(Cue::NewLeader, 100, LIMIT), deposed_after, kind);
        end_last(self.scenario, Cue::NewLeader.name(), returns_after);

        // The last answers that it is owed arrive once it has been replaced, or when it leads again.
        if self.has("hold", 20) {
            let hold = FaultKind::Hold {
                target: Target::Observed,
                side: Side::In,
                message: None,
                skip: 0,
                count: self.draws.of(&[2, 6]),
                lasts: around(self.draw_time(&[200, 400])),
                reversed: false,
            };
            add_after(self.scenario, at_cue(Cue::NewLeader, 100, LIMIT), within(reign), hold);
        }

        // A leader that has outlasted its fault would otherwise stay for the rest of the run.
        let cut = FaultKind::Isolate {
            target: Target::Leader,
            lasts: around(2 * self.pace.failover),
            clients: false,
            keeps: 0,
        };
        add(self.scenario, When::Every(around(6 * self.pace.failover)), cut);
        end_last(self.scenario, Cue::NewLeader.name(), returns_after);
    }

    /// Draws a fault that makes the others replace a leader, whose clients still reach it.
    fn draw_deposition(&mut self) -> FaultKind {
        let target = Target::Observed;
        let lasts = around(self.pace.failover * 5 / 2);
        let clients = false;
        // With these followers it is just short of a majority.
        let minority = self.scenario.cluster.nodes.smallest() / 2 - 1;
        let mut kinds = Vec::new();
        // With one more, it competes with its rivals for that one.
        for keeps in [0, minority, minority, minority + 1] {
            kinds.push(FaultKind::Isolate {
                target,
                lasts,
                clients,
                keeps,
            });
        }
        if self.allows("one-way") {
            let direction = Direction::Out;
            kinds.push(FaultKind::OneWay {
                target,
                direction,
                lasts,
                clients,
            });
        }
        // Its messages then arrive in a later reign.
        if self.allows("clog") {
            for side in [Side::Both, Side::Both, Side::Out] {
                kinds.push(FaultKind::Clog {
                    target,
                    side,
                    lasts,
                    clients,
                });
            }
        }
        self.draws.of(&kinds)
    }

    /// Splits the nodes anew about as soon as a majority can have elected a leader, which brings former leaders back.
    fn churn(&mut self) {
        let period = around(self.draw_time(&[100, 150, 200]));
        // Across a bridge, two candidates ask the same voter.
        let split = if self.has("partial-partition", 50) {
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

    fn delay_messages(&mut self) {
        if self.has("late-messages", 45) {
            self.scenario.network.reorder_ppm = self.draws.of(&[20, 50]) * PERCENT;
            self.scenario.network.reorder_delay_ns = self.draw_time(&[10, 25, 50, 150]);
        }
        self.scenario.network.reorder_delay_ns = self.scenario.network.reorder_delay_ns.min(DELAY_MAX);
        if self.has("late-copies", 30) {
            self.scenario.network.duplicate_ppm = self.draws.of(&[10, 30]) * PERCENT;
            self.scenario.network.duplicate_delay_ns = self.draw_time(&[50, 200, 800]);
        }
        // Most rare messages are those of an election. They arrive during a rival's campaign, or during the next one.
        if self.has("hold", 40) {
            let hold = FaultKind::Hold {
                target: Target::Observed,
                side: Side::In,
                message: None,
                skip: 0,
                count: 1,
                lasts: around(self.draw_time(&[30, 120, 300])),
                reversed: false,
            };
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
