//! The subject of a search: a scenario with its overrides and an optional planted bug. This module loads subjects and
//! formats their replay commands.
//!
//! An *override* replaces one key of a scenario, as `--set cluster.nodes=5` does. A *planted bug* is a known mistake
//! in the *system*, the code under test, which `--bug` switches on.

use crate::error::LoadError;
use crate::input::{Input, Kind};
use crate::sweep::isolate::{Limits, PROCESS};
use glob::Pattern;
use squall_base::file_error::FileError;
use squall_base::program;
use squall_base::seed::format_seed;
use squall_base::shell::quote;
use squall_engine::internal::capsule::Capsule;
use squall_engine::internal::expectation::tags;
use squall_run::binding::{self, Origin};
use squall_run::follow_up::{CallPairs, FOLLOW_UP};
use squall_run::run::registry;
use squall_run::run::registry::Info;
use squall_run::system::PlantedBug;
use squall_run::verdict::{Failure, FailureKind};
use squall_run::{run, shorthands, watchdog};
use squall_scenario::scenario::{self, Builtin, Scenario};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

const FIRM: &str = "recovery.firm";

/// The scenario that is run when none is named.
pub const DEFAULT: &str = "storm";

/// Returns [`DEFAULT`], or the scenario that takes its place for the servers of a system file.
pub fn find_default(system: &Info) -> &'static str {
    let has_default = system.scenarios.iter().any(|builtin| builtin.name == DEFAULT);
    if has_default { DEFAULT } else { "swarm" }
}

/// The path of an override that a [`Loader`] replaces by one skip for each property that is specific to the scenario's
/// system. Its value is not read.
pub const GENERIC_ONLY: &str = "expect.generic-only";

/// Reads the text of a scenario file.
pub fn read_scenario(path: &Path) -> Result<String, FileError> {
    let input = Input::open(path)?.require(&[Kind::Scenario])?;
    input.read_without_marks("a scenario", scenario::MAX_TEXT)
}

/// Returns a warning if the overrides in `set` have left the scenario without any faults or states that must occur.
/// Its `[swarm]` section says which faults each seed draws, so overriding that drops the expectations that assume it.
fn warn_of_lost_expectations(scenario: &Scenario, set: &[(String, String)]) -> Option<String> {
    let expect = &scenario.expect;
    let changes_swarm = set.iter().any(|(path, _)| path.starts_with("swarm."));
    // A user who overrides `[expect]` has chosen what to expect. Skipping a property is no such choice.
    let user_expects = set
        .iter()
        .any(|(path, _)| path.starts_with("expect") && !path.starts_with("expect.skip"));
    let expects_nothing = expect.reach.is_empty() && expect.fired.iter().flatten().next().is_none();
    (scenario.swarm.is_some() && changes_swarm && expects_nothing && !user_expects).then(|| {
        format!(
            "nothing that `{}` expects is checked: its rates assume its own [swarm]; specify what must occur \
             with --set 'expect.fired=[{{ name = \"crash\", rate = \"1/50\" }}]'",
            scenario.name
        )
    })
}

/// Returns whether `name` is a glob over built-in scenarios. A path never is, because the shell has already expanded
/// it. In `TAG/GLOB`, a directory of that name takes precedence over the tag.
fn is_pattern(name: &str) -> bool {
    let (first, glob) = name.split_once('/').unwrap_or((name, name));
    let is_path = first.is_empty() || glob.contains(['/', '.']) || Path::new(first).exists();
    glob.contains(['*', '?', '[']) && !is_path
}

/// Returns whether the system file adds this override to the scenario `name` by itself, and the user has not given it.
fn is_declared(system: &Info, name: &str, pair: &(String, String)) -> bool {
    let Some(file) = binding::find_declaration(system.name) else {
        return false;
    };
    let is_builtin = system.scenario(name).is_ok();
    let added = if is_builtin { &file.stated } else { &file.defaults };
    added.contains(pair) && binding::list_given_overrides().iter().all(|(path, _)| *path != pair.0)
}

