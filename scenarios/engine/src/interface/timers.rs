//! Multiplexes several timers, such as election, heartbeat and retry, onto a node's single timer.
//!
//! ```
//! # extern crate squall_engine as squall;
//! # use simulator::LocalTime;
//! use squall::timers::Timers;
//!
//! #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
//! enum Timer {
//!     Election,
//!     Heartbeat,
//! }
//!
//! let mut timers = Timers::default();
//! timers.set(Timer::Election, LocalTime(300));
//! timers.set(Timer::Heartbeat, LocalTime(50));
//! timers.set(Timer::Heartbeat, LocalTime(60));
//! assert_eq!(timers.next(), Some(LocalTime(60)));
//! assert_eq!(timers.take_due(LocalTime(60)), Some(Timer::Heartbeat));
//! assert_eq!(timers.take_due(LocalTime(60)), None);
//! ```

pub use squall_run::timers::Timers;
