//! What the simulation lacks or hides is named, so that it is not taken for a bug of the program.

use super::children::fail_with_script;
use super::*;
use crate::lab::{assert_fails, assert_has, try_sim};
use rustix::fs::{XattrFlags, setxattr};
use squall_tokio::sim::Binary;

#[test]
fn an_error_right_after_a_call_that_we_lack_is_inconclusive() {
    let host = || async { Ok(setxattr("/tmp", "user.name", b"", XattrFlags::empty())?) };
    assert_fails(
        own().host("a", host).client("c", wait_a_second),
        &["unsupported/setxattr", "no extended attributes"],
    );
}

#[test]
fn a_later_end_is_a_finding_whose_report_names_the_call() {
    let host = || async {
        _ = setxattr("/tmp", "user.name", b"", XattrFlags::empty());
        for _ in 0..100 {
            std::fs::metadata("/tmp")?;
        }
        std::process::exit(1)
    };
    assert_fails(
        own().host("a", host).client("c", wait_a_second),
        &["keeps-running/stops", "failed its call of `setxattr`"],
    );
}

#[test]
fn a_real_folder_is_named_if_it_is_hidden_and_listed_if_it_is_declared() {
    let path = concat!(env!("CARGO_TARGET_TMPDIR"), "/declared-folder");
    std::fs::create_dir_all(path).unwrap();
    std::fs::write(format!("{path}/library"), "").unwrap();
    let hidden = fail_with_script(&format!("ls {path}"));
    assert_has(&hidden, &[&format!("hid real folders from it: {path}")]);

    let list = Binary::at("/bin/ls").arg(path).reading(path);
    assert_fails(
        Sim::new().binary("a", list).client("c", wait_a_second),
        &["exited with code 0", "library"],
    );
}

#[test]
fn a_real_file_can_be_read_only_if_it_is_declared() {
    let path = concat!(env!("CARGO_TARGET_TMPDIR"), "/declared-file");
    std::fs::write(path, "its own text").unwrap();
    let read = |binary: Binary| try_sim(Sim::new().binary("a", binary).client("c", wait_a_second)).unwrap_err();
    assert_has(&read(Binary::at("/bin/cat").arg(path)), &["No such file"]);
    assert_has(&read(Binary::at("/bin/cat").arg(path).reading(path)), &["its own text"]);
}

#[test]
fn what_is_declared_must_exist_and_must_not_show_the_real_machine() {
    for (path, advice) in [
        ("/no/such/folder", "Check the path"),
        ("/proc", "shows the real machine"),
    ] {
        let sim = own().reading(path).host("a", wait_a_second);
        let failure = try_sim(sim.client("c", wait_a_second)).unwrap_err();
        assert_has(&failure, &["unsupported/reading", path, advice]);
        assert!(!failure.contains("starts empty"), "{failure}");
    }
}
