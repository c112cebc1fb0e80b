//! `squall sweep`: many seeds of many scenarios.

mod failed;
mod left_out;
mod order;

use crate::error::{CliError, Done};
use crate::parse;
use crate::shared::args::{AutoShrinkArgs, Changes, IsolateArgs, notice_single_seed, processors};
use crate::shared::ending::EndedSweep;
use crate::shared::publish::{Reports, announce};
use crate::terminal::options::Global;
use crate::terminal::output;
use crate::terminal::progress::SweepDisplay;
use crate::terminal::signals::{self, interruption};
use clap::Args;
use squall_base::text::{counted, grouped};
use squall_engine::internal::judge::{Evidence, Judgement, Policy, judge, list_omissions};
use squall_report::sweep::circumstances::Circumstances;
use squall_run::binding;
use squall_run::run::find_own_workload;
use squall_scenario::scenario::Scenario;
use squall_search::findings::{Findings, OUT_DEFAULT};
use squall_search::shard::Shard;
use squall_search::store::header::{Header, SweepRules, VERIFY_DEFAULT};
use squall_search::store::journal::{Journal, JournalContents};
use squall_search::subject::Subject;
use squall_search::sweep::journal::Record;
use squall_search::sweep::{Seeds, Sweep, SweepState, resume};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The number of seeds per scenario if neither `--seeds` nor `--time` is given.
const SEEDS_DEFAULT: u64 = 1000;

/// The default number of failure signatures that stops a sweep.
const MAX_FAIL_DEFAULT: usize = 1;

const EXAMPLES: &str = "\
Examples:
  squall sweep                                     every built-in scenario, seeds 0..1000 of each
  squall sweep --system redis.toml                 the real servers of a system file; see `squall new server`
  squall sweep storm calm --seeds 5000+1000 -j 4   two scenarios, seeds 5000 to 5999
  squall sweep --time 60s                          a minute, most of it for the scenarios that find most bugs
  squall sweep storm --bug E7 --out found          a planted bug; failures go to found/
  squall sweep --max-fail 0 --format json          never stop early; one JSON document
  squall sweep mine.toml --isolate --run-memory 1GiB   an abort, a hang or a memory blowup fails only one run
  squall sweep --failed                            retry the failures that are still open
  squall sweep 'disk-*' --seeds 0..50              the built-in scenarios that match
  squall sweep 'net/*'                             those with the tag net; also disk, process, clock
  squall sweep --tag membership --tag crash        the scenarios with both tags
  squall sweep --seeds 0..100000 --shard 2/8 --out part-2   one of eight machines; see `squall merge`
  squall sweep --resume found                      resume a killed or interrupted sweep that had --out found";

/// Arguments of `squall sweep`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SweepArgs {
    /// Built-in scenarios (NAME, GLOB or TAG/GLOB) or paths to .toml files (default: all that apply to the system)
    #[arg(value_name = "SCENARIO")]
    scenarios: Vec<String>,
    /// Run only the scenarios with this tag (`squall list tags`); if repeated, all tags must match
    #[arg(long, value_name = "TAG", conflicts_with_all = ["resume", "failed"])]
    tag: Vec<String>,
    /// Seeds to run for each scenario: A..B (excluding B), A+N (N seeds from A) or S,S,… (default without --time:
    /// 0..1000; 60 to 130 runs in all for a system file; 2 to 20 seeds if a scenario is a Maelstrom test with a rate)
    #[arg(long, value_parser = parse::parse_set, allow_negative_numbers = true, env = "SQUALL_SEEDS")]
    seeds: Option<Seeds>,
    /// Run only the K-th of N parts of the seeds (2/8), or use `auto` to ask the scheduler (Slurm, Kubernetes, GitLab
    /// and others); `squall merge` combines the parts
    #[arg(long, value_name = "K/N", value_parser = Shard::parse, conflicts_with_all = ["resume", "failed"])]
    shard: Option<Shard>,
    /// Stop after this long (500ms, 60s, 10m, 2h); without --seeds, seeds count up from 0 until then
    ///
    /// The runs under way get one to ten more seconds, and shrinking has its own time. If you choose no
    /// scenario, tag, seeds or shard, the scenarios that find most bugs get more of the time.
    #[arg(long, value_name = "TIME", value_parser = parse::parse_time)]
    time: Option<Duration>,
    /// Number of threads (default: one per CPU)
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), env = "SQUALL_JOBS")]
    jobs: Option<u16>,
    /// Directory for report.html, results.json, failures/SIGNATURE/, findings/ and journal.jsonl, which lets a killed
    /// sweep resume (default: target/squall, without a journal)
    #[arg(long, value_name = "DIR", env = "SQUALL_OUT")]
    out: Option<PathBuf>,
    /// Resume the sweep recorded in the journal of this --out directory; a time limit must be given again
    #[arg(long, value_name = "DIR")]
    resume: Option<PathBuf>,
    /// Retry the failures that are open in the --out directory, and close those that are fixed
    ///
    /// Each gets its seed, its capsule and a small search near them. Only a retry closes a failure.
    #[arg(
        long,
        conflicts_with_all = ["resume", "scenarios", "seeds", "set", "bug", "max_fail", "verify_determinism", "conformance"]
    )]
    failed: bool,
    /// Share of seeds to run twice and compare: 1/N, all or off (default: 1/20)
    #[arg(long, value_name = "SAMPLE", value_parser = parse::parse_sample)]
    verify_determinism: Option<u64>,
    /// Share of seeds that get conformance checks: 1/N, all or off (default: 1/20; all with --bug or up to 100 seeds)
    #[arg(long, value_name = "SAMPLE", value_parser = parse::parse_sample)]
    conformance: Option<u64>,
    #[command(flatten)]
    shrink: AutoShrinkArgs,
    /// Stop after this many distinct failure signatures; 0 for no limit (default: 1, or 0 with --shard, or
    /// with --time for a system file)
    #[arg(long, value_name = "N")]
    max_fail: Option<usize>,
    #[command(flatten)]
    isolate: IsolateArgs,
    #[command(flatten)]
    reports: Reports,
    #[command(flatten)]
    changes: Changes,
}

