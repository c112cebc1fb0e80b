//! A default sweep makes follow-ups for the calls that few of its runs meet.

use super::Lab;
use super::processes::TEST;
use serde_json::Value;

fn open_lab(saving: &str) -> Lab {
    let lab = Lab::new(&format!(
        "time.chaos = '5s'\nsystem.soak = '0s'\nsystem.holds = false\n\
         [[process]]\nname = 'app'\nready = 'up'\ncommand = '{{here}}/follow_ups {saving}'\n{TEST}"
    ));
    lab.compile("follow_ups", &[]);
    lab
}

/// Returns what the runs of a sweep were: their counts and their digests for each scenario, and their calls.
fn sweep(lab: &Lab, options: &str) -> (Value, Value) {
    let result = lab.squall_unsaved(&format!("sweep {options} --format json")).json();
    (result["scenarios"].clone(), result["calls"].clone())
}

#[test]
fn follow_ups_try_every_pair_of_a_rare_call_with_any_threads_and_after_a_resume() {
    let lab = open_lab("safely");
    let whole = sweep(&lab, "-j1 --out whole");
    let (scenarios, calls) = &whole;
    assert!(scenarios[0]["digests"].is_string());
    assert!(calls["pairs_tried"].as_u64() >= Some(15), "{calls}");
    assert_eq!(calls["pairs_never_tried"], 0, "{calls}");

    // The journal ends with the first record that has a follow-up under way.
    let journal = lab.read("whole/journal.jsonl");
    let filled = journal.find("\"claimed\"").unwrap();
    let end = filled + journal[filled..].find('\n').unwrap();
    lab.write("whole/journal.jsonl", &journal[..=end]);
    assert_eq!(sweep(&lab, "-j3 --resume whole"), whole);
}

#[test]
fn the_failure_of_a_follow_up_has_a_replay_line_and_a_capsule_of_its_own() {
    let lab = open_lab("in-place");
    let found = lab.squall("sweep -j2 --isolate --shrink first --format json --out found");
    let result = found.json();
    let failure = &result["failures"][0];
    let line = failure["replay"].as_str().unwrap().replace('\'', "");
    let words = Vec::from_iter(line.split(' ').skip(1).take(6));
    assert!(words[5].starts_with("system.follow_up="), "{line}");
    let signature = failure["signature"].as_str().unwrap();
    lab.squall(&words.join(" "))
        .assert_ends(found.code.unwrap(), &[signature]);
    lab.squall(&words[..4].join(" ")).assert_ends(0, &["PASS"]);

    let capsule = format!("{}/capsule.json", failure["artefacts"].as_str().unwrap());
    assert_eq!(lab.read(&capsule).matches("\"do\"").count(), 1);
    lab.squall(&format!("replay {capsule}"))
        .assert_ends(0, &["every event is the same"]);
    lab.squall("sweep --failed --out found --shrink off")
        .assert_ends(found.code.unwrap(), &["still fails"]);
}

#[test]
fn what_a_ready_server_does_only_in_its_first_start_is_followed_up() {
    let lab = Lab::new(
        "time.chaos = '1s'\nsystem.soak = '0s'\nsystem.holds = false\n\
         [[process]]\nname = 'app'\nready = 'up'\n\
         command = 'sh -c \"echo up; sleep 0.02; [ -e once ] || mkdir once; exec sleep 999\"'\n\
         [[test]]\nname = 'ticks'\nphase = 'faults'\ncommand = 'sh -c \"sleep 0.01; sleep 0.005\"'\n",
    );
    let (_, calls) = sweep(&lab, "-j2");
    assert_eq!(calls["rows"][0]["name"], "app: mkdir once", "{calls}");
    assert_eq!(calls["pairs_never_tried"], 0, "{calls}");
}

#[test]
fn an_edited_follow_up_is_refused() {
    let lab = open_lab("safely");
    for pairs in ["app", "abc+1", "abcdef+0", "abcdef+ffffffff", "abcdef+1,,"] {
        let called = lab.squall(&format!("run pauses --seed 0 --set system.follow_up={pairs}"));
        assert!(
            called.code >= Some(2) && called.words().contains("names no call with its faults"),
            "{called:?}"
        );
    }
}
