//! The definition of a sweep: the first line of its journal, and what its workers and its shards are given.
//!
//! A *sweep* runs many seeds of some *subjects*, which are scenarios with the user's overrides. Its *journal* is the
//! file from which it is resumed, and a *shard* is one machine's part of its seeds.
//!
//! *Conformance checks* are properties that notice a change of behaviour even if it does no harm. They cost time, so a
//! long sweep makes them on a sample of its seeds.

use crate::code::{Code, PROGRAM_HASH, build, find_program};
use crate::commit;
use crate::error::LoadError;
use crate::subject::{self, Subject, format_limits};
use crate::sweep::isolate::Limits;
use crate::sweep::schedule::look_up_shares;
use crate::sweep::{Seeds, SweepState};
use serde::{Deserialize, Serialize};
use squall_base::names::is_conformance;
use squall_base::shell::quote;
use squall_base::{TOOL, plain, program};
use squall_engine::internal::capsule::system_text;
use squall_run::binding::{Origin, traits_of};
use squall_run::follow_up::FOLLOW_UP;
use squall_run::run::registry;
use squall_run::run::registry::Info;
use squall_scenario::scenario::{self, Scenario};
use xxhash_rust::xxh3::xxh3_64;

/// The schema of the first line.
const SCHEMA: &str = "squall-journal/1";

/// The first line of a journal, which defines the sweep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Header {
    /// `squall-journal/1`.
    schema: String,
    /// The name and version of the tool that wrote this.
    tool: String,
    /// The hash of the binary. A different build may run the same seeds differently.
    build: String,
    /// Git's commit in the directory in which the sweep began. This is not part of the sweep's identity.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    commit: Option<String>,
    /// The commit of Squall.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tool_commit: Option<String>,
    /// The scenarios being swept.
    pub(super) scenarios: Vec<JournalScenario>,
    /// The seeds to run for each scenario.
    pub seeds: Seeds,
    /// The seeds of the whole sweep, if this is a shard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub whole: Option<Seeds>,
    /// How many seeds each scenario gets in a round, if the sweep shares its time by yield. Otherwise each gets one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    shares: Vec<u32>,
    /// Whether a round with shares begins with one run of each scenario. The numbers of the runs depend on it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    each_first: bool,
    /// The positions of the scenarios whose first three seeds run early. The numbers of the runs depend on it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    early: Vec<usize>,
    /// The position of the scenario of each of the first runs in a round. The numbers of the runs depend on it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    opening: Vec<usize>,
    /// The positions of the scenarios whose runs may get follow-ups. The numbers of the runs depend on it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    followed: Vec<usize>,
    /// The planned number of runs without follow-ups, if the scenarios have shares and no time limits the sweep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    runs: Option<u64>,
    /// The planted bug's id.
    bug: Option<String>,
    /// One in this many seeds is run twice.
    pub verify_every: u64,
    /// One in this many seeds gets the conformance checks, or none if it is 0. If absent, all do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conformance_every: Option<u64>,
    /// The sweep stops after this many distinct failure signatures.
    pub max_fail: usize,
    /// The per-run limits, if each run has its own process.
    pub isolated: Option<Limits>,
    /// Whether failures are shrunk at the end. This is not part of the sweep's identity.
    pub shrinks: bool,
}

/// How a sweep treats its runs. By default it runs each seed once, in this process, and never stops early.
#[derive(Clone, Copy, Debug, Default)]
pub struct SweepRules {
    /// One in this many seeds is run twice; 0 for none.
    pub verify_every: u64,
    /// The sweep stops after this many distinct failure signatures; 0 for no limit.
    pub max_fail: usize,
    /// The per-run limits, if each run has its own process.
    pub isolated: Option<Limits>,
}

/// A scenario of a sweep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct JournalScenario {
    /// The built-in name or path, as given on the command line.
    name: String,
    /// The scenario as TOML, with overrides applied.
    toml: String,
    /// The hash of `toml`.
    hash: String,
    /// The `--set` overrides.
    set: Vec<(String, String)>,
}

