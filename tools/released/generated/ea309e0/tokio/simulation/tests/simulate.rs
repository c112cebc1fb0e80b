//! Hosts and clients on a simulated network, with many seeds: `cargo test`.

use squall_tokio::sim::{self, Sim};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Duration, timeout};

#[test]
fn a_reply_arrives_once_the_network_is_repaired() {
    Sim::new()
        .host("server", || async {
            // Start your own server here instead, as in `shop::serve("0.0.0.0:7000").await?`.
            let listener = TcpListener::bind("0.0.0.0:7000").await?;
            loop {
                let (mut reader, mut writer) = listener.accept().await?.0.into_split();
                tokio::spawn(async move { tokio::io::copy(&mut reader, &mut writer).await });
            }
        })
        .client("alice", || async {
            // Use your own client here.
            let mut stream = TcpStream::connect("server:7000").await?;
            sim::partition("alice", "server");
            stream.write_u8(42).await?;
            assert!(timeout(Duration::from_secs(1), stream.read_u8()).await.is_err());
            sim::repair("alice", "server");
            assert_eq!(stream.read_u8().await?, 42);
            Ok(())
        })
        .run();
}
