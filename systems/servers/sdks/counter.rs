//! Counts to 20, and asserts with Antithesis's SDK that it stays below its argument.

#![expect(
    clippy::disallowed_methods,
    reason = "it runs on the simulated Linux, where a sleep is virtual"
)]

use antithesis_sdk::{antithesis_init, assert_always, assert_reachable, assert_sometimes, lifecycle};
use serde_json::json;
use std::thread::sleep;
use std::time::Duration;

fn main() {
    let limit = std::env::args().nth(1).and_then(|limit| limit.parse().ok());
    let limit: u32 = limit.expect("the argument is the limit");
    antithesis_init();
    lifecycle::setup_complete(&json!({}));
    for count in 0..20 {
        sleep(Duration::from_millis(100));
        assert_always!(count < limit, "stays below the limit", &json!({ "count": count }));
        assert_sometimes!(count == 7, "gets to 7");
        assert_sometimes!(count == 70, "gets to 70");
    }
    assert_reachable!("is done");
    sleep(Duration::from_secs(86_400));
}
