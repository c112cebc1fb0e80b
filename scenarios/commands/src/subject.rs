//! The subject of a command: a scenario with its overrides and an optional planted bug. This module loads subjects and
//! formats their replay commands.

use super::error::CliError;
use super::{Global, files, isolate, output, seed};
use clap::Args;
use glob::Pattern;
use squall_base::program;
use squall_engine::capsule::Capsule;
use squall_engine::expectation::tags;
use squall_engine::scenario::{self, Builtin, Scenario};
use squall_engine::system::{self, PlantedBug};
use squall_engine::verdict::Failure;
use squall_search::sweep::isolate::{Limits, PROCESS};
use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::Path;

/// The scenario that is run when none is named.
pub const DEFAULT: &str = "storm";

/// Options that modify a scenario.
#[derive(Args, Clone, Debug, Default)]
pub struct Changes {
    /// Override a scenario setting by its dotted path, as in `cluster.nodes=5`; may be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_override)]
    pub set: Vec<(String, String)>,
    /// Enable a planted bug (`squall list bugs`)
    #[arg(long, value_name = "NAME")]
    pub bug: Option<String>,
}

fn parse_override(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err("write KEY=VALUE, as in cluster.nodes=5".to_owned()),
    }
}

/// Returns a warning if overriding a swarm has removed all of the scenario's expectations.
fn expects_nothing(scenario: &Scenario, set: &[(String, String)]) -> Option<String> {
    let expect = &scenario.expect;
    let is_changed = set.iter().any(|(path, _)| path.starts_with("swarm."));
    let is_said = set.iter().any(|(path, _)| path.starts_with("expect"));
    let is_empty = expect.reach.is_empty() && expect.fired.iter().flatten().next().is_none();
    (scenario.swarm.is_some() && is_changed && is_empty && !is_said).then(|| {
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

/// A scenario that is ready to run.
#[derive(Clone, Debug)]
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
    /// Warnings about settings that can have no effect, each with its location and a remedy.
    pub warnings: Vec<String>,
}

impl Subject {
    /// Loads a scenario. A name that ends in `.toml` or contains `/` is a path, and any other is a built-in name.
    ///
    /// # Errors
    /// Fails if there is no such scenario or bug, or the scenario is invalid.
    pub fn load(name: &str, changes: &Changes) -> Result<Self, CliError> {
        let is_path = name.contains('/') || Path::new(name).extension().is_some_and(|extension| extension == "toml");
        let text = if is_path {
            files::scenario(Path::new(name))?
        } else {
            super::system().scenario(name)?.text.to_owned()
        };
        let scenario = scenario::parse(name, &text, &changes.set, &super::system().known)?;
        let bug = changes
            .bug
            .as_deref()
            .map(|bug| system::of(&scenario).bug(bug))
            .transpose()?;
        let idle = scenario::idle(&scenario);
        let warnings = idle
            .iter()
            .map(|idle| idle.located(name, &text, &changes.set).to_string());
        let warnings = warnings.chain(expects_nothing(&scenario, &changes.set)).collect();
        Ok(Self {
            name: name.to_owned(),
            scenario,
            set: changes.set.clone(),
            bug,
            isolated: None,
            warnings,
        })
    }

    /// Returns the subject that a capsule runs.
    pub fn of_capsule(capsule: &Capsule) -> Self {
        Self {
            name: capsule.origin.scenario.clone(),
            scenario: capsule.scenario.clone(),
            set: Vec::new(),
            bug: capsule.bug,
            isolated: None,
            warnings: Vec::new(),
        }
    }

    /// Loads the named scenarios, or all built-in ones. A name with `*`, `?` or `[…]` is a glob over the built-in
    /// names.
    ///
    /// # Errors
    /// Fails like [`load`](Self::load), or if a pattern is invalid or matches nothing.
    pub fn load_all(names: &[String], changes: &Changes) -> Result<Vec<Self>, CliError> {
        if names.is_empty() {
            let load = |builtin: &Builtin| Self::load(builtin.name, changes);
            return super::system().scenarios.iter().map(load).collect();
        }
        let mut subjects = Vec::new();
        for name in names {
            match is_pattern(name) {
                true => subjects.extend(Self::matching(name, changes)?),
                false => subjects.push(Self::load(name, changes)?),
            }
        }
        // A scenario that is named twice is swept once.
        let mut names = BTreeSet::new();
        subjects.retain(|subject| names.insert(subject.name.clone()));
        Ok(subjects)
    }

    fn matching(pattern: &str, changes: &Changes) -> Result<Vec<Self>, CliError> {
        if let Some((tag, glob)) = pattern.split_once('/') {
            return Self::tagged(Self::matching(glob, changes)?, &[tag.to_owned()]);
        }
        let matcher = Pattern::new(pattern).map_err(|error| CliError::Usage(format!("`{pattern}`: {error}")))?;
        let matched = super::system()
            .scenarios
            .iter()
            .filter(|builtin| matcher.matches(builtin.name));
        let subjects: Vec<Self> = matched
            .map(|builtin| Self::load(builtin.name, changes))
            .collect::<Result<_, _>>()?;
        if subjects.is_empty() {
            let list = program::named("`squall list scenarios`");
            return Err(CliError::Usage(format!(
                "no built-in scenario matches `{pattern}`; {list} shows them"
            )));
        }
        Ok(subjects)
    }

    /// Keeps the subjects that have all the `wanted` tags.
    ///
    /// # Errors
    /// Fails if no subject matches.
    pub fn tagged(mut subjects: Vec<Self>, wanted: &[String]) -> Result<Vec<Self>, CliError> {
        if wanted.is_empty() {
            return Ok(subjects);
        }
        let all: BTreeSet<&str> = subjects.iter().flat_map(|subject| tags(&subject.scenario)).collect();
        if let Some(unknown) = wanted.iter().find(|tag| !all.contains(tag.as_str())) {
            let all: Vec<&str> = all.into_iter().collect();
            let meant =
                scenario::nearest(unknown, &all).map_or_else(String::new, |near| format!(" (did you mean `{near}`?)"));
            let list = program::named("`squall list tags`");
            return Err(CliError::Usage(format!(
                "none of these scenarios has the tag `{unknown}`{meant}; {list} shows all"
            )));
        }
        subjects.retain(|subject| {
            let tags = tags(&subject.scenario);
            wanted.iter().all(|tag| tags.contains(tag.as_str()))
        });
        if subjects.is_empty() {
            return Err(CliError::Usage(format!(
                "no scenario has all the tags {}",
                wanted.join(", ")
            )));
        }
        Ok(subjects)
    }

    /// Prints the scenario's warnings to standard error.
    pub fn warn(&self, global: &Global) {
        for warning in &self.warnings {
            output::notice(global, &output::fitted(&format!("warning: {warning}"), 5));
        }
    }

    /// Returns the scenario's path, or `None` for a built-in scenario.
    pub fn file(&self) -> Option<String> {
        super::system().scenario(&self.name).is_err().then(|| self.name.clone())
    }

    /// Returns the shell command that replays a seed.
    pub fn replay_line(&self, of: u64) -> String {
        format!(
            "{} run {} --seed {}{}{}",
            program::name(),
            quoted(&self.name),
            seed::shown(of),
            self.changes_line(),
            system_option(&self.scenario)
        )
    }

    /// Returns the command that replays a failing seed, with `--isolate` for a process-level failure.
    pub fn replay_of(&self, of: u64, failure: &Failure) -> String {
        let isolated = self.isolated.filter(|_| failure.property == PROCESS);
        self.replay_line(of) + &isolated.map(isolate::options_of).unwrap_or_default()
    }

    /// Formats the `--set` and `--bug` options, each preceded by a space.
    pub fn changes_line(&self) -> String {
        let mut line = String::new();
        for (key, value) in &self.set {
            let _ = write!(line, " --set {}", quoted(&format!("{key}={value}")));
        }
        if let Some(bug) = self.bug {
            let _ = write!(line, " --bug {}", bug.id);
        }
        line
    }
}

impl Changes {
    /// Looks up the planted bug.
    ///
    /// # Errors
    /// Fails if this build has no bug with that name.
    pub fn bug(&self) -> Result<Option<&'static PlantedBug>, CliError> {
        Ok(self.bug.as_deref().map(|bug| super::system().bug(bug)).transpose()?)
    }
}

/// Formats the `--system` option with a leading space, or nothing for the default system.
pub fn system_option(scenario: &Scenario) -> String {
    system_named(scenario).map_or_else(String::new, |name| format!(" --system {}", quoted(&name)))
}

/// Returns the name of a scenario's system unless it is the default.
pub fn system_named(scenario: &Scenario) -> Option<String> {
    let name = scenario.known.system;
    (name != system::default().name).then(|| name.to_owned())
}

/// Quotes `word` for a POSIX shell.
///
/// A leading dash gets a `./` prefix, so that a file name is not parsed as a flag.
pub fn quoted(word: &str) -> String {
    if word.starts_with('-') {
        return quoted(&format!("./{word}"));
    }
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_./=:@%+,-".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replay_line_holds_all_that_is_not_default() {
        raft_kv::known();
        let set = vec![("cluster.nodes".to_owned(), "[3, 5]".to_owned())];
        let changes = Changes {
            set,
            bug: Some("halfquorum".to_owned()),
        };
        let subject = Subject::load("calm", &changes).unwrap();
        assert_eq!(
            subject.replay_line(1015),
            "squall run calm --seed 0x00000000000003f7 --set 'cluster.nodes=[3, 5]' --bug Q1"
        );
    }

    #[test]
    fn a_pattern_stands_for_the_built_in_scenarios_that_it_matches() {
        raft_kv::known();
        let names = |pattern: &str| {
            let loaded = Subject::load_all(&[pattern.to_owned()], &Changes::default());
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
            let all = Subject::load_all(&[], &Changes::default())?;
            let chosen = Subject::tagged(all, &wanted)?;
            Ok::<_, CliError>(chosen.into_iter().map(|subject| subject.name).collect::<Vec<_>>())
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
        let mut subject = Subject::load("calm", &Changes::default()).unwrap();
        subject.scenario.known.system = "another one";
        assert_eq!(
            subject.replay_line(1),
            "squall run calm --seed 0x0000000000000001 --system 'another one'"
        );
    }

    #[test]
    fn words_are_quoted_for_the_shell() {
        assert_eq!(quoted("a/b.toml"), "a/b.toml");
        assert_eq!(quoted("it's"), r"'it'\''s'");
        assert_eq!(quoted("$(x)"), "'$(x)'");
        assert_eq!(quoted(""), "''");
    }

    #[test]
    fn an_override_needs_a_key_and_keeps_later_equal_signs() {
        assert_eq!(parse_override("a.b=c=d"), Ok(("a.b".to_owned(), "c=d".to_owned())));
        assert!(parse_override("a.b").is_err());
        assert!(parse_override("=5").is_err());
    }
}
