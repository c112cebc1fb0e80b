//! End-to-end tests of `squall explain`.

use super::{assert_contains, folder, squall};

/// Records the trace of a stale read caused by planted bug L2.
fn stale(test: &str) -> String {
    let path = folder(test).join("trace.jsonl.zst");
    let path = path.to_str().unwrap().to_owned();
    let arguments = [
        "run",
        "leader-isolation",
        "--seed",
        "1",
        "--bug",
        "L2",
        "--trace",
        &path,
    ];
    assert_eq!(squall(&arguments).code, Some(100));
    path
}

#[test]
fn a_stale_read_is_explained_in_words_and_as_json() {
    let trace = stale("explain-words");
    let told = squall(&["explain", &trace, "--legend"]);
    assert_eq!(told.code, Some(0), "{told:?}");
    for part in [
        "FAIL 0x0000000000000001  leader-isolation  read-freshness/stale-read",
        "property    read-freshness: a read is answered from a state that holds all that was committed",
        "planted     L2: ",
        "2 nodes lead: ",
        "becomes leader of term 6 with votes from ",
        "violates read-freshness",
        "f follower",
    ] {
        assert!(told.out.contains(part), "{part}\n{}", told.out);
    }
    assert!(told.out.lines().all(|line| line.chars().count() <= 130), "{}", told.out);
    let json = squall(&["explain", &trace, "--format", "json"]).json();
    assert_eq!(json["schema"], "squall-explain/1");
    assert_eq!(json["property"]["name"], "read-freshness");
    assert_eq!(json["nodes"].as_array().unwrap().len(), 5);
    assert_eq!(
        json["moment"]["seq"],
        json["story"].as_array().unwrap().last().unwrap()["seq"]
    );
    assert!(!json["columns"]["lines"].as_array().unwrap().is_empty());
}

#[test]
fn another_moment_one_cause_and_columns_alone() {
    let trace = stale("explain-options");
    let whole = squall(&["explain", &trace, "--format", "json"]).json();
    let told = |what: &str| {
        let mut story = whole["story"].as_array().unwrap().iter();
        let found = story.find(|one| one["text"].as_str().unwrap().contains(what));
        found.unwrap_or_else(|| panic!("{what}: {whole:#}"))["seq"].clone()
    };
    let cut = told("the network is cut: ");
    let json = squall(&["explain", &trace, "--at", &cut.to_string(), "--format", "json"]).json();
    assert_eq!(json["moment"]["seq"], cut, "the cut that isolates a leader");
    let failing = told("violates read-freshness");
    let why = squall(&["explain", &trace, "--why", &failing.to_string(), "--format", "json"]).json();
    let chain = why["chain"].as_array().unwrap();
    assert_eq!(
        (&why["schema"], &chain.last().unwrap()["seq"]),
        (&"squall-why/1".into(), &failing)
    );
    // The structured violation agrees with the prose.
    assert_eq!(
        (&whole["violation"]["event"], &whole["moment"]["seq"]),
        (&failing, &failing)
    );
    let place = format!("n{}", whole["violation"]["nodes"][0]);
    assert_eq!(whole["moment"]["place"], place);
    let columns = squall(&["explain", &trace, "--columns", "--last", "2"]);
    assert!(columns.out.trim_start().starts_with("n0 "), "{}", columns.out);
    assert!(columns.out.contains("L5!"), "{}", columns.out);
    assert!(!columns.out.contains("How it happened"), "{}", columns.out);
}

#[test]
fn a_story_keeps_to_its_length_and_says_what_it_left_out() {
    let trace = stale("explain-length");
    let steps = |options: &[&str]| -> Vec<String> {
        let told = squall(&[&["explain", &trace], options].concat()).out;
        let (_, story) = told.split_once("How it happened\n").unwrap();
        story
            .lines()
            .take_while(|line| !line.is_empty())
            .map(str::to_owned)
            .collect()
    };
    let (short, usual, long) = (steps(&["--lines", "10"]), steps(&[]), steps(&["--lines", "300"]));
    assert!(
        short.len() <= 13 && usual.len() <= 66 && long.len() >= usual.len(),
        "{short:#?} {usual:#?}"
    );
    assert!(
        short[0].contains("steps that may matter") && long[0].contains("(left out: steps that seem minor"),
        "{short:#?} {long:#?}"
    );
    assert_eq!(short.last().unwrap().trim(), long.last().unwrap().trim());
    assert_eq!(squall(&["explain", &trace, "--lines", "0"]).code, Some(2));
}

#[test]
fn what_cannot_be_explained_is_refused_with_a_remedy() {
    let trace = stale("explain-refused");
    for option in ["--at", "--why"] {
        let refused = squall(&["explain", &trace, option, "99999999"]);
        refused.assert_err(2, &["has no event 99999999: its events are numbered 1 to "]);
    }
    assert_eq!(squall(&["explain", "/no/such/trace"]).code, Some(3));
    assert_eq!(squall(&["explain", &trace, "--last", "0"]).code, Some(2));
    assert_eq!(squall(&["explain", &trace, "--why", "1", "--columns"]).code, Some(2));
}

