//! `squall campaign`: sweeps that continue night after night.
//!
//! `night` is the command that runs one night, `runner` holds its state, and `retry` retries earlier failures.
//! `display` displays progress and `result` reports the result. `ledger_file` is the ledger file, `page` reports on all
//! nights, and `bisect` finds the commit that introduced a failure.

mod bisect;
mod display;
mod ledger_file;
mod night;
mod outlook;
mod page;
mod result;
mod retry;
mod runner;

use super::{Done, Global, exit, output};
use clap::{Args, Subcommand};
use ledger_file::LedgerFile;
use squall_base::atomic_file;
use std::path::{Path, PathBuf};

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
pub struct CampaignArgs {
    #[command(subcommand)]
    what: CampaignCommand,
}

#[derive(Debug, Subcommand)]
enum CampaignCommand {
    /// Run one night: retry known failures, then run new seeds until the time is up
    Run(Box<night::NightArgs>),
    /// List the open failures and write the HTML report of all nights
    Report(CampaignReportArgs),
    /// Find the commit that introduced a failure
    Bisect(bisect::BisectArgs),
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
    pub fn runs(&self) -> bool {
        matches!(self.what, CampaignCommand::Run(_))
    }
}

/// Runs `squall campaign`.
pub fn campaign(args: &CampaignArgs, global: &Global) -> Done {
    match &args.what {
        CampaignCommand::Run(args) => night::run(args, global),
        CampaignCommand::Report(args) => {
            let ledger = LedgerFile::read(&args.folder)?;
            let standing = page::CampaignReport::of(&ledger);
            output::result(global, &standing, || standing.text())?;
            write_page(global, &args.folder, &page::page(&ledger, &args.folder));
            Ok(exit::PASSED)
        }
        CampaignCommand::Bisect(args) => bisect::bisect(args, global),
    }
}

/// Writes the HTML report and the badge next to the ledger, and prints the report's path.
fn write_page(global: &Global, folder: &Path, page: &page::CampaignPage) {
    let written = output::catch_panic(|| {
        let write = |name: &str, text: &str| {
            let path = folder.join(name);
            atomic_file::write(&path, text.as_bytes())
                .map_err(|error| super::error::CliError::Unwritable { path, error })
        };
        write("badge.svg", &page.badge)?;
        write("campaign.html", &page.html)
    });
    match written {
        Ok(path) => output::notice(global, &format_args!("campaign    {}", path.display())),
        Err(error) => output::warn(&error),
    }
}
