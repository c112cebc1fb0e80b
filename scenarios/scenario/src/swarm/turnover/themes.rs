//! The themes of seeds with a high turnover. A theme is a pattern of faults with the clients that can see its damage.
//!
//! The parts must suit each other. A stale read shows only on a key that has just been written, so it needs few keys.
//! A lost write shows only if no other has replaced it, so it needs many, or chained updates. Parts that are drawn
//! independently seldom fit, and a slow system gets only a few dozen runs. So consecutive seeds go through the themes
//! in turn.
//!
//! All times are percentages of the failover.

use super::chase::{self, Chase};
use super::stale::{self, Stale};
use crate::spec::range::Choice;
use crate::swarm::draws::Draws;

#[derive(Clone, Copy, Debug)]
pub(super) struct Theme {
    pub size: Size,
    pub pattern: Pattern,
    pub links: Links,
    pub load: Load,
    /// The least time that counts as a failover, in seconds. Limits on calls, on retries and on the age of data are
    /// seconds, however quickly a system elects.
    pub seconds_min: u64,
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
    /// A few wait for the moment at which they can be mistaken for newer ones.
    Held(Stale),
}

/// What the clients do.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    /// The number of keys, unless the updates form chains.
    pub keys: u32,
    /// If present, the updates form chains wherever the system has compare-and-sets.
    pub chains: Option<Chains>,
    pub requests: Requests,
    pub operations_per_failover: u64,
    /// The length of the fault phase. Runs with more operations are shorter, so that all cost about the same.
    pub failovers: u64,
}

/// Where and when clients send their requests. A system without leaders gets only `Plain` ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Requests {
    /// At the load's rate, and mostly to the node that has last served the client.
    Plain,
    /// To leaders, at critical moments. Hardly any others are needed, whatever the load's rate.
    Aimed,
    /// The same, and at the load's rate to all nodes alike. Plain clients soon stop asking followers.
    Everywhere,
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
        read_percent: 10,
    }),
    requests: Requests::Plain,
    operations_per_failover: 18,
    failovers: 16,
};
/// The same in a longer run, which costs no more.
const AIMED: Load = Load {
    requests: Requests::Aimed,
    failovers: 24,
    ..SPARSE
};
/// Nearly every read follows a recent write.
const CONTENDED: Load = Load {
    keys: 2,
    chains: Some(Chains {
        keys: 1,
        read_percent: 30,
    }),
    ..AIMED
};
/// Little traffic could repair by chance what the protocol does not.
const QUIET: Load = Load {
    chains: None,
    operations_per_failover: 4,
    failovers: 20,
    ..SPARSE
};
/// Several plain writes are under way at once, and their values may be empty. A log grows long enough for snapshots.
const OVERWRITING: Load = Load {
    chains: None,
    operations_per_failover: 32,
    failovers: 14,
    ..SPARSE
};
/// So many writes that a short absence is enough to need a snapshot, and reads at the node that gets it.
const CROWDED: Load = Load {
    keys: 6,
    requests: Requests::Everywhere,
    operations_per_failover: 120,
    failovers: 8,
    ..SPARSE
};
/// Plain writes to few keys, which do harm if they take effect twice.
const REPEATING: Load = Load {
    keys: 2,
    chains: None,
    requests: Requests::Plain,
    operations_per_failover: 20,
    failovers: 12,
};

