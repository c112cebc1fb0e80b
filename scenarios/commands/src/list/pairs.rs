//! `squall list pairs`: which combinations a sweep reached, and whether it has lost any that an earlier sweep reached.

use crate::error::{CliError, Done};
use crate::terminal::options::Global;
use crate::terminal::output::{self, layout};
use clap::Args;
use serde::{Deserialize, Serialize};
use squall_base::exit;
use squall_base::file_error::FileError;
use squall_engine::internal::pairs::Pairs;
use squall_report::pairs::{Comparison, Listing};
use squall_run::verdict::FailureKind;
use squall_scenario::features::Feature;
use squall_search::store::draft::Draft;
use squall_search::store::files;
use std::path::{Path, PathBuf};

/// The number of rows that a table of pairs shows without `--verbose`.
const SHOWN: usize = 10;

/// The file of a sweep that holds the counts.
const RESULTS: &str = "results.json";

/// Arguments of `squall list pairs`.
#[derive(Args, Debug)]
pub(crate) struct PairsArgs {
    /// For `pairs`: the directory of a sweep or merge, its results.json, or a file written by --save
    #[arg(long, value_name = "PATH")]
    pub(crate) from: Option<PathBuf>,
    /// For `pairs`: a larger sweep of the same scenarios. Exit with 98 if yours lacks a pair that its rates predict
    #[arg(long, value_name = "PATH", requires = "from")]
    baseline: Option<PathBuf>,
    /// For `pairs`: write just the counts to this file, for use as a baseline, unless the comparison fails
    #[arg(long, value_name = "FILE", requires = "from")]
    save: Option<PathBuf>,
}

/// The part of `results.json` that holds the counts.
#[derive(Serialize, Deserialize)]
struct Saved {
    pairs: Pairs,
}

/// Runs `squall list pairs`.
pub(crate) fn list(args: &PairsArgs, global: &Global) -> Done {
    let mut pairs = args.from.as_deref().map(read).transpose()?.unwrap_or_default();
    let baseline = args.baseline.as_deref().map(read).transpose()?;
    let saved = Saved { pairs: pairs.clone() };
    if args.save.as_deref().is_some_and(|path| path.ends_with(RESULTS)) {
        let why = format!("--save would replace a sweep's {RESULTS} with just the counts: choose another name");
        return Err(CliError::Usage(why));
    }
    let known = &global.system().known;
    let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    let features = Feature::all(known).into_iter().map(Feature::name).collect();
    pairs.merge(&Pairs::none_of([
        features,
        owned(known.fault_classes),
        owned(known.situations),
    ]));
    let comparison = baseline.as_ref().map(|baseline| Comparison::new(&pairs, baseline));
    let listing = Listing::new(&pairs, comparison.transpose().map_err(CliError::Nothing)?);
    let shown = if global.verbose { usize::MAX } else { SHOWN };
    output::result(global, &listing, || listing.text(shown, layout()))?;
    if listing.has_lost_pairs() {
        return Ok(FailureKind::Inconclusive.exit_code());
    }
    if let Some(path) = &args.save {
        let saved = serde_json::to_string(&saved).expect("counts are JSON");
        Draft::renewing(path, args.baseline.as_deref())?.write(|file| writeln!(file, "{saved}"))?;
    }
    Ok(exit::PASSED)
}

fn read(path: &Path) -> Result<Pairs, CliError> {
    let path = if path.is_dir() {
        path.join(RESULTS)
    } else {
        path.to_owned()
    };
    let saved: Saved = serde_json::from_str(&files::read_results(&path)?).map_err(|error| FileError::BadFile {
        path,
        what: format!("it has no counts of pairs ({error}): give the --out directory of a sweep; one made by a release without these counts must be run again"),
    })?;
    Ok(saved.pairs)
}
