//! A module reaches nothing of the host, and nothing that it passes or writes harms Squall or the terminal.

use crate::guest::{BUFFER, END, FIRST, Guest, RESULT, ROOT, VECTOR, errno, flag};
use crate::lab::{Lab, MODULE, assert_steps, exit};
use serde_json::json;

#[test]
fn a_module_gets_its_arguments_and_no_environment() {
    let guest = Guest::new()
        .store(RESULT, -1)
        .call("environ_sizes_get", &[RESULT, RESULT + 4])
        .expect_number(RESULT, 0)
        .expect_number(RESULT + 4, 0)
        .call("args_sizes_get", &[RESULT, RESULT + 4])
        .expect_number(RESULT, 3)
        .expect_number(RESULT + 4, 12)
        .call("args_get", &[RESULT, BUFFER])
        .expect_number(RESULT + 8, BUFFER + 8)
        .expect_text(BUFFER, "node\0-v\0a b\0");
    let lab = Lab::with_guest(&guest.echo());
    lab.run_program(r#"--program 'node.wasm -v "a b"' --workload echo"#)
        .passes();
}

#[test]
fn no_path_leads_to_a_file_of_the_host() {
    let lab = Lab::new();
    lab.write("secret", "of the host");
    let absolute = lab.path("secret").display().to_string();
    let climbing = format!("{}{absolute}", "../".repeat(20));
    let paths = ["secret", "./secret", &absolute, &climbing].into_iter();
    let guest = paths
        .fold(Guest::new(), |it, path| it.fail_to_open(path, 0, errno::NOENT))
        .create("../secret", "of the guest")
        .expect_file("secret", "of the guest")
        .create("new", "");
    lab.write("node.wasm", guest.echo().build());
    lab.run("").passes();
    assert_eq!(lab.read("secret"), "of the host");
    assert!(!lab.path("new").exists());
}

#[test]
fn only_the_root_is_open_at_the_start() {
    let guest = Guest::new()
        .call("fd_prestat_get", &[ROOT, RESULT])
        .expect_number(RESULT + 4, 1)
        .call("fd_prestat_dir_name", &[ROOT, BUFFER, 1])
        .expect_text(BUFFER, "/");
    assert_steps((FIRST..10).fold(guest, |it, other| {
        it.fail("fd_fdstat_get", &[other, RESULT], errno::BADF)
    }));
}

#[test]
fn there_are_no_sockets_or_signals() {
    let guest = Guest::new()
        .fail("sock_accept", &[ROOT, 0, RESULT], errno::NOTSUP)
        .fail("sock_recv", &[0, VECTOR, 1, 0, RESULT, RESULT], errno::NOTSUP)
        .fail("sock_send", &[1, VECTOR, 1, 0, RESULT], errno::NOTSUP)
        .fail("sock_shutdown", &[1, 3], errno::NOTSUP)
        .fail("proc_raise", &[9], errno::NOTSUP);
    assert_steps(guest);
}

#[test]
fn a_bad_pointer_gives_an_error_number() {
    let pass = |guest: Guest, bad: i64| {
        guest
            .fail("clock_time_get", &[0, 0, bad], errno::FAULT)
            .fail("random_get", &[bad, 8], errno::FAULT)
            .fail("args_get", &[bad, bad], errno::FAULT)
            .fail("poll_oneoff", &[bad, BUFFER, 1, RESULT], errno::FAULT)
            .fail("path_open", &[ROOT, 0, bad, 8, 0, 0, 0, 0, RESULT], errno::FAULT)
            .fail("fd_filestat_get", &[FIRST, bad], errno::FAULT)
            .fail("fd_readdir", &[ROOT, bad, 100, 0, RESULT], errno::FAULT)
            .fail("fd_write", &[1, bad, 1, RESULT], errno::FAULT)
            .point_at(bad, 8)
            .fail("fd_write", &[1, VECTOR, 1, RESULT], errno::FAULT)
            .fail("fd_write", &[FIRST, VECTOR, 1, RESULT], errno::FAULT)
            .fail("fd_pread", &[FIRST, VECTOR, 1, 0, RESULT], errno::FAULT)
    };
    let guest = Guest::new().open("file", flag::CREATE, FIRST).write(FIRST, "12345678");
    assert_steps([END - 1, END, u32::MAX.into()].into_iter().fold(guest, pass));
}

#[test]
fn a_huge_number_gives_an_error_number() {
    let most = i64::from(u32::MAX);
    let guest = Guest::new()
        .open("file", flag::CREATE, FIRST)
        .fail("random_get", &[BUFFER, most], errno::FAULT)
        .fail("fd_write", &[1, VECTOR, most, RESULT], errno::INVAL)
        .fail("poll_oneoff", &[BUFFER, BUFFER, most, RESULT], errno::INVAL)
        .fail("fd_close", &[most], errno::BADF)
        .fail("fd_filestat_set_size", &[FIRST, i64::MAX], errno::FBIG)
        .point_at(BUFFER, 1)
        .fail("fd_pwrite", &[FIRST, VECTOR, 1, i64::MAX, RESULT], errno::FBIG)
        .call("fd_pread", &[FIRST, VECTOR, 1, i64::MAX, RESULT])
        .expect_number(RESULT, 0)
        .call("fd_seek", &[FIRST, i64::MAX, 0, RESULT])
        .fail("fd_seek", &[FIRST, i64::MAX, 1, RESULT], errno::INVAL)
        .fail("fd_write", &[FIRST, VECTOR, 1, RESULT], errno::FBIG);
    assert_steps(guest);
}

#[test]
fn a_body_of_any_depth_is_delivered() {
    let deep = format!("{}{}", "[".repeat(5_000), "]".repeat(5_000));
    let line = format!(r#"{{"src":"n0","dest":"n0","body":{{"deep":{deep}}}}}"#);
    let lab = Lab::with_guest(&Guest::new().say(&line).echo());
    lab.run("").passes();
    assert!(lab.read_log()[0].contains(&line[1..100]));
    lab.squall("view trace.jsonl -o page.html").exits(0);
}

#[test]
fn control_characters_of_a_guest_do_not_reach_the_terminal() {
    let text = "red\u{1b}[31m\u{7}\u{9b}2J\r\u{202e}";
    let chatty = Guest::new()
        .log(text)
        .create(text, "")
        .send("n0", &json!({ "type": text, text: text }))
        .send("lin-kv", &json!({ "type": "read", "key": text }))
        .send("squall", &json!({ "type": "role", "role": text }))
        .send("squall", &json!({ "type": "state", "state": { text: text } }))
        .send("squall", &json!({ "type": "event", "name": text, text: text }))
        .repeat(4, Guest::serve);
    let endings = [
        chatty.clone().say(text),
        chatty.clone().send(text, &json!({})),
        chatty.clone().send("squall", &json!({ "type": text })),
        chatty.send("squall", &json!({ "type": "fail", "text": text })),
    ];
    for guest in endings {
        let lab = Lab::with_guest(&guest.echo());
        let ran = lab.squall(&format!("run short.toml --seed 1 --trace trace.jsonl {MODULE}"));
        for output in [ran.exits(exit::SAFETY), lab.squall("explain trace.jsonl").exits(0)] {
            let is_control = |it: char| it.is_control() && it != '\n' || it == '\u{202e}';
            assert!(!output.says("red").text.contains(is_control), "{:?}", output.text);
        }
    }
}

#[test]
fn markup_of_a_guest_does_not_reach_the_page() {
    let lab = Lab::with_guest(&Guest::new().log("</script><b>loud</b>").trap());
    lab.run("").exits(exit::PANIC);
    lab.squall("view trace.jsonl -o page.html").exits(0);
    let page = lab.read("page.html");
    assert!(page.contains("loud") && !page.contains("</script><b>"));
}
