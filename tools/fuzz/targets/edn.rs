//! The EDN reader gets through any text, and advances with every form.

#![no_main]

use checker::history::{HistoryError, Place};
use checker::internal::history::edn::Reader;

fn read_forms(text: &str) -> Result<(), HistoryError> {
    let start = Place {
        line: 1,
        column: 1,
        byte: 0,
    };
    let mut reader = Reader::of(text, start)?;
    while reader.peek()?.is_some() {
        let before = reader.offset();
        reader.read()?;
        assert!(reader.offset() > before);
    }
    Ok(())
}

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    if let Err(error) = read_forms(&String::from_utf8_lossy(bytes)) {
        assert!(!error.to_string().is_empty());
    }
});
