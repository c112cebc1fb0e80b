//! Tells the crate its optimisation level, which no `cfg` shows.

fn main() {
    let level = std::env::var_os("OPT_LEVEL").unwrap_or_default();
    println!("cargo::rustc-env=SQUALL_OPT_LEVEL={}", level.display());
    println!("cargo::rerun-if-changed=build.rs");
}