impl JournalScenario {
    fn of(subject: &Subject) -> Self {
        let toml = subject.scenario.to_toml();
        Self {
            name: subject.name.clone(),
            hash: hash(toml.as_bytes()),
            toml,
            set: subject.set.clone(),
        }
    }
}

pub(crate) fn hash(bytes: &[u8]) -> String {
    format!("{:016x}", xxh3_64(bytes))
}

/// Returns a hash of the code that runs these scenarios: this binary, and any program that an option names.
pub fn identify_code<'a>(scenarios: impl IntoIterator<Item = &'a Scenario>) -> String {
    let mut programs = Vec::new();
    for scenario in scenarios {
        programs.extend(
            scenario
                .settings
                .get(&scenario.known, PROGRAM_HASH)
                .map(|hash| format!("{hash:?}")),
        );
    }
    programs.dedup();
    match programs.is_empty() {
        true => build(),
        false => hash((build() + &programs.concat()).as_bytes()),
    }
}

impl Header {
    /// Creates the header of a new sweep.
    pub fn new(subjects: &[Subject], seeds: &Seeds, rules: SweepRules) -> Self {
        Self {
            build: build(),
            commit: commit::here(),
            tool_commit: program::commit().map(str::to_owned),
            ..Self::transient(subjects, seeds, rules)
        }
    }

    /// Creates a header that only this process and its workers see. It names no build, because hashing an unoptimised
    /// binary with its debug information takes seconds.
    pub fn transient(subjects: &[Subject], seeds: &Seeds, rules: SweepRules) -> Self {
        let SweepRules {
            verify_every,
            max_fail,
            isolated,
        } = rules;
        Self {
            schema: SCHEMA.to_owned(),
            tool: TOOL.to_owned(),
            build: String::new(),
            commit: None,
            tool_commit: None,
            scenarios: subjects.iter().map(JournalScenario::of).collect(),
            seeds: seeds.clone(),
            whole: None,
            shares: Vec::new(),
            each_first: false,
            early: Vec::new(),
            opening: Vec::new(),
            followed: Vec::new(),
            runs: None,
            bug: subjects
                .iter()
                .find_map(|subject| subject.bug)
                .map(|bug| bug.id.to_owned()),
            verify_every,
            conformance_every: None,
            max_fail,
            isolated,
            shrinks: true,
        }
    }

    /// Gives more seeds to the scenarios that find more bugs, by the table that their system has measured. This is for
    /// a sweep that only time limits.
    pub fn share_by_yield(&mut self, subjects: &[Subject]) {
        let scenarios: Vec<Scenario> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
        self.shares = look_up_shares(&scenarios);
        self.each_first = true;
    }

    /// Shares the runs [by yield](Self::share_by_yield), and begins each round with the scenarios that have these
    /// names. Unless time limits the sweep, it has one round.
    pub fn plan_rounds(&mut self, subjects: &[Subject], opening: &[&str], is_timed: bool) {
        self.share_by_yield(subjects);
        let find = |name: &&str| subjects.iter().position(|subject| subject.name == *name);
        self.opening = opening.iter().filter_map(find).collect();
        self.followed = Vec::from_iter((0..subjects.len()).filter(|index| is_followed(&subjects[*index])));
        self.runs = (!is_timed).then(|| self.shares.iter().copied().map(u64::from).sum());
    }

    /// Sets the sample: one seed in `every` gets the conformance checks, or no seed if it is 0. `None` chooses the
    /// default.
    ///
    /// # Errors
    /// Fails if that leaves out the only properties that were asked for.
    pub fn sample_conformance(&mut self, subjects: &[Subject], every: Option<u64>) -> Result<(), LoadError> {
        let has_any = list_properties(subjects).any(is_conformance);
        let has_only = has_any && list_properties(subjects).all(is_conformance);
        // If there are no other properties, a seed outside the sample would be checked for nothing.
        let every = every.unwrap_or_else(|| if has_only { 1 } else { self.choose_conformance() });
        if has_only && every == 0 {
            return Err(LoadError::Usage(
                "with --conformance off, this sweep would check no property: leave the option out, or add other \
                 properties to expect.properties"
                    .to_owned(),
            ));
        }
        // An absent value means "all seeds", and is also right if there is nothing to sample.
        self.conformance_every = (has_any && every != 1).then_some(every);
        Ok(())
    }

