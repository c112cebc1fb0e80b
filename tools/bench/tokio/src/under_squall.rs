//! The program under Squall: a whole run, with its digest and checks. Like the others, it cuts no reads short.

pub use squall_tokio::net::{TcpListener, TcpStream};
pub use squall_tokio::{spawn, time};

use crate::cluster::{PORT, serve};
use squall_engine::prelude::*;
use squall_engine::run::RunOptions;
use squall_tokio::sim::{Error, Host, Service};

struct Bench {
    outstanding: usize,
}

impl Service for Bench {
    type Client = ();

    fn name(&self) -> &'static str {
        "bench"
    }

    fn models(&self) -> &'static [Model] {
        &[]
    }

    async fn serve(&self, host: Host) -> Result<(), Error> {
        Ok(serve(host.id().into(), host.addresses(PORT), self.outstanding).await?)
    }

    async fn connect(&self, _: Host, _: NodeId) -> Result<(), Error> {
        Ok(())
    }

    async fn call(&self, (): &mut (), _: Operation, _: Attempt) -> Result<Reply, Error> {
        Ok(Reply::Done)
    }
}

pub fn run(seconds: u64, outstanding: usize) {
    let text = format!(
        "schema = \"squall-scenario/1\"\nname = \"bench\"\nsystem.partial_io = \"0%\"\ncluster.nodes = 3\n\
         time.chaos = \"{seconds}s\"\nnetwork.latency = \"1ms\"\nworkload = {{ clients = 1, operations = 1 }}"
    );
    let known = squall_tokio::sim::register(Bench { outstanding }).info().known;
    let scenario =
        squall_engine::scenario::parse("bench", &text, &[], &known).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(
        squall_engine::run::run(&scenario, 1, RunOptions::default()).failure,
        None
    );
}
