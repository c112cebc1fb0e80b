//! The warning for a name in braces that looks misspelt reaches the user. `squall-servers` tests which names get one.

use super::Lab;
use crate::assert_contains;

#[test]
fn a_result_warns_of_a_name_that_nothing_replaces_but_not_of_a_choice() {
    let server = "[[process]]\nname = 'app'\nready = ''\ncommand = \"sh -c 'exec sleep 999' {ip}\"\n";
    let test = "[[test]]\nname = 'any'\nphase = 'end'\ncommand = 'true {snapshots}'\n";
    let lab = Lab::new(&format!("system.choices = 'snapshots=7'\n{server}{test}"));
    let run = lab.squall("run calm --seed 0 --format json");
    run.assert_ends(0, &[]);
    let warnings = run.json()["warnings"].to_string();
    assert_contains(&warnings, &["system.toml:7:", "mean {address}?"]);
    assert!(!warnings.contains("snapshots"), "{warnings}");
}

#[test]
fn the_warning_comes_even_if_the_server_does_not_start() {
    let lab = Lab::new("[[process]]\nname = 'app'\ncommand = 'sleep {id}'\n");
    lab.run_calm().assert_ends(3, &["did you mean {number}?"]);
}