/// How a scenario came to be loaded.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Selection {
    /// The user has named it.
    ByName,
    /// It is one of many built-in scenarios: the user has given a pattern, or no name at all.
    InBulk,
}

/// Loads scenarios for one system, all with the same overrides and planted bug.
#[derive(Clone, Copy, Debug)]
pub struct Loader<'a> {
    /// The system whose built-in scenarios can be named, and which runs a file that names none.
    pub system: &'static Info,
    /// The overrides, by dotted path.
    pub set: &'a [(String, String)],
    /// The ID or name of the planted bug.
    pub bug: Option<&'a str>,
}

impl Loader<'_> {
    /// Creates a loader that changes nothing.
    pub fn new(system: &'static Info) -> Self {
        Self {
            system,
            set: &[],
            bug: None,
        }
    }

    /// Loads a scenario. A name that ends in `.toml` or contains `/` is a path. Any other is a built-in name, or else
    /// a file if there is one.
    ///
    /// # Errors
    /// Fails if there is no such scenario or bug, or the scenario is invalid.
    pub fn load(self, name: &str) -> Result<Subject, LoadError> {
        self.load_one(name, Selection::ByName)?.bound(Origin::Scenario)
    }

    /// Loads all built-in scenarios in order to describe them. They may lack what they need to run.
    ///
    /// # Errors
    /// Fails if one is invalid.
    pub fn list_builtin(self) -> Result<Vec<Subject>, LoadError> {
        self.system
            .scenarios
            .iter()
            .map(|builtin| self.load_one(builtin.name, Selection::InBulk))
            .collect()
    }

    /// Loads those of the named scenarios that have all the `tags`. With a tag and no name, it chooses among all
    /// built-in ones, including those that do not run by default.
    ///
    /// # Errors
    /// Fails if a scenario cannot be loaded, or if none has the tags.
    pub fn load_tagged(self, names: &[String], tags: &[String]) -> Result<Vec<Subject>, LoadError> {
        let subjects = if names.is_empty() && !tags.is_empty() {
            self.load_matching("*")?
        } else {
            self.load_all(names)?
        };
        Subject::keep_tagged(subjects, tags)
    }

    /// Returns the text of the file or the built-in scenario that `name` stands for.
    fn read_text(self, name: &str) -> Result<String, LoadError> {
        let path = Path::new(name);
        let is_path = name.contains('/')
            || path
                .extension()
                .is_some_and(|extension| extension.eq_ignore_ascii_case("toml"))
            || (self.system.scenario(name).is_err() && path.is_file());
        if is_path {
            let text = read_scenario(path)?;
            if scenario::has_key(&text, "process") {
                let what = format!("this is a system file, and no scenario: write --system {}", quote(name));
                return Err(FileError::bad(path, what).into());
            }
            return Ok(text);
        }
        // The name may be a built-in test of another system, which is selected by an option of its own. For example,
        // `glomers-3c` needs `--program`. Say so instead of calling the name unknown.
        if let Some(declared) = shorthands::find_declared()
            && self.system.scenario(name).is_err()
            && (declared.is_test)(name)
        {
            let system = declared.system;
            return Err(LoadError::Usage(format!(
                "`{name}` tests a {system}: name yours with --{system}"
            )));
        }
        Ok(self.system.scenario(name)?.text.to_owned())
    }

    /// Returns the values of a system file for the keys that neither the scenario `name` nor an override has.
    fn list_defaults(self, name: &str, text: &str) -> Vec<(String, String)> {
        let Some(file) = binding::find_declaration(self.system.name) else {
            return Vec::new();
        };
        if self.system.scenario(name).is_ok() {
            // A built-in text has the file's values already. But only an override wins over what a swarm draws, and
            // makes a generic scenario demand faults or situations.
            let is_swarm = scenario::has_key(text, "swarm");
            let mut stated = file.stated.clone();
            stated.retain(|(path, _)| is_swarm || ["expect.fired", "expect.reach"].contains(&path.as_str()));
            return stated;
        }
        let mut defaults = file.defaults.clone();
        defaults.retain(|(path, _)| !scenario::has_key(text, path) && self.set.iter().all(|(set, _)| set != path));
        defaults
    }

    /// Returns the value of `recovery.firm` by which the user's own deadlines hold, unless the scenario has it already.
    ///
    /// Those of a state machine were checked against its timeouts when they were read. Nothing is known of a program's,
    /// so Squall's estimates for it are minutes long, and would make a deadline meaningless.
    fn find_firm_deadlines(self, scenario: &Scenario, name: &str, text: &str) -> Option<Vec<String>> {
        if !binding::traits_of(scenario.known.system).has_files {
            return None;
        }
        let is_users = self.system.scenario(name).is_err();
        // The overrides of a stored run include those of its system file.
        let mut set = self.set.to_vec();
        set.retain(|pair| !is_declared(self.system, name, pair));
        let is_given = |key: &str| set.iter().any(|(path, _)| path == key) || is_users && scenario::has_key(text, key);
        let before = &scenario.recovery.firm_deadlines;
        let mut firm = scenario::DEADLINES.to_vec();
        firm.retain(|key| is_given(key) || before.iter().any(|known| known == key));
        (firm.len() > before.len() && !is_given(FIRM)).then(|| firm.into_iter().map(str::to_owned).collect())
    }

    /// Parses a scenario with its overrides, and collects its warnings.
    fn load_one(self, name: &str, selection: Selection) -> Result<Subject, LoadError> {
        let text = self.read_text(name)?;
        // Some overrides depend on the scenario, for example on the system that it names. So it is parsed without them
        // first, and again whenever some are added.
        let mut set = self.set.to_vec();
        set.retain(|(path, _)| path != GENERIC_ONLY);
        let is_generic_only = set.len() < self.set.len();
        set.splice(..0, self.list_defaults(name, &text));
        let mut scenario = scenario::parse(name, &text, &set, &self.system.known)?;
        if is_generic_only {
            let specific = registry::of(&scenario).specific_properties();
            set.extend(specific.map(|property| (scenario::SKIP_ALSO.to_owned(), property.to_owned())));
            scenario = scenario::parse(name, &text, &set, &self.system.known)?;
        }
        // Options such as `--node-count` stand for overrides. An explicit `--set` of the same key wins.
        let mut implied = shorthands::expand(&scenario).map_err(LoadError::Usage)?;
        implied.retain(|(path, _)| set.iter().all(|(explicit, _)| explicit != path));
        if !implied.is_empty() {
            set = [implied, set].concat();
            scenario = scenario::parse(name, &text, &set, &self.system.known)?;
        }
        if let Some(firm) = self.find_firm_deadlines(&scenario, name, &text) {
            set.retain(|(path, _)| path != FIRM);
            scenario = scenario::parse(name, &text, &set, &self.system.known)?;
            // As an override, it would show in the replay line, where nobody has given it.
            scenario.recovery.firm_deadlines = firm;
        }
        let bug = self.bug.map(|bug| registry::of(&scenario).bug(bug)).transpose()?;

        let mut warnings = Vec::new();
        for part_without_effect in scenario::idle(&scenario) {
            warnings.push(part_without_effect.located(name, &text, &set).to_string());
        }
        let mut unlocated = scenario::find_warnings(&scenario);
        // `expect.steady` checks what a system promises while there are no faults. A system that promises nothing gets
        // a warning only if the user has asked for this scenario.
        let is_chosen = selection == Selection::ByName;
        unlocated.extend(run::find_steady_warnings(&scenario, is_chosen));
        warnings.extend(unlocated.iter().map(|warning| warning.locate(name, &text, &set)));
        warnings.extend(warn_of_lost_expectations(&scenario, &set));
        if let Some(file) = binding::find_declaration(registry::of(&scenario).name) {
            warnings.extend(file.list_warnings(&scenario));
        }
        Ok(Subject {
            name: name.to_owned(),
            scenario,
            set,
            bug,
            isolated: None,
            stuck_after: watchdog::limit(),
            warnings,
        })
    }

    /// Loads the named scenarios, or the built-in ones that run by default. A name with `*`, `?` or `[…]` is
    /// a glob over the built-in names.
    ///
    /// # Errors
    /// Fails like [`load`](Self::load), or if a pattern is invalid or matches nothing.
    pub fn load_all(self, names: &[String]) -> Result<Vec<Subject>, LoadError> {
        if names.is_empty() {
            return self.load_defaults();
        }
        let mut subjects = Vec::new();
        for name in names {
            if is_pattern(name) {
                subjects.extend(self.load_matching(name)?);
            } else {
                subjects.push(self.load(name)?);
            }
        }
        // A scenario that is named twice is swept once.
        let mut seen = BTreeSet::new();
        subjects.retain(|subject| seen.insert(subject.name.clone()));
        Ok(subjects)
    }

    /// Loads the built-in scenarios that run when the user names none.
    fn load_defaults(self) -> Result<Vec<Subject>, LoadError> {
        let mut subjects = Vec::new();
        for builtin in self
            .system
            .scenarios
            .iter()
            .filter(|builtin| !self.is_on_request(builtin))
        {
            subjects.push(
                self.load_one(builtin.name, Selection::InBulk)?
                    .bound(Origin::Scenario)?,
            );
        }
        // The filter above goes by the name. The system may rule out more once it sees the loaded scenario.
        subjects.retain(|subject| run::runs_by_default(&subject.scenario));
        Ok(subjects)
    }

    /// Returns whether a scenario is a test of one workload, such as `glomers-3c`, which runs only if it is asked for.
    fn is_on_request(self, builtin: &Builtin) -> bool {
        shorthands::is_test(self.system.name, builtin.name)
    }

    /// Loads the built-in scenarios that match `GLOB` or `TAG/GLOB`. Fails if there are none.
    fn load_matching(self, pattern: &str) -> Result<Vec<Subject>, LoadError> {
        if let Some((tag, glob)) = pattern.split_once('/') {
            return Subject::keep_tagged(self.load_matching(glob)?, &[tag.to_owned()]);
        }
        let matcher = Pattern::new(pattern).map_err(|error| LoadError::Usage(format!("`{pattern}`: {error}")))?;
        // A pattern that spells out the start of a name, such as `glomers-3*`, also gets the scenarios that run only on
        // request. One that starts with a wildcard does not.
        let is_request = pattern.starts_with(char::is_alphabetic);
        let matched = self
            .system
            .scenarios
            .iter()
            .filter(|builtin| matcher.matches(builtin.name) && (is_request || !self.is_on_request(builtin)));
        let subjects: Vec<Subject> = matched
            .map(|builtin| self.load_one(builtin.name, Selection::InBulk)?.bound(Origin::Scenario))
            .collect::<Result<_, _>>()?;
        if subjects.is_empty() {
            let list = program::named("`squall list scenarios`");
            return Err(LoadError::Usage(format!(
                "no built-in scenario matches `{pattern}`; {list} shows them"
            )));
        }
        Ok(subjects)
    }
}

