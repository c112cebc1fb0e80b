//! Parsing, defaults and error messages for `[operator]` and for `[cluster]` keys other than its size.

use super::errors::{refused, says};
use super::{KNOWN, MS, range_in_ms, read};
use crate::HEAD;
use squall_scenario::scenario::SettingValue::{Flag, Number, Off};
use squall_scenario::scenario::{Choice, OrderMix, log, parse};

#[test]
fn by_default_nothing_changes_the_cluster() {
    let scenario = read(HEAD);
    assert_eq!(scenario.cluster.spares, Choice::one(0));
    for setting in log::ALL {
        assert_eq!(scenario.options(setting), [setting.default()]);
    }
    assert_eq!(scenario.operator, None);
}

#[test]
fn a_cluster_with_everything_is_read_and_written() {
    let text = format!(
        "{HEAD}[cluster]\nnodes = [3, 5]\nspares = [0, 4]\ncheck_quorum = [true, true]\nlease = [\"off\", \"2%\", \"0%\"]\n\
         priorities = [true, false]\nquiesce = [\"off\", \"off\", \"500ms\"]\nfollower_reads = true\n\
         snapshot_threshold = [0, 1]\nsnapshot_tail = 0\nsnapshot_chunk = [\"64B\", \"1KiB\"]\n"
    );
    let scenario = read(&text);
    assert_eq!(scenario.cluster.spares.options(), [0, 4]);
    let options = |setting| scenario.options(setting);
    assert_eq!(options(&log::CHECK_QUORUM), [Flag(true), Flag(true)]);
    assert_eq!(options(&log::LEASE), [Off, Number(20_000), Number(0)]);
    assert_eq!(options(&log::PRIORITIES), [Flag(true), Flag(false)]);
    assert_eq!(options(&log::QUIESCE), [Off, Off, Number(500 * MS)]);
    assert_eq!(options(&log::FOLLOWER_READS), [Flag(true)]);
    assert_eq!(options(&log::SNAPSHOT_THRESHOLD), [Number(0), Number(1)]);
    assert_eq!(options(&log::SNAPSHOT_TAIL), [Number(0)]);
    assert_eq!(options(&log::SNAPSHOT_CHUNK), [Number(64), Number(1_024)]);
    assert_eq!(read(&scenario.to_toml()), scenario);
}

#[test]
fn an_operator_has_defaults_and_a_mix_names_what_it_wants() {
    let operator = |keys: &str| {
        let operator = read(&format!("{HEAD}[operator]\n{keys}")).operator.unwrap();
        (operator.every, operator.mix, operator.min_voters, operator.timeout_ns)
    };
    let every = range_in_ms(1_000, 3_000);
    let mix = OrderMix {
        change: 3,
        replace: 1,
        transfer: 2,
        campaign: 1,
        single: 0,
    };
    assert_eq!(operator(""), (every, mix, 1, 2_000 * MS));
    let keys = "every = \"300ms\"\nmix = { replace = 2 }\nmin_voters = 3\ntimeout = \"1s\"\n";
    let every = range_in_ms(300, 300);
    let mix = OrderMix {
        change: 0,
        replace: 2,
        transfer: 0,
        campaign: 0,
        single: 0,
    };
    assert_eq!(operator(keys), (every, mix, 3, 1_000 * MS));
    let scenario = read(&format!("{HEAD}[operator]\n{keys}"));
    assert_eq!(read(&scenario.to_toml()), scenario);
}

#[test]
fn the_fixture_of_clocks_beyond_their_bound_is_valid() {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../squall/tests/suite/fixtures/lease-beyond-bound.toml"
    );
    let text = std::fs::read_to_string(path).expect("the fixture can be read");
    let scenario = parse("lease-beyond-bound.toml", &text, &[], &KNOWN).unwrap_or_else(|error| panic!("{error}"));
    let Number(declared) = scenario.setting(&log::LEASE) else {
        panic!("there is a lease")
    };
    assert!(
        2 * u64::from(scenario.clock.drift_max_ppm) > declared,
        "the clocks keep within the bound"
    );
}

#[test]
fn a_setting_that_can_be_off() {
    says(
        "[cluster]\nlease = false\n",
        r#"
mine.toml:4:9: `cluster.lease` must be a ratio with its unit or "off", not the flag false
  |
4 | lease = false
  |         ^^^^^
  = write, for example, "0.5%"
"#,
    );
    says(
        "[cluster]\nquiesce = [\"off\", \"of\"]\n",
        r#"
mine.toml:4:19: `cluster.quiesce`: "of" does not start with a number
  |
4 | quiesce = ["off", "of"]
  |                   ^^^^
  = write a duration such as "150ms" or "off"; the units are ns, us, ms, s, m, h
"#,
    );
    says(
        "[cluster]\nquiesce = \"100ms..1s\"\n",
        r#"
mine.toml:4:11: `cluster.quiesce` is one duration, and "100ms..1s" is a range
  |
4 | quiesce = "100ms..1s"
  |           ^^^^^^^^^^^
  = write one value, such as "150ms" or "off"
"#,
    );
    says(
        "[cluster]\nlease = \"60%\"\n",
        r#"
mine.toml:4:9: `cluster.lease` is 60%, outside 0% to 50%
  |
4 | lease = "60%"
  |         ^^^^^
  = write a value from 0% to 50%, both included
"#,
    );
    says(
        "[cluster]\nlease = \"5ms\"\n",
        r#"
mine.toml:4:9: `cluster.lease`: "ms" is not a unit of a ratio
  |
4 | lease = "5ms"
  |         ^^^^^
  = write a ratio such as "0.5%" or "off"; the units are ppm, %
"#,
    );
    says(
        "[cluster]\nheartbeat = \"off\"\n",
        r#"
mine.toml:4:13: `cluster.heartbeat`: "off" does not start with a number
  |
4 | heartbeat = "off"
  |             ^^^^^
  = write a duration such as "150ms"; the units are ns, us, ms, s, m, h
"#,
    );
}

