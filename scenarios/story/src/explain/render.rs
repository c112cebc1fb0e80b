//! A story's sentences as lines of text.

use super::Sentence;
use crate::timeline::seconds;
use squall_base::text::layout::Layout;
use squall_base::text::style::DIM;
use squall_base::text::{hanging, wrapped};
use std::fmt::Write as _;

/// Renders each sentence with its time, event number and location, wrapped as needed.
pub fn render_sentences(sentences: &[Sentence], layout: Layout) -> String {
    let widest = |text: &dyn Fn(&Sentence) -> String| sentences.iter().map(|one| text(one).len()).max().unwrap_or(0);
    let (times, seqs) = (widest(&|one| seconds(one.t)), widest(&|one| one.seq.to_string()));
    let places = widest(&|one| one.place.clone());
    let indent = times + seqs + places + 9;
    let mut text = String::new();
    for one in sentences {
        let room = layout.width.saturating_sub(indent).max(40);
        let parts = one.split_parts();
        let mut lines = wrapped(parts[0], room);
        // The changes of state and each log record begin a line.
        lines.extend(hanging(&parts[1..].join("\n"), room).lines().map(str::to_owned));
        let _ = writeln!(
            text,
            "  {DIM}{:>times$}  #{:<seqs$}{DIM:#}  {:<places$}  {}",
            seconds(one.t),
            one.seq,
            one.place,
            lines.join(&format!("\n{:indent$}", ""))
        );
    }
    text
}
