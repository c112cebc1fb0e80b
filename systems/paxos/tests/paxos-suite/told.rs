//! Tests that the output uses Paxos terms, and none from replicated logs with elected leaders.

use crate::systems::printed;

/// The words of this text, in lower case.
fn words(text: &str) -> impl Iterator<Item = String> + '_ {
    text.split(|c: char| !c.is_alphanumeric()).map(str::to_lowercase)
}

fn has_no_word_of_raft(text: &str) {
    const RAFT: [&str; 16] = [
        "raft",
        "leader",
        "leaders",
        "leads",
        "follower",
        "followers",
        "candidate",
        "term",
        "terms",
        "vote",
        "votes",
        "election",
        "entry",
        "entries",
        "commit",
        "snapshot",
    ];
    let found = words(text).find(|word| RAFT.contains(&word.as_str()));
    assert_eq!(found, None, "{text}");
}

#[test]
fn a_failure_is_told_in_the_words_of_paxos() {
    let folder = tempfile::tempdir().unwrap();
    let trace = folder.path().join("trace.jsonl");
    let trace = trace.to_str().unwrap();
    let ran = printed(&[
        "run",
        "partitions",
        "--seed",
        "1",
        "--set",
        "workload.think=300ms..600ms",
        "--bug",
        "lowest-ballot-wins",
        "--trace",
        trace,
    ]);
    assert!(
        ran.contains("agreement/two-values") && ran.contains(" learns ") && ran.contains(" in slot "),
        "{ran}"
    );
    has_no_word_of_raft(&ran);
    let told = printed(&["explain", trace, "--legend"]);
    for said in [
        "is now proposer, epoch ",
        "receives promise (ballot ",
        "receives accepted (ballot ",
        "PRO proposer",
    ] {
        assert!(told.contains(said), "{said}: {told}");
    }
    has_no_word_of_raft(&told);
    for format in ["mermaid", "perfetto", "shiviz"] {
        has_no_word_of_raft(&printed(&["export", trace, "--to", format]));
    }
}

#[test]
fn lists_and_examples_name_what_there_is() {
    for list in ["scenarios", "situations", "properties", "bugs"] {
        has_no_word_of_raft(&printed(&["list", list]));
    }
    for command in [
        &["--help"][..],
        &["run", "--help"],
        &["sweep", "--help"],
        &["shrink", "--help"],
    ] {
        let help = printed(command);
        assert!(help.contains("--bug promise-forgotten"), "{help}");
        assert!(!help.contains("leader-isolation"), "{help}");
    }
}
