use super::{CallExt, Called, assert_contains, command, folder, read_json, squall, squall_in, squall_unsaved, start};
use serde_json::Value;
use std::path::Path;

/// Runs a sweep with these arguments in its own directory.
fn sweep(args: &[&str], out: &Path) -> Called {
    let args = [
        &["sweep"],
        args,
        &["--format", "json", "--quiet", "--out", out.to_str().unwrap()],
    ]
    .concat();
    command().args(args).call()
}

fn merge(folders: &[&Path], out: &Path) -> Called {
    let mut command = command();
    command.args(["merge", "--format", "json", "--quiet", "--out"]).arg(out);
    command.args(folders).call()
}

/// Returns the JSON report without timings, and with the directory replaced by `OUT`.
pub fn told(called: &Called, out: &Path) -> Value {
    let text = called.out.replace(out.to_str().unwrap(), "OUT");
    let mut json: Value = serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}\n{called:?}"));
    json["time"].take();
    json
}

#[test]
fn shards_put_together_in_any_order_are_the_sweep_of_one_machine() {
    let all = folder("shards");
    let swept = ["calm", "storm", "--seeds", "3..15", "--bug", "E7", "--max-fail", "0"];
    let whole = sweep(&swept, &all.join("whole"));
    assert_eq!(whole.code, Some(100), "{whole:?}");
    let shards: Vec<_> = (1..=3).map(|number| all.join(format!("shard-{number}"))).collect();
    for (number, shard) in shards.iter().enumerate() {
        let part = sweep(
            &[&swept[..6], &["--shard", &format!("{}/3", number + 1)]].concat(),
            shard,
        );
        assert!(matches!(part.code, Some(0 | 100)), "{part:?}");
    }
    // A job was restarted, but its first attempt finished after all.
    let again = all.join("again");
    sweep(&[&swept[..6], &["--shard", "2/3"]].concat(), &again);
    let [one, two, three] = [&*shards[0], &*shards[1], &*shards[2]];
    for order in [[three, one, two, &*again], [&*again, two, three, one]] {
        let merged = merge(&order, &all.join("merged"));
        assert_eq!(merged.code, Some(100), "{merged:?}");
        assert_eq!(told(&merged, &all.join("merged")), told(&whole, &all.join("whole")));
    }
    let json = whole.json();
    let in_whole = Path::new(json["failures"][0]["artefacts"].as_str().unwrap());
    let kept = all
        .join("merged")
        .join(in_whole.strip_prefix(all.join("whole")).unwrap());
    assert!(
        kept.join("trace.jsonl.zst").is_file(),
        "what was kept of a failure comes along"
    );
}

#[test]
fn what_is_missing_is_named_with_the_line_that_makes_it() {
    let all = folder("shards-missing");
    let shards: Vec<_> = (1..=3).map(|number| all.join(format!("shard-{number}"))).collect();
    for (number, shard) in shards.iter().enumerate() {
        sweep(
            &["calm", "--seeds", "0..6", "--shard", &format!("{}/3", number + 1)],
            shard,
        );
    }
    let gap = merge(&[&shards[0], &shards[2]], &all.join("merged"));
    let json = gap.json();
    assert_eq!(
        (gap.code, &json["verdict"]),
        (Some(98), &"incomplete".into()),
        "{gap:?}"
    );
    let missing = json["missing"][0].as_str().unwrap();
    assert_contains(
        missing,
        &["`squall sweep calm --conformance all --max-fail 0 --seeds 0x0000000000000002+2 --out DIR`"],
    );
    // The first and last shards are missing and known only by number.
    let middle = merge(&[&shards[1]], &all.join("merged")).json();
    let missing = format!("{}", middle["missing"]);
    assert_contains(
        &missing,
        &["--seeds 0x0000000000000000+2", "--seeds 0x0000000000000004+2"],
    );
    let other = all.join("other");
    sweep(&["storm", "--seeds", "0..6", "--bug", "E7", "--max-fail", "1"], &other);
    let early = merge(&[&other], &all.join("merged")).json();
    let missing = early["missing"][0].as_str().unwrap();
    assert!(missing.contains("ended after 1 of its 6 runs"), "{missing}");
    sweep(&["storm", "--seeds", "6..8"], &other);
    let refused = merge(&[&shards[0], &other], &all.join("merged"));
    refused.assert_err(2, &["not parts of one sweep"]);
    sweep(&["calm", "--seeds", "1..4", "--max-fail", "0"], &other);
    let overlap = merge(&[&shards[0], &other], &all.join("merged"));
    overlap.assert_err(2, &["in common"]);
    let none = squall(&["sweep", "calm", "--seeds", "0..2", "--shard", "1/3"]);
    none.assert_err(2, &["cannot be split"]);
}

