//! The report of a whole campaign: `campaign.html`, a badge and a short text summary.

use crate::campaign;
use crate::html::{POLICY, STYLE, escape, pair_map};
use crate::retried::describe_status;
use checker::internal::sort;
use serde::Serialize;
use squall_base::atomic_file;
use squall_base::file_error::FileError;
use squall_base::notices::{Notices, attempt};
use squall_base::seed::format_seed;
use squall_base::text::layout::Layout;
use squall_base::text::style::{BAD, GOOD};
use squall_base::text::table::Table;
use squall_base::text::{counted, grouped, plural, span};
use squall_engine::internal::pairs::Pairs;
use squall_search::campaign::{FailureStatus, Ledger, NightSummary};
use squall_search::commit;
use squall_search::error::LoadError;
use squall_search::findings::{CampaignFinding, Findings};
use squall_search::night::outlook::Outlook;
use squall_search::store::failures;
use std::fmt::Write as _;
use std::path::Path;

/// The maximum number of nights in the table and the chart. The most recent are shown.
const NIGHTS_MAX: usize = 100;

/// The page and the badge.
struct CampaignPage {
    /// A self-contained page with no scripts and no network requests.
    html: String,
    /// An image for a README.
    badge: String,
}

/// The JSON output of `squall campaign report`.
#[derive(Debug, Serialize)]
pub struct CampaignReport {
    /// `squall-campaign-report/1`.
    schema: &'static str,
    /// All nights, most recent first.
    nights: Vec<NightRow>,
    /// All failures, in order of discovery.
    failures: Vec<FailureRow>,
    #[serde(flatten)]
    outlook: Outlook,
}

/// The statistics for one night.
#[derive(Debug, Serialize)]
struct NightRow {
    /// The night's number, starting at 1.
    night: usize,
    /// The start time.
    began: String,
    /// The commit under test.
    commit: Option<String>,
    /// Whether the night ran to completion.
    is_over: bool,
    runs: u64,
    /// The number of failed runs.
    failed: u64,
    /// The number of failures first found in this night.
    new: u64,
    /// Runs per 1,000 seconds of CPU time; null if not measured.
    runs_per_1000_cpu_seconds: Option<u64>,
    /// The number of situations reached.
    situations: usize,
    /// The number of fault classes that fired.
    fault_classes: usize,
    /// The number of feature pairs covered.
    pairs: usize,
    /// The machine that ran the night; null if unknown.
    host: Option<String>,
}

/// One failure and its current status.
#[derive(Debug, Serialize)]
struct FailureRow {
    /// The violated property and its location.
    signature: String,
    /// The failure's message when it was first found.
    message: String,
    /// The current status.
    now: FailureStatus,
    /// The night that found the failure.
    found: usize,
    /// The last night that saw the failure.
    last: usize,
    /// The number of runs that hit the failure.
    runs: u64,
    /// The scenario that reproduces the failure with `seed`.
    scenario: String,
    seed: String,
    /// The commit that introduced the failure, if it has been bisected.
    since: Option<String>,
}

impl NightRow {
    fn of(ledger: &Ledger, place: usize) -> Self {
        let past: &NightSummary = &ledger.nights[place];
        let total = past.total();
        Self {
            night: place + 1,
            began: past.night.began.clone(),
            commit: past.night.commit.clone(),
            is_over: past.is_over,
            runs: total.runs,
            failed: total.failed,
            new: ledger.known.iter().filter(|known| known.found == place).count() as u64,
            runs_per_1000_cpu_seconds: past
                .cpu_ms
                .filter(|ms| *ms > 0)
                .map(|ms| (total.runs + total.verified).saturating_mul(1_000_000) / ms),
            situations: total.runs_with_situation.iter().filter(|(_, runs)| *runs > 0).count(),
            fault_classes: total.runs_with_fault.iter().filter(|(_, runs)| *runs > 0).count(),
            pairs: total.pairs.reached(),
            host: past.night.host.clone(),
        }
    }
}

