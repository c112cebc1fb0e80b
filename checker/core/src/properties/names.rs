//! Words nodes, logs and counts for messages, with the names that stories and pages use.

use super::ghost::{Ghost, Log, LogPosition, Node};

/// Formats `nodes` as `n0, n1 and n2`, or as `nobody` if there are none.
pub fn names(nodes: impl IntoIterator<Item = u32>) -> String {
    let names: Vec<String> = nodes.into_iter().map(|node| format!("n{node}")).collect();
    match &names[..] {
        [] => "nobody".to_owned(),
        [one] => one.clone(),
        [others @ .., last] => format!("{} and {last}", others.join(", ")),
    }
}

/// Formats a configuration, as in `the voters n0 and n1 (jointly with the old voter n0) with the learner n2`.
pub fn name_members(voters: &[u32], outgoing: &[u32], learners: &[u32]) -> String {
    let group = |role: &str, nodes: &[u32]| match nodes {
        [] => format!("no {role}s"),
        [one] => format!("the {role} n{one}"),
        _ => format!("the {role}s {}", names(nodes.iter().copied())),
    };
    let mut text = group("voter", voters);
    if !outgoing.is_empty() {
        text += &format!(" (jointly with {})", group("old voter", outgoing));
    }
    if !learners.is_empty() {
        text += &format!(" with {}", group("learner", learners));
    }
    text
}

/// Formats a count with a noun that takes an `s` in the plural.
pub fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Says how far a log reaches: `ends at entry 7`, or `is empty`.
pub fn ends_at(last: u64) -> String {
    match last {
        0 => "is empty".to_owned(),
        _ => format!("ends at entry {last}"),
    }
}

/// Says what `log` has at `index` in place of `wanted`, as the end of a sentence about that log.
pub fn describe_entry(log: &Log, index: u64, wanted: LogPosition) -> String {
    match log.mark(index) {
        None => ends_at(log.last()),
        Some(held) if held.term == wanted.term => format!("differs at or before entry {index}"),
        Some(held) => format!("has an entry of term {} at index {index}", held.term),
    }
}

/// Names the nodes that hold `mark` at `index`, in memory or on disk, as in `(held by n0 and n2)`, if any does.
pub fn name_holders(ghost: &Ghost, index: u64, mark: LogPosition) -> String {
    let holds = |node: &Node| node.log.holds(index, mark) || node.durable_log.holds(index, mark);
    let holders: Vec<u32> = ghost
        .nodes()
        .filter(|(_, node)| holds(node))
        .map(|(id, _)| id)
        .collect();
    match holders[..] {
        [] => String::new(),
        _ => format!(" (held by {})", names(holders)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_are_listed_as_in_a_sentence() {
        assert_eq!(
            [names([]), names([3]), names([0, 1, 12])],
            ["nobody", "n3", "n0, n1 and n12"]
        );
        assert_eq!(
            name_members(&[0, 1], &[0], &[2]),
            "the voters n0 and n1 (jointly with the old voter n0) with the learner n2"
        );
    }
}
