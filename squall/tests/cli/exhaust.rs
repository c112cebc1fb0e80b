//! Tests of the verdicts and exit codes of `squall exhaust`.

use super::squall;

#[test]
fn a_small_cluster_is_right_in_every_run() {
    let whole = ["exhaust", "--nodes", "2", "--terms", "1", "--crashes", "0"];
    let text = squall(&whole);
    text.assert_out(0, &["PASS no run within these bounds breaks any of "]);
    let json = squall(&[&whole[..], &["--format", "json"]].concat()).json();
    assert_eq!((&json["verdict"], &json["frontier"]), (&"complete".into(), &0.into()));
    assert!(
        json["states"].as_u64() > Some(100) && json["bounds"]["nodes"] == 2,
        "{json}"
    );
}

#[test]
fn planted_bugs_are_found_by_a_shortest_way() {
    for (bug, property) in [
        ("D1", "leader-progress"),
        ("D5", "committed-durable"),
        ("E7", "election-restriction"),
    ] {
        let found = squall(&["exhaust", "--bug", bug, "--format", "json"]);
        let json = found.json();
        assert_eq!(
            (found.code, &json["verdict"]),
            (Some(100), &"violated".into()),
            "{json}"
        );
        assert_eq!(
            (&json["violation"]["property"], &json["is_shortest"]),
            (&property.into(), &true.into())
        );
        let path = json["path"].as_array().expect("the way there");
        assert_eq!(
            json["violation"]["at"]["event"],
            path.len(),
            "the last step is the wrong one"
        );
        assert!(
            path[0]
                .as_str()
                .is_some_and(|step| step.contains("election timer fires")),
            "{path:?}"
        );
    }
}

#[test]
fn wider_scopes_expose_more_bugs_and_no_false_ones() {
    for (bug, wider) in [("M10", "--changes"), ("D4", "--write-errors")] {
        let scope = ["exhaust", "--terms", "1", "--crashes", "0", wider, "1"];
        assert_eq!(squall(&scope).code, Some(0), "{wider}");
        assert_eq!(squall(&[&scope[..], &["--bug", bug]].concat()).code, Some(100), "{bug}");
    }
}

#[test]
fn a_search_that_stops_early_says_that_it_knows_nothing_more() {
    let stopped = squall(&["exhaust", "--depth", "4"]);
    stopped.assert_out(98, &["INCONCLUSIVE stopped by --depth"]);
}

#[test]
fn bad_flags_are_refused_with_what_is_wrong() {
    for (arguments, words) in [
        (&["exhaust", "--nodes", "9"][..], "9 is not in 1..=5"),
        (&["exhaust", "--bug", "X99"], "X99"),
        (&["exhaust", "--bug", "E2"], "in the service around the core"),
        (&["exhaust", "--format", "junit"], "--format human or json"),
    ] {
        let refused = squall(arguments);
        assert_eq!(refused.code, Some(2), "{refused:?}");
        assert!(refused.err.contains(words), "{refused:?}");
    }
    assert!(squall(&["--help"]).out.contains("exhaust"));
}

#[test]
#[cfg(target_os = "linux")]
fn a_search_stays_within_its_memory() {
    use super::running::Running;
    use std::cell::Cell;
    // The tables double at different moments, so one limit alone could be lucky.
    for mebibytes in [48, 64] {
        let limit = format!("{mebibytes}MiB");
        let peak = Cell::new(0);
        let mut search = Running::start(&["exhaust", "--nodes", "3", "--memory", &limit]);
        search.wait_until(|process| {
            let status = std::fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
            let kib = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
            // A process that has ended has no memory.
            kib.inspect(|kib| peak.set(kib.trim_end_matches("kB").trim().parse().unwrap()))
                .is_none()
        });
        let search = search.finish();
        assert!(search.out.contains("INCONCLUSIVE stopped by --memory"), "{search:?}");
        assert!(
            (mebibytes << 9..=mebibytes << 10).contains(&peak.get()),
            "{peak:?} KiB of {limit}"
        );
    }
}
