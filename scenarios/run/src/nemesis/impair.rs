//! Faults that degrade links.

use super::clog::one_way;
use super::network::endpoints;
use super::{Planner, translate_target};
use simulator::{Duration, FaultAction, Latency, Ratio, Time};
use squall_scenario::scenario::{DurationRange, Impaired, Impairment};
use std::ops::Range;

impl Planner<'_> {
    /// Plans that `links` become lossy, slow or narrow at the time `at`, as `by` says. Each named link gets its own
    /// action, so that shrinking a failed run can drop some. They all end together.
    pub(super) fn impair(&mut self, at: Time, lasts: DurationRange, links: &Impaired, by: &Impairment) {
        let until = at + self.draw_duration(lasts);
        let by = simulator::Impairment {
            loss: Ratio::from_ppm(by.loss_ppm),
            latency: Latency::uniform(Duration(by.latency.min_ns), Duration(by.latency.max_ns)),
            // To the simulator, 0 means no limit.
            bandwidth: by.bandwidth.unwrap_or(0),
        };
        match links {
            // The target may be known only when the fault fires, so one action covers all its links.
            Impaired::Around { target, side, clients } => {
                let id = self.new_cut_id();
                let around = FaultAction::ImpairAround {
                    id,
                    target: translate_target(*target),
                    one_way: one_way(*side),
                    with_clients: *clients,
                    by,
                };
                self.add(at, around);
                self.add_end(until, FaultAction::Restore { id });
            }
            Impaired::Between(groups) => {
                for (one, other) in groups.list_cuts(self.draw.all_nodes()) {
                    let one_way = false;
                    self.impair_between(&one, &other, one_way, by, at..until);
                }
            }
            Impaired::Links(links) => {
                for (from, to, one_way) in links.links() {
                    self.impair_between(&[from], &[to], one_way, by, at..until);
                }
            }
        }
    }

    /// Impairs the links from some nodes to others for a `period`, and those back too unless it is `one_way`.
    fn impair_between(
        &mut self,
        from: &[u16],
        to: &[u16],
        one_way: bool,
        by: simulator::Impairment,
        period: Range<Time>,
    ) {
        let id = self.new_cut_id();
        let action = FaultAction::Impair {
            id,
            from: endpoints(from),
            to: endpoints(to),
            one_way,
            by,
        };
        self.add(period.start, action);
        self.add_end(period.end, FaultAction::Restore { id });
    }
}
