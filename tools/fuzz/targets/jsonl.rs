//! Any bytes are a history or an error, and a history in JSON Lines that is written can be read again.

#![no_main]

use checker::history::{Format, History, ReadOptions};
use checker::internal::history::jsonl;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    match History::read_as(bytes, &ReadOptions::default()) {
        Err(error) => assert!(!error.to_string().is_empty()),
        // No operations make an empty file, which is refused.
        Ok((history, format)) if history.is_empty() || format != Format::JsonLines => {}
        Ok((history, _)) => {
            let mut written = Vec::new();
            jsonl::write(&history, &mut written).expect("memory can be written");
            let again = History::read(&written[..]).expect("what we write can be read");
            assert_eq!(again.len(), history.len());
        }
    }
});
