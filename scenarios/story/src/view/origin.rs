//! What a page says of where its run comes from: whether it was shrunk, and whether its command needs a folder.

use serde_json::Value;
use simulator::trace::format::TraceHeader;
use squall_base::text::{counted, grouped};

/// Says that the run is a shrunk one, if it is. The page has the seed of the original, whose failure the reader has
/// probably just seen with other values.
pub(super) fn describe_shrinking(header: &TraceHeader) -> Option<String> {
    let capsule: Value = serde_json::from_str(header.run.as_ref()?.get("capsule")?.as_str()?).ok()?;
    let before = |name: &str| capsule["origin"]["size"][name].as_u64();
    let plan = &capsule["course"];
    let lists = plan["decisions"].as_object().into_iter().flat_map(|it| it.values());
    let events = capsule["outcome"]["events"].as_u64()?;
    let sizes = [
        ("events", events),
        (
            "decisions",
            lists.filter_map(Value::as_array).map(|it| it.len() as u64).sum(),
        ),
        ("nodes", header.nodes.into()),
        ("clients", header.clients.into()),
    ];
    // Even a capsule that was not shrunk lacks the few events in which its seed has skipped a fault.
    let is_smaller = |(name, now): &(&str, u64)| before(name).is_some_and(|before| *now < before - before / 50);
    sizes.iter().any(is_smaller).then_some(format!(
        "This is the shrunk run, with {} of {}. Its values and names may differ from the report's.",
        grouped(events),
        counted(before("events")?, "event")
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
