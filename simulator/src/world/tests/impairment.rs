//! Impaired links: their effects, their scope, and full recovery afterwards.

use super::*;
use crate::latency::Latency;

const ID: CutId = CutId(1);

/// Nodes 0 and 1 send each other a word every millisecond for a second. Links are impaired from 200 ms to 600 ms.
fn dialogue(mut config: WorldConfig, from: Endpoint, to: Endpoint, one_way: bool, by: Impairment) -> Scripted {
    let (from, to) = (vec![from], vec![to]);
    plan(
        &mut config,
        200,
        FaultAction::Impair {
            id: ID,
            from,
            to,
            one_way,
            by,
        },
    );
    plan(&mut config, 600, FaultAction::Restore { id: ID });
    let ops: Vec<[Op; 1]> = (0..2_000)
        .map(|n| [Op::Say(NodeId(1 - n % 2), (n / 2).into())])
        .collect();
    let script: Vec<(u64, u16, &[Op])> = (0..)
        .zip(&ops)
        .map(|(n, ops)| (n / 2, (n % 2) as u16, &ops[..]))
        .collect();
    let mut world = world(config, 2, &script);
    world.run_until(at(2_000));
    world
}

/// Returns each word's latency in milliseconds. Word N is sent at N ms.
fn took(world: &Scripted, node: u16) -> Vec<(u64, u64)> {
    let word = |(when, seen): &(LocalTime, Seen)| match seen {
        Seen::Word(_, word) => Some((*word, when.0 / 1_000_000 - word)),
        _ => None,
    };
    seen(world, node).iter().filter_map(word).collect()
}

#[test]
fn latency_is_added_for_a_while_and_what_is_late_comes_when_it_ends() {
    let by = Impairment {
        latency: Latency::fixed(ms(100)),
        ..Impairment::default()
    };
    let world = dialogue(config(1), N0, N1, true, by);
    let heard = took(&world, 1);
    assert!(heard.iter().map(|(word, _)| *word).eq(0..1_000), "in order, each once");
    for (word, took) in heard {
        let expected = match word {
            200..500 => 101,
            // These are still in flight when the link is restored.
            500..600 => (600 - word).max(1),
            _ => 1,
        };
        assert_eq!(took, expected, "word {word}");
    }
    assert!(
        took(&world, 0).iter().all(|(_, took)| *took == 1),
        "the other way is as it was"
    );
    assert_eq!(count(&world, FaultClass::ImpairedLink), 400);
    assert!(world.is_effective(ID));
}

#[test]
fn what_an_impaired_link_loses_is_counted_and_both_ways_may_be_meant() {
    let by = Impairment {
        loss: Ratio::from_percent(50),
        ..Impairment::default()
    };
    let world = dialogue(config(1), N0, N1, false, by);
    for node in [0, 1] {
        let lost = 1_000 - words(&world, node).len();
        assert!((160..240).contains(&lost), "{lost} of 400");
        assert!(
            words(&world, node)
                .iter()
                .filter(|word| !(200..600).contains(*word))
                .count()
                == 600
        );
    }
    let lost = 2_000 - words(&world, 0).len() - words(&world, 1).len();
    let counted = [FaultClass::ImpairedLink, FaultClass::Loss].map(|class| count(&world, class));
    assert_eq!(counted, [lost as u64; 2]);
}

#[test]
fn a_narrow_link_lets_messages_wait_and_drops_what_finds_its_queue_full() {
    let mut config = config(1);
    config.network.links.queue_messages = 10;
    // A word has 64 bytes: one goes through each 4 ms.
    let by = Impairment {
        bandwidth: 16_000,
        ..Impairment::default()
    };
    let world = dialogue(config, N0, N1, true, by);
    let heard = words(&world, 1);
    assert!(heard.is_sorted());
    let dropped = count(&world, FaultClass::Overflow);
    assert_eq!(heard.len() as u64 + dropped, 1_000);
    assert!((280..300).contains(&dropped), "{dropped}");
    assert!(took(&world, 1).iter().all(|(_, took)| *took <= 42));
    assert!(count(&world, FaultClass::Bandwidth) >= 100);
}

#[test]
fn a_connection_is_slow_and_loses_nothing() {
    let by = Impairment {
        loss: Ratio::from_percent(50),
        latency: Latency::uniform(ms(0), ms(50)),
        bandwidth: 0,
    };
    let heard = |client_connections| {
        let mut config = config(1);
        config.network.client_connections = client_connections;
        let world = dialogue(config, C0, N0, true, by);
        (words(&world, 1), count(&world, FaultClass::Loss))
    };
    assert_eq!(heard(true), ((0..1_000).collect(), 0));
    let (heard, lost) = heard(false);
    assert!(heard.is_sorted() && lost > 150, "{lost}");
    assert_eq!(heard.len() as u64 + lost, 1_000);
}

#[test]
fn two_impairments_add_up_and_a_link_is_sound_when_both_have_ended() {
    let mut config = config(1);
    let around = |id, latency| FaultAction::ImpairAround {
        id,
        target: Target::Node(NodeId(1)),
        one_way: OneWay::In,
        with_clients: false,
        by: Impairment {
            latency: Latency::fixed(latency),
            ..Impairment::default()
        },
    };
    plan(&mut config, 0, around(CutId(1), ms(300)));
    plan(&mut config, 0, around(CutId(2), ms(20)));
    plan(&mut config, 100, FaultAction::Restore { id: CutId(1) });
    plan(&mut config, 200, FaultAction::Restore { id: CutId(2) });
    plan(&mut config, 201, FaultAction::Restore { id: CutId(2) });
    let says = |word| [Op::Say(NodeId(1), word)];
    let (first, second) = (says(1), says(2));
    let mut world = world(config, 2, &[(10, 0, &first), (150, 0, &second)]);
    world.run_until(at(199));
    assert!(
        words(&world, 1).is_empty(),
        "the second keeps its place behind the first"
    );
    world.run_until(at(500));
    assert_eq!(took(&world, 1), [(1, 199), (2, 198)]);
    assert_eq!(world.exposure().skipped(), 1);
}

#[test]
fn healing_makes_all_links_sound() {
    let mut config = config(1);
    let by = Impairment {
        latency: Latency::fixed(Duration::from_secs(60)),
        ..Impairment::default()
    };
    let (from, to, one_way) = (vec![N0], vec![N1], false);
    plan(
        &mut config,
        0,
        FaultAction::Impair {
            id: ID,
            from,
            to,
            one_way,
            by,
        },
    );
    let mut world = world(
        config,
        2,
        &[(10, 0, &[Op::Say(NodeId(1), 1)]), (60, 0, &[Op::Say(NodeId(1), 2)])],
    );
    world.run_until(at(50));
    assert!(words(&world, 1).is_empty());
    assert_eq!(world.kinds_in_flight().collect::<Vec<_>>(), ["word"]);
    world.heal();
    world.run_until(at(50));
    assert_eq!(words(&world, 1), [1]);
    world.run_until(at(61));
    assert_eq!(words(&world, 1), [1, 2]);
}
