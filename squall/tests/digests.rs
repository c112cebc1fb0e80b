//! Checks that seeds still produce the same runs, by comparing a few digests per built-in scenario with a stored list.

use squall_generators::digests;

#[test]
fn the_seeds_are_the_runs_that_they_were() {
    let (now, kept) = (digests::lines(), include_str!("digests.txt"));
    let changed: Vec<&str> = now
        .lines()
        .zip(kept.lines())
        .filter(|(now, kept)| now != kept)
        .map(|(now, _)| now)
        .collect();
    assert!(
        now == kept,
        "{} of {} runs have changed, for example\n  {}\nIf that is intended, regenerate the list:\n  \
         cargo run -p squall-generators -- digests > squall/tests/digests.txt",
        changed.len(),
        now.lines().count(),
        changed.first().unwrap_or(&"(lines were added or removed)"),
    );
}

#[test]
fn seeds_are_the_same_runs_on_one_thread_and_on_many() {
    let storm = raft_kv::find("storm").unwrap();
    let storm = squall::scenario::parse(storm.name, storm.text, &[], &raft_kv::known());
    let storm = storm.unwrap_or_else(|error| panic!("{error}"));
    let alone = digests::folded(&storm, 12, 1);
    assert_eq!(alone, digests::folded(&storm, 12, 3));
    assert_ne!(alone, digests::folded(&storm, 11, 1), "every run counts");
}