impl SweepArgs {
    fn jobs(&self) -> usize {
        self.jobs.map_or_else(processors, usize::from)
    }

    fn out(&self) -> &Path {
        let named = self.resume.as_deref().or(self.out.as_deref());
        named.unwrap_or(Path::new(OUT_DEFAULT))
    }
}

/// Runs `squall sweep`.
pub(crate) fn sweep(args: &SweepArgs, global: &Global) -> Done {
    if args.failed {
        return failed::sweep_failed(args, global);
    }
    // Do this before creating the journal, so that a signal sent once the journal is visible always yields a report.
    let interrupted = interruption();
    let PreparedSweep {
        subjects,
        header,
        begun,
        mut journal,
    } = match &args.resume {
        Some(folder) => resume_sweep(args, folder, global)?,
        None => prepare_sweep(args, global)?,
    };

    for subject in &subjects {
        output::print_warnings(global, subject);
    }
    let scenarios: Vec<Scenario> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let drafts = args.reports.drafts(global);
    let isolation = header.isolation()?;
    if let Some(isolation) = &isolation {
        isolation.warm_up(&interrupted);
    }
    let plan = Sweep {
        scenarios: &scenarios,
        seeds: header.seeds.clone(),
        bug: subjects.iter().find_map(|subject| subject.bug),
        jobs: args.jobs(),
        time: args.time,
        max_fail: header.max_fail,
        verify_every: header.verify_every,
        isolation: isolation.as_ref(),
    };
    let mut display = SweepDisplay::new(global, &subjects, journal.as_mut(), args.time);
    let findings = Findings::at(args.out(), global);
    findings.import_earlier();
    display.findings = Some(findings);
    let runs_before: u64 = begun.tallies().iter().map(|tally| tally.runs).sum();
    let report = resume(&plan, begun, &interrupted, &mut display);
    display.finish();
    let mut unfinished = display.unfinished;
    let runs: u64 = report.scenarios.iter().map(|tally| tally.runs).sum();
    // A resumed sweep begins with the run that was cut off, perhaps for a stall. If that is cut off again, nothing new
    // is known, and the result must not turn into a pass.
    if runs == runs_before
        && let Some(first) = unfinished.first_mut()
    {
        first.require_for_pass();
    }
    if !report.interrupted && runs == 0 && unfinished.is_empty() {
        return Err(CliError::Nothing(
            "--time was up before the first run began: nothing was tested".to_owned(),
        ));
    }
    if report.skipped > 0 {
        let skipped = counted(report.skipped, "run");
        output::notice(
            global,
            &format_args!("skipped {skipped} of scenarios that kept repeating a failure"),
        );
    }
    if report.follow_ups > 0 {
        let follow_ups = counted(report.follow_ups, "follow-up");
        output::notice(
            global,
            &format_args!("made {follow_ups} for calls with faults that no run had tried"),
        );
    }
    let is_shard = header.whole.as_ref().is_some_and(|whole| *whole != header.seeds);
    let circumstances = Circumstances {
        // Without a journal, the header names no code.
        code: journal.is_some().then(|| header.code(&subjects)),
        unfinished,
        seeds: vec![header.seeds.clone()],
        signal: report.interrupted.then(signals::exit_code),
        ..Circumstances::new(if is_shard { Policy::Shard } else { Policy::Sweep }, args.jobs())
    };
    let evidence = circumstances.to_evidence(&scenarios, &report);
    if is_shard {
        notice_deferred_omissions(&evidence, global);
    }
    // A merge trusts a journal with an end record to be complete. So none is written if an unfinished run could still
    // change the result.
    let is_open = !evidence.unfinished.is_empty() && judge(&evidence, circumstances.policy) != Judgement::Passed;
    if let Some(journal) = &mut journal
        && !report.interrupted
        && !is_open
    {
        journal.add(&Record::End(report.took()), global);
    }
    if report.interrupted && args.resume.is_none() && args.out.is_none() {
        let text = "this sweep was not recorded, so it cannot be resumed: --out DIR keeps a journal";
        output::notice(global, &text);
    }
    let first_seed = match &header.seeds {
        Seeds::Range { first, .. } => Some(*first),
        Seeds::List(seeds) => seeds.first().copied(),
    };
    let ended = EndedSweep {
        subjects: &subjects,
        report: &report,
        circumstances,
        shrink: args.shrink.options(header.shrinks, args.jobs()),
        out: args.out(),
        drafts,
    };
    Ok(ended.publish(global, &|_| None, |result| {
        let result = result.with_figures(&subjects, first_seed);
        result.with_conformance([header.own_sample()])
    }))
}

