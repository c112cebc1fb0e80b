//! How a `Sim` chooses its seeds, judges them, and retries what it has saved.

use crate::lab::*;
use squall_tokio::io::{AsyncReadExt, AsyncWriteExt};
use squall_tokio::net::TcpStream;
use squall_tokio::sim::{Error, Fault, Sim};
use squall_tokio::time::{Duration, Instant};

async fn greet() -> Result<(), Error> {
    let listener = listen().await;
    loop {
        _ = listener.accept().await?.0.write_u8(1).await;
    }
}

/// A test whose client wrongly counts on an answer within `patience_us`.
fn hurry(patience_us: u64) -> Sim {
    Sim::new().host("a", greet).client("c", move || async move {
        let began = Instant::now();
        TcpStream::connect("a:7").await?.read_u8().await?;
        assert!(
            began.elapsed() < Duration::from_micros(patience_us),
            "the answer came too late for us"
        );
        Ok(())
    })
}

#[test]
fn seeds_count_from_the_first_or_are_drawn() {
    let name_seed = |sim: Sim| try_sim(sim).unwrap_err().split(':').next().unwrap().to_owned();
    assert_eq!(name_seed(hurry(0)), "seed 0");
    assert_eq!(name_seed(hurry(0).first_seed(700)), "seed 700");
    assert_ne!(name_seed(hurry(0).fresh_seeds()), name_seed(hurry(0).fresh_seeds()));
}

#[test]
fn runs_that_prove_too_little_are_inconclusive_as_in_a_sweep() {
    let patient = || hurry(1_000_000).seeds(3);
    try_sim(patient()).unwrap();
    let idle = Sim::new().host("a", greet).client("c", || async { Ok(()) });
    for (sim, signature) in [
        (idle.faults([Fault::Crashes]).seeds(3), "not-exercised/faults"),
        (
            patient().set("expect.fired", "[{ name = 'crash', rate = '100%' }]"),
            "fault-never-fired/crash",
        ),
    ] {
        assert_fails(sim, &[&format!("inconclusive: {signature}")]);
    }
}
