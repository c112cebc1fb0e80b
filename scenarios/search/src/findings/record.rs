//! The record of a finding: all that is needed to make its run again, on other code and on another day.

use super::program::{is_other_program, list_program_files};
use crate::code::PROGRAM_HASH;
use crate::error::LoadError;
use crate::store::failures::folder_name;
use crate::store::header::{hash, identify_code};
use crate::subject::{self, Loader, Subject};
use crate::sweep::isolate::{GivenLimits, Limits, PROCESS};
use serde::{Deserialize, Serialize};
use serde_json::json;
use squall_base::seed::{format_seed, parse_seed};
use squall_engine::internal::capsule::system_text;
use squall_run::binding::{self, Origin};
use squall_run::run::registry;
use squall_run::run::registry::Info;
use squall_run::verdict::{Failure, FailureKind};
use squall_run::watchdog;
use squall_scenario::scenario::{self, Scenario};
use std::time::Duration;
use toml::Table;

/// The format that this version reads and writes.
const SCHEMA: &str = "squall-failure/1";

/// The arguments that reproduce a failure's run, apart from its seed.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ReplaySpec {
    /// The scenario's built-in name or path, as given on the command line.
    pub scenario: String,
    /// The `--set` overrides.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub set: Vec<(String, String)>,
    /// The planted bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bug: Option<String>,
    /// The system, unless it is the program's first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub system: Option<String>,
    /// The values of the system's own options.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub options: Vec<(String, String)>,
}

impl ReplaySpec {
    /// Returns the arguments that load `subject`.
    pub fn of(subject: &Subject) -> Self {
        Self {
            scenario: subject.name.clone(),
            set: subject.set.clone(),
            bug: subject.bug.map(|bug| bug.id.to_owned()),
            system: subject::system_named(&subject.scenario),
            options: binding::list_options(&subject.scenario)
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect(),
        }
    }

    /// Converts a run from a campaign's ledger.
    pub fn of_known(run: &crate::campaign::RunSpec) -> Self {
        Self {
            scenario: run.scenario.clone(),
            set: run.set.clone(),
            bug: run.bug.clone(),
            ..Self::default()
        }
    }

    /// Returns the system that is named, or else `usual`.
    fn find_system(&self, usual: &'static Info) -> Result<&'static Info, LoadError> {
        let named = self.system.as_deref().map(registry::find).transpose();
        let remedy = "If a system file describes it, add --system FILE.toml";
        let named = named.map_err(|error| LoadError::Usage(format!("{error}. {remedy}")))?;
        Ok(named.unwrap_or(usual))
    }

    /// Loads the scenario as its file has it today.
    pub fn load(&self, usual: &'static Info) -> Result<Subject, LoadError> {
        let as_override = |(name, value): &(String, String)| {
            // A switch such as `--native` sets a flag, which takes no quotes.
            let written = if binding::is_switch(name) {
                value.clone()
            } else {
                json!(value).to_string()
            };
            (format!("system.{name}"), written)
        };
        let mut set = self.set.clone();
        set.extend(self.options.iter().map(as_override));
        let loader = Loader {
            system: self.find_system(usual)?,
            set: &set,
            bug: self.bug.as_deref(),
        };
        let mut subject = loader.load(&self.scenario)?;
        // The options are in the scenario now, and a replay line takes them from there.
        subject.set.retain(|one| self.set.contains(one) || !set.contains(one));
        Ok(subject)
    }
}

/// One file in `findings/`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Record {
    /// `squall-failure/1`.
    pub(super) schema: String,
    /// Whether no retry has passed since it was last seen.
    #[serde(rename = "open")]
    pub is_open: bool,
    /// The failure's name.
    pub signature: String,
    /// Its kind, which some results of earlier releases lack.
    pub kind: Option<FailureKind>,
    /// Its description.
    pub message: String,
    /// What was run.
    pub run: ReplaySpec,
    /// The seed, as `0x` and 16 hexadecimal digits.
    pub(super) seed: String,
    /// The limits, if the run had a process of its own.
    pub limits: Option<Limits>,
    /// `--stuck-after`, unless it was the default.
    pub stuck_after_ms: Option<u64>,
    /// The hash of the code under test. Earlier releases have not recorded it.
    pub code: Option<String>,
    /// Whether nothing but a capsule tells of it, so that the overrides in `run` are unknown.
    #[serde(rename = "capsule_only", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_capsule_only: bool,
    /// Whether a search has steered the run, so that only its capsule repeats it.
    #[serde(rename = "steered", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_steered: bool,
    /// The absolute paths of the files that the program's command names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) files: Vec<String>,
    /// The keys of `run.set` that came from the system file, and not from the user's command.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) declared: Vec<String>,
    /// The scenario as it was, with the overrides applied. Earlier releases have recorded only its name.
    pub(super) toml: Option<String>,
}

