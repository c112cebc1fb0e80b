//! `replay --without` and `explain --when` on real servers.

use super::{CLIENT, Lab, SERVER};
use crate::without::{assert_lacks, read_events};
use serde_json::Value;

/// Returns a lab whose `t.jsonl` has a run of the store with these faults, and its events.
fn fail(lab: &Lab, faults: &str) -> Vec<Value> {
    let head = "schema = 'squall-scenario/1'\nname = 'script'\ntime.chaos = '2s'\n";
    lab.write("script.toml", &format!("{head}{faults}\n"));
    lab.squall("run script.toml --seed 0 --trace t.jsonl")
        .assert_ends(100, &[]);
    read_events(&lab.0.join("t.jsonl"))
}

fn new_forgetful_lab() -> Lab {
    let workload = "[workload]\nclients = 1\noperations = 10\n";
    Lab::new(&format!("{CLIENT}{}{workload}", SERVER.replace("sync", "nosync")))
}

/// Returns the number that the story has beside these words.
fn find_in_story(lab: &Lab, words: &str) -> String {
    let story = lab.squall("explain t.jsonl --lines 600 --format json").json();
    let mut steps = story["story"].as_array().unwrap().iter();
    let step = steps.find(|step| step.to_string().contains(words));
    step.unwrap_or_else(|| panic!("{words}: {story}"))["seq"].to_string()
}

const PAUSE_AND_CRASH: &str = "disk.lost = '100%'\nfault = [\
    { kind = 'pause', target = 'n0', at = '700ms', for = '50ms' },\
    { kind = 'power-loss', at = '1300ms', for = '50ms' }]";

#[test]
fn a_lost_write_needs_its_crash_and_not_the_pause_before_it() {
    let lab = new_forgetful_lab();
    fail(&lab, PAUSE_AND_CRASH);
    let without = |words| lab.squall(&format!("replay t.jsonl --without {}", find_in_story(&lab, words)));
    without("paused").assert_ends(0, &["STILL FAILS: g-set/lost also happens"]);
    without("machine crashes").assert_ends(97, &["GONE", "PASS"]);
    without("restarts from its files").assert_ends(97, &["GONE", "crashes"]);
}

#[test]
fn a_lost_write_is_inevitable_from_its_crash_and_few_futures_find_that() {
    let lab = new_forgetful_lab();
    fail(&lab, PAUSE_AND_CRASH);
    let when = lab
        .squall("explain t.jsonl --when --futures 3 --time 1h --format json")
        .json();
    assert_eq!(when["inevitable_from"], 1_300_000_000, "{when}");
    assert_eq!(when["avoidable_until"], 1_299_999_999, "{when}");
    assert!(when["between"].to_string().contains("crashes"), "{when}");
    let checkpoints = when["checkpoints"].as_array().unwrap();
    assert!(checkpoints.iter().all(|it| it["t"].as_u64() <= Some(2_000_000_000)));
    assert!(
        checkpoints
            .iter()
            .map(|it| it["futures"].as_u64().unwrap())
            .sum::<u64>()
            <= 6
    );
}

#[test]
fn one_of_several_like_strikes_is_left_out_by_its_number() {
    let lab = new_forgetful_lab();
    let hold =
        |at| format!("{{ kind = 'call', path = 'log', match = 'write', do = 'hold', for = '5ms', at = '{at}' }}");
    let cut = "{ kind = 'call', path = 'log', match = 'write', do = 'power-cut', at = '150ms' }";
    let faults = format!("disk.lost = '100%'\nfault = [{}, {}, {cut}]", hold("1ms"), hold("60ms"));
    let whole = fail(&lab, &faults);
    let strikes = Vec::from_iter(whole.iter().filter(|it| it["kind"] == "call-struck"));
    assert_eq!(strikes.len(), 3);
    for strike in &strikes[..2] {
        lab.squall(&format!(
            "replay t.jsonl --without {} --trace rest.jsonl",
            strike["seq"]
        ));
        assert_lacks(&whole, &read_events(&lab.0.join("rest.jsonl")), strike);
    }
    for words in ["loses its power", "restarts from its files"] {
        let without = lab.squall(&format!("replay t.jsonl --without {}", find_in_story(&lab, words)));
        without.assert_ends(97, &["GONE", "loses its power"]);
    }
}

#[test]
fn a_hold_and_a_delay_of_a_thread_are_left_out() {
    let lab = new_forgetful_lab();
    let whole = fail(
        &lab,
        &format!("system = {{ holds = true, task_delays = '20%' }}\n{PAUSE_AND_CRASH}"),
    );
    for kind in ["thread-held", "thread-late"] {
        let fault = whole.iter().filter(|it| it["kind"] == kind).take(2).last().expect(kind);
        let without = lab.squall(&format!("replay t.jsonl --without {} --trace rest.jsonl", fault["seq"]));
        assert!(matches!(without.code, Some(0 | 97)), "{without:?}");
        assert_lacks(&whole, &read_events(&lab.0.join("rest.jsonl")), fault);
    }
}
