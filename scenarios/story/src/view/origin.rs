//! What a page says of where its run comes from: whether it was shrunk, and whether its command needs a folder.

use serde_json::Value;
use simulator::trace::format::TraceHeader;
use squall_base::text::{counted, grouped};

/// Says that the run is a shrunk one, if it is. The page has the seed of the original, whose failure the reader has
/// probably just seen with other values.
pub(super) fn describe_shrinking(header: &TraceHeader) -> Option<String> {
    let [before, after] = match header.run.as_ref()?.get("shrunk") {
        Some(events) => [events[0].as_u64()?, events[1].as_u64()?],
        None => infer_shrinking(header)?,
    };
    Some(format!(
        "This is the shrunk run, with {} of {}. Its values and names may differ from the report's.",
        grouped(after),
        counted(before, "event")
    ))
}

/// Returns the events before and after shrinking for a trace of an earlier release, whose header has no `shrunk`. Its
/// capsule has the size of the original run. The capsule is read as plain JSON, since its system may not be at hand.
fn infer_shrinking(header: &TraceHeader) -> Option<[u64; 2]> {
    let capsule: Value = serde_json::from_str(header.run.as_ref()?.get("capsule")?.as_str()?).ok()?;
    let original = &capsule["origin"]["size"];
    let before = original["events"].as_u64()?;
    let after = capsule["outcome"]["events"].as_u64()?;
    // Even a capsule that was not shrunk lacks the few events in which its seed has skipped a fault.
    let is_smaller = after < before - before / 50
        || Some(header.nodes.into()) < original["nodes"].as_u64()
        || Some(header.clients.into()) < original["clients"].as_u64();
    is_smaller.then_some([before, after])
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

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_trace_of_an_earlier_release_is_known_as_shrunk_by_its_capsule() {
        let describe = |nodes, events: u64| {
            let size = json!({ "nodes": 3, "clients": 2, "events": 1_000 });
            let capsule = json!({ "origin": { "size": size }, "outcome": { "events": events } });
            describe_shrinking(&TraceHeader {
                run: Some(json!({ "capsule": capsule.to_string() })),
                ..TraceHeader::new("squall", "calm", 1, nodes, 2)
            })
        };
        assert!(describe(3, 40).unwrap().contains("with 40 of 1,000 events"));
        assert!(describe(2, 1_000).is_some());
        assert_eq!(describe(3, 995), None);
    }
}