#[test]
fn settings_of_the_cluster_that_do_not_go_together() {
    says(
        "[cluster]\nnodes = [3, 61]\nspares = [0, 4]\n",
        r#"
mine.toml:5:10: `cluster.nodes` (up to 61) and `cluster.spares` (up to 4) add up to more than 64
  |
5 | spares = [0, 4]
  |          ^^^^^^
  = lower the largest value of one of them
"#,
    );
    refused(
        &format!("{HEAD}[cluster]\nspares = 4\n"),
        &[("cluster.nodes", "61")],
        r#"
mine.toml, --set cluster.nodes=61: `cluster.nodes` (up to 61) and `cluster.spares` (up to 4) add up to more than 64
  = lower the largest value of one of them
"#,
    );
    says(
        "[cluster]\ncheck_quorum = [true, false]\nlease = [\"off\", \"1%\"]\n",
        r#"
mine.toml:5:17: `cluster.lease` may be on while `check_quorum` may be false
  |
5 | lease = ["off", "1%"]
  |                 ^^^^
  = write check_quorum = true, without which voters do not honour a lease, or lease = "off"
"#,
    );
    refused(
        &format!("{HEAD}[cluster]\nlease = \"1%\"\n"),
        &[("cluster.check_quorum", "false")],
        r#"
mine.toml, --set cluster.check_quorum=false: `cluster.lease` may be on while `check_quorum` may be false
  = write check_quorum = true, without which voters do not honour a lease, or lease = "off"
"#,
    );
    says(
        "[cluster]\nspares = 2\n[[fault]]\nkind = \"crash\"\nevery = \"1s\"\nfor = \"1s\"\ntarget = \"n5\"\n",
        r#"
mine.toml:9:10: `fault.0.target` is "n5", but `cluster.nodes` may be 3, `cluster.spares` 2, and numbers start at 0
  |
9 | target = "n5"
  |          ^^^^
  = write one of "n0" to "n4"
"#,
    );
    says(
        "[cluster]\nsnapshot_chunk = \"4B\"\n",
        r#"
mine.toml:4:18: `cluster.snapshot_chunk` is 4B, outside 16B to 1MiB
  |
4 | snapshot_chunk = "4B"
  |                  ^^^^
  = write a value from 16B to 1MiB, both included
"#,
    );
}

#[test]
fn an_operator_that_cannot_work() {
    says(
        "[operator]\nmix = { transfers = 1 }\n",
        r#"
mine.toml:4:9: `operator.mix` has no key `transfers`
  |
4 | mix = { transfers = 1 }
  |         ^^^^^^^^^
  = did you mean `transfer`? the keys here are change, replace, transfer, campaign, single
"#,
    );
    says(
        "[operator]\nmix = { change = 0 }\n",
        r#"
mine.toml:4:7: `operator.mix` leaves nothing to do
  |
4 | mix = { change = 0 }
  |       ^^^^^^^^^^^^^^
  = give at least one kind of command a weight, such as { transfer = 1 }, or leave [operator] out
"#,
    );
    says(
        "[operator]\nevery = \"20s..30s\"\n",
        r#"
mine.toml:4:9: `operator.every` starts at 20s and no command is issued: `time.chaos` is 20s
  |
4 | every = "20s..30s"
  |         ^^^^^^^^^^
  = make `time.chaos` longer than 20s, or start the commands sooner, as with --set operator.every=5s..10s
"#,
    );
    says(
        "[cluster]\nspares = [0, 3]\n[operator]\nmin_voters = 4\n",
        r#"
mine.toml:6:14: `operator.min_voters` is 4, but `cluster.nodes` may be 3 and `cluster.spares` 0
  |
6 | min_voters = 4
  |              ^
  = write at most 3, or raise the smallest values of `nodes` and `spares`
"#,
    );
    says(
        "[operator]\nmin_voter = 4\n",
        r#"
mine.toml:4:1: [operator] has no key `min_voter`
  |
4 | min_voter = 4
  | ^^^^^^^^^
  = did you mean `min_voters`? the keys here are every, mix, min_voters, timeout
"#,
    );
    says(
        "operator = true\n",
        r#"
mine.toml:3:12: `operator` must be a section, not the flag true
  |
3 | operator = true
  |            ^^^^
  = write, for example, [operator] on a line of its own, above its keys
"#,
    );
    refused(
        HEAD,
        &[("operator.every", "1h")],
        r#"
mine.toml, --set operator.every=1h: `operator.every` starts at 1h and no command is issued: `time.chaos` is 20s
  = make `time.chaos` longer than 1h, or start the commands sooner, as with --set operator.every=5s..10s
"#,
    );
}
