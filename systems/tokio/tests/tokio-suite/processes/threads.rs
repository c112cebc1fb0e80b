//! Threads, runtimes and tasks run one at a time, in an order that the seed varies.

use super::*;
use crate::lab::{assert_fails, own_nodes, pass, said, say, try_sim};
use squall_tokio::sync::Mutex;
use std::sync::{Arc, mpsc};

#[test]
fn a_second_runtime_on_another_thread_serves_clients() {
    let host = || async {
        let server = std::thread::spawn(|| {
            let runtime = squall_tokio::runtime::Runtime::new().unwrap();
            runtime.block_on(answer_with(async || Ok("second"))).unwrap();
        });
        server.join().unwrap();
        Ok(())
    };
    try_sim(own().host("a", host).client("c", || expect_answer("second"))).unwrap();
}

#[test]
fn a_task_can_block_in_place_on_another_and_main_can_spawn_a_local_one() {
    let host = || {
        answer_with(async || {
            let block = || squall_tokio::runtime::Handle::current().block_on(squall_tokio::spawn(async { 1 }));
            let of_main = squall_tokio::task::block_in_place(block)?;
            let of_task = squall_tokio::spawn(async move { squall_tokio::task::block_in_place(block) }).await??;
            Ok(of_main + of_task + squall_tokio::task::spawn_local(async { 1 }).await?)
        })
    };
    try_sim(own().host("a", host).client("c", || expect_answer("3"))).unwrap();
}

fn race_two_threads() -> Result<String, Error> {
    let (sender, receiver) = mpsc::channel();
    for name in ["x", "y"] {
        let sender = sender.clone();
        std::thread::spawn(move || sender.send(name));
    }
    Ok(format!("{}{}", receiver.recv()?, receiver.recv()?))
}

#[test]
fn threads_run_in_order_unless_the_seed_decides_otherwise() {
    try_sim(expect("xy", race_two_threads).set("system.task_delays", "0%")).unwrap();
    assert_fails(expect("xy", race_two_threads).seeds(100), &["\"yx\""]);
}

#[test]
fn a_task_is_held_up_between_two_awaits_that_need_not_wait() {
    let host = || {
        answer_with(async || {
            let count = Arc::new(Mutex::new(0));
            let add = |count: Arc<Mutex<u32>>| async move {
                let seen = *count.lock().await;
                squall_tokio::task::coop::consume_budget().await;
                *count.lock().await = seen + 1;
            };
            let tasks = [0, 1].map(|_| squall_tokio::spawn(add(Arc::clone(&count))));
            for task in tasks {
                task.await?;
            }
            Ok(*count.lock().await)
        })
    };
    let client = || async {
        for _ in 0..10 {
            assert_eq!(ask("a").await?, "2", "an update was lost");
        }
        Ok(())
    };
    assert_fails(
        own().seeds(100).host("a", host).client("c", client),
        &["an update was lost", "is held up at an await"],
    );
}

#[test]
fn a_thread_that_spins_on_a_lock_lets_its_owner_finish_a_sync() {
    let sim = expect("2", || {
        let count = std::sync::Mutex::new(0);
        let add = || loop {
            if let Ok(mut count) = count.try_lock() {
                std::fs::File::create("file").unwrap().sync_all().unwrap();
                *count += 1;
                return;
            }
        };
        std::thread::scope(|scope| {
            scope.spawn(add);
            scope.spawn(add);
        });
        Ok(count.into_inner()?)
    });
    try_sim(sim.seeds(3)).unwrap();
}

#[test]
fn a_thread_that_only_computes_keeps_its_turn() {
    let sim = expect("false", || {
        let other = std::thread::spawn(|| {});
        for number in 0..20_000_000_u64 {
            std::hint::black_box(number);
        }
        Ok(other.is_finished())
    });
    try_sim(sim.seeds(1).set("system.task_delays", "0%")).unwrap();
}

#[test]
fn a_thread_can_come_between_the_calls_of_another_on_a_file() {
    let sim = expect("2", || {
        std::fs::write("count", "")?;
        let add = || {
            let seen = std::fs::read("count").unwrap().len();
            let mut file = std::fs::File::options().write(true).open("count").unwrap();
            std::io::Write::write_all(&mut file, &vec![0; seen + 1]).unwrap();
        };
        std::thread::scope(|scope| {
            scope.spawn(add);
            scope.spawn(add);
        });
        Ok(std::fs::read("count")?.len())
    });
    assert_fails(sim.seeds(100), &["left: \"1\""]);
}

#[test]
fn a_thread_that_spins_over_several_locks_always_gets_the_same_one() {
    async fn serve(host: sim::Host) -> Result<(), Error> {
        let locks = [(); 4].map(std::sync::Mutex::new);
        let held = locks.each_ref().map(|lock| lock.lock().unwrap());
        std::thread::scope(|scope| {
            let spinner = scope.spawn(|| (0..4).cycle().find(|index| locks[*index].try_lock().is_ok()));
            std::thread::sleep(Duration::from_millis(1));
            drop(held);
            say(&host, spinner.join().unwrap());
        });
        std::future::pending().await
    }
    let scenario = own_nodes(&[("cluster.nodes", "1")], serve);
    let winners: Vec<_> = (0..6).flat_map(|_| said(&pass(&scenario, 0))).collect();
    assert_eq!(winners, vec![winners[0].clone(); 6]);
}
