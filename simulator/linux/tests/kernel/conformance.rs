//! Each case of each program prints the same on the simulated kernel as on the real one: see `programs/check.h`.

use crate::lab::{Run, compile};
use squall_linux::End;
use std::path::Path;
use std::process::{Command, Stdio};

fn run_really(program: &Path, argument: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let output = Command::new(program)
        .arg(argument)
        .current_dir(&folder)
        .env_clear()
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(
        output.status.success() && !text.is_empty(),
        "{argument} on Linux: {}\n{text}",
        output.status
    );
    text
}

/// Says how a simulated run differs from the real one, if it does.
fn compare(run: &Run, real: &str) -> Option<String> {
    let record = run.run();
    if record.output == real && record.end == Some(End::Exited(0)) {
        return None;
    }
    let mut text = format!(
        "{} with seed {} ends with {:?}\n",
        run.arguments[0], run.seed, record.end
    );
    let mut simulated = record.output.lines();
    for line in real.lines() {
        match simulated.next() {
            Some(other) if other == line => {}
            other => text += &format!("  Linux:  {line}\n  Squall: {}\n", other.unwrap_or("nothing more")),
        }
    }
    for call in &record.calls[record.calls.len().saturating_sub(8)..] {
        text += &format!("  {call}\n");
    }
    Some(text)
}

fn assert_like_linux(name: &str) {
    let folder = tempfile::tempdir().unwrap();
    let program = compile(name, folder.path(), &[]);
    let mut differences = String::new();
    for case in run_really(&program, "--list").lines() {
        let real = run_really(&program, case);
        let plain = Run::new(&program, &[case]);
        // The second run has its threads in another order, stops at the calls that usually pass unseen, and goes on in
        // copies of its kernel.
        let other = Run {
            seed: 1,
            has_delays: true,
            traces_calls: true,
            is_copied: true,
            ..plain.clone()
        };
        differences.extend(compare(&other, &real).or_else(|| compare(&plain, &real)));
    }
    assert!(differences.is_empty(), "{differences}");
}

macro_rules! programs {
    ($($name:ident),*) => {$(
        #[test]
        fn $name() {
            assert_like_linux(stringify!($name));
        }
    )*};
}

programs!(
    aio,
    descriptors,
    eventfd,
    exec,
    fast_paths,
    files,
    futexes,
    holes,
    inotify,
    interfaces,
    interrupts,
    links,
    locks,
    mappings,
    memory_limits,
    pipes,
    polling
);
programs!(
    buffers,
    ports,
    proc_files,
    processes,
    queries,
    signals,
    socket_lists,
    socket_options,
    tcp,
    timers,
    udp,
    unix_sockets
);

/// Many containers have no IPv6, and then nothing to compare with. The simulated kernel must still get to each end.
#[test]
fn ipv6() {
    if std::net::TcpListener::bind("[::1]:0").is_ok() {
        return assert_like_linux("ipv6");
    }
    let folder = tempfile::tempdir().unwrap();
    let program = compile("ipv6", folder.path(), &[]);
    for case in run_really(&program, "--list").lines() {
        assert_eq!(Run::new(&program, &[case]).run().end, Some(End::Exited(0)), "{case}");
    }
}