/// A scenario that is ready to run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subject {
    /// The built-in name or path, as given on the command line.
    pub name: String,
    /// The scenario, overrides applied.
    pub scenario: Scenario,
    /// The `--set` overrides.
    pub set: Vec<(String, String)>,
    /// The planted bug.
    pub bug: Option<&'static PlantedBug>,
    /// The per-run limits, if each run has its own process.
    pub isolated: Option<Limits>,
    /// The processor time after which a run that stays in one event is stuck.
    pub stuck_after: Duration,
    /// What the user must know before the first run, each with its location and a remedy.
    pub warnings: Vec<String>,
}

impl Subject {
    /// Returns the subject of a capsule, which is a stored run with all its inputs.
    pub fn of_capsule(capsule: &Capsule) -> Self {
        Self {
            name: capsule.origin.scenario.clone(),
            scenario: capsule.scenario.clone(),
            set: Vec::new(),
            bug: capsule.bug,
            isolated: None,
            stuck_after: watchdog::limit(),
            warnings: Vec::new(),
        }
    }

    /// Finds what the scenario's runs need from outside, such as the file that `--program` names. `origin` says where
    /// the scenario was read from.
    ///
    /// # Errors
    /// Fails if something is missing or unfit.
    pub fn bound(mut self, origin: Origin) -> Result<Self, LoadError> {
        let own = self.scenario.known.system;
        // Giving an option that only one system has, such as `--program`, chooses that system.
        if let Some(chosen) = binding::find_chosen_system().filter(|chosen| chosen.name != own) {
            return Err(LoadError::Usage(format!(
                "an option is for the system {}, but `{}` is for {own}: remove that option, or name a scenario of \
                 that system without --system",
                chosen.name,
                squall_base::plain::line(&self.name)
            )));
        }
        binding::bind(&mut self.scenario, origin).map_err(LoadError::Unbound)?;
        Ok(self)
    }

