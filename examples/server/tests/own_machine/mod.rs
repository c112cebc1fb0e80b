//! A machine that is no key-value store, as real processes.

#[path = "../../src/bin/tickets/office.rs"]
mod office;

use super::Cluster;
use office::{Command, Office, Query, Reply};
use raft_core::NodeId;
use raft_server::MachineClient;
use raft_server::drill::{self, Call, Request};
use squall_engine::workload::{self, Commands, Verdict};
use std::io::ErrorKind;
use std::path::Path;

const TICKETS: &str = env!("CARGO_BIN_EXE_tickets");

fn start_office() -> Cluster {
    let mut cluster = Cluster::new(1);
    cluster.binary = TICKETS;
    cluster.start(1, "--snapshot-every 2");
    cluster
}

#[test]
fn the_command_line_serves_a_machine_across_a_restart() {
    let mut cluster = start_office();
    cluster.assert_logged("without authentication");
    assert_eq!(
        cluster.ask(r#"command '{"do":"issue","holder":"Ann"}'"#),
        r#"{"ticket":1}"#
    );
    // Another process has another session, so its first command is no repetition.
    assert_eq!(
        cluster.ask(r#"command '{"do":"issue","holder":"Bo"}'"#),
        r#"{"ticket":2}"#
    );
    cluster.assert_refuses(r#"command '{"do":"burn"}'"#, "unknown variant `burn`");
    let answer = cluster.send(b"{\"query\":\"AA==\"}\n");
    assert!(answer.contains("does not know the request"), "{answer}");
    cluster.kill(1);
    cluster.start(1, "");
    assert_eq!(cluster.ask(r#"query '"holders"'"#), r#"{"holders":["Ann","Bo"]}"#);

    cluster.kill(1);
    cluster.binary = super::BINARY;
    cluster.assert_refuses("serve --id 1 --data 1", "does not decode");
}

#[tokio::test]
async fn what_is_too_large_gets_an_answer() {
    let cluster = start_office();
    let addresses = [(NodeId(1), ([127, 0, 0, 1], cluster.ports[0]).into())];
    let mut client = MachineClient::<Office>::new(addresses.into(), NodeId(1));
    let issue = |bytes| Command::Issue {
        holder: "x".repeat(bytes),
    };
    let error = client.command(&issue(1 << 20)).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidInput, "{error}");
    for ticket in 1..=2 {
        assert_eq!(client.command(&issue(400_000)).await.unwrap(), Reply::Ticket(ticket));
    }
    let error = client.query(&Query::Holders).await.unwrap_err();
    assert!(error.to_string().contains("was executed, but its reply"), "{error}");
}

fn draw(random: u64, calls: &[Call<Office>]) -> Request<Office> {
    match (random % 4, calls.last().map(|call| &call.reply)) {
        (0, _) => Request::Query(Query::Issued),
        (1, Some(&Reply::Ticket(ticket))) => Request::Command(Command::Return { ticket }),
        _ => Request::Command(Command::Issue {
            holder: random.to_string(),
        }),
    }
}

fn judge(calls: &[Call<Office>]) -> Verdict {
    let mut history = Vec::new();
    for call in calls {
        let asked = workload::Call::new(call.client, call.called, call.request.clone());
        history.push(asked.answered(call.returned, call.reply.clone()));
    }
    Commands::new(Office::default, Request::execute).check(&history)
}

#[test]
fn a_machine_survives_the_drill() {
    let folder = tempfile::tempdir().unwrap();
    let mut calls = drill::run(Path::new(TICKETS), folder.path(), 2, draw).unwrap();
    assert_eq!(judge(&calls), Verdict::Linearizable);

    // The judge would notice a lost command.
    let first = calls.iter().position(|call| call.reply == Reply::Ticket(1));
    calls.remove(first.unwrap());
    assert!(matches!(judge(&calls), Verdict::NotLinearizable(_)));
}

#[test]
fn a_drill_reports_a_server_that_stops_and_a_used_folder() {
    let folder = tempfile::tempdir().unwrap();
    let run = || {
        drill::run(Path::new("false"), folder.path(), 1, draw)
            .err()
            .unwrap()
            .to_string()
    };
    assert!(run().contains("has stopped by itself"));
    assert!(run().contains("is not empty"));
}
