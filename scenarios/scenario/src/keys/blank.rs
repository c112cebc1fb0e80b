//! The values that the reader starts from. They are placeholders: the declaration of each key has its default.

use crate::spec::known::KnownNames;
use crate::spec::links::{Links, Shape};
use crate::spec::range::{Choice, NO_TIME};
use crate::spec::scenario::{GivenOverrides, Scenario};
use crate::spec::sections::{
    Budget, Clock, Cluster, Damage, Disk, Expect, Mix, Model, Network, Operator, OrderMix, PermanentLoss,
    ProgressDemand, Recovery, Swarm, Timing, Verdict, Workload,
};
use crate::spec::settings::Settings;
use simulator::DiskModel;

/// Returns a scenario of which no key has been read.
pub(crate) fn blank_scenario(known: &KnownNames) -> Scenario {
    Scenario {
        known: *known,
        settings: Settings { values: Vec::new() },
        name: String::new(),
        about: String::new(),
        cluster: Cluster {
            nodes: Choice::one(0),
            spares: Choice::one(0),
            election: NO_TIME,
            heartbeat_ns: 0,
            apply: NO_TIME,
        },
        workload: Workload {
            model: Model::Kv,
            clients: Choice::one(0),
            keys: Choice::one(0),
            mix: Mix {
                read: 0,
                write: 0,
                cas: 0,
                append: 0,
            },
            think: NO_TIME,
            timeout_ns: 0,
            operations: Choice::one(0),
            value_bytes: Choice::one(0),
            sticky: Choice::one(false),
            is_refusal_final: false,
            late_requests_ppm: 0,
            edge_values_ppm: 0,
            is_chained: false,
            aimed_ns: 0,
            retry_pause_ns: 0,
        },
        time: BLANK_TIME,
        network: BLANK_NETWORK,
        disk: blank_disk(),
        budget: BLANK_BUDGET,
        clock: BLANK_CLOCK,
        recovery: BLANK_RECOVERY,
        expect: BLANK_EXPECT,
        apart: Vec::new(),
        operator: None,
        orders: Vec::new(),
        faults: Vec::new(),
        swarm: None,
        alternatives: Vec::new(),
        overrides: GivenOverrides::default(),
        failover_ns: None,
    }
}

const BLANK_TIME: Timing = Timing {
    chaos_ns: 0,
    settle_ns: 0,
    max_events: 0,
    max_time_ns: 0,
    heal_majority_ns: None,
};

const BLANK_NETWORK: Network = Network {
    latency: NO_TIME,
    tail_ppm: 0,
    tail_max_ns: 0,
    loss_ppm: 0,
    duplicate_ppm: 0,
    duplicate_delay_ns: 0,
    reorder_ppm: 0,
    reorder_delay_ns: 0,
    client_latency: NO_TIME,
    client_connections: false,
    links: Links {
        shape: Shape::Uniform,
        slow_ppm: 0,
        slow_factor: 0,
        huge_ppm: 0,
        huge_max_ns: 0,
        bandwidth: None,
        queue: 0,
        queue_bytes: 0,
        corrupt_ppm: 0,
    },
    infers_leader: false,
};

fn blank_disk() -> Disk {
    Disk {
        sync: NO_TIME,
        slow_ppm: 0,
        slow_max_ns: 0,
        lost_ppm: 0,
        torn_ppm: 0,
        reorder_ppm: 0,
        error_ppm: 0,
        rot_age_ns: 0,
        distrust: false,
        is_wipe_said_once: false,
        model: DiskModel::default(),
    }
}

const BLANK_BUDGET: Budget = Budget {
    damage: Damage::Minority,
};

const BLANK_CLOCK: Clock = Clock {
    offset_max_ns: 0,
    drift_max_ppm: 0,
};

const BLANK_RECOVERY: Recovery = Recovery {
    lasting: PermanentLoss::None,
    elect: 0,
    converge: 0,
    serve: 0,
    durable: 0,
    firm_deadlines: Vec::new(),
};

const BLANK_EXPECT: Expect = Expect {
    properties: Vec::new(),
    fired: None,
    reach: Vec::new(),
    never: Vec::new(),
    never_from_ns: 0,
    verdict: Verdict::Pass,
    online: false,
    known_failures: Vec::new(),
    is_generic: false,
    is_growth_bounded: false,
    is_steady: false,
    progress: ProgressDemand::Off,
    catch_up: ProgressDemand::Off,
};

pub(super) const BLANK_OPERATOR: Operator = Operator {
    every: NO_TIME,
    mix: OrderMix::NONE,
    min_voters: 0,
    timeout_ns: 0,
};

pub(super) const BLANK_SWARM: Swarm = Swarm {
    share_ppm: 0,
    classes: None,
    pairwise: false,
    favour: Vec::new(),
    turnover_ppm: 0,
    is_beyond_assumptions: false,
    overrides: Vec::new(),
};