    /// Keeps the subjects that have all the `wanted` tags.
    ///
    /// # Errors
    /// Fails if no subject matches.
    pub fn keep_tagged(mut subjects: Vec<Self>, wanted: &[String]) -> Result<Vec<Self>, LoadError> {
        if wanted.is_empty() {
            return Ok(subjects);
        }
        let all: BTreeSet<&str> = subjects.iter().flat_map(|subject| tags(&subject.scenario)).collect();
        if let Some(unknown) = wanted.iter().find(|tag| !all.contains(tag.as_str())) {
            let all: Vec<&str> = all.into_iter().collect();
            let meant =
                scenario::nearest(unknown, &all).map_or_else(String::new, |near| format!(" (did you mean `{near}`?)"));
            let list = program::named("`squall list tags`");
            return Err(LoadError::Usage(format!(
                "none of these scenarios has the tag `{unknown}`{meant}; {list} shows all"
            )));
        }
        subjects.retain(|subject| {
            let tags = tags(&subject.scenario);
            wanted.iter().all(|tag| tags.contains(tag.as_str()))
        });
        if subjects.is_empty() {
            return Err(LoadError::Usage(format!(
                "no scenario has all the tags {}",
                wanted.join(", ")
            )));
        }
        Ok(subjects)
    }

    /// Returns the scenario's path, or `None` for a built-in scenario.
    pub fn file(&self) -> Option<String> {
        registry::of(&self.scenario)
            .scenario(&self.name)
            .is_err()
            .then(|| self.name.clone())
    }

