//! The checker's tests through its public interface. They are one program, so that `support` and the checks for each
//! model are compiled once.

mod accounting;
mod anomalies;
mod brute_force;
mod consistency;
mod disguises;
mod eventual;
mod isolation;
mod kafka;
mod known_verdicts;
mod laws;
mod limits;
mod methods;
mod models;
mod online;
mod reading;
mod reasons;
mod refusals;
mod shapes;
#[cfg(feature = "recorded")]
mod start;
mod support;
mod vocabulary;