impl FailureRow {
    fn of(finding: &CampaignFinding) -> Self {
        let known = &finding.known;
        Self {
            signature: known.failure.signature.clone(),
            message: known.failure.message.clone(),
            now: finding.status(),
            found: known.found + 1,
            last: known.last + 1,
            runs: known.runs,
            scenario: known.run.scenario.clone(),
            seed: format_seed(known.run.seed),
            since: known.since.clone(),
        }
    }
}

impl CampaignReport {
    /// Summarizes all nights so far, with the failures whose records are in `folder`.
    ///
    /// # Errors
    /// Fails if such a record is damaged.
    pub fn read(ledger: &Ledger, folder: &Path, notices: &dyn Notices) -> Result<Self, LoadError> {
        let findings = Findings::at(folder, notices).list_of_campaign(ledger)?;
        Ok(Self {
            schema: "squall-campaign-report/1",
            nights: (0..ledger.nights.len())
                .rev()
                .map(|place| NightRow::of(ledger, place))
                .collect(),
            failures: findings.iter().map(FailureRow::of).collect(),
            outlook: Outlook::of(ledger),
        })
    }

    fn open(&self) -> usize {
        self.failures
            .iter()
            .filter(|failed| failed.now != FailureStatus::Passes)
            .count()
    }

    /// Renders the report for the terminal.
    pub fn text(&self, layout: Layout) -> String {
        let mut text = String::new();
        if !self.failures.is_empty() {
            let mut table = Table::new(4, ["failure", "now", "scenario", "seed", "found", "last", "runs"]);
            for failed in &self.failures {
                let cells = [
                    failed.signature.clone(),
                    describe_status(failed.now).to_owned(),
                    failed.scenario.clone(),
                    failed.seed.clone(),
                ];
                let numbers = [
                    format!("night {}", failed.found),
                    format!("night {}", failed.last),
                    grouped(failed.runs),
                ];
                table.row(cells.into_iter().chain(numbers));
            }
            text += &(table.text() + "\n");
        }
        let runs: u64 = self.nights.iter().map(|night| night.runs).sum();
        let open = match self.open() {
            0 => format!("{GOOD}nothing is open{GOOD:#}"),
            1 => format!("{BAD}1 failure is open{BAD:#}"),
            open => format!("{BAD}{open} failures are open{BAD:#}"),
        };
        let nights = self.nights.len();
        let nights = format!("{nights} night{}", plural(nights as u64));
        text += &layout.label("campaign", &[nights, counted(runs, "run"), open]);
        text + &campaign::render_outlook(&self.outlook, layout)
    }
}

/// Renders the page and badge of the campaign in `folder`.
fn render_page(standing: &CampaignReport, ledger: &Ledger, folder: &Path) -> CampaignPage {
    let runs: u64 = standing.nights.iter().map(|night| night.runs).sum();
    let open = standing.open();
    let (mood, title) = match open {
        0 => ("good", "Nothing is open".to_owned()),
        1 => ("bad", "1 failure is open".to_owned()),
        _ => ("bad", format!("{open} failures are open")),
    };
    let mut html = format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"{POLICY}\">\n\
         <title>{title} · Squall</title>\n<style>{STYLE}</style>\n<h1 class=\"{mood}\">{title}</h1>\n"
    );
    let _ = writeln!(
        html,
        "<p class=\"soft\">{} in {}</p>",
        counted(runs, "run"),
        counted(standing.nights.len() as u64, "night")
    );
    for words in standing.outlook.sentences() {
        let mut letters = words.chars();
        let first = letters.next().into_iter().flat_map(char::to_uppercase);
        let _ = writeln!(html, "<p>{}.</p>", escape(&first.chain(letters).collect::<String>()));
    }
    html += &standing.failed(folder);
    html += &standing.chart();
    html += &standing.nights(ledger);
    let mut pairs = Pairs::default();
    ledger.nights.iter().for_each(|past| pairs.merge(&past.total().pairs));
    html += &pair_map(&pairs, &|_| true);
    html += "</html>\n";
    CampaignPage {
        html,
        badge: badge(open, runs),
    }
}

