//! Faults that degrade links.

use super::clog::one_way;
use super::network::endpoints;
use super::{Planner, aim};
use simulator::{Duration, FaultAction, Latency, Ratio, Time};
use squall_scenario::scenario::{DurationRange, Impaired, Impairment};

impl Planner<'_> {
    /// Plans one injection. Each named link gets its own impairment, so that shrinking can drop some. They all end
    /// together.
    pub(super) fn impair(&mut self, at: Time, lasts: DurationRange, links: &Impaired, by: &Impairment) {
        let until = at + self.span(lasts);
        let by = simulator::Impairment {
            loss: Ratio::from_ppm(by.loss_ppm),
            latency: Latency::uniform(Duration(by.latency.min_ns), Duration(by.latency.max_ns)),
            bandwidth: by.bandwidth.unwrap_or(0),
        };
        let links: Vec<(Vec<u16>, Vec<u16>, bool)> = match links {
            Impaired::Around { target, side, clients } => {
                let id = self.cut_id();
                let around = FaultAction::ImpairAround {
                    id,
                    target: aim(*target),
                    one_way: one_way(*side),
                    with_clients: *clients,
                    by,
                };
                self.add(at, around);
                return self.add_end(until, FaultAction::Restore { id });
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
            let id = self.cut_id();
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
