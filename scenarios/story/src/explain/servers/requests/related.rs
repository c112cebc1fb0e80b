//! Ranks the way of the failure's identifier through the services, and the exchanges that `links` ties to the evidence.

use super::{CLUE, Ranking, SEQUEL_WITHIN};
use crate::explain::servers::FAULT;
use crate::explain::servers::clues::{Clues, is_identifier};
use crate::explain::servers::links::{self, Identifiers};
use crate::lookup::LookupMap;
use squall_base::log_lines::to_pattern;
use squall_base::plain;

/// How many of the best exchanges are searched for links.
const SOURCES_MAX: usize = 12;
/// How many receipts in a row are followed, as from an order to its job and on to the job's delivery.
const HOPS_MAX: usize = 2;
/// The most requests of other connections that are told as the other side of a race.
const RIVALS_MAX: usize = 2;
/// The rank of what is linked to the evidence. It comes before faults, and so is evidence too.
const LINKED: u32 = FAULT - 3;

impl Ranking<'_> {
    /// Ranks the exchanges with the identifier that a failure is about. The first two of each kind are told however
    /// many others there are: they are the way through the services, and what was done twice.
    pub(super) fn rank_subject(&mut self, word: usize, name: &str, matches: &[usize]) {
        let mut of_kind: LookupMap<(usize, usize, String), u32> = LookupMap::default();
        for &index in matches {
            let request = &self.exchanges[index].first;
            let kind = (request.from, request.to, to_pattern(&request.text));
            let alike = of_kind.entry(kind).or_default();
            // An answer with many identifiers is that of a poll, which only repeats what has happened.
            let is_list = !request.has_word(name) && links::names_other(&self.exchanges[index], name);
            let rank = match *alike {
                0 | 1 if !is_list => CLUE + *alike,
                alike => FAULT + 8 * alike.min(FAULT) + if is_list { 2 * FAULT } else { 0 },
            };
            *alike += 1;
            self.words[index] = Some(word);
            self.raise(index, rank);
        }
    }

    /// Returns the exchanges of the evidence that were found by an identifier, with that.
    fn list_named<'c>(&self, clues: &'c Clues) -> Vec<(usize, &'c str)> {
        let named = self.list_evidence().into_iter().filter_map(|index| {
            let name = clues.words[self.words[index]?].as_str();
            is_identifier(name).then_some((index, name))
        });
        named.take(SOURCES_MAX).collect()
    }

    fn number_step(&self, index: usize) -> u64 {
        let past = self.past;
        past.event(past.scene.steps.root(self.exchanges[index].first.row)).seq
    }

    /// Ranks the exchanges that go on with a receipt of the evidence, such as the acknowledgement of a delivery.
    pub(super) fn rank_receipts(&mut self, clues: &Clues) {
        let mut sources = self.list_named(clues);
        if sources.is_empty() {
            return;
        }
        let exchanges = self.exchanges;
        let identifiers = Identifiers::new(exchanges);
        for _ in 0..HOPS_MAX {
            let mut next = Vec::new();
            for (source, name) in sources {
                for (receipt, uses) in identifiers.list_receipts(&exchanges[source], name) {
                    // What several jobs share, such as a timestamp, leads to the others.
                    if uses.iter().any(|index| links::names_other(&exchanges[*index], name)) {
                        continue;
                    }
                    for &index in uses {
                        if self.ranks[index] >= FAULT && next.len() < SOURCES_MAX {
                            self.raise(index, LINKED);
                            let note = format!(" ({} is beside {name} in #{})", receipt, self.number_step(source));
                            self.notes.push((index, plain::line(&note).into_owned()));
                            next.push((index, receipt));
                        }
                    }
                }
            }
            sources = next;
        }
    }

    /// Notes the headers in which a request of the evidence differs from its earlier try. Returns the first such pair.
    pub(super) fn rank_retries(&mut self, clues: &Clues) -> Option<[usize; 2]> {
        let mut pairs = Vec::new();
        for (index, word) in self.words.clone().into_iter().enumerate() {
            let name = word.map(|word| &clues.words[word]).filter(|name| is_identifier(name));
            if let Some(name) = name.filter(|_| self.ranks[index] < 2 * FAULT)
                && let Some((first, words)) = links::compare_with_earlier(self.past, self.exchanges, index, name)
            {
                self.raise(first, CLUE);
                self.raise(index, CLUE);
                self.notes.push((index, format!(". {words}")));
                pairs.push([first, index]);
            }
        }
        pairs.first().copied()
    }

    /// Ranks the writes that other connections have made to the objects of the evidence meanwhile.
    pub(super) fn rank_rivals(&mut self, clues: &Clues) {
        let mut count = 0;
        for (source, name) in self.list_named(clues) {
            for rival in links::list_rivals(self.exchanges, &self.list_work(source)) {
                // The same work on another job is no race, unless it has the name of this one too.
                let other = &self.exchanges[rival.index];
                let is_other_job = links::names_other(other, name) && !other.first.has_word(name);
                if count < RIVALS_MAX && self.ranks[rival.index] >= FAULT && !is_other_job {
                    count += 1;
                    self.raise(rival.index, LINKED);
                    self.raise(rival.victim, LINKED);
                    let object = plain::line(rival.object);
                    let note = format!(
                        ". Another connection is at work on `{object}` (#{})",
                        self.number_step(rival.victim)
                    );
                    self.notes.push((rival.index, note));
                }
            }
        }
    }

    /// Returns an exchange with the requests that come shortly before and after it on its connection.
    fn list_work(&self, index: usize) -> Vec<usize> {
        const AROUND: usize = 2;
        let is_near = |other: &usize| self.time(*other).abs_diff(self.time(index)) <= SEQUEL_WITHIN;
        let is_beside = |other: &usize| {
            self.exchanges[*other].is_request && self.exchanges[*other].connection == self.exchanges[index].connection
        };
        let mut work = Vec::from_iter((0..index).rev().take_while(is_near).filter(is_beside).take(AROUND));
        work.reverse();
        work.push(index);
        work.extend(
            (index + 1..self.exchanges.len())
                .take_while(is_near)
                .filter(is_beside)
                .take(AROUND),
        );
        work
    }
}
