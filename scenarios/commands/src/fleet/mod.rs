//! `squall fleet`: runs a sweep on many machines. Slurm, Kubernetes or the job queue handle scheduling, waiting and
//! retries.

mod attempt;
mod kubernetes;
mod quantity;
#[cfg(feature = "queue")]
mod queue;
mod sharding;
mod slurm;

#[cfg(not(feature = "queue"))]
use crate::error::CliError;
use crate::error::Done;
use crate::fleet::kubernetes::KubernetesArgs;
#[cfg(feature = "queue")]
use crate::fleet::queue::QueueCommand;
use crate::fleet::slurm::SlurmArgs;
use crate::terminal::options::Global;
use clap::{Args, Subcommand};

/// Arguments of `squall fleet`.
#[derive(Args, Debug)]
pub(crate) struct FleetArgs {
    #[command(subcommand)]
    what: FleetCommand,
}

#[derive(Debug, Subcommand)]
enum FleetCommand {
    /// Sweep with a Slurm job array
    Slurm(SlurmArgs),
    /// Print a manifest that sweeps with an indexed Kubernetes Job
    Kubernetes(KubernetesArgs),
    #[cfg(feature = "queue")]
    #[command(flatten)]
    Queue(QueueCommand),
    /// Sweep through a queue in PostgreSQL or SQLite; requires a build with the `queue` feature
    #[cfg(not(feature = "queue"))]
    #[command(aliases = ["work", "status", "report", "pause", "resume", "priority"])]
    Submit {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true, hide = true)]
        arguments: Vec<String>,
    },
}

impl FleetArgs {
    /// Returns whether the subcommand produces a verdict that can be reported to CI.
    pub(crate) fn reports(&self) -> bool {
        #[cfg(feature = "queue")]
        return matches!(self.what, FleetCommand::Queue(QueueCommand::Report(_)));
        #[cfg(not(feature = "queue"))]
        false
    }
}

/// Runs `squall fleet`.
pub(crate) fn fleet(args: &FleetArgs, global: &Global) -> Done {
    match &args.what {
        FleetCommand::Slurm(args) => slurm::slurm(args, global),
        FleetCommand::Kubernetes(args) => kubernetes::kubernetes(args, global),
        #[cfg(feature = "queue")]
        FleetCommand::Queue(command) => command.run(global),
        #[cfg(not(feature = "queue"))]
        FleetCommand::Submit { .. } => {
            // Installing our binary would not help somebody whose own has their system.
            let how = match squall_base::program::told() {
                None => "by adding `--features queue` to your `cargo install`",
                Some(_) => "in your Cargo.toml",
            };
            Err(CliError::Usage(format!(
                "this program was built without the queue: enable the feature `queue` of squall, {how}"
            )))
        }
    }
}
