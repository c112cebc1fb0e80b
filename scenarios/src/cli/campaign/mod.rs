//! `squall campaign`: sweeps that go on night after night. `night` is the command that runs one, `dark` the night while
//! it goes on, `again` what failed before, `shown` and `told` say what of it, `book` is the ledger's file, `page` shows
//! all nights, and `bisect` finds the commit that brought a failure.

mod again;
mod bisect;
mod book;
mod dark;
mod night;
mod outlook;
mod page;
mod shown;
mod told;

use super::{Done, Global, exit, output};
use crate::whole;
use book::Book;
use clap::{Args, Subcommand};
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
A campaign is a folder. Each night runs seeds that no night before it has run, on whatever commit there is now; first it tries again what
earlier nights have found. A failure is told, kept and made smaller once, and counted from then on.

Examples:
  squall campaign run nights --time 60s            a short night, to see how it goes
  squall campaign run nights --time 8h             tonight's part, with all built-in scenarios
  squall campaign run nights --time 8h --weight storm=5 --weight calm=0
  squall campaign report nights                    writes nights/campaign.html anew, and says what is open
  squall campaign bisect nights linearizable/kv --good v1.2 --build 'cargo build --release' --program target/release/squall";

/// Arguments of `squall campaign`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct CampaignArgs {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, Subcommand)]
enum What {
    /// Run a night: what failed before, and then new seeds until the time is up
    Run(Box<night::NightArgs>),
    /// Say what is open, and write the page of all nights
    Report(ReportArgs),
    /// Find the commit that brought a failure
    Bisect(bisect::BisectArgs),
}

/// Arguments of `squall campaign report`.
#[derive(Args, Debug)]
struct ReportArgs {
    /// The campaign's folder
    #[arg(value_name = "DIR")]
    folder: PathBuf,
}

impl CampaignArgs {
    /// Whether it runs something, of which continuous integration may be told.
    pub fn runs(&self) -> bool {
        matches!(self.what, What::Run(_))
    }
}

/// Carries out `squall campaign`.
pub fn campaign(args: &CampaignArgs, global: &Global) -> Done {
    match &args.what {
        What::Run(args) => night::run(args, global),
        What::Report(args) => {
            let ledger = Book::read(&args.folder)?;
            let standing = page::Standing::of(&ledger);
            output::result(global, &standing, || standing.text())?;
            write_page(global, &args.folder, &page::page(&ledger, &args.folder));
            Ok(exit::PASSED)
        }
        What::Bisect(args) => bisect::bisect(args, global),
    }
}

/// Writes the page of all nights and the badge beside the ledger, and says where.
fn write_page(global: &Global, folder: &Path, page: &page::Page) {
    let written = output::spared(|| {
        let write = |name: &str, text: &str| {
            let path = folder.join(name);
            whole::write(&path, text.as_bytes()).map_err(|error| super::error::CliError::Unwritable { path, error })
        };
        write("badge.svg", &page.badge)?;
        write("campaign.html", &page.html)
    });
    match written {
        Ok(path) => output::notice(global, &format_args!("campaign    {}", path.display())),
        Err(error) => output::lost(&error),
    }
}
