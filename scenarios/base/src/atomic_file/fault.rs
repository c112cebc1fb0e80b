//! Fault injection for the tool's own output. It fails the n-th system call, so that a test can try each in turn.
//!
//! Nothing is injected until [`inject`] is called, once per process. The binary calls it for a hidden option that
//! exists only in builds with planted bugs.

use std::str::FromStr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::{fmt, io};

/// The kind of system call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Call {
    /// Create or open a file.
    Create,
    /// Create a directory.
    Folder,
    /// Write to a file.
    Write,
    /// Sync a file.
    Sync,
    /// Rename a file.
    Rename,
    /// Remove a file.
    Remove,
    /// Write to standard output.
    Stdout,
}

/// How the call fails.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FailureMode {
    /// The call returns an I/O error, once.
    Fail,
    /// The disk is full from this call on.
    Full,
    /// A write accepts only half of its bytes.
    Short,
    /// A write accepts half of its bytes, and the rest fails because the disk is full.
    Cut,
    /// The harness panics.
    Panic,
}

/// A fault to inject into one system call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Injected {
    /// The way in which the call fails.
    pub how: FailureMode,
    /// The number of the call, starting at 1.
    pub at: u64,
}

static INJECTED: OnceLock<Injected> = OnceLock::new();
static CALLS: AtomicU64 = AtomicU64::new(0);

/// Injects a fault into this process. Later calls have no effect.
pub fn inject(fault: Injected) {
    let _ = INJECTED.set(fault);
}

/// Returns whether the fault has fired.
pub fn has_struck() -> bool {
    INJECTED
        .get()
        .is_some_and(|fault| CALLS.load(Ordering::Relaxed) >= fault.at)
}

impl FromStr for Injected {
    type Err = String;

    /// Parses `HOW:N`, as in `full:3`.
    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || "write fail:N, full:N, short:N, cut:N or panic:N".to_owned();
        let (how, at) = text.split_once(':').ok_or_else(wrong)?;
        let how = match how {
            "fail" => FailureMode::Fail,
            "full" => FailureMode::Full,
            "short" => FailureMode::Short,
            "cut" => FailureMode::Cut,
            "panic" => FailureMode::Panic,
            _ => return Err(wrong()),
        };
        let at = at.parse().map_err(|_| wrong())?;
        Ok(Self { how, at })
    }
}

impl fmt::Display for Injected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let how = match self.how {
            FailureMode::Fail => "fail",
            FailureMode::Full => "full",
            FailureMode::Short => "short",
            FailureMode::Cut => "cut",
            FailureMode::Panic => "panic",
        };
        write!(f, "{how}:{}", self.at)
    }
}

/// Counts a system call other than a write, and applies any injected fault.
///
/// # Errors
/// Returns the injected error if the fault fires on this call.
pub fn gate(call: Call) -> io::Result<()> {
    let Some(fault) = INJECTED.get() else { return Ok(()) };
    let number = CALLS.fetch_add(1, Ordering::Relaxed) + 1;
    let takes_room = matches!(call, Call::Create | Call::Folder);
    match fault.how {
        FailureMode::Panic if number == fault.at => panic!("an injected panic"),
        FailureMode::Fail | FailureMode::Short | FailureMode::Cut if number == fault.at => {
            Err(io::Error::other("an injected fault"))
        }
        FailureMode::Full if number >= fault.at && takes_room => Err(io::ErrorKind::StorageFull.into()),
        _ => Ok(()),
    }
}

/// Counts a write and applies any injected fault. Returns the prefix of `bytes` to write.
///
/// # Errors
/// Returns the injected error if the fault fires on this call.
pub fn gate_write(_call: Call, bytes: &[u8]) -> io::Result<&[u8]> {
    let Some(fault) = INJECTED.get() else { return Ok(bytes) };
    let number = CALLS.fetch_add(1, Ordering::Relaxed) + 1;
    let half = &bytes[..bytes.len().div_ceil(2)];
    match fault.how {
        FailureMode::Panic if number == fault.at => panic!("an injected panic"),
        FailureMode::Fail if number == fault.at => Err(io::Error::other("an injected fault")),
        FailureMode::Full if number >= fault.at => Err(io::ErrorKind::StorageFull.into()),
        FailureMode::Short | FailureMode::Cut if number == fault.at => Ok(half),
        FailureMode::Cut if number == fault.at + 1 => Err(io::ErrorKind::StorageFull.into()),
        _ => Ok(bytes),
    }
}
