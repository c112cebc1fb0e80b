//! `squall campaign`: sweeps that continue night after night.

mod bisect;
mod display;
mod night;

use crate::campaign::bisect::BisectArgs;
use crate::campaign::night::NightArgs;
use crate::error::Done;
use crate::terminal::options::Global;
use crate::terminal::output::{self, layout};
use clap::{Args, Subcommand};
use squall_base::exit;
use squall_report::campaign::page::{self, CampaignReport};
use squall_search::store::ledger::LedgerFile;
use std::path::PathBuf;

const EXAMPLES: &str = "\
A campaign is a directory. Each night first retries the failures of earlier nights, then runs new seeds on the current
commit. A failure is reported, saved and shrunk once, and only counted after that.

Examples:
  squall campaign run nights --time 60s            a short night, to see how it goes
  squall campaign run nights --time 8h             a full night, with all built-in scenarios
  squall campaign run nights --time 8h --weight storm=5 --weight calm=0
  squall campaign report nights                    rewrites nights/campaign.html and lists the open failures
  squall campaign bisect nights linearizable/kv --good v1.2 --build 'cargo build --release' --program target/release/squall";

/// Arguments of `squall campaign`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct CampaignArgs {
    #[command(subcommand)]
    what: CampaignCommand,
}

#[derive(Debug, Subcommand)]
enum CampaignCommand {
    /// Run one night: retry known failures, then run new seeds until the time is up
    Run(Box<NightArgs>),
    /// List the open failures and write the HTML report of all nights
    Report(CampaignReportArgs),
    /// Find the commit that introduced a failure
    Bisect(BisectArgs),
}

/// Arguments of `squall campaign report`.
#[derive(Args, Debug)]
struct CampaignReportArgs {
    /// The campaign directory
    #[arg(value_name = "DIR")]
    folder: PathBuf,
}

impl CampaignArgs {
    /// Returns whether the subcommand runs simulations whose results can be reported to CI.
    pub(crate) fn runs(&self) -> bool {
        matches!(self.what, CampaignCommand::Run(_))
    }
}

/// Runs `squall campaign`.
pub(crate) fn campaign(args: &CampaignArgs, global: &Global) -> Done {
    match &args.what {
        CampaignCommand::Run(args) => night::run(args, global),
        CampaignCommand::Report(args) => {
            let ledger = LedgerFile::read(&args.folder)?;
            let standing = CampaignReport::read(&ledger, &args.folder, global)?;
            output::result(global, &standing, || standing.text(layout()))?;
            page::write_page(&standing, &ledger, &args.folder, global);
            Ok(exit::PASSED)
        }
        CampaignCommand::Bisect(args) => bisect::bisect(args, global),
    }
}
