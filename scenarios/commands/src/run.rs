//! `squall run`: one seed of one scenario.

use crate::error::Done;
use crate::shared::args::{Changes, IsolateArgs};
use crate::shared::memory_cap;
use crate::shared::one_run::{Outputs, run_seed};
use crate::terminal::options::Global;
use clap::Args;
use squall_base::seed::parse_seed;
use squall_search::subject::{self, Subject};

const EXAMPLES: &str = "\
Examples:
  squall run                                           the harshest scenario, a fresh seed
  squall run calm --system redis.toml --seed 0         the real servers of a system file, without faults
  squall run leader-isolation --seed 0x3f7             exactly this run, event for event
  squall run storm --seed 7 --trace trace.jsonl.zst    with a full trace
  squall run my.toml --set cluster.nodes=5             your own scenario, with an override
  squall run storm --bug E7 --seed 1                   with a planted bug";

/// Arguments of `squall run`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct RunArgs {
    /// A built-in scenario (`squall list scenarios`) or a path to a .toml file. For a system file, the default is swarm
    #[arg(default_value = subject::DEFAULT)]
    scenario: String,
    /// Whether the user has typed the scenario. Clap fills in its default before the system is known.
    #[arg(skip)]
    pub(crate) is_scenario_given: bool,
    /// The seed: decimal, hexadecimal with 0x, or a git hash, of which the first 16 digits are used (default: random)
    #[arg(long, value_parser = parse_seed, allow_negative_numbers = true)]
    seed: Option<u64>,
    #[command(flatten)]
    isolate: IsolateArgs,
    #[command(flatten)]
    outputs: Outputs,
    #[command(flatten)]
    changes: Changes,
}

/// Runs `squall run`.
pub(crate) fn run(args: &RunArgs, global: &Global) -> Done {
    if let Some(limits) = args.isolate.limits() {
        memory_cap::enter(limits)?;
    }
    let name = if args.scenario == subject::DEFAULT && !args.is_scenario_given {
        subject::find_default(global.system())
    } else {
        &args.scenario
    };
    let subject = Subject {
        isolated: args.isolate.limits(),
        ..args.changes.loader(global).load(name)?
    };
    let seed = args.seed.unwrap_or_else(squall_base::clock::fresh_seed);
    run_seed(&subject, seed, &args.outputs, global)
}
