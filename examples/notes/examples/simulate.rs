//! The notes under Squall.

use squall::prelude::*;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sim::{Error, Host, Service};

struct Notes;

impl Service for Notes {
    type Client = BufReader<TcpStream>;

    fn name(&self) -> &'static str {
        "notes"
    }

    fn models(&self) -> &'static [Model] {
        &[Model::Register]
    }

    fn is_single(&self) -> bool {
        true
    }

    async fn serve(&self, _: Host) -> Result<(), Error> {
        Ok(notes::serve("0.0.0.0:7000").await?)
    }

    async fn connect(&self, host: Host, node: NodeId) -> Result<Self::Client, Error> {
        Ok(BufReader::new(TcpStream::connect(host.address(node, 7000)).await?))
    }

    async fn call(&self, server: &mut Self::Client, operation: Operation, _: Attempt) -> Result<Reply, Error> {
        let request = match &operation {
            Operation::Read { key } => format!("k{key}\n"),
            Operation::Write { key, value } => format!("k{key}={value}\n"),
            _ => unreachable!("a register is only read and written"),
        };
        server.write_all(request.as_bytes()).await?;
        let mut line = String::new();
        server.read_line(&mut line).await?;
        let value = line.strip_suffix('\n').ok_or("the server has hung up")?.into();
        Ok(match operation {
            Operation::Read { .. } => Reply::Value { value },
            _ => Reply::Done,
        })
    }
}

fn main() -> std::process::ExitCode {
    squall::main([tokio::sim::register(Notes)])
}
