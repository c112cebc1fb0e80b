//! The key `volumes`. `contained.c` has the checks that also run on the real kernel.

use super::images::{Root, lab_with_image, test};
use super::process_one::{list_lines, open_lab, run_case, run_faults, run_script};
use super::{Lab, SERVER};
use serde_json::json;
use std::fs;
use std::os::unix::fs::symlink;
use std::process::{Command, Stdio};

const MOUNTS: &str = "volumes = { '/v' = 'outer', '/v/in/side' = 'inner', '/etc/app' = '{here}/conf', \
                      '/etc/one' = '{here}/../one' }";

fn write_sources(lab: &Lab) {
    fs::create_dir(lab.0.join("conf")).unwrap();
    lab.write("conf/site", "site");
    lab.write("../one", "one");
}

/// Returns a process on a node of its own, which runs a case of `contained` in the volume `both`.
fn share(case: &str, path: &str, ready: &str) -> String {
    format!(
        "[[process]]\nname = '{case}'\nreplicas = 1\nimage = 'image'\ncommand = 'contained {case} stay'\n\
         ready = '{ready}'\ndirectory = '{path}'\nvolumes.'{path}' = 'both'\n"
    )
}

#[test]
fn a_mount_hides_the_image_and_is_a_file_system_of_its_own() {
    let (lab, _) = open_lab("");
    write_sources(&lab);
    // The second time, a node has all but the inner volume too, so those are on the shared disk.
    for keys in [
        "",
        "volumes = { '/a' = 'outer', '/b' = '{here}/conf', '/c' = '{here}/../one' }\n",
    ] {
        lab.describe(&format!("{SERVER}{keys}{}", run_case("mounts", MOUNTS)));
        lab.run_calm().assert_ends(0, &["mounts 1 of 1"]);
        assert_eq!([lab.read("conf/site"), lab.read("../one")], ["site", "one"]);
    }
}

#[test]
fn a_mapping_of_a_real_file_shows_what_a_program_writes_to_it() {
    let (lab, _) = open_lab(&format!("{SERVER}{}", run_case("readers", MOUNTS)));
    write_sources(&lab);
    lab.run_calm().assert_ends(0, &["readers 1 of 1"]);
}

#[test]
#[ignore = "needs a machine that allows user namespaces"]
fn real_mounts_have_the_same_rules() {
    let (lab, _) = open_lab("");
    write_sources(&lab);
    let script = "mkdir -p outer/in/side inner ../root/v ../root/tmp ../root/proc; : >../root/etc/one
        mount --bind outer ../root/v; mount --bind inner ../root/v/in/side; mount --bind conf ../root/etc/app
        mount --bind ../one ../root/etc/one; mount --rbind /proc ../root/proc
        for case in mounts readers; do unshare --root ../root /bin/contained $case; done";
    let mut unshare = Command::new("unshare");
    unshare.args(["--map-root-user", "--mount", "sh", "-ec", script]);
    let output = unshare.current_dir(&lab.0).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stdout), "done\ndone\n", "{output:?}");
}

#[test]
fn locks_inotify_and_mappings_work_between_nodes_as_on_one_machine() {
    // A sweep is inconclusive unless a test reaches a server.
    let last = format!(
        "{SERVER}replicas = 1\n[[test]]\nname = 'last'\nphase = 'end'\nvolumes.'/z' = 'both'\n\
         command = 'bash -ec \"[ -e /z/finished ]; : </dev/tcp/store/7000\"'\n"
    );
    let (lab, _) = open_lab(&[share("first", "/x", "ready"), share("second", "/y", "ready"), last].concat());
    // Some of the runs start from a copy of the boot.
    let swept = lab.call_printing("sweep calm --seeds 0..3 -j1 --system system.toml");
    swept.assert_ends(0, &["last 3 of 3"]);
    let count = |line: &str| list_lines(&swept, "first").iter().filter(|it| **it == line).count();
    assert!(count("ready") < count("done"), "{}", swept.err);

    fs::create_dir(lab.0.join("both")).unwrap();
    let start = |case: &str| {
        let mut program = Command::new(lab.0.join("contained"));
        program
            .arg(case)
            .current_dir(lab.0.join("both"))
            .stdout(Stdio::piped())
            .spawn()
            .unwrap()
    };
    for child in [start("first"), start("second")] {
        assert_eq!(
            String::from_utf8_lossy(&child.wait_with_output().unwrap().stdout),
            "ready\ndone\n"
        );
    }
}

