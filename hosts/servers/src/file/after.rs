//! The key `after`: what its names stand for, and whether the order that they ask for is possible.

use super::section::{Mistake, Result, Section, shown};
use super::{File, Phase};
use squall_scenario::scenario::nearest;
use std::collections::BTreeSet;

/// Something in a boot that can wait, and be waited for. The number is its place among its like in the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Step {
    Process(usize),
    /// A test of `setup`.
    Test(usize),
}

/// Fills in the `after` of all processes and tests. A name may stand for one that comes later in the file.
pub(super) fn read(top: &Section<'_>, file: &mut File) -> Result<()> {
    for (place, section) in top.list_sections("process").iter().enumerate() {
        file.processes[place].after = resolve(section, file)?;
    }
    let mut earlier = Vec::new();
    for (place, section) in top.list_sections("test").iter().enumerate() {
        if file.tests[place].phase == Phase::Setup {
            file.tests[place].after = if file.tests[place].has_own_order {
                resolve(section, file)?
            } else {
                earlier.clone()
            };
            earlier.push(Step::Test(place));
        }
    }
    let processes = (0..file.processes.len()).map(Step::Process);
    let mut cleared = BTreeSet::new();
    for step in processes.chain(earlier) {
        if let Some(cycle) = find_cycle(file, &mut vec![step], &mut cleared) {
            return Err(describe_cycle(file, cycle));
        }
    }
    Ok(())
}

fn resolve(section: &Section<'_>, file: &File) -> Result<Vec<Step>> {
    let mut steps = Vec::new();
    for name in section.find_texts("after").unwrap_or_default() {
        // Processes on different nodes may have one name.
        let places = (0..file.processes.len()).filter(|place| file.processes[*place].name == name);
        let processes: Vec<Step> = places.map(Step::Process).collect();
        let test = file.tests.iter().position(|test| test.name == name);
        let of_setup = test.filter(|place| file.tests[*place].phase == Phase::Setup);
        match (processes.is_empty(), of_setup) {
            (false, None) => steps.extend(processes),
            (true, Some(place)) => steps.push(Step::Test(place)),
            (false, Some(_)) => {
                let what = format!("`after` has \"{name}\", which is both a process and a test");
                return section.refuse("after", what, "rename the test");
            }
            (true, None) if test.is_some() => {
                let what = format!("`after` has the test \"{name}\", which runs only when the boot is over");
                return section.refuse("after", what, "give that test phase = \"setup\", or remove it here");
            }
            (true, None) => {
                let what = format!("`after` has \"{}\", which is no process and no test", shown(name));
                return section.refuse("after", what, &suggest_names(name, file));
            }
        }
    }
    Ok(steps)
}

fn suggest_names(unknown: &str, file: &File) -> String {
    let tests = file.tests.iter().filter(|test| test.phase == Phase::Setup);
    let mut known: Vec<&str> = file.processes.iter().map(|process| process.name.as_str()).collect();
    known.extend(tests.map(|test| test.name.as_str()));
    known.sort_unstable();
    known.dedup();
    match nearest(unknown, &known) {
        Some(meant) => format!("did you mean \"{meant}\"?"),
        None => format!("name processes or tests of `setup`: {}", known.join(", ")),
    }
}

/// Returns a cycle that the last step of `path` leads to. The `cleared` steps are known to lead to none.
fn find_cycle(file: &File, path: &mut Vec<Step>, cleared: &mut BTreeSet<Step>) -> Option<Vec<Step>> {
    let last = *path.last()?;
    for next in file.list_awaited(last) {
        if let Some(start) = path.iter().position(|step| *step == next) {
            return Some(path[start..].to_vec());
        }
        if !cleared.contains(&next) {
            path.push(next);
            if let Some(cycle) = find_cycle(file, path, cleared) {
                return Some(cycle);
            }
            path.pop();
        }
    }
    cleared.insert(last);
    None
}

/// Each step of the `cycle` waits for the next, and the last one for the first.
fn describe_cycle(file: &File, mut cycle: Vec<Step>) -> Mistake {
    let is_implicit = |step: &Step| matches!(step, Step::Test(place) if !file.tests[*place].has_own_order);
    // The message points at an `after`. Implicit waits alone form no cycle.
    let first = cycle.iter().position(|step| !is_implicit(step)).unwrap_or(0);
    cycle.rotate_left(first);
    let path = match cycle[0] {
        Step::Process(place) => format!("process.{place}.after"),
        Step::Test(place) => format!("test.{place}.after"),
    };
    let awaited = cycle[1..].iter().chain(&cycle[..1]);
    let awaited: Vec<String> = awaited.map(|step| file.describe_step(*step)).collect();
    let remedy = match cycle.iter().find(|step| is_implicit(step)) {
        Some(test) => format!(
            "without `after`, {} waits for all processes and for the tests before it. Give it an `after` with only \
             what it needs",
            file.describe_step(*test)
        ),
        None => "remove one of these names from its `after`".to_owned(),
    };
    Mistake {
        path,
        what: format!(
            "`after` has a cycle: {} waits for {}",
            file.describe_step(cycle[0]),
            awaited.join(", which waits for ")
        ),
        remedy,
    }
}

impl File {
    /// Returns all that a step waits for directly, whether or not the file says so.
    fn list_awaited(&self, step: Step) -> Vec<Step> {
        match step {
            Step::Process(place) => self.processes[place].after.clone(),
            Step::Test(place) if self.tests[place].has_own_order => self.tests[place].after.clone(),
            Step::Test(place) => {
                let processes = (0..self.processes.len()).map(Step::Process);
                processes.chain(self.tests[place].after.iter().copied()).collect()
            }
        }
    }

    /// Returns whether `waiter` begins only after `awaited`, directly or through other steps.
    pub(crate) fn waits_for(&self, waiter: Step, awaited: Step) -> bool {
        let mut seen = BTreeSet::new();
        let mut left = vec![waiter];
        while let Some(step) = left.pop() {
            left.extend(self.list_awaited(step).into_iter().filter(|next| seen.insert(*next)));
        }
        seen.contains(&awaited)
    }

    fn describe_step(&self, step: Step) -> String {
        match step {
            Step::Process(place) => self.processes[place].name.clone(),
            Step::Test(place) => format!("the test {}", self.tests[place].name),
        }
    }
}
