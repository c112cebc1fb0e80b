//! Checks what a story claims about steps that it does not show: that a message was lost, that a reply was the first,
//! and how often something happened.
//!
//! The claims are parsed from the sentences, and counted again in the trace's events without any code of the story.

use regex_lite::Regex;
use simulator::TraceEvent;
use squall_story::explain::{Sentence, fold_repeats};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

/// The names of the sorts of claims.
pub const SORTS: [&str; 7] = ["lost", "first", "similar", "such", "likewise", "answers", "cycle"];

/// A claim that was checked.
pub struct Claim {
    /// One of [`SORTS`].
    pub sort: &'static str,
    pub is_true: bool,
    pub sentence: Sentence,
}

macro_rules! regex {
    ($pattern:literal) => {{
        static REGEX: LazyLock<Regex> = LazyLock::new(|| Regex::new($pattern).unwrap());
        &*REGEX
    }};
}

fn parse(number: &str) -> u64 {
    number.replace(',', "").parse().expect("a number")
}

/// Parses names such as `n0 n2–n5`.
fn parse_names(list: &str) -> Vec<String> {
    let nodes = list.split(' ').filter_map(super::said::parse_nodes).flatten();
    nodes.map(|node| format!("n{node}")).collect()
}

fn text(event: &TraceEvent, field: &str) -> String {
    event.fields.text(field).unwrap_or_default().into_owned()
}

/// The events of a trace, in the order of their numbers.
pub struct Events<'t>(pub &'t [TraceEvent]);