#[test]
fn the_locks_of_a_node_end_with_its_process_and_with_its_power() {
    let holder = run_script(
        "holder",
        "echo up; exec contained lock stay",
        "replicas = 1\nvolumes.'/data' = 'both'",
    );
    let waiter = run_script(
        "waiter",
        "echo up; sleep 1; exec contained lock stay",
        "replicas = 1\nvolumes.'/data' = 'both'",
    );
    let (lab, _) = open_lab(&[holder, waiter, test("last", ":", "")].concat());
    for kind in ["kind = 'crash'", "kind = 'stop', signal = 'KILL'"] {
        let called = run_faults(&lab, &format!("{{ {kind}, target = 'holder', at = '5s', for = '5s' }}"));
        called.assert_ends(0, &[]);
        let taken = called.err.lines().find(|line| line.ends_with("waiter: done"));
        assert!(taken.is_some_and(|line| line.contains(" t=5")), "{}", called.err);
        assert_eq!(list_lines(&called, "holder"), ["up", "done", "up"]);
    }
}

#[test]
fn a_socket_on_a_volume_works_within_a_node_and_is_refused_between_two() {
    let both = [
        share("listen", "/x", "done"),
        share("connect", "/y", "done"),
        test("last", ":", ""),
    ]
    .concat();
    let (lab, _) = open_lab(&both.replace("replicas = 1\n", ""));
    lab.run_calm().assert_ends(0, &["last 1 of 1"]);
    lab.describe(&both);
    let called = lab.run_calm();
    called.assert_ends(
        3,
        &["a Unix socket on a shared volume", "Put both processes on one node"],
    );
}

#[test]
fn a_volume_is_filled_from_the_image_by_files_and_by_a_job() {
    let job = "[[test]]\nname = 'fill'\nphase = 'setup'\nafter = []\nvolumes.'/out' = 'data'\n\
               command = 'cp /bin/cat /out/tool'\n";
    let keys = "after = ['fill']\nreplicas = 2\nfiles.'/etc/app/given' = 'given'\n\
                volumes = { '/etc/app' = 'data', '/own' = 'own-{node}' }";
    let script = "echo {node} >>/own/name; echo up $(cd /etc/app; ./tool conf given /own/name); sleep 999";
    let lab = lab_with_image(&[&run_script("app", script, keys), job, &test("last", ":", "")].concat());
    let called = lab.call_printing("run calm --seed 0 --system system.toml");
    called.assert_ends(0, &[]);
    let mut lines = list_lines(&called, "app");
    lines.sort_unstable();
    assert_eq!(lines, ["up old givenn0", "up old givenn1"]);

    lab.squall("run calm --seed 0 --capsule run.json").assert_ends(0, &[]);
    lab.squall("replay run.json --break-at 3 --dump dump");
    assert_eq!(
        [
            lab.read("dump/volumes/data/given"),
            lab.read("dump/n1/volumes/own-n1/name")
        ],
        ["given", "n1\n"]
    );
}

#[test]
fn a_power_cut_reaches_only_the_volume_of_one_node_and_a_tmpfs_is_always_new() {
    let script = "echo up $(cat /run/given; ls /own /both /run); sleep 1; for it in own both run; do : >/$it/new; done; sleep 999";
    let keys = "volumes = { '/own' = 'own', '/both' = 'both', '/run' = 'tmpfs' }\nfiles.'/run/given' = 'given'";
    let app = run_script("app", script, keys);
    let lab = lab_with_image(&format!(
        "disk.lost = '100%'\n{app}{}",
        test("last", ":", "volumes.'/b' = 'both'")
    ));
    for (kind, own) in [("kind = 'crash'", ""), ("kind = 'stop', signal = 'KILL'", " new")] {
        let called = run_faults(&lab, &format!("{{ {kind}, target = 'app', at = '2s', for = '1s' }}"));
        called.assert_ends(0, &[]);
        let again = format!("up given/both: new /own:{own} /run: given");
        assert_eq!(list_lines(&called, "app"), ["up given/both: /own: /run: given", &again]);
    }
}

#[test]
fn only_a_volume_carries_data_over_to_a_second_image() {
    let script = "echo up $(cat /version /kept/* /data/* 2>/dev/null); cat /version >/kept/last; cat /version >/data/last; sync; sleep 999";
    let keys = "volumes.'/kept' = 'kept'\nupgrade.image = 'next'\ninit = true";
    let lab = Lab::new(&[run_script("app", script, keys), test("last", ":", "")].concat());
    let root = Root::new(&lab);
    for (version, name) in [("1\n", "image"), ("2\n", "next")] {
        root.write("/version", version);
        root.save(&lab, name, &json!({}));
    }
    let called = run_faults(&lab, "{ kind = 'upgrade', at = '2s', for = '1s' }");
    called.assert_ends(0, &[]);
    assert_eq!(list_lines(&called, "app"), ["up 1", "up 2 1"]);
}

