//! Ranks the exchanges of real servers by what they have to do with the failure. `quotes` puts them into words.
//!
//! An exchange matters if it belongs to an operation of the failure, shares a word with the failure, was disturbed by a
//! fault, or was among the last before its program was interrupted. So do its neighbours, such as a query's `COMMIT`.

mod related;

use super::clues::{Clues, convert_base, is_identifier, split_words};
use super::operations::Bystander;
use super::traffic::{Exchange, PROMPT_MAX};
use super::{FAULT, Fact, ROUTINE, Teller, WARNING, quotes, repeats};
use crate::explain::past::Past;
use crate::lookup::LookupMap;
use crate::timeline::Row;
use crate::timeline::faults::STOP;
use crate::timeline::operations::TracedOperation;
use checker::internal::sort;
use squall_base::log_lines::to_pattern;

/// The best rank of an exchange that shares a word with the failure, or is part of one of its operations.
const CLUE: u32 = 2;
/// A word that is in at most so many exchanges names one thing, and all of them are its story.
const RARE_MAX: usize = 12;
/// The most exchanges that are ranked for one word.
const MATCHES_MAX: usize = 24;
/// How many exchanges are told before an interruption, of an operation, and from a repetition on.
const LAST: usize = 3;
/// The next request on a connection belongs to the one before if it follows within so many nanoseconds.
const SEQUEL_WITHIN: u64 = 1_000_000_000;
/// So many requests of one kind are a loop, which has ended if so many nanoseconds pass without another.
const SERIES_MIN: usize = 3;
const SILENCE_MIN: u64 = 10_000_000_000;
/// How much the chatter of a cluster's members ranks behind.
const CHATTER: u32 = 24;
/// A failure may name a hundred lost jobs. The stories of a few are enough.
const NAMES_MAX: u32 = 3;
/// How much a common word of the failure ranks behind if it has names too, and how much a further name does.
const MINOR: u32 = 20;
/// The most exchanges to which "Where to look first" points.
const LEADS_MAX: usize = 2;
/// The most large transfers between a cluster's members that are told.
const TRANSFERS_MAX: usize = 2;

/// An event at which a node's programs have stopped running.
struct Interruption {
    row: Row,
    /// The indices of the node's last exchanges before it, latest first.
    last: Vec<usize>,
}

pub(super) struct Ranking<'s> {
    past: Past<'s>,
    exchanges: &'s [Exchange],
    /// For each exchange, its rank, and the index of the word of the failure by which it was found.
    ranks: Vec<u32>,
    words: Vec<Option<usize>>,
    /// How many exchanges begin with each text.
    counts: LookupMap<&'s str, usize>,
    interruptions: Vec<Interruption>,
    /// Whether it is known what the failure is about, such as one job or one crash.
    has_subject: bool,
    /// The indices of the exchanges before an interruption, and of their repetitions.
    interrupted: Vec<usize>,
    /// What to add to the sentences of some exchanges, by their indices.
    notes: Vec<(usize, String)>,
}

impl<'s> Ranking<'s> {
    /// Ranks the exchanges that are evidence by themselves, however far they are from the failure. If a node has died
    /// `after_crash`, the plain words of its last line say less than that crash.
    pub(super) fn new(
        past: Past<'s>,
        exchanges: &'s [Exchange],
        involved: &[&TracedOperation],
        clues: &Clues,
        after_crash: bool,
    ) -> Self {
        let mut ranking = Self {
            past,
            exchanges,
            ranks: vec![u32::MAX; exchanges.len()],
            words: vec![None; exchanges.len()],
            counts: LookupMap::default(),
            interruptions: Vec::new(),
            has_subject: after_crash,
            interrupted: Vec::new(),
            notes: Vec::new(),
        };
        for exchange in exchanges {
            *ranking.counts.entry(&exchange.first.text).or_default() += 1;
        }
        ranking.find_interruptions();
        ranking.rank_operations(involved);
        ranking.rank_clues(clues);
        ranking
    }

    fn raise(&mut self, index: usize, rank: u32) {
        self.ranks[index] = self.ranks[index].min(rank);
    }

    fn time(&self, index: usize) -> u64 {
        self.past.event(self.exchanges[index].first.row).t
    }

