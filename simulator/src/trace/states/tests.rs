use super::*;
use crate::trace::StateUpdate;
use proptest::prelude::*;
use serde_json::json;

/// A node that shows states, and a reader of its updates.
#[derive(Default)]
struct Pair {
    shown: ShownState,
    writer: LineWriter,
    known: Option<Value>,
    bytes: usize,
}

impl Pair {
    fn show_after(&mut self, boots: u32, state: &impl Serialize) -> Option<StateUpdate> {
        let json = self.shown.update(&mut self.writer, boots, state)?;
        self.bytes += json.len();
        let update: StateUpdate = serde_json::from_str(&json).unwrap();
        self.known = update.apply(self.known.take());
        Some(update)
    }

    /// Returns the changes in words, after checking that the reader knows the state or knows that it does not.
    fn show(&mut self, state: &impl Serialize) -> Vec<String> {
        let update = self.show_after(1, state).unwrap_or_default();
        let truth: Value = serde_json::from_str(&self.shown.text).unwrap();
        assert_eq!(self.known, (!self.shown.owes_whole).then_some(truth));
        update.changes.iter().map(ToString::to_string).collect()
    }
}

fn list_changes(before: &impl Serialize, after: &impl Serialize) -> Vec<String> {
    let mut pair = Pair::default();
    pair.show(before);
    pair.show(after)
}

#[test]
fn a_change_names_its_path_and_both_values() {
    let before = json!({ "view": 2, "log": [{ "op": 1 }], "role": { "Backup": 0 }, "votes": [0], "vote": 1, "x": 1 });
    let after = json!({ "view": 3, "log": [{ "op": 2 }, { "op": 4 }], "role": { "Primary": 1 }, "votes": [0, 2], "vote": null });
    let expected = [
        "log[0].op: 1 → 2",
        "log[1] = {op: 4}",
        "role: {Backup: 0} → {Primary: 1}",
        "view: 2 → 3",
        "vote: 1 → null",
        "votes: [0] → [0, 2]",
        "x removed (was 1)",
    ];
    assert_eq!(list_changes(&before, &after), expected);
    let queue = |first| (first..50).collect::<Vec<u8>>();
    assert_eq!(list_changes(&queue(0), &queue(1)), ["[0] removed (was 0)"]);
}

#[test]
fn keys_and_numbers_that_json_lacks_are_shown() {
    let state = |count: u128| BTreeMap::from([((1, "a"), count)]);
    assert_eq!(
        list_changes(&state(1), &state(u128::MAX)),
        [format!("[1, \"a\"]: 1 → \"{}\"", u128::MAX)]
    );
}

#[test]
fn only_a_change_or_a_restart_is_written() {
    let mut pair = Pair::default();
    assert_eq!(pair.show_after(1, &json!({})), None, "most systems show nothing");
    assert_eq!(pair.show(&json!({ "k0": "a" })), [r#"k0 = "a""#]);
    assert_eq!(pair.show_after(1, &json!({ "k0": "a" })), None);
    let restarted = pair.show_after(2, &json!({})).unwrap();
    assert!(restarted.is_fresh && restarted.changes.is_empty());
    assert_eq!(pair.known, Some(json!({})));
}

#[test]
fn a_long_log_shows_each_new_entry_and_nothing_else() {
    let (mut list, mut map) = (Pair::default(), Pair::default());
    for len in 0..600_u32 {
        let changes = list.show(&(0..len).map(|op| [op]).collect::<Vec<_>>());
        assert_eq!(
            changes,
            map.show(&(0..len).map(|op| (op, [op])).collect::<BTreeMap<_, _>>())
        );
        let expected = len.checked_sub(1).map(|last| format!("[{last}] = [{last}]"));
        assert_eq!(changes, Vec::from_iter(expected));
    }
    assert_eq!(list.known.unwrap()[HIDDEN], 512);
}

#[test]
fn a_large_state_costs_a_bounded_part_of_the_trace() {
    let mut pair = Pair::default();
    pair.show(&vec![vec![vec!["x".repeat(1000); 20]; 20]; 200]);
    assert!((1_000..70_000).contains(&pair.bytes), "{}", pair.bytes);
    let long = |end| "é".repeat(5_000) + end + &"é".repeat(5_000);
    assert_eq!(list_changes(&long("a"), &long("b")).len(), 1);

    // Everything changes with every event.
    let mut pair = Pair::default();
    for event in 0..60 {
        pair.show(&vec![(event, "x".repeat(150)); 100]);
    }
    assert!(pair.known.is_none() && pair.bytes < 450_000, "{}", pair.bytes);
}

#[test]
fn a_long_run_looks_at_fewer_items_and_calls_that_no_change() {
    let (mut pair, log) = (Pair::default(), vec!["x".repeat(190); 100]);
    for _ in 0..150 {
        assert_eq!(pair.show(&log), [""; 0]);
    }
    assert_eq!(pair.known.unwrap()[HIDDEN], 80);
}

#[test]
fn a_state_that_contains_itself_ends() {
    struct Cycle(usize);
    impl Serialize for Cycle {
        fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            serializer.collect_seq(std::iter::repeat_n(self, self.0))
        }
    }
    for width in [1, 3] {
        let mut pair = Pair::default();
        pair.show(&Cycle(width));
        assert!(pair.known.is_some());
    }
}

fn any_state() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(Value::Null),
        (0..3).prop_map(Value::from),
        "[a\"]{0,30}".prop_map(Value::from)
    ];
    leaf.prop_recursive(3, 30, 6, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..6).prop_map(Value::from),
            prop::collection::btree_map("[a1\\\\…]", inner, 0..4).prop_map(|map| json!(map)),
        ]
    })
}

proptest! {
    #[test]
    fn the_changes_add_up_to_the_state(states in prop::collection::vec(any_state(), 2..6)) {
        let mut pair = Pair::default();
        for state in states {
            let state = [state];
            pair.show(&state);
            prop_assert_eq!(&pair.known, &Some(json!(state)));
        }
    }
}