    /// Returns the subject with the spin loops that a real timer has found in one of its runs, if there are any. That
    /// run is then the same without the timer.
    pub fn with_loops(&self, loops: Option<&str>) -> Cow<'_, Self> {
        let Some(loops) = loops else {
            return Cow::Borrowed(self);
        };
        let mut subject = self.clone();
        watchdog::set_loops(&mut subject.scenario, loops);
        subject.note_override(watchdog::LOOPS.path(), loops.to_owned());
        Cow::Owned(subject)
    }

    /// Returns the subject of a run that a sweep has made of this one, which differs if the run was a follow-up.
    pub fn with_follow_up(&self, pairs: Option<&CallPairs>) -> Cow<'_, Self> {
        let Some(pairs) = pairs else {
            return Cow::Borrowed(self);
        };
        let mut subject = self.clone();
        pairs.write(&mut subject.scenario);
        subject.note_override(FOLLOW_UP.path(), pairs.to_string());
        Cow::Owned(subject)
    }

    fn note_override(&mut self, key: String, value: String) {
        self.set.retain(|(earlier, _)| *earlier != key);
        self.set.push((key, value));
    }

    /// Returns the shell command that replays a seed.
    pub fn replay_line(&self, seed: u64) -> String {
        format!(
            "{} run {} --seed {}{}",
            program::name(),
            quote(&self.name),
            format_seed(seed),
            self.format_options()
        )
    }

    /// Formats all options on which a run's verdict depends, each preceded by a space.
    fn format_options(&self) -> String {
        let mut options = self.changes_line() + &system_option(&self.scenario);
        if self.stuck_after != watchdog::LIMIT_DEFAULT {
            let _ = write!(options, " --stuck-after {}ms", self.stuck_after.as_millis());
        }
        options
    }

    /// Returns the command that replays a failing seed, with `--isolate` if its limits may be the cause. For
    /// non-determinism it is a sweep, since only that runs the seed twice and compares.
    pub fn replay_of(&self, seed: u64, failure: &Failure) -> String {
        if failure.kind == FailureKind::NonDeterminism {
            let program = program::name();
            let name = quote(&self.name);
            let seed = format_seed(seed);
            let options = self.format_options();
            return format!("{program} sweep {name} --seeds {seed}+1 --verify-determinism all{options}");
        }
        self.with_loops(failure.spin_loops.as_deref()).replay_line(seed)
            + &self.find_limits_behind(failure).map(format_limits).unwrap_or_default()
    }

    /// Returns the limits of an isolated run, if it might not have had this failure without them.
    ///
    /// Code that is refused memory may fail in any way. That is likely enough if the user has chosen the cap, or if the
    /// nodes are ordinary programs. Other code aborts at the default cap, which is a failure of its process.
    pub fn find_limits_behind(&self, failure: &Failure) -> Option<Limits> {
        let limits = self.isolated?;
        let has_programs = run::find_sandbox(&self.scenario).is_some();
        (failure.property == PROCESS || limits.memory != Limits::DEFAULT.memory || has_programs).then_some(limits)
    }

    /// Formats the `--set` and `--bug` options, each preceded by a space.
    pub fn changes_line(&self) -> String {
        let mut line = format_overrides(registry::of(&self.scenario), &self.name, &self.set);
        if let Some(bug) = self.bug {
            let _ = write!(line, " --bug {}", bug.id);
        }
        line
    }
}

