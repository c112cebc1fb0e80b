//! Streams keep their bytes in order whatever the network does, and end as real ones do.

use crate::lab::*;
use squall_tokio::io::{AsyncReadExt, AsyncWriteExt};
use squall_tokio::net::{TcpListener, TcpSocket, TcpStream};
use squall_tokio::sim::{Error, Host};
use squall_tokio::time::{Duration, Instant, sleep, timeout};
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
fn a_crash_leaves_a_connection_ended_or_half_open_until_it_is_written_to() {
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
        ["\"false UnexpectedEof\"", "\"true ConnectionReset\""]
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

#[test]
fn a_killed_server_cuts_its_reply_off_with_a_clean_end_unless_it_has_unread_input() {
    async fn ask<const SENT: usize>(host: Host) -> Result<(), Error> {
        if host.id() == 0 {
            let (mut stream, _) = listen().await.accept().await?;
            stream.read_u8().await?;
            stream.write_all(b"half").await?;
            return forever().await;
        }
        let mut stream = TcpStream::connect("n0:7").await?;
        stream.write_all(&[0; SENT]).await?;
        let read = stream.read_to_end(&mut Vec::new()).await;
        say(&host, format!("{:?}", read.map_err(|error| error.kind())));
        forever().await
    }
    let crash = fault("crash", "500ms", "target = \"n0\"\nfor = \"100ms\"");
    for (scenario, expected) in [
        (nodes(&[], &crash, ask::<1>), "Ok(4)"),
        (nodes(&[], &crash, ask::<2>), "Err(ConnectionReset)"),
    ] {
        let mut ends: Vec<_> = (0..8).flat_map(|seed| said(&pass(&scenario, seed))).collect();
        ends.dedup();
        assert_eq!(ends, [expected]);
    }
}

#[test]
fn a_process_that_exits_ends_its_streams_cleanly() {
    let scenario = nodes(&[("disk.error", "100%")], "", |host| async move {
        if host.id() == 0 {
            let (mut stream, _) = listen().await.accept().await?;
            stream.write_all(b"half").await?;
            squall_tokio::spawn(async move { stream.read_u8().await });
            // An error of the disk is a reason to stop.
            let mut file = squall_tokio::fs::File::create("file").await?;
            loop {
                file.write_u8(0).await?;
                file.sync_all().await?;
            }
        }
        let mut stream = TcpStream::connect("n0:7").await?;
        say(&host, stream.read_to_end(&mut Vec::new()).await?);
        forever().await
    });
    assert_eq!(said(&pass(&scenario, 1)), [4]);
}

/// Sends several packets into a cut from second 1 to 31, and says in which second that ends, and how.
async fn write_into_cut<const USER_TIMEOUT: u64>(host: Host) -> Result<(), Error> {
    if host.id() == 0 {
        return echo().await;
    }
    let start = Instant::now();
    let mut stream = TcpStream::connect("n0:7").await?;
    #[cfg(target_os = "linux")]
    socket2::SockRef::from(&stream).set_tcp_user_timeout(Some(Duration::from_secs(USER_TIMEOUT)))?;
    sleep(Duration::from_millis(1_100)).await;
    let mut bytes = vec![0; 200_000];
    stream.write_all(&bytes).await?;
    let read = stream.read_exact(&mut bytes).await.map_err(|error| error.kind());
    say(&host, format!("{} {read:?}", start.elapsed().as_secs()));
    forever().await
}

#[test]
fn the_pause_doubles_during_a_cut_and_starts_over_when_something_arrives() {
    let cut = fault("isolate", "1s", "target = \"n0\"\nfor = \"30s\"");
    let set = [("time.chaos", "60s"), ("system.resets", "0%")];
    assert_eq!(
        said(&pass(&nodes(&set, &cut, write_into_cut::<0>), 1)),
        ["42 Ok(200000)"]
    );
    #[cfg(target_os = "linux")]
    assert_eq!(
        said(&pass(&nodes(&set, &cut, write_into_cut::<5>), 1)),
        ["6 Err(TimedOut)"]
    );
}

#[test]
fn accept_fails_on_request_and_keeps_the_connection() {
    let scenario = nodes(&[("system.accept_errors", "100%")], "", |host| async move {
        if host.id() == 0 {
            let listener = listen().await;
            say(&host, listener.accept().await.unwrap_err().to_string());
            assert_eq!(listener.accept().await?.0.read_u8().await?, 5);
            say(&host, "accepted");
        } else {
            TcpStream::connect("n0:7").await?.write_u8(5).await?;
        }
        forever().await
    });
    assert_eq!(
        said(&pass(&scenario, 1)),
        ["Too many open files (os error 24)", "accepted"]
    );
}

#[test]
fn a_task_whose_socket_is_always_ready_has_to_yield() {
    let scenario = nodes(&[], "", |host| async move {
        if host.id() == 0 {
            return echo().await;
        }
        let mut stream = TcpStream::connect("n0:7").await?;
        let write = async {
            for _ in 0..1_000 {
                stream.write_u8(0).await.unwrap();
            }
        };
        let mut write = std::pin::pin!(write);
        let has_yielded = std::future::poll_fn(|context| write.as_mut().poll(context).is_pending().into());
        say(&host, has_yielded.await);
        forever().await
    });
    assert_eq!(said(&pass(&scenario, 1)), [true]);
}

#[test]
fn sockets_can_be_prepared_as_libraries_do_it() {
    let scenario = nodes(&[], "", |host| async move {
        let socket = TcpSocket::new_v4()?;
        socket.set_nodelay(true)?;
        socket.bind(([0, 0, 0, 0], 7).into())?;
        let listener = socket.listen(16)?;

        let prepared = socket2::Socket::new(socket2::Domain::IPV4, socket2::Type::STREAM, None)?;
        prepared.set_linger(Some(Duration::ZERO))?;
        let socket = TcpSocket::from_std_stream(prepared.into());
        socket.bind(([0, 0, 0, 0], 8).into())?;
        let stream = socket.connect(([127, 0, 0, 1], 7).into()).await?;

        let (mut accepted, from) = listener.accept().await?;
        socket2::SockRef::from(&accepted).set_keepalive(true)?;
        assert!(accepted.nodelay()?);
        assert_eq!(from.port(), 8);
        drop(stream);
        say(&host, accepted.read_u8().await.unwrap_err().to_string());
        forever().await
    });
    assert_eq!(said(&pass(&scenario, 1)), ["connection reset"; 2]);
}
