//! The trace viewer: one self-contained HTML page that needs no network and no installation.
//!
//! This module turns a trace into HTML. `contents` derives what can be shown, `columns` encodes it, `cut` trims it to
//! the size limit, and `html` assembles the file. The viewer itself is plain JavaScript in `page/`. The page's data is
//! computed in Rust, where it can be tested, and the script only draws.
//!
//! `compare` makes one page of two traces. The script has no dependencies: `axis` places events by time or by number,
//! `diagram` draws with `lives`, `messages`, `density`, `faults`, `tracks` and `clients`, and `link` keeps the state of
//! the view in the URL.
//!
//! Traces are untrusted, so their strings are never treated as markup. Most are embedded as compressed JSON in base64,
//! and the rest are escaped. The scripts put them only into text nodes, and the content security policy allows only our
//! own script, by hash.

mod columns;
mod compare;
mod contents;
mod cut;
mod details;
mod html;
mod lives;
mod origin;
mod remarks;
mod side;
mod streamed;

use crate::chronicle::Chronicle;
use contents::Contents;
use simulator::internal::trace::format::Trace;

/// The default size limit of a page, in bytes.
pub const SIZE_MAX: usize = 5_000_000;
/// The smallest allowed size limit, in bytes. It leaves room for the page's own scripts.
pub const SIZE_LEAST: usize = 300_000;

/// A rendered trace viewer page.
#[derive(Clone, Debug)]
pub struct Page {
    /// The complete HTML file.
    pub html: String,
    /// The number of events in the trace.
    pub events: usize,
    /// The number of events that fit on the page.
    pub shown: usize,
}

/// Renders a trace as a page of at most `size_max` bytes. A limit below [`SIZE_LEAST`] is raised to it.
pub fn page(trace: &Trace, size_max: usize) -> Page {
    Chronicle::new(trace).render_page(size_max)
}

impl Chronicle {
    /// Renders the trace as a page of at most `size_max` bytes, or `SIZE_LEAST` if that is more.
    pub fn render_page(&self, size_max: usize) -> Page {
        let contents = Contents::new(self);
        let frame = html::Frame::new(&contents);
        let room = size_max.max(SIZE_LEAST).saturating_sub(frame.size());
        let (data, keep) = cut::fit(&contents, room);
        let shown = count_kept(&keep);
        Page {
            html: frame.page(&data, shown),
            events: self.events.len(),
            shown,
        }
    }

    /// Renders both traces on one page that opens where they diverge, leaving out events to fit `size_max` bytes.
    pub fn render_comparison(&self, other: &Self, size_max: usize) -> Page {
        let contents = [self, other].map(Contents::new);
        let divergence = compare::divergence(self, other);
        let frame = html::Frame::comparing(&contents[0], compare::head(self, other, divergence));
        let room = size_max.max(SIZE_LEAST).saturating_sub(frame.size());
        let mut room_each = room / 2;
        loop {
            let [keep_a, keep_b] = [0, 1].map(|side: usize| cut::fit(&contents[side], room_each).1);
            let data = cut::packed(&compare::data(&contents, [&keep_a, &keep_b], divergence));
            let shown = count_kept(&keep_a) + count_kept(&keep_b);
            // Each trace fits in its part of the space, but merging adds some overhead. If that is too much, try again
            // with a fifth less, unless there is next to nothing left to cut.
            if data.len() <= room || shown == 0 || room_each < 1_000 {
                return Page {
                    html: frame.page(&data, shown),
                    events: self.events.len() + other.events.len(),
                    shown,
                };
            }
            room_each = room_each / 10 * 8;
        }
    }
}

fn count_kept(keep: &[bool]) -> usize {
    keep.iter().filter(|keep| **keep).count()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{REMARKED, written};

    #[test]
    fn a_page_that_leaves_out_a_change_has_the_whole_state_after_it() {
        let trace = written(&REMARKED, "pass");
        let timeline = Chronicle::new(&trace);
        let remarks = |keep: &[bool]| {
            serde_json::json!(columns::Data::new(&Contents::new(&timeline), keep))["events"]["remarks"].take()
        };
        let all = remarks(&[true; 6]);
        let timer = r#"{"changes":["view: 0 → 1"],"edits":[[["view"],true,"1"]],"log":["WARN vr: late"]}"#;
        assert_eq!(all[1].to_string(), timer);
        assert_eq!(all[2].to_string(), r#"{"own":"crash type=7"}"#);
        assert_eq!(all[4].to_string(), r#"{"whole":null}"#);
        let cut = remarks(&[true, false, false, true, true, true]);
        assert_eq!(
            cut[1].to_string(),
            r#"{"changes":["log[0] = 4"],"whole":{".log":["4"],".view":"1"}}"#
        );
    }
}
