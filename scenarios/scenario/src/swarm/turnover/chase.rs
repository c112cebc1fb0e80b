//! Chasing the leader: each one is deposed at a moment that is drawn anew, and its predecessor returns just then. Had
//! that returned any sooner, its successor would have repaired its log before the next election.
//!
//! A bug often needs reigns of different lengths in a row. In Figure 8 of the Raft paper, two leaders fall before they
//! have copied an entry, and a third as soon as it has answered a client. So a chase is several faults with different
//! delays, which take turns (`exclusive`).
//!
//! All times are percentages of the failover.

use super::{LIMIT, PERCENT, Turnover};
use crate::spec::cue::Cue;
use crate::spec::fault::{Direction, FaultKind, Split, When};
use crate::spec::range::DurationRange;
use crate::spec::target::{Side, Target};
use crate::swarm::classes::cued::{add, add_after, at_cue, end_last};
use crate::swarm::kinds::{clog, isolate, one_way, partition};
use crate::swarm::scales::{around, within};
use Deposition::{Clogged, Contested, Deaf, Minority, Muted, Ring, Shuffled};

/// When and how leaders are deposed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Chase {
    /// Each fault draws one of these.
    depositions: &'static [Deposition],
    /// The time from an election to the fault is drawn from one of these, by their weights.
    reigns: &'static [Reign],
    /// The chance that a leader falls earlier, at the moment at which it answers a client.
    at_answer_percent: u32,
    /// How much later than that answer it may fall. Meanwhile, messages that are under way still arrive.
    after_answer: u64,
    /// About how long a fault lasts if no other takes its place.
    lasts: u64,
    /// The chance that a fault ends soon after the next election, and not only when the next fault begins.
    early_return_percent: u32,
}

#[derive(Clone, Copy, Debug)]
struct Reign {
    min: u64,
    max: u64,
    weight: u32,
}

const fn reign(min: u64, max: u64, weight: u32) -> Reign {
    Reign { min, max, weight }
}

/// How a leader loses its majority. Its clients still reach it.
#[derive(Clone, Copy, Debug)]
enum Deposition {
    /// It is cut off together with a minority, which goes on following it.
    Minority,
    /// It keeps some followers, which also hear its rivals.
    Contested,
    /// Its messages in both directions arrive in a later reign.
    Clogged,
    /// It hears the others, but they do not hear it.
    Muted,
    /// The others hear it, and their answers arrive in a later reign.
    Deaf,
    /// Each node reaches only its neighbours, so each has a majority of its own.
    Ring,
    /// The nodes split at random, which may leave it in the majority with other followers.
    Shuffled,
}

/// A leader falls either before its first messages have arrived, or as it answers a client.
pub(super) const HASTY: Chase = Chase {
    depositions: &[Minority],
    reigns: &[reign(0, 0, 2), reign(1, 30, 2), reign(30, 80, 5)],
    at_answer_percent: 70,
    after_answer: 0,
    lasts: 300,
    early_return_percent: 20,
};
/// The same, but some leaders keep a follower that their rivals can reach too.
pub(super) const CONTESTED: Chase = Chase {
    depositions: &[Minority, Minority, Contested],
    ..HASTY
};
/// Most winners are not heard of until another has won.
pub(super) const UNHEARD: Chase = Chase {
    depositions: &[Clogged],
    reigns: &[reign(0, 0, 3), reign(30, 80, 2)],
    ..HASTY
};
/// Each leader has time to get requests, and to copy them to the followers that it keeps.
pub(super) const MINORITIES: Chase = Chase {
    reigns: &[reign(8, 30, 2), reign(30, 80, 3)],
    after_answer: 1,
    early_return_percent: 50,
    ..HASTY
};
/// The same, and a former leader's tail is being repaired when its successor falls.
pub(super) const REPAIRS: Chase = Chase {
    after_answer: 0,
    early_return_percent: 100,
    ..MINORITIES
};
/// A former leader is soon back, so that a leader has followers of whom some know more than others.
pub(super) const PATIENT: Chase = Chase {
    reigns: &[reign(8, 30, 2), reign(30, 80, 2), reign(80, 200, 3)],
    at_answer_percent: 30,
    after_answer: 5,
    lasts: 110,
    ..HASTY
};
/// What a deposed leader has sent and missed arrives in a later reign.
pub(super) const CLOGGED: Chase = Chase {
    depositions: &[Clogged],
    at_answer_percent: 40,
    after_answer: 0,
    lasts: 300,
    ..PATIENT
};
/// A leader answers many clients before it falls, at first while its predecessor is still away.
pub(super) const SETTLED: Chase = Chase {
    reigns: &[reign(30, 80, 1), reign(80, 200, 3)],
    at_answer_percent: 5,
    ..REPAIRS
};
pub(super) const TANGLED: Chase = Chase {
    depositions: &[Minority, Contested, Ring, Ring, Shuffled],
    reigns: &[reign(0, 0, 1), reign(8, 30, 3), reign(30, 80, 3)],
    at_answer_percent: 40,
    lasts: 200,
    ..HASTY
};
pub(super) const ONE_SIDED: Chase = Chase {
    depositions: &[Minority, Muted, Muted, Deaf, Deaf],
    reigns: &[reign(8, 30, 1), reign(30, 50, 2), reign(50, 80, 2)],
    at_answer_percent: 25,
    ..HASTY
};
pub(super) const LONG_REIGNS: Chase = Chase {
    depositions: &[Clogged],
    reigns: &[reign(100, 400, 1)],
    at_answer_percent: 0,
    lasts: 200,
    ..HASTY
};

