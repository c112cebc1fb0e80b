//! `squall debug`, driven by the real GDB. The programs are in `debugged`.

use super::Lab;
use super::images::Root;
use crate::{CallExt, Called, command};
use serde_json::json;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};

const TEST: &str = "[[test]]\nname = 'wait'\nphase = 'faults'\ncommand = 'sleep 1'\n";
const CALM: &str = "0 calm";
const WITHOUT_MORE_HISTORY: &str = "No more reverse-execution history";

fn describe(keys: &str) -> String {
    format!("time.chaos = '1s'\n[[process]]\nname = 'bank'\nready = 'ready'\n{keys}\n{TEST}")
}

/// Runs a compiler in the lab. Its last argument is a file of `debugged`.
fn build(lab: &Lab, line: &str, source: &str) {
    let (compiler, arguments) = line.split_once(' ').unwrap();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cli/system_files/debugged");
    let mut build = Command::new(compiler);
    build.args(arguments.split(' ')).arg(folder.join(source));
    build.current_dir(&lab.0).call().assert_ends(0, &[]);
}

fn open_lab_in_c(keys: &str) -> Lab {
    let lab = Lab::new(&describe(keys));
    build(&lab, "cc -g -shared -fPIC -o libfee.so", "fee.c");
    let linked = "-Wl,--no-as-needed,-rpath,$ORIGIN -L. -lfee";
    build(&lab, &format!("cc -g -pthread {linked} -o bank"), "bank.c");
    lab
}

fn open_lab() -> Lab {
    open_lab_in_c("command = '\"{here}/bank\"'")
}

/// Has GDB carry out `commands`. `line` has the arguments of `squall debug`.
fn debug(lab: &Lab, line: &str, commands: &[&str]) -> Called {
    let mut squall = command();
    squall.current_dir(&lab.0).arg("debug").args(line.split(' '));
    squall.args(["--system", "system.toml", "--", "-nx", "-batch"]);
    squall.args(commands.iter().flat_map(|it| ["-ex", it])).call()
}

/// Returns what `squall debug` says at the end of a run that is the same as this one of a seed.
fn find_digest(lab: &Lab, seed_and_scenario: &str) -> String {
    let run = lab.squall(&format!("replay {seed_and_scenario} --format json")).json();
    format!("with digest {}", run["digest"].as_str().unwrap())
}

/// Checks all that must work in any language, on a program whose `deposit` is called by `pay`.
fn assert_debugs(lab: &Lab, deposit: &str) -> Called {
    let at_30 = format!("break {deposit} if amount == 30");
    let commands = [
        at_30.as_str(),
        "continue",
        "backtrace",
        "next",
        "print gross",
        "info threads",
        "info sharedlibrary",
        "condition 1 amount == 29",
        "reverse-continue",
        "print amount",
    ];
    let debugged = debug(lab, &format!("{CALM} --at 100ms --process bank"), &commands);
    let digest = find_digest(lab, CALM);
    let parts = [
        "amount=30)",
        "pay (",
        "$1 = 130",
        " runs)",
        " waits for a futex)",
        "$2 = 29",
        &digest,
    ];
    debugged.assert_ends(0, &parts);
    debugged
}

#[test]
#[ignore = "needs gdb"]
fn a_program_in_c_is_debugged_into_its_library() {
    let lab = open_lab();
    assert_debugs(&lab, "deposit").assert_ends(0, &["libfee.so", "libc.so"]);
    let commands = [
        "tbreak deposit if amount == 25",
        "continue",
        "step",
        "backtrace",
        "finish",
    ];
    let parts = [
        "#0 add_fee (amount=25) at",
        "in deposit (amount=25)",
        "Value returned is $1 = 125",
    ];
    debug(&lab, &format!("{CALM} --at 100ms"), &commands).assert_ends(0, &parts);
}

#[test]
#[ignore = "needs gdb and c++"]
fn a_program_in_cpp_is_debugged() {
    let lab = Lab::new(&describe("command = '\"{here}/bank\"'"));
    build(&lab, "c++ -g -pthread -o bank", "bank.cc");
    assert_debugs(&lab, "Account::deposit").assert_ends(0, &["libstdc++"]);
}

#[test]
#[ignore = "needs gdb"]
fn a_program_in_rust_is_debugged() {
    let lab = Lab::new(&describe("command = '\"{here}/bank\"'"));
    build(&lab, "rustc -g --edition 2024 -o bank", "bank.rs");
    assert_debugs(&lab, "bank::deposit");
}

