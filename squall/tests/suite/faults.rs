//! Checks that the fault table is current, that each class has an existing test, and that no class can stop firing
//! unnoticed.

use crate::{load_builtin, parse_text};
use raft_kv::builtin;
use simulator::FaultClass;
use squall::scenario::{Scenario, When};
use squall::swarm::resolve;
use squall_generators::faults as table;
use squall_scenario::scenario::Cue;
use squall_scenario::swarm::CLASSES;
use std::collections::BTreeSet;

#[test]
fn the_table_of_faults_is_the_kept_one() {
    assert_eq!(
        table::file(),
        include_str!("../../../docs/reference/faults.md"),
        "regenerate it: cargo run -p squall-generators -- faults > docs/reference/faults.md"
    );
}

/// Returns the name of a test, mostly in `simulator/src/world/tests`, that demonstrates the class.
const fn shown_by(class: FaultClass) -> &'static str {
    match class {
        FaultClass::Loss => "loss_loses",
        FaultClass::Duplicate => "duplicates_arrive_twice",
        FaultClass::Reorder => "reordered_messages_are_overtaken",
        FaultClass::DelayTail => "a_long_tail_delays_and_holds_up_its_link",
        FaultClass::Partition | FaultClass::OneWayPartition => "cuts_block_the_directions_that_they_name",
        FaultClass::IsolatePrimary => "isolating_the_primary_is_counted_only_if_it_was_the_primary",
        FaultClass::FarLatency => "long_tailed_and_bimodal_links_have_far_latencies",
        FaultClass::SlowLink => "a_slow_link_multiplies_its_latency",
        FaultClass::HugeDelay => "huge_delays_are_overtaken_and_end_at_their_bound",
        FaultClass::Bandwidth | FaultClass::Overflow => {
            "a_narrow_link_makes_messages_wait_and_drops_what_its_queue_cannot_hold"
        }
        FaultClass::Clog => "a_clogged_link_delivers_everything_later_and_in_order",
        FaultClass::Hold => "chosen_messages_are_held_by_kind_and_number_and_may_come_back_reversed",
        FaultClass::Replay => "old_messages_come_again",
        FaultClass::Corrupt => "damaged_frames_are_refused_unless_the_codec_is_blind",
        FaultClass::Crash => "messages_for_a_crashed_node_are_dropped_and_its_timer_dies",
        FaultClass::Restart => "a_restarted_node_is_not_restarted_by_the_end_of_an_earlier_crash",
        FaultClass::Pause => "what_a_paused_node_missed_it_handles_in_order_when_it_goes_on",
        FaultClass::LostWrite | FaultClass::TornWrite => "what_was_synced_survives_and_the_rest_does_not",
        FaultClass::KeptWrite => "unsynced_writes_may_be_kept_too",
        FaultClass::ReorderedWrite => "with_reordering_a_crash_may_keep_a_later_write_and_lose_an_earlier_one",
        FaultClass::SlowSync => "syncs_complete_in_the_order_of_their_calls",
        FaultClass::DiskStall => "a_stalled_disk_completes_nothing_and_then_everything_in_order",
        FaultClass::SyncError => "syncs_fail_by_chance_as_often_as_the_ratio_says_until_the_world_is_healed",
        FaultClass::DiskFull => "a_full_disk_takes_no_more_until_there_is_space_and_overwrites_what_it_has",
        FaultClass::LyingSync => "what_a_lying_sync_covers_is_lost_at_a_crash_unless_an_honest_sync_follows",
        FaultClass::BitRot => "bits_rot_only_where_they_have_settled",
        FaultClass::UnreadableSector => "an_unreadable_sector_reads_as_zeros_and_says_so",
        FaultClass::MisdirectedWrite => "a_misdirected_write_lands_on_other_bytes_and_its_place_keeps_what_it_held",
        FaultClass::ClockOffset => "a_clock_that_starts_ahead_reads_later_and_goes_at_the_true_rate",
        FaultClass::ClockDrift => "a_clock_that_drifts_reaches_its_deadline_sooner_or_later",
        FaultClass::ClockStep => "timers_follow_the_clock_of_their_node",
        FaultClass::ClockFreeze | FaultClass::ClockLeap => {
            "a_clock_that_stands_still_holds_its_timer_up_unless_it_leaps"
        }
        FaultClass::DiskCrash | FaultClass::CutWrite => {
            "the_power_fails_between_any_two_disk_operations_and_in_the_middle_of_one"
        }
        FaultClass::CrashLoop => "a_loop_crashes_as_often_as_it_says_and_healing_ends_it",
        FaultClass::Wipe => "a_node_whose_disk_was_taken_away_is_told_so_or_never_comes_back",
        FaultClass::Upgrade => {
            "an_upgrade_starts_a_process_with_another_version_and_so_does_one_of_a_node_that_is_down"
        }
        FaultClass::ImpairedLink => "latency_is_added_for_a_while_and_what_is_late_comes_when_it_ends",
        FaultClass::SlowApply => "work_is_done_in_order_and_takes_time_until_the_faults_end",
        FaultClass::Call => "a_program_gets_each_error_of_a_file_once",
        _ => panic!("name the test that shows the new class"),
    }
}

