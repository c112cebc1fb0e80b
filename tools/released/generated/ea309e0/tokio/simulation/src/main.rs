//! A service under Squall's scenarios and its whole command line: `cargo run --features cli -- sweep`.

use squall::prelude::*;
use squall_tokio::sim::{Error, Host, Service};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

struct Server;

impl Service for Server {
    type Client = TcpStream;

    fn name(&self) -> &'static str {
        "shop"
    }

    // With a model, such as `Model::Register`, `call` gets its operations and Squall checks their history.
    fn models(&self) -> &'static [Model] {
        &[]
    }

    // Remove this for a cluster.
    fn is_single(&self) -> bool {
        true
    }

    async fn serve(&self, _: Host) -> Result<(), Error> {
        // Start your own server here instead, as in `shop::serve("0.0.0.0:7000").await?`.
        let listener = TcpListener::bind("0.0.0.0:7000").await?;
        loop {
            let (mut reader, mut writer) = listener.accept().await?.0.into_split();
            tokio::spawn(async move { tokio::io::copy(&mut reader, &mut writer).await });
        }
    }

    async fn connect(&self, host: Host, node: NodeId) -> Result<Self::Client, Error> {
        Ok(TcpStream::connect(host.address(node, 7000)).await?)
    }

    async fn call(&self, stream: &mut Self::Client, _: Operation, _: Attempt) -> Result<Reply, Error> {
        // Make one request with your own client here. Faults may cause an error, but never a wrong answer.
        let number = squall_tokio::random();
        stream.write_u64(number).await?;
        assert_eq!(stream.read_u64().await?, number);
        Ok(Reply::Done)
    }
}

fn main() -> std::process::ExitCode {
    squall::main([squall_tokio::sim::register(Server)])
}
