//! A story's sentences as lines of text.

use super::Sentence;
use crate::timeline::seconds;
use squall_base::text::layout::Layout;
use squall_base::text::style::DIM;
use squall_base::text::{hanging, wrapped};
use std::fmt::Write as _;

/// Renders each sentence with its time, event number and location, wrapped as needed.
pub fn render_sentences(sentences: &[Sentence], layout: Layout) -> String {
    let widest =
        |text: &dyn Fn(&Sentence) -> String| sentences.iter().map(|one| text(one).chars().count()).max().unwrap_or(0);
    let time_width = widest(&|one| seconds(one.t));
    let seq_width = widest(&|one| one.seq.to_string());
    let place_width = widest(&|one| one.place.clone());
    // Further lines begin below the text: after the three columns, four gaps of two spaces and the `#`.
    let indent = time_width + seq_width + place_width + 9;
    let mut text = String::new();
    for one in sentences {
        let room = layout.width.saturating_sub(indent).max(40);
        let mut lines = wrapped(&one.text, room);
        lines.extend(hanging(&one.reported.join("\n"), room).lines().map(str::to_owned));
        let _ = writeln!(
            text,
            "  {DIM}{:>time_width$}  #{:<seq_width$}{DIM:#}  {:<place_width$}  {}",
            seconds(one.t),
            one.seq,
            one.place,
            lines.join(&format!("\n{:indent$}", ""))
        );
    }
    text
}
