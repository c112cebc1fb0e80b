//! The `situations` of a process: lines that it prints, and functions that it enters.

use super::keys::SITUATIONS_MAX;
use super::pattern::Pattern;
use super::section::{Result, Section, shown};
use super::{File, Process};
use simulator::DiskEffect;
use squall_base::names::intern;
use squall_run::situations::{Situation, Sometimes};
use std::collections::BTreeSet;

/// The situations of one process.
#[derive(Default)]
pub(crate) struct Situations {
    pub lines: Vec<(Sometimes, Pattern)>,
    pub functions: Vec<Function>,
    /// The names of those functions, each only once. The kernel reports an entry by its index here.
    pub watched: Vec<String>,
}

/// A function whose entry is a situation.
pub(crate) struct Function {
    pub situation: Sometimes,
    pub name: String,
    /// The dotted path of its key in the file.
    pub key: String,
}

impl Situations {
    pub(crate) fn iter(&self) -> impl Iterator<Item = Sometimes> {
        let of_lines = self.lines.iter().map(|(situation, _)| *situation);
        of_lines.chain(self.functions.iter().map(|function| function.situation))
    }
}

/// Reads the situations of the `[[process]]` that follows those of `file`.
pub(super) fn read(process: &Section<'_>, file: &File) -> Result<Situations> {
    let mut situations = Situations::default();
    let Some(listed) = process.find_section("situations") else {
        return Ok(situations);
    };
    let earlier = file.processes.iter().flat_map(|it: &Process| it.situations.iter());
    let mut names: BTreeSet<&str> = earlier.map(|situation| situation.name).collect();
    for name in listed.table.keys() {
        check_name(&listed, name)?;
        names.insert(name);
        if names.len() > SITUATIONS_MAX {
            let remedy = format!("keep at most {SITUATIONS_MAX}");
            return listed.refuse(name, "there are too many situations".to_owned(), &remedy);
        }
        if let Some(pattern) = listed.find_pattern(name)? {
            let about = format!("a process prints a line that matches {}", shown(pattern.as_str()));
            situations.lines.push((declare(name, &about), pattern));
            continue;
        }
        let table = listed.find_section(name).expect("it is a pattern or a table");
        let function = read_function(name, &table, file)?;
        if !situations.watched.contains(&function.name) {
            situations.watched.push(function.name.clone());
        }
        situations.functions.push(function);
    }
    Ok(situations)
}

fn check_name(listed: &Section<'_>, name: &str) -> Result<()> {
    listed.check_name(name, name)?;
    // A name that another system has declared is free, since two files may describe versions of one server.
    if Situation::NAMES.contains(&name) || DiskEffect::ALL.iter().any(|effect| effect.name() == name) {
        let what = format!("Squall has a situation `{name}` of its own");
        return listed.refuse(name, what, "choose another name");
    }
    Ok(())
}

fn read_function(situation: &str, table: &Section<'_>, file: &File) -> Result<Function> {
    // No symbol begins or ends with a blank, but a name that is copied from a stack trace may.
    let name = table.text("function").trim();
    if name.is_empty() || name.contains(char::is_control) {
        let what = "`function` must be the name of one function".to_owned();
        return table.refuse("function", what, "write it as in function = \"WAL.Save\"");
    }
    if file.forbids_holds() {
        let what = format!("`{situation}` needs a breakpoint in the program, but `system.holds` is false");
        let remedy = "remove `holds = false`, or make the situation a pattern of a line that the process prints";
        return table.refuse("function", what, remedy);
    }
    Ok(Function {
        situation: declare(situation, &format!("a process enters the function {}", shown(name))),
        name: name.to_owned(),
        key: table.path_of("function"),
    })
}

fn declare(name: &str, about: &str) -> Sometimes {
    Sometimes {
        name: intern(name),
        about: intern(about),
    }
}
