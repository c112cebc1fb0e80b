//! Real servers on the loopback interface, and what is done to their ports and files.

#![expect(clippy::disallowed_methods, reason = "real processes take real time")]

mod damage;
mod documented_names;
mod in_process;
mod operator;
mod own_machine;
mod peers;
mod released;
mod upgrades;

use serde_json::Value;
use squall_test_support::environment;
use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command, Output};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

const BINARY: &str = env!("CARGO_BIN_EXE_kv-server");

/// Two crowds at once would need more than the 1,024 files that a process may have open by default.
static CROWD: Mutex<()> = Mutex::new(());

/// Asks `is_done` until it agrees, and returns whether it has. The bound only keeps a failure from hanging.
fn wait_until(mut is_done: impl FnMut() -> bool) -> bool {
    for _ in 0..12_000 {
        if is_done() {
            return true;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    false
}

struct Cluster {
    binary: &'static str,
    folder: tempfile::TempDir,
    ports: Vec<u16>,
    running: Vec<Option<Child>>,
}

impl Cluster {
    fn new(nodes: usize) -> Self {
        // Below the range from which the kernel picks ports, so that nobody takes one while its server is down.
        static NEXT: AtomicU16 = AtomicU16::new(0);
        let first = 10_000 + (std::process::id() % 90) as u16 * 100;
        let ports = std::iter::repeat_with(|| first + NEXT.fetch_add(1, Ordering::Relaxed));
        let cluster = Self {
            binary: BINARY,
            folder: tempfile::tempdir().unwrap(),
            ports: ports
                .filter(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok())
                .take(nodes)
                .collect(),
            running: (0..=nodes).map(|_| None).collect(),
        };
        cluster.wait_for_free_ports();
        cluster
    }

    /// A listener that this process has closed lives on in a child that another test is starting, until its `exec`.
    fn wait_for_free_ports(&self) {
        for port in &self.ports {
            let is_free = wait_until(|| TcpStream::connect(("127.0.0.1", *port)).is_err());
            assert!(is_free, "something still listens on the port {port}");
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn shell(&self, line: &str) -> Command {
        let (mut command, ports) = (environment::command("sh"), self.ports.iter().map(u16::to_string));
        command.args(["-c", line, self.binary]).current_dir(&self.folder);
        command.env("KV_NODES", ports.collect::<Vec<_>>().join(","));
        command
    }

    fn start_after(&mut self, prelude: &str, id: usize, more: &str) {
        // The shell empties the file only later, and a test must not see the lines of an earlier start.
        _ = fs::remove_file(self.path(&format!("{id}.err")));
        let line = format!("{prelude} exec \"$0\" serve --id {id} --data {id} {more} 2>{id}.err");
        self.running[id] = Some(self.shell(&line).spawn().unwrap());
    }

    fn start(&mut self, id: usize, more: &str) {
        self.start_after("", id, more);
    }

    fn kill(&mut self, id: usize) {
        if let Some(mut child) = self.running[id].take() {
            _ = child.kill();
            child.wait().unwrap();
        }
    }

    fn run(&self, arguments: &str) -> Output {
        self.shell(&format!("exec \"$0\" {arguments}")).output().unwrap()
    }

    #[track_caller]
    fn ask(&self, arguments: &str) -> String {
        let output = self.run(arguments);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap().trim_end().to_owned()
    }

    #[track_caller]
    fn assert_refuses(&self, arguments: &str, why: &str) {
        let output = self.run(arguments);
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(1) && error.contains(why), "{error}");
    }

    #[track_caller]
    fn assert_logged(&mut self, text: &str) {
        self.assert_logged_by(1, text);
    }

    /// Waits until node `id` has logged `text`. Fails at once if the node ends without it.
    #[track_caller]
    fn assert_logged_by(&mut self, id: usize, text: &str) {
        let mut log = String::new();
        wait_until(|| {
            // Ask first: a server may log the text and end in the next moment.
            let has_ended = self.running[id].as_mut().unwrap().try_wait().unwrap().is_some();
            log = fs::read_to_string(self.path(&format!("{id}.err"))).unwrap_or_default();
            has_ended || log.contains(text)
        });
        assert!(log.contains(text), "{text:?} is missing in\n{log}");
    }

    /// Waits until `status --json` says something, and returns it. The bound only keeps a failure from hanging.
    #[track_caller]
    fn wait_for_status(&self, holds: impl Fn(&Value) -> bool) -> Value {
        let mut status = Value::Null;
        for _ in 0..2_000 {
            status = serde_json::from_slice(&self.run("status --json").stdout).unwrap();
            if holds(&status) {
                return status;
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        panic!("the status stays {status}");
    }

    /// Waits until these nodes have a leader and lack nothing. Returns the leader.
    fn wait_until_healthy(&self, nodes: &[usize]) -> usize {
        let is_healthy = |node: &Value| node["lag"] == 0 && node["problem"].is_null();
        let status = self.wait_for_status(|status| {
            let leader = status["leader"].as_u64();
            leader.is_some() && nodes.iter().all(|id| is_healthy(&status["nodes"][id - 1]))
        });
        status["leader"].as_u64().unwrap() as usize
    }

    /// Copies a directory as an operator would.
    fn copy(&self, from: &str, to: &str) {
        let copied = self.shell(&format!("rm -rf {to} && cp -R {from} {to}")).status();
        assert!(copied.unwrap().success());
    }

    /// Sends bytes to node 1, and returns its answer.
    fn send(&self, bytes: &[u8]) -> String {
        let (mut stream, mut answer) = (TcpStream::connect(("127.0.0.1", self.ports[0])).unwrap(), Vec::new());
        // The server may hang up first.
        _ = stream
            .write_all(bytes)
            .and_then(|()| stream.shutdown(std::net::Shutdown::Write));
        _ = stream.read_to_end(&mut answer);
        String::from_utf8_lossy(&answer).into_owned()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        (0..self.running.len()).for_each(|id| self.kill(id));
    }
}

fn start_one() -> Cluster {
    let mut cluster = Cluster::new(1);
    cluster.start(1, "");
    cluster.ask("put a 1");
    cluster
}

fn start_three(more: &str) -> Cluster {
    let mut cluster = Cluster::new(3);
    (1..=3).for_each(|id| cluster.start(id, more));
    cluster.ask("put a 1");
    cluster.wait_until_healthy(&[1, 2, 3]);
    cluster
}

/// Returns the two of three nodes that are not `leader`.
fn list_followers(leader: usize) -> [usize; 2] {
    [leader % 3 + 1, (leader + 1) % 3 + 1]
}

#[test]
fn a_new_member_gets_a_snapshot_and_serves_alone() {
    let mut cluster = Cluster::new(4);
    (1..=4).for_each(|id| cluster.start(id, "--founders 3 --snapshot-every 10"));
    cluster.ask("put a 1");
    cluster.ask("load --seconds 1 --writes");
    cluster.assert_refuses("members 1 9", "no address of n9");
    cluster.assert_refuses("members", "name 1 to 64 voters");
    cluster.ask("members 4");
    (1..=4).for_each(|id| cluster.kill(id));
    cluster.start(4, "--founders 3");
    assert_eq!(cluster.ask("get a"), "1");
}

#[test]
fn garbage_on_the_port_ends_only_its_connection() {
    let mut cluster = start_one();
    assert!(
        cluster
            .send(b"GET / HTTP/1.1\r\n\r\n")
            .contains("not a line of this protocol")
    );
    cluster.send(&[b'{'; 2 << 20]);
    cluster.assert_logged("a line is longer than 1 MiB");
    cluster.send(&[1; 64]);
    cluster.assert_logged("without a greeting");
    assert_eq!(cluster.send(b"{\"get\":\"a\"}\n"), "{\"value\":\"1\"}\n");
}

#[test]
fn idle_connections_make_way_for_a_client() {
    let _alone = CROWD.lock();
    let cluster = start_one();
    let connect = |_| TcpStream::connect(("127.0.0.1", cluster.ports[0])).unwrap();
    let mut crowd: Vec<TcpStream> = (0..512).map(connect).collect();
    // Half a line is no request.
    crowd[0].write_all(b"{\"get\"").unwrap();
    assert_eq!(cluster.send(b"{\"get\":\"a\"}\n"), "{\"value\":\"1\"}\n");
    assert_eq!(crowd[0].read(&mut [0]).unwrap_or(0), 0, "the oldest is closed");
}

#[test]
fn a_full_disk_stops_the_server_and_loses_nothing() {
    let mut cluster = Cluster::new(1);
    cluster.start_after("trap '' XFSZ; ulimit -f 256;", 1, "");
    cluster.ask("put a 1");
    let put = format!(
        r#"{{"propose":{{"put":{{"session":2,"sequence":9,"key":"b","value":"{}"}}}}}}"#,
        "x".repeat(500_000)
    );
    assert_eq!(cluster.send(format!("{put}\n").as_bytes()), "");
    cluster.assert_logged("make room for a second copy of it, and start again");
    cluster.kill(1);
    cluster.start(1, "");
    assert_eq!([cluster.ask("get a"), cluster.ask("get b")], ["1", ""]);
}

#[test]
fn a_directory_serves_one_node_at_a_time() {
    let mut cluster = Cluster::new(2);
    cluster.start(1, "--founders 1");
    cluster.ask("put a 1");
    cluster.assert_refuses("serve --id 2 --data 1", "another server uses it");
    cluster.assert_refuses("serve --id 1 --data other", "cannot listen on 127.0.0.1");
    cluster.assert_refuses("serve --id 3 --data other", "must be from 1 to 2");
    cluster.kill(1);
    cluster.assert_refuses("serve --id 2 --data 1", "no log of this node");
}
