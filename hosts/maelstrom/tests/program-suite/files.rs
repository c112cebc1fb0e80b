//! A node's files, through WASI and through the service `disk`, and what a crash leaves of them.

use crate::guest::flag::{APPEND, CREATE, DIRECTORY, EXCLUSIVE, READ_ONLY, SYNC, TRUNCATE, WRITE_ONLY};
use crate::guest::{BUFFER, FIRST, Guest, MIB, RESULT, ROOT, SECOND, VECTOR, errno};
use crate::lab::{Lab, assert_steps, exit, run};
use serde_json::{Value, json};

const DISK_ERROR: &str = r#"kind = "disk-error", at = "10ms", for = "200ms""#;
const POWER_LOSS: &str = r#"kind = "power-loss", at = "200ms", for = "10ms""#;

const MAKE_DIRECTORY: &str = "path_create_directory";
const REMOVE_DIRECTORY: &str = "path_remove_directory";
const REMOVE: &str = "path_unlink_file";
const RENAME: &str = "path_rename";

#[test]
fn a_file_exists_once_it_is_created() {
    let guest = Guest::new()
        .fail_to_open("file", 0, errno::NOENT)
        .create("file", "text")
        .fail_to_open("file", CREATE | EXCLUSIVE, errno::EXIST)
        .fail_to_open("file", DIRECTORY, errno::NOTDIR)
        .create("file", "n")
        .expect_file("file", "next")
        .fail("fd_close", &[FIRST], errno::BADF);
    assert_steps(guest);
}

#[test]
fn a_descriptor_does_only_what_it_was_opened_for() {
    let guest = Guest::new()
        .create("file", "text")
        .open("file", READ_ONLY, FIRST)
        .open("file", WRITE_ONLY, SECOND)
        .fail("fd_write", &[FIRST, VECTOR, 1, RESULT], errno::BADF)
        .fail("fd_filestat_set_size", &[FIRST, 0], errno::INVAL)
        .fail("fd_read", &[SECOND, VECTOR, 1, RESULT], errno::BADF)
        .fail_to_open(".", WRITE_ONLY, errno::ISDIR)
        .expect_content(FIRST, "text");
    assert_steps(guest);
}

#[test]
fn an_open_directory_takes_neither_its_parent_nor_after_its_removal_any_name() {
    let mut guest = Guest::new()
        .call_on(MAKE_DIRECTORY, &["a"], 0)
        .call_on(MAKE_DIRECTORY, &["a/b"], 0)
        .open("a/b", READ_ONLY, FIRST);
    let [at, len] = guest.add_text("a");
    let guest = guest
        .fail(RENAME, &[ROOT, at, len, FIRST, at, len], errno::INVAL)
        .call_on(REMOVE_DIRECTORY, &["a/b"], 0)
        .fail(MAKE_DIRECTORY, &[FIRST, at, len], errno::NOENT);
    assert_steps(guest);
}

#[test]
fn a_fresh_disk_has_a_directory_for_temporary_files() {
    let guest = Guest::new()
        .create("tmp/file", "text")
        .call_on(MAKE_DIRECTORY, &["tmp"], errno::EXIST);
    assert_steps(
        guest
            .expect_file("tmp/../tmp/file", "text")
            .fail_to_open("file", 0, errno::NOENT),
    );
}

#[test]
fn a_file_may_be_called_tmp() {
    assert_steps(Guest::new().create("tmp", "text").expect_file("tmp", "text"));
}

#[test]
fn each_node_has_its_own_files() {
    let lab = Lab::with_guest(&Guest::new().open("lock", CREATE | EXCLUSIVE, FIRST).echo());
    lab.run("--set cluster.nodes=3").passes();
}

#[test]
fn an_append_goes_to_the_end_wherever_the_position_is() {
    let guest = Guest::new()
        .open("file", CREATE | APPEND, FIRST)
        .open("file", 0, SECOND)
        .write(SECOND, "one")
        .write(FIRST, "two")
        .call("fd_seek", &[FIRST, 0, 0, RESULT])
        .write(FIRST, "three")
        .expect_content(SECOND, "onetwothree");
    assert_steps(guest);
}

#[test]
fn reads_and_writes_follow_a_seek_and_a_hole_holds_zeros() {
    let guest = Guest::new()
        .open("file", CREATE, FIRST)
        .write(FIRST, "abcdef")
        .call("fd_seek", &[FIRST, -4, 1, RESULT])
        .point_at(BUFFER, 2)
        .call("fd_read", &[FIRST, VECTOR, 1, RESULT])
        .expect_text(BUFFER, "cd")
        .write(FIRST, "E")
        .call("fd_tell", &[FIRST, RESULT])
        .expect_number(RESULT, 5)
        .fail("fd_seek", &[FIRST, -6, 1, RESULT], errno::INVAL)
        .call("fd_seek", &[FIRST, 2, 2, RESULT])
        .write(FIRST, "z")
        .expect_content(FIRST, "abcdEf\0\0z");
    assert_steps(guest);
}