impl Events<'_> {
    /// Checks the claims of a story.
    pub fn check_story(&self, story: &[Sentence]) -> Vec<Claim> {
        let mut told: BTreeSet<u64> = story.iter().map(|sentence| sentence.seq).collect();
        told.extend(story.iter().flat_map(|sentence| list_twins(&sentence.text)));
        let mut claims = Vec::new();
        for sentence in story {
            let step = self.event(sentence.seq);
            let words = sentence.parts()[0];
            let results = [
                ("lost", self.check_lost(step, words)),
                ("first", self.check_first(step, words)),
                ("similar", self.check_similar(step, words, &told)),
                ("such", self.check_such(step, words)),
                ("likewise", self.check_twins(step, words)),
                ("answers", self.check_answers(step, words)),
            ];
            for (sort, result) in results {
                claims.extend(result.map(|is_true| Claim {
                    sort,
                    is_true,
                    sentence: sentence.clone(),
                }));
            }
        }
        claims
    }

    fn position(&self, seq: u64) -> usize {
        self.0
            .binary_search_by_key(&seq, |event| event.seq)
            .expect("a story names events of its trace")
    }

    fn event(&self, seq: u64) -> &TraceEvent {
        &self.0[self.position(seq)]
    }

    /// Returns what a node or client did in the step that this event sets off.
    fn reactions(&self, step: &TraceEvent) -> Vec<&TraceEvent> {
        const TRIGGERS: [&str; 8] = [
            "deliver", "request", "response", "drop", "restart", "sync", "worked", "timer",
        ];
        let mut causes = BTreeSet::from([Some(step.seq)]);
        let mut found = Vec::new();
        for event in self.0[self.position(step.seq)..]
            .iter()
            .take_while(|event| event.t == step.t)
        {
            if causes.contains(&event.cause) && event.node == step.node && !TRIGGERS.contains(&&*event.kind) {
                causes.insert(Some(event.seq));
                found.push(event);
            }
        }
        found
    }

    /// Returns the kinds of a step's reactions, without what the simulator adds to them.
    fn shape(&self, step: &TraceEvent) -> BTreeSet<(&str, String)> {
        let reactions = self.reactions(step).into_iter();
        reactions
            .filter(|event| !matches!(&*event.kind, "violation" | "duplicate" | "hold" | "work"))
            .map(|event| (&*event.kind, text(event, "type")))
            .collect()
    }

    /// Returns the earlier steps of the same node with the same sort of trigger and of reactions, latest first.
    fn alike_before<'s>(&'s self, step: &'s TraceEvent) -> impl Iterator<Item = &'s TraceEvent> {
        let shape = self.shape(step);
        let kind = text(step, "type");
        self.0[..self.position(step.seq)].iter().rev().filter(move |other| {
            (other.node, other.client, &other.kind) == (step.node, step.client, &step.kind)
                && text(other, "type") == kind
                && self.shape(other) == shape
                && !self.is_idle(other)
        })
    }

    /// Returns whether a node was woken and did nothing at all, which is no step of a story.
    fn is_idle(&self, step: &TraceEvent) -> bool {
        matches!(&*step.kind, "timer" | "sync" | "worked")
            && self.reactions(step).is_empty()
            && step.state_update().is_none()
            && step.log_records().is_empty()
    }

    /// `to n1 (lost)`, `to n1 n2 (lost for n2)`: each stands for a send that was dropped, and of which no copy arrived.
    fn check_lost(&self, step: &TraceEvent, words: &str) -> Option<bool> {
        words.find("(lost)").or(words.find("(lost for "))?;
        let mut claimed: BTreeMap<String, u64> = BTreeMap::new();
        for found in regex!(r" to (n[n0-9– ]+) \(lost(?: for ([^)]+))?\)(?: \((\d+) times\))?").captures_iter(words) {
            for name in parse_names(found.get(2).map_or(&found[1], |some| some.as_str())) {
                *claimed.entry(name).or_default() += found.get(3).map_or(1, |times| parse(times.as_str()));
            }
        }
        let mut lost: BTreeMap<String, u64> = BTreeMap::new();
        for send in self.reactions(step).into_iter().filter(|event| event.kind == "send") {
            let later = self.0[self.position(send.seq)..].iter();
            let fates: Vec<&str> = later
                .filter(|event| event.cause == Some(send.seq))
                .map(|event| &*event.kind)
                .collect();
            if fates.contains(&"drop") && !fates.contains(&"deliver") {
                *lost.entry(text(send, "to")).or_default() += 1;
            }
        }
        Some(!claimed.is_empty() && claimed.iter().all(|(name, count)| lost.get(name) >= Some(count)))
    }

    /// `the first vote-reply since #12`.
    fn check_first(&self, step: &TraceEvent, words: &str) -> Option<bool> {
        let found = regex!(r"; the first (\S+) since #(\d+)").captures(words)?;
        let mut since = self.0[self.position(parse(&found[2])) + 1..].iter();
        let first =
            since.find(|event| event.node == step.node && event.kind == "deliver" && text(event, "type") == found[1]);
        Some(first.is_some_and(|first| first.seq == step.seq))
    }

    /// `after 7 similar steps`: so many from this node, or from any client, were left out since the last `told` one.
    fn check_similar(&self, step: &TraceEvent, words: &str, told: &BTreeSet<u64>) -> Option<bool> {
        let found = regex!(r"; after (at least )?([\d,]+) similar steps").captures(words)?;
        let claimed = parse(&found[2]) as usize;
        let alike = self
            .alike_before(step)
            .filter(|other| other.kind == "request" || text(other, "from") == text(step, "from"));
        let count = alike
            .take_while(|other| !told.contains(&other.seq))
            .take(claimed + 1)
            .count();
        Some(count == claimed || count > claimed && found.get(1).is_some())
    }

    /// `40 such steps since the faults ended`. Requests count together, whichever client they come from.
    fn check_such(&self, step: &TraceEvent, words: &str) -> Option<bool> {
        let found = regex!(r"; ([\d,]+) such steps (since the faults ended|in the run)").captures(words)?;
        let start = match &found[2] {
            "in the run" => 0,
            _ => {
                self.0
                    .iter()
                    .rfind(|event| event.kind == "heal")
                    .expect("the faults ended")
                    .seq
            }
        };
        let alike = self.alike_before(step).take_while(|other| other.seq > start);
        let alike = alike.filter(|other| step.kind != "deliver" || text(other, "from") == text(step, "from"));
        Some(1 + alike.count() as u64 == parse(&found[1]))
    }

    /// `likewise n2 (#17)`: another node got this type of message from the same step.
    fn check_twins(&self, step: &TraceEvent, words: &str) -> Option<bool> {
        words.find("; likewise ")?;
        let origin = |arrival: &TraceEvent| (arrival.cause.map(|send| self.event(send).cause), text(arrival, "type"));
        let mut twins = list_twins(words).into_iter().map(|seq| self.event(seq));
        Some(twins.all(|twin| twin.node != step.node && twin.kind == step.kind && origin(twin) == origin(step)))
    }

    /// `answers c1: done (2 times)`, `(and 5 more like it)`: the clauses add up to the step's messages to clients.
    fn check_answers(&self, step: &TraceEvent, words: &str) -> Option<bool> {
        words.find("answers c")?;
        let mut claimed = 0;
        for rest in words.split("answers c").skip(1) {
            // The next clause begins with a verb.
            let clause = regex!(r"(, | and )[a-z]+s |; ").split(rest).next()?;
            claimed += match regex!(r"\((and )?(\d+) (?:times|more like it)\)").captures(clause) {
                Some(found) => parse(&found[2]) + u64::from(found.get(1).is_some()),
                None => 1,
            };
        }
        let reactions = self.reactions(step).into_iter();
        let sent = reactions.filter(|event| event.kind == "send" && text(event, "to").starts_with('c'));
        Some(sent.count() as u64 == claimed)
    }

    /// Folds a causal chain as `explain --why` does, and checks each `these 2 steps happen 9 times, the last at 1.5 s`.
    pub fn check_cycles(&self, chain: &[Sentence]) -> Vec<Claim> {
        let pattern = regex!(r"; (?:this happens|these (\d+) steps happen) (\d+) times[a-z ]*, the last at ([\d.]+) s");
        let mut claims = Vec::new();
        for sentence in fold_repeats(chain) {
            let Some(found) = pattern.captures(&sentence.text) else {
                continue;
            };
            let length = found.get(1).map_or(1, |length| parse(length.as_str()) as usize);
            let total = length * parse(&found[2]) as usize;
            // The count stands at the last step of the first round.
            let start = chain
                .iter()
                .position(|one| one.seq == sentence.seq)
                .expect("it is of the chain")
                + 1
                - length;
            let steps: Vec<&TraceEvent> = chain[start..]
                .iter()
                .take(total)
                .map(|one| self.event(one.seq))
                .collect();
            let repeats = steps
                .iter()
                .zip(&steps[length..])
                .all(|(one, next)| (one.node, one.client, &one.kind) == (next.node, next.client, &next.kind));
            let is_true = repeats && steps.len() == total && steps[total - 1].t == parse(&found[3].replace('.', ""));
            claims.push(Claim {
                sort: "cycle",
                is_true,
                sentence,
            });
        }
        claims
    }
}

/// Returns the steps that a sentence names after `likewise`.
fn list_twins(words: &str) -> Vec<u64> {
    let list = words
        .split("; ")
        .find(|note| note.starts_with("likewise "))
        .unwrap_or_default();
    regex!(r"#(\d+)")
        .captures_iter(list)
        .map(|found| parse(&found[1]))
        .collect()
}
