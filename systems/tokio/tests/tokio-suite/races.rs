//! Races between the tasks of one process are found by default, and only through the seed's delays.

use crate::lab::*;
use squall_engine::internal::capsule::Capsule;
use squall_tokio::io::{AsyncReadExt, AsyncWriteExt};
use squall_tokio::net::TcpStream;
use squall_tokio::sim::{Error, Sim};
use squall_tokio::sync::Mutex;
use squall_tokio::task::{JoinSet, spawn_blocking, yield_now};
use std::sync::Arc;

/// What a handler does between reading the counter and writing it.
#[derive(Clone, Copy, PartialEq)]
enum Between {
    /// Nothing, so only an interruption at the free lock lets another in.
    Nothing,
    /// It yields, in a task that Squall has not spawned, so only a busy process has two handlers at once.
    Yields,
    Blocks,
    /// It keeps the lock, and is correct.
    KeepsLock,
}

async fn answer(mut stream: TcpStream, counter: Arc<Mutex<u64>>, between: Between) -> std::io::Result<()> {
    loop {
        stream.read_u8().await?;
        let mut guard = counter.lock().await;
        let read = *guard;
        if between != Between::KeepsLock {
            drop(guard);
            match between {
                Between::Yields => yield_now().await,
                Between::Blocks => spawn_blocking(|| ()).await?,
                _ => {}
            }
            guard = counter.lock().await;
        }
        assert_eq!(*guard, read, "lost update");
        *guard += 1;
        drop(guard);
        stream.write_u8(1).await?;
    }
}

async fn serve(between: Between) -> Result<(), Error> {
    let listener = listen().await;
    let counter = Arc::default();
    let mut handlers = JoinSet::new();
    loop {
        let handler = answer(listener.accept().await?.0, Arc::clone(&counter), between);
        if between == Between::Yields {
            handlers.spawn(handler);
        } else {
            squall_tokio::spawn(handler);
        }
    }
}

async fn increment() -> Result<(), Error> {
    let mut stream = TcpStream::connect("server:7").await?;
    // By then both handlers are there, however late they were accepted.
    squall_tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    for _ in 0..5 {
        stream.write_u8(1).await?;
        stream.read_u8().await?;
    }
    Ok(())
}

fn counter(between: Between) -> Sim {
    Sim::new()
        .host("server", move || serve(between))
        .client("alice", increment)
        .client("bob", increment)
}

#[test]
fn a_task_is_interrupted_at_a_free_lock_and_the_story_says_so() {
    assert_fails(
        counter(Between::Nothing),
        &[
            "lost update",
            "shrunk:",
            "races.rs:",
            "is held up at an await",
            "goes on after its delay",
        ],
    );
    try_sim(counter(Between::Nothing).set("system.task_delays", "0%")).unwrap();
}

#[test]
fn requests_pile_up_at_a_busy_process() {
    assert_fails(counter(Between::Yields), &["lost update", "is busy"]);
    try_sim(counter(Between::Yields).set("system.task_delays", "0%")).unwrap();
}

#[test]
fn blocking_work_takes_time() {
    assert_fails(counter(Between::Blocks), &["lost update"]);
}

#[test]
fn tasks_that_use_no_socket_race_too() {
    for pause in [None, Some(std::time::Duration::from_secs(1))] {
        let client = move || async move {
            let counter = Arc::new(Mutex::new(0));
            let add = |counter: Arc<Mutex<u8>>| async move {
                if let Some(pause) = pause {
                    squall_tokio::time::sleep(pause).await;
                }
                let read = *counter.lock().await;
                *counter.lock().await = read + 1;
            };
            for task in [(); 2].map(|()| squall_tokio::spawn(add(Arc::clone(&counter)))) {
                task.await?;
            }
            assert_eq!(*counter.lock().await, 2, "lost update");
            Ok(())
        };
        let sim = || Sim::new().client("alice", client);
        assert_fails(sim(), &["lost update"]);
        try_sim(sim().set("system.task_delays", "0%")).unwrap();
    }
}

#[test]
fn a_new_task_can_start_late() {
    let client = || async {
        for _ in 0..10 {
            squall_tokio::time::sleep(std::time::Duration::from_millis(1)).await;
            let task = squall_tokio::spawn(async {});
            yield_now().await;
            assert!(task.is_finished(), "not yet");
        }
        Ok(())
    };
    let sim = || Sim::new().client("alice", client);
    assert_fails(sim(), &["not yet", "is woken"]);
    try_sim(sim().set("system.task_delays", "0%")).unwrap();
}

#[test]
fn a_correct_counter_bears_any_delay() {
    try_sim(counter(Between::KeepsLock).set("system.task_delays", "100%")).unwrap();
}

#[test]
fn a_capsule_has_the_delays() {
    let set = [("system.task_delays", "20%"), ("workload.clients", "4")];
    let scenario = with_client(&set, "", |_| serve(Between::Nothing), |_| increment());
    let seed = (0..10).find(|seed| run(&scenario, *seed).failure.is_some()).unwrap();
    let capsule = Capsule::of_seed("lab", &scenario, seed, None).unwrap();
    let text = capsule.to_json();
    assert_has(&text, &["own-work n0", "lost update"]);
    let replayed = Capsule::parse("a capsule", &text).unwrap().run(Default::default());
    assert_eq!(replayed.digest, run(&scenario, seed).digest);
}
