//! What a stop and a pause leave of a machine, compared with the real Linux. `survivor.c` looks at it.

use super::Lab;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Child, ChildStdout, Command, Stdio};

const SYSTEM: &str = "\
[[process]]
name = 'server'
command = '{here}/survivor server 7000 /survivor'
env.ANY_ADDRESS = '1'
[[process]]
name = 'neighbour'
command = '{here}/survivor neighbour'
ready = 'waits'
";

fn create_lab(test: &str, fault: &str) -> Lab {
    let lab = Lab::new(&format!("{SYSTEM}[[test]]\nname = 'peer'\nphase = 'faults'\n{test}"));
    lab.write(
        "fault.toml",
        &format!("schema = 'squall-scenario/1'\nname = 'fault'\ntime.chaos = '5s'\ndisk.lost = '100%'\n{fault}"),
    );
    lab.compile("survivor", &[]);
    lab
}

/// Returns the findings of a simulated run.
fn simulate(lab: &Lab, seed: u64) -> Vec<String> {
    let called = lab.call_printing(&format!("run fault.toml --seed {seed} --system system.toml"));
    called.assert_ends(0, &["PASS"]);
    let findings = called.err.lines().filter_map(|line| line.split_once(": sees "));
    findings.map(|(_, finding)| finding.to_owned()).collect()
}

/// A process on the real machine.
struct Real {
    child: Child,
    output: BufReader<ChildStdout>,
}

impl Real {
    fn start(lab: &Lab, words: &[&str]) -> Self {
        let mut program = Command::new(lab.0.join("survivor"));
        let mut child = program
            .args(words)
            .current_dir(&lab.0)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        Self { child, output }
    }

    /// Returns its findings up to the line `last`, or up to its end.
    fn read_until(&mut self, last: &str) -> Vec<String> {
        let lines = (&mut self.output)
            .lines()
            .map(Result::unwrap)
            .take_while(|line| line != last);
        lines
            .filter_map(|line| Some(line.strip_prefix("sees ")?.to_owned()))
            .collect()
    }

    fn signal(&self, signal: &str) {
        let script = format!("kill -{signal} {}", self.child.id());
        assert!(Command::new("sh").args(["-c", &script]).status().unwrap().success());
    }
}

impl Drop for Real {
    fn drop(&mut self) {
        // It may have ended already.
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

/// Starts a server on a free port. Returns it with that port, and the name of its shared memory.
fn start_real_server(lab: &Lab) -> (Real, String, String) {
    let port = TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap()
        .port()
        .to_string();
    let memory = format!("/squall-survivor-{}-{port}", std::process::id());
    let mut server = Real::start(lab, &["server", &port, &memory]);
    server.read_until("listens");
    (server, port, memory)
}

fn stop_really(lab: &Lab, signal: &str) -> Vec<String> {
    let mut neighbour = Real::start(lab, &["neighbour"]);
    neighbour.read_until("waits");
    let (mut server, port, memory) = start_real_server(lab);
    let mut peer = Real::start(lab, &["peer", "127.0.0.1", &port]);
    peer.read_until("waits");
    server.read_until("waits");
    server.signal(signal);
    server.child.wait().unwrap();
    let mut findings = peer.read_until("");
    findings.extend(Real::start(lab, &["server", &port, &memory]).read_until("waits"));
    findings
}

fn compare_stop(signal: &str, fault: &str) {
    let lab = create_lab("command = '{here}/survivor peer n0 7000'\n", fault);
    let simulated = simulate(&lab, 0);
    let real = stop_really(&lab, signal);
    assert_eq!(simulated, real);
    assert_eq!(real.len(), 10, "{real:?}");
    for finding in [
        "a new connection: Connection refused",
        "its port without SO_REUSEADDR: Address already in use",
    ] {
        assert!(real.iter().any(|it| it == finding), "{real:?}");
    }
}

const STOP: &str = "[[fault]]\nkind = 'stop'\ntarget = 'server'\nat = '1s'\nfor = '2s'\n";

#[test]
fn sigterm_leaves_the_machine_as_on_linux() {
    compare_stop("TERM", STOP);
}

#[test]
fn sigkill_leaves_the_machine_as_on_linux() {
    compare_stop("KILL", &format!("{STOP}signal = 'KILL'\n"));
}

#[test]
fn some_pauses_leave_the_kernel_running_as_sigstop_does() {
    let test = "command = \"sh -c 'sleep 2; exec \\\"$0\\\" caller n0 7000' {here}/survivor\"\nenv.IMPATIENT = '1'\n";
    let lab = create_lab(test, "[[fault]]\nkind = 'pause'\nat = '1s'\nfor = '3s'\n");
    let (server, port, memory) = start_real_server(&lab);
    std::fs::remove_file(format!("/dev/shm{memory}")).unwrap();
    server.signal("STOP");
    let real = Real::start(&lab, &["caller", "127.0.0.1", &port]).read_until("");
    assert_eq!(real[..2], ["a connection: ok", "bytes unacknowledged: 0"]);

    let of_machine = ["a connection: Operation now in progress"];
    let runs: Vec<Vec<String>> = (0..6).map(|seed| simulate(&lab, seed)).collect();
    assert!(runs.iter().all(|run| *run == real || *run == of_machine), "{runs:?}");
    assert!(
        runs.contains(&real) && runs.iter().any(|run| *run == of_machine),
        "{runs:?}"
    );
}