/// Names what a shard has not exercised. Another may have, so only the merge can tell whether it matters.
fn notice_deferred_omissions(evidence: &Evidence<'_>, global: &Global) {
    let counted = list_omissions(evidence, Policy::Shard);
    for omission in list_omissions(evidence, Policy::Sweep) {
        if counted.iter().all(|other| other.failure != omission.failure) {
            output::notice(global, &format_args!("in this shard, {}", omission.failure.message));
        }
    }
}

/// A sweep and the point to start it from.
struct PreparedSweep {
    subjects: Vec<Subject>,
    header: Header,
    begun: SweepState,
    journal: Option<Journal>,
}

/// Prepares a new sweep.
fn prepare_sweep(args: &SweepArgs, global: &Global) -> Result<PreparedSweep, CliError> {
    let (subjects, header) = header_from_args(args, global, None)?;
    if args.scenarios.is_empty() && args.tag.is_empty() {
        notice_fit(&subjects, &header, global);
    }
    let journal = args
        .out
        .as_deref()
        .and_then(|folder| Journal::begin(folder, &header, global));
    let begun = header.begin();
    Ok(PreparedSweep {
        subjects,
        header,
        begun,
        journal,
    })
}

/// Says what the default sweep of a system file consists of, and which built-in scenarios it leaves out.
fn notice_fit(subjects: &[Subject], header: &Header, global: &Global) {
    let system = global.system();
    if binding::find_declaration(system.name).is_none() {
        return;
    }
    if let Some(runs) = header.count_seeds() {
        let scenarios = counted(subjects.len() as u64, "scenario");
        let more = match header.runs().map_or(0, |most| most - runs) {
            0 => String::new(),
            slots => format!(", and up to {} for rare calls", counted(slots, "follow-up run")),
        };
        output::notice(global, &format_args!("{} of {scenarios}{more}", counted(runs, "run")));
    }
    for (why, names) in left_out::list(system, subjects) {
        output::notice(
            global,
            &format_args!("scenarios left out, since {why}: {}", names.join(", ")),
        );
    }
}

/// Prepares a sweep that continues from the end of its journal.
fn resume_sweep(args: &SweepArgs, folder: &Path, global: &Global) -> Result<PreparedSweep, CliError> {
    let (journal, JournalContents { mut header, begun, .. }) = Journal::resume(folder)?;
    let (_, wanted) = header_from_args(args, global, Some(&header))?;
    journal.refuse_another(&header, &wanted)?;
    header.shrinks = wanted.shrinks;
    let subjects = header.subjects_to_run(global.system())?;
    output::notice(
        global,
        &format_args!(
            "resumed after {}, {} failed",
            counted(begun.tallies().iter().map(|tally| tally.runs).sum(), "run"),
            grouped(begun.failed())
        ),
    );
    if header.runs().is_none() && args.time.is_none() {
        output::notice(
            global,
            &"this sweep has no last seed: without --time it goes on until it fails or is stopped",
        );
    }
    // The process may have been killed after recording a failure but before printing it.
    announce(global, &subjects, begun.groups());
    Ok(PreparedSweep {
        subjects,
        header,
        begun,
        journal: Some(journal),
    })
}