impl Record {
    /// Describes the failure that a seed of `subject` has just had.
    pub fn new(subject: &Subject, seed: u64, failure: &Failure) -> Self {
        let stuck_after = Some(subject.stuck_after).filter(|limit| *limit != watchdog::LIMIT_DEFAULT);
        Self {
            kind: Some(failure.kind),
            message: failure.message.clone(),
            limits: subject.isolated,
            stuck_after_ms: stuck_after.map(|limit| u64::try_from(limit.as_millis()).unwrap_or(u64::MAX)),
            code: Some(identify_code([&subject.scenario])),
            declared: list_declared(subject),
            files: list_program_files(&ReplaySpec::of(subject).options),
            toml: Some(subject.scenario.to_toml()),
            ..Self::bare(&failure.signature, ReplaySpec::of(subject), seed)
        }
    }

    /// Returns whether it is a failed boot without a crash. Whoever mends the system file need not close that too.
    pub(super) fn is_mistake(&self) -> bool {
        let is_covered = |start: &str| squall_base::signatures::covers(start, &self.signature);
        let is_crash = is_covered("boot/panic") || is_covered("boot/keeps-running");
        // A record that is made from a failure's folder has no kind.
        let is_inconclusive = self.kind.is_none_or(|kind| kind == FailureKind::Inconclusive);
        is_inconclusive && is_covered(squall_base::names::BOOT) && !is_crash
    }

    /// Describes a failure of which little is known.
    pub(crate) fn bare(signature: &str, run: ReplaySpec, seed: u64) -> Self {
        Self {
            schema: SCHEMA.to_owned(),
            is_open: true,
            signature: signature.to_owned(),
            kind: None,
            message: String::new(),
            run,
            seed: format_seed(seed),
            limits: None,
            stuck_after_ms: None,
            code: None,
            is_capsule_only: false,
            is_steered: false,
            files: Vec::new(),
            declared: Vec::new(),
            toml: None,
        }
    }