impl CampaignReport {
    fn failed(&self, folder: &Path) -> String {
        if self.failures.is_empty() {
            return String::new();
        }
        let mut html = "<h2>Failures</h2>\n<div class=\"wide\"><table><thead><tr><th>failure</th><th>now</th><th>found</th><th>last seen</th>\
                        <th>runs</th><th>scenario</th><th>seed</th><th>introduced by</th><th></th></tr></thead>\n"
            .to_owned();
        // Open failures come first, newest first.
        let mut failures: Vec<&FailureRow> = self.failures.iter().collect();
        sort::by_any_key(&mut failures, |failed| {
            (failed.now == FailureStatus::Passes, std::cmp::Reverse(failed.found))
        });
        for failed in failures {
            let mood = if failed.now == FailureStatus::Passes {
                "good"
            } else {
                "bad"
            };
            let name = failures::folder_name(&failed.signature);
            let link = |file: &str, about: &str| {
                let path = Path::new("failures").join(&name).join(file);
                let is_there = folder.join(&path).is_file();
                is_there.then(|| format!("<a href=\"{}\">{about}</a>", escape(&path.display().to_string())))
            };
            let links = [
                link(failures::PAGE, "view"),
                link("capsule.json", "the shrunk run"),
                link("summary.md", "summary"),
            ];
            let links: Vec<String> = links.into_iter().flatten().collect();
            let since = failed.since.as_deref().map_or_else(|| "–".to_owned(), commit::short);
            let _ = writeln!(
                html,
                "<tr><th title=\"{}\">{}</th><td class=\"{mood}\">{}</td><td>night {}</td><td>night {}</td><td>{}</td><td>{}</td><td>{}</td>\
                 <td>{}</td><td>{}</td></tr>",
                escape(&failed.message),
                escape(&failed.signature),
                describe_status(failed.now),
                failed.found,
                failed.last,
                grouped(failed.runs),
                escape(&failed.scenario),
                failed.seed,
                escape(&since),
                links.join(" · ")
            );
        }
        html + "</table></div>\n"
    }

    /// Renders a bar chart of runs per night, with the number of new failures above each bar.
    fn chart(&self) -> String {
        const WIDTH: usize = 14;
        const HEIGHT: u64 = 80;
        let shown: Vec<&NightRow> = self.nights.iter().take(NIGHTS_MAX).rev().collect();
        let most = shown.iter().map(|night| night.runs).max().unwrap_or(0).max(1);
        let mut svg = format!(
            "<h2>Nights</h2>\n<p class=\"soft\">Runs per night; the numbers count new failures.</p>\n\
             <svg viewBox=\"0 0 {} {}\" height=\"{}\" role=\"img\" aria-label=\"runs by night\">",
            (shown.len() * WIDTH).max(1),
            HEIGHT + 14,
            HEIGHT + 14
        );
        for (place, night) in shown.iter().enumerate() {
            // Round up so that a single run is visible.
            let height = (u128::from(night.runs) * u128::from(HEIGHT)).div_ceil(u128::from(most)) as u64;
            let (x, y) = (place * WIDTH, 14 + HEIGHT - height);
            let _ = write!(
                svg,
                "<rect x=\"{}\" y=\"{y}\" width=\"{}\" height=\"{height}\"><title>night {}: {}, {} failed</title></rect>",
                x + 1,
                WIDTH - 2,
                night.night,
                counted(night.runs, "run"),
                grouped(night.failed)
            );
            if night.new > 0 {
                let _ = write!(
                    svg,
                    "<text x=\"{}\" y=\"{}\" text-anchor=\"middle\">{}</text>",
                    x + WIDTH / 2,
                    y - 3,
                    night.new
                );
            }
        }
        svg + "</svg>\n"
    }

