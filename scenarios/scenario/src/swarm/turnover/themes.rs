//! The themes of seeds with a high turnover. A theme is a pattern of faults with the clients that can see its damage.
//!
//! The parts must suit each other. A stale read shows only on a key that has just been written, so it needs few keys.
//! A lost write shows only if no other has replaced it, so it needs many, or chained updates. Parts that are drawn
//! independently seldom fit, and a slow system gets only a few dozen runs. So consecutive seeds go through the themes
//! in turn.
//!
//! All times are percentages of the failover.

use super::chase::{self, Chase};
use crate::spec::range::Choice;
use crate::swarm::draws::Draws;

#[derive(Clone, Copy, Debug)]
pub(super) struct Theme {
    pub size: Size,
    pub pattern: Pattern,
    pub links: Links,
    pub load: Load,
}

/// Which of the scenario's sizes the cluster has.
#[derive(Clone, Copy, Debug)]
pub(super) enum Size {
    Any,
    /// The smallest that can replace a leader. It has the cheapest runs, and the fewest nodes to hide a loss.
    Smallest,
    /// Only in a larger cluster can a leader have a follower and still lack a majority.
    Largest,
    /// Half of these nodes are no majority. If the scenario has no such size, any will do.
    Even,
}

impl Size {
    pub(super) fn draw(self, sizes: &Choice<u32>, draws: &mut Draws) -> u32 {
        let any = draws.of(sizes.options());
        match self {
            Self::Any => any,
            Self::Smallest => {
                let replicated = sizes.options().iter().copied().filter(|size| *size >= 3);
                replicated.min().unwrap_or(any)
            }
            Self::Largest => sizes.largest(),
            Self::Even => sizes
                .options()
                .iter()
                .copied()
                .find(|size| size % 2 == 0)
                .unwrap_or(any),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Pattern {
    /// Each new leader is deposed, and the one before it returns just then.
    Chase(Chase),
    /// The nodes split anew all the time.
    Churn,
    /// One node after another hears nothing for a while, and then all that it has missed.
    Deafness,
    /// One follower after another is cut off, and must catch up.
    Laggards,
    /// One partition outlasts what a system is prepared to wait for.
    Outage,
}

/// What happens to messages all the time.
#[derive(Clone, Copy, Debug)]
pub(super) enum Links {
    Clean,
    /// Many are overtaken by the next few.
    Reordering,
    /// Some are lost, and others take so long that they are sent again.
    Lossy,
    /// Those of an election arrive during a rival's campaign, or during the next one.
    LateVotes,
}

/// What the clients do.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    /// The number of keys, unless the updates form chains.
    pub keys: u32,
    /// If present, the updates form chains wherever the system has compare-and-sets.
    pub chains: Option<Chains>,
    pub operations_per_failover: u64,
    /// The length of the fault phase. Runs with more operations are shorter, so that all cost about the same.
    pub failovers: u64,
}

/// The clients under `workload.chained`. Nothing is overwritten, so a few keys are enough.
#[derive(Clone, Copy, Debug)]
pub(super) struct Chains {
    pub keys: u32,
    pub read_percent: u32,
}

/// A wrong value stays until it is read.
const SPARSE: Load = Load {
    keys: 12,
    chains: Some(Chains {
        keys: 2,
        read_percent: 20,
    }),
    operations_per_failover: 18,
    failovers: 24,
};
/// Little traffic could repair by chance what the protocol does not.
const QUIET: Load = Load {
    chains: None,
    operations_per_failover: 4,
    failovers: 20,
    ..SPARSE
};
/// Several writes are under way at once, and even a short reign gets some.
const BUSY: Load = Load {
    keys: 12,
    chains: Some(Chains {
        keys: 4,
        read_percent: 10,
    }),
    operations_per_failover: 32,
    failovers: 18,
};
/// The same with plain writes, whose values may be empty. A log grows long enough for snapshots.
const OVERWRITING: Load = Load {
    chains: None,
    failovers: 14,
    ..BUSY
};
/// Nearly every read follows a recent write.
const CONTENDED: Load = Load {
    keys: 2,
    chains: Some(Chains {
        keys: 1,
        read_percent: 40,
    }),
    operations_per_failover: 20,
    failovers: 20,
};
/// The same with plain writes, which do harm if they take effect twice.
const REPEATING: Load = Load {
    chains: None,
    failovers: 12,
    ..CONTENDED
};

/// The themes that find the most come first, since a slow system may not get through them all.
const THEMES: [Theme; 13] = {
    use Links::{Clean, LateVotes, Lossy, Reordering};
    use Pattern::{Chase, Churn, Deafness, Laggards, Outage};
    use Size::{Any, Even, Largest, Smallest};
    [
        // A client knows that its write is committed, and the next leader does not.
        Theme::new(Smallest, Chase(chase::HASTY), Reordering, CONTENDED),
        // A leader leaves a tail on a minority, and comes back after its successor has done the same.
        Theme::new(Largest, Chase(chase::MINORITIES), Clean, BUSY),
        // A follower gets its entries out of order, and then has to lead.
        Theme::new(Smallest, Chase(chase::PATIENT), Lossy, SPARSE),
        // Winners fall before all have heard of them, and rivals stand in the same election.
        Theme::new(Smallest, Chase(chase::HASTY), LateVotes, SPARSE),
        // Several candidates reach different voters.
        Theme::new(Largest, Chase(chase::TANGLED), Clean, SPARSE),
        // A leader goes on in one direction only, and what it has missed arrives in a later reign.
        Theme::new(Smallest, Chase(chase::ONE_SIDED), Reordering, SPARSE),
        // The old leader still answers reads while the new one writes.
        Theme::new(Largest, Chase(chase::MINORITIES), Clean, CONTENDED),
        // Two halves may each take themselves for a majority.
        Theme::new(Even, Churn, Clean, REPEATING),
        // Requests are repeated and answers are late, mostly under one leader.
        Theme::new(Any, Chase(chase::LONG_REIGNS), Lossy, REPEATING),
        // Leaders copy the entries of former ones, and fall before they commit their own.
        Theme::new(Largest, Chase(chase::MINORITIES), LateVotes, BUSY),
        // A follower needs a snapshot or a long repair, and leads later.
        Theme::new(Any, Laggards, Clean, OVERWRITING),
        // Votes arrive several elections late.
        Theme::new(Any, Deafness, Clean, SPARSE),
        // Retries run out, peers are given up for dead, and what they have missed is discarded.
        Theme::new(Any, Outage, Clean, QUIET),
    ]
};

/// The number of seeds without a theme that follow each turn through the themes.
const MIXTURES: usize = 3;

impl Theme {
    const fn new(size: Size, pattern: Pattern, links: Links, load: Load) -> Self {
        Self {
            size,
            pattern,
            links,
            load,
        }
    }

    /// Returns the theme of a seed, or `None` if it is one of the mixtures.
    pub(super) fn of_seed(seed: u64) -> Option<Self> {
        let place = seed % (THEMES.len() + MIXTURES) as u64;
        THEMES.get(place as usize).copied()
    }

    /// Draws each part by itself, for the bugs that no theme foresees.
    pub(super) fn draw_mixture(draws: &mut Draws) -> Self {
        let chase = Pattern::Chase(draws.of(&chase::ALL));
        Self {
            size: Size::Any,
            pattern: draws.of(&[chase, chase, chase, Pattern::Churn]),
            links: draws.of(&[Links::Clean, Links::LateVotes, Links::Reordering, Links::Lossy]),
            load: Load {
                keys: draws.of(&[4, 8, 12]),
                chains: draws.of(&[None, SPARSE.chains]),
                operations_per_failover: draws.of(&[5, 12, 12, 12, 40]),
                failovers: 20,
            },
        }
    }
}
