//! A capsule has the hash of each real file that its run read. The nodes here note their files as a kernel would.

use crate::lab::*;
use crate::sandbox::forked;
use squall_engine::internal::capsule::Capsule;
use squall_engine::internal::real_files::{note, note_hidden};
use squall_tokio::sim::Sim;
use std::fs;
use std::path::PathBuf;

/// The BLAKE3 hash of `abc`.
const HASH_OF_ABC: &str = "6437b3ac38465133ffb63b75273a8db548c558465d79db03fd359c6cd5bd9d85";

fn locate(name: &str) -> String {
    format!("{}/real-files-{name}", env!("CARGO_TARGET_TMPDIR"))
}

#[test]
fn a_capsule_has_the_regular_files_of_its_own_run() {
    fs::write(locate("read"), "abc").unwrap();
    let reading = nodes(&[], "", |_| async {
        for path in [&locate("read"), &locate("missing"), "/dev/zero", "/"] {
            note(path, true);
        }
        forever().await
    });
    let idle = nodes(&[], "", |_| forever());
    let test = || {
        let text = Capsule::of_seed("lab", &reading, 1, None).unwrap().to_json();
        let json: serde_json::Value = serde_json::from_str(&text).unwrap();
        let expected = serde_json::json!([{ "path": locate("read"), "blake3": HASH_OF_ABC }]);
        assert_eq!(json["real_files"], expected);
        assert_eq!(Capsule::parse("it", &text).unwrap().to_json(), text);
        let later = Capsule::of_seed("lab", &idle, 1, None).unwrap().to_json();
        assert!(!later.contains("real_files"), "{later}");
        Ok(())
    };
    test().unwrap();
    forked(&reading, test).unwrap();
}

#[test]
fn a_test_names_the_file_that_has_changed_since_its_capsule_was_shrunk() {
    let scenario = nodes(&[], "", |_| async {
        note(&locate("changing"), true);
        panic!("failed")
    });
    let folder = PathBuf::from(locate("capsules"));
    let test = || {
        _ = fs::remove_dir_all(&folder);
        fs::write(locate("changing"), "abc").unwrap();
        let check = squall_engine::check::Check::of_scenario("lab", scenario.clone()).keeping_in(&folder);
        assert_has(&check.keep(1), &["shrunk"]);
        assert!(!check.kept().unwrap_err().contains("real file"));
        fs::write(locate("changing"), "abcd").unwrap();
        let named = format!(
            "note: the real file {}, which the recorded run read,",
            locate("changing")
        );
        assert_has(&check.kept().unwrap_err(), &[&format!("{named} has changed")]);
        fs::remove_file(locate("changing")).unwrap();
        assert_has(&check.kept().unwrap_err(), &[&format!("{named} is gone")]);
        Ok(())
    };
    forked(&scenario, test).unwrap();
}

#[test]
#[ignore = "the next test runs it"]
fn read_files_in_three_runs() {
    let read = || async {
        note("/usr/declared", true);
        note_hidden("/home/stray\x1b[2J");
        Ok(())
    };
    try_sim(Sim::new().client("alice", read).seeds(3)).unwrap();
}

#[test]
fn a_test_that_passes_is_told_once_of_a_file_that_it_has_not_declared() {
    for fork in ["on", "off"] {
        let errors = read_errors_of("real_files::read_files_in_three_runs", &[("SQUALL_FORK", fork)]);
        assert_eq!(errors.matches("kept from the real").count(), 1, "{errors}");
        assert_has(&errors, &["/home/stray\\u{1b}[2J", "`Sim::reading`"]);
    }
}
