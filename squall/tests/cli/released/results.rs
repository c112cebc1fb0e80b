//! Stored JSON results. Squall does not read them, but programs do, so each command still writes all their fields.
//!
//! Each line of `tests/released/commands.txt` is the name of a result in `json/` and the command that wrote it.

use super::{FIRST, RELEASES, Stored, frozen};
use serde_json::Value;

/// Fields whose values are facts about the scenario or the history, and so hold even if a seed now gives another run.
const FACTS: [&str; 6] = ["draw", "verdict", "signature", "exit_code", "seed", "model"];

/// Fields of `draw` that are gone. `draw.settings` has the settings that it repeated, and none has a retired key.
const OF_DRAW: [&str; 14] = [
    "draw.pre_vote",
    "draw.max_entries_per_append",
    "draw.max_bytes_per_append",
    "draw.max_inflight",
    "draw.check_quorum",
    "draw.lease_drift_ppm",
    "draw.priorities",
    "draw.quiesce_ns",
    "draw.follower_reads",
    "draw.snapshot_threshold",
    "draw.snapshot_tail",
    "draw.snapshot_chunk_bytes",
    "draw.codec",
    "draw.settings.lease_votes",
];

/// Fields that went with a change of the schema's name: `with_news` counted for a search that `squall-explore/2` lacks.
const OF_RETIRED_SCHEMAS: [&str; 1] = ["explore.with_news"];

/// Adds to `lost` each field of `then` that `now` lacks or has with another type, and each fact that changed.
pub(super) fn find_lost(path: &str, then: &Value, now: Option<&Value>, lost: &mut Vec<String>) {
    match (then, now) {
        (_, None) if OF_RETIRED_SCHEMAS.contains(&path) || OF_DRAW.iter().any(|field| path.ends_with(field)) => {}
        (_, None) => lost.push(format!("{path} is gone")),
        (Value::Object(fields), Some(now)) => {
            for (name, value) in fields {
                find_lost(&format!("{path}.{name}"), value, now.get(name), lost);
            }
        }
        // Lists of sentences and steps may grow or shrink, so the first item stands for all.
        (Value::Array(items), Some(Value::Array(now))) => {
            if let Some(first) = items.first() {
                find_lost(&format!("{path}.0"), first, now.first(), lost);
            }
        }
        (_, Some(now)) => {
            let is_fact = path.split('.').any(|name| FACTS.contains(&name));
            let is_retyped = !then.is_null() && std::mem::discriminant(then) != std::mem::discriminant(now);
            if is_retyped || is_fact && then != now {
                lost.push(format!("{path} was {then} and is {now}"));
            }
        }
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "the fields of CPU time are null without /proc")]
fn every_field_of_a_stored_result_is_still_written() {
    let commands = std::fs::read_to_string(frozen("commands.txt")).unwrap();
    for release in RELEASES {
        let (stored, mut lost) = (Stored::copy_with_old_options(release), Vec::new());
        for (name, line) in commands.lines().map(|line| line.split_once(' ').unwrap()) {
            let now = stored.call(&format!("{line} --format json")).json();
            find_lost(
                name,
                &stored.read_json(&format!("json/{name}.json")),
                Some(&now),
                &mut lost,
            );
        }
        let then = stored.read_json("sweep/results.json");
        let line = "sweep scenarios/small.toml --seeds 0..3 --bug E1 --set workload.keys=[1,2] --max-fail 0";
        let now = stored.ask(line, 100);
        find_lost("sweep", &then, Some(&now), &mut lost);
        assert!(lost.is_empty(), "since {release}: {lost:#?}");
    }
}

#[test]
fn draw_has_each_setting_once_as_a_scenario_writes_it() {
    let line = "run scenarios/small.toml --seed 1 --set cluster.lease=1% --set cluster.quiesce=2s";
    let draw = &Stored::copy(FIRST).ask(line, 0)["draw"];
    assert_eq!(draw["settings"]["lease"], "1%");
    assert_eq!(draw["settings"]["quiesce"], "2s");
    assert_eq!(draw.get("quiesce_ns"), None);
}
