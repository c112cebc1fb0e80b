//! What the real kernel has no answer to: runs repeat, faults act, limits hold, and gaps are named.

use crate::lab::{PACKET, Record, Run, SECOND, compile};
use simulator::{Duration, FaultAction, NodeId, PlannedFault, Target, Time};
use squall_linux::End;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("kernel-{}", std::process::id()));
    fs::create_dir_all(&folder).unwrap();
    compile("machine", &folder, &[])
});

const FIRST: Target = Target::Node(NodeId(0));

fn case(name: &str) -> Run {
    Run::new(&PROGRAM, &[name])
}

fn at(seconds: u64, action: FaultAction) -> PlannedFault {
    let at = Time(seconds * SECOND);
    PlannedFault { at, action }
}

fn crash(down_seconds: u64) -> FaultAction {
    FaultAction::Crash {
        target: FIRST,
        restart_after: Some(Duration(down_seconds * SECOND)),
    }
}

#[test]
fn neither_real_ids_nor_the_processor_nor_the_length_of_a_path_show() {
    let folder = tempfile::tempdir().unwrap();
    let copy = compile("machine", folder.path(), &[]);
    let first = case("curious").run().output;
    assert_eq!(first, Run::new(&copy, &["curious"]).run().output);
    assert_ne!(
        first,
        Run {
            seed: 1,
            ..case("curious")
        }
        .run()
        .output
    );
    for fact in ["user 1000,", "owner 5065537\n", "owner 5131073\nchild 5131073\n"] {
        assert!(first.contains(fact), "{first}");
    }
    // Where it cannot be hidden, a host says so if two runs differ.
    assert!(
        first.starts_with("core 0, rdrand 0\nrdseed 0\n") || !squall_linux::hides_processor(),
        "{first}"
    );
}

#[test]
fn the_random_numbers_of_the_processor_are_hidden_or_follow_the_seed() {
    let run = |seed| {
        Run {
            seed,
            ..case("processor_numbers")
        }
        .run()
        .output
    };
    let first = run(0);
    assert!(first.starts_with("90f0c70f 1 ffffffffffff 1\n"), "{first}");
    assert_eq!(first, run(0));
    let are_shown = is_x86_feature_detected!("rdseed") && !squall_linux::hides_processor();
    assert_eq!(first != run(1), are_shown);
}

#[test]
fn a_trace_of_all_calls_changes_no_run() {
    for seed in 0..5 {
        let plain = Run {
            seed,
            has_delays: true,
            ..case("curious")
        };
        let traced = Run {
            traces_calls: true,
            ..plain.clone()
        };
        let Record { output, calls, .. } = traced.run();
        assert_eq!(output, plain.run().output);
        for call in [
            "brk(",
            "openat(-100, \"/etc/ld.so.cache\"",
            "wait4(-1, NULL, 0x0, NULL) = 5131073",
        ] {
            assert!(
                calls.iter().any(|line| line.contains(call)),
                "{call} is not among {calls:#?}"
            );
        }
    }
}

#[test]
fn private_calls_between_those_with_a_fast_path_change_no_order() {
    let find_order = |seed: u64, arguments: &[&str], traces_calls: bool| {
        let run = Run {
            seed,
            has_delays: true,
            traces_calls,
            ..Run::new(&PROGRAM, arguments)
        };
        run.run().output
    };
    let orders = [0, 1, 2].map(|seed| find_order(seed, &["turns"], false));
    assert_ne!(orders[0], orders[1]);
    for (seed, order) in (0..).zip(orders) {
        assert_eq!(find_order(seed, &["turns"], true), order);
        assert_eq!(find_order(seed, &["turns", "with more calls"], false), order);
    }
}

#[test]
fn a_loop_that_counts_in_memory_is_not_taken_to_spin() {
    assert_eq!(case("counting").run().output, "finished: 1\n");
}

#[test]
fn a_program_that_saves_its_flags_does_not_notice_that_it_is_watched() {
    assert_eq!(case("saving_flags").run().output, "trap flag: 0\n");
}

#[test]
fn a_step_moves_the_wall_clock_and_its_deadlines_and_nothing_else() {
    let step = |seconds: i64| FaultAction::ClockStep {
        target: FIRST,
        by: seconds * SECOND as i64,
    };
    let with_steps = |first: i64, second: i64| {
        let faults = vec![at(1, step(first)), at(3, step(second))];
        Run {
            faults,
            ..case("steps")
        }
        .run()
        .output
    };
    assert_eq!(
        with_steps(30, 4),
        "for 2 s: 2000 ms, wall 32000 ms\nuntil 10 s: 6000 ms, wall 10000 ms\n"
    );
    assert_eq!(
        with_steps(-1, -2),
        "for 2 s: 2000 ms, wall 1000 ms\nuntil 10 s: 12000 ms, wall 10000 ms\n"
    );
}

