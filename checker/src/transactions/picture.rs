//! Draws anomalies, with the transactions of each cycle as a column of boxes and its dependencies as arrows.

use std::fmt::Write;

use super::report::{Anomaly, Link};
use crate::text::escaped;

/// The maximum number of transactions drawn per cycle, and of lines per label.
const LINKS_MAX: usize = 40;
const LINES_MAX: usize = 8;
/// The number of characters per line.
const COLUMNS: usize = 92;
/// Dimensions in pixels: the picture's width, the line height, the left edge of the boxes, and the x position of the
/// arrows.
const WIDTH: usize = 820;
const LINE: usize = 17;
const BOX: usize = 48;
const ARROW: usize = 80;

/// Draws the anomalies of a report as a self-contained SVG file of bounded size.
pub fn picture(anomalies: &[Anomaly]) -> String {
    let mut canvas = Canvas {
        svg: String::new(),
        y: 0,
    };
    for anomaly in anomalies {
        canvas.y += LINE;
        canvas.text(16, "bold", &lines(&format!("{} ({})", anomaly.name, anomaly.about)));
        canvas.y += LINE;
        match &anomaly.cycle[..] {
            [] => canvas.text(BOX, "normal", &lines(&anomaly.sentence)),
            cycle => canvas.cycle(cycle),
        }
        canvas.y += LINE;
    }
    let Canvas { svg, y } = canvas;
    format!(
        r##"<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{y}" font-family="monospace" font-size="12">
<marker id="head" markerWidth="7" markerHeight="6" refX="7" refY="3" orient="auto"><path d="M0 0L7 3L0 6z" fill="context-stroke"/></marker>
<rect width="{WIDTH}" height="{y}" fill="white"/>
{svg}</svg>
"##
    )
}

fn lines(text: &str) -> Vec<String> {
    // Nothing may run over the edge of the picture, so a word that is too long is split.
    let options = textwrap::Options::new(COLUMNS).word_splitter(textwrap::WordSplitter::NoHyphenation);
    let mut lines: Vec<String> = textwrap::wrap(text, options).into_iter().map(String::from).collect();
    if lines.len() > LINES_MAX {
        lines.splice(LINES_MAX - 2..lines.len() - 1, ["…".to_owned()]);
    }
    lines
}

/// A drawing that grows downwards.
struct Canvas {
    svg: String,
    y: usize,
}

impl Canvas {
    fn text(&mut self, x: usize, weight: &str, lines: &[String]) {
        for line in lines {
            self.y += LINE;
            let _ = writeln!(
                self.svg,
                r#"<text x="{x}" y="{}" font-weight="{weight}">{}</text>"#,
                self.y,
                escaped(line)
            );
        }
    }

    fn cycle(&mut self, cycle: &[Link]) {
        let top = self.y;
        for (number, link) in (1..=LINKS_MAX).zip(cycle) {
            let transaction = lines(&format!("T{number}: {}", link.transaction.replace('`', "")));
            let (y, width, height) = (self.y, WIDTH - BOX - 16, transaction.len() * LINE + 10);
            let _ = writeln!(
                self.svg,
                r##"<rect x="{BOX}" y="{y}" width="{width}" height="{height}" rx="5" fill="#f4f6f8" stroke="#59626b"/>"##
            );
            self.text(BOX + 12, "normal", &transaction);
            self.y = y + height + 8;
            self.text(
                ARROW + 14,
                "normal",
                &lines(&format!("{}: {}", link.edge, link.because)),
            );
            self.y += LINE;
            let back = if number == cycle.len() {
                format!("H20V{}H{BOX}", top + 13)
            } else {
                String::new()
            };
            let colour = if link.edge == "rw" { "#c4271b" } else { "#1f6feb" };
            let _ = writeln!(
                self.svg,
                r#"<path d="M{ARROW} {}V{}{back}" fill="none" stroke="{colour}" stroke-width="1.5" marker-end="url(#head)"/>"#,
                y + height,
                self.y
            );
        }
        if cycle.len() > LINKS_MAX {
            self.text(
                BOX,
                "normal",
                &[format!("… and on to T{}, which is before T1", cycle.len())],
            );
        }
    }
}
