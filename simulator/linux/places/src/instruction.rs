//! What the crate tells about an instruction. These types exist without the feature `decoder` too.

/// An instruction before which it is worth holding a thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// The offset of its first byte in the file.
    pub offset: u64,
    /// What the instruction does.
    pub kind: PlaceKind,
}

/// What the instruction at a [`Place`] does. *Shared* memory is all that is neither the stack nor thread-local.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PlaceKind {
    /// An instruction with the prefix `lock`, an `xchg` with memory, or a call of a function that takes or gives a lock
    /// or is an atomic operation.
    Atomic,
    /// A store to a global variable, or to shared memory that the function has loaded shortly before.
    Update,
    /// Any other load or store of shared memory, and any other call.
    Access,
}

/// One decoded instruction of a running process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The address of the following instruction.
    pub next: u64,
    /// Where the thread continues.
    pub flow: Flow,
    /// Whether an operand reads memory, the stack included. The implicit access of `pop` or `ret` does not count.
    pub reads_memory: bool,
}

/// Where a thread continues after an instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flow {
    /// At the following instruction. This includes `syscall` and instructions that trap.
    Next,
    /// At this address.
    Jump(u64),
    /// At this address or at the following instruction, by a condition.
    Branch(u64),
    /// In a function, which is called directly or not.
    Call,
    /// In the caller.
    Return,
    /// At a computed address.
    IndirectJump,
}
