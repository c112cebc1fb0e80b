/// Returns whether the fix of `bug` is on. The environment variable `UNFIXED` names the one that is off, or is `all`.
fn is_fixed(bug: &str) -> bool {
    static UNFIXED: std::sync::OnceLock<String> = std::sync::OnceLock::new();
    let unfixed = UNFIXED.get_or_init(|| std::env::var("UNFIXED").unwrap_or_default());
    unfixed != bug && unfixed != "all"
}
