//! `squall debug`: starts GDB on a process of a replay.

use crate::error::{CliError, Done};
use crate::shared::inspect::{self, parse_moment};
use crate::shared::repeat::RunToRepeat;
use crate::terminal::options::Global;
use crate::terminal::signals;
use clap::Args;
use squall_run::run::inspection::{Frontend, Moment};
use std::ffi::OsString;
use std::path::PathBuf;

const EXAMPLES: &str = "\
The whole cluster stands still while you look, and the run stays the recorded one. In GDB, `reverse-continue` goes \
back to the last breakpoint or watchpoint, and `monitor when` says the time, the event and the faults in force. The \
exit code is GDB's.

Examples:
  squall debug bug.capsule.json --system shop.toml --process api       just before the failure
  squall debug bug.capsule.json --system shop.toml --process api --at 2.5s -- -batch -ex bt
  squall debug bug.capsule.json --system shop.toml --process api --listen api.socket";

const NO_PROCESSES: &str = "`debug` is for the processes of a system file: give it with --system FILE. For a node in \
                            Rust, use `replay --break-at`";

/// Arguments of `squall debug`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct DebugArgs {
    #[command(flatten)]
    run: RunToRepeat,
    /// Stop before this event, or at this time, as in 57 or 2.5s (default: just before the failure)
    #[arg(long, value_name = "MOMENT", value_parser = parse_moment)]
    at: Option<Moment>,
    /// The name of a process, a test or a program, or the ID of a process (default: the one that crashes, or the only
    /// one)
    #[arg(long, value_name = "NAME")]
    process: Option<String>,
    /// The machine of that process, as in n1, if several have one
    #[arg(long, value_name = "NODE")]
    node: Option<String>,
    /// Do not start GDB, but serve its protocol on this new Unix socket, which only you can open
    #[arg(long, value_name = "SOCKET", conflicts_with = "gdb")]
    listen: Option<PathBuf>,
    /// Further arguments for GDB
    #[arg(last = true, value_name = "GDB ARGUMENTS")]
    gdb: Vec<OsString>,
}

/// Runs `squall debug`.
pub(crate) fn debug(args: &DebugArgs, global: &Global) -> Done {
    let recorded = args.run.load(global)?;
    let (inspector, visit) = inspect::open(recorded, args.at, args.node.clone(), global, NO_PROCESSES)?;
    let frontend = match &args.listen {
        Some(path) => Frontend::Socket(path.clone()),
        None => Frontend::Gdb {
            arguments: args.gdb.clone(),
            hand_over_terminal: signals::leave_ctrl_c_to_child,
        },
    };
    let served = inspector.debug(&visit, args.process.as_deref(), &frontend);
    served.map_err(CliError::Usage)
}