    /// Returns [`Self::conformance_every`] as it holds for these seeds: 0 in a shard that has none of the sample.
    pub fn own_sample(&self) -> Option<u64> {
        let every = self.conformance_every?;
        let (Some(Seeds::Range { first: origin, .. }), Seeds::Range { first, count }) = (&self.whole, &self.seeds)
        else {
            return Some(every);
        };
        // The sample counts from the first seed of the whole sweep. With seeds 0, 20, 40, … in it, a shard that starts
        // at 25 is 5 past the last, and needs more than 15 seeds to include the next.
        let past = first.wrapping_sub(*origin).checked_rem(every).unwrap_or(0);
        let has_sampled_seed = past == 0 || every - past < *count;
        Some(if has_sampled_seed { every } else { 0 })
    }

    /// Formats the argument of `--conformance`.
    pub(crate) fn format_conformance(&self) -> String {
        format_sample(self.conformance_every.unwrap_or(1))
    }

    /// Returns the default sample. All seeds are checked in a short sweep, where a sample would save little, and with a
    /// planted bug, where the user wants to know which checks find it.
    fn choose_conformance(&self) -> u64 {
        let is_short = self.whole.as_ref().unwrap_or(&self.seeds).count() <= CONFORMANCE_SEEDS_MAX;
        if is_short || self.bug.is_some() {
            1
        } else {
            CONFORMANCE_DEFAULT
        }
    }

    /// Returns the state in which the sweep starts.
    pub fn begin(&self) -> SweepState {
        SweepState::new(self.scenarios.len())
            .with_shares(&self.shares, self.each_first)
            .with_early(&self.early)
            .with_opening(&self.opening, self.runs)
            .with_follow_ups(&self.followed)
            .with_conformance(
                self.conformance_every.unwrap_or(1),
                self.whole.as_ref().unwrap_or(&self.seeds),
            )
    }

    /// Loads the subjects that the header describes.
    ///
    /// # Errors
    /// Fails if a scenario is invalid.
    pub fn subjects(&self, system: &Info) -> Result<Vec<Subject>, LoadError> {
        let known = system.known;
        let mut subjects = Vec::new();
        for swept in &self.scenarios {
            // The stored text has the overrides applied already. They are passed again for a scenario in which each
            // seed draws its own settings, since they must also win over those.
            let mut scenario = scenario::parse_stored(&swept.name, &swept.toml, &swept.set, &known)?;
            system_text::replace_by_hash(&mut scenario);
            let bug = self
                .bug
                .as_deref()
                .map(|bug| registry::of(&scenario).bug(bug))
                .transpose()?;
            subjects.push(Subject {
                name: swept.name.clone(),
                scenario,
                set: swept.set.clone(),
                bug,
                isolated: self.isolated,
                stuck_after: squall_run::watchdog::limit(),
                warnings: Vec::new(),
            });
        }
        Ok(subjects)
    }

    /// Loads the subjects in order to run them, and finds what they need from outside, such as the program under test.
    ///
    /// # Errors
    /// Fails also if what the runs need from outside is missing or has changed.
    pub fn subjects_to_run(&self, system: &Info) -> Result<Vec<Subject>, LoadError> {
        let subjects = self.subjects(system)?.into_iter();
        subjects.map(|subject| subject.bound(Origin::Sweep)).collect()
    }

