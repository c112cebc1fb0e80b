//! Faults that degrade links.

use super::clog::one_way;
use super::network::endpoints;
use super::{Planner, translate_target};
use simulator::{Duration, FaultAction, Latency, Ratio, Time};
use squall_scenario::scenario::{DurationRange, Impaired, Impairment};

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
        // Each item has the senders, the receivers, and whether only that direction is impaired.
        let links: Vec<(Vec<u16>, Vec<u16>, bool)> = match links {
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
                return;
            }
            Impaired::Between(groups) => {
                let apart = groups.list_cuts(self.draw.all_nodes());
                apart.into_iter().map(|(one, other)| (one, other, false)).collect()
            }
            Impaired::Links(links) => links
                .links()
                .map(|(from, to, one_way)| (vec![from], vec![to], one_way))
                .collect(),
        };
        for (from, to, one_way) in links {
            let id = self.new_cut_id();
            let from = endpoints(&from);
            let to = endpoints(&to);
            self.add(
                at,
                FaultAction::Impair {
                    id,
                    from,
                    to,
                    one_way,
                    by,
                },
            );
            self.add_end(until, FaultAction::Restore { id });
        }
    }
}