#[test]
fn a_file_can_be_shortened_lengthened_and_emptied() {
    let guest = Guest::new()
        .open("file", CREATE, FIRST)
        .write(FIRST, "abcdef")
        .call("fd_filestat_set_size", &[FIRST, 2])
        .call("fd_filestat_set_size", &[FIRST, 4])
        .expect_content(FIRST, "ab\0\0")
        .call("fd_filestat_get", &[FIRST, RESULT])
        .expect_number(RESULT + 32, 4)
        .fail("fd_filestat_set_size", &[FIRST, MIB << 24], errno::FBIG)
        .open("file", TRUNCATE, SECOND)
        .expect_content(FIRST, "");
    assert_steps(guest);
}

#[test]
fn a_rename_replaces_its_target_and_open_files_keep_their_content() {
    let guest = Guest::new()
        .create("old", "old")
        .create("new", "new")
        .open("old", 0, FIRST)
        .open("new", APPEND, SECOND)
        .call_on(RENAME, &["new", "old"], 0)
        .call_on(RENAME, &["new", "old"], errno::NOENT)
        .write(SECOND, "er")
        .expect_content(FIRST, "old")
        .close(FIRST)
        .expect_file("old", "newer");
    assert_steps(guest);
}

#[test]
fn a_hard_link_outlives_the_first_name_and_a_symbolic_one_leads_to_it() {
    const FOLLOWS: i64 = 1;
    let mut guest = Guest::new().create("file", "text");
    let [file, soft, hard] = ["file", "soft", "hard"].map(|name| guest.add_text(name));
    let guest = guest
        .call("path_symlink", &[file[0], file[1], ROOT, soft[0], soft[1]])
        .call("path_readlink", &[ROOT, soft[0], soft[1], BUFFER, 100, RESULT])
        .expect_number(RESULT, 4)
        .expect_text(BUFFER, "file")
        .call("path_link", &[ROOT, FOLLOWS, soft[0], soft[1], ROOT, hard[0], hard[1]])
        .call_on(REMOVE, &["file"], 0)
        .expect_file("hard", "text");
    assert_steps(guest);
}

#[test]
fn a_file_that_is_removed_while_open_lives_on_without_its_name() {
    let guest = Guest::new()
        .open("file", CREATE, FIRST)
        .write(FIRST, "first")
        .call_on(REMOVE, &["file"], 0)
        .fail_to_open("file", 0, errno::NOENT)
        .open("file", CREATE, SECOND)
        .write(SECOND, "second")
        .write(FIRST, " still")
        .expect_content(FIRST, "first still")
        .close(FIRST)
        .expect_content(SECOND, "second");
    assert_steps(guest);
}

#[test]
fn a_directory_moves_whole_and_goes_only_when_it_is_empty() {
    let guest = Guest::new()
        .call_on(MAKE_DIRECTORY, &["a/b"], errno::NOENT)
        .call_on(MAKE_DIRECTORY, &["a"], 0)
        .call_on(MAKE_DIRECTORY, &["a"], errno::EXIST)
        .call_on(MAKE_DIRECTORY, &["a/b"], 0)
        .create("a/b/file", "text")
        .fail_to_open("a/b/file/more", CREATE, errno::NOTDIR)
        .call_on(RENAME, &["a", "a/b/c"], errno::INVAL)
        .call_on(RENAME, &["a", "z"], 0)
        .fail_to_open("a/b/file", 0, errno::NOENT)
        .expect_file("z/./b/../b//file", "text")
        .call_on(REMOVE_DIRECTORY, &["z/b"], errno::NOTEMPTY)
        .call_on(REMOVE_DIRECTORY, &["z/b/file"], errno::NOTDIR)
        .call_on(REMOVE, &["z/b"], errno::ISDIR)
        .call_on(REMOVE, &["z/b/file"], 0)
        .call_on(REMOVE_DIRECTORY, &["z/b"], 0)
        .fail_to_open("z/b", 0, errno::NOENT);
    assert_steps(guest);
}

