//! What a seed decides before a run begins. Each fault and each liberty is off in some runs and frequent in others,
//! because one that is always on hides the bugs that need its absence (Groce et al., *Swarm Testing*, 2012).
//!
//! Chances are in percent. A lag is the longest delay of its kind, in nanoseconds; with 0 the driver acts on the spot.

use crate::liberties::machine::Encoding;
use raft_core::{Config, NodeId, Options};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

pub const MILLISECOND: u64 = 1_000_000;

/// The only source of randomness in a run.
pub struct Dice(ChaCha8Rng);

impl Dice {
    pub fn new(seed: u64) -> Self {
        Self(ChaCha8Rng::seed_from_u64(seed))
    }

    pub fn any(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a number in `0..end`.
    pub fn below(&mut self, end: u64) -> u64 {
        self.any() % end
    }

    /// Returns a position in a list of this `length`.
    pub fn position(&mut self, length: usize) -> usize {
        self.below(length as u64) as usize
    }

    pub fn chance(&mut self, percent: u64) -> bool {
        percent > 0 && self.below(100) < percent
    }

    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.position(choices.len())]
    }

    fn lag(&mut self) -> u64 {
        self.pick(&[0, 0, 0, 1, 1, 5, 20, 100]) * MILLISECOND
    }
}

/// What clients, operators and bad luck do to a cluster.
#[derive(Clone, Copy, Debug)]
pub enum Action {
    Propose,
    Read,
    ChangeMembers,
    Transfer,
    Campaign,
    Timeout,
    Snapshot,
    Crash,
    Isolate,
    CutLink,
    Heal,
}

/// What holds for the whole cluster in one run.
#[derive(Debug)]
pub struct Swarm {
    pub nodes: u64,
    /// Nodes 1 to `founders` are the first members.
    founders: u64,
    /// The actions to draw from. One that is listed twice is twice as likely.
    pub actions: Vec<Action>,
    /// The longest pause between two actions.
    pub pause: u64,
    /// The most proposals or reads that one action makes.
    pub burst: u64,
    /// The longest time for which a crashed node is down.
    pub downtime: u64,
    /// The chance that an action seeks out a leader.
    pub at_leader: u64,
    /// Whether all nodes begin with the same limits and habits.
    pub is_uniform: bool,
    pub network: Network,
    /// Whether removed nodes lose their links for good when the other faults end.
    pub abandons_removed: bool,
    /// Whether all nodes have this setting. Otherwise some do.
    pre_vote: bool,
    /// Likewise.
    check_quorum: bool,
    leases: bool,
}

/// How the network treats messages while faults last.
#[derive(Clone, Copy, Debug)]
pub struct Network {
    pub lag: u64,
    pub loss: u64,
    /// The chance that a message gets a copy, and again that the copy gets one.
    pub repeat: u64,
    /// The chance that a message is held up for as long as `straggler_lag`. A copy always may be.
    pub straggle: u64,
    pub straggler_lag: u64,
}

impl Swarm {
    pub fn draw(dice: &mut Dice) -> Self {
        let nodes = dice.pick(&[2, 3, 3, 3, 4, 5, 5]);
        let changes_members = dice.chance(50);
        let check_quorum = dice.chance(60);
        Self {
            nodes,
            founders: if changes_members { 1 + dice.below(nodes) } else { nodes },
            actions: draw_actions(dice, changes_members),
            pause: dice.pick(&[10, 30, 60]) * MILLISECOND,
            burst: dice.pick(&[1, 1, 4]),
            downtime: dice.pick(&[1, 50, 500]) * MILLISECOND,
            at_leader: dice.pick(&[0, 30, 80]),
            is_uniform: dice.chance(50),
            network: Network {
                lag: dice.pick(&[1, 5, 20, 50]) * MILLISECOND,
                loss: dice.pick(&[0, 0, 5, 20]),
                repeat: dice.pick(&[0, 0, 10, 40]),
                straggle: dice.pick(&[0, 0, 5, 20]),
                straggler_lag: dice.pick(&[100, 500, 2000]) * MILLISECOND,
            },
            // Without pre-vote, a removed node may depose leaders for ever, as `Config::pre_vote` warns.
            pre_vote: changes_members || dice.chance(50),
            check_quorum,
            leases: check_quorum && dice.chance(40),
            // Without check-quorum, a leader that is cut off waits for its followers for ever.
            abandons_removed: check_quorum && dice.chance(50),
        }
    }