    /// Describes the first way in which `other` differs, to follow the words "a sweep": `with --max-fail 0, not 1`.
    pub(super) fn difference(&self, other: &Self) -> Option<String> {
        if self.format_names() != other.format_names() {
            return Some(format!(
                "of the scenarios {}, not {}",
                other.format_names(),
                self.format_names()
            ));
        }
        let mut pairs = self.scenarios.iter().zip(&other.scenarios);
        if let Some((swept, _)) = pairs.find(|(one, other)| one.hash != other.hash || one.set != other.set) {
            return Some(format!("of the scenario `{}` with different settings", swept.name));
        }
        // A list of seeds is described only by its length, so the loop below would miss this difference.
        if self.seeds != other.seeds && self.format_seeds() == other.format_seeds() {
            return Some("of different seeds".to_owned());
        }
        for ((what, ours), (_, theirs)) in self.describe_options().into_iter().zip(other.describe_options()) {
            if ours != theirs {
                return Some(format!("{what} {theirs}, not {ours}"));
            }
        }
        None
    }

    fn format_names(&self) -> String {
        let names: Vec<&str> = self.scenarios.iter().map(|swept| &*swept.name).collect();
        names.join(", ")
    }

    fn format_seeds(&self) -> String {
        match &self.seeds {
            Seeds::Range { first, count } => format!("{count} from {first} up"),
            Seeds::List(seeds) => format!("a list of {}", seeds.len()),
        }
    }

