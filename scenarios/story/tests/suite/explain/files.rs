//! Tests that a story names the files whose events have a path.

use super::*;

fn tell(lines: &[&str]) -> String {
    story(&explained(&written(lines, "pass")))
}

#[test]
fn a_crash_names_what_it_undoes_loses_and_tears() {
    let story = tell(&[
        r#"{"seq":1,"t":1,"node":0,"kind":"crash"}"#,
        r#"{"seq":2,"t":1,"node":0,"kind":"renames-lost","cause":1,"count":3,"undone":[{"from":"a","to":null}]}"#,
        r#"{"seq":3,"t":1,"node":0,"kind":"lost","cause":1,"len":70,"path":"db"}"#,
        r#"{"seq":4,"t":1,"node":0,"kind":"lost","cause":1,"len":20,"path":"db"}"#,
        r#"{"seq":5,"t":1,"node":0,"kind":"torn","cause":1,"len":9,"survived":4,"path":"db-wal"}"#,
        r#"{"seq":6,"t":1,"node":0,"kind":"lost","cause":1,"len":10,"path":"db-wal"}"#,
    ]);
    let told = "crashes: undoes the removal of a (directory not synced), loses 3 unsynced writes (100 bytes) to db and \
                db-wal and has a torn write to db-wal: 4 of 9 bytes survive";
    assert!(story.contains(told), "{story}");
}

#[test]
fn of_many_undone_changes_those_to_temporary_files_are_only_counted() {
    let changes = ["a", "b", "c", "d", "e", "f"]
        .map(|name| format!(r#"{{"from":null,"to":"tmp"}},{{"from":"tmp","to":"{name}"}}"#))
        .join(",");
    let undone =
        format!(r#"{{"seq":2,"t":1,"node":0,"kind":"renames-lost","cause":1,"count":12,"undone":[{changes}]}}"#);
    let story = tell(&[r#"{"seq":1,"t":1,"node":0,"kind":"crash"}"#, &undone]);
    let told = "and the rename of tmp to f, with 6 changes to temporary files";
    assert!(story.contains(told) && !story.contains("creation"), "{story}");
}

#[test]
fn a_trace_without_paths_only_counts_the_names() {
    let story = tell(&[
        r#"{"seq":1,"t":1,"node":0,"kind":"crash"}"#,
        r#"{"seq":2,"t":1,"node":0,"kind":"renames-lost","cause":1,"count":2}"#,
    ]);
    assert!(story.contains("loses 2 unsynced changes of file names"), "{story}");
}

#[test]
fn a_step_says_which_files_it_has_synced() {
    let story = tell(&[
        r#"{"seq":1,"t":1,"node":0,"kind":"timer"}"#,
        r#"{"seq":2,"t":1,"node":0,"kind":"sync-start","cause":1,"path":"wal"}"#,
        r#"{"seq":3,"t":5,"node":0,"kind":"sync","cause":2}"#,
        r#"{"seq":4,"t":5,"node":0,"kind":"sync-start","cause":3,"directory":true}"#,
        r#"{"seq":5,"t":9,"node":0,"kind":"sync","cause":4}"#,
    ]);
    assert!(story.contains("; synced wal and the directory 8 ns later"), "{story}");
}

#[test]
fn a_name_cannot_pass_for_a_part_of_the_story() {
    let lines = [r#"{"seq":1,"t":1,"node":0,"kind":"rot","offset":600,"path":"a; log: b\u001b[2J\n"}"#];
    let told = explained(&written(&lines, "pass"));
    let expected = r#"has corrupt data in "a\u{3b} log: b\u{1b}[2J\n""#;
    assert_eq!(told.story[0].parts(), [expected]);
}
