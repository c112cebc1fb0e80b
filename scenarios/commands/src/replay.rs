//! `squall replay`: reruns a recorded run and checks whether it is the same.

use crate::error::{CliError, Done};
use crate::shared::breakpoint::{self, Breakpoint};
use crate::shared::inspect;
use crate::shared::one_run::{self, Outputs};
use crate::shared::publish::publish;
use crate::shared::repeat::{Recorded, RunToRepeat, reject_overrides};
use crate::terminal::options::Global;
use crate::terminal::output::{layout, notice};
use clap::{Args, ValueEnum};
use serde::Serialize;
use simulator::trace::format::{TraceFooter, TraceHeader};
use squall_base::program;
use squall_base::seed::format_seed;
use squall_base::text::layout::Layout;
use squall_base::text::style::BAD;
use squall_engine::internal::capsule::{Capsule, Comparison, Outcome, Size, is_same_digest};
use squall_engine::internal::judge::{Evidence, Policy, judge};
use squall_engine::internal::real_files::{self, Differences};
use squall_report::ci::Suite;
use squall_report::expected::{self, ExpectedOutcome};
use squall_report::run::{ReplayComparison, RunResult};
use squall_run::run::inspection::Moment;
use squall_search::code::Code;
use squall_search::store::rerun::find_difference;
use squall_search::subject::{self, Subject};
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
A capsule is rerun and compared with its recorded outcome: `reproduced` if it fails as before, `gone` if it passes now, and `stale`
if its digest differs, with the point of divergence. The exit code is 0 if it ends as expected. Otherwise it is 97
for `--expect fail`, the code of the failure for `--expect pass`, and 103 for `--expect same`.

A trace is rerun from its header: `same` if the digests are equal, and the exit code of its verdict; `different`
with the first event that differs, and exit code 103. A seed is run as `squall run` does. On its own, it stands for
the open failure that it has had in target/squall, or in the directory that SQUALL_OUT names.

Examples:
  squall replay target/squall/failures/linearizable--kv/capsule.json
  squall replay bug.capsule.json --expect pass         is it fixed?
  squall replay target/squall/failures/linearizable--kv/trace.jsonl.zst
  squall replay bug.capsule.json --break-at 57         stop in a debugger before event 57
  squall replay bug.capsule.json --without 30          does it fail without the fault #30 of its story?
  squall replay bug.capsule.json --system shop.toml --at 2.5s --exec sh
  squall replay 0x3f7 leader-isolation";

const NO_MACHINES: &str = "--exec is for the machines of a system file: give it with --system FILE";

/// Arguments of `squall replay`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ReplayArgs {
    #[command(flatten)]
    run: RunToRepeat,
    /// How a capsule's run must end (default: as recorded in the capsule)
    #[arg(long, value_enum, value_name = "HOW")]
    expect: Option<Expect>,
    /// Stop in gdb or lldb just before a node handles this event; without a debugger, say how to start one
    #[arg(long, value_name = "EVENT", conflicts_with = "trace", value_parser = clap::value_parser!(u64).range(1..))]
    break_at: Option<u64>,
    /// With --break-at and a system file: do not stop, but write each node's files and log, and a core file of each
    /// process, to this new directory
    #[arg(long, value_name = "DIR", requires = "break_at")]
    dump: Option<PathBuf>,
    /// Leave out the faults that have these numbers in the story, and say whether the failure still happens
    #[arg(long, value_name = "EVENT", value_delimiter = ',', value_parser = crate::without::parse_step)]
    without: Vec<u64>,
    /// With a system file: run this command inside the replay, with your input, output and exit code. No further fault
    /// begins, and no file is stored
    #[arg(long, value_name = "COMMAND")]
    #[arg(conflicts_with_all = ["expect", "break_at", "without", "trace", "history", "capsule", "junit", "markdown"])]
    exec: Option<String>,
    /// With --exec: run it before this event, or at this time, as in 57 or 2.5s (default: just before the failure)
    #[arg(long, value_name = "MOMENT", requires = "exec", value_parser = inspect::parse_moment)]
    at: Option<Moment>,
    /// With --exec: run it on this node, or beside this process, and in its image (default: on the tests' machine)
    #[arg(long, value_name = "NODE", requires = "exec")]
    node: Option<String>,
    #[command(flatten)]
    outputs: Outputs,
}

