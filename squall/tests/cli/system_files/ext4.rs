//! By default, the disk of a program is no kinder than ext4.

use super::processes::{TEST, script};
use super::{Lab, SERVER};

const CUTS_POWER: &str = "schema = 'squall-scenario/1'\nname = 'own'\ntime.chaos = '2s'\n\
    [[fault]]\nkind = 'crash'\nat = '1s'\nfor = '10ms'\n";

/// Returns a lab whose server appends a large record without a sync, and fails if it later finds a part of that.
fn start_appender() -> Lab {
    let check = "test -s log && ! cmp -s log whole && { echo the log is torn; exit 1; }";
    let fill = "test -e whole || { sleep 0.5; seq 3000 >whole; : >log; sync; dd if=whole of=log bs=1M status=none; }";
    let process = script(&format!("{check}; {fill}; sleep 999"));
    // A sweep in which no test reaches a server earns no pass.
    let test = TEST.replace("'true'", "'{here}/store add 7'");
    let lab = Lab::new(&format!("system.durable = true\n{SERVER}{process}{test}"));
    lab.write("own.toml", CUTS_POWER);
    lab
}

#[test]
fn a_scenario_of_ones_own_tears_writes_unless_it_turns_that_off() {
    let lab = start_appender();
    let swept = lab.squall_unsaved("sweep own.toml --seeds 0..30");
    swept.assert_ends(100, &["the-log-is-torn"]);
    for off in ["disk.torn=0%", "disk.lost=100%"] {
        let swept = lab.squall_unsaved(&format!("sweep own.toml --seeds 0..10 --set {off}"));
        swept.assert_ends(0, &["PASS"]);
        assert!(!swept.err.contains("disk."), "a default needs no warning: {swept:?}");
    }
}

#[test]
fn a_stored_text_keeps_the_disk_that_it_ran_with() {
    let mut known = raft_kv::known();
    known.has_files = true;
    let parse = |text: &str| squall::scenario::parse("own", text, &[], &known).unwrap();
    let today = parse(CUTS_POWER);
    assert_eq!((today.disk.torn_ppm, today.disk.reorder_ppm), (250_000, 300_000));
    let text = today.to_toml();
    let old = text.replace("phantom = \"70%\"\n", "");
    for (stored, phantom_ppm) in [(text, 700_000), (old, 0)] {
        let scenario = squall_scenario::scenario::parse_stored("own", &stored, &[], &known).unwrap();
        assert_eq!(scenario.disk.model.phantom.ppm(), phantom_ppm);
        // It keeps that when it is stored again.
        assert_eq!(parse(&scenario.to_toml()), scenario);
    }
}

#[test]
fn each_way_to_sync_saves_a_rename_as_on_ext4() {
    let lab = Lab::new("");
    lab.write("own.toml", CUTS_POWER);
    for (flag, code) in [
        ("conv=fdatasync", 100),
        ("oflag=dsync", 100),
        ("conv=fsync", 0),
        ("oflag=sync", 0),
    ] {
        let check = "test -e new && { echo the rename is lost; exit 1; }";
        let overwrite = format!("echo 2 | dd of=wal conv=notrunc {flag}");
        let first = format!("test -e wal || {{ sleep 0.5; echo 1 >wal; : >new; sync; mv new old; {overwrite}; }}");
        let process = script(&format!("{check}; {first}; sleep 999"));
        lab.describe(&format!("system.durable = true\n{process}{TEST}"));
        lab.squall("run own.toml --seed 0 --set disk.lost=100%")
            .assert_ends(code, &[]);
    }
}

#[test]
fn a_server_may_stop_at_a_write_that_a_full_disk_has_cut_short() {
    let fill = "test -e log || { printf x >log; sleep 1.2; \
                /usr/bin/python3 -c 'import os; exit(os.write(1, bytes(9000)) < 9000)' >>log || exit 1; }; sleep 999";
    let lab = Lab::new(&format!("system.durable = true\n{}{TEST}", script(fill)));
    lab.write(
        "own.toml",
        &CUTS_POWER.replace("'crash'", "'disk-full'").replace("10ms", "900ms"),
    );
    let excuse = "excused app stopped or panicked after a disk error";
    lab.squall("run own.toml --seed 0").assert_ends(0, &[excuse]);
}
