//! `squall explain`: describes a failure in prose.

use crate::error::{CliError, Done};
use crate::parse;
use crate::shared::args::{self, processors};
use crate::shared::chronicle::read_chronicle;
use crate::terminal::options::Global;
use crate::terminal::output::{self, layout};
use crate::terminal::progress;
use crate::terminal::signals::{self, interruption};
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use indicatif::ProgressBar;
use serde::Serialize;
use simulator::trace::format::TraceFooter;
use squall_base::exit;
use squall_base::text::layout::Layout;
use squall_engine::internal::capsule::is_same_digest;
use squall_report::explanation::{LAST, render_columns, render_end, render_named, render_story};
use squall_report::when::WhenResult;
use squall_search::forks::{self, ForkBudget, ForkObserver, ForkSource};
use squall_search::store::rerun;
use squall_search::subject::format_command;
use squall_story::chronicle::Chronicle;
use squall_story::explain::{self, Explanation, NoSuchEvent, Question, Reported, Sentence};
use std::path::PathBuf;
use std::time::Duration;

const EXAMPLES: &str = "\
By default, shows the violation, the state of every node at that moment, how it happened, and the last events of each node.

Examples:
  squall explain target/squall/failures/read-freshness--stale-read/trace.jsonl.zst
  squall explain small.capsule.json
  squall explain target/squall/failures/g-set--lost --system redis.toml
  squall explain trace.jsonl --lines 300       a longer story
  squall explain trace.jsonl --at 4182         explain a different moment
  squall explain trace.jsonl --why 4182        the messages and timers that set off one event
  squall explain trace.jsonl --follow ord-17   all that has this word, in all services
  squall explain trace.jsonl --columns --legend --last 20
  squall explain trace.jsonl --when            when the failure became inevitable";

/// Arguments of `squall explain`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ExplainArgs {
    /// A trace, a capsule to run for its trace, or a failure directory from a sweep
    #[arg(value_name = "TRACE|CAPSULE", value_parser = args::failure_parser())]
    trace: PathBuf,
    /// Explain this event instead of the failure
    #[arg(long, value_name = "SEQ")]
    at: Option<u64>,
    /// Show only the chain of messages and timers that set off this event, 60 steps at a time; --at also tells how the
    /// nodes got their state
    #[arg(long, value_name = "SEQ", conflicts_with_all = ["at", "columns"])]
    why: Option<u64>,
    /// Tell every operation, request, answer, line of a log and file that has this word
    #[arg(long, value_name = "WORD", value_parser = NonEmptyStringValueParser::new(), conflicts_with_all = ["at", "why", "when", "columns", "lines"])]
    follow: Option<String>,
    /// Find when the failure became inevitable, by forking the run at earlier moments and following random futures
    #[arg(long, conflicts_with_all = ["at", "why", "columns"])]
    when: bool,
    /// With --when: number of futures per moment (default: 100; with a system file, 8 at the moment that is found,
    /// and five times as many if they mostly fail before it too)
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000), requires = "when")]
    futures: Option<u32>,
    /// With --when: stop starting futures after this long
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse::parse_time, requires = "when")]
    time: Duration,
    /// With --when: count a future's failure only up to this much simulated time after the original failure
    #[arg(long, value_name = "TIME", default_value = "250ms", value_parser = parse::parse_time, requires = "when")]
    within: Duration,
    /// With --when: number of threads (default: one per CPU; a system file uses one)
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), requires = "when")]
    jobs: Option<u16>,
    /// Length of the story, in lines of a terminal with 100 columns; the steps that matter least are left out first
    #[arg(long, value_name = "N", default_value_t = explain::LINES as u16, value_parser = clap::value_parser!(u16).range(1..=10_000), conflicts_with_all = ["why", "when"])]
    lines: u16,
    /// Show only the last events of each node, in columns
    #[arg(long)]
    columns: bool,
    /// Explain the symbols in the columns
    #[arg(long)]
    legend: bool,
    /// Number of recent events to show per node
    #[arg(long, value_name = "EVENTS", default_value_t = LAST as u16, value_parser = clap::value_parser!(u16).range(1..=10_000))]
    last: u16,
}