    /// Returns how many exchanges have begun before an event.
    fn count_before(&self, row: Row) -> usize {
        self.exchanges.partition_point(|exchange| exchange.first.row < row)
    }

    /// Returns whether an exchange is between two members of a cluster, which run the same programs.
    fn is_chatter(&self, index: usize) -> bool {
        super::are_peers(
            self.past,
            self.exchanges[index].first.from,
            self.exchanges[index].first.to,
        )
    }

    /// Returns how much an exchange ranks behind for being like many others, as heartbeats and polls are.
    fn weigh_routine(&self, index: usize) -> u32 {
        let count = self.counts[self.exchanges[index].first.text.as_str()];
        2 * count.ilog2() + if self.is_chatter(index) { CHATTER } else { 0 }
    }

    /// Returns the last exchanges of a lane before an event, latest first, each request once.
    fn list_last(&self, lane: usize, row: Row) -> Vec<usize> {
        const SEARCHED_MAX: usize = 500;
        let mut last: Vec<usize> = Vec::new();
        for index in (0..self.count_before(row)).rev().take(SEARCHED_MAX) {
            let text = &self.exchanges[index].first.text;
            if last.len() < LAST
                && self.exchanges[index].involves(lane)
                && !self.is_chatter(index)
                && last.iter().all(|later| self.exchanges[*later].first.text != *text)
            {
                last.push(index);
            }
        }
        last
    }

    fn find_interruptions(&mut self) {
        for row in 0..=self.past.focus {
            if matches!(&*self.past.event(row).kind, "crash" | "pause" | STOP | "process-ends")
                && let Some(lane) = self.past.node_of(row)
            {
                let last = self.list_last(lane, row);
                // A process that ends at its signal, or again and again, has done nothing since.
                if self.interruptions.iter().rev().take(LAST).all(|it| it.last != last) {
                    self.interruptions.push(Interruption { row, last });
                }
            }
        }
    }

    fn list_requests_of(&self, operation: &TracedOperation) -> Vec<usize> {
        let end = operation.returned.unwrap_or(self.past.focus + 1);
        let during = self.count_before(operation.call)..self.count_before(end);
        during
            .filter(|index| self.exchanges[*index].first.from == operation.lane)
            .collect()
    }