#[test]
#[ignore = "needs gdb and Go"]
fn a_program_in_go_is_debugged() {
    let lab = Lab::new(&describe("command = '\"{here}/bank\"'"));
    build(&lab, "go build -gcflags=-N\t-l -o bank", "bank.go");
    assert_debugs(&lab, "bank.go:12");
    // The runtime handles the signal, and exits some events later.
    lab.describe(&describe("command = '\"{here}/bank\" crash'"));
    debug(&lab, CALM, &["print amount"]).assert_ends(0, &["*nowhere = amount", "$1 = 5"]);
}

#[test]
#[ignore = "needs gdb"]
fn a_program_in_an_image_is_debugged_with_the_libraries_of_the_image() {
    let lab = open_lab_in_c("image = 'image'\ncommand = '/opt/bank'");
    let root = Root::new(&lab);
    for name in ["bank", "libfee.so"] {
        let path = format!("/opt/{name}");
        root.write(&path, "");
        std::fs::rename(lab.0.join(name), lab.0.with_file_name("root").join(&path[1..])).unwrap();
    }
    root.save(
        &lab,
        "image",
        &json!({ "Entrypoint": [], "Env": ["LD_LIBRARY_PATH=/opt"] }),
    );
    assert_debugs(&lab, "deposit");
    let commands = ["break add_fee", "continue", "backtrace"];
    debug(&lab, &format!("{CALM} --at 100ms"), &commands).assert_ends(0, &["#0 add_fee (amount=", "in start_thread"]);
}

#[test]
#[ignore = "needs gdb"]
fn a_crash_is_traced_back_from_its_instruction_to_the_write_that_has_caused_it() {
    let lab = open_lab_in_c("command = '\"{here}/bank\" crash'");
    lab.squall("run calm --seed 0 --capsule crash.json")
        .assert_ends(100, &["invalid address"]);
    let commands = [
        "backtrace",
        "watch audited",
        "reverse-continue",
        "print amount",
        "print audited == &balance",
        "continue",
        "print audited",
        "delete",
        "reverse-step",
        "reverse-step",
        "info line *$pc",
        "continue",
        "continue",
        "continue",
    ];
    let parts = [
        "has used an invalid address",
        "in deposit (amount=40)",
        "$1 = 30 $2 = 1",
        "$3 = (long *) 0x0",
        "Line 19 of",
        "received signal SIGSEGV",
        "terminated with signal SIGSEGV",
        "every event is the same",
    ];
    debug(&lab, "crash.json", &commands).assert_ends(0, &parts);
}

#[test]
#[ignore = "needs gdb"]
fn going_back_passes_each_hit_and_ends_at_the_start_of_the_program() {
    let lab = open_lab();
    let commands = [
        "break deposit if amount == 9",
        "continue",
        "condition 1",
        "reverse-continue",
        "print amount",
        "reverse-continue",
        "print amount",
        "delete",
        "break main",
        "reverse-continue",
        "monitor when",
        "delete",
        "reverse-continue",
        "tbreak main",
        "continue",
        "print payments",
    ];
    let parts = ["$1 = 8", "$2 = 7", "in the boot", WITHOUT_MORE_HISTORY, "$3 = 0"];
    debug(&lab, &format!("{CALM} --at 1"), &commands).assert_ends(0, &parts);
}

#[test]
#[ignore = "needs gdb"]
fn breakpoints_steps_and_watchpoints_keep_the_digest_among_holds_and_in_a_spin_loop() {
    let lab = open_lab();
    lab.describe(&format!(
        "system.holds = true\n{}",
        describe("command = '\"{here}/bank\"'")
    ));
    // Threads are held in these lines, and each function has a breakpoint of Squall's own until it is first called.
    let on_lines = [18, 19, 20, 28, 30].map(|line| format!("break bank.c:{line} if payments < 0"));
    let mut commands: Vec<&str> = on_lines.iter().map(String::as_str).collect();
    commands.extend([
        "set $calls = payments",
        "break *add_fee if ($calls += 1) < 0",
        "watch balance if balance < 0",
        "tbreak is_open",
        "continue",
        "print/x *(unsigned char *)deposit",
        "stepi 100",
        "break is_open if 0",
        "continue",
        "print $calls == payments",
    ]);
    lab.squall("replay 1 races").assert_ends(0, &["thread-held"]);
    let debugged = debug(&lab, "1 races --at 1", &commands);
    // The first instruction is `push %rbp`, although Squall has a breakpoint there.
    let parts = [
        "$1 = 0x55",
        "is at the end of the run",
        "$2 = 1",
        &find_digest(&lab, "1 races"),
    ];
    debugged.assert_ends(0, &parts);
}