    /// Describes a failure in a campaign's ledger, for which a release may have written no record.
    pub(crate) fn of_known(known: &crate::campaign::KnownFailure) -> Self {
        Self {
            is_open: known.seen != crate::campaign::FailureStatus::Passes,
            kind: Some(known.failure.kind),
            message: known.failure.message.clone(),
            ..Self::bare(
                &known.failure.signature,
                ReplaySpec::of_known(&known.run),
                known.run.seed,
            )
        }
    }

    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let record: Self =
            serde_json::from_str(text).map_err(|error| format!("this is no record of a finding ({error})"))?;
        if record.schema != SCHEMA {
            return Err(format!("this version reads only `{SCHEMA}`"));
        }
        parse_seed(&record.seed).map_err(|_| "`seed` is no seed".to_owned())?;
        Ok(record)
    }

    pub(super) fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("strings and numbers are JSON") + "\n"
    }

    /// Returns the seed that failed.
    pub fn seed(&self) -> u64 {
        parse_seed(&self.seed).expect("it was checked when it was read")
    }

    /// Returns the stem of the files of a new record. It is the same whenever this build finds the same failure with
    /// the same arguments and the same scenario, so commands that run at once write one file.
    pub(super) fn name(&self) -> String {
        let scenario = self.toml.as_deref().map(read_settings);
        let identity = json!([self.run, self.seed, scenario]).to_string();
        self.name_prefix() + &hash(identity.as_bytes())[..12]
    }

    /// Returns how the names of all records with this signature begin, whichever release has written them.
    pub(super) fn name_prefix(&self) -> String {
        folder_name(&self.signature) + "-"
    }

    /// Returns whether this is the failure of the `stored` record, found again with the same arguments and the same
    /// scenario. The code may have changed, and so may the release of Squall and the way it writes a scenario.
    pub(super) fn repeats(&self, stored: &Self) -> bool {
        if self.signature != stored.signature || self.run != stored.run || self.seed != stored.seed {
            return false;
        }
        let Some(then) = &stored.toml else {
            // It has only the scenario's name, which is the same.
            return true;
        };
        let Some(now) = self.toml.as_deref().map(read_settings) else {
            return false;
        };
        if read_settings(then) == now {
            return true;
        }
        let Ok(system) = self.run.find_system(registry::default()) else {
            return false;
        };
        // A key that the old text lacks has its former value in a retry, and today's default in a new sweep.
        let retried = scenario::parse_stored(&self.run.scenario, then, &self.run.set, &system.known);
        let swept = scenario::parse(&self.run.scenario, then, &self.run.set, &system.known);
        [retried, swept].into_iter().flatten().any(|mut scenario| {
            system_text::replace_by_hash(&mut scenario);
            read_settings(&scenario.to_toml()) == now
        })
    }

    /// Returns whether the scenario was recorded, and is not the `current` one.
    pub fn differs_from(&self, current: &Scenario) -> bool {
        self.read_scenario(current)
            .is_some_and(|then| then != read_settings(&current.to_toml()))
    }

    /// Returns the recorded scenario, in a form that can be compared with the `current` one.
    fn read_scenario(&self, current: &Scenario) -> Option<Table> {
        let toml = self.toml.as_ref()?;
        let hashed = system_text::rewrite_stored(toml, &self.run.set, current);
        Some(read_settings(hashed.as_ref().unwrap_or(toml)))
    }

    /// Loads the scenario as its file and the system file have it today.
    pub(super) fn load_current(&self, usual: &'static Info) -> Result<Subject, LoadError> {
        let mut run = self.run.clone();
        run.set.retain(|(path, _)| !self.declared.contains(path));
        run.load(usual)
    }

    /// Returns a key of the scenario to which an edit of the system file has given another value.
    pub(super) fn find_edited_key(&self, current: &Scenario) -> Option<&'static str> {
        let declaration = binding::find_declaration(current.known.system)?;
        let then = self.read_scenario(current)?;
        let now = read_settings(&current.to_toml());
        let differs = |path: &str| find_value(&then, path) != find_value(&now, path);
        // With the same file, the difference comes from the scenario or from another release.
        if !differs("system.file") {
            return None;
        }
        // A file that has dropped its choices no longer lists that key.
        let declared = declaration.defaults.iter().map(|(path, _)| path.as_str());
        let mut paths = declared.chain(["system.choices"]);
        paths.find(|path| !path.starts_with("expect.") && differs(path))
    }

    /// Returns the program that has failed, if `subject` runs another in its place.
    pub(super) fn find_replaced_program(&self, subject: &Subject) -> Option<&str> {
        let now = ReplaySpec::of(subject).options;
        let mut changed = self.run.options.iter().filter(|option| !now.contains(option));
        let (_, program) = changed.next()?;
        is_other_program(&self.run.options, &self.files, &now).then_some(program)
    }

    /// Returns a hash of what results, ledgers and capsules all say of a failing run.
    pub(super) fn identify_run(&self) -> String {
        let identity = json!([self.signature, self.run.scenario, self.run.bug, self.seed]);
        hash(identity.to_string().as_bytes())
    }

    /// Returns whether the run has killed or hung its process.
    pub(super) fn is_of_process(&self) -> bool {
        self.signature.starts_with(&format!("{PROCESS}/"))
    }

    /// Gives `subject` the limits that the failure was found with, except those that the command line replaces.
    pub fn restore_limits(&self, subject: &mut Subject, given: GivenLimits) {
        // A run that killed or hung its process needs one of its own, even if its record is too old to have limits.
        subject.isolated = given.apply(self.limits.or(self.is_of_process().then_some(Limits::DEFAULT)));
        if let Some(millis) = self.stuck_after_ms
            && subject.stuck_after == watchdog::LIMIT_DEFAULT
        {
            subject.stuck_after = Duration::from_millis(millis);
        }
    }

    /// Loads what was run: the scenario as it was then, and the code as it is now. It runs on the system `usual`,
    /// unless it names another.
    ///
    /// # Errors
    /// Fails if this build cannot run it, or if the scenario was not recorded and its file is gone.
    pub fn load_subject(&self, usual: &'static Info) -> Result<Subject, LoadError> {
        // A run without a verdict is mended in its scenario, for example by raising a limit.
        if self.kind == Some(FailureKind::Inconclusive)
            && let Ok(current) = self.load_current(usual)
        {
            return Ok(current);
        }
        let Some(toml) = &self.toml else {
            return self.run.load(usual);
        };
        let known = &self.run.find_system(usual)?.known;
        // The text has the overrides already. They are passed again because they must also win over what a swarm draws.
        let mut scenario = scenario::parse_stored(&self.run.scenario, toml, &self.run.set, known)?;
        binding::bind(&mut scenario, Origin::StoredRun).map_err(LoadError::Unbound)?;
        let bug = self.run.bug.as_deref().map(|bug| registry::of(&scenario).bug(bug));
        Ok(Subject {
            name: self.run.scenario.clone(),
            bug: bug.transpose()?,
            scenario,
            set: self.run.set.clone(),
            isolated: None,
            stuck_after: watchdog::limit(),
            warnings: Vec::new(),
        })
    }
}

/// Reads a scenario that Squall has written, without the keys that only say which code it was run on. A damaged text
/// gives no keys, and so differs from every scenario.
fn read_settings(toml: &str) -> Table {
    let mut settings: Table = toml.parse().unwrap_or_default();
    if let Some(toml::Value::Table(system)) = settings.get_mut("system") {
        system.remove(PROGRAM_HASH);
        system.remove("program");
    }
    settings
}

/// Returns the keys that a scenario file has got from the system file.
fn list_declared(subject: &Subject) -> Vec<String> {
    let declaration = binding::find_declaration(subject.scenario.known.system);
    let defaults = declaration.iter().flat_map(|declaration| &declaration.defaults);
    let used = defaults.filter(|default| subject.set.contains(default));
    used.map(|(path, _)| path.clone()).collect()
}

/// Returns the value at a dotted path, such as `cluster.nodes`.
fn find_value<'a>(settings: &'a Table, path: &str) -> Option<&'a toml::Value> {
    let (section, key) = path.split_once('.')?;
    key.split('.').try_fold(settings.get(section)?, toml::Value::get)
}