#[test]
fn a_rollback_starts_a_new_container_even_across_a_crash_and_leaves_a_neighbour_its_files() {
    let script =
        "echo up $(cat /given /data/* 2>/dev/null); echo changed >/given; cat /version >/data/last; sync; sleep 999";
    let app = run_script(
        "app",
        script,
        "upgrade.image = 'next'\ninit = true\nfiles.'/given' = \"given\\n\"",
    );
    let other = run_script(
        "other",
        "echo up $(cat /own 2>/dev/null); echo own >/own; sync; sleep 999",
        "",
    );
    let lab = Lab::new(&[app, other, test("last", ":", "")].concat());
    let root = Root::new(&lab);
    for (version, name) in [("1\n", "image"), ("2\n", "next")] {
        root.write("/version", version);
        root.save(&lab, name, &json!({}));
    }
    let upgrades = "{ kind = 'upgrade', at = '2s', for = '1s' }, { kind = 'upgrade', at = '6s', for = '3s' }";
    let crash = |at: &str| format!("{{ kind = 'crash', target = 'n0', at = '{at}', for = '1s' }}");
    for (first_crash, lines) in [
        (
            "12s",
            &["up given", "up given", "up given", "up changed 1", "up changed 1"][..],
        ),
        ("7s", &["up given", "up given", "up given", "up changed 1"]),
    ] {
        let called = run_faults(&lab, &format!("{upgrades}, {}, {}", crash(first_crash), crash("16s")));
        called.assert_ends(0, &[]);
        assert_eq!(list_lines(&called, "app"), lines);
        assert_eq!(list_lines(&called, "other"), ["up", "up own", "up own"]);
    }
}

#[test]
fn a_power_cut_reaches_a_volume_that_the_setup_has_filled_and_a_shared_one_is_named() {
    let script = ": >/data/hello; echo up $(ls /data); sleep 1; echo more >>/data/seed; : >/data/new; sleep 999";
    let app = run_script(
        "app",
        &format!("cat /data/seed 2>/dev/null; {script}"),
        "volumes.'/data' = 'data'",
    );
    let job = test(
        "fill",
        "[ -e /out/hello ]; echo seed >/out/seed",
        "volumes.'/out' = 'data'",
    )
    .replace("'end'", "'setup'");
    let describe = |keys: &str| format!("disk.lost = '100%'\n{app}{job}{}", test("last", ":", keys));
    let crash = "{ kind = 'crash', target = 'app', at = '2s', for = '1s' }";
    let lab = lab_with_image(&describe(""));
    let called = run_faults(&lab, crash);
    called.assert_ends(0, &["fill 1 of 1"]);
    assert_eq!(list_lines(&called, "app"), ["up hello", "seed", "up hello seed"]);
    assert!(!called.out.contains("on the volume"), "{}", called.out);

    lab.describe(&describe("volumes.'/data' = 'data'"));
    let called = run_faults(&lab, crash);
    assert_eq!(
        list_lines(&called, "app"),
        ["up hello", "seed", "more", "up hello new seed"]
    );
    let warning = "not tested: disk faults and power cuts on the volume \"data\"";
    called.assert_out(0, &[warning]);
    assert!(!lab.run_calm().out.contains("not tested: disk"));
}

#[test]
fn a_pass_lists_a_shared_volume_as_not_tested_only_if_a_server_has_written_it() {
    let mounts = "volumes = { '/app' = '{here}/conf', '/spool' = 'spool', '/app/own' = 'own-{node}' }";
    // The spool ends up empty, and the folder of code gets only Python's cache.
    let script =
        "cat /app/site; mkdir /app/__pycache__; : >/app/own/a; : >/spool/{node}; rm /spool/{node}; echo up; sleep 999";
    let app = run_script("app", script, mounts);
    let lab = lab_with_image(&format!("cluster.nodes = 2\n{app}{}", test("last", ":", "")));
    write_sources(&lab);
    // The second run starts from the snapshot of the boot, in which the volume was written.
    let swept = lab
        .squall("sweep calm --seeds 8..10 -j1 --verify-determinism off --format json")
        .json();
    let untested = swept["not_applied"]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|it| it.as_str());
    let of_volumes = Vec::from_iter(untested.filter(|it| it.contains("volume")));
    assert_eq!(of_volumes, ["disk faults and power cuts on the volume \"spool\""]);
}

