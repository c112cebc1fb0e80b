//! Real histories, recorded from etcd, RethinkDB, MongoDB and a key-value lab, with the verdicts of their own test
//! suites.
//!
//! They are not part of the repository. `SQUALL_PUBLIC` names a folder whose `histories/verdicts.tsv` has a header and,
//! for each history, its file, model, initial value and verdict.

use std::fs;
use std::io::BufReader;
use std::path::PathBuf;

use crate::support::checks::starting_at;
use checker::history::History;
use checker::internal::linearizability::check_history;
use checker::linearizability::Verdict;

#[test]
#[ignore = "it needs recorded histories that are not ours to copy: set SQUALL_PUBLIC to their folder"]
fn public_histories_get_their_known_verdicts() {
    let public = std::env::var_os("SQUALL_PUBLIC").expect("set SQUALL_PUBLIC to the folder that holds `histories`");
    let folder = PathBuf::from(public).join("histories");
    let table = folder.join("verdicts.tsv");
    let table = fs::read_to_string(&table).unwrap_or_else(|error| panic!("{}: {error}", table.display()));
    let (mut wrong, mut steps_total, mut count) = (Vec::new(), 0, 0);
    for row in table.lines().skip(1) {
        let fields: Vec<&str> = row.split('\t').collect();
        let (file, model, initial, expected) = (fields[0], fields[1], fields[2], fields[3]);
        let reader = BufReader::new(fs::File::open(folder.join(file)).expect("a file of the table exists"));
        let history = History::read(reader).unwrap_or_else(|error| panic!("{file}: {error}"));
        let model = if model.starts_with("kv") { "kv" } else { model };
        let initial = (model != "kv").then(|| initial.parse().expect("any text is an initial value"));
        let options = starting_at(initial);
        let report = check_history(&history, model, &options).unwrap_or_else(|error| panic!("{file}: {error}"));
        let found = match &report.verdict {
            Verdict::Linearizable(_) => "linearizable",
            Verdict::NotLinearizable(refusal) => {
                assert!(
                    refusal.is_core_minimal,
                    "{file}: the core is small enough to be shown minimal"
                );
                "non-linearizable"
            }
            Verdict::Unknown(_) => "unknown",
        };
        println!("{file}: {report}\n");
        if found != expected {
            wrong.push(format!("{file}: expected {expected}, found {report}"));
        }
        steps_total += report.steps;
        count += 1;
    }
    println!("{count} histories, {steps_total} steps");
    assert!(count > 0, "{} lists no history", folder.display());
    assert!(
        wrong.is_empty(),
        "{} wrong verdicts:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
}
