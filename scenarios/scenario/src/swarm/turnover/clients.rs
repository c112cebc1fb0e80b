//! The clients of a seed with a high turnover of leaders, and the values that they write.

use super::themes::{Links, Pattern, Requests};
use super::{PERCENT, Turnover};
use crate::spec::range::Choice;
use crate::spec::scenario::Scenario;
use crate::spec::sections::Model;
use crate::swarm::probe;
use crate::swarm::scales::{THINK_MAX, within};

/// Many clients wait at any time, and each leader should still get requests.
const CLIENTS: u32 = 24;

/// Returns whether operations are independent reads and updates of keys. The clients of other workloads act in
/// sequences, such as taking a lock and releasing it.
pub(super) fn is_store(scenario: &Scenario) -> bool {
    matches!(scenario.workload.model, Model::Kv | Model::Register) && probe::follows_model(scenario)
}

impl Turnover<'_> {
    /// Returns whether this seed has something that belongs to one theme, and to a quarter of the mixtures.
    fn is_in_theme_or_drawn(&mut self, is_in_theme: bool) -> bool {
        if self.is_mixture {
            self.draws.chance(25 * PERCENT)
        } else {
            is_in_theme
        }
    }

    pub(super) fn draw_clients(&mut self) {
        let mut load = self.theme.load;
        // A patient client is still there when a later leader decides its request. An impatient one retries.
        let timeout = self.draw_time(if self.is_mixture {
            &[50, 100, 400, 400, 400]
        } else {
            &[400, 400, 800]
        });
        let mut clients = self.draws.of(if self.is_mixture { &[6, 12, 12] } else { &[CLIENTS] });
        // An aimed client keeps to one node, and a burst needs several.
        let has_enough_clients = (2..=CLIENTS / 3).contains(&self.scenario.cluster.nodes.smallest());
        if load.requests != Requests::Plain && self.can_aim && has_enough_clients {
            clients = CLIENTS;
            self.aim_requests();
            if load.requests == Requests::Aimed {
                // These few reach the followers, and any leader that the guess has missed.
                load.operations_per_failover = 1;
            }
        } else if self.scenario.workload.model != Model::Kv {
            // So many open operations on a key are known to be quick to check only for that model.
            clients = clients.min(12);
            load.keys = load.keys.clamp(4, 12);
        }
        if let Some(chains) = load.chains.filter(|_| probe::can_chain(self.scenario)) {
            load.keys = chains.keys;
            self.chain_updates(chains.read_percent);
        }
        let think = 2 * self.pace.failover * u64::from(clients) / load.operations_per_failover;
        // Otherwise most events of a slow system would be requests that it refuses for want of a leader.
        self.scenario.workload.retry_pause_ns = self.time(20);

        let workload = &mut self.scenario.workload;
        workload.clients = Choice::one(clients);
        workload.keys = Choice::one(load.keys);
        // A client that stays with a deposed leader gives it entries that no other node has.
        workload.sticky = Choice::one(self.is_mixture && self.draws.flag());
        workload.think = within(think.min(THINK_MAX));
        workload.timeout_ns = if self.pace.clients_back_off {
            timeout
        } else {
            timeout.max(workload.timeout_ns)
        };
        if self.is_in_theme_or_drawn(matches!(self.theme.links, Links::Lossy)) {
            self.scenario.workload.late_requests_ppm = self.draws.of(&[5, 20]) * PERCENT;
        }
    }

    /// Turns on `workload.aimed`.
    fn aim_requests(&mut self) {
        self.scenario.workload.aimed_ns = self.draw_time(&[15, 30, 30]);
        // A leader that falls as it answers must do so before its followers have heard of the commit.
        let latency = &mut self.scenario.network.client_latency;
        latency.max_ns = latency.min_ns;
        // The aim adds the reads that matter most.
        let mix = &mut self.scenario.workload.mix;
        mix.read = mix.read.div_ceil(3);
    }

    /// Turns on `workload.chained`, and weights the kinds of operation that the scenario has.
    fn chain_updates(&mut self, read_percent: u32) {
        self.scenario.workload.is_chained = true;
        let mix = &mut self.scenario.workload.mix;
        mix.read = mix.read.min(1) * read_percent;
        // Writes are only needed to begin the chains.
        mix.write = mix.write.min(1);
        mix.append = mix.append.min(1) * 15;
        mix.cas = 100 - mix.read - mix.write - mix.append;
    }

    pub(super) fn draw_values(&mut self) {
        // A repeated value can hide a stale read. An empty one is most at risk in a snapshot.
        let is_in_theme = matches!(self.theme.pattern, Pattern::Laggards) && self.theme.load.chains.is_none();
        // With repeated values, the many open operations of aimed clients could take long to check.
        let must_be_unique = self.scenario.system_shape().needs_unique_values() || self.scenario.workload.is_aimed();
        if !self.is_in_theme_or_drawn(is_in_theme) || must_be_unique {
            return;
        }
        self.scenario.workload.edge_values_ppm = 20 * PERCENT;
        let is_chained = self.scenario.workload.is_chained;
        // Only a workload without compare-and-sets has empty values.
        let workload = &mut self.scenario.workload;
        if workload.model == Model::Kv && workload.mix.write > 0 && !is_chained && self.draws.flag() {
            workload.mix.cas = 0;
        }
    }
}