/// Returns the number of seeds if neither `--seeds` nor `--time` is given: the fewest that any scenario asks for.
fn count_default_seeds(subjects: &[Subject]) -> u64 {
    let of_systems = subjects
        .iter()
        .filter_map(|subject| binding::traits_of(subject.scenario.known.system).default_runs);
    if let Some(runs) = of_systems.min() {
        return runs.div_ceil(subjects.len() as u64);
    }
    let workloads = subjects
        .iter()
        .filter_map(|subject| find_own_workload(&subject.scenario));
    workloads
        .filter_map(|own| own.graded_seeds())
        .min()
        .unwrap_or(SEEDS_DEFAULT)
}

/// Builds the sweep that the command line asks for. Omitted arguments come from the journal, if there is one.
fn header_from_args(
    args: &SweepArgs,
    global: &Global,
    journal: Option<&Header>,
) -> Result<(Vec<Subject>, Header), CliError> {
    let chooses_subjects = !args.scenarios.is_empty() || !args.changes.is_empty();
    let mut subjects = match journal {
        Some(header) if !chooses_subjects => header.subjects(global.system())?,
        _ => args.changes.loader(global).load_tagged(&args.scenarios, &args.tag)?,
    };
    if args.scenarios.is_empty() {
        match journal {
            // It may be from before a system's scenarios had this order.
            Some(header) if chooses_subjects => order::follow(&mut subjects, &header.subjects(global.system())?),
            Some(_) => {}
            None => order::sort_by_yield(&mut subjects),
        }
    }
    if let Some(seeds) = &args.seeds {
        notice_single_seed(seeds, global);
    }
    // Whoever chooses scenarios or seeds gets the same seeds of each.
    let chooses_seeds = args.seeds.is_some() || args.shard.is_some() || journal.is_some();
    let is_default = args.scenarios.is_empty() && args.tag.is_empty() && !chooses_seeds;
    let opening = order::find_opening(&subjects);
    let is_planned = is_default && !opening.is_empty();
    let seeds = args
        .seeds
        .clone()
        .or_else(|| journal.map(|header| header.seeds.clone()));
    let seeds = seeds.unwrap_or(Seeds::Range {
        first: 0,
        count: if args.time.is_some() || is_planned {
            u64::MAX
        } else {
            count_default_seeds(&subjects)
        },
    });
    if seeds.count() == 0 {
        return Err(CliError::Nothing(
            "the range of seeds is empty: there is nothing to run".to_owned(),
        ));
    }
    let (seeds, whole) = match args.shard {
        Some(shard) => (shard.part(&seeds).map_err(CliError::Usage)?, Some(seeds)),
        None => (seeds, journal.and_then(|header| header.whole.clone())),
    };
    let verify_every = args.verify_determinism.or(journal.map(|header| header.verify_every));
    let max_fail = args.max_fail.or(journal.map(|header| header.max_fail));
    // Real servers have several defects each, and the most frequent one must not use up a budget of time.
    let has_real_servers = |subject: &Subject| binding::traits_of(subject.scenario.known.system).has_real_servers;
    // A shard that stopped early would skip seeds without the other shards knowing.
    let goes_on = args.shard.is_some() || args.time.is_some() && subjects.iter().any(has_real_servers);
    let rules = SweepRules {
        verify_every: verify_every.unwrap_or(VERIFY_DEFAULT),
        max_fail: max_fail.unwrap_or(if goes_on { 0 } else { MAX_FAIL_DEFAULT }),
        isolated: args.isolate.limits().or(journal.and_then(|header| header.isolated)),
    };
    let has_journal = args.out.is_some() || journal.is_some();
    let create = if has_journal { Header::new } else { Header::transient };
    let mut header = create(&subjects, &seeds, rules);
    let shrinks = args.shrink.is_wanted().or(journal.map(|header| header.shrinks));
    header.shrinks = shrinks.unwrap_or(true);
    header.whole = whole;
    let conformance = journal.map(|header| header.conformance_every.unwrap_or(1));
    header.sample_conformance(&subjects, args.conformance.or(conformance))?;
    if is_planned {
        header.plan_rounds(&subjects, opening, args.time.is_some());
    } else if is_default && args.time.is_some() {
        header.share_by_yield(&subjects);
    }
    // The header is the source of truth. Only the warnings come from the original files, whose locations they cite.
    let mut swept = header.subjects(global.system())?;
    for (subject, read) in swept.iter_mut().zip(subjects) {
        subject.warnings = read.warnings;
    }
    Ok((swept, header))
}