/// Runs `squall explain`.
pub(crate) fn explain(args: &ExplainArgs, global: &Global) -> Done {
    let chronicle = read_chronicle(&args.trace, global)?;
    if args.when {
        return explain_when(args, &chronicle, global);
    }
    if let Some(word) = &args.follow {
        let followed = FollowResult {
            schema: "squall-follow/1",
            word,
            story: chronicle.follow(word),
            cut_messages: chronicle.count_cut_messages(),
        };
        output::result(global, &followed, || followed.text(&chronicle, layout()))?;
        return Ok(exit::PASSED);
    }
    if let Some(seq) = args.why {
        let (chain, more) = chronicle.why(seq).map_err(|error| refuse_event("--why", &error))?;
        let why = WhyResult {
            schema: "squall-why/1",
            chain,
            more,
        };
        output::result(global, &why, || why.text(&chronicle, layout()))?;
        return Ok(exit::PASSED);
    }
    let question = Question {
        at: args.at,
        last: args.last.into(),
    };
    let told = chronicle.explain_within(question, args.lines.into());
    let (explanation, reported) = told.map_err(|error| refuse_event("--at", &error))?;
    let document = ExplainResult {
        explanation: &explanation,
        headline: chronicle.headline(),
        reported: &reported,
        stale: chronicle.stale.as_deref(),
    };
    output::result(global, &document, || {
        if args.columns {
            render_columns(&explanation.columns, args.legend, layout())
        } else {
            let at = args.at.map_or_else(String::new, |at| format!(" --at {at}"));
            let command = |verb: &str| format_command(verb, &args.trace.display().to_string()) + &at;
            render_story(&explanation, &reported, &chronicle, &command, layout())
                + &render_end(&explanation, &reported, &chronicle, args.legend, layout())
        }
    })?;
    Ok(exit::PASSED)
}

fn explain_when(args: &ExplainArgs, chronicle: &Chronicle, global: &Global) -> Done {
    let Some(failed_at) = chronicle.failed_at() else {
        let why = chronicle.cut_short().unwrap_or_else(|| "this run passed".to_owned());
        return Err(CliError::Usage(format!("--when needs a failure, but {why}")));
    };
    let header = &chronicle.header;
    let fork_source = match rerun::read_embedded_capsule(&args.trace, header)? {
        Some(capsule) => ForkSource::Capsule(Box::new(capsule)),
        None => {
            let (subject, seed) = rerun::read_subject(&args.trace, header, global.system())?;
            ForkSource::of_seed(subject, seed)?
        }
    };
    if !fork_source.can_fork() {
        return Err(CliError::Usage(
            "--when forks the run, but the nodes of its system cannot be copied (`System::copy`): omit --when"
                .to_owned(),
        ));
    }
    check_still_fails(&fork_source, &chronicle.footer)?;
    let effort = ForkBudget {
        futures: args.futures.unwrap_or(if fork_source.repeats_runs() { 8 } else { 100 }),
        time: args.time,
        slack: u64::try_from(args.within.as_nanos()).unwrap_or(u64::MAX),
        jobs: args.jobs.map_or_else(processors, usize::from),
    };
    let bar = ForkBar(progress::bar(
        global,
        "{wide_bar} {human_pos}/{human_len} futures  ETA {eta}",
    ));
    let signature = &chronicle.footer.verdict;
    let forks = forks::search_forks(&fork_source, signature, failed_at, effort, &interruption(), &bar);
    bar.0.iter().for_each(ProgressBar::finish_and_clear);
    if forks.incomplete && signals::ended_early().is_none() {
        output::notice(
            global,
            &"the time was up before all futures had been followed: increase --time",
        );
    }
    let when = WhenResult::new(forks, chronicle, failed_at);
    output::result(global, &when, || when.text(layout()))?;
    Ok(signals::ended_early().unwrap_or(exit::PASSED))
}