#[test]
fn the_job_scripts_of_slurm_make_what_is_missing_and_put_it_together() {
    let out = folder("fleet");
    let text = out.to_str().unwrap();
    let told = squall(&[
        "fleet", "slurm", "calm", "--seeds", "0..6", "--shards", "2", "--out", text,
    ]);
    told.assert_out(0, &["sbatch --dependency=afterany:$id "]);
    let job = |script: &str, number: &str, restarts: &str| {
        let variables = [
            ("SLURM_ARRAY_TASK_ID", number),
            ("SLURM_JOB_ID", "7"),
            ("SLURM_RESTART_COUNT", restarts),
        ];
        let mut command = start("bash");
        let called = command.arg(out.join(script)).envs(variables).output().unwrap();
        assert!(called.status.success(), "{called:?}");
    };
    job("sweep.sbatch", "1", "0");
    job("sweep.sbatch", "2", "0");
    // The shard already exists, so the restarted job has nothing to do.
    job("sweep.sbatch", "2", "1");
    let is_there = |shard: &str| {
        let mut folders = std::fs::read_dir(&out).unwrap();
        folders.any(|folder| folder.unwrap().path().join(shard).is_dir())
    };
    assert!(is_there("shard-2-7-0") && !is_there("shard-2-7-1"));
    let runs = || {
        job("merge.sbatch", "", "");
        let report = std::fs::read(out.join("report/results.json")).unwrap();
        let report: Value = serde_json::from_slice(&report).unwrap();
        assert_eq!(report["verdict"], "pass");
        report["total"]["runs"].clone()
    };
    assert_eq!(runs(), 6);
    // A different sweep in the same directory gets its own shards.
    let other = [
        "fleet", "slurm", "calm", "--seeds", "9..11", "--shards", "2", "--out", text,
    ];
    assert_eq!(squall(&other).code, Some(0));
    job("sweep.sbatch", "1", "0");
    job("sweep.sbatch", "2", "0");
    assert_eq!(runs(), 2);
}

