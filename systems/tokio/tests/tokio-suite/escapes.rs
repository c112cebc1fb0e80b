//! A call that would leave the simulation does not happen, and is reported as unsupported with its caller.

use crate::lab::*;
use squall_engine::verdict::FailureKind;
use squall_tokio::sim::{Error, Host, Sim};
use std::io::ErrorKind;
use std::net::{TcpListener, TcpStream, ToSocketAddrs, UdpSocket};
use std::path::PathBuf;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

#[track_caller]
fn assert_refused<F: Future<Output = Result<(), Error>> + 'static>(call: &str, serve: fn(Host) -> F) -> String {
    let failure = run(&nodes(&[], "", serve), 1).failure.expect(call);
    assert_eq!(failure.signature, format!("unsupported/{call}"), "{}", failure.message);
    assert_eq!(failure.kind, FailureKind::Inconclusive);
    format!("{}\n{}", failure.message, failure.details)
}

#[test]
fn no_real_socket_connects_or_sends() {
    static PORT: LazyLock<TcpListener> = LazyLock::new(|| TcpListener::bind("127.0.0.1:0").unwrap());
    static MAILBOX: LazyLock<UdpSocket> = LazyLock::new(|| UdpSocket::bind("127.0.0.1:0").unwrap());
    PORT.set_nonblocking(true).unwrap();
    MAILBOX.set_nonblocking(true).unwrap();
    let text = assert_refused("connect", |_| async {
        // That the program ignores the error changes nothing.
        _ = TcpStream::connect(PORT.local_addr()?);
        forever().await
    });
    assert_has(
        &text,
        &[
            "reach 127.0.0.1:",
            "called by tokio_suite::escapes::no_real_socket",
            "squall new tokio",
        ],
    );
    assert_refused("connect", |_| async {
        tokio::net::TcpStream::connect(PORT.local_addr()?).await.unwrap();
        Ok(())
    });
    assert_refused("sendto", |_| async {
        UdpSocket::bind("127.0.0.1:0")?.send_to(b"x", MAILBOX.local_addr()?)?;
        Ok(())
    });
    assert_refused("accept", |_| async {
        Ok(TcpListener::bind("127.0.0.1:0")?.accept().map(drop)?)
    });
    assert_refused("real-io", |_| async {
        Ok(tokio::net::TcpListener::bind("127.0.0.1:0").await.map(drop)?)
    });
    assert_eq!(PORT.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
    assert_eq!(MAILBOX.recv(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn names_and_listeners_of_std_are_the_simulations() {
    let scenario = nodes(&[], "", |host| async move {
        let listener = TcpListener::bind("0.0.0.0:7")?;
        listener.set_nonblocking(true)?;
        let listener = squall_tokio::net::TcpListener::from_std(listener)?;
        if host.id() == 0 {
            say(&host, listener.accept().await?.1.ip().to_string());
        } else {
            squall_tokio::net::TcpStream::connect("server:7".to_socket_addrs()?.next().unwrap()).await?;
        }
        forever().await
    });
    assert_eq!(said(&pass(&scenario, 1)), ["198.18.0.2"]);
    assert_refused("getaddrinfo", |_| async {
        Ok("nobody.invalid:7".to_socket_addrs().map(drop)?)
    });
}

#[test]
fn no_thread_or_second_runtime_starts() {
    static HAS_RUN: AtomicBool = AtomicBool::new(false);
    let text = assert_refused("pthread_create", |_| async {
        _ = std::thread::spawn(|| HAS_RUN.store(true, SeqCst)).join();
        Ok(())
    });
    assert_has(&text, &["a real thread", "spawn_blocking"]);
    assert!(!HAS_RUN.load(SeqCst));
    assert_refused("epoll_create", |_| async {
        Ok(tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map(drop)?)
    });
}

#[test]
fn the_real_disk_can_be_read_but_not_changed() {
    static ROOT: LazyLock<PathBuf> = LazyLock::new(|| tempfile::tempdir().unwrap().keep());
    std::fs::write(ROOT.join("old"), "old").unwrap();
    assert_refused("open", |_| async { Ok(std::fs::write(ROOT.join("old"), "new")?) });
    assert_refused("open", |_| async {
        Ok(tokio::fs::write(ROOT.join("new"), "new").await?)
    });
    assert_refused("mkdir", |_| async { Ok(std::fs::create_dir_all(ROOT.join("new"))?) });
    assert_refused("rename", |_| async {
        Ok(std::fs::rename(ROOT.join("old"), ROOT.join("new"))?)
    });
    assert_refused("unlink", |_| async { Ok(std::fs::remove_file(ROOT.join("old"))?) });
    assert_refused("unlinkat", |_| async { Ok(std::fs::remove_dir_all(&*ROOT)?) });
    assert_refused("posix_spawn", |_| async {
        Ok(std::process::Command::new("touch")
            .arg(ROOT.join("new"))
            .status()
            .map(drop)?)
    });
    let reader = nodes(&[], "", |host| async move {
        say(&host, std::fs::read_to_string(ROOT.join("old"))?);
        forever().await
    });
    assert_eq!(said(&pass(&reader, 1)), ["old", "old"]);
    assert_eq!(std::fs::read_dir(&*ROOT).unwrap().count(), 1);
    std::fs::remove_dir_all(&*ROOT).unwrap();
}

/// The real disk would say that the file is missing, and the program would be blamed for losing its data.
#[test]
fn a_simulated_file_is_not_looked_for_on_the_real_disk() {
    assert_refused("stat", |_| async {
        squall_tokio::fs::write("state", "x").await?;
        assert!(std::path::Path::new("state").exists());
        Ok(())
    });
}

#[test]
fn a_task_that_blocks_for_ever_is_named_and_not_shrunk() {
    let sim = Sim::new().host("idle", forever).client("alice", || async {
        let (sender, receiver) = std::sync::mpsc::channel();
        squall_tokio::spawn(async move { sender.send(()) });
        Ok(receiver.recv()?)
    });
    assert_fails(
        sim,
        &[
            "unsupported/blocked-thread",
            "called by tokio_suite::escapes::",
            "not kept",
        ],
    );
}

#[test]
fn std_does_not_list_the_real_folder_in_place_of_the_simulated_one() {
    assert_refused("opendir", |_| async {
        squall_tokio::fs::write("log", "").await?;
        Ok(std::fs::read_dir(".").map(drop)?)
    });
}
