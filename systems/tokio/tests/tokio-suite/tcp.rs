//! Streams keep their bytes in order whatever the network does, and end as real ones do.

use crate::lab::*;
use squall_tokio::io::{AsyncReadExt, AsyncWriteExt};
use squall_tokio::net::{TcpListener, TcpStream};
use squall_tokio::sim::{Error, Host};
use squall_tokio::time::{Duration, sleep, timeout};
use std::collections::BTreeSet;

async fn echo() -> Result<(), Error> {
    let port = listen().await;
    loop {
        let (mut stream, _) = port.accept().await?;
        squall_tokio::spawn(async move {
            let (mut reader, mut writer) = stream.split();
            squall_tokio::io::copy(&mut reader, &mut writer).await
        });
    }
}

/// Sends more than a window through an echo, and says whether all came back, or else how it failed.
async fn send_much(host: Host) -> Result<(), Error> {
    if host.id() == 0 {
        return echo().await;
    }
    let (sent, mut got): (Vec<u8>, _) = ((0..700_000_u32).map(|at| (at % 251) as u8).collect(), Vec::new());
    let exchange = async {
        let (mut reader, mut writer) = TcpStream::connect("server:7").await?.into_split();
        let write = async {
            for piece in sent.chunks(9_001) {
                writer.write_all(piece).await?;
                sleep(Duration::from_millis(1)).await;
            }
            writer.shutdown().await
        };
        // A slow start, so that the windows fill.
        let read = async {
            sleep(Duration::from_millis(300)).await;
            reader.read_to_end(&mut got).await
        };
        squall_tokio::try_join!(write, read)
    };
    let result = exchange.await.map(|_| got.len()).map_err(|error| error.kind());
    assert!(sent.starts_with(&got));
    say(&host, format!("{result:?}"));
    forever().await
}

const BAD: [(&str, &str); 5] = [
    ("network.loss", "10%"),
    ("network.duplicate", "20%"),
    ("network.reorder", "30%"),
    ("system.partial_io", "50%"),
    ("time.chaos", "20s"),
];

#[test]
fn all_bytes_arrive_in_order_over_a_bad_network() {
    let scenario = nodes(&[&BAD[..], &[("system.resets", "0%")]].concat(), "", send_much);
    for seed in 0..4 {
        let report = pass(&scenario, seed);
        assert_eq!(said(&report), ["Ok(700000)"], "seed {seed}");
        for kind in ["partial-read", "partial-write", "waits-for-earlier-bytes", "drop"] {
            assert!(list(&report, kind).next().is_some(), "{kind}");
        }
    }
}

#[test]
fn a_connection_that_breaks_gives_an_error_and_a_prefix() {
    let scenario = nodes(&[&BAD[..], &[("system.resets", "30%")]].concat(), "", send_much);
    let ends: BTreeSet<String> = (0..6)
        .flat_map(|seed| said(&pass(&scenario, seed)))
        .map(|it| it.to_string())
        .collect();
    assert!(ends.contains("\"Err(ConnectionReset)\""), "{ends:?}");
}

#[test]
fn a_trace_has_the_programs_messages_and_no_acknowledgements() {
    let scenario = nodes(&[("system.partial_io", "0%")], "", |host| async move {
        if host.id() == 0 {
            return echo().await;
        }
        let mut stream = TcpStream::connect(("n0", 7)).await?;
        stream.write_all(b"PING ").await?;
        stream.write_all(b"1").await?;
        stream.read_exact(&mut [0; 6]).await?;
        drop(stream);
        forever().await
    });
    let report = pass(&scenario, 1);
    let show = |event: &simulator::TraceEvent| {
        let (kind, message) = (event.fields.get("type").unwrap(), event.fields.get("message").unwrap());
        format!(
            "{} {}",
            kind.as_str().unwrap(),
            message["text"].as_str().unwrap_or_default()
        )
    };
    let sent: Vec<String> = list(&report, "send").map(show).collect();
    assert_eq!(
        sent,
        ["connect ", "accept ", "data PING 1", "data PING 1", "close ", "close "]
    );
}

