//! The failure of every planted bug of raft-kv is told in words. The other systems check this where they find theirs.

use crate::load_builtin;
use squall_report::wording::find_flaws_of_run;

#[test]
fn no_failure_of_a_planted_bug_holds_debug_output_or_an_absurd_number() {
    let table: Vec<Vec<&str>> = include_str!("wording.txt")
        .lines()
        .map(|line| line.split(' ').collect())
        .collect();
    let mut flaws = Vec::new();
    for bug in raft_kv::info().bugs.iter().filter(|bug| bug.is_harmful()) {
        let rows: Vec<_> = table.iter().filter(|row| row[0] == bug.id).collect();
        assert!(!rows.is_empty(), "add a failing seed of {} to wording.txt", bug.id);
        for row in rows {
            let overrides: Vec<_> = row[3..].iter().filter_map(|set| set.split_once('=')).collect();
            let scenario = load_builtin(row[1], &overrides);
            let found = find_flaws_of_run(&scenario, row[2].parse().unwrap(), Some(bug));
            // The remedy for a loss in the page cache names the method to call, on purpose.
            let is_remedy =
                |flaw: &&String| flaw.contains("a name from the code in `also take it from `DiskImage::synced`");
            let found = found.iter().filter(|flaw| !is_remedy(flaw));
            flaws.extend(found.map(|flaw| format!("{}: {flaw}", row.join(" "))));
        }
    }
    assert!(flaws.is_empty(), "{}", flaws.join("\n"));
}