#[test]
fn the_moment_from_which_a_failure_is_inevitable_is_found_by_forking() {
    let trace = stale("explain-when");
    let arguments = ["explain", &trace, "--when", "--futures", "4", "--within", "50ms"];
    let when = squall(&[&arguments[..], &["-j", "3", "--format", "json"]].concat()).json();
    assert_eq!(when["schema"], "squall-when/1");
    let checkpoints = when["checkpoints"].as_array().unwrap();
    let (first, last) = (&checkpoints[0], checkpoints.last().unwrap());
    assert!(first["same"].as_u64() < first["futures"].as_u64(), "{when}");
    assert_eq!((&last["same"], &last["futures"]), (&4.into(), &4.into()), "{when}");
    let (avoidable, inevitable) = (when["avoidable_until"].as_u64(), when["inevitable_from"].as_u64());
    assert!(
        avoidable < inevitable && inevitable < when["failed_at"].as_u64(),
        "{when}"
    );
    assert!(!when["between"].as_array().unwrap().is_empty(), "{when}");
    let other = ["-j", "1", "--format", "json"];
    assert_eq!(
        squall(&[&arguments[..], &other].concat()).json(),
        when,
        "whatever the number of threads"
    );
    assert_eq!(squall(&["explain", &trace, "--futures", "4"]).code, Some(2));
}

#[test]
fn a_capsule_is_explained_looked_at_and_forked_as_its_trace_is() {
    let folder = folder("explain-capsule");
    let at = |name: &str| folder.join(name).to_str().unwrap().to_owned();
    let (capsule, trace) = (at("stale.capsule.json"), at("stale.jsonl"));
    let arguments = [
        "run",
        "leader-isolation",
        "--seed",
        "1",
        "--bug",
        "L2",
        "--capsule",
        &capsule,
    ];
    assert_eq!(squall(&arguments).code, Some(100));
    assert_eq!(
        squall(&["replay", &capsule, "--trace", &trace]).code,
        Some(0),
        "reproduced"
    );
    let explained = |of: &str| squall(&["explain", of, "--format", "json"]).json();
    let told = explained(&capsule);
    assert_eq!(told["verdict"], "read-freshness/stale-read");
    assert_eq!(told, explained(&trace));
    assert_eq!(squall(&["view", &capsule]).code, Some(0));
    assert!(folder.join("stale.html").exists());
    let when = ["--when", "--futures", "2", "--within", "50ms", "--format", "json"];
    let when = squall(&[&["explain", &capsule][..], &when].concat()).json();
    let last = when["checkpoints"].as_array().unwrap().last().unwrap();
    assert_eq!((&last["same"], &last["futures"]), (&2.into(), &2.into()), "{when}");
}

#[test]
fn the_story_of_a_shrunk_run_says_so_and_so_does_the_report_that_quotes_it() {
    let out = folder("explain-shrunk");
    let read = |shrink: &str| {
        let sweep = [
            "sweep", "calm", "--seeds", "0..1", "--bug", "F3", "--shrink", shrink, "--out",
        ];
        let swept = squall(&[&sweep[..], &[out.to_str().unwrap()]].concat());
        assert_eq!(swept.code, Some(100), "{swept:?}");
        std::fs::read_to_string(out.join("report.html")).unwrap()
    };
    let marks = ["The message above is from the original run", "\nshrunk      from "];
    let (shrunk, whole) = (read("first"), read("off"));
    for mark in marks {
        assert!(shrunk.contains(mark) && !whole.contains(mark), "{mark}");
    }
}

#[test]
fn a_refusal_is_wrapped_once() {
    let capsule = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../corpus/a1-linearizable--kv.capsule.json"
    );
    let refusal = squall(&["explain", capsule, "--format", "json"]).json()["operations"].clone();
    let last = refusal.as_str().unwrap().lines().last().unwrap();
    assert!(
        last.starts_with("it became impossible") && last.len() > 100,
        "{refusal}"
    );
    for command in ["explain", "replay"] {
        let text = squall(&[command, capsule]).out;
        let is_prose = |line: &&str| line.contains('`') || line.contains("it became");
        assert!(
            text.lines().filter(is_prose).all(|line| line.chars().count() <= 100),
            "{text}"
        );
    }
}

#[test]
fn the_story_of_25_nodes_fits_the_terminal() {
    let trace = crate::file("many-nodes", "trace.jsonl", "");
    squall(&[
        "run",
        "calm",
        "--seed=0",
        "--bug=E3",
        "--set=cluster.nodes=25",
        "--trace",
        &trace,
    ]);
    let story = squall(&["explain", &trace]).out;
    assert_contains(&story, &["The last events of 5 of the 25 nodes", "–n"]);
    assert!(story.lines().count() < 60, "{story}");
    assert!(story.lines().all(|line| line.chars().count() <= 100), "{story}");
}
