//! Which runs to make, how many, and how they are resumed: a [`mod@sweep`] of seeds, the search that [`mod@explore`]s
//! rare moments, a [`campaign`] over many nights, and the measurement of planted [`bugs`].
//!
//! Results do not depend on the number of threads. Programs use this crate through the package `squall`.
//!
//! | module | owns |
//! |---|---|
//! | `sweep` | parallel runs; `sweep/journal` records progress for resuming, `sweep/merge` combines journals from several machines, and `sweep/isolate` uses worker processes |
//! | `stuck` | replaces a thread whose run the engine's watchdog finds in one event for too long |
//! | `explore` | the search for deep bugs |
//! | `bugs` | how quickly planted bugs are found, also without the properties or a part of the storm (`bugs/ablation`); gated bugs share their runs (`bugs/trial`) |
//! | `campaign` | the state that is kept between nightly sweeps |
//! | `host` | the host's name and its time of day |
//!
//! What only the stories and the command line need is behind the feature `cli`:
//!
//! | module | owns |
//! |---|---|
//! | `input` | opens every file that is read, unpacks it, and recognizes it by its content |
//! | `subject` | scenarios by name or path |
//! | `shard`, `shard_folders` | how seeds are split, and how the shards' folders are merged |
//! | `night`, `commit` | a campaign's night, its retries and bisection; what Git says of the code under test |
//! | `code` | how a report names the code that made its runs |
//! | `corpus` | a directory of capsules that guard against old bugs |
//! | `findings` | the failures that are open in an output directory, and their retries |
//! | `forks` | the search for the moment at which a failure became certain |
//! | `workers` | child processes, for runs that may crash or hang |
//! | `store` | traces, histories, journals, trials (saved as they finish) and ledgers |

#![warn(unreachable_pub)]

pub mod bugs;
pub mod campaign;
pub mod explore;
pub mod host;
mod stuck;
pub mod sweep;

#[cfg(feature = "cli")]
pub mod code;
#[cfg(feature = "cli")]
pub mod commit;
#[cfg(feature = "cli")]
pub mod corpus;
#[cfg(feature = "cli")]
pub mod error;
#[cfg(feature = "cli")]
pub mod findings;
#[cfg(feature = "cli")]
pub mod forks;
#[cfg(feature = "cli")]
pub mod input;
#[cfg(feature = "cli")]
pub mod night;
#[cfg(feature = "cli")]
pub mod shard;
#[cfg(feature = "cli")]
pub mod shard_folders;
#[cfg(feature = "cli")]
pub mod store;
#[cfg(feature = "cli")]
pub mod subject;
#[cfg(feature = "cli")]
pub mod workers;