    /// Returns the options that belong to a sweep's identity: the words that introduce each, and its value.
    fn describe_options(&self) -> [(&'static str, String); 6] {
        let bug = self.bug.clone().unwrap_or_else(|| "none".to_owned());
        let limits = self
            .isolated
            .map_or_else(|| "off".to_owned(), |limits| limits.to_string());
        [
            ("with the planted bug", bug),
            ("of the seeds", self.format_seeds()),
            ("with --verify-determinism", format!("1/{}", self.verify_every)),
            ("with --conformance", self.format_conformance()),
            ("with --max-fail", self.max_fail.to_string()),
            ("with --isolate", limits),
        ]
    }

    /// Describes the first difference between this sweep and `other`, ignoring seeds, and the sample of the conformance
    /// checks, whose default depends on their number.
    pub fn apart_from_seeds(&self, other: &Self) -> Option<String> {
        let same_seeds = Self {
            seeds: self.seeds.clone(),
            conformance_every: self.conformance_every,
            ..other.clone()
        };
        // Compare the builds first. Two builds may store the same scenario differently, which would be misreported as a
        // difference in its settings.
        let ours = self.writer();
        let theirs = other.writer();
        if ours != theirs {
            return Some(format!(
                "by {theirs}, not {ours}, and the runs of two builds may differ"
            ));
        }
        self.difference(&same_seeds)
    }

    /// Returns the header without what only its reports need.
    #[must_use]
    pub fn without_commits(&self) -> Self {
        Self {
            commit: None,
            tool_commit: None,
            ..self.clone()
        }
    }

    /// Names the code that ran the sweep of `subjects`.
    pub fn code(&self, subjects: &[Subject]) -> Code {
        Code {
            commit: self.commit.clone(),
            program: subjects.iter().find_map(|subject| find_program(&subject.scenario)),
            build: self.build.clone(),
            tool: self.tool.clone(),
            tool_commit: self.tool_commit.clone(),
        }
    }

    /// Names the binary that ran the sweep.
    fn writer(&self) -> String {
        plain::line(&format!("{} (build {})", self.tool, self.build)).to_string()
    }

    /// Names the binary that ran the sweep, unless it is this one. Only that binary can run the sweep's seeds again.
    pub fn other_writer(&self) -> Option<String> {
        (self.tool != TOOL || self.build != build()).then(|| self.writer())
    }

    /// Returns the most runs that the sweep makes, or `None` if only time limits it.
    pub fn runs(&self) -> Option<u64> {
        Some(self.count_seeds()? + self.begin().count_slots())
    }

    /// Returns the planned number of runs without follow-ups, or `None` if only time limits the sweep.
    pub fn count_seeds(&self) -> Option<u64> {
        self.runs.or(self.seeds.runs(self.scenarios.len()))
    }

    /// Returns the command line for this sweep, without its seeds.
    pub fn line(&self, system: &Info) -> String {
        let mut line = format!("{} sweep", program::name());
        let builtin_names = system.scenarios.iter().map(|builtin| builtin.name);
        let sweeps_all_builtin = self.scenarios.iter().map(|swept| &*swept.name).eq(builtin_names);
        if !sweeps_all_builtin {
            for swept in &self.scenarios {
                line = line + " " + &quote(&swept.name);
            }
        }
        // A command line gives all its scenarios the same overrides.
        line += &subject::format_overrides(system, &self.scenarios[0].name, &self.scenarios[0].set);
        if let Some(bug) = &self.bug {
            line += &format!(" --bug {bug}");
        }
        // If this build cannot load the scenarios, the line goes without the options that depend on them.
        let subjects = self.subjects(system).unwrap_or_default();
        if let Some(subject) = subjects.first() {
            line += &subject::system_option(&subject.scenario);
        }
        match self.verify_every {
            // The default needs no option.
            VERIFY_DEFAULT => {}
            0 => line += " --verify-determinism off",
            every => line += &format!(" --verify-determinism 1/{every}"),
        }
        // The line is for the binary that ran the sweep. If that is another one and has recorded no sample, it may be
        // too old to know `--conformance`.
        let knows_option = self.conformance_every.is_some() || self.other_writer().is_none();
        // Give the option even at its default, since that depends on the number of seeds, which the caller will add.
        if knows_option && list_properties(&subjects).any(is_conformance) {
            line += &format!(" --conformance {}", self.format_conformance());
        }
        line + &format!(" --max-fail {}", self.max_fail) + &self.isolated.map(format_limits).unwrap_or_default()
    }

    /// Parses the first line and checks that this build wrote it.
    pub fn parse(line: &[u8]) -> Result<Header, String> {
        let header = Self::parse_any_build(line)?;
        if header.other_writer().is_some() {
            return Err(format!(
                "it was written by a different build of {}, whose runs may differ: use that binary, or sweep these seeds \
                 again",
                program::name()
            ));
        }
        Ok(header)
    }

    /// Parses the first line for a command that adds no runs to the sweep.
    pub fn parse_any_build(line: &[u8]) -> Result<Header, String> {
        #[derive(Deserialize)]
        struct Writer {
            schema: String,
            tool: String,
        }
        let no_journal = |error| format!("this is not a sweep journal: {error}");
        // Read the version alone first, so that a journal of another version is not called damaged.
        let writer: Writer = serde_json::from_slice(line).map_err(no_journal)?;
        if writer.schema != SCHEMA {
            return Err(format!(
                "it was written by {} as {}, but this is {TOOL} with {SCHEMA}: use that version",
                writer.tool, writer.schema
            ));
        }
        let header: Header = serde_json::from_slice(line).map_err(no_journal)?;
        if header.scenarios.is_empty() {
            return Err("it names no scenario".to_owned());
        }
        if header
            .scenarios
            .iter()
            .any(|swept| swept.hash != hash(swept.toml.as_bytes()))
        {
            return Err("a scenario in it has been changed".to_owned());
        }
        Ok(header)
    }
}

/// By default, one in this many seeds is run twice.
pub const VERIFY_DEFAULT: u64 = 20;

fn is_followed(subject: &Subject) -> bool {
    let known = &subject.scenario.known;
    let unfollowed = traits_of(known.system).unfollowed_scenarios;
    known.settings.iter().any(|it| it.name == FOLLOW_UP.name) && !unfollowed.contains(&subject.name.as_str())
}

fn list_properties(subjects: &[Subject]) -> impl Iterator<Item = &str> {
    let lists = subjects.iter().map(|subject| &subject.scenario.expect.properties);
    lists.flatten().map(String::as_str)
}

/// By default, one in this many seeds gets the conformance checks, in a sweep of more than [`CONFORMANCE_SEEDS_MAX`].
const CONFORMANCE_DEFAULT: u64 = 20;
const CONFORMANCE_SEEDS_MAX: u64 = 100;

/// Formats a share of the seeds as on the command line.
pub fn format_sample(every: u64) -> String {
    match every {
        0 => "off".to_owned(),
        1 => "all".to_owned(),
        _ => format!("1/{every}"),
    }
}
