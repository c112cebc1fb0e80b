use super::*;
use simulator::Stream;

/// Draws the names of one run. The kinds share their names, which must not confuse their columns.
fn run(seed: u64) -> [Vec<Name>; 3] {
    let mut stream = Stream::new(seed, "test", 0);
    Kind::ALL.map(|_| {
        let names = ["f", "b", "d", "a", "e", "c"].into_iter();
        names.filter(|_| stream.below(5) < 2).map(Name::from).collect()
    })
}

fn counted(seeds: impl Iterator<Item = u64>) -> Pairs {
    let mut all = Pairs::default();
    seeds.for_each(|seed| all.merge(&Pairs(PairCounts::uniform(run(seed), 1))));
    all
}

#[test]
fn counts_are_those_of_going_through_the_runs() {
    let (all, runs) = (counted(0..60), (0..60).map(run).collect::<Vec<_>>());
    let with = |wanted: &[(Kind, &str)]| {
        let has_all = |run: &&[Vec<Name>; 3]| {
            wanted
                .iter()
                .all(|(kind, name)| run[*kind as usize].iter().any(|own| own == name))
        };
        runs.iter().filter(has_all).count() as u64
    };
    assert_eq!(
        (Kind::ALL.map(|kind| all.pairs(kind).count()), all.triples().count()),
        ([15, 36, 36], 20)
    );
    for kind in Kind::ALL {
        for ([feature, other], count) in all.pairs(kind) {
            assert_eq!(count, with(&[(Kind::Feature, feature), (kind, other)]));
        }
    }
    for (names, count) in all.triples() {
        assert_eq!(count, with(&names.map(|name| (Kind::Feature, name))));
    }
}

#[test]
fn saved_parts_merge_in_any_order() {
    let mut merged = Pairs::default();
    for part in [58..60, 0..1, 1..58] {
        merged.merge(&serde_json::from_str(&serde_json::to_string(&counted(part)).unwrap()).unwrap());
    }
    assert_eq!(merged, counted(0..60));
}

#[test]
fn counts_that_do_not_match_their_names_are_refused() {
    for list in ["/pairs", "/triples", "/names/1"] {
        let mut saved = serde_json::to_value(counted(0..60)).unwrap();
        saved.pointer_mut(list).unwrap().as_array_mut().unwrap().pop();
        assert!(serde_json::from_value::<Pairs>(saved).is_err(), "{list}");
    }
}
