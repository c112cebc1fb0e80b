//! The tail of what a node prints, which is searched for [`panics`] as it grows.

use crate::kernel::Rules;
use crate::panics::{self, Panic};
use crate::world::End;

/// How many of the latest bytes are kept, at least. Go prints the stacks of all goroutines after its message.
const KEPT_BYTES: usize = 128 << 10;
/// How much of them is shown when the node ends.
const LAST_BYTES_MAX: usize = 1_000;

#[derive(Clone)]
pub(crate) struct Output {
    latest: Vec<u8>,
    /// Where in `latest` the bytes begin that have not been searched for a panic.
    searched: usize,
    /// How many bytes before that are searched again, because a thread may be held up in the middle of a traceback.
    unfinished: usize,
    panic: Option<Panic>,
    /// The last panic of Go before bytes were dropped. Its stacks may be longer than what is kept.
    earlier_of_go: Option<Panic>,
    /// The end of a process whose last lines may still be on their way, as through `tee`, and whether it may be of Go.
    unexplained: Option<(End, bool)>,
    knows_exceptions: bool,
}

impl Output {
    pub(crate) fn new(rules: Rules) -> Self {
        Self {
            latest: Vec::new(),
            searched: 0,
            unfinished: 0,
            panic: None,
            earlier_of_go: None,
            unexplained: None,
            knows_exceptions: !rules.is_second_edition,
        }
    }

    pub(crate) fn add(&mut self, bytes: &[u8]) {
        self.latest.extend(bytes);
        if self.latest.len() > 2 * KEPT_BYTES {
            self.search();
            let of_go = panics::find_of_go(&String::from_utf8_lossy(&self.latest));
            self.earlier_of_go = of_go.or(self.earlier_of_go.take());
            let dropped = self.latest.drain(..self.latest.len() - KEPT_BYTES).len();
            self.searched = self.searched.saturating_sub(dropped);
        }
    }

    pub(crate) fn end_line(&mut self) {
        if self.latest.last().is_some_and(|last| *last != b'\n') {
            self.add(b"\n");
        }
    }

    /// Takes note of the end of a process other than the first. A script or a parent may go on after its panic.
    pub(crate) fn note_end_of_child(&mut self, end: End, may_be_go: bool) {
        if panics::may_be_of_panic(&end) {
            self.search();
            if self.panic.is_none() {
                self.panic = self.find_of_child(&end, may_be_go);
                self.unexplained = self.panic.is_none().then_some((end, may_be_go));
            }
        }
    }

    fn find_of_child(&self, end: &End, may_be_go: bool) -> Option<Panic> {
        // Go's tools exit with 2 for a wrong flag, so a panic that was printed long ago must not count.
        let is_of_go = may_be_go && panics::ends_as_go_does(&String::from_utf8_lossy(&self.latest));
        self.find_fatal_panic(end, is_of_go)
    }

    fn search(&mut self) {
        // A thread may be held up in the middle of a line.
        let new = &self.latest[self.searched..];
        let whole = new.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        if self.panic.is_none() && whole > 0 {
            let bytes = &self.latest[self.searched.saturating_sub(self.unfinished)..self.searched + whole];
            let text = String::from_utf8_lossy(bytes);
            self.panic = panics::find_of_rust(&text);
            if self.panic.is_none() && self.knows_exceptions {
                self.panic = panics::find_survived(&text);
            }
            if let Some((end, may_be_go)) = self.unexplained.take().filter(|_| self.panic.is_none()) {
                self.panic = self.find_of_child(&end, may_be_go);
            }
            // What was found must not be found again.
            self.unfinished = match self.panic {
                Some(_) => 0,
                None => panics::measure_unfinished(bytes),
            };
        }
        self.searched += whole;
    }

    pub(crate) fn take_panic(&mut self) -> Option<Panic> {
        self.search();
        self.panic.take()
    }

    /// Returns the panic or the exception for which the process has ended, if it has.
    pub(crate) fn find_fatal_panic(&self, end: &End, may_be_go: bool) -> Option<Panic> {
        let text = String::from_utf8_lossy(&self.latest);
        let exception = panics::find_fatal_exception(&text, end).filter(|_| self.knows_exceptions);
        if exception.is_some() || !may_be_go || !panics::may_be_of_panic(end) {
            return exception;
        }
        let earlier = || self.earlier_of_go.clone().filter(|_| panics::ends_as_go_does(&text));
        panics::find_of_go(&text).or_else(earlier)
    }

    pub(crate) fn tail(&self) -> String {
        take_tail(&String::from_utf8_lossy(&self.latest))
    }

    /// The same after a panic. Go's stacks end in `main`, and would push out what has led to it.
    pub(crate) fn tail_before_stacks(&self) -> String {
        let text = String::from_utf8_lossy(&self.latest);
        take_tail(panics::remove_stacks_of_go(&text))
    }
}

fn take_tail(text: &str) -> String {
    // Loggers colour their lines even if they go to a file.
    let text = anstream::adapter::strip_str(text).to_string();
    let start = text.ceil_char_boundary(text.len().saturating_sub(LAST_BYTES_MAX));
    // Begin with a whole line, if there is one.
    let line = text[start..].trim_end().find('\n').filter(|_| start > 0);
    text[start + line.map_or(0, |end| end + 1)..].trim_end().to_owned()
}
