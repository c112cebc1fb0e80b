//! The table `activity` of a journal, which has the lesser figures of a tally under names such as `tried/cas`.

use serde::Deserialize;
use serde_json::{Value, json};
use simulator::{Duration, Time};
use squall_engine::internal::tally::Tally;
use squall_run::run::activity::Counter;
use squall_run::run::outage::Outage;
use std::collections::BTreeMap;

const REQUESTS: [&str; 2] = ["late-requests", "duplicated-requests"];
const OUTAGE: [&str; 4] = ["outage/ns", "outage/from", "outage/until", "outage/seed"];

/// Returns the tally's activity, its longest outage, and its counts of requests.
pub(super) fn encode(tally: &Tally) -> BTreeMap<String, u64> {
    let mut table = BTreeMap::new();
    for (counter, subject, count) in tally.activity.iter() {
        let name = json!(counter);
        let name = name.as_str().expect("a counter is a variant without fields");
        table.insert(format!("{name}/{subject}"), count);
    }
    let requests = [tally.exposure.late_requests, tally.exposure.duplicated_requests];
    for (name, count) in REQUESTS.into_iter().zip(requests) {
        if count > 0 {
            table.insert(name.to_owned(), count);
        }
    }
    if let Some((Outage { lasted, from, until }, seed)) = tally.longest_outage {
        table.extend(
            OUTAGE
                .map(str::to_owned)
                .into_iter()
                .zip([lasted.0, from.0, until.0, seed]),
        );
    }
    table
}

/// The inverse of [`encode`].
pub(super) fn decode(table: &BTreeMap<String, u64>, tally: &mut Tally) {
    for (name, count) in table {
        if let Some((counter, subject)) = name.split_once('/')
            && let Ok(counter) = Counter::deserialize(Value::from(counter))
        {
            counter.add(&mut tally.activity, subject, *count);
        }
    }
    let get = |name: &str| table.get(name).copied().unwrap_or(0);
    [tally.exposure.late_requests, tally.exposure.duplicated_requests] = REQUESTS.map(get);
    let [lasted, from, until, seed] = OUTAGE.map(get);
    let outage = Outage {
        lasted: Duration(lasted),
        from: Time(from),
        until: Time(until),
    };
    tally.longest_outage = (lasted > 0).then_some((outage, seed));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_table_becomes_fields_and_is_written_as_it_was() {
        let stored = json!({
            "late-requests": 2, "duplicated-requests": 3, "test-started/load": 4, "failed/3/linearizable/kv": 5,
            "outage/ns": 6, "outage/from": 7, "outage/until": 13, "outage/seed": 0,
        });
        let table = BTreeMap::deserialize(stored).unwrap();
        let mut tally = Tally::default();
        decode(&table, &mut tally);
        assert_eq!(
            (tally.exposure.late_requests, tally.exposure.duplicated_requests),
            (2, 3)
        );
        assert_eq!(Counter::TestStarted.get(&tally.activity, "load"), 4);
        assert_eq!(Counter::Failed.get(&tally.activity, "3/linearizable/kv"), 5);
        assert_eq!(tally.longest_outage.map(|(outage, _)| outage.until), Some(Time(13)));
        assert_eq!(encode(&tally), table);
    }
}