#[test]
fn keep_alive_ends_a_connection_only_if_its_peer_is_gone() {
    let with_faults = |faults: Vec<PlannedFault>| {
        let run = Run {
            nodes: 2,
            faults,
            ..case("keep_alive")
        };
        run.run().output
    };
    assert_eq!(with_faults(Vec::new()), "read: EAGAIN\nafter 20 s\n");
    // The last answer comes at 4 s. The probes at 6, 7 and 8 s get none.
    assert_eq!(with_faults(vec![at(5, crash(30))]), "read: ETIMEDOUT\nafter 9 s\n");
    assert_eq!(with_faults(vec![at(5, crash(2))]), "read: ECONNRESET\nafter 7 s\n");
}

#[test]
fn the_processes_of_a_node_together_have_only_its_memory() {
    let with_mebibytes = |mebibytes: u64| {
        let run = Run {
            memory_bytes: mebibytes << 20,
            ..case("hungry")
        };
        run.run().end
    };
    assert_eq!(with_mebibytes(128), Some(End::Exited(0)));
    let end = with_mebibytes(64);
    assert!(
        matches!(&end, Some(End::Exceeded(squall_linux::Limit::Memory, why)) if why.contains("64 MiB")),
        "{end:?}"
    );
}

#[test]
fn a_gap_is_always_named_and_is_the_cause_of_an_end_right_after_it() {
    assert_eq!(case("gives_up").run().recent_gap, Some("io_uring_setup"));
    let record = case("manages_without").run();
    assert_eq!(record.recent_gap, None);
    assert!(
        record.gaps[0].starts_with("Squall ignored its call of `setsockopt`: "),
        "{record:?}"
    );
    assert!(
        record.gaps[1].starts_with("Squall failed its call of `io_uring_setup`: "),
        "{record:?}"
    );
    assert!(matches!(case("refused").run().end, Some(End::Refused("chroot", _))));
}

/// Returns a real folder that has `inner/file`.
fn make_folder() -> (tempfile::TempDir, String) {
    let folder = tempfile::tempdir().unwrap();
    fs::create_dir(folder.path().join("inner")).unwrap();
    fs::write(folder.path().join("inner/file"), "real").unwrap();
    let path = folder.path().canonicalize().unwrap().display().to_string();
    (folder, path)
}

#[test]
fn a_real_folder_is_seen_only_if_it_is_declared_and_its_files_are_noted_either_way() {
    let (_folder, path) = make_folder();
    let file = format!("{path}/inner/file");
    let hidden = Run::new(&PROGRAM, &["reads", &path]);
    let record = hidden.run();
    assert_eq!(
        record.output,
        "file: \"real\"\nchdir(path_of(\"inner\")): ENOENT\nrelative: EBADF\n"
    );
    assert!(record.real_files.contains(&(file.clone(), false)), "{record:?}");
    assert!(
        record.gaps[0].contains(&format!("hid real folders from it: {path}/inner.")),
        "{record:?}"
    );
    let declared = vec![path];
    let record = Run { declared, ..hidden }.run();
    assert_eq!(
        record.output,
        "file: \"real\"\n.\n..\nfile\nchdir(path_of(\"inner\")): 0\nrelative: \"real\"\n"
    );
    assert!(record.real_files.contains(&(file, true)), "{record:?}");
    assert!(
        record.real_files.iter().any(|(path, _)| path.contains("ld-linux")),
        "{record:?}"
    );
}

#[test]
fn a_hidden_folder_is_named_even_though_the_node_has_its_own_tmp() {
    let folder = tempfile::tempdir_in("/tmp").unwrap();
    let path = folder.path().display().to_string();
    let gaps = Run::new(Path::new("/bin/ls"), &[&path]).run().gaps;
    assert!(gaps[0].contains(&format!("from it: {path}.")), "{gaps:?}");
}

#[test]
fn no_call_changes_a_declared_folder() {
    let (folder, path) = make_folder();
    let file = folder.path().join("inner/file");
    let before = fs::metadata(&file).unwrap().permissions();
    let run = Run {
        declared: vec![path.clone()],
        ..Run::new(&PROGRAM, &["writes", &path])
    };
    let output = run.run().output;
    let results: Vec<&str> = output.lines().map(|line| line.rsplit(": ").next().unwrap()).collect();
    let wanted = [
        "EROFS", "EROFS", "EINVAL", "EROFS", "EROFS", "0", "EACCES", "ENOENT", "\"own\"", "0",
    ];
    assert_eq!(results, wanted, "{output}");
    assert_eq!(fs::read_to_string(&file).unwrap(), "real");
    assert_eq!(fs::metadata(&file).unwrap().permissions(), before);
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
}

#[test]
fn a_real_file_that_shows_again_is_named() {
    let (_folder, path) = make_folder();
    let script = format!("cd {path}/inner; echo own >file; /bin/rm file; /bin/cat file");
    let run = Run {
        declared: vec![path],
        ..Run::new(Path::new("/bin/sh"), &["-c", &script])
    };
    let record = run.run();
    assert_eq!(record.output, "real");
    assert!(record.gaps[0].contains("shows again"), "{record:?}");
}