impl ReplayArgs {
    fn prepare_outputs(&self) -> Outputs {
        Outputs {
            breakpoint: self.break_at.map(|event| Breakpoint::new(event, self.dump.clone())),
            ..self.outputs.clone()
        }
    }
}

/// Runs `squall replay`.
pub(crate) fn replay(args: &ReplayArgs, global: &Global) -> Done {
    if let Some(folder) = &args.dump {
        breakpoint::check_dump(folder, global.system())?;
    }
    if !args.without.is_empty() {
        reject_overrides(&args.run, "the file of --without")?;
        let expected = args.expect.map(ExpectedOutcome::from);
        return crate::without::replay_without(
            &args.run.what,
            &args.without,
            expected,
            &args.prepare_outputs(),
            global,
        );
    }
    let recorded = args.run.load(global)?;
    if let Some(command) = &args.exec {
        let (inspector, visit) = inspect::open(recorded, args.at, args.node.clone(), global, NO_MACHINES)?;
        return inspector.exec(&visit, command).map_err(CliError::Usage);
    }
    if args.expect.is_some() && !matches!(recorded, Recorded::Capsule { is_in_trace: false, .. }) {
        return Err(CliError::Usage(
            "--expect is for capsules: a trace or a seed has no expected outcome".to_owned(),
        ));
    }
    match recorded {
        Recorded::Capsule { capsule, .. } => replay_capsule(&capsule, &args.run.what, args, global),
        Recorded::Seed { subject, seed, trace } => match trace {
            Some(ends) => replay_trace(&subject, seed, *ends, args, global),
            None => one_run::run_seed(&subject, seed, &args.prepare_outputs(), global),
        },
    }
}

/// Runs the seed of a trace, and compares the run with that.
fn replay_trace(
    subject: &Subject,
    seed: u64,
    (header, footer): (TraceHeader, TraceFooter),
    args: &ReplayArgs,
    global: &Global,
) -> Done {
    let path = Path::new(&args.run.what);
    notice(
        global,
        &format_args!("seed {}  {}", format_seed(seed), subject.scenario.name),
    );
    let drafts = args.outputs.reports.drafts(global);
    let outputs = Outputs {
        // The trace has its own scenario. Today its name may stand for another, or its seed may draw another.
        replay: path
            .is_file()
            .then(|| subject::format_command("replay", &args.run.what)),
        ..args.prepare_outputs()
    };
    let (report, mut result) = one_run::run_and_record(subject, seed, &outputs, global)?;
    let same = is_same_digest(&result.digest, &footer.digest);
    if footer.verdict == "run/unfinished" {
        notice(
            global,
            &"the recorded run was cut off, so it has no digest to compare with",
        );
    } else {
        result.comparison = Some(ReplayComparison {
            same,
            recorded_digest: footer.digest,
            recorded_verdict: footer.verdict,
            recorded_by: header.tool,
            first_difference: if same {
                None
            } else {
                find_difference(path, subject, report.seed)?
            },
        });
    }
    let suite = result.suite(program::named("squall replay"), subject);
    publish(global, drafts, &result, &suite, || {
        result.rest(global.verbose, layout())
    });
    Ok(result.judge().exit_code())
}

/// Replays a capsule and reports the outcome.
fn replay_capsule(capsule: &Capsule, file: &str, args: &ReplayArgs, global: &Global) -> Done {
    let drafts = args.outputs.reports.drafts(global);
    let outputs = args.prepare_outputs();
    let (replay, files_read) = real_files::collect(|| one_run::replay_and_record(capsule, file, &outputs, global));
    let is_run_same = replay.as_ref().is_ok_and(|(comparison, _)| !comparison.stale);
    let differences = capsule.find_differences(&files_read, is_run_same);
    if replay.is_err() {
        // A run that is stuck has no result in which to name them.
        for line in differences.describe() {
            notice(global, &line);
        }
    }
    let (comparison, result) = replay?;
    let expected = args
        .expect
        .map_or_else(|| capsule.outcome.verdict.into(), ExpectedOutcome::from);
    let missed = expected.missed(&comparison, result.ended());
    let replayed = ReplayResult {
        schema: "squall-replay/1",
        capsule: file,
        size: capsule.size(),
        expected: expected.name(),
        met: missed.is_none(),
        comparison: &comparison,
        differences,
        retry: offer_retry(capsule, file, &comparison),
        run: &result,
    };
    let mut evidence = Evidence::default();
    if let Some(miss) = &missed {
        miss.add_to(&mut evidence);
    }
    let judgement = judge(&evidence, Policy::Particular);
    let word = judgement.headline();
    let now = format!(
        "{}{}",
        comparison.outcome,
        if comparison.stale { ", stale" } else { "" }
    );
    let was = comparison.recorded_signature.as_deref().unwrap_or("pass");
    let suite = Suite {
        name: program::named("squall replay"),
        verdict: format!("{word} {file}  {}: the capsule says {was}", comparison.outcome),
        account: String::new(),
        of: "capsule",
        code: Code::here(Some(&capsule.scenario)),
        cases: vec![expected::case(capsule, file, &now, missed.as_ref(), &result.replay)],
    };
    publish(global, drafts, &replayed, &suite, || {
        replayed.rest(global.verbose, layout())
    });
    Ok(judgement.exit_code())
}

