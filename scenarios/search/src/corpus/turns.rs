//! Retries all capsules of a corpus within one limit of time.
//!
//! A replay is the likeliest run to show that a bug is back, so every capsule is replayed before any search begins. The
//! searches then take turns, one run each time, and the one that has had the least time is next. So a search of costly
//! runs starves no other, and what a short one leaves goes to the rest.
//!
//! The clock decides only how far each search gets, and never which runs it makes.

use super::CorpusEntry;
use crate::error::LoadError;
use crate::findings::retry::Patience;
use squall_base::clock::WallWatch;
use squall_engine::internal::real_files::{self, FilesRead};
use squall_engine::internal::retry::{Attempt, Retry, Search};
use squall_run::watchdog::Position;
use std::time::Duration;

/// How far the retry of a capsule has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// Not even its replay has ended.
    NotReplayed,
    /// Its replay has passed, and runs are left that may still find its failure.
    Searching {
        /// The wall time of its runs since the replay.
        spent: Duration,
    },
    /// No run is left.
    Settled,
}

/// The retry of one capsule.
pub struct Verification<'a> {
    /// The capsule.
    pub entry: &'a CorpusEntry,
    /// How far it has come.
    pub progress: Progress,
    /// The real files that the replay of a system file's capsule has read.
    pub files_read: FilesRead,
    /// Where its last run was, if a signal or the end of the time has cut that off.
    pub cut_at: Option<Position>,
    search: Search,
}

impl Verification<'_> {
    /// Returns what its runs have shown so far.
    pub fn conclude(&self) -> Retry {
        self.search.conclude()
    }

    fn make_next_run(&mut self, patience: Patience<'_>) {
        let watch = WallWatch::start();
        let is_replay = self.progress == Progress::NotReplayed;
        let collects_files = is_replay && self.entry.capsule.real_view.is_some();
        let advanced = self.search.advance(&mut |attempt: &Attempt| {
            let attempt = attempt.clone();
            if !collects_files {
                return patience.watch(move || attempt.run());
            }
            let (ended, files_read) = patience.watch(move || real_files::collect(|| attempt.run()))?;
            self.files_read = files_read;
            Ok(ended)
        });
        if let Err(position) = advanced {
            self.cut_at = Some(position);
            return;
        }
        self.progress = match self.progress {
            _ if self.search.is_settled() => Progress::Settled,
            Progress::Searching { spent } => Progress::Searching {
                spent: spent + watch.elapsed(),
            },
            Progress::NotReplayed | Progress::Settled => Progress::Searching { spent: Duration::ZERO },
        };
    }
}

/// Makes the runs of all retries, and yields each retry when it is settled or must be given up.
pub struct Turns<'a> {
    /// The retries that have not been yielded, in the order of the corpus.
    open: Vec<Verification<'a>>,
    patience: Patience<'a>,
    /// Measures what is spent of `patience`, also by the caller between two retries.
    watch: WallWatch,
    is_stopped: bool,
}

impl<'a> Turns<'a> {
    /// Prepares the retries of `entries`. Their time began when `watch` was started.
    ///
    /// # Errors
    /// Fails if the original scenario of a capsule cannot be run.
    pub fn new(entries: &'a [CorpusEntry], patience: Patience<'a>, watch: WallWatch) -> Result<Self, LoadError> {
        let mut open = Vec::new();
        for entry in entries {
            open.push(Verification {
                entry,
                progress: Progress::NotReplayed,
                files_read: FilesRead::default(),
                cut_at: None,
                search: Search::new(entry.to_finding()?, entry.list_open(entries)),
            });
        }
        Ok(Self {
            open,
            patience,
            watch,
            is_stopped: false,
        })
    }
}

impl<'a> Iterator for Turns<'a> {
    type Item = Verification<'a>;

    fn next(&mut self) -> Option<Self::Item> {
        while !self.is_stopped {
            let all = self.open.iter().map(|it| it.progress);
            let index = choose_next(all, self.patience.time.is_some())?;
            let chosen = &mut self.open[index];
            if chosen.progress == Progress::Settled {
                return Some(self.open.remove(index));
            }
            chosen.make_next_run(self.patience.after(self.watch.elapsed()));
            self.is_stopped = chosen.cut_at.is_some();
        }
        (!self.open.is_empty()).then(|| self.open.remove(0))
    }
}

/// Returns the index of the retry whose turn it is. Of equals, that is the first.
fn choose_next(all: impl Iterator<Item = Progress>, is_limited: bool) -> Option<usize> {
    let rank = |progress: Progress| match progress {
        Progress::NotReplayed => (0, Duration::ZERO),
        // The caller makes more runs to explain a failure. Those must not cost another capsule its replay.
        Progress::Settled => (1, Duration::ZERO),
        Progress::Searching { spent } if is_limited => (2, spent),
        // Without a limit there is nothing to share, and the order of the output then depends on no clock.
        Progress::Searching { .. } => (2, Duration::ZERO),
    };
    let (index, _) = all.enumerate().min_by_key(|(_, progress)| rank(*progress))?;
    Some(index)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn searching(seconds: u64) -> Progress {
        Progress::Searching {
            spent: Duration::from_secs(seconds),
        }
    }

    #[test]
    fn every_replay_comes_before_any_report_and_any_search() {
        let all = [searching(0), Progress::Settled, Progress::NotReplayed];
        for is_limited in [false, true] {
            assert_eq!(choose_next(all.into_iter(), is_limited), Some(2));
            assert_eq!(choose_next(all[..2].iter().copied(), is_limited), Some(1));
        }
    }

    #[test]
    fn searches_get_equal_time_whatever_their_runs_cost() {
        let costs = [6, 1, 2];
        let mut spent = [0; 3];
        while spent.iter().sum::<u64>() < 36 {
            let index = choose_next(spent.into_iter().map(searching), true).unwrap();
            spent[index] += costs[index];
        }
        assert_eq!(spent, [12; 3]);
        assert_eq!(choose_next([searching(9), searching(0)].into_iter(), false), Some(0));
    }
}
