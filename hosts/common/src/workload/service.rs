//! The workloads, by the service that each asks of a program. All but `effects` are Maelstrom's.

/// What a program offers to its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "each is the workload with that name")]
pub enum Service {
    Echo,
    UniqueIds,
    Broadcast,
    GSet,
    GCounter,
    PnCounter,
    LinKv,
    TxnRegister,
    TxnList,
    Kafka,
    Effects,
}

impl Service {
    pub(super) const ALL: [Self; 11] = [
        Self::Echo,
        Self::UniqueIds,
        Self::Broadcast,
        Self::GSet,
        Self::GCounter,
        Self::PnCounter,
        Self::LinKv,
        Self::TxnRegister,
        Self::TxnList,
        Self::Kafka,
        Self::Effects,
    ];

    /// Returns the name of its workload.
    pub fn name(self) -> &'static str {
        match self {
            Self::Echo => "echo",
            Self::UniqueIds => "unique-ids",
            Self::Broadcast => "broadcast",
            Self::GSet => "g-set",
            Self::GCounter => "g-counter",
            Self::PnCounter => "pn-counter",
            Self::LinKv => "lin-kv",
            Self::TxnRegister => "txn-rw-register",
            Self::TxnList => "txn-list-append",
            Self::Kafka => "kafka",
            Self::Effects => "effects",
        }
    }

    /// Returns the first part of the signatures of its failures.
    pub(super) fn name_property(self) -> &'static str {
        match self {
            Self::Effects => super::effect::PROPERTY,
            _ => self.name(),
        }
    }

    /// Returns whether reads may lag, so that the service is judged by what is read in the end.
    pub(super) fn is_eventual(self) -> bool {
        self.is_set() || self.is_counter() || self == Self::Kafka
    }

    /// Returns whether each node must answer in the end, and not only some node.
    pub fn asks_every_node(self) -> bool {
        self.is_set() || self.is_counter() || matches!(self, Self::Echo | Self::UniqueIds)
    }

    /// Returns whether clients add elements, and read them all.
    pub fn is_set(self) -> bool {
        matches!(self, Self::Broadcast | Self::GSet)
    }

    pub(super) fn is_counter(self) -> bool {
        matches!(self, Self::GCounter | Self::PnCounter)
    }
}