/// The JSON output of `squall replay` for a capsule.
#[derive(Debug, Serialize)]
struct ReplayResult<'a> {
    /// `squall-replay/1`.
    schema: &'static str,
    /// The capsule's path.
    capsule: &'a str,
    size: Size,
    /// The expected outcome: `fail`, `pass` or `same`.
    expected: &'static str,
    /// Whether the expectation was met.
    met: bool,
    /// The comparison of the replay with the recorded run.
    comparison: &'a Comparison,
    /// The real files, the programs and the processor that are not as the recorded run saw them.
    #[serde(flatten)]
    differences: Differences,
    /// The command that searches for the failure near a run which has become another.
    #[serde(skip_serializing_if = "Option::is_none")]
    retry: Option<String>,
    run: &'a RunResult,
}

/// Any change to a program makes another run of its capsule, even one more line in its log. So a pass says little.
fn offer_retry(capsule: &Capsule, file: &str, comparison: &Comparison) -> Option<String> {
    squall_run::run::find_sandbox(&capsule.scenario)?;
    if comparison.outcome != Outcome::Gone || !comparison.stale {
        return None;
    }
    // A sweep keeps a capsule as OUT/failures/SIGNATURE/capsule.json.
    let failures = Path::new(file).ancestors().nth(2).filter(|it| it.ends_with("failures"));
    Some(match failures.and_then(Path::parent) {
        Some(out) => subject::format_command("sweep --failed --out", &Path::new(".").join(out).to_string_lossy()),
        None => subject::format_command("corpus add --expect-pass", file),
    })
}

impl ReplayResult<'_> {
    /// Renders the text that follows the run's heading.
    fn rest(&self, all: bool, layout: Layout) -> String {
        let mut text = self.run.rest(all, layout);
        if let Some((same, differs)) = self.comparison.parts {
            let _ = writeln!(
                text,
                "the first {same} events are the same; by event {differs} the runs differ"
            );
        }
        if let Some(event) = &self.comparison.first_difference {
            let _ = writeln!(text, "after them, now:\n  {event}");
        }
        for line in self.differences.describe() {
            let _ = writeln!(text, "{line}");
        }
        if let Some(retry) = &self.retry {
            text += "this is another run than the recorded one, so it does not show that the failure is gone\n";
            text += &layout.label("retry", std::slice::from_ref(retry));
        }
        if !self.met {
            let missed = match self.expected {
                "fail" if self.retry.is_some() => "the capsule's failure",
                "fail" if self.comparison.outcome == Outcome::Gone => {
                    "the failure again. Other code may only have changed the timing. `sweep --failed` and `corpus add \
                     --expect-pass` search near this run before they call it fixed"
                }
                "fail" => "the capsule's failure",
                "pass" => "a run without a failure",
                _ => "the same events",
            };
            text += &layout.fit(&format!("{BAD}expected{BAD:#}: {missed}\n"), 10);
        }
        text
    }
}

/// How a capsule's run must end.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Expect {
    /// With the capsule's failure
    Fail,
    /// Without a failure
    Pass,
    /// With the capsule's digest: every event is the same
    Same,
}

impl From<Expect> for ExpectedOutcome {
    fn from(expect: Expect) -> Self {
        match expect {
            Expect::Fail => Self::Fail,
            Expect::Pass => Self::Pass,
            Expect::Same => Self::Same,
        }
    }
}
