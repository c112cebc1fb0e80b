//! Tests of the serialization and validation of actions.

use super::*;
use crate::id::ClientId;
use crate::latency::Latency;
use crate::random::Ratio;

fn samples() -> Vec<FaultAction> {
    let (id, target) = (CutId(3), Target::Random);
    let network = NetworkConfig {
        loss: Ratio::from_percent(2),
        ..NetworkConfig::default()
    };
    vec![
        FaultAction::Cut {
            id,
            from: vec![NodeId(0).into()],
            to: vec![ClientId(1).into()],
            one_way: true,
        },
        FaultAction::Mend { id },
        FaultAction::Isolate {
            id,
            target: Target::Primary,
            one_way: OneWay::In,
            with_clients: true,
            keeps: 1,
        },
        FaultAction::Crash {
            target,
            restart_after: Some(Duration(5)),
        },
        FaultAction::Restart { node: NodeId(1) },
        FaultAction::Pause {
            target: Target::RandomBackup,
            resume_after: None,
        },
        FaultAction::Resume { node: NodeId(1) },
        FaultAction::ClockStep {
            target: Target::Node(NodeId(2)),
            by: -5,
        },
        FaultAction::ClockDrift {
            target,
            ppm: -100,
            lasts: None,
        },
        FaultAction::Network { config: network },
        FaultAction::Hold {
            id,
            from: vec![NodeId(0).into()],
            to: vec![NodeId(1).into()],
            one_way: true,
            chosen: HoldFilter::default(),
        },
        FaultAction::HoldAround {
            id,
            target,
            one_way: OneWay::Out,
            with_clients: false,
            chosen: HoldFilter {
                kind: Some("vote".to_owned()),
                skip: 1,
                count: Some(2),
                reversed: true,
            },
        },
        FaultAction::Release { id },
        FaultAction::Impair {
            id,
            from: vec![NodeId(0).into()],
            to: vec![NodeId(1).into()],
            one_way: true,
            by: Impairment {
                loss: Ratio::from_percent(5),
                latency: Latency::uniform(Duration(3), Duration(4)),
                bandwidth: 1_000,
            },
        },
        FaultAction::ImpairAround {
            id,
            target,
            one_way: OneWay::In,
            with_clients: true,
            by: Impairment::default(),
        },
        FaultAction::Restore { id },
        FaultAction::Replay { count: 3 },
        FaultAction::Disk {
            target,
            fault: DiskFault::Stall { lasts: Duration(5) },
        },
        FaultAction::Disk {
            target,
            fault: DiskFault::Rot,
        },
        FaultAction::CrashAtDisk {
            target,
            skip: 3,
            part: 500_000,
            restart_after: Some(Duration(5)),
        },
        FaultAction::CrashLoop {
            target,
            times: 3,
            up: Duration(1),
            down: Duration(2),
        },
        FaultAction::Wipe {
            target,
            after: Duration(3),
            retires: true,
        },
        FaultAction::Upgrade {
            target,
            process: None,
            version: 1,
            restart_after: Duration(9),
        },
        FaultAction::ClockFreeze {
            target,
            lasts: Some(Duration(7)),
            leap: true,
        },
        FaultAction::ClockThaw {
            node: NodeId(1),
            leap: true,
        },
        FaultAction::MendDisk { node: NodeId(1) },
        FaultAction::Heal,
    ]
}

#[test]
fn actions_round_trip_through_json() {
    for action in samples() {
        let fault = PlannedFault { at: Time(7), action };
        let json = serde_json::to_string(&fault).unwrap();
        assert!(
            json.contains(&format!("\"kind\":\"{}\"", fault.action.kind())),
            "{json}"
        );
        assert_eq!(serde_json::from_str::<PlannedFault>(&json).unwrap(), fault, "{json}");
    }
}

#[test]
fn unknown_keys_kinds_and_targets_are_refused() {
    for json in [
        r#"{"kind":"crash","target":"random","after":5}"#,
        r#"{"kind":"earthquake"}"#,
        r#"{"kind":"crash","target":"c0"}"#,
        r#"{"kind":"cut","id":1,"from":["n0"],"to":["x"]}"#,
    ] {
        assert!(serde_json::from_str::<FaultAction>(json).is_err(), "{json}");
    }
}

#[test]
fn actions_that_do_not_fit_the_world_are_refused() {
    assert!(samples().iter().all(|action| action.check(3, 2).is_ok()));
    assert!(
        samples()[0]
            .check(3, 1)
            .unwrap_err()
            .to_string()
            .starts_with("the fault names c1, but there are 3 nodes")
    );
    assert!(samples()[4].check(1, 2).is_err());
    assert!(samples()[7].check(2, 2).is_err());
    assert!(
        FaultAction::ClockDrift {
            target: Target::Random,
            ppm: i32::MIN,
            lasts: None
        }
        .check(3, 2)
        .is_err()
    );
}

#[test]
fn a_stop_has_a_kind_and_fields_of_its_own_in_json() {
    use crate::supervisor::{Stop, StopSignal};
    let json = r#"{"kind":"stop","target":"n1","process":2,"child":true,"signal":"KILL","restart_after":5}"#;
    let action: FaultAction = serde_json::from_str(json).unwrap();
    let FaultAction::Stop(stop) = action else {
        panic!("{action:?}")
    };
    assert_eq!(
        (stop.process, stop.is_of_child, stop.signal),
        (Some(2), true, StopSignal::Kill)
    );
    assert_eq!(serde_json::to_string(&action).unwrap(), json);
    assert_eq!((action.kind(), action.check(2, 0)), ("stop", Ok(())));

    let of_all: FaultAction = serde_json::from_str(r#"{"target":"n0","kind":"stop"}"#).unwrap();
    assert_eq!(
        of_all,
        FaultAction::Stop(Stop::of_all(Target::Node(NodeId(0)), StopSignal::Term, None))
    );
    for wrong in [r#""skip":1"#, r#""signal":"NAP""#, r#""target":"n1""#] {
        let json = format!(r#"{{"kind":"stop","target":"n0",{wrong}}}"#);
        assert!(serde_json::from_str::<FaultAction>(&json).is_err(), "{json}");
    }
}

#[test]
fn a_hold_of_a_thread_has_a_kind_of_its_own_in_json() {
    let json = r#"{"kind":"hold-thread","target":"n1","resume_after":5}"#;
    let action: FaultAction = serde_json::from_str(json).unwrap();
    assert!(matches!(action, FaultAction::HoldThread(hold) if hold.resume_after == Some(Duration(5))));
    assert_eq!((action.kind(), action.check(2, 0)), ("hold-thread", Ok(())));
    assert_eq!(serde_json::to_string(&action).unwrap(), json);
    assert!(serde_json::from_str::<FaultAction>(&json.replace("resume", "restart")).is_err());
}

#[test]
fn a_strike_names_its_call_and_is_checked_for_its_node() {
    let json = r#"{"kind":"call","call":"db: sync log","node":1,"do":"EIO"}"#;
    let action: FaultAction = serde_json::from_str(json).unwrap();
    assert_eq!((action.kind(), action.check(2, 0)), ("call", Ok(())));
    assert!(action.check(1, 0).is_err());
    assert!(serde_json::from_str::<FaultAction>(&json.replace("EIO", "EPERM")).is_err());
}
