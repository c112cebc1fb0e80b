//! The files that the server of each release wrote open in this one. `clusters` has those of 99978be.
//!
//! The log file of 1f7a410 is node 2's. It joined node 1, and then became the only voter. Its first record has a
//! snapshot, and the later ones have a command of each kind. The server of ea309e0 began with that file, and added a
//! value. The files never change: a test that fails here needs a migration.

mod clusters;

use super::Cluster;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

const LOG_1F7A410: &[u8] = include_bytes!("../../../../squall/tests/released/1f7a410/server/log");
const LOG_EA309E0: &[u8] = include_bytes!("../../../../squall/tests/released/ea309e0/server/log");

/// Starts node 2 on a stored file. Node 1 stays down, so node 2 serves only if the file gives it its members.
fn start_stored(log: &[u8]) -> Cluster {
    let mut cluster = Cluster::new(2);
    fs::create_dir(cluster.path("2")).unwrap();
    fs::write(cluster.path("2/log"), log).unwrap();
    // The server left this too. It is empty.
    fs::write(cluster.path("2/lock"), "").unwrap();
    cluster.start(2, "--founders 1");
    cluster
}

/// Sends node 2 a request as a client of the release spells it, and returns the response.
fn send_line(cluster: &Cluster, line: &str) -> String {
    let mut stream = TcpStream::connect(("127.0.0.1", cluster.ports[1])).unwrap();
    writeln!(stream, "{line}").unwrap();
    BufReader::new(stream).lines().next().unwrap().unwrap()
}

#[test]
fn a_released_log_gives_back_its_members_and_values() {
    let mut cluster = start_stored(LOG_1F7A410);
    // The first start rewrites the file, so the second reads what became of it.
    for _ in 0..2 {
        assert_eq!(cluster.ask("get early"), "in the snapshot");
        assert_eq!(cluster.ask("get late"), "replaced, expected, appended");
        cluster.kill(2);
        cluster.start(2, "--founders 1");
    }
}

#[test]
fn a_rewritten_log_gives_back_its_snapshot_and_the_records_after_it() {
    let cluster = start_stored(LOG_EA309E0);
    assert_eq!(cluster.ask("get early"), "in the snapshot");
    assert_eq!(cluster.ask("get late"), "replaced, expected, appended");
    assert_eq!(cluster.ask("get later"), "added");
}

#[test]
fn a_released_log_gives_back_its_sessions() {
    let cluster = start_stored(LOG_1F7A410);
    // This returns once the node leads.
    cluster.ask("get early");
    // Each session repeats its last command. The first session comes from the snapshot.
    let refused = r#"{"propose":{"put":{"session":2,"sequence":2,"key":"early","value":"x","mode":{"expect":"y"}}}}"#;
    assert_eq!(send_line(&cluster, refused), r#""differs""#);
    let appended =
        r#"{"propose":{"put":{"session":9,"sequence":3,"key":"late","value":", appended","mode":"append"}}}"#;
    assert_eq!(send_line(&cluster, appended), r#""done""#);
    let value = send_line(&cluster, r#"{"get":"late"}"#);
    assert_eq!(value, r#"{"value":"replaced, expected, appended"}"#);
}