/// The tests showing that no message or disk fault occurs when all classes are off.
const OFF: [&str; 2] = [
    "without_faults_nothing_is_exposed",
    "with_no_fault_of_disks_nothing_happens_to_them",
];

#[test]
fn every_class_is_shown_by_a_test_that_exists() {
    let sources = [
        include_str!("../../../simulator/src/world/tests/disks.rs"),
        include_str!("../../../simulator/src/world/tests/faults.rs"),
        include_str!("../../../simulator/src/world/tests/impairment.rs"),
        include_str!("../../../simulator/src/world/tests/life.rs"),
        include_str!("../../../simulator/src/world/tests/links.rs"),
        include_str!("../../../simulator/src/world/tests/storage.rs"),
        include_str!("../../../simulator/src/world/tests/timing.rs"),
        include_str!("../cli/system_files/scripted_calls.rs"),
    ];
    let is_there = |name: &str| sources.iter().any(|source| source.contains(&format!("fn {name}()")));
    let named = FaultClass::ALL.into_iter().map(shown_by).chain(OFF);
    let missing: Vec<&str> = named.filter(|name| !is_there(name)).collect();
    assert!(missing.is_empty(), "no such tests: {missing:?}");
}

fn swarm(share: &str) -> Scenario {
    load_builtin("swarm", &[("swarm.share", share)])
}

#[test]
fn a_sweep_of_the_swarm_fails_when_any_class_of_faults_never_fires() {
    let expected: BTreeSet<String> = swarm("15%")
        .expect
        .fired
        .into_iter()
        .flatten()
        .map(|expected| expected.name)
        .collect();
    let mut all: BTreeSet<String> = FaultClass::ALL.iter().map(|class| class.name().to_owned()).collect();
    assert!(all.remove("call"), "only a system file has it, in `calls`");
    let silent: Vec<_> = all.difference(&expected).collect();
    assert!(silent.is_empty(), "missing from swarm's `[expect] fired`: {silent:?}");
}

#[test]
fn a_sweep_fails_when_what_the_triggers_of_the_swarm_wait_for_is_never_reached() {
    let mut all = swarm("100%");
    // An ambush waits for any situation of the system.
    let classes = CLASSES.iter().map(|class| class.name.to_owned());
    all.swarm.as_mut().unwrap().classes = Some(classes.filter(|name| name != "ambush").collect());
    let waited_for: BTreeSet<&str> = (0..40)
        .flat_map(|seed| {
            resolve(&all, seed)
                .unwrap_or_else(|error| panic!("{error}"))
                .into_owned()
                .faults
        })
        .filter_map(|fault| match fault.when {
            When::Reached(trigger) if Cue::from_name(trigger.situation).is_none() => Some(trigger.situation),
            _ => None,
        })
        .collect();
    assert!(waited_for.len() > 10, "{waited_for:?}");
    // A situation that swarms rarely reach needs a dedicated scenario.
    let expected: BTreeSet<String> = builtin()
        .iter()
        .map(|builtin| parse_text(builtin.name, builtin.text, &[]))
        .flat_map(|scenario| scenario.unwrap_or_else(|error| panic!("{error}")).expect.reach)
        .map(|expected| expected.name)
        .collect();
    let missing: Vec<_> = waited_for
        .iter()
        .filter(|situation| !expected.contains(**situation))
        .collect();
    assert!(missing.is_empty(), "in nobody's `[expect] reach`: {missing:?}");
}

#[test]
fn the_swarm_knows_every_kind_of_fault() {
    let all = swarm("100%");
    let drawn: BTreeSet<String> = (0..200)
        .flat_map(|seed| {
            resolve(&all, seed)
                .unwrap_or_else(|error| panic!("{error}"))
                .into_owned()
                .faults
        })
        .map(|fault| fault.kind.name().to_owned())
        .collect();
    let keys = squall_scenario::scenario::keys(&raft_kv::known());
    let mut kinds: BTreeSet<String> = keys
        .iter()
        .filter_map(|key| key.path.strip_prefix("fault.")?.split('.').next().map(str::to_owned))
        .collect();
    assert!(
        kinds.remove("cut-links"),
        "names its links; `partition` and `one-way` cut any"
    );
    assert!(
        kinds.remove("stop"),
        "only a system file has it, in `kills` and `deploys`"
    );
    assert!(
        kinds.remove("hold-thread"),
        "only a system file has it, in `situations`"
    );
    assert!(kinds.remove("call"), "only a system file has it, in `calls`");
    let never: Vec<_> = kinds.difference(&drawn).collect();
    assert!(never.is_empty(), "no seed of the swarm draws {never:?}");
    assert!(CLASSES.len() > 50, "{}", CLASSES.len());
}
