//! The lines that programs have printed, sorted into kinds, so that a story can show the few that are unusual.
//!
//! Nothing here knows a server. A line is of the same *kind* as another if only their numbers and names differ. It is
//! *routine* if one of its kind was printed during the start-up. For a Tokio service, that ends with the first fault or
//! operation.

use super::past::Past;
use crate::lookup::LookupMap;
use crate::timeline::{Row, faults};
use checker::internal::sort;
use simulator::trace::LogLevel;
use squall_base::log_lines::{is_warning, to_pattern};
use squall_base::text::grouped;

/// The target of the lines of a Tokio service or of its binary.
const PRINTED: &str = "printed";
/// The most characters of a line that are shown.
pub(crate) const SHOWN_MAX: usize = 200;
/// A word of hexadecimal digits is cut to the first length if it has more than the second.
const HEX_SHOWN: usize = 6;
const HEX_MAX: usize = 11;
/// How many rare warnings a story that is told in steps points to.
const LEADS_MAX: usize = 4;

pub(crate) struct Printed {
    /// The first event of the step in which it was printed.
    pub row: Row,
    pub lane: usize,
    /// The name of the process, unless that is unknown.
    pub process: Option<String>,
    pub text: String,
    /// The number of its kind.
    pub kind: usize,
    pub is_warning: bool,
    pub is_routine: bool,
    /// How many lines of its kind its node has printed, and whether it is the first of them.
    pub count: usize,
    pub is_first: bool,
}

/// Returns all lines up to the explained event. With `is_of_servers`, every record is one.
pub(crate) fn list(past: Past<'_>, is_of_servers: bool) -> Vec<Printed> {
    let timeline = past.scene.timeline;
    let first_fault = faults::list_bands(timeline).first().map(|band| band.row);
    let first_call = past.scene.operations.list.first().map(|operation| operation.call);
    // The servers of a system file start before the trace does, so their host says it by the level.
    let start_up_ends = first_fault.into_iter().chain(first_call).min();
    let start_up_ends = start_up_ends.filter(|_| !is_of_servers).unwrap_or(0);
    // For each pattern, the number of its kind, and whether that is routine.
    let mut kinds: LookupMap<String, (usize, bool)> = LookupMap::default();
    let mut counts: LookupMap<(usize, usize), usize> = LookupMap::default();
    let mut lines = Vec::new();
    for row in 0..=past.scene.steps.end(past.focus) {
        let Some(lane) = timeline.lane_of(past.event(row)) else {
            continue;
        };
        let mut records = past.event(row).log_records().into_iter().peekable();
        while let Some(record) = records.next() {
            let next_text = records.peek().map_or("", |next| &next.text);
            if !is_of_servers && record.target != PRINTED || is_frame(&record.text, next_text) {
                continue;
            }
            let next = (kinds.len(), row < start_up_ends);
            let (kind, is_of_start_up) = *kinds.entry(to_pattern(&record.text)).or_insert(next);
            let count = counts.entry((lane, kind)).or_default();
            *count += 1;
            lines.push(Printed {
                row,
                lane,
                kind,
                is_warning: is_warning(&record.text),
                is_routine: is_of_start_up || record.level >= LogLevel::Debug,
                count: 0,
                is_first: *count == 1,
                process: is_of_servers.then_some(record.target),
                text: record.text,
            });
        }
    }
    for line in &mut lines {
        line.count = counts.get(&(line.lane, line.kind)).copied().unwrap_or(0);
    }
    lines
}

/// Returns whether a line belongs to a stack of Go, Java or Python. Those would push out the lines that say what
/// has happened.
fn is_frame(line: &str, next: &str) -> bool {
    let is_place_in_go = |line: &str| line.starts_with('\t') && line.contains(".go:");
    // Python prints a line of code for each frame, and may underline a part of it.
    let is_underline = |line: &str| line.contains('^') && line.chars().all(|it| " ^~".contains(it));
    let is_code_of_python = line.starts_with("    ") && (next.starts_with("  File \"") || is_underline(next));
    is_underline(line)
        || is_code_of_python
        || line.starts_with("goroutine ")
        || line.starts_with("\tat ")
        || is_place_in_go(line)
        || is_place_in_go(next)
}