#[test]
fn a_listing_has_each_entry_of_its_directory_and_goes_on_from_a_cookie() {
    // An entry has 24 bytes before its name: the next cookie, the inode, the length of the name, and the type.
    let second = BUFFER + 24 + 4;
    let guest = Guest::new()
        .create("file", "")
        .create("gone", "")
        .call_on(MAKE_DIRECTORY, &["sub"], 0)
        .create("sub/inner", "")
        .call_on(REMOVE, &["gone"], 0)
        .call("fd_readdir", &[ROOT, BUFFER, 1_000, 0, RESULT])
        .expect_number(RESULT, 24 + 4 + 24 + 3)
        .expect_number(BUFFER, 1)
        .expect_text(BUFFER + 16, "\x04\0\0\0\x04\0\0\0file")
        .expect_text(second + 16, "\x03\0\0\0\x03\0\0\0sub")
        .call("fd_readdir", &[ROOT, BUFFER, 1_000, 1, RESULT])
        .expect_number(RESULT, 24 + 3)
        .expect_text(BUFFER + 24, "sub")
        .call("fd_readdir", &[ROOT, BUFFER, 30, 0, RESULT])
        .expect_number(RESULT, 30);
    // In this order, a cookie counts the names that were created.
    run(&guest.echo(), "--set disk.ordered_listings=true").passes();
}

#[test]
fn at_most_1020_files_are_open() {
    let full = Guest::new().repeat(1_020, |it| it.fail_to_open("file", CREATE, 0));
    assert_steps(
        full.fail_to_open("file", 0, errno::MFILE)
            .close(SECOND)
            .open("file", 0, SECOND),
    );
}

/// Returns what a guest logs in its second boot, after a power loss in which this share of unsynced writes is lost.
#[track_caller]
fn log_after_crash(guest: Guest, lost: &str) -> Vec<String> {
    let lab = Lab::with_guest(&Guest::echo(guest)).with_fault(POWER_LOSS);
    lab.run(&format!("--set disk.lost={lost} --set disk.torn=0%")).passes();
    let log = lab.read_log();
    log[log.len() / 2..].to_vec()
}

#[test]
fn a_crash_keeps_what_was_synced_and_may_lose_the_rest() {
    let opened = Guest::new()
        .open("log", CREATE | APPEND, FIRST)
        .log_content("log", FIRST);
    let guest = opened
        .write(FIRST, "synced")
        .call("fd_sync", &[FIRST])
        .write(FIRST, " late");
    assert_eq!(log_after_crash(guest.clone(), "100%"), ["log=synced"]);
    assert_eq!(log_after_crash(guest, "0%"), ["log=synced late"]);
}

#[test]
fn a_file_that_is_opened_to_sync_needs_no_call_for_it() {
    let guest = Guest::new()
        .open("log", CREATE | SYNC, FIRST)
        .log_content("log", FIRST)
        .write(FIRST, "kept");
    assert_eq!(log_after_crash(guest, "100%"), ["log=kept"]);
}

#[test]
fn a_crash_keeps_a_file_that_was_synced_and_renamed_into_place() {
    let guest = Guest::new()
        .open("state", CREATE, FIRST)
        .log_content("state", FIRST)
        .close(FIRST)
        .open("next", CREATE | TRUNCATE, FIRST)
        .write(FIRST, "whole")
        .call("fd_sync", &[FIRST])
        .call_on(RENAME, &["next", "state"], 0);
    assert_eq!(log_after_crash(guest.clone(), "100%"), ["state="]);
    assert_eq!(log_after_crash(guest.call("fd_sync", &[ROOT]), "100%"), ["state=whole"]);
}

#[test]
fn a_guest_that_stops_after_an_error_of_its_disk_is_restarted() {
    let guest = Guest::new()
        .sleep(50_000_000)
        .open("log", CREATE, FIRST)
        .write(FIRST, "text");
    let lab = Lab::with_guest(&guest.call("fd_sync", &[FIRST]).log("synced").echo());
    let lab = lab.with_fault(DISK_ERROR);
    lab.run("").passes();
    let log = lab.read_log();
    assert!(
        matches!(&log[..], [failed, synced] if failed.ends_with("not 29") && synced == "synced"),
        "{log:?}"
    );
}

#[test]
fn a_trap_long_after_an_error_of_the_disk_is_a_failure() {
    let guest = Guest::new()
        .sleep(50_000_000)
        .open("log", CREATE, FIRST)
        .write(FIRST, "text");
    let guest = guest
        .fail("fd_sync", &[FIRST], errno::IO)
        .sleep(2_000_000_000)
        .log("much later");
    let lab = Lab::with_guest(&guest.trap()).with_fault(DISK_ERROR);
    // When the faults end, a node whose sync has failed is restarted.
    let ran = lab.run("--set time.chaos=3s");
    ran.fails(exit::PANIC, "program/trap").says("much later");
}