/// Checks that this build still makes the run that ended with `recorded`. The forks are made with today's code, so the
/// futures of any other run would say nothing about the recorded failure.
fn check_still_fails(fork_source: &ForkSource, recorded: &TraceFooter) -> Result<(), CliError> {
    // The run was stuck or killed its process, and would do the same to this one.
    if recorded.verdict.starts_with("process/") {
        return Ok(());
    }
    let now = fork_source.run();
    if now.failure.is_none() {
        return Err(CliError::Usage(format!(
            "--when needs a failure, but {} is gone: this build passes the recorded run. Omit --when to read what \
             happened then",
            recorded.verdict
        )));
    }
    if !is_same_digest(&now.digest.to_string(), &recorded.digest) {
        output::warn(&"this build gives another run than the recorded one, and the futures are those of the new run");
    }
    Ok(())
}

fn refuse_event(option: &str, error: &NoSuchEvent) -> CliError {
    CliError::Usage(format!("{option}: {error}"))
}

/// The JSON output of `squall explain`.
#[derive(Debug, Serialize)]
struct ExplainResult<'e> {
    #[serde(flatten)]
    explanation: &'e Explanation,
    /// The word that heads the run's result. Unlike `verdict`, it takes in what the scenario expects.
    headline: &'static str,
    #[serde(flatten)]
    reported: &'e Reported,
    /// A warning that the run is not the one that the capsule recorded.
    #[serde(skip_serializing_if = "Option::is_none")]
    stale: Option<&'e str>,
}

/// The JSON output of `squall explain --follow`.
#[derive(Debug, Serialize)]
struct FollowResult<'w> {
    /// `squall-follow/1`.
    schema: &'static str,
    word: &'w str,
    /// The steps that have the word, in order.
    story: Vec<Sentence>,
    /// How many messages are cut or unreadable in the trace, and so were not searched whole.
    cut_messages: u64,
}

impl FollowResult<'_> {
    fn text(&self, chronicle: &Chronicle, layout: Layout) -> String {
        let mut text = if self.story.is_empty() {
            let word = squall_base::plain::line(self.word);
            format!("Nothing in this trace has `{word}` as a whole word, in these very letters.\n")
        } else {
            render_named(&self.story, chronicle, layout)
        };
        if self.cut_messages > 0 {
            text += "Not searched whole: ";
            text += &squall_base::text::counted(self.cut_messages, "message");
            text += " that the trace has cut, or cannot read.\n";
        }
        text
    }
}

/// The JSON output of `squall explain --why`.
#[derive(Debug, Serialize)]
struct WhyResult {
    /// `squall-why/1`.
    schema: &'static str,
    /// The causal chain, earliest cause first.
    chain: Vec<Sentence>,
    /// Whether the chain goes back further than shown.
    more: bool,
}

impl WhyResult {
    fn text(&self, chronicle: &Chronicle, layout: Layout) -> String {
        let more = match self.chain.first() {
            Some(first) if self.more => format!("… `--why {}` goes further back\n", first.seq),
            _ => String::new(),
        };
        format!(
            "{more}{}",
            render_named(&explain::fold_repeats(&self.chain), chronicle, layout)
        )
    }
}

/// The progress bar of `--when`, if one is drawn.
struct ForkBar(Option<ProgressBar>);

impl ForkObserver for ForkBar {
    fn plan(&self, futures: u64) {
        if let Some(bar) = &self.0 {
            bar.set_length(bar.length().unwrap_or(0) + futures);
        }
    }

    fn advance(&self) {
        if let Some(bar) = &self.0 {
            bar.inc(1);
        }
    }
}
