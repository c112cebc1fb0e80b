//! Tests of scenarios as a system reads them. Unit tests cannot use a system: it depends on this crate.

mod descriptions;
mod files;
mod ineffective;
mod named;
mod rerated;
mod schema;
mod swarm;
