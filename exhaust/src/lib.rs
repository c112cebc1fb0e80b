//! Exhaustive search over the runs of a few sans-IO nodes: every order in which messages arrive, timers fire, disk
//! writes complete and nodes crash.
//!
//! This model-checks the code itself: the [`System`] lists the actions enabled on a node and runs the real
//! implementation, and its judge checks the real properties. Time is reduced to which node may act next. Any violation
//! within the [`Bounds`] is found, by the shortest path. A clean result covers all states, not a random sample.
//!
//! Inside, a state is a few integers: node states, message sets and judge states are interned (`table`, `network`,
//! `judges`). States are compared by hash (`visited`), so a `Hash` should cover only what can affect the future.
//! `search/reductions` has symmetry, sleep sets and early answers, each with its argument.
//!
//! In this example, two nodes add up the numbers they receive, and together break a rule:
//!
//! ```
//! use exhaust::{Bounds, Ending, QUOTAS, Quota, Repeats, Search, Step, System};
//!
//! struct Sums;
//!
//! impl System for Sums {
//!     type Node = (usize, u8);
//!     type Message = u8;
//!     type Act = ();
//!     type Notes = u8;
//!     type Judge = u8;
//!     type Violation = String;
//!
//!     fn nodes(&self) -> usize {
//!         2
//!     }
//!
//!     fn boot(&self, node: usize) -> Step<Self> {
//!         Step { node: (node, 0), sent: vec![], notes: None }
//!     }
//!
//!     /// Either node may send 1 to the other, once per run.
//!     fn acts(&self, _: &(usize, u8)) -> Vec<((), Option<Quota>)> {
//!         vec![((), Some(0))]
//!     }
//!
//!     fn act(&self, node: &(usize, u8), (): ()) -> Step<Self> {
//!         Step { node: *node, sent: vec![(1 - node.0, 1)], notes: None }
//!     }
//!
//!     fn deliver(&self, (node, sum): &(usize, u8), message: &u8) -> Step<Self> {
//!         Step { node: (*node, sum + message), sent: vec![], notes: Some(sum + message) }
//!     }
//!
//!     fn is_beyond(&self, _: &(usize, u8)) -> bool {
//!         false
//!     }
//!
//!     fn judge(&self) -> u8 {
//!         0
//!     }
//!
//!     fn observe(&self, highest: &mut u8, _: u64, _: usize, sum: &u8) -> Result<(), String> {
//!         *highest = (*highest).max(*sum);
//!         if *highest > 1 { Err(format!("a sum is {sum}")) } else { Ok(()) }
//!     }
//! }
//!
//! let once = Bounds { quotas: [1; QUOTAS - 1], repeats: Repeats::AtMost(0), depth: None, is_exact: true };
//! let mut search = Search::new(&Sums, once);
//! assert_eq!(search.run(|_| true), Ending::Complete);
//!
//! let twice = Bounds { repeats: Repeats::AtMost(1), ..once };
//! let mut search = Search::new(&Sums, twice);
//! assert_eq!(search.run(|_| true), Ending::Violated("a sum is 2".to_owned()));
//! assert_eq!(search.path().len(), 3);
//! ```

mod growth;
mod judges;
mod network;
mod search;
mod system;
mod table;
mod visited;

pub use network::Repeats;
pub use search::{Bounds, Ending, NODES_MAX, PathStep, Progress, QUOTAS, Search, StepCause};
pub use system::{Quota, Step, System};
