//! Validates actions against the size of a world.

use super::FaultAction;
use crate::clock::DRIFT_LIMIT_PPM;
use crate::id::Endpoint;

/// Why an action cannot be applied to a world of a given size.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FaultError {
    /// The action names an endpoint that does not exist.
    #[error("the fault names {endpoint}, but there are {nodes} nodes (from n0) and {clients} clients (from c0)")]
    NoSuchEndpoint {
        /// The unknown endpoint.
        endpoint: Endpoint,
        /// The number of nodes in the world.
        nodes: u16,
        /// The number of clients in the world.
        clients: u16,
    },
    /// The drift exceeds the limit.
    #[error("a clock drift of {ppm} ppm is too much: write a number from -{DRIFT_LIMIT_PPM} to {DRIFT_LIMIT_PPM}")]
    Drift {
        /// The requested drift.
        ppm: i32,
    },
    /// The fraction of a disk operation exceeds one.
    #[error("a part of {part} ppm of a disk operation is more than all of it: write at most 1000000")]
    Part {
        /// The requested fraction, in parts per million.
        part: u32,
    },
    /// A latency's minimum exceeds its maximum.
    #[error(
        "the fault has a latency whose minimum is above its maximum, or whose maximum is above its tail: swap them"
    )]
    Latency,
}

impl FaultAction {
    /// Validates the action for a world with the given numbers of nodes and clients.
    ///
    /// # Errors
    ///
    /// Returns the first [`FaultError`] found.
    pub fn check(&self, nodes: u16, clients: u16) -> Result<(), FaultError> {
        let known = |endpoint: Endpoint| match endpoint {
            Endpoint::Node(node) if node.0 < nodes => Ok(()),
            Endpoint::Client(client) if client.0 < clients => Ok(()),
            _ => Err(FaultError::NoSuchEndpoint {
                endpoint,
                nodes,
                clients,
            }),
        };
        if let Some(node) = self.node() {
            known(node.into())?;
        }
        match self {
            Self::Impair { by, .. } | Self::ImpairAround { by, .. } if !by.latency.is_valid() => {
                Err(FaultError::Latency)
            }
            Self::Cut { from, to, .. } | Self::Hold { from, to, .. } | Self::Impair { from, to, .. } => {
                from.iter().chain(to).try_for_each(|endpoint| known(*endpoint))
            }
            Self::ClockDrift { ppm, .. } if ppm.unsigned_abs() > DRIFT_LIMIT_PPM => {
                Err(FaultError::Drift { ppm: *ppm })
            }
            Self::CrashAtDisk { part, .. } if *part > 1_000_000 => Err(FaultError::Part { part: *part }),
            Self::Network { config } if !(config.latency.is_valid() && config.client_latency.is_valid()) => {
                Err(FaultError::Latency)
            }
            _ => Ok(()),
        }
    }
}
