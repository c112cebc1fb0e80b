//! The starter, the guide and the examples, which need packages of Debian. `make test-system-files` runs these.

use super::failures::lose_a_write;
use super::{Lab, assert_ends};
use crate::{Called, run_printed, squall_unsaved};
use std::fs;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

fn sweep_example(name: &str, options: &[&str]) -> Called {
    let file = format!("{ROOT}/examples/servers/{name}.toml");
    squall_unsaved(&[&["sweep", "--system", &file], options].concat())
}

#[test]
#[ignore = "needs python3"]
fn the_starter_passes_and_loses_a_write_as_its_comment_says() {
    let lab = Lab::new("");
    assert_ends(&lab.call("new server mine"), 0, &["mine/system.toml"]);
    let sweep = "sweep crashes --system mine/system.toml -j1 --verify-determinism off --artifacts off";
    assert_ends(&lab.call(&format!("{sweep} --seeds 0..1")), 0, &["PASS"]);
    assert_ends(&lab.call(&format!("{sweep} --set system.choices=sync=no")), 100, &[]);
}

#[test]
#[ignore = "needs gdb"]
fn gdb_opens_a_core() {
    let lab = lose_a_write("--shrink off");
    let dumped = lab.squall("replay out/failures/g-set--lost --break-at 200 --dump dump");
    let gdb = dumped
        .out
        .lines()
        .chain(dumped.err.lines())
        .find(|line| line.contains("dump/n0/core"));
    let folder = lab.0.display();
    let opened = run_printed(&format!(
        "cd \"{folder}\"; {} -batch -ex 'info threads' -ex bt",
        gdb.unwrap()
    ));
    assert_ends(&opened, 0, &["LWP", "in serve ()", "in main ()"]);
}

#[test]
#[ignore = "needs redis-server and python3-redis"]
fn redis_does_what_the_guide_says() {
    let lab = Lab::new("");
    let read = |name: &str| fs::read_to_string(format!("{ROOT}/docs/guide/files/{name}")).unwrap();
    lab.write("redis_client.py", &read("redis_client.py"));
    lab.write("system.toml", &read("redis.toml"));
    let sweep = "sweep crashes -j1 --verify-determinism off --artifacts off";
    assert_ends(&lab.squall(sweep), 100, &[]);
    let sweep = format!("{sweep} --set disk.safe_append=true");
    assert_ends(&lab.squall(&sweep), 100, &["g-set/lost"]);
    let mended = read("redis.toml").replace("--appendonly yes", "--appendonly yes --appendfsync always");
    lab.write("system.toml", &mended);
    assert_ends(&lab.squall(&format!("{sweep} --seeds 0..1")), 0, &["PASS"]);
}

#[test]
#[ignore = "needs redis-server and python3-redis"]
fn slowly_the_default_sweep_of_sentinel_finds_a_lost_write() {
    assert_ends(&sweep_example("sentinel", &[]), 100, &["g-set/lost"]);
}

#[test]
#[ignore = "needs what nats.toml names"]
fn slowly_the_default_sweep_of_nats_finds_a_lost_write() {
    assert_ends(&sweep_example("nats", &[]), 100, &["g-set/lost"]);
}

#[test]
#[ignore = "needs what shop.toml names"]
fn slowly_the_shop_loses_an_order_only_without_synchronous_commits() {
    assert_ends(
        &sweep_example("shop", &["crashes", "--seeds", "0..1"]),
        0,
        &["test audit 1 of 1"],
    );
    let unsynced = sweep_example("shop", &["--tag", "crash", "--set", "system.choices=commit=off"]);
    assert_ends(&unsynced, 100, &["test/audit", "were confirmed, and are gone"]);
}
