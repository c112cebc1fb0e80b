//! A crate on Tokio, for `squall new tokio` to write a simulation of.
