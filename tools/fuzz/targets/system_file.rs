//! Any text is a system file to which the built-in scenarios can be fitted, or an error that names the file.

#![no_main]

const PATH: &str = "fuzzed.toml";

libfuzzer_sys::fuzz_target!(|text: &str| {
    if let Err(error) = squall_servers::check_system_file(PATH, text) {
        assert!(error.contains(PATH), "{error}");
    }
});
