//! Tests the output about primaries, backups and witnesses.

use crate::systems::printed;

#[test]
fn a_failure_is_told_in_the_words_of_views() {
    let folder = tempfile::tempdir().unwrap();
    let trace = folder.path().join("trace.jsonl");
    let trace = trace.to_str().unwrap();
    let ran = printed(&[
        "run",
        "partitions",
        "--seed",
        "0",
        "--bug",
        "state-of-anybody",
        "--trace",
        trace,
    ]);
    assert!(
        ran.contains("answered-is-kept/lost") && ran.contains(" has answered "),
        "{ran}"
    );
    let told = printed(&["explain", trace, "--legend"]);
    for said in [
        "primary is n",
        "is now primary, epoch ",
        "receives joined (view ",
        "receives kept (position ",
        "w witness",
    ] {
        assert!(told.contains(said), "{said}: {told}");
    }
    // The new primary goes wrong when the last node joins: it keeps its own empty state, though others report more.
    let json = printed(&["explain", trace, "--format", "json"]);
    let told = told.split_whitespace().collect::<Vec<_>>().join(" ");
    for said in [
        "state (position 128, view 4",
        "is now installing",
        "sends adopt (state (position 0, view 8",
        "state.position",
    ] {
        assert!(told.contains(said), "{said}: {told}");
    }
    assert!(
        json.contains(r#""path": "role""#) && json.contains(r#""reported": ["#),
        "{json}"
    );
    for word in ["leader", "leads", "follower", "vote", "term ", "entries"] {
        assert!(!ran.contains(word) && !told.contains(word), "{word}: {ran}{told}");
    }
}