    pub fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.nodes).map(NodeId)
    }

    /// Draws the settings of one node, apart from its seed.
    pub fn config(&self, id: NodeId, options: Options, dice: &mut Dice) -> Config {
        // Without that option, each late reply costs a window of chunks, as `Options` warns.
        let widest_window = if options.resend_chunks_sparingly { usize::MAX } else { 8 };
        let founders = if id.0 <= self.founders { self.founders } else { 0 };
        Config {
            pre_vote: self.pre_vote || dice.chance(30),
            check_quorum: self.check_quorum || dice.chance(40),
            lease_drift_ppm: self.leases.then_some(0),
            priority: dice.pick(&[0, 2, 3, 3, 3, 3]),
            quiesce_after: dice.pick(&[None, None, None, Some(1), Some(100 * MILLISECOND), Some(u64::MAX)]),
            max_entries_per_append: dice.pick(&[1, 3, 64, usize::MAX]),
            max_bytes_per_append: dice.pick(&[1, 40, usize::MAX]),
            max_inflight: dice.pick(&[1, 4, usize::MAX]),
            max_inflight_bytes: dice.pick(&[1, 100, usize::MAX]),
            max_entry_bytes: dice.pick(&[20, usize::MAX]),
            max_uncommitted_bytes: dice.pick(&[1, 100, usize::MAX, usize::MAX]),
            max_unapplied: dice.pick(&[1, 4, 4096, u64::MAX]),
            max_promotion_lag: dice.pick(&[1, 64, u64::MAX]),
            snapshot_threshold: dice.pick(&[None, Some(1), Some(3), Some(5), Some(10), Some(u64::MAX)]),
            snapshot_tail: dice.pick(&[0, 0, 0, 1, 4, u64::MAX]),
            snapshot_chunk_bytes: dice.pick(&[1, 2, 4, 8, usize::MAX]),
            max_snapshot_chunks_inflight: dice.pick(&[1, 1, 3, widest_window]),
            ..Config::new(id, (1..=founders).map(NodeId).collect(), 0)
        }
    }
}

pub fn draw_options(dice: &mut Dice) -> Options {
    let mut options = Options::none();
    options.announce_commits = dice.chance(50);
    options.resend_chunks_sparingly = dice.chance(50);
    options.skip_matching_snapshots = dice.chance(50);
    options.hand_over_on_removal = dice.chance(50);
    options.pace_replication = dice.chance(50);
    options.keep_entries_for_followers = dice.chance(50);
    options
}

fn draw_actions(dice: &mut Dice, changes_members: bool) -> Vec<Action> {
    let weights = [
        (Action::Propose, dice.pick(&[4, 16, 32])),
        (Action::Read, dice.pick(&[0, 8, 32, 32])),
        (Action::ChangeMembers, dice.pick(&[1, 6]) * usize::from(changes_members)),
        (Action::Transfer, dice.pick(&[0, 1, 6])),
        (Action::Campaign, dice.pick(&[0, 1, 4])),
        (Action::Timeout, dice.pick(&[0, 4])),
        (Action::Snapshot, dice.pick(&[0, 0, 4])),
        (Action::Crash, dice.pick(&[0, 1, 3, 6])),
        (Action::Isolate, dice.pick(&[0, 1, 2])),
        (Action::CutLink, dice.pick(&[0, 2])),
        (Action::Heal, 2),
    ];
    let mut actions = Vec::new();
    for (action, weight) in weights {
        actions.resize(actions.len() + weight, action);
    }
    actions
}

/// The way in which one driver uses its liberties.
#[derive(Clone, Copy, Debug)]
pub struct Habits {
    pub encoding: Encoding,
    pub ignores_take_snapshot: bool,
    /// From `TakeSnapshot` to the taking.
    pub snapshot_lag: u64,
    /// From the taking to `SnapshotTaken`.
    pub delivery_lag: u64,
    pub apply_lag: u64,
    pub write_lag: u64,
    pub report_lag: u64,
    pub timer_lag: u64,
    /// The chance that a report is left out because a later one will cover it.
    pub batch: u64,
    pub report_twice: u64,
    /// The chance that the driver turns to other things before or while it drains the outputs.
    pub put_off_draining: u64,
    /// The chance that it drains by `poll_outputs`.
    pub drain_at_once: u64,
    pub write_failure: u64,
    /// The chance of a crash at each seam between two parts of a write.
    pub crash_in_write: u64,
    pub keeps_compacted_entries: bool,
    pub keeps_config: bool,
    pub resets_clock: bool,
    pub resets_request_ids: bool,
}

impl Habits {
    pub fn draw(dice: &mut Dice) -> Self {
        Self {
            encoding: dice.pick(&[Encoding::Plain, Encoding::Salted, Encoding::Salted, Encoding::Padded]),
            ignores_take_snapshot: dice.chance(10),
            snapshot_lag: dice.lag(),
            delivery_lag: dice.lag() * dice.pick(&[1, 10]),
            apply_lag: dice.lag(),
            write_lag: dice.lag(),
            report_lag: dice.lag(),
            timer_lag: dice.lag(),
            batch: dice.pick(&[0, 50, 100]),
            report_twice: dice.pick(&[0, 0, 20]),
            put_off_draining: dice.pick(&[0, 0, 20, 70]),
            drain_at_once: dice.pick(&[0, 50, 100]),
            write_failure: dice.pick(&[0, 0, 0, 3]),
            crash_in_write: dice.pick(&[0, 5, 20, 50]),
            keeps_compacted_entries: dice.chance(30),
            keeps_config: dice.chance(70),
            resets_clock: dice.chance(50),
            resets_request_ids: dice.chance(50),
        }
    }
}