    /// Ranks the requests of bystanders that have a key of the failure, and their last ones, such as a `COMMIT`.
    pub(super) fn rank_bystanders(&mut self, bystanders: &[Bystander<'_>]) {
        for Bystander { operation, keys } in bystanders {
            let own = self.list_requests_of(operation);
            for &index in &own {
                let mut words = split_words(&self.exchanges[index].first.text);
                if words.any(|word| keys.iter().any(|key| key == word)) || own.last() == Some(&index) {
                    // From this rank on, a request is no evidence, and brings no neighbours along.
                    self.raise(index, FAULT);
                }
            }
        }
    }

    fn rank_operations(&mut self, involved: &[&TracedOperation]) {
        for operation in involved {
            let own = self.list_requests_of(operation);
            // The last requests decide its result. The earlier ones may be those of a transaction, or failed tries.
            for (place, index) in (0_u32..).zip(own.into_iter().rev().take(MATCHES_MAX)) {
                self.raise(index, CLUE + 3 * place);
            }
        }
    }

    fn rank_clues(&mut self, clues: &Clues) {
        let mut matches: Vec<Vec<usize>> = vec![Vec::new(); clues.words.len()];
        for (index, exchange) in self.exchanges.iter().enumerate().filter(|_| !clues.words.is_empty()) {
            let words = exchange.messages().flat_map(|message| split_words(&message.text));
            // The plain words of headers, such as `json`, are in every request.
            let headers = exchange.messages().flat_map(|message| &message.headers);
            let in_headers = headers
                .flat_map(|it| split_words(it))
                .filter(|it| is_name_in_header(it));
            for word in words.chain(in_headers).filter_map(|word| clues.find_word(word)) {
                if matches[word].last() != Some(&index) {
                    matches[word].push(index);
                }
            }
        }
        if let Some(subject) = clues.subject {
            self.has_subject = true;
            self.rank_subject(subject, &clues.words[subject], &std::mem::take(&mut matches[subject]));
        }
        let mut found: Vec<usize> = (0..matches.len()).filter(|word| !matches[*word].is_empty()).collect();
        sort::by_any_key(&mut found, |word| weigh_word(&clues.words[*word], matches[*word].len()));
        // The words around the name of a job or a key, such as `order` in `order/7`, are those of all the others too.
        let is_name = |word: &usize| {
            let text = &clues.words[*word];
            is_identifier(text)
                && matches[*word].len() <= RARE_MAX
                && (text.parse::<u64>().is_err() || matches[*word].iter().any(|index| self.is_touched(*index)))
        };
        let has_name = found.iter().any(is_name);
        self.has_subject |= has_name;
        for (place, word) in (0_u32..).zip(found) {
            let is_minor = self.has_subject && (!is_identifier(&clues.words[word]) || place >= NAMES_MAX);
            let behind = weigh_word(&clues.words[word], matches[word].len()) + if is_minor { MINOR } else { 0 };
            self.rank_matches(word, &matches[word], CLUE + behind + 5 * place, is_minor);
        }
        if let Some(last) = self.find_last_straw().filter(|index| self.words[*index].is_some()) {
            self.raise(last, CLUE);
        }
    }

    /// Returns the exchange whose answer has set off the explained step, or the message that has, if it needs none.
    fn find_last_straw(&self) -> Option<usize> {
        let arrival = Some(self.past.scene.steps.root(self.past.focus));
        let is_it = |exchange: &Exchange| match &exchange.answer {
            Some(answer) => answer.arrival == arrival,
            None => !exchange.is_request && exchange.first.arrival == arrival,
        };
        self.exchanges.iter().rposition(is_it)
    }

    /// Ranks the exchanges that have one word, those that a fault has touched first.
    fn rank_matches(&mut self, word: usize, matches: &[usize], first: u32, is_minor: bool) {
        let mut matches = matches.to_vec();
        let is_rare = matches.len() <= RARE_MAX;
        // The story of a rare word is told from its beginning. Of a common one, the end is nearer to the failure.
        if !is_rare {
            matches.reverse();
        }
        sort::by_any_key(&mut matches, |index| !self.is_touched(*index));
        let mut of_kind: LookupMap<(usize, String), u32> = LookupMap::default();
        matches.truncate(if is_minor { 1 } else { MATCHES_MAX });
        for (place, index) in (0_u32..).zip(matches) {
            let request = &self.exchanges[index].first;
            let alike = of_kind.entry((request.from, to_pattern(&request.text))).or_default();
            let rank = match (is_rare, self.is_touched(index) && !is_minor) {
                (true, _) => first + place + 3 * alike.pow(2),
                // However common the word is, few of its exchanges are touched.
                (false, true) => first.min(FAULT - 4) + place + *alike,
                (false, false) => first + 2 * place + 8 * alike.pow(2),
            };
            *alike += 1;
            if rank < self.ranks[index] {
                self.words[index] = Some(word);
            }
            self.raise(index, rank);
        }
    }

    /// Returns whether an exchange was disturbed, or was the last of a node before an interruption.
    fn is_touched(&self, index: usize) -> bool {
        self.exchanges[index].is_disturbed() || self.interruptions.iter().any(|it| it.last.first() == Some(&index))
    }

    /// Returns the indices of the exchanges that rank before faults, the best first.
    fn list_evidence(&self) -> Vec<usize> {
        let mut best: Vec<usize> = (0..self.ranks.len()).filter(|it| self.ranks[*it] < FAULT).collect();
        sort::by_any_key(&mut best, |index| self.ranks[*index]);
        best
    }

    /// Returns the events of the best exchanges, the best first. What is near them is probably the cause.
    pub(super) fn list_moments(&self) -> Vec<Row> {
        let mut best = self.list_evidence();
        let last_straw = self.find_last_straw();
        sort::by_any_key(&mut best, |index| Some(*index) != last_straw);
        let messages = best.into_iter().flat_map(|index| {
            let exchange = &self.exchanges[index];
            exchange.answer.iter().chain([&exchange.first])
        });
        messages.map(|message| message.row).collect()
    }

    /// Ranks the other exchanges by their distance from the failure, and adds them to the story. Only one that
    /// `is_long` gets those that seem to have nothing to do with it.
    pub(super) fn add_to(mut self, teller: &mut Teller<'_>, clues: &Clues, is_long: bool) {
        let mut leads = self.list_evidence();
        leads.retain(|index| self.words[*index].is_some() && (self.is_touched(*index) || !teller.has_operations));
        let last_straw = self.find_last_straw();
        sort::by_any_key(&mut leads, |index| {
            (!self.is_touched(*index), Some(*index) != last_straw)
        });
        leads.truncate(LEADS_MAX);
        self.rank_receipts(clues);
        self.rank_rivals(clues);
        let retry = self.rank_retries(clues);
        self.rank_neighbours();
        // A request that was done again after an interruption says more than a second one that was interrupted.
        if let Some((done, again)) = self.rank_interrupted(teller)
            && leads.contains(&done)
        {
            leads = vec![done, again];
            self.has_subject = true;
        }
        if let Some(pair) = retry {
            leads = pair.to_vec();
        }
        let repeat = last_straw.and_then(|again| Some((again, repeats::find_first_delivery(self.exchanges, again)?)));
        if let Some((again, (first, _))) = repeat {
            self.raise(first, CLUE);
            self.raise(again, CLUE);
            leads = vec![first, again];
            self.has_subject = true;
        }
        // If nothing names the lost work, the best guess is work that a process had only half done.
        if let Some(index) = self
            .find_cut_short()
            .filter(|_| !self.has_subject && !teller.has_operations)
        {
            self.raise(index, FAULT);
            leads.truncate(LEADS_MAX - 1);
            leads.push(index);
        }
        self.rank_disturbed(teller);
        let abandoned = self.find_abandoned(teller);
        if let Some(index) = abandoned {
            self.raise(index, FAULT);
            leads.push(index);
        }
        self.rank_ends(teller);
        if self.has_subject && !teller.has_operations {
            self.drop_other_work(clues, &Vec::from_iter(leads.iter().copied().chain(last_straw)));
        }
        self.rank_transfers(teller);
        if is_long {
            self.rank_routine(teller);
        }
        let ranked: Vec<usize> = (0..self.ranks.len()).filter(|it| self.ranks[*it] < u32::MAX).collect();
        let exchanges = self.exchanges;
        let mut notes = self.list_conversions(clues);
        notes.append(&mut self.notes);
        for group in ranked.chunk_by(|one, next| quotes::are_twins(self.past, &exchanges[*one], &exchanges[*next])) {
            let rank = group.iter().map(|index| self.ranks[*index]).min().unwrap_or(ROUTINE);
            let word = self.words[group[0]].map(|word| clues.words[word].as_str());
            let repeat = repeat.filter(|(again, (first, _))| [again, first].contains(&&group[0]));
            let word = repeat.map(|(_, (_, part))| part).or(word);
            let twins: Vec<&Exchange> = group[1..].iter().map(|index| &exchanges[*index]).collect();
            let exchange = &exchanges[group[0]];
            let mut facts = quotes::describe(self.past, exchange, &twins, word);
            if abandoned == Some(group[0]) {
                facts[0].text += ". It has often sent the like before, and never does again";
            }
            if let Some((_, (first, _))) = repeat.filter(|(again, _)| *again == group[0]) {
                let step = self.past.scene.steps.root(exchanges[first].first.row);
                facts[0].text += &format!(". That repeats what it has sent in #{}", self.past.event(step).seq);
            }
            for (_, note) in notes.iter().filter(|(index, _)| *index == group[0]) {
                facts[0].text += note;
            }
            // The sentence of an answer has its request too, but not what became of that.
            let has_failed_early = exchange.first.is_disturbed() || exchange.hang_up.is_some();
            let is_retried = retry.is_some_and(|pair| pair.contains(&group[0]));
            let telling = if has_failed_early || is_retried {
                0
            } else {
                facts.len() - 1
            };
            for (place, fact) in facts.into_iter().enumerate() {
                let is_lead = place == telling && group.iter().any(|index| leads.contains(index));
                teller.facts.push(Fact { rank, is_lead, ..fact });
            }
            let disturbed = group
                .iter()
                .map(|index| &exchanges[*index])
                .filter(|it| it.is_disturbed());
            for connection in disturbed.filter_map(|exchange| exchange.connection) {
                let best = teller.disturbed.entry(connection).or_insert(rank);
                *best = rank.min(*best);
            }
        }
    }

    /// Leaves out the undisturbed rounds of a loop that lack the failure's names, such as the work on other jobs.
    fn drop_other_work(&mut self, clues: &Clues, kept: &[usize]) {
        let kinds: Vec<(usize, String)> = Vec::from_iter(
            self.exchanges
                .iter()
                .map(|it| (it.first.from, to_pattern(&it.first.text))),
        );
        let mut counts: LookupMap<&(usize, String), usize> = LookupMap::default();
        for kind in &kinds {
            *counts.entry(kind).or_default() += 1;
        }
        for (index, kind) in kinds.iter().enumerate() {
            let is_evidence = match self.words[index] {
                Some(word) => is_identifier(&clues.words[word]),
                None => self.ranks[index] < FAULT,
            } || self.notes.iter().any(|(noted, _)| *noted == index);
            let is_touched = self.exchanges[index].is_disturbed() || self.interrupted.contains(&index);
            if counts[kind] > SERIES_MIN && !is_evidence && !is_touched && !kept.contains(&index) {
                self.ranks[index] = u32::MAX;
            }
        }
    }

    /// Ranks the nearest large messages between a cluster's members, such as a snapshot for one that lags.
    fn rank_transfers(&mut self, teller: &mut Teller<'_>) {
        let is_transfer = |index: &usize| self.exchanges[*index].first.is_large && self.is_chatter(*index);
        let mut large: Vec<usize> = (0..self.exchanges.len()).filter(is_transfer).collect();
        // If they are common, their size says nothing.
        if large.len() > RARE_MAX {
            return;
        }
        sort::by_any_key(&mut large, |index| {
            teller.measure_distance(self.exchanges[*index].first.row)
        });
        for (place, index) in (0_u32..).zip(large.into_iter().take(TRANSFERS_MAX)) {
            let message = &self.exchanges[index].first;
            let rank = FAULT + 12 * place + teller.weigh_distance(message.row);
            teller.transfers.push((message.row, message.to, rank));
            self.raise(index, rank);
        }
    }

    /// Returns a note for each number of the failure that requests have in the other base, with the best of those.
    fn list_conversions(&self, clues: &Clues) -> Vec<(usize, String)> {
        let mut notes = Vec::new();
        for word in &clues.words {
            let Some(other) = convert_base(word) else {
                continue;
            };
            let has_it = |index: &usize| split_words(&self.exchanges[*index].first.text).any(|it| it == other);
            let ranked = (0..self.ranks.len()).filter(|index| self.ranks[*index] < u32::MAX);
            let best = ranked.filter(has_it).min_by_key(|index| self.ranks[*index]);
            notes.extend(best.map(|index| (index, format!(" ({other} and {word} are the same number)"))));
        }
        notes
    }

    /// Ranks the exchanges around the failure behind everything else.
    fn rank_routine(&mut self, teller: &Teller<'_>) {
        const ROUTINE_MAX: usize = 5_000;
        let mut nearest: Vec<(bool, u64, usize)> = Vec::new();
        for (index, exchange) in self.exchanges.iter().enumerate() {
            nearest.push((
                self.is_chatter(index),
                teller.measure_distance(exchange.first.row),
                index,
            ));
        }
        sort::ascending(&mut nearest);
        for (place, (_, _, index)) in (0_u32..).zip(nearest.into_iter().take(ROUTINE_MAX)) {
            self.raise(index, ROUTINE + place);
        }
    }

    /// Ranks what follows and precedes the best exchanges on their connections, and what their servers did for them.
    fn rank_neighbours(&mut self) {
        let mut neighbours = Vec::new();
        for index in self.list_evidence() {
            let exchange = &self.exchanges[index];
            let rank = self.ranks[index];
            let is_near = |other: &usize| self.time(*other).abs_diff(self.time(index)) <= SEQUEL_WITHIN;
            let is_beside = |other: &usize| {
                self.exchanges[*other].is_request && self.exchanges[*other].connection == exchange.connection
            };
            let later = (index + 1..self.exchanges.len()).take_while(is_near);
            neighbours.extend(later.clone().find(is_beside).map(|next| (next, rank + 6)));
            let earlier = (0..index).rev().take_while(is_near).find(is_beside);
            neighbours.extend(earlier.map(|previous| (previous, rank + 16)));
            if let Some(answer) = &exchange.answer {
                let during = later.take_while(|other| self.exchanges[*other].first.row < answer.row);
                let onward = during.filter(|other| self.exchanges[*other].first.from == answer.from);
                // The last ones are nearest to the answer, and the first ones only open a connection.
                let onward: Vec<usize> = onward.collect();
                for (back, other) in (0_u32..).zip(onward.into_iter().rev().take(LAST)) {
                    neighbours.push((other, rank + 14 + 4 * back));
                }
            }
        }
        for (index, rank) in neighbours {
            self.raise(index, rank + self.weigh_routine(index));
        }
    }

    /// Ranks what each node did last before an interruption, and how that work was done again. Returns the
    /// last request before the most telling one and its repetition, if there is one.
    fn rank_interrupted(&mut self, teller: &Teller<'_>) -> Option<(usize, usize)> {
        let mut interruptions = std::mem::take(&mut self.interruptions);
        let is_of_evidence = |it: &Interruption| {
            it.last
                .first()
                .is_some_and(|last| self.ranks[*last] < FAULT || self.words[*last].is_some())
        };
        sort::by_any_key(&mut interruptions, |it| {
            (!is_of_evidence(it), teller.measure_distance(it.row))
        });
        for (place, interruption) in (0_u32..).zip(interruptions.iter().take(MATCHES_MAX)) {
            let first = FAULT + 8 * place + teller.weigh_distance(interruption.row);
            for (back, &index) in (0_u32..).zip(&interruption.last) {
                self.interrupted.push(index);
                self.raise(index, first + 2 * back + self.weigh_routine(index) / 2);
            }
            for (on, index) in (0_u32..).zip(self.list_repetition(interruption)) {
                self.interrupted.push(index);
                self.raise(index, first + 2 + on + self.weigh_routine(index) / 2);
            }
        }
        let best = interruptions.first()?;
        let done = *best.last.first()?;
        let is_same = |index: &usize| self.exchanges[*index].first.text == self.exchanges[done].first.text;
        Some((done, self.list_repetition(best).into_iter().find(is_same)?))
    }

    /// Returns the first exchange in which a node asks again what it asked before an interruption, and its next ones.
    fn list_repetition(&self, interruption: &Interruption) -> Vec<usize> {
        let lane = self.past.node_of(interruption.row);
        let is_own = |index: &usize| Some(self.exchanges[*index].first.from) == lane;
        let texts = interruption
            .last
            .iter()
            .filter(|it| is_own(it) && self.exchanges[**it].is_request);
        let texts = texts.rev().map(|index| self.exchanges[*index].first.text.as_str());
        // The rarest request has the name of the work, and one that is never repeated leads nowhere.
        let Some(text) = texts
            .filter(|text| self.counts[text] > 1)
            .min_by_key(|text| self.counts[text])
        else {
            return Vec::new();
        };
        let later = (self.count_before(interruption.row)..self.exchanges.len()).filter(is_own);
        let repeated = later.skip_while(|index| self.exchanges[*index].first.text != text);
        repeated.take(LAST).collect()
    }

    /// Finds the request at which a loop of a node has ended, such as that of a worker which waits for jobs: it is the
    /// last of a series, and gets no answer.
    fn find_abandoned(&self, teller: &Teller<'_>) -> Option<usize> {
        let mut series: LookupMap<(usize, String), Vec<usize>> = LookupMap::default();
        for (index, exchange) in self.exchanges.iter().enumerate() {
            if exchange.is_request && self.past.nodes().contains(&exchange.first.from) && !self.is_chatter(index) {
                let kind = (exchange.first.from, to_pattern(&exchange.first.text));
                series.entry(kind).or_default().push(index);
            }
        }
        let end = self.past.event(self.past.focus).t;
        let mut lasts = Vec::new();
        for indices in series.values().filter(|indices| indices.len() >= SERIES_MIN) {
            let last = indices[indices.len() - 1];
            let exchange = &self.exchanges[last];
            let is_answered = exchange.answer.as_ref().is_some_and(|it| it.arrival.is_some());
            if !is_answered && end.saturating_sub(self.time(last)) >= SILENCE_MIN {
                lasts.push((teller.measure_distance(exchange.first.row), last));
            }
        }
        lasts.into_iter().min().map(|(_, last)| last)
    }

    /// Finds the last request that a node's process had only just sent when it ended. An idle one waits for longer.
    fn find_cut_short(&self) -> Option<usize> {
        (0..self.exchanges.len()).rfind(|&index| {
            let exchange = &self.exchanges[index];
            let is_prompt = |closed: Row| self.past.event(closed).t - self.time(index) <= PROMPT_MAX;
            exchange.has_died
                && exchange.hang_up.is_some_and(is_prompt)
                && self.past.nodes().contains(&exchange.first.from)
                && !self.is_chatter(index)
        })
    }

    /// Ranks the nearest disturbed exchange of each kind.
    fn rank_disturbed(&mut self, teller: &Teller<'_>) {
        let mut disturbed: Vec<usize> = (0..self.exchanges.len())
            .filter(|index| self.exchanges[*index].is_disturbed())
            .collect();
        // What is lost for good comes before what TCP has only delayed.
        let is_delayed = |exchange: &Exchange| {
            let has_arrived = exchange.messages().all(|it| it.arrival.is_some() && !it.is_rejected);
            has_arrived && exchange.is_request == exchange.answer.is_some()
        };
        let keys: LookupMap<usize, _> = LookupMap::from_iter(disturbed.iter().map(|&index| {
            let exchange = &self.exchanges[index];
            let distance = teller.measure_distance(exchange.first.row);
            (index, (self.is_chatter(index), is_delayed(exchange), distance))
        }));
        sort::by_any_key(&mut disturbed, |index| keys[index]);
        let mut of_kind: LookupMap<(usize, String), u32> = LookupMap::default();
        for index in disturbed {
            let request = &self.exchanges[index].first;
            let kinds = of_kind.len().min(ROUTINE as usize) as u32;
            let alike = of_kind.entry((request.from, to_pattern(&request.text))).or_default();
            let rank = FAULT + 2 + 4 * kinds + 16 * *alike + teller.weigh_distance(request.row);
            *alike = (*alike + 1).min(ROUTINE);
            self.raise(index, rank + self.weigh_routine(index));
        }
    }

    /// Ranks the last exchanges of the failing program, and the last request of each other one: it may be stuck there.
    fn rank_ends(&mut self, teller: &Teller<'_>) {
        let past = self.past;
        let failing = past
            .scene
            .timeline
            .lane_of(past.event(past.scene.steps.root(past.focus)));
        // The requests of a client's operation are ranked already.
        let failing = failing.filter(|_| !teller.has_operations);
        for (back, index) in (0_u32..).zip(failing.map_or_else(Vec::new, |lane| self.list_last(lane, past.focus + 1))) {
            self.raise(index, FAULT + 24 * back);
        }
        for node in past.nodes().take(crate::explain::FEW_NODES) {
            let mut latest = (0..self.exchanges.len()).rev().filter(|it| !self.is_chatter(*it));
            if let Some(index) =
                latest.find(|it| self.exchanges[*it].is_request && self.exchanges[*it].first.from == node)
            {
                self.raise(index, WARNING + 8);
            }
        }
    }
}

/// Returns whether a word of a header may name one thing. A length or a port does not.
fn is_name_in_header(word: &str) -> bool {
    is_identifier(word) && word.contains(char::is_alphabetic)
}

/// Returns how much the exchanges of a word rank behind, for being many or for having it by chance.
fn weigh_word(word: &str, matches: usize) -> u32 {
    let of_chance = if is_identifier(word) { 0 } else { 4 };
    of_chance + 3 * (matches / RARE_MAX + 1).ilog2()
}