/// Formats the overrides of the scenario `name` as options, each with a leading space. A command names the system file,
/// and must not repeat what that adds: a deadline would then be the user's own, and so be firm.
pub fn format_overrides(system: &Info, name: &str, set: &[(String, String)]) -> String {
    let given = set.iter().filter(|pair| !is_declared(system, name, pair));
    let options = given.map(|(key, value)| match key.as_str() {
        scenario::SKIP_ALSO => format!(" --skip-property {}", quote(value)),
        _ => format!(" --set {}", quote(&format!("{key}={value}"))),
    });
    options.collect()
}

/// Formats the options that select a scenario's system, each with a leading space: the system's own, or `--system`, or
/// none for the default system.
pub fn system_option(scenario: &Scenario) -> String {
    if let Some(file) = binding::find_declaration(scenario.known.system) {
        return format_option(("system", &file.path));
    }
    let own: String = binding::list_options(scenario).map(format_option).collect();
    if !own.is_empty() {
        return own;
    }
    system_named(scenario).map_or_else(String::new, |name| format!(" --system {}", quote(&name)))
}

fn format_option((name, value): (&str, &str)) -> String {
    if binding::is_switch(name) {
        return format!(" --{name}");
    }
    format!(" --{name} {}", quote(value))
}

/// Formats the command that does `verb` with a stored run. It repeats the system's own options that the user has
/// given, since the run may need them.
pub fn format_command(verb: &str, file: &str) -> String {
    let settings = registry::all().into_iter().flat_map(|system| system.known.settings);
    let given = settings.filter_map(|setting| Some((setting.name, binding::find_given(setting.name)?)));
    let described = binding::find_given_declaration().map(|path| ("system", path));
    let options: String = given.chain(described).map(format_option).collect();
    format!("{} {verb} {}{options}", program::name(), quote(file))
}

