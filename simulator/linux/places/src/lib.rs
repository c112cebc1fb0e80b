//! Reads x86-64 ELF programs and shared libraries, so that the kernel can put breakpoints into them.

use std::sync::Arc;

/// A program or shared library.
pub struct Executable;

impl Executable {
    /// Opens a file.
    pub fn open(_path: &str) -> Option<Arc<Executable>> {
        None
    }
    /// Returns a hash of the code.
    pub fn identity(&self) -> u64 {
        0
    }
    /// Returns the code from an offset on.
    pub fn code_at(&self, _offset: u64) -> &[u8] {
        &[]
    }
    /// Returns the functions.
    pub fn functions(&self) -> &[Function] {
        &[]
    }
    /// Returns the index of the function at an offset.
    pub fn find_function(&self, _offset: u64) -> Option<usize> {
        None
    }
    /// Returns the places of a function.
    pub fn list_places(&self, _function: usize) -> &[Place] {
        &[]
    }
    /// Describes an offset.
    pub fn describe(&self, _offset: u64) -> String {
        String::new()
    }
    /// Names the function at an offset.
    pub fn name_function(&self, _offset: u64) -> String {
        String::new()
    }
    /// Returns the entries of the functions of a name.
    pub fn find_entries(&self, _name: &str) -> Vec<u64> {
        Vec::new()
    }
    /// Returns names near to this one.
    pub fn list_near_names(&self, _name: &str) -> Vec<(usize, String)> {
        Vec::new()
    }
    /// Returns whether any function has a name.
    pub fn has_names(&self) -> bool {
        false
    }
}

/// A function.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Function {
    /// Its entry.
    pub offset: u64,
    /// In bytes.
    pub len: u64,
    /// Whether it is of a runtime or a standard library.
    pub is_runtime: bool,
}

/// An instruction before which a thread can be held.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// Its first byte.
    pub offset: u64,
    /// What it does.
    pub kind: PlaceKind,
}

/// What the instruction at a place does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PlaceKind {
    /// An atomic operation, or a call of a lock.
    Atomic,
    /// A store after a load, or to a global variable.
    Update,
    /// Any other access or call.
    Access,
}

/// Returns whether a file is the C or C++ runtime.
pub fn is_runtime_library(_path: &str) -> bool {
    false
}

/// Decodes one instruction.
pub fn decode_step(_code: &[u8], _address: u64) -> Option<Step> {
    None
}

/// One decoded instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The address of the following instruction.
    pub next: u64,
    /// Where the thread goes on.
    pub flow: Flow,
    /// Whether it reads memory by an explicit operand.
    pub reads_memory: bool,
}

/// Where a thread goes on after an instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flow {
    /// At the next instruction.
    Next,
    /// At this address.
    Jump(u64),
    /// At this address or the next instruction.
    Branch(u64),
    /// In a function.
    Call,
    /// In the caller.
    Return,
    /// At a computed address.
    IndirectJump,
}
