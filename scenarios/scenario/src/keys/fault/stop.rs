//! The keys `target` and `signal` of the fault `stop`, and the `target` of a rollout.

use crate::keys::fault::shared::{is_role, parse_nodes};
use crate::keys::pass::Keys;
use crate::spec::fault::{Rolled, Signalling};
use crate::spec::group::is_group;
use crate::spec::named::is_node_name;
use crate::spec::processes::HostedProcess;
use crate::spec::scenario::Scenario;
use crate::spec::target::Target;
use crate::syntax::error::{ReadError, Result, SourceMark};
use crate::syntax::value::unknown_word;
use simulator::StopSignal;

const CHILD_OF: &str = "child of ";
const ON: &str = " on ";

pub(super) fn declare_signalling(keys: &mut Keys<'_>, stop: &mut Signalling, scenario: &Scenario) -> Result<()> {
    let key = keys
        .key(
            "target",
            "what to stop: any process, the name of one, or all of a node (leader, n2); \"db on n2\" says both, and \
             \"child of db\" hits one of its children instead",
        )
        .default_in_words("any");
    let path = key.path();
    if let Some((text, mark)) = key.text(Some(&stop.to_text()), "\"any\", or the name of a process")? {
        stop.read(text, mark, &path, scenario)?;
    }
    // Nothing asks a child to shut down when memory is short.
    let usual = if stop.is_of_child {
        StopSignal::Kill
    } else {
        StopSignal::Term
    };
    keys.key(
        "signal",
        "the first signal, KILL by default for a child; TERM stands for the process's `stop_signal`, and whatever is left \
         after its `stop_grace` is killed",
    )
    .word(&mut stop.signal, usual, &StopSignal::NAMED)
}

impl Signalling {
    fn to_text(self) -> String {
        let nodes = self.nodes;
        let prefix = if self.is_of_child { CHILD_OF } else { "" };
        match self.process {
            Some(name) if nodes == Target::Any => format!("{prefix}{name}"),
            Some(name) => format!("{prefix}{name}{ON}{nodes}"),
            None => format!("{prefix}{nodes}"),
        }
    }

    fn read(&mut self, text: &str, mark: SourceMark, path: &str, scenario: &Scenario) -> Result<()> {
        let processes = scenario.known.processes.unwrap_or_default();
        let of_child = text.strip_prefix(CHILD_OF);
        self.is_of_child = of_child.is_some();
        let text = of_child.unwrap_or(text);
        let (name, nodes) = text
            .split_once(ON)
            .map_or((text, None), |(name, nodes)| (name, Some(nodes)));
        // The built-in scenarios say "any", whatever the processes are called.
        let process = processes.iter().find(|it| it.name == name && name != "any");
        let nodes = match (process, nodes) {
            (Some(_), nodes) => nodes.unwrap_or("any"),
            (None, None) if is_role(text) || is_group(text) || is_node_name(text) => text,
            (None, _) => {
                let mut known: Vec<&str> = scenario.roster().list_names();
                if nodes.is_none() {
                    known.extend([
                        "any",
                        "leader",
                        "backup",
                        "observed",
                        "n0",
                        "NAME on n0",
                        "child of NAME",
                    ]);
                }
                return Err(unknown_word(mark, path, name, &known));
            }
        };
        self.nodes = parse_nodes(mark, path, nodes, scenario)?;
        // "api worker" stands for their nodes, which would stop the other processes there too.
        if nodes
            .split([' ', ','])
            .any(|name| !is_role(name) && scenario.roster().find(name).is_some())
        {
            let what = format!("`{path}` names several processes, and a stop hits one");
            return Err(ReadError::unfit(mark, what, "write a [[fault]] for each"));
        }
        self.process = process.map(|it| it.name);
        process.map_or(Ok(()), |process| self.check_nodes(process, mark, path))
    }

    /// Refuses a node on which the process does not run.
    fn check_nodes(&self, process: &HostedProcess, mark: SourceMark, path: &str) -> Result<()> {
        let mut named = self.nodes.nodes().nodes();
        let Some(node) = named.find(|node| !process.nodes.contains(node)) else {
            return Ok(());
        };
        let own: Vec<String> = process.nodes.iter().map(ToString::to_string).collect();
        Err(ReadError::unfit(
            mark,
            format!("`{path}` names {node}, where {} does not run", process.name),
            format!("name one of its nodes: {}", own.join(", ")),
        ))
    }
}

/// Declares the `target` of a fault that goes from node to node.
pub(super) fn declare_rolled(keys: &mut Keys<'_>, rolled: &mut Rolled, scenario: &Scenario) -> Result<()> {
    let key = keys
        .key(
            "target",
            "with a system file, the only process to roll: its name, or any for another one each time",
        )
        .default_in_words("all nodes");
    let path = key.path();
    let current = match *rolled {
        Rolled::Nodes => None,
        Rolled::AnyProcess => Some("any"),
        Rolled::Process(name) => Some(name),
    };
    let Some((text, mark)) = key.text(current, "\"any\", or the name of a process")? else {
        return Ok(());
    };
    if scenario.known.processes.is_none() {
        let what = format!("`{path}` needs the processes of a system file");
        return Err(ReadError::unfit(mark, what, "leave it out: each node has its turn"));
    }
    *rolled = match scenario.roster().find(text) {
        _ if text == "any" => Rolled::AnyProcess,
        Some((name, _)) => Rolled::Process(name),
        None => {
            let known = [scenario.roster().list_names(), vec!["any"]].concat();
            return Err(unknown_word(mark, &path, text, &known));
        }
    };
    Ok(())
}
