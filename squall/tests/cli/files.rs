//! Files as people save them, in the commands that read them: what a file holds decides, not its name.

use super::{CallExt, Called, command, folder, squall_in};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;

/// A directory in which commands run.
struct Desk(PathBuf);

/// Returns a file that the second release wrote.
fn stored(name: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/1ba2e8a");
    std::fs::read_to_string(folder.join(name)).unwrap()
}

fn utf16(text: &str) -> Vec<u8> {
    let marked = format!("\u{feff}{}", text.trim_start_matches('\u{feff}'));
    marked.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// Returns a zstd frame of `mebibytes` MiB of one byte, in blocks of four bytes.
fn bomb(byte: u8, mebibytes: usize) -> Vec<u8> {
    let blocks = [2, 0, 0x10, byte].repeat(mebibytes * 8);
    [&[0x28, 0xb5, 0x2f, 0xfd, 0, 0x38][..], &blocks, &[1, 0, 0]].concat()
}

impl Desk {
    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.0.join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    }

    /// Runs a command, and checks its exit code and that it says `said`.
    #[track_caller]
    fn expect(&self, line: &str, code: i32, said: &str) {
        let called = squall_in(&self.0, line);
        let has_said = called.out.contains(said) || called.err.contains(said);
        assert!(called.code == Some(code) && has_said, "{line}: {called:?}");
    }
}

#[test]
fn a_capsule_is_known_under_any_name_and_in_any_encoding() {
    let desk = Desk(folder("files-capsule"));
    let capsule = stored("capsules/e1.capsule.json");
    desk.write("all/marked.json", format!("\u{feff}{}", capsule.replace('\n', "\r\n")));
    desk.write("all/E1.CAPSULE.JSON", &capsule);
    desk.write("all/download", utf16(&capsule));
    for name in ["marked.json", "E1.CAPSULE.JSON", "download"] {
        desk.expect(&format!("replay all/{name}"), 0, "REPRODUCED");
    }
    desk.expect("explain all/download", 0, "vote-not-durable");
    desk.expect("diff all/download all/marked.json", 0, "SAME");
    desk.expect("shrink all/download --attempts 1 -j1", 0, "vote-not-durable");
    desk.write("all/marked.json.bak", &capsule);
    desk.write("all/README.md", "Our capsules.");
    desk.expect("corpus verify all", 0, "PASS 3 capsules");
}

#[test]
fn a_file_may_be_a_pipe() {
    for name in ["capsules/e1.capsule.json", "traces/e1.jsonl"] {
        let mut replay = command();
        replay.args(["replay", "/dev/stdin"]).stdin(Stdio::piped());
        let mut child = replay.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(stored(name).as_bytes()).unwrap();
        let called = Called::from(child.wait_with_output().unwrap());
        called.assert_out(0, &["REPRODUCED"]);
    }
}

