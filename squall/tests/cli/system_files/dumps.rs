//! The modes and the size of what `replay --dump` writes.

use super::Lab;
use std::fs;
use std::os::unix::fs::MetadataExt;

/// Dumps a node that runs `command` to the folder `dump`.
fn dump(lab: &Lab, command: &str) {
    lab.describe(&format!(
        "[[process]]\nname = 'store'\ncommand = '''{command}'''\nready = 'up'\n\
         [[test]]\nname = 'check'\nphase = 'end'\ncommand = 'false'\n"
    ));
    lab.squall("run calm --seed 0 --capsule c.json").assert_ends(100, &[]);
    let dumped = lab.squall("replay c.json --break-at 3 --dump dump");
    dumped.assert_ends(0, &["wrote the files"]);
}

#[test]
fn a_dump_keeps_modes_but_stays_the_users_and_is_never_set_user_id() {
    let lab = Lab::new("");
    // Each path, with its mode in the run and in the dump.
    let modes = [
        ("data/table", 0o600, 0o600),
        ("data/key", 0o400, 0o400),
        ("data/shared", 0o666, 0o666),
        ("data/su", 0o6755, 0o755),
        ("shut/file", 0, 0o400),
        ("data", 0o700, 0o700),
        ("shut", 0o050, 0o750),
        ("spool", 0o3777, 0o1777),
    ];
    let mut script = "mkdir data shut spool; touch data/table data/key data/shared data/su shut/file".to_owned();
    for (path, mode, _) in modes {
        script += &format!("; chmod {mode:o} {path}");
    }
    dump(&lab, &format!("sh -c \"{script}; echo up; exec sleep 999\""));
    let read_mode = |path: &str| fs::metadata(lab.0.join("dump/n0").join(path)).unwrap().mode() & 0o7777;
    for (path, _, dumped) in modes {
        assert_eq!(read_mode(&format!("files/{path}")), dumped, "{path}");
    }
    assert_eq!(read_mode("."), 0o700, "no other user gets in");
}

#[test]
fn a_dump_says_if_no_process_is_there_to_give_a_core() {
    let lab = Lab::new(&format!(
        "{}[[test]]\nname = 'check'\nphase = 'end'\ncommand = 'false'\n",
        super::SERVER
    ));
    let crash = "fault = [{ kind = 'crash', at = '1s', for = '5s' }]";
    lab.write(
        "down.toml",
        &format!("schema = 'squall-scenario/1'\nname = 'down'\ntime.chaos = '10s'\n{crash}"),
    );
    lab.squall("run down.toml --seed 0 --capsule c.json --trace t.jsonl")
        .assert_ends(100, &[]);
    let trace = lab.read("t.jsonl");
    let mut after = trace.lines().skip_while(|line| !line.contains("\"kind\":\"crash\""));
    let event = &serde_json::from_str::<serde_json::Value>(after.nth(1).unwrap()).unwrap()["seq"];
    let dumped = lab.squall(&format!("replay c.json --break-at {event} --dump dump"));
    dumped.assert_ends(0, &["there is no core"]);
}

#[test]
fn a_core_has_neither_unused_memory_nor_unchanged_files() {
    let lab = Lab::new("");
    lab.compile("dumps", &[]);
    dump(&lab, "\"{here}/dumps\"");
    let entries = fs::read_dir(lab.0.join("dump/n0")).unwrap().map(Result::unwrap);
    let mut cores = entries.filter(|it| it.file_name().to_string_lossy().starts_with("core."));
    let core = cores.next().unwrap();
    let bytes = core.metadata().unwrap().blocks() * 512;
    assert!(bytes < 2 << 20, "{bytes} bytes");
    let content = fs::read(core.path()).unwrap();
    assert!(
        content.windows(7).any(|it| it == b"QQQQQQQ"),
        "what it has written is there"
    );
}