#[test]
fn the_jobs_of_slurm_run_the_program_and_the_scenario_that_were_submitted() {
    let at = folder("fleet-copies");
    let (program, scenario) = (at.join("mine"), at.join("tiny.toml"));
    std::fs::hard_link(super::BINARY, &program).unwrap();
    std::fs::write(&scenario, include_str!("../../../fleet/drills/tiny.toml")).unwrap();
    let line = "fleet slurm tiny.toml --seeds 0..2 --shards 1 --set time.chaos=110ms --out";
    let mut submit = start(&program);
    submit.current_dir(&at).args(line.split(' ')).arg("50%a it's");
    let written = submit.args(["--option", r#"comment=a "b" #c \d"#]).output().unwrap();
    assert!(written.status.success(), "{written:?}");
    std::fs::remove_file(program).unwrap();
    std::fs::write(scenario, "edited").unwrap();
    let out = at.join("50%a it's");
    let script = std::fs::read_to_string(out.join("sweep.sbatch")).unwrap();
    for directive in [r#"/50%%a it's/log/%a.log""#, r#"#SBATCH --comment="a \"b\" #c \\d""#] {
        assert!(script.lines().any(|line| line.ends_with(directive)), "{script}");
    }
    for script in ["sweep.sbatch", "merge.sbatch"] {
        let mut job = start("bash");
        let job = job.arg(out.join(script)).env("SLURM_ARRAY_TASK_ID", "1").call();
        job.assert_out(0, &["PASS 2 runs"]);
    }
    let refused = squall(&["fleet", "slurm", "calm", "--seeds", "0..2", "--out", r"a\b"]);
    refused.assert_err(2, &["backslash"]);
}

#[cfg(unix)]
#[test]
fn the_array_is_named_if_slurm_refuses_the_merge() {
    let script = "#!/bin/sh\ncase $* in *--dependency*) echo 'too many jobs' >&2; exit 1;; *) echo '41;east';; esac\n";
    let at = &folder("fleet-refused");
    super::write_program(&at.join("sbatch"), script);
    let line = "fleet slurm calm --seeds 0..2 --shards 2 --out . --submit";
    let refused = command().current_dir(at).env("PATH", at).args(line.split(' ')).call();
    assert_eq!(refused.code, Some(2), "{refused:?}");
    for said in ["too many jobs", "--dependency=afterany:41 ", "`scancel 41`"] {
        assert!(refused.err.contains(said), "{refused:?}");
    }
}

#[test]
fn jobs_of_slurm_go_on_from_a_torn_journal_and_stop_at_the_limit_of_signatures() {
    let out = folder("fleet-limit");
    let line = "fleet slurm leader-isolation --seeds 0..4 --shards 4 --bug L2 --max-fail 1 --out .";
    assert_eq!(squall_in(&out, line).code, Some(0));
    let job = |script: &str, shard: &str, id: &str| -> Called {
        let variables = [("SLURM_ARRAY_TASK_ID", shard), ("SLURM_JOB_ID", id)];
        start("bash").arg(out.join(script)).envs(variables).call()
    };
    assert_eq!(job("sweep.sbatch", "1", "7").code, Some(0));
    let mut folders = std::fs::read_dir(&out).unwrap().map(|entry| entry.unwrap().path());
    let shards = folders.find(|path| path.join("shard-1-7-0").is_dir()).unwrap();
    let journal = shards.join("shard-1-7-0/journal.jsonl");
    let whole = std::fs::read(&journal).unwrap();
    std::fs::write(&journal, &whole[..whole.len() - 1]).unwrap();
    let again = job("sweep.sbatch", "1", "8");
    assert!(again.err.contains("resumed after 1"), "{again:?}");
    assert_eq!(job("sweep.sbatch", "2", "7").code, Some(100));
    assert!(job("sweep.sbatch", "3", "7").out.starts_with("not run"));
    // One job was killed before writing its journal, and another before writing its trace.
    std::fs::create_dir(shards.join("shard-4-7-0")).unwrap();
    std::fs::remove_dir_all(shards.join("shard-2-7-0/failures")).unwrap();
    let merged = job("merge.sbatch", "", "9");
    assert_contains(&merged.out, &["FAIL 1 of 2 runs", "0x0000000000000002+2"]);
    assert!(
        out.join("report/failures/read-freshness--stale-read/trace.jsonl.zst")
            .is_file()
    );
}

#[test]
fn pairs_of_features_are_counted_as_the_seeds_drew_them() {
    let out = folder("pairs");
    let sets = [
        "cluster.pre_vote=[true,false]",
        "cluster.max_inflight=[1,16]",
        "time.chaos=1s",
        "network.loss=20%",
    ];
    let changes: Vec<&str> = sets.into_iter().flat_map(|set| ["--set", set]).collect();
    let drawn = |seed: u64| {
        let capsule = out.join("run.capsule.json");
        let seed = seed.to_string();
        squall(
            &[
                &["run", "calm", "--seed", &seed, "--capsule", capsule.to_str().unwrap()],
                &changes[..],
            ]
            .concat(),
        );
        let file = read_json(capsule);
        let text = file["scenario"].as_str().unwrap();
        let has = |pattern: &str| regex_lite::Regex::new(pattern).unwrap().is_match(text);
        (has(r"max_inflight\W+1\b"), has(r"pre_vote\W+false"))
    };
    let runs: Vec<_> = (0..12).map(drawn).collect();
    let lowered = runs.iter().filter(|run| run.0).count();
    let both = runs.iter().filter(|run| run.0 && run.1).count();
    assert!(0 < both && both < lowered, "{runs:?}");
    let results = sweep(&[&["calm", "--seeds", "0..12"], &changes[..]].concat(), &out).json();
    let from = out.to_str().unwrap();
    let listed = squall(&["list", "pairs", "--from", from, "--format", "json"]).json();
    let with = |group: usize, other: &str| {
        let mut all = listed["groups"][group]["combinations"].as_array().unwrap().iter();
        let names = serde_json::json!(["max_inflight lowered", other]);
        all.find(|pair| pair["names"] == names).unwrap()["runs"].clone()
    };
    assert_eq!(with(0, "pre_vote off"), both);
    assert_eq!(with(1, "loss"), lowered);
    let page = std::fs::read_to_string(out.join("report.html")).unwrap();
    assert!(page.contains(&format!("pre_vote off: in {both} of {lowered} runs")));
    let schema = squall(&["schema", "results"]).json();
    for key in results.as_object().unwrap().keys() {
        assert!(schema["properties"][key]["description"].is_string(), "{key}");
    }
}

#[test]
fn a_failure_that_only_one_attempt_at_a_shard_had_is_kept() {
    let all = folder("shards-flaky");
    let (first, second) = (all.join("first"), all.join("second"));
    squall_unsaved(&[
        "sweep",
        "leader-isolation",
        "--seeds=0..3",
        "--bug=L2",
        "--out",
        first.to_str().unwrap(),
    ]);
    sweep(&["leader-isolation", "--seeds", "0..3"], &second);
    let journal = first.join("journal.jsonl");
    let as_if_healthy = std::fs::read_to_string(&journal)
        .unwrap()
        .replace(r#""bug":"L2""#, r#""bug":null"#);
    std::fs::write(journal, as_if_healthy).unwrap();
    let merged = merge(&[&first, &second], &all.join("merged"));
    assert_eq!(
        (merged.code, &merged.json()["total"]["failed"]),
        (Some(100), &1.into()),
        "{merged:?}"
    );
}

#[test]
fn the_line_that_fills_a_gap_makes_a_shard_that_merges() {
    let all = folder("shards-line");
    let (first, second) = (all.join("first"), all.join("second"));
    let args = ["calm", "--seeds=0..2", "--shard=1/2", "--verify-determinism=off"];
    sweep(&args, &first);
    let gap = merge(&[&first], &all.join("merged")).json();
    let (_, line) = gap["missing"][0].as_str().unwrap().split_once("squall sweep ").unwrap();
    let args: Vec<&str> = line.split(' ').take_while(|word| *word != "--out").collect();
    sweep(&args, &second);
    let merged = merge(&[&first, &second], &all.join("merged"));
    assert_eq!(merged.code, Some(0), "{merged:?}");
}

#[test]
fn a_pair_that_falls_to_zero_fails_against_a_baseline() {
    let all = folder("pairs-baseline");
    let swept = |name: &str, seeds: &str, loss: &str| {
        let sets = [
            "--set",
            "cluster.pre_vote=false",
            "--set",
            "time.chaos=1s",
            "--set",
            loss,
        ];
        sweep(&[&["calm", "--seeds", seeds], &sets[..]].concat(), &all.join(name));
        all.join(name).to_str().unwrap().to_owned()
    };
    let lossy = swept("lossy", "0..16", "network.loss=20%");
    let compared = |from: &str| squall(&["list", "pairs", "--from", from, "--baseline", &lossy]);
    assert_eq!(compared(&lossy).code, Some(0));
    let (sound, saved) = (swept("sound", "0..16", "network.loss=0%"), all.join("saved.json"));
    let save = ["--save", saved.to_str().unwrap()];
    let lost = squall(&[&["list", "pairs", "--from", &sound, "--baseline", &lossy][..], &save].concat());
    assert!(!saved.exists(), "a sweep that lost a pair is no new baseline");
    lost.assert_out(98, &["\n  pre_vote off + loss\n"]);
    assert_ne!(
        compared(&swept("few", "0..2", "network.loss=20%")).code,
        Some(0),
        "too few runs show nothing"
    );
}

/// Returns each failing seed that a result lists, after its signature and its scenario.
fn list_failing_seeds(result: &Value) -> Vec<[String; 3]> {
    let mut listed = Vec::new();
    for failure in result["failures"].as_array().unwrap() {
        for of_scenario in failure["seeds"].as_array().unwrap() {
            for seed in of_scenario["seeds"].as_array().unwrap() {
                let run = [&failure["signature"], &of_scenario["scenario"], seed];
                listed.push(run.map(|it| it.as_str().unwrap().to_owned()));
            }
        }
    }
    listed.sort();
    listed
}

#[test]
fn the_results_list_every_failing_seed_however_the_sweep_was_made() {
    let all = folder("every-failing-seed");
    let call = |line: &str| {
        let mut squall = super::unsaved_command();
        squall
            .current_dir(&all)
            .args(line.split(' '))
            .args(["--format", "json"]);
        squall.call().json()
    };
    let scenarios = ["leader-isolation", "storm"];
    let mut failing = Vec::new();
    for scenario in scenarios {
        for seed in 0..6 {
            let seed = format!("{seed:#018x}");
            let run = call(&format!("run {scenario} --seed {seed} --bug E7"));
            if let Some(signature) = run["failure"]["signature"].as_str() {
                failing.push([signature.to_owned(), scenario.to_owned(), seed]);
            }
        }
    }
    failing.sort();
    let has_repeat = failing.windows(2).any(|pair| pair[0][..2] == pair[1][..2]);
    assert!(has_repeat, "{failing:?}");

    let sweep = format!("sweep {} --seeds 0..6 --bug E7 --max-fail 0", scenarios.join(" "));
    for how in ["-j1 --out whole", "-j3", "--isolate"] {
        assert_eq!(list_failing_seeds(&call(&format!("{sweep} {how}"))), failing, "{how}");
    }
    call(&format!("{sweep} --shard 1/2 --out one"));
    call(&format!("{sweep} --shard 2/2 --out two"));
    assert_eq!(list_failing_seeds(&call("merge two one")), failing);

    // A kill has left the header and the record of the first failure.
    let journal = all.join("whole/journal.jsonl");
    let text = std::fs::read_to_string(&journal).unwrap();
    let first = text.find("\"first\":[").unwrap();
    std::fs::write(&journal, &text[..=first + text[first..].find('\n').unwrap()]).unwrap();
    assert_eq!(list_failing_seeds(&call("sweep --resume whole")), failing);

    let night = call(&format!(
        "campaign run night {} --runs 12 --bug E7",
        scenarios.join(" ")
    ));
    let listed = list_failing_seeds(&night["sweep"]);
    assert_eq!(night["sweep"]["total"]["failed"], listed.len());
    let among_those_run = listed.iter().filter(|[.., seed]| seed.as_str() < "0x0000000000000006");
    assert!(
        among_those_run.into_iter().all(|run| failing.contains(run)),
        "{listed:?}"
    );
}
