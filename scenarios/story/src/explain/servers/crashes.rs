//! Says how a machine of real servers went down, at which disk operation, and what became of its unsynced writes.

use crate::chronicle::Event;
use crate::explain::past::Past;
use crate::explain::phrases::{self, plain};
use crate::timeline::{Row, strikes};
use squall_base::names::DISTURBANCE;

/// Describes the crash in `row`.
pub(super) fn describe(past: Past<'_>, row: Row) -> String {
    let steps = &past.scene.steps;
    let is_at_disk = past.event(row).fields.text("action").as_deref() == Some("crash-at-disk");
    let mut when = String::new();
    if is_at_disk {
        when = name_operation(past, row).unwrap_or_else(|| " during a disk operation".to_owned());
    }
    if steps.members(row).any(|it| past.event(it).kind == "squall:cache-kept") {
        // The page cache is still there, so nothing is lost, and the machine has not crashed.
        return format!("is killed{when}");
    }
    let what = match strikes::find_power_cut(past.scene.timeline, row) {
        Some(strike) => plain(&past.event(strike).fields.text(DISTURBANCE).unwrap_or_default()),
        None => format!("its machine crashes{when}"),
    };
    let effects = steps.effects(row);
    let colon = if effects.is_empty() { "" } else { ": " };
    format!("{what}{colon}{}", effects.join(", and "))
}

/// Names the last disk operation in the step that the crash in `row` has cut short, as the end of a sentence.
fn name_operation(past: Past<'_>, row: Row) -> Option<String> {
    let crash = past.event(row);
    let earlier = (0..row).rev().map(|it| past.event(it));
    let mut at_once = earlier.take_while(|it| it.t == crash.t && it.node == crash.node);
    at_once.find_map(|event| match &*event.kind {
        // A crash may have cut the write short, or have come just after it.
        "write" => Some(format!(" at a write to {}", phrases::name_file(&event.restore())?)),
        "sync" => Some(format!(" as it syncs {}", phrases::name_file(&event.restore())?)),
        "squall:change" => describe_change(event).map(|([_, done], paths)| format!(" after it has {done} {paths}")),
        _ => None,
    })
}

/// Returns the verb of a `squall:change` in the present and in the perfect tense, and its paths.
pub(super) fn describe_change(event: &Event) -> Option<([&'static str; 2], String)> {
    let [from, to] = ["from", "to"].map(|end| event.fields.text(end).map(|path| phrases::show_path(&path)));
    Some(match &*event.fields.text("change")? {
        "create" => (["creates", "created"], to?),
        "remove" => (["removes", "removed"], from?),
        "rename" => (["renames", "renamed"], format!("{} to {}", from?, to?)),
        "exchange" => (["exchanges", "exchanged"], format!("{} and {}", from?, to?)),
        "resize" => (["truncates", "truncated"], to?),
        _ => (["changes", "changed"], to?),
    })
}
