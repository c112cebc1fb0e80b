//! The operations of the workloads that one request and its answer can express.

/// One type of request of a workload.
#[derive(Debug)]
pub(crate) struct Operation {
    pub name: &'static str,
    /// The fields of its body, which a request must send.
    pub values: &'static [&'static str],
    pub yields: Yield,
}

/// What an operation takes from an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Yield {
    /// Only that it has had its effect.
    Nothing,
    /// Whether a compare-and-set has found its value.
    Comparison,
    /// An integer, or `null` for a missing key.
    Register,
    /// An integer, which is 0 for a missing counter.
    Sum,
    /// A list of integers, for the field with this name.
    Elements(&'static str),
    /// A list of texts.
    Identifiers,
    /// Any one value, as a text for the field with this name.
    Text(&'static str),
}

impl Yield {
    /// Returns whether the operation changes nothing, so that it may be sent again.
    pub(crate) fn is_read(self) -> bool {
        matches!(self, Self::Register | Self::Sum | Self::Elements(_) | Self::Identifiers)
    }
}

const fn operation(name: &'static str, values: &'static [&'static str], yields: Yield) -> Operation {
    Operation { name, values, yields }
}

/// What the workload `effects` asks of an observer.
pub(crate) const OBSERVE: Operation = operation("observe", &[], Yield::Identifiers);

const COUNTER: &[Operation] = &[
    operation("add", &["delta"], Yield::Nothing),
    operation("read", &[], Yield::Sum),
];

const WORKLOADS: [(&str, &[Operation]); 8] = [
    (
        "lin-kv",
        &[
            operation("read", &["key"], Yield::Register),
            operation("write", &["key", "value"], Yield::Nothing),
            operation("cas", &["key", "from", "to"], Yield::Comparison),
        ],
    ),
    (
        "g-set",
        &[
            operation("add", &["element"], Yield::Nothing),
            operation("read", &[], Yield::Elements("value")),
        ],
    ),
    (
        "broadcast",
        &[
            operation("broadcast", &["message"], Yield::Nothing),
            operation("read", &[], Yield::Elements("messages")),
        ],
    ),
    ("g-counter", COUNTER),
    ("pn-counter", COUNTER),
    ("unique-ids", &[operation("generate", &[], Yield::Text("id"))]),
    ("echo", &[operation("echo", &["echo"], Yield::Text("echo"))]),
    ("effects", &[operation("do", &["id"], Yield::Nothing)]),
];

/// Returns the operations of a workload, unless it needs a client program.
pub(crate) fn list_operations(workload: &str) -> Option<&'static [Operation]> {
    let (_, operations) = WORKLOADS.iter().find(|(name, _)| *name == workload)?;
    Some(operations)
}

/// Returns the names that a request can have in any workload.
pub(crate) fn list_request_names() -> Vec<&'static str> {
    let all = WORKLOADS.iter().flat_map(|(_, operations)| *operations);
    let mut names: Vec<&str> = all.map(|operation| operation.name).collect();
    names.sort_unstable();
    names.dedup();
    names
}
