//! A run that gets stuck says what waits for what.

use super::*;
use crate::lab::assert_fails;

async fn ask_a() -> Result<(), Error> {
    ask("a").await.map(drop)
}

#[test]
fn a_deadlock_of_two_hosts_names_the_lock_and_the_socket() {
    /// It holds its lock while it asks the other, which needs its own lock to answer.
    async fn host(peer: &str) -> Result<(), Error> {
        let state = squall_tokio::sync::Mutex::new(String::new());
        let refresh = async {
            let mut state = state.lock().await;
            *state = ask(peer).await?;
            Ok(())
        };
        squall_tokio::try_join!(refresh, answer_with(async || Ok(state.lock().await.clone())))?;
        Ok(())
    }
    let sim = own().host("a", || host("b")).host("b", || host("a")).client("c", ask_a);
    assert_fails(
        sim,
        &[
            "At the end, on a: its main task waits for",
            "bytes from b:7",
            "a Mutex",
            "bytes from a:7",
        ],
    );
}

#[test]
fn a_deadlock_of_threads_names_them() {
    let sim = expect("", || {
        let lock = std::sync::Mutex::new(());
        let _held = lock.lock();
        std::thread::scope(|scope| {
            let writer = std::thread::Builder::new().name("writer".to_owned());
            writer
                .spawn_scoped(scope, || drop(lock.lock()))
                .unwrap()
                .join()
                .unwrap();
        });
        Ok("")
    });
    assert_fails(
        sim,
        &[
            "its main thread waits for the end of its thread",
            "(\"writer\") waits for a mutex",
        ],
    );
}