#[test]
fn a_crash_ends_every_process_of_the_node() {
    let faults = vec![at(1, crash(1))];
    let record = Run {
        faults,
        ..case("family")
    }
    .run();
    assert_eq!(record.end, Some(End::Exited(0)));
    assert_eq!(record.processes.len(), 4);
    for id in record.processes {
        // The ID may be somebody else's by now.
        let program = fs::read_link(format!("/proc/{id}/exe"));
        assert!(!program.is_ok_and(|program| program == *PROGRAM), "{id} still runs");
    }
}

#[test]
fn a_missing_file_of_the_kernel_is_a_gap_only_if_linux_has_it() {
    let names = |path: &str| {
        let gaps = Run::new(Path::new("/bin/cat"), &[path]).run().gaps;
        gaps.iter().any(|gap| gap.contains(path))
    };
    for path in [
        "/proc/zoneinfo",
        "/proc/self/numa_maps",
        "/sys/class/dmi/id/product_name",
    ] {
        assert!(names(path), "{path}");
    }
    for path in [
        "/proc/77/stat",
        "/proc/self/fd/77",
        "/proc/self/limitz",
        "/dev/my-disk",
        "/sys/class/net/eth7/mtu",
        "/sys/devices/system/cpu/cpu77/online",
    ] {
        assert!(!names(path), "{path}");
    }
}

/// Otherwise a cut of the power at that operation would lose the reply too, and hide an early acknowledgement.
#[test]
fn a_reply_leaves_before_the_next_change_of_the_disk() {
    let run = Run {
        nodes: 2,
        traces_calls: true,
        ..case("replies_first")
    };
    let calls = run.run().calls;
    let replies: Vec<&[String]> = calls.windows(3).filter(|it| it[0].contains("sendto(")).collect();
    assert_eq!(replies.len(), 7, "{calls:#?}");
    for reply in replies {
        // A call is traced when it is over.
        assert_eq!(reply[1], PACKET, "{reply:#?}");
    }
}

#[test]
fn a_process_answers_half_or_more_of_its_commonest_calls_itself() {
    let folder = tempfile::tempdir().unwrap();
    let program = compile("fast_paths", folder.path(), &[]);
    // The cases make 1,200 such polls, 1,000 such reads, 400 wakes with 200 waits, and 400 or 240 calls of `getpid`.
    // `inputs` reads 200 times each with bytes and in vain. A read that the kernel only catches up with is traced with
    // the length of its bytes.
    for (case, name, stops) in [
        ("polls", " epoll_wait(", 300..375),
        ("reads", " read(", 500..550),
        ("inputs", " = Resource temporarily unavailable", 0..50),
        ("inputs", ", *, 4096)", 0..100),
        ("piped_inputs", ", *, 8)", 0..100),
        ("wakes", " futex(", 400..450),
        ("process_ids", " getpid(", 200..250),
        ("short_lived_threads", " getpid(", 120..140),
    ] {
        let run = Run {
            traces_calls: true,
            ..Run::new(&program, &[case])
        };
        let count = run.run().calls.iter().filter(|call| call.contains(name)).count();
        assert!(stops.contains(&count), "{case}: {count} stops");
    }
}

#[test]
fn a_timeout_ends_with_the_next_event_or_at_the_end_of_the_timer_slack() {
    let mut run = case("times_out");
    assert_eq!(run.run().output, "10 ms\n10 ms\n");
    run.rules.timer_slack = 4_000_000;
    assert_eq!(run.run().output, "14 ms\n12 ms\n");
}

#[test]
fn a_thread_that_polls_with_short_sleeps_seldom_waits_but_misses_no_round() {
    // The fast path comes after 37 waits, each of which stands for 21 sleeps.
    for (name, stops) in [("raw_short_sleeps", 800..1_000), ("short_sleeps", 4_200..4_300)] {
        let mut run = case(name);
        run.traces_calls = true;
        run.rules.timer_slack = 50_000;
        let record = run.run();
        assert_eq!(record.output, "0 irregular, 70 µs, 1000020 µs, fails, fails", "{name}");
        let sleeps = || record.calls.iter().filter(|call| call.contains("nanosleep("));
        assert!(stops.contains(&sleeps().count()), "{name}: {} stops", sleeps().count());
        let waits = sleeps().filter(|call| call.ends_with("waits")).count();
        assert!((200..400).contains(&waits), "{name}: {waits} waits");
    }
}

#[test]
fn a_thread_that_catches_up_with_its_sleeps_sees_no_timer_fire_early() {
    let mut run = case("timers_among_sleeps");
    run.rules.timer_slack = 50_000;
    assert_eq!(run.run().output, "0 too long, 0 early");
}
