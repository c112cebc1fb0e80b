//! Hosts that have a process of their own.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod binaries;
mod children;
mod disks;
mod endings;
mod gaps;
mod guards;
mod linux;
mod machine;
mod released;
mod threads;
mod waits;

use crate::lab::listen;
use squall_tokio::io::{AsyncReadExt, AsyncWriteExt};
use squall_tokio::net::TcpStream;
use squall_tokio::sim::{self, Error, Sim};
use squall_tokio::time::{Duration, sleep};

fn own() -> Sim {
    Sim::new().own_processes(true).seeds(10)
}

/// Answers each connection with a text.
async fn answer_with<T: ToString>(mut answer: impl AsyncFnMut() -> Result<T, Error>) -> Result<(), Error> {
    let listener = listen().await;
    loop {
        let mut stream = listener.accept().await?.0;
        _ = stream.write_all(answer().await?.to_string().as_bytes()).await;
    }
}

/// Gives a host a second to start, and returns its answer.
async fn ask(host: &str) -> Result<String, Error> {
    sleep(Duration::from_secs(1)).await;
    let mut text = String::new();
    TcpStream::connect((host, 7)).await?.read_to_string(&mut text).await?;
    Ok(text)
}

/// A client that asks the host `a` once.
async fn expect_answer(wanted: &'static str) -> Result<(), Error> {
    assert_eq!(ask("a").await?, wanted);
    Ok(())
}

/// A test that passes if `work`, in the host `a`, returns `wanted`.
fn expect<T: ToString + 'static>(wanted: &'static str, work: fn() -> Result<T, Error>) -> Sim {
    own()
        .host("a", move || answer_with(async move || work()))
        .client("c", move || expect_answer(wanted))
}

async fn count_across_a_crash() -> Result<(), Error> {
    assert_eq!(ask("a").await?, "1");
    sim::restart("a");
    assert_eq!(ask("a").await?, "2", "a ticket was given twice");
    Ok(())
}

async fn wait_a_second() -> Result<(), Error> {
    sleep(Duration::from_secs(1)).await;
    Ok(())
}