/// Returns the name of a scenario's system unless it is the default.
pub fn system_named(scenario: &Scenario) -> Option<String> {
    let name = scenario.known.system;
    (name != registry::default().name).then(|| name.to_owned())
}

/// Formats `limits` as command-line options, each preceded by a space.
pub fn format_limits(limits: Limits) -> String {
    let mut line = " --isolate".to_owned();
    if limits.time != Limits::DEFAULT.time {
        line += &format!(" --run-time {}ms", limits.time.as_millis());
    }
    if limits.memory != Limits::DEFAULT.memory {
        line += &format!(" --run-memory {}MiB", limits.memory >> 20);
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replay_line_holds_all_that_is_not_default() {
        raft_kv::known();
        let set = vec![("cluster.nodes".to_owned(), "[3, 5]".to_owned())];
        let loader = Loader {
            set: &set,
            bug: Some("halfquorum"),
            ..Loader::new(registry::default())
        };
        let subject = loader.load("calm").unwrap();
        assert_eq!(
            subject.replay_line(1015),
            "squall run calm --seed 0x00000000000003f7 --set cluster.nodes='[3, 5]' --bug Q1"
        );
    }

    #[test]
    fn a_pattern_stands_for_the_built_in_scenarios_that_it_matches() {
        raft_kv::known();
        let names = |pattern: &str| {
            let loaded = Loader::new(registry::default()).load_all(&[pattern.to_owned()]);
            loaded.map(|subjects| subjects.into_iter().map(|subject| subject.name).collect::<Vec<_>>())
        };
        let net = names("net/*").unwrap();
        assert!(
            net.contains(&"lossy-network".to_owned()) && !net.contains(&"calm".to_owned()),
            "{net:?}"
        );
        let partitions = names("*-partition").unwrap();
        assert!(
            partitions.len() > 1 && partitions.iter().all(|name| name.ends_with("-partition")),
            "{partitions:?}"
        );
        assert!(
            names("nothing-*")
                .unwrap_err()
                .to_string()
                .contains("no built-in scenario matches")
        );
        assert!(names("[").unwrap_err().to_string().starts_with("`[`: "));
    }

    #[test]
    fn tags_choose_the_scenarios_that_have_all_of_them() {
        raft_kv::known();
        let chosen = |tags: &[&str]| {
            let wanted: Vec<String> = tags.iter().map(|tag| (*tag).to_owned()).collect();
            let all = Loader::new(registry::default()).load_all(&[])?;
            let chosen = Subject::keep_tagged(all, &wanted)?;
            Ok::<_, LoadError>(chosen.into_iter().map(|subject| subject.name).collect::<Vec<_>>())
        };
        let bank = chosen(&["bank"]).unwrap();
        assert_eq!(bank, ["bank-sagas"]);
        let (wide, narrow) = (chosen(&["crash"]).unwrap(), chosen(&["crash", "membership"]).unwrap());
        assert!(
            !narrow.is_empty() && narrow.len() < wide.len(),
            "{narrow:?} of {wide:?}"
        );
        let refused = chosen(&["menbership"]).unwrap_err().to_string();
        assert!(refused.contains("did you mean `membership`?"), "{refused}");
        assert!(
            chosen(&["bank", "lock"])
                .unwrap_err()
                .to_string()
                .contains("all the tags bank, lock")
        );
    }

    #[test]
    fn another_system_than_the_usual_is_named() {
        raft_kv::known();
        let mut subject = Loader::new(registry::default()).load("calm").unwrap();
        subject.scenario.known.system = "another one";
        assert_eq!(system_option(&subject.scenario), " --system 'another one'");
    }

    #[test]
    fn limits_are_said_again_where_they_are_not_the_usual_ones() {
        assert_eq!(format_limits(Limits::DEFAULT), " --isolate");
        let limits = Limits {
            time: Duration::from_secs(2),
            memory: 1 << 30,
        };
        assert_eq!(
            format_limits(limits),
            " --isolate --run-time 2000ms --run-memory 1024MiB"
        );
    }
}