/// Adds requests to `disk`, which are numbered from 0.
fn ask_disk(guest: Guest, requests: &[Value]) -> Guest {
    requests.iter().enumerate().fold(guest, |guest, (id, request)| {
        let mut request = request.clone();
        request["msg_id"] = id.into();
        guest.send("disk", &request)
    })
}

/// Runs a guest, and returns the bodies of the replies that it has got.
#[track_caller]
fn collect_replies(guest: Guest) -> Vec<Value> {
    let lab = Lab::with_guest(&guest.echo());
    lab.run("--set disk.sync=5ms").passes();
    let parse = |line: &String| serde_json::from_str::<Value>(line).unwrap()["body"].take();
    lab.read_log().iter().map(parse).collect()
}

#[test]
fn the_service_carries_out_requests_in_order_on_the_files_of_wasi() {
    // In Base64, "YWJj" is "abc" and "ZGVm" is "def".
    let exchanges = [
        (json!({ "type": "write", "file": "a", "data": "ZGVm" }), "end", json!(6)),
        (json!({ "type": "read", "file": "a" }), "data", json!("YWJjZGVm")),
        (
            json!({ "type": "write", "file": "b", "data": "YWJj", "offset": 1 }),
            "end",
            json!(4),
        ),
        (
            json!({ "type": "read", "file": "b", "offset": 1, "length": 3 }),
            "data",
            json!("YWJj"),
        ),
        (
            json!({ "type": "truncate", "file": "a", "length": 3 }),
            "type",
            json!("truncate_ok"),
        ),
        (
            json!({ "type": "rename", "file": "a", "to": "c" }),
            "type",
            json!("rename_ok"),
        ),
        (json!({ "type": "read", "file": "c" }), "data", json!("YWJj")),
        (json!({ "type": "list" }), "files", json!(["b", "c"])),
        (json!({ "type": "remove", "file": "b" }), "type", json!("remove_ok")),
        (json!({ "type": "read", "file": "b" }), "code", json!(20)),
        (json!({ "type": "write", "file": "c", "data": "?" }), "code", json!(12)),
        (json!({ "type": "format" }), "code", json!(12)),
    ];
    let requests = exchanges.clone().map(|(request, ..)| request);
    let replies = collect_replies(ask_disk(Guest::new().create("a", "abc"), &requests));
    assert_eq!(replies.len(), exchanges.len());
    for (id, (reply, (request, field, expected))) in replies.iter().zip(&exchanges).enumerate() {
        assert_eq!(
            [&reply["in_reply_to"], &reply[field]],
            [&json!(id), expected],
            "{request}: {reply}"
        );
    }
}

#[test]
fn later_requests_pass_a_sync_of_the_service() {
    let requests = ["write", "sync", "read"].map(|kind| json!({ "type": kind, "file": "a", "data": "YWJj" }));
    let replies = collect_replies(ask_disk(Guest::new(), &requests));
    let kinds: Vec<&Value> = replies.iter().map(|reply| &reply["type"]).collect();
    assert_eq!(kinds, ["write_ok", "read_ok", "sync_ok"]);
}

#[test]
fn a_sync_of_the_service_makes_only_earlier_writes_durable() {
    let requests = ["write", "sync", "write"].map(|kind| json!({ "type": kind, "file": "a", "data": "YWJj" }));
    let guest = ask_disk(Guest::new().open("a", CREATE, FIRST).log_content("a", FIRST), &requests);
    assert_eq!(log_after_crash(guest, "100%")[0], "a=abc");
}

#[test]
fn wasi_and_the_service_can_shorten_two_files_at_once() {
    let guest = Guest::new()
        .create("a", "aaaa")
        .create("b", "bbbb")
        .open("a", 0, FIRST)
        .send("disk", &json!({ "type": "truncate", "file": "b", "length": 3 }))
        .call("fd_filestat_set_size", &[FIRST, 2])
        .sleep(100_000_000)
        .close(FIRST)
        .expect_file("a", "aa")
        .expect_file("b", "bbb");
    assert_steps(guest);
}

#[test]
fn a_guest_does_not_outlive_a_cut_of_the_power_at_its_disk() {
    let guest = Guest::new()
        .sleep(50_000_000)
        .create("one", "text")
        .create("two", "text");
    let lab = Lab::with_guest(&guest.expect_file("two", "text").echo());
    let lab = lab.with_fault(r#"kind = "crash-at-disk", at = "10ms", for = "10ms""#);
    assert_eq!(lab.run("").passes().json()["faults"]["disk-crash"], 1);
}
