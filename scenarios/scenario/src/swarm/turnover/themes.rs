//! The themes of seeds with a high turnover. A theme is a pattern of faults with the clients that can see its damage.
//!
//! The parts must suit each other. A stale read shows only on a key that has just been written, so it needs few keys.
//! A lost write shows only if no other has replaced it, so it needs many. Parts that are drawn independently seldom
//! fit, and a slow system gets only a few dozen runs. So consecutive seeds go through the themes in turn.
//!
//! All times are percentages of the failover.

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
    /// Each new leader is deposed after a reign of at most this length.
    Chase(Deposition, u64),
    /// Leaders are cut off at the moment at which they answer a client.
    LastWords,
    /// The nodes split anew all the time.
    Churn,
    /// One node after another hears nothing for a while, and then all that it has missed.
    Deafness,
    /// One follower after another is cut off, and must catch up.
    Laggards,
    /// One partition outlasts what a system is prepared to wait for.
    Outage,
}

/// How a leader loses its majority. Its clients still reach it.
#[derive(Clone, Copy, Debug)]
pub(super) enum Deposition {
    /// It is cut off together with a minority, which goes on following it.
    Minority,
    /// It keeps some followers, which also hear its rivals.
    Contested,
    /// Its messages in both directions arrive in a later reign.
    Clogged,
    /// It hears the others, but they do not hear it.
    Muted,
}

/// What happens to messages all the time.
#[derive(Clone, Copy, Debug)]
pub(super) enum Links {
    Clean,
    /// Many are overtaken by the next few.
    Reordering,
    /// Some are lost, and others take so long that they are sent again.
    Lossy,
}

/// What the clients do.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub keys: u32,
    pub operations_per_failover: u64,
    /// The length of the fault phase. Runs with more operations are shorter, so that all cost about the same.
    pub failovers: u64,
}

/// A wrong value stays until it is read.
const SPARSE: Load = Load {
    keys: 12,
    operations_per_failover: 12,
    failovers: 20,
};
/// Little traffic could repair by chance what the protocol does not.
const QUIET: Load = Load {
    operations_per_failover: 4,
    ..SPARSE
};
/// Several writes are under way at once, and a log grows long enough for snapshots.
const BUSY: Load = Load {
    keys: 12,
    operations_per_failover: 30,
    failovers: 14,
};
/// Nearly every read follows a recent write.
const CONTENDED: Load = Load {
    keys: 2,
    operations_per_failover: 20,
    failovers: 12,
};

const THEMES: [Theme; 13] = {
    use Deposition::{Clogged, Minority, Muted};
    use Links::{Clean, Lossy, Reordering};
    use Pattern::{Chase, Churn, Deafness, Laggards, LastWords, Outage};
    use Size::{Any, Even, Largest};
    [
        // The old leader still answers reads while the new one writes.
        Theme::new(Largest, Chase(Minority, 100), Clean, CONTENDED),
        // Each leader commits a little, and leaves a tail that conflicts with the next one's.
        Theme::new(Any, Chase(Minority, 40), Clean, SPARSE),
        // A client knows that its write is committed, and the next leader does not.
        Theme::new(Any, LastWords, Reordering, CONTENDED),
        // Requests are repeated and answers are late, mostly under one leader.
        Theme::new(Any, Chase(Clogged, 400), Lossy, CONTENDED),
        // Leaders copy the entries of former ones, and fall before they commit their own.
        Theme::new(Largest, Chase(Minority, 10), Clean, SPARSE),
        // A follower needs a snapshot or a long repair, and leads later.
        Theme::new(Any, Laggards, Clean, BUSY),
        // Answers from the old leader's time arrive after it.
        Theme::new(Any, Chase(Clogged, 100), Clean, CONTENDED),
        // A follower gets its entries out of order, and then has to lead.
        Theme::new(Any, Chase(Minority, 40), Reordering, BUSY),
        // A winner falls before all have heard of it, so a rival stands in the same election.
        Theme::new(Any, Chase(Minority, 1), Clean, SPARSE),
        // A leader learns of its successor while it has a tail that nobody has seen.
        Theme::new(Any, Chase(Muted, 40), Clean, SPARSE),
        // Two halves may each take themselves for a majority.
        Theme::new(Even, Churn, Clean, CONTENDED),
        // Votes arrive several elections late.
        Theme::new(Largest, Deafness, Clean, SPARSE),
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
        use Deposition::{Clogged, Contested, Minority, Muted};
        let deposition = draws.of(&[Minority, Contested, Clogged, Muted]);
        let chase = Pattern::Chase(deposition, draws.of(&[1, 12, 40, 40, 40, 80, 120]));
        Self {
            size: Size::Any,
            pattern: draws.of(&[chase, chase, chase, Pattern::Churn]),
            links: draws.of(&[Links::Clean, Links::Clean, Links::Reordering, Links::Lossy]),
            load: Load {
                keys: draws.of(&[4, 8, 12]),
                operations_per_failover: draws.of(&[5, 12, 12, 12, 40]),
                ..SPARSE
            },
        }
    }
}