/// A slow system may not get through them all, so the first few find the most, and differ the most.
const THEMES: [Theme; 18] = {
    use Links::{Clean, Held, Lossy, Reordering};
    use Pattern::{Chase, Churn, Laggards, Outage};
    use Size::{Any, Even, Largest, Smallest};
    [
        // A follower gets its entries out of order, and then has to lead.
        Theme::new(Smallest, Chase(chase::PATIENT), Reordering, AIMED),
        // A leader leaves a tail on a minority, and comes back after its successor has done the same.
        Theme::new(Largest, Chase(chase::MINORITIES), Clean, AIMED),
        // A candidate gets votes that were cast before it fell behind.
        Theme::new(Smallest, Chase(chase::HASTY), Held(stale::VOTES), AIMED),
        // Requests are repeated and answers are late, mostly under one leader.
        Theme::new(Any, Chase(chase::LONG_REIGNS), Lossy, REPEATING).slowed_to(1),
        // A client knows that its write is committed, and the next leader does not.
        Theme::new(Smallest, Chase(chase::CONTESTED), Held(stale::VOTES), AIMED),
        // One follower answers twice before the others have answered once.
        Theme::new(Largest, Chase(chase::REPAIRS), Reordering, AIMED),
        // The old leader still answers reads while the new one writes.
        Theme::new(Smallest, Chase(chase::SETTLED), Lossy, CONTENDED),
        // A follower needs a snapshot or a long repair, and leads later.
        Theme::new(Any, Laggards, Clean, OVERWRITING),
        // A follower's last message from its leader is an old one.
        Theme::new(Smallest, Chase(chase::MINORITIES), Held(stale::ENTRIES), AIMED),
        // A deposed leader is heard again, and gets the answers that it was owed.
        Theme::new(Smallest, Chase(chase::CLOGGED), Reordering, CONTENDED),
        // A follower is asked while it catches up. Bad links would leave too few writes for that.
        Theme::new(Smallest, Laggards, Clean, CROWDED),
        // Two halves may each take themselves for a majority.
        Theme::new(Even, Churn, Clean, REPEATING),
        // Rivals stand in the same election, and both may think that they have won.
        Theme::new(Smallest, Chase(chase::UNHEARD), Held(stale::CAMPAIGNS), AIMED),
        // A leader is told of copies that have been overwritten since.
        Theme::new(Largest, Chase(chase::REPAIRS), Held(stale::ACKNOWLEDGEMENTS), AIMED),
        // A leader goes on in one direction only, while clients ask its followers too.
        Theme::new(Smallest, Chase(chase::ONE_SIDED), Reordering, SPARSE),
        // A node sends a request again by itself, to a later leader, and its client is still waiting.
        Theme::new(Smallest, Chase(chase::CONTESTED), Lossy, SPARSE).slowed_to(1),
        // Several candidates reach different voters.
        Theme::new(Largest, Chase(chase::TANGLED), Clean, CONTENDED),
        // Retries run out, peers are given up for dead, and what they have missed is discarded.
        Theme::new(Any, Outage, Clean, QUIET).slowed_to(1),
    ]
};

/// The number of seeds without a theme at the end of each round.
const MIXTURES: usize = 3;

impl Theme {
    const fn new(size: Size, pattern: Pattern, links: Links, load: Load) -> Self {
        Self {
            size,
            pattern,
            links,
            load,
            seconds_min: 0,
        }
    }

    const fn slowed_to(self, seconds_min: u64) -> Self {
        Self { seconds_min, ..self }
    }

    /// Returns the theme of a seed, or `None` if it is one of the mixtures.
    pub(super) fn of_seed(seed: u64, can_aim: bool, draws: &mut Draws) -> Option<Self> {
        // A round has the aimed themes twice. Their bugs need several rare steps, and the others' mostly show at once.
        let aimed = THEMES
            .into_iter()
            .filter(|theme| theme.load.requests == Requests::Aimed);
        let round: Vec<Self> = THEMES.into_iter().chain(aimed).collect();
        let place = (seed % (round.len() + MIXTURES) as u64) as usize;
        let theme = *round.get(place)?;
        // A system that gossips has little to fear from a second chase, and more from time.
        if place >= THEMES.len() && !can_aim {
            let size = draws.of(&[Size::Any, Size::Largest]);
            let pattern = draws.of(&[Pattern::Outage, Pattern::Outage, Pattern::Churn, Pattern::Laggards]);
            return Some(Self::new(size, pattern, Links::Clean, QUIET).slowed_to(draws.of(&[1, 3])));
        }
        Some(theme)
    }

    /// Draws each part by itself, for the bugs that no theme foresees.
    pub(super) fn draw_mixture(draws: &mut Draws) -> Self {
        let chase = Pattern::Chase(draws.of(&chase::ALL));
        let held = Links::Held(draws.of(&stale::ALL));
        Self {
            size: Size::Any,
            pattern: draws.of(&[chase, chase, chase, chase, Pattern::Churn, Pattern::Deafness]),
            links: draws.of(&[Links::Clean, Links::LateVotes, Links::Reordering, Links::Lossy, held]),
            load: Load {
                keys: draws.of(&[4, 8, 12]),
                chains: draws.of(&[None, SPARSE.chains]),
                requests: draws.of(&[Requests::Plain, Requests::Plain, Requests::Aimed, Requests::Everywhere]),
                operations_per_failover: draws.of(&[5, 12, 12, 12, 40]),
                failovers: 20,
            },
            seconds_min: draws.of(&[0, 0, 0, 1]),
        }
    }
}
