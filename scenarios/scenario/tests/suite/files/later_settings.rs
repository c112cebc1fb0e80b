//! Settings that are newer than stored results.

use super::errors::HEAD;
use raft_kv::known;
use squall_engine::scenario::parse;

#[test]
fn a_later_setting_is_written_unless_it_has_its_default() {
    let read = |text: &str| parse("mine.toml", text, &[], &known()).unwrap();
    for (value, is_written) in [
        (r#""wait""#, false),
        (r#""early""#, true),
        (r#"["early", "wait"]"#, true),
    ] {
        let scenario = read(&format!("{HEAD}[system]\nlease_votes = {value}\n"));
        let text = scenario.to_toml();
        assert_eq!(text.contains(&format!("lease_votes = {value}")), is_written, "{text}");
        assert_eq!(read(&text), scenario);
    }
}
