//! Nothing that a process does reaches the real machine.

use super::*;
use crate::lab::{assert_fails, try_sim};
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

fn real_folder() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("real-files")
}

#[test]
fn a_real_file_can_be_read_but_no_call_changes_it() {
    let folder = real_folder();
    let path = folder.join("file");
    fs::create_dir_all(&folder).unwrap();
    fs::write(&path, "real").unwrap();
    let before = fs::metadata(&path).unwrap().permissions();
    let inherited = Arc::new(File::options().append(true).open(&path).unwrap());
    let host = move || {
        let inherited = Arc::clone(&inherited);
        async move {
            let path = real_folder().join("file");
            assert_eq!(fs::read_to_string(&path)?, "real");
            assert!((&*inherited).write_all(b"more").is_err() && inherited.set_len(0).is_err());
            assert!(fs::write(&path, "new").is_err() && fs::remove_file(&path).is_err());
            assert!(fs::rename(&path, "moved").is_err());
            let read_only = File::open(&path)?;
            assert!(read_only.set_len(0).is_err());
            read_only.set_permissions(fs::Permissions::from_mode(0o400))?;
            fs::set_permissions(&path, fs::Permissions::from_mode(0o400))?;
            fs::create_dir_all(real_folder())?;
            fs::write(real_folder().join("other"), "simulated")?;
            answer_with(async || Ok(fs::read_to_string(real_folder().join("other"))?)).await
        }
    };
    let client = || async {
        assert_eq!(ask("a").await?, "simulated");
        Ok(())
    };
    try_sim(own().seeds(1).reading(&path).host("a", host).client("c", client)).unwrap();
    assert_eq!(fs::read_to_string(&path).unwrap(), "real");
    assert_eq!(fs::metadata(&path).unwrap().permissions(), before);
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
}

#[test]
fn a_real_listener_is_out_of_reach() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let address = listener.local_addr().unwrap();
    let host = move || async move { Ok(std::net::TcpStream::connect(address).map(drop)?) };
    assert_fails(
        own().host("a", host).client("c", wait_a_second),
        &["Connection refused"],
    );
    assert!(listener.accept().is_err());
}

#[test]
fn what_cannot_be_simulated_is_refused_by_name() {
    let sandbox = expect("", || Ok(std::os::unix::fs::chroot(".").map(|()| "")?));
    assert_fails(
        sandbox,
        &[
            "unsupported/chroot",
            "a's call of `chroot` was refused",
            "Turn the program's sandbox off",
        ],
    );
}
