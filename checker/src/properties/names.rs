//! Formats node lists for messages, with the names that stories and pages use.

/// Formats `nodes` as `n0 n2`, or as `nobody` if there are none.
pub fn names(nodes: impl IntoIterator<Item = u32>) -> String {
    let names: Vec<String> = nodes.into_iter().map(|node| format!("n{node}")).collect();
    if names.is_empty() {
        return "nobody".to_owned();
    }
    names.join(" ")
}

#[cfg(test)]
mod tests {
    #[test]
    fn nobody_is_named_too() {
        assert_eq!(
            (super::names([0, 12]), super::names([])),
            ("n0 n12".to_owned(), "nobody".to_owned())
        );
    }
}