#[test]
fn a_volume_of_the_setup_has_its_locks_and_is_there_in_snapshots_and_in_a_first_boot() {
    let holder = run_script("holder", "exec contained lock stay", "volumes.'/data' = 'data'").replace("^up", "^done");
    let job = test("fill", "echo seed >/data/seed", "volumes.'/data' = 'data'\nafter = []").replace("'end'", "'setup'");
    let store = run_script(
        "app",
        "cat /data/seed && echo up; sleep 999",
        "volumes.'/data' = 'data'\nafter = ['fill']",
    );
    let last = "[[test]]\nname = 'last'\nphase = 'end'\ncommand = 'bash -ec \": </dev/tcp/store/7000\"'\n";
    let (lab, _) = open_lab(&[SERVER, &store, &job, last].concat());
    let swept = lab.squall("sweep calm first-boot --seeds 0..3 -j1 --shrink off");
    swept.assert_ends(0, &["fill 6 of 6"]);

    let waiter = test("waiter", "contained lock", "volumes.'/data' = 'data'").replace("'end'", "'setup'");
    lab.describe(&[holder.as_str(), &waiter, last].concat());
    lab.run_calm().assert_ends(102, &["test/waiter/hang"]);
}

#[test]
fn a_remedy_names_the_key_that_is_wrong_and_a_misspelt_volume_gets_a_warning() {
    let lab = lab_with_image("");
    lab.write("next.tar", "");
    for (keys, remedy) in [
        ("health = 'curl'", "set `health` to a program"),
        (
            "upgrade = '{here}/next.tar'",
            "write upgrade = { image = \"{here}/next.tar\" }",
        ),
    ] {
        lab.describe(&format!("[[process]]\nname = 'store'\nimage = 'image'\n{keys}\n"));
        lab.run_calm().assert_ends(3, &["system.toml:", remedy]);
    }
    let app = run_script(
        "app",
        "echo up; sleep 999",
        "volumes = { '/a' = 'spool', '/b' = 'data1' }",
    );
    lab.describe(&(app + &test("last", ":", "volumes = { '/a' = 'spol', '/b' = 'data2' }")));
    let called = lab.run_calm();
    called.assert_ends(0, &["mounts the volume \"spol\": did you mean \"spool\"?"]);
    assert!(!called.err.contains("data1"), "{}", called.err);
}

#[test]
fn a_mounted_folder_shows_nothing_else_and_no_unrelated_file_changes_a_run() {
    let write = "echo new >>/conf/site; [ ! -e /conf/out ]; [ ! -e /conf/../system.toml ]; /conf/program /conf/site";
    let read = "[ $(cat /all/conf/site) = sitenew ]";
    let app = run_script(
        "app",
        "echo up; sleep 1; : >/own/z/new; sleep 999",
        "volumes.'/own' = '{here}/../own'",
    );
    let tests = [
        test("write", write, "volumes.'/conf' = '{here}/conf'"),
        test("read", read, "volumes.'/all' = '{here}'"),
    ];
    let lab = lab_with_image(&(app + &tests.concat()));
    write_sources(&lab);
    fs::create_dir_all(lab.0.join("../own/z")).unwrap();
    fs::copy("/bin/cat", lab.0.join("conf/program")).unwrap();
    symlink(lab.0.with_file_name("one"), lab.0.join("conf/out")).unwrap();
    lab.squall("run calm --seed 0 --capsule run.json")
        .assert_ends(0, &["write 1 of 1", "read 1 of 1"]);
    assert!(lab.read("run.json").contains("/conf/site"));
    lab.write("../own/a", "unrelated");
    lab.squall("replay run.json --expect same").assert_ends(0, &[]);
}

#[test]
fn a_mistake_in_volumes_is_refused_with_its_line_and_a_remedy() {
    let lab = lab_with_image("");
    write_sources(&lab);
    for (keys, what) in [
        ("volumes.data = 'data'", "write an absolute path"),
        ("volumes.'/' = 'data'", "nothing can be mounted"),
        ("volumes.'/proc/x' = 'data'", "nothing can be mounted"),
        ("volumes = { '/a' = 'one', '/a/' = 'two' }", "two volumes are mounted"),
        ("volumes.'/a' = './conf'", "begin a real folder or file with {here}"),
        ("volumes.'/a' = 'data-{number}'", "cannot be the name of a volume"),
        ("volumes.'/a' = '{here}/missing'", "there is no folder or file"),
        ("volumes.'/etc/passwd' = 'data'", "the image has a file"),
        ("volumes.'/etc' = '{here}/conf/site'", "the image has a folder"),
        ("volumes.'/etc/passwd/x' = 'data'", "lies below a file"),
        ("volumes.'/a/b' = 'data'\nfiles.'/a' = ''", "on the path of a volume"),
        ("volumes.'/opt' = 'tmpfs'", "has no program \"entry\""),
    ] {
        lab.describe(&format!("[[process]]\nname = 'store'\nimage = 'image'\n{keys}\n"));
        lab.run_calm().assert_ends(3, &["system.toml:", what]);
    }
}
