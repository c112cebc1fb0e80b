//! What a page says of where its run comes from: whether it was shrunk, and whether its command needs a folder.

use serde_json::Value;
use simulator::trace::format::TraceHeader;
use squall_base::text::{counted, grouped};

/// Says that the run is a shrunk one, if it is. The page has the seed of the original, whose failure the reader has
/// probably just seen with other values.
pub(super) fn describe_shrinking(header: &TraceHeader) -> Option<String> {
    let events = header.run.as_ref()?.get("shrunk")?;
    Some(format!(
        "This is the shrunk run, with {} of {}. Its values and names may differ from the report's.",
        grouped(events[1].as_u64()?),
        counted(events[0].as_u64()?, "event")
    ))
}

/// Returns whether the command that repeats the `run` of a header names a file by a relative path.
pub(super) fn has_relative_paths(run: &Value) -> bool {
    let scenario = run["name"].as_str().filter(|name| name.contains(['.', '/']));
    let options = run["options"].as_array().into_iter().flatten();
    let files = options.filter(|pair| pair[0] == "system" || pair[0] == "program");
    let mut paths = files
        .filter_map(|pair| pair[1].as_str())
        .chain(run["file"].as_str().or(scenario));
    paths.any(|path| !path.starts_with('/'))
}