impl Printed {
    /// Returns the line as a story shows it.
    pub(crate) fn describe(&self) -> String {
        let text = shorten_hex(remove_time(self.text.trim()));
        let mut shown: String = text.chars().take(SHOWN_MAX).collect();
        if shown.len() < text.len() {
            shown.push('…');
        }
        self.attribute(&shown)
    }

    /// Puts the name of the process before a part of the line.
    pub(crate) fn attribute(&self, part: &str) -> String {
        let shown = part.replace(char::is_control, " ");
        match &self.process {
            Some(process) => format!("{}: {shown}", super::phrases::plain(process)),
            None => shown,
        }
    }

    /// The same, with how often its node has printed its like.
    pub(crate) fn describe_with_count(&self) -> String {
        match self.count {
            1 => self.describe(),
            count => format!("{} (one of {} like it)", self.describe(), grouped(count as u64)),
        }
    }
}

/// Returns sentences that point to the rarest warnings that the nodes of a Tokio service have printed.
pub(crate) fn point_to_warnings(past: Past<'_>) -> Vec<String> {
    let is_of_servers = false;
    let mut warnings = list(past, is_of_servers);
    warnings.retain(|line| line.is_warning && line.is_first && !line.is_routine);
    let all_of_kind = |kind: usize| -> usize {
        let of_kind = warnings.iter().filter(|line| line.kind == kind);
        of_kind.map(|line| line.count).sum()
    };
    let mut rarest: Vec<&Printed> = Vec::new();
    for line in &warnings {
        if rarest.iter().all(|other| other.kind != line.kind) {
            rarest.push(line);
        }
    }
    sort::by_any_key(&mut rarest, |line| all_of_kind(line.kind));
    rarest.truncate(LEADS_MAX);
    sort::by_any_key(&mut rarest, |line| line.row);
    let point = |line: &&Printed| {
        let (seq, who) = (past.event(line.row).seq, past.name(line.lane));
        format!("#{seq}: {who} warns: {}", line.describe_with_count())
    };
    rarest.iter().map(point).collect()
}

/// Removes the date and the time of day from the start of a line. A story has a time of its own.
fn remove_time(line: &str) -> &str {
    const WORDS_MAX: usize = 6;
    let mut end = 0;
    for word in line.split_inclusive(' ').take(WORDS_MAX) {
        end += word.len();
        let is_time = word.as_bytes().windows(8).any(|part| {
            matches!(part, [a, b, b':', c, d, b':', e, f] if [a, b, c, d, e, f].iter().all(|it| it.is_ascii_digit()))
        });
        // In a line of JSON, the time is one field of many.
        if is_time && !word.contains('"') && end < line.len() {
            return line[end..].trim_start();
        }
        // A word of the message. Shorter ones are months, days and levels.
        if word.len() > 6 && !word.contains(char::is_numeric) {
            break;
        }
    }
    line
}

/// Shortens hashes and IDs, whose first digits tell them apart as well.
fn shorten_hex(line: &str) -> String {
    let mut shortened = String::new();
    for part in line.split_inclusive(|it: char| !it.is_ascii_alphanumeric()) {
        let word = part.trim_end_matches(|it: char| !it.is_ascii_alphanumeric());
        let is_hex = word.bytes().all(|it| it.is_ascii_hexdigit()) && word.contains(char::is_alphabetic);
        if is_hex && word.len() > HEX_MAX {
            shortened.extend([&word[..HEX_SHOWN], "…", &part[word.len()..]]);
        } else {
            shortened.push_str(part);
        }
    }
    shortened
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_loses_its_time_and_the_tails_of_its_hashes() {
        let of_redis =
            "5000001:S 01 Jan 2027 00:00:38.868 # Setting ID to 95b68f49c5e67fe251f9, offset 123456789012345";
        assert_eq!(
            shorten_hex(remove_time(of_redis)),
            "# Setting ID to 95b68f…, offset 123456789012345"
        );
        for kept in [
            "expired at 12:00:03 today",
            r#"{"ts":"2027-01-01T00:00:03Z", "msg":"slow"}"#,
        ] {
            assert_eq!(remove_time(kept), kept);
        }
    }
}
