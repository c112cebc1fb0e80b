//! A test in Python loads its modules in the boot, and still behaves like one that starts with its run.

use super::Lab;
use super::processes::script;
use std::collections::BTreeSet;

/// Its imports are the first code that runs, and nobody could notice them.
const DRAWS: &str = "import os, random\nprint('drew')\nprint('got', random.random(), os.urandom(24).hex())";

fn describe(command: &str, program: &str) -> Lab {
    let test = format!("[[test]]\nname = 'load'\nphase = 'faults'\ncommand = '{command}'\n");
    let lab = Lab::new(&format!("time.chaos = '1s'\n{}{test}", script("sleep 999")));
    lab.write("load.py", program);
    lab
}

pub(super) fn describe_python(program: &str) -> Lab {
    describe("/usr/bin/python3 -u -S {here}/load.py", program)
}

/// Returns what the test has printed after `got`, in three runs of one boot. The last two start from a snapshot.
pub(super) fn list_results(lab: &Lab) -> Vec<String> {
    let swept = lab.call_printing("sweep calm --seeds 32..35 -j1 --verify-determinism off --system system.toml");
    let lines = swept.err.lines().filter(|line| line.starts_with("c0 t="));
    let results: Vec<String> = lines
        .filter_map(|line| Some(line.split_once("got ")?.1.into()))
        .collect();
    assert_eq!(results.len(), 3, "{swept:?}");
    results
}

fn count_distinct(results: &[String]) -> usize {
    results.iter().collect::<BTreeSet<_>>().len()
}

#[test]
#[ignore = "needs python3"]
fn a_preloaded_test_shares_its_hash_seed_and_draws_what_it_would_have_drawn() {
    let hashes = list_results(&describe_python("import random\nprint('got', hash('a'))"));
    assert_eq!(count_distinct(&hashes), 1, "it was not preloaded: {hashes:?}");
    let preloaded = list_results(&describe_python(DRAWS));
    assert_eq!(count_distinct(&preloaded), 3, "{preloaded:?}");
    // Squall does not know this name for Python.
    let lab = describe("{here}/snake -u -S {here}/load.py", DRAWS);
    std::os::unix::fs::symlink("/usr/bin/python3", lab.0.join("snake")).unwrap();
    assert_eq!(list_results(&lab), preloaded);
}

#[test]
#[ignore = "needs python3"]
fn what_a_test_draws_as_it_loads_differs_between_runs() {
    for draw in [
        "random.random()",
        "random.Random().random()",
        "os.urandom(24).hex()",
        "open('/dev/urandom', 'rb', 0).read(8).hex()",
    ] {
        let results = list_results(&describe_python(&format!("import os, random\nprint('got', {draw})")));
        assert_eq!(count_distinct(&results), 3, "{draw}: {results:?}");
    }
}

#[test]
#[ignore = "needs python3"]
fn a_copy_of_the_generator_that_a_test_makes_as_it_loads_differs_between_runs() {
    for (copy, draw) in [
        ("state = random.getstate()", "random.setstate(state) or random.random()"),
        (
            "own = random.Random(0); own.setstate(random.getstate())",
            "own.random()",
        ),
    ] {
        let program = format!("import random\n{copy}\nprint('loaded')\nprint('got', {draw})");
        let results = list_results(&describe_python(&program));
        assert_eq!(count_distinct(&results), 3, "{copy}: {results:?}");
    }
}

#[test]
#[ignore = "needs python3"]
fn a_test_that_seeds_its_generator_keeps_that_seed() {
    let program = "import random\nrandom.seed(1)\nprint('seeded')\nprint('got', random.random())";
    assert_eq!(list_results(&describe_python(program)), ["0.13436424411240122"; 3]);
}

#[test]
#[ignore = "needs python3"]
fn a_test_that_fails_as_it_loads_fails_its_run() {
    for (program, how) in [
        ("raise SystemExit(3)", "test/load/exit"),
        ("import ctypes\nctypes.string_at(0)", "test/load/crash"),
    ] {
        let ran = describe_python(program).run_calm();
        ran.assert_ends(100, &[how]);
        assert!(!ran.out.contains("boot+"), "{ran:?}");
    }
}
