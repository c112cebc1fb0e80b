//! `squall view`: a trace as one HTML page.

use crate::error::{CliError, Done};
use crate::parse;
use crate::shared::args;
use crate::shared::chronicle::read_chronicle;
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::Args;
use serde::Serialize;
use squall_base::file_error::FileError;
use squall_base::text::grouped;
use squall_base::{atomic_file, exit};
use squall_search::store::draft::Draft;
use squall_story::timeline;
use squall_story::view::{SIZE_LEAST, SIZE_MAX};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const EXAMPLES: &str = "\
The page needs no network and no other file. It shows the whole run, or says what it leaves out.

Examples:
  squall view target/squall/failures/read-freshness--stale-read/trace.jsonl.zst --open
  squall view trace.jsonl -o run.html --max-size 20MB
  squall view before.jsonl.zst --compare after.jsonl.zst -o both.html      two runs side by side, from where they diverge";

/// Arguments of `squall view`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ViewArgs {
    /// A trace, a capsule to run for its trace, or a failure directory from a sweep
    #[arg(value_name = "TRACE|CAPSULE", value_parser = args::failure_parser())]
    trace: PathBuf,
    /// Output file, or `-` for standard output (default: next to the trace, with a number if that name is taken)
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// A second trace or capsule, shown below the first on the same time axis
    #[arg(long, value_name = "TRACE", value_parser = args::failure_parser())]
    compare: Option<PathBuf>,
    /// Open the page in a browser
    #[arg(long)]
    open: bool,
    /// Maximum page size (5000000, 20MB); events farthest from the failure are dropped first
    #[arg(long, value_name = "SIZE", default_value_t = SIZE_MAX as u64, value_parser = parse_size)]
    max_size: u64,
}

fn parse_size(text: &str) -> Result<u64, String> {
    let size = parse::parse_size(text)?;
    let range = SIZE_LEAST as u64..=1_000_000_000;
    range
        .contains(&size)
        .then_some(size)
        .ok_or_else(|| format!("a page has {} to {} bytes", range.start(), range.end()))
}

/// Runs `squall view`.
pub(crate) fn view(args: &ViewArgs, global: &Global) -> Done {
    let trace = read_chronicle(&args.trace, global)?;
    let other = match &args.compare {
        Some(path) => Some(read_chronicle(path, global)?),
        None => None,
    };
    let output = args.output.clone().unwrap_or_else(|| beside(&args.trace));
    let draft = (output != Path::new("-")).then(|| Draft::named(&output)).transpose()?;
    if draft.is_none() && args.open {
        return Err(CliError::Usage("--open needs a file: leave out `-o -`".to_owned()));
    }
    let size_max = usize::try_from(args.max_size).unwrap_or(usize::MAX);
    let page = match &other {
        None => trace.render_page(size_max),
        Some(other) => trace.render_comparison(other, size_max),
    };
    let Some(draft) = draft else {
        output::raw(page.html.as_bytes())?;
        return Ok(exit::PASSED);
    };
    let path = if args.output.is_some() {
        draft.write(|out| out.write_all(page.html.as_bytes()))?
    } else {
        // The draft has only shown that the folder can be written to. A page that is there may be of another failure.
        drop(draft);
        let folder = output.parent().unwrap_or(Path::new(""));
        let stem = output.file_stem().unwrap_or_default().to_string_lossy();
        atomic_file::write_numbered(folder, &stem, ".html", page.html.as_bytes())
            .map_err(|error| FileError::not_creatable(&output, error))?
    };
    let result = ViewResult {
        schema: "squall-view/1",
        page: path.display().to_string(),
        bytes: page.html.len(),
        events: page.events,
        shown: page.shown,
        cut_short: [Some(&trace), other.as_ref()]
            .into_iter()
            .flatten()
            .find_map(|trace| timeline::cut_short(&trace.footer, trace.seq_max())),
    };
    output::result(global, &result, || result.text())?;
    if args.open {
        open(&path, global);
    }
    Ok(exit::PASSED)
}

/// Returns the default page path: the trace's path with its extensions replaced by `.html`.
fn beside(trace: &Path) -> PathBuf {
    let name = trace.file_name().unwrap_or_default().to_string_lossy();
    let stem = strip_ending(
        strip_ending(&name, &[".zst", ".gz"]),
        &[".jsonl", ".capsule.json", ".json"],
    );
    trace.with_file_name(format!("{stem}.html"))
}

/// Returns `name` without the first of `endings` that it has, in any letter case.
fn strip_ending<'a>(name: &'a str, endings: &[&str]) -> &'a str {
    let lower = name.to_ascii_lowercase();
    let stem = endings.iter().find_map(|ending| lower.strip_suffix(ending));
    &name[..stem.map_or(name.len(), str::len)]
}

/// Asks the desktop to open a file. If that fails, prints a notice rather than an error.
fn open(path: &Path, global: &Global) {
    let opener = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
    let mut command = Command::new(opener);
    let started = command
        .arg(path)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status();
    if !started.is_ok_and(|status| status.success()) {
        output::notice(
            global,
            &format_args!(
                "`{opener}` could not open the page; open {} in a browser",
                path.display()
            ),
        );
    }
}

/// The JSON output of `squall view`.
#[derive(Debug, Serialize)]
struct ViewResult {
    /// `squall-view/1`.
    schema: &'static str,
    /// The path of the page.
    page: String,
    /// The size of the page.
    bytes: usize,
    /// The number of trace lines.
    events: usize,
    /// How many of them are on the page.
    shown: usize,
    /// A sentence that says where the trace ends, if it is truncated.
    cut_short: Option<String>,
}

impl ViewResult {
    fn text(&self) -> String {
        let lines = grouped(self.events as u64);
        let shown = match self.events - self.shown {
            // `run` counts the events without their effects, and a trace does not record that number.
            0 => format!("all {lines} events and effects (trace lines)"),
            _ => format!(
                "{} of {lines} trace lines: --max-size makes room for more",
                grouped(self.shown as u64)
            ),
        };
        let cut_short = self.cut_short.as_ref().map(|sentence| format!("{sentence}\n"));
        format!(
            "{}  {} bytes, {shown}\n{}",
            self.page,
            grouped(self.bytes as u64),
            cut_short.unwrap_or_default()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_lies_beside_its_trace() {
        assert_eq!(beside(Path::new("a/trace.jsonl.zst")), Path::new("a/trace.html"));
        assert_eq!(beside(Path::new("run.jsonl")), Path::new("run.html"));
        assert_eq!(beside(Path::new("a/x.capsule.json")), Path::new("a/x.html"));
        assert_eq!(beside(Path::new("X.Capsule.JSON.gz")), Path::new("X.html"));
        assert_eq!(beside(Path::new("odd")), Path::new("odd.html"));
    }
}