#[test]
#[ignore = "needs gdb"]
fn the_run_stands_still_beyond_the_limit_of_real_time_and_cannot_be_changed() {
    let lab = open_lab();
    let commands = [
        "tbreak deposit",
        "continue",
        "monitor when",
        // The watchdog counts a tenth of the time for which a run sleeps.
        "shell sleep 4",
        "monitor when",
        "set var balance = 5",
        "print add_fee(1)",
        "detach",
    ];
    let debugged = debug(&lab, &format!("{CALM} --at 100ms --stuck-after 200ms"), &commands);
    let parts = [
        "a replay cannot be changed",
        "may-call-functions is off",
        &find_digest(&lab, CALM),
    ];
    debugged.assert_ends(0, &parts);
    let printed = format!("{}{}", debugged.out, debugged.err);
    let moments: Vec<&str> = printed.lines().filter(|line| line.contains(", in event ")).collect();
    assert!(matches!(moments[..], [first, second] if first == second), "{printed}");
}

#[test]
#[ignore = "needs gdb"]
fn the_faults_in_force_are_named_and_so_is_the_next_life_of_a_killed_process() {
    let lab = open_lab();
    let faults = "[[fault]]\nkind = 'pause'\nat = '200ms'\nfor = '200ms'\n\
                  [[fault]]\nkind = 'stop'\nsignal = 'KILL'\nat = '600ms'\nfor = '100ms'\n";
    lab.write(
        "own.toml",
        &format!("schema = 'squall-scenario/1'\nname = 'own'\n{faults}"),
    );
    let debugged = debug(
        &lab,
        "0 own.toml --at 300ms",
        &["monitor when", "continue", "print payments > 0", "continue"],
    );
    debugged.assert_ends(
        0,
        &["n0 is paused", "is killed", "$1 = 1", "runs again as a new process"],
    );
    let (_, options) = debugged.err.split_once("To debug that: ").unwrap();
    let again = format!("0 own.toml {}", options.lines().next().unwrap());
    debug(&lab, &again, &["tbreak deposit", "continue"]).assert_ends(0, &["deposit (amount=1)"]);
}

#[test]
#[ignore = "needs gdb"]
fn an_editor_gets_a_socket_that_only_the_user_can_open() {
    let lab = open_lab();
    let line = format!("debug {CALM} --at 100ms --system system.toml --listen socket");
    let mut squall = command();
    squall.current_dir(&lab.0).args(line.split(' ')).stderr(Stdio::piped());
    let mut squall = squall.spawn().unwrap();
    let mut lines = BufReader::new(squall.stderr.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().starts_with("waiting for a debugger")));
    let mode = lab.0.join("socket").metadata().unwrap().permissions().mode();
    let mut gdb = Command::new("gdb");
    let commands = ["target remote socket", "break add_fee", "continue"];
    gdb.args(["-nx", "-batch"])
        .args(commands.iter().flat_map(|it| ["-ex", it]));
    gdb.current_dir(&lab.0).call().assert_ends(0, &["add_fee (amount="]);
    assert!(squall.wait().unwrap().success());
    assert_eq!(mode & 0o777, 0o600);
    assert!(!lab.0.join("socket").exists());
}

#[test]
fn a_wrong_moment_process_or_socket_is_refused_with_a_remedy() {
    let lab = open_lab();
    for (options, said) in [
        ("--at 1.5", "a time with its unit"),
        ("--at 1h", "this run ends at"),
        ("--at 99999999", "the last moment of this run is event"),
        ("--at 100ms --process shop", "one of these with --process: bank on n0"),
        ("--at 100ms --node n7", "does not run on n7"),
        ("--at 100ms --listen bank", "Name a path at which nothing is yet"),
    ] {
        lab.squall(&format!("debug {CALM} {options}")).assert_ends(2, &[said]);
    }
    assert!(lab.0.join("bank").is_file());
    lab.call("debug 0 calm")
        .assert_ends(2, &["--system FILE", "--break-at"]);
}
