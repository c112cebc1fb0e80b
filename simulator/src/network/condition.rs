//! Reads the state of links without changing it: how well one works, and which faults lie on which.

use super::{CutId, Impairment, Network};
use crate::condition::LinkCondition;
use crate::id::Endpoint;
use crate::random::Ratio;
use crate::time::{Duration, Time};

impl Network {
    /// Returns the condition of a link, apart from holds, which the kernel keeps.
    pub fn inspect_link(&self, from: Endpoint, to: Endpoint, now: Time) -> LinkCondition {
        let index = self.expect_link(from, to);
        let config = &self.config;
        let usual = if index < self.first_request as usize {
            config.latency.max
        } else {
            config.client_latency.max
        };
        let mut condition = LinkCondition {
            is_blocked: self.links[index].cuts > 0,
            backlog: Duration(self.links[index].last_arrival.0.saturating_sub((now + usual).0)),
            ..LinkCondition::default()
        };
        // A connection loses nothing, and has no profile.
        let is_connection = self.is_connection(from, to);
        if !is_connection {
            for share in [config.loss, config.reorder, config.links.huge, config.links.corrupt] {
                condition.loss_ppm += u64::from(share.ppm());
            }
            condition.bandwidth = (config.links.bandwidth > 0).then_some(config.links.bandwidth);
            let has_profile = !config.links.is_plain();
            if has_profile && self.profiles.as_ref().is_some_and(|links| links.is_slow(index)) {
                let factor = config.links.slow_factor.saturating_sub(1);
                condition.extra_latency = Duration(usual.0.saturating_mul(factor.into()));
            }
        }
        for by in self.impairments.list_on(index as u32) {
            if !is_connection {
                condition.is_blocked |= by.loss == Ratio::ONE;
                condition.loss_ppm += u64::from(by.loss.ppm());
            }
            if by.bandwidth > 0 {
                condition.is_restricted = true;
                condition.bandwidth = Some(by.bandwidth.min(condition.bandwidth.unwrap_or(u64::MAX)));
            }
            condition.extra_latency = condition.extra_latency + by.latency.max;
        }
        condition
    }

    /// Returns each cut with its links, which are sorted.
    pub fn list_cuts(&self) -> Vec<(CutId, &[u32])> {
        self.cuts.iter().map(|(id, cut)| (*id, &cut.links[..])).collect()
    }

    /// Returns each impairment with its links, which are sorted.
    pub fn list_impairments(&self) -> Vec<(CutId, Impairment, Vec<u32>)> {
        self.impairments.list()
    }
}
