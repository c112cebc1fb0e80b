//! What a process has tried in vain: to reach a server, or to find a program. A host excuses a crash by these facts,
//! and never by the words of a message.

/// A complaint about a missing file comes within this many calls. Go's logger first reads the time zone.
const CALLS_BEFORE_COMPLAINT_MAX: u32 = 8;
/// The exit code of a shell, of `env` and of the dynamic loader if they do not find a file.
const NOT_FOUND: i32 = 127;
/// A library raises its exception within this many nanoseconds after a connection has failed.
const RAISED_WITHIN: u64 = 100_000_000;

/// How a process has lately fared as a client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Connection {
    /// It has never called `connect`.
    #[default]
    Untried,
    /// It has called `connect`, and no connection has just failed.
    Tried,
    /// A connection has just been refused, reset or closed, or has timed out.
    JustFailed,
}

/// The latest program or library that a process has not found.
#[derive(Clone)]
struct Search {
    name: String,
    /// Whether it has tried to start the program. A script may also only look whether one is installed.
    has_executed: bool,
    /// How many calls it has made since, or `None` once it has written something.
    calls_after: Option<u32>,
}

#[derive(Clone, Default)]
pub(crate) struct Setbacks {
    has_connected: bool,
    connection_failed_at: Option<u64>,
    search: Option<Search>,
    /// The program or library for whose lack this process has complained, or one of its descendants has ended.
    missing: Option<String>,
}

impl Setbacks {
    /// Returns those of a child. bash searches for a program, and then forks a child to say that there is none.
    pub(crate) fn fork(&self) -> Self {
        Self {
            search: self.search.clone(),
            ..Self::default()
        }
    }

    pub(crate) fn note_connect(&mut self) {
        self.has_connected = true;
    }

    pub(crate) fn note_connection_failure(&mut self, now: u64) {
        self.connection_failed_at = Some(now);
    }

    pub(crate) fn note_received(&mut self) {
        self.connection_failed_at = None;
    }

    pub(crate) fn find_connection(&self, now: u64) -> Connection {
        if !self.has_connected {
            Connection::Untried
        } else if self.connection_failed_at.is_some_and(|at| now <= at + RAISED_WITHIN) {
            Connection::JustFailed
        } else {
            Connection::Tried
        }
    }

    pub(crate) fn is_searching(&self) -> bool {
        self.search.is_some()
    }

    pub(crate) fn note_not_found(&mut self, name: &str, has_executed: bool) {
        self.search = Some(Search {
            name: name.to_owned(),
            has_executed,
            calls_after: Some(0),
        });
    }

    /// Notes that a file exists. A search fails in each folder before the right one.
    pub(crate) fn note_found(&mut self, name: &str) {
        self.search.take_if(|search| search.name == name);
    }

    pub(crate) fn note_new_program(&mut self) {
        self.search = None;
    }

    pub(crate) fn note_other_call(&mut self) {
        if let Some(search) = &mut self.search {
            search.calls_after = search.calls_after.map(|calls| calls.saturating_add(1));
        }
    }

    /// Notes a write. If it goes to the standard error right after a search, the process has needed that file. The
    /// `echo` of a script writes to the descriptor 1, wherever that leads.
    pub(crate) fn note_write(&mut self, is_standard_error: bool) {
        if let Some(search) = &mut self.search
            && let Some(calls) = search.calls_after.take()
            && calls <= CALLS_BEFORE_COMPLAINT_MAX
            && is_standard_error
        {
            self.missing = Some(search.name.clone());
        }
    }

    /// Returns the program or library that the process has needed and not found, given its exit code if it has one.
    pub(crate) fn find_missing(&self, code: Option<i32>) -> Option<&str> {
        let search = self.search.as_ref();
        let fatal = search.filter(|search| search.has_executed || code == Some(NOT_FOUND));
        fatal.map(|search| search.name.as_str()).or(self.missing.as_deref())
    }

    /// Notes what a child has missed that has failed. Its parent may now end for the same reason.
    pub(crate) fn inherit_missing(&mut self, name: String) {
        self.missing = Some(name);
    }
}