    fn nights(&self, ledger: &Ledger) -> String {
        let mut html = "<div class=\"wide\"><table><thead><tr><th>night</th><th>began</th><th>commit</th><th>runs</th><th>failed</th><th>new</th>\
                        <th>fault classes</th><th>situations</th><th>pairs of features</th><th>runs per CPU second</th>\
                        <th>took</th><th>machine</th></tr></thead>\n"
            .to_owned();
        for night in self.nights.iter().take(NIGHTS_MAX) {
            let commit = night.commit.as_deref().map_or_else(|| "–".to_owned(), commit::short);
            let rate = night.runs_per_1000_cpu_seconds;
            let rate = rate.map_or_else(
                || "–".to_owned(),
                |rate| match rate {
                    ..1_000 => format!("0.{rate:03}"),
                    _ => format!("{}.{}", grouped(rate / 1000), rate % 1000 / 100),
                },
            );
            let took = span(u128::from(ledger.nights[night.night - 1].wall_ms) * 1_000_000);
            let _ = writeln!(
                html,
                "<tr><th>{}{}</th><td>{}</td><td>{}</td><td>{}</td><td>{}</td><td>{}</td><td>{}</td>\
                 <td>{}</td><td>{}</td><td>{rate}</td><td>{took}</td><td>{}</td></tr>",
                night.night,
                if night.is_over { "" } else { " (cut short)" },
                escape(&night.began),
                escape(&commit),
                grouped(night.runs),
                grouped(night.failed),
                grouped(night.new),
                night.fault_classes,
                night.situations,
                night.pairs,
                escape(night.host.as_deref().unwrap_or("–"))
            );
        }
        html += "</table></div>\n";
        if self.nights.len() > NIGHTS_MAX {
            let _ = writeln!(
                html,
                "<p class=\"soft\">{} earlier nights are in campaign.jsonl.</p>",
                self.nights.len() - NIGHTS_MAX
            );
        }
        html
    }
}

/// Renders a badge such as `squall | 1.2M runs, 0 open`.
fn badge(open: usize, runs: u64) -> String {
    const LETTER: usize = 7;
    const MARGIN: usize = 12;
    let count = match runs {
        0..10_000 => grouped(runs),
        10_000..10_000_000 => format!("{}k", grouped(runs / 1_000)),
        _ => format!("{}M", grouped(runs / 1_000_000)),
    };
    let said = format!("{count} runs, {open} open");
    let colour = if open == 0 { "#1a7f37" } else { "#c4271b" };
    let left = "squall".len() * LETTER + MARGIN;
    let right = said.len() * LETTER + MARGIN;
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{}\" height=\"20\" role=\"img\" aria-label=\"squall: {said}\">\
         <rect width=\"{left}\" height=\"20\" fill=\"#444c56\"/><rect x=\"{left}\" width=\"{right}\" height=\"20\" fill=\"{colour}\"/>\
         <g fill=\"#fff\" font-family=\"Verdana,sans-serif\" font-size=\"11\" text-anchor=\"middle\"><text x=\"{}\" y=\"14\">squall</text>\
         <text x=\"{}\" y=\"14\">{said}</text></g></svg>\n",
        left + right,
        left / 2,
        left + right / 2
    )
}

/// Writes the HTML report and the badge next to the ledger, and reports the page's path.
pub fn write_page(standing: &CampaignReport, ledger: &Ledger, folder: &Path, notices: &dyn Notices) {
    let page = render_page(standing, ledger, folder);
    let written = attempt(notices, || {
        let write = |name: &str, text: &str| {
            let path = folder.join(name);
            atomic_file::write(&path, text.as_bytes()).map_err(|error| FileError::Unwritable { path, error })
        };
        write("badge.svg", &page.badge)?;
        write("campaign.html", &page.html)
    });
    if let Some(path) = written {
        notices.notice(&format_args!("campaign    {}", path.display()));
    }
}
