//! Tables of text, aligned by characters.

use crate::text::style::DIM;
use std::fmt::Write as _;

/// A text table with a header. The first `left` columns are left-aligned and the rest right-aligned.
#[derive(Debug)]
pub struct Table {
    left: usize,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// Creates a table with the given header.
    pub fn new<T: Into<String>>(left: usize, head: impl IntoIterator<Item = T>) -> Self {
        Self {
            left,
            rows: vec![head.into_iter().map(Into::into).collect()],
        }
    }

    /// Adds a row, which must have as many cells as the header.
    pub fn row<T: Into<String>>(&mut self, cells: impl IntoIterator<Item = T>) {
        let cells: Vec<String> = cells.into_iter().map(Into::into).collect();
        assert_eq!(
            cells.len(),
            self.rows[0].len(),
            "every row of a table has as many cells as its header"
        );
        self.rows.push(cells);
    }

    /// Renders the table.
    pub fn text(&self) -> String {
        let all = 0..self.rows[0].len();
        let column_width = |column: usize| {
            self.rows
                .iter()
                .map(|row: &Vec<String>| row[column].chars().count())
                .max()
                .unwrap_or(0)
        };
        let widths: Vec<usize> = all.map(column_width).collect();
        let mut text = String::new();
        for (number, row) in self.rows.iter().enumerate() {
            let mut line = String::new();
            for (column, (cell, width)) in row.iter().zip(&widths).enumerate() {
                let gap = if column == 0 { "" } else { "  " };
                let _ = if column < self.left {
                    write!(line, "{gap}{cell:<width$}")
                } else {
                    write!(line, "{gap}{cell:>width$}")
                };
            }
            let line = line.trim_end();
            let _ = if number == 0 {
                writeln!(text, "{DIM}{line}{DIM:#}")
            } else {
                writeln!(text, "{line}")
            };
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::style::strip_str;

    #[test]
    fn a_table_is_aligned_by_characters() {
        let mut table = Table::new(1, ["name", "count"]);
        table.row(["a", "5"]);
        table.row(["größte …", "1,000"]);
        let plain = strip_str(&table.text()).to_string();
        assert_eq!(plain, "name      count\na             5\ngrößte …  1,000\n");
    }
}
