//! Outside a simulation, the feature `sim` changes nothing.

use squall_tokio::io::{AsyncReadExt, AsyncWriteExt};
use squall_tokio::net::{TcpListener, TcpStream, UdpSocket};

pub(crate) fn block_on<T>(work: impl Future<Output = T>) -> T {
    squall_tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap()
        .block_on(work)
}

#[test]
fn sockets_are_real() {
    block_on(async {
        let port = TcpListener::bind("127.0.0.1:0").await?;
        let stream = TcpStream::connect(port.local_addr()?).await?;
        let (_reader, mut writer) = stream.into_split();
        writer.write_all(b"real").await?;
        drop(writer);
        let mut text = String::new();
        port.accept().await?.0.read_to_string(&mut text).await?;
        assert_eq!(text, "real");

        let socket = UdpSocket::bind("127.0.0.1:0").await?;
        std::net::UdpSocket::bind("127.0.0.1:0")?.send_to(b"udp", socket.local_addr()?)?;
        assert_eq!(socket.recv(&mut [0; 9]).await?, 3);
        assert_ne!(squall_tokio::random(), squall_tokio::random());
        std::io::Result::Ok(())
    })
    .unwrap();
}
