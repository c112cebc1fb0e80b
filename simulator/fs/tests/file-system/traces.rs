//! A trace calls files by the paths that they have at each event.

use crate::lab::{Disk, Lab, ROOT, append, keep, rename, sync, sync_file};
use simulator::TraceEvent;
use squall_fs::Files;

/// Returns the trace of a script and a power cut, after which nothing unsynced is left.
fn trace(script: impl AsyncFnOnce(&Files) + Copy + 'static, syncs_fail: bool) -> Vec<TraceEvent> {
    let [mut traced, untraced] = [true, false].map(|is_traced| {
        let mut lab = Disk::losing_all().needing_directory_syncs().start_with(1, is_traced);
        if syncs_fail {
            lab.fail_syncs();
        }
        lab.run(script);
        lab.crash();
        lab.world
    });
    assert_eq!(traced.digest(), untraced.digest());
    traced.take_trace()
}

#[test]
fn a_lost_write_has_the_path_that_its_file_has_after_the_crash() {
    let script = async |files: &Files| {
        files.create_directory(ROOT, "staging", 0o755).await.unwrap();
        append(files, "staging/wal", b"some").await;
        append(files, "./staging//draft", b"some").await;
        rename(files, "staging/draft", "staging/db").await.unwrap();
        rename(files, "staging", "data").await.unwrap();
        sync(files, "/").await;
        sync(files, "data").await;
        rename(files, "data", "undone").await.unwrap();
    };
    let events = trace(script, false);
    assert_eq!(Lab::list(&events, "write", "path"), r#""staging/wal" "staging/draft""#);
    assert_eq!(Lab::list(&events, "sync-start", "path"), r#""/" "data/""#);
    assert_eq!(Lab::list(&events, "lost", "path"), r#""data/wal" "data/db""#);
    let undone = r#"[{"change":"rename","from":"data/","to":"undone/"}]"#;
    assert_eq!(Lab::list(&events, "renames-lost", "undone"), undone);
}

#[test]
fn each_undone_change_is_listed() {
    let script = async |files: &Files| {
        keep(files, "old", b"some").await;
        let db = keep(files, "db", b"some").await;
        files.resize(&db, 1).await.unwrap();
        files.remove_file(ROOT, "old").await.unwrap();
        append(files, "/tmp/new", b"some").await;
        rename(files, "/tmp/new", "db").await.unwrap();
    };
    let undone = [
        r#"{"change":"resize","from":null,"to":"db"}"#,
        r#"{"change":"remove","from":"old","to":null}"#,
        r#"{"change":"create","from":null,"to":"tmp/new"}"#,
        r#"{"change":"rename","from":"tmp/new","to":"db"}"#,
    ];
    let listed = Lab::list(&trace(script, false), "renames-lost", "undone");
    assert_eq!(listed, format!("[{}]", undone.join(",")));
}

#[test]
fn a_failed_sync_and_what_it_loses_have_a_path() {
    let script = async |files: &Files| _ = sync_file(files, &append(files, "log", b"some").await).await;
    let events = trace(script, true);
    assert_eq!(Lab::list(&events, "sync-fails", "path"), r#""log""#);
    assert_eq!(Lab::list(&events, "lost", "path"), r#""log""#);
}