#[test]
fn a_crash_leaves_a_connection_reset_or_half_open_until_it_is_written_to() {
    let crash = fault("crash", "100ms", "target = \"n0\"\nfor = \"100ms\"");
    let scenario = nodes(&[], &crash, |host| async move {
        if host.id() == 0 {
            return echo().await;
        }
        let mut stream = TcpStream::connect("n0:7").await?;
        let is_silent = timeout(Duration::from_secs(1), stream.read_u8()).await.is_err();
        _ = stream.write_u8(1).await;
        say(
            &host,
            format!("{is_silent} {:?}", stream.read_u8().await.unwrap_err().kind()),
        );
        forever().await
    });
    let ends: BTreeSet<String> = (0..12)
        .flat_map(|seed| said(&pass(&scenario, seed)))
        .map(|it| it.to_string())
        .collect();
    assert_eq!(
        Vec::from_iter(ends),
        ["\"false ConnectionReset\"", "\"true ConnectionReset\""]
    );
}

#[test]
fn a_blocked_writer_learns_that_its_reader_has_crashed() {
    let crash = fault("crash", "500ms", "target = \"n0\"\nfor = \"100ms\"");
    let scenario = nodes(&[], &crash, |host| async move {
        if host.id() == 0 {
            let _unread = listen().await.accept().await?;
            return forever().await;
        }
        let written = TcpStream::connect("n0:7").await?.write_all(&[0; 1 << 20]).await;
        say(&host, written.unwrap_err().kind().to_string());
        forever().await
    });
    (0..6).for_each(|seed| assert_eq!(said(&pass(&scenario, seed)), ["connection reset"]));
}

#[test]
fn what_was_written_before_a_drop_arrives_and_a_write_to_a_closed_socket_fails() {
    let scenario = nodes(
        &[("network.loss", "30%"), ("system.resets", "0%"), ("time.chaos", "20s")],
        "",
        |host| async move {
            if host.id() == 0 {
                listen().await.accept().await?.0.write_all(b"bye").await?;
                return forever().await;
            }
            let (mut stream, mut text) = (TcpStream::connect("n0:7").await?, String::new());
            stream.read_to_string(&mut text).await?;
            while stream.write_u8(0).await.is_ok() {
                sleep(Duration::from_millis(50)).await;
            }
            say(&host, text);
            forever().await
        },
    );
    (0..12).for_each(|seed| assert_eq!(said(&pass(&scenario, seed)), ["bye"], "seed {seed}"));
}

#[test]
fn addresses_behave_as_on_a_real_machine_and_errors_say_what_to_do() {
    let scenario = nodes(&[], "", |host| async move {
        let local = TcpListener::bind("127.0.0.1:8").await?;
        if host.id() == 1 {
            return forever().await;
        }
        let mut own = TcpStream::connect("localhost:8").await?;
        own.write_u8(5).await?;
        let (mut accepted, from) = local.accept().await?;
        assert_eq!((accepted.read_u8().await?, from), (5, own.local_addr()?));
        for address in ["n1:8", "n1:9", "n2:8", "10.0.0.1:8", "n1"] {
            say(&host, TcpStream::connect(address).await.unwrap_err().to_string());
        }
        for address in ["0.0.0.0:8", "n1:9"] {
            say(&host, TcpListener::bind(address).await.unwrap_err().to_string());
        }
        forever().await
    });
    let expected = [
        "connection refused",
        "connection refused",
        "no node is called \"n2\": use n0, n1 and so on, or implement `Service::resolve`",
        "n0 has no link to 10.0.0.1: take addresses from `Host::address`",
        "invalid socket address",
        "address in use",
        "n0 has the address 198.18.0.1, not 198.18.0.2: bind to 0.0.0.0",
    ];
    let report = pass(&scenario, 1);
    assert_eq!(said(&report), expected);
    assert_eq!(list(&report, "listens-only-at").count(), 1);
}