pub(super) const ALL: [Chase; 11] = [
    HASTY,
    CONTESTED,
    UNHEARD,
    MINORITIES,
    REPAIRS,
    PATIENT,
    CLOGGED,
    SETTLED,
    TANGLED,
    ONE_SIDED,
    LONG_REIGNS,
];

impl Turnover<'_> {
    pub(super) fn chase(&mut self, chase: Chase) {
        // A cue sets off the first fault that passes its chance, so each chance is a share of the weight that is left.
        let mut weight_left: u32 = chase.reigns.iter().map(|reign| reign.weight).sum();
        for reign in chase.reigns {
            let trigger = at_cue(Cue::NewLeader, 100 * reign.weight / weight_left, LIMIT);
            weight_left -= reign.weight;
            let after = DurationRange {
                min_ns: self.time(reign.min),
                max_ns: self.time(reign.max),
            };
            let kind = self.draw_deposition(chase, Target::Observed);
            add_after(self.scenario, trigger, after, kind);
            self.finish_last_deposition(chase);
        }
        if chase.at_answer_percent > 0 {
            let trigger = at_cue(Cue::Answered, chase.at_answer_percent, LIMIT);
            let after = within(self.time(chase.after_answer));
            let kind = self.draw_deposition(chase, Target::Observed);
            add_after(self.scenario, trigger, after, kind);
            self.finish_last_deposition(chase);
        }
        // A leader that has outlasted its fault gives no further cue, and would stay for the rest of the run.
        let when = When::Every(around(self.time(50)));
        let kind = self.draw_deposition(chase, Target::Leader);
        add(self.scenario, when, kind);
        self.finish_last_deposition(chase);
    }

    /// Sets the further keys of the fault that was added last.
    fn finish_last_deposition(&mut self, chase: Chase) {
        let last = self.scenario.faults.last_mut().expect("a deposition was added");
        last.is_exclusive = true;
        if let FaultKind::Partition {
            split: Split::Even | Split::Minority,
            is_around_observed,
            ..
        } = &mut last.kind
        {
            *is_around_observed = true;
        }
        // Some former leaders return early, so that their repair is under way when their successor falls.
        if self.draws.chance(chase.early_return_percent * PERCENT) {
            let returns_after = within(self.time(50));
            end_last(self.scenario, Cue::NewLeader.name(), returns_after);
        }
    }

    /// Draws a fault that deposes a leader. Without the class for the way that is drawn, the leader is isolated.
    fn draw_deposition(&mut self, chase: Chase, target: Target) -> FaultKind {
        let lasts = around(self.time(chase.lasts));
        let nodes = self.scenario.cluster.nodes.smallest();
        match self.draws.of(chase.depositions) {
            // A partition can be aimed only at an observed node.
            Minority if self.allows("partition") && target == Target::Observed => {
                // Equal halves would leave no majority to elect another.
                partition(lasts, if nodes % 2 == 1 { Split::Even } else { Split::Minority })
            }
            // It is one follower short of a majority, or it competes with its rivals for that one.
            Contested if nodes > 2 => isolate(target, lasts, self.draws.of(&[(nodes / 2 - 1).max(1), nodes / 2])),
            Clogged if self.allows("clog") => clog(target, lasts, Side::Both),
            Muted if self.has("one-way", 60) => one_way(target, Direction::Out, lasts),
            Muted if self.allows("clog") => clog(target, lasts, Side::Out),
            Deaf if self.allows("clog") => clog(target, lasts, Side::In),
            // Three nodes are all each other's neighbours.
            Ring if self.allows("partial-partition") && nodes > 3 => partition(lasts, Split::Ring),
            Shuffled if self.allows("partition") => partition(lasts, Split::Random),
            _ => isolate(target, lasts, 0),
        }
    }
}
