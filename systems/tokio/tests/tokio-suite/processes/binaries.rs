//! Programs that have none of Squall's code in them. This test program stands in for a server.

use super::*;
use crate::lab::{assert_fails, assert_has, try_sim};
use squall_tokio::sim::Binary;
use std::io::Write;

const ROLE: &str = "SERVER_ROLE";

/// In a simulation, this is a server. Otherwise it only checks the variable by which it knows.
#[test]
fn as_a_server() {
    let Ok(role) = std::env::var(ROLE) else {
        return assert!(
            std::env::var_os("CARGO_MANIFEST_DIR").is_some(),
            "a binary has lost its variables"
        );
    };
    let runtime = squall_tokio::runtime::Runtime::new().unwrap();
    if role == "panics" {
        _ = runtime.block_on(runtime.spawn(async { panic!("swallowed") }));
    }
    let served = runtime.block_on(answer_with(async || {
        let mut file = std::fs::File::options()
            .append(true)
            .create(true)
            .open("data/tickets")?;
        file.write_all(b"x")?;
        if role == "syncs" {
            file.sync_all()?;
            std::fs::File::open("data")?.sync_all()?;
        }
        Ok(file.metadata()?.len() * std::fs::read_to_string("data/step")?.parse::<u64>()?)
    }));
    served.unwrap();
}

fn server(role: &str) -> Binary {
    let program = Binary::at(std::env::current_exe().unwrap());
    let test = program.args(["--exact", "processes::binaries::as_a_server", "--nocapture"]);
    test.env(ROLE, role).file("data/step", "1")
}

fn count_with(role: &str) -> Result<(), String> {
    try_sim(
        Sim::new()
            .seeds(10)
            .binary("a", server(role))
            .client("c", count_across_a_crash),
    )
}

#[test]
fn a_binary_gets_its_arguments_variables_and_files_and_loses_what_it_has_not_synced() {
    count_with("syncs").unwrap();
    assert_has(&count_with("forgets").unwrap_err(), &["a ticket was given twice"]);
}

#[test]
fn a_panic_that_a_binary_only_prints_is_a_finding() {
    assert_has(
        &count_with("panics").unwrap_err(),
        &[
            "panic/systems/tokio/tests/tokio-suite/processes/binaries.rs:",
            "swallowed",
        ],
    );
}

#[test]
fn a_host_can_prepare_its_disk_and_then_become_a_binary() {
    let binary = server("syncs");
    let host = move || {
        let binary = binary.clone();
        async move {
            squall_tokio::fs::create_dir_all("data").await?;
            std::fs::File::open(".")?.sync_all()?;
            binary.exec()
        }
    };
    try_sim(own().host("a", host).client("c", count_across_a_crash)).unwrap();
}

#[test]
fn a_program_in_c_sees_the_simulated_date_and_its_exit_is_a_finding() {
    let date = Binary::at("/bin/date").arg("+in %Y");
    let sim = Sim::new().set("system.date", "1999-06-01").binary("a", date);
    assert_fails(sim.client("c", wait_a_second), &["exited with code 0", "in 1999"]);
}

#[test]
fn a_binary_that_cannot_start_says_why() {
    let missing = Sim::new().binary("a", Binary::at("/no/such/server"));
    assert_fails(
        missing.client("c", wait_a_second),
        &["unsupported/exec", "cannot start /no/such/server"],
    );
    let shared = Sim::new().host("a", || async { Binary::at("/bin/date").exec() });
    assert_fails(shared.client("c", wait_a_second), &["unsupported/exec", "Sim::binary"]);
}

#[test]
fn seeds_draw_the_choices_of_a_binary_and_a_failure_names_them() {
    let count_among = |choices: &str| {
        let binary = Binary::at(std::env::current_exe().unwrap())
            .args(["--exact", "processes::binaries::{test}", "--nocapture"])
            .env(ROLE, "{role}")
            .file("data/step", "{step}");
        let sim = Sim::new()
            .seeds(8)
            .set("system.choices", &format!("test=as_a_server role=syncs {choices}"));
        try_sim(sim.binary("a", binary).client("c", count_across_a_crash))
    };
    count_among("step=1").unwrap();
    assert_has(&count_among("step=1,0").unwrap_err(), &["role=syncs step=0`"]);
    assert_has(&count_among("stop=1").unwrap_err(), &["no binary has {stop}"]);
}
