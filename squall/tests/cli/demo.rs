//! What `make demo` does after the build.

use super::{BINARY, CallExt, environment, folder};

#[test]
fn the_demo_ends_with_a_shrunk_failure_and_its_story_on_one_screen() {
    const SCREEN_LINES: usize = 30;
    let folder = folder("demo");
    let mut demo = environment::command(concat!(env!("CARGO_MANIFEST_DIR"), "/../tools/demo"));
    let called = demo.arg(BINARY).current_dir(&folder).call();
    assert_eq!(called.code, Some(0), "{called:?}");
    for part in ["\nPASS ", " torn-write ", "\nREPRODUCED: "] {
        assert!(called.out.contains(part), "no {part:?} in:\n{}", called.out);
    }

    let lines: Vec<&str> = called.out.lines().collect();
    let screen = lines[lines.len() - SCREEN_LINES..].join("\n");
    let parts = [
        "leader-isolation  read-freshness/stale-read\n",
        "\nshrunk ",
        "the network is cut",
        // The cause of the stale read is a second leader.
        "2 nodes lead",
    ];
    let unwrapped = screen.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(unwrapped.contains("violates read-freshness"), "{screen}");
    assert!(unwrapped.matches("becomes leader of term").count() >= 2, "{screen}");
    for part in parts {
        assert!(screen.contains(part), "no {part:?} in:\n{screen}");
    }
    for line in &lines[lines.len() - 2..] {
        let path = line.split_whitespace().last().unwrap();
        assert!(folder.join(path).is_file(), "{line}");
    }
}