#[test]
fn files_of_lines_may_have_been_edited_and_joined() {
    let desk = Desk(folder("files-lines"));
    let edit = |text: &str| format!("\u{feff}# a note\r\n{}\r\n", text.replace('\n', "\r\n\r\n\u{feff}"));
    desk.write("plain.jsonl", stored("traces/e1.jsonl"));
    desk.write("edited.json", edit(&stored("traces/e1.jsonl")));
    desk.expect("explain edited.json", 0, "vote-not-durable");
    desk.expect("diff edited.json plain.jsonl", 0, "SAME");

    let digests = "calm 0x0 5b53b5f93dafffc97d3dce72fd2f3a4f\ncalm 0x1 92b25a892649c476a70c140eeeaa1bc2\n";
    desk.write("a.txt", digests);
    desk.write("b.txt", utf16(&edit(digests)));
    desk.expect("diff a.txt b.txt", 0, "SAME 2 digests");
    desk.write("b.txt", digests.replace('\n', "\r"));
    desk.expect("diff a.txt b.txt", 0, "SAME 2 digests");
    desk.write("b.txt", format!("{digests}calm\n"));
    desk.expect("diff a.txt b.txt", 3, "b.txt: line 3");

    let scenario = "schema = \"squall-scenario/1\"\nname = \"mine\"\n[time]\nchaos = \"0.01 min\"\n\
                    [network]\nlatency = \"500µs..1.5 ms\"\n";
    desk.write("mine.txt", utf16(&edit(scenario)));
    desk.expect("run mine.txt --seed 1 -q", 0, "PASS");

    desk.write("one/journal.jsonl", edit(&stored("shard-1/journal.jsonl")));
    desk.write("two/journal.jsonl", utf16(stored("shard-2/journal.jsonl").trim_end()));
    for shard in ["shard-1", "shard-2"] {
        desk.write(
            &format!("{shard}/journal.jsonl"),
            stored(&format!("{shard}/journal.jsonl")),
        );
    }
    let merge = |folders: [&str; 2]| {
        let mut merge = command();
        merge
            .current_dir(&desk.0)
            .args(["merge", "--format", "json"])
            .args(folders);
        let called = merge.call();
        (called.code, called.json()["total"].clone())
    };
    assert_eq!(merge(["one", "two"]), merge(["shard-1", "shard-2"]));
    desk.expect("sweep --resume two", 3, "store it as plain UTF-8");
}

#[test]
fn the_wrong_kind_of_file_is_named_with_its_command() {
    let desk = Desk(folder("files-kinds"));
    desk.write("capsule", stored("capsules/e1.capsule.json"));
    desk.write("trace", stored("traces/e1.jsonl"));
    desk.write("scenario", stored("scenarios/small.toml"));
    desk.write("history", stored("histories/pass.jsonl"));
    desk.write("witness", stored("histories/pass.witness.json"));
    desk.write("old/results.json", stored("sweep/results.json"));
    desk.expect(
        "run capsule",
        3,
        "this is a capsule, not a scenario; `squall replay FILE`",
    );
    desk.expect(
        "replay scenario",
        3,
        "this is a scenario, not a trace or a capsule; `squall run FILE`",
    );
    desk.expect("explain history", 3, "`squall check FILE`");
    desk.expect("view witness", 3, "--verify FILE");
    desk.expect("shrink trace", 3, "this is a trace, not a capsule");
    desk.expect("shrink scenario", 2, "say which --seed fails");
    desk.expect("corpus add trace", 3, "this is a trace, not a capsule");
    desk.expect("check history --verify capsule", 3, "this is a capsule, not a witness");
    desk.expect("merge old", 4, "old: there is no journal.jsonl in it, only results");
}

#[test]
fn a_small_file_that_unpacks_to_gigabytes_is_refused() {
    let desk = Desk(folder("files-bombs"));
    desk.write("blank", bomb(b'\n', 8 << 10));
    desk.write("sweep/journal.jsonl.zst", bomb(b'\n', 8 << 10));
    desk.write("long", bomb(b'x', 8 << 10));
    desk.expect("explain blank", 3, "blank lines");
    desk.expect("merge sweep", 3, "blank lines");
    desk.expect("run blank", 3, "at most 262144 bytes");
    desk.expect("explain long", 3, "longer than 16777216 bytes");
}

#[test]
fn a_file_name_stays_inside_the_comments_that_cite_it() {
    let desk = Desk(folder("files-comments"));
    desk.write("a\nb\u{7f}.toml", stored("scenarios/small.toml"));
    let shrink = "shrink a\nb\u{7f}.toml --seed 1 --bug E1 --attempts 1 -j1 --toml s.toml --rust-test s.rs";
    desk.expect(shrink, 0, "vote-not-durable");
    desk.expect("run s.toml --seed 0 -q", 0, "PASS");
    let test = std::fs::read_to_string(desk.0.join("s.rs")).unwrap();
    assert!(test.starts_with("//! Shrunk from `a\\nb\\u{7f}.toml`, seed "), "{test}");
}
