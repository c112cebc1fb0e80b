//! The files of a history, which can be opened again after a refusal.

use crate::error::CliError;
use crate::terminal::options::Global;
use crate::terminal::output::notice;
use crate::terminal::progress;
use checker::history::HistoryError;
use checker_readings::mapping::Files;
use indicatif::ProgressFinish;
use squall_base::file_error::FileError;
use squall_base::originals;
use squall_search::error::LoadError;
use squall_search::input::{Input, Kind, open_file};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::{Path, PathBuf};
use std::rc::Rc;

/// The size in bytes at which reading a history prints a notice.
const LARGE_HISTORY: u64 = 64 << 20;

/// So many bytes of a pipe are kept, so that it can be read again.
const PIPE_BYTES_MAX: u64 = 4 << 20;

pub(super) struct Inputs<'g> {
    global: &'g Global,
    /// The text of each pipe that was opened; `None` if it was too long to keep.
    pipes: RefCell<BTreeMap<PathBuf, Option<Rc<[u8]>>>>,
    /// The bytes of text that were read in all passes.
    pub(super) bytes_read: Cell<u64>,
    /// Whether the history is only tried with other options, which prints nothing.
    pub(super) is_trial: bool,
}

impl<'g> Inputs<'g> {
    pub(super) fn new(global: &'g Global) -> Self {
        Inputs {
            global,
            pipes: RefCell::default(),
            bytes_read: Cell::new(0),
            is_trial: false,
        }
    }

    pub(super) fn notice(&self, text: &str) {
        if !self.is_trial {
            notice(self.global, &text);
        }
    }

    pub(super) fn can_repeat(&self) -> bool {
        self.pipes.borrow().values().all(Option::is_some)
    }

    /// Lets `read` pass over the files at `paths`.
    pub(super) fn read<T>(
        &self,
        paths: &[PathBuf],
        read: impl FnOnce(&mut Files<'_>) -> Result<T, HistoryError>,
    ) -> Result<T, CliError> {
        let mut files = Files::new(
            paths.len(),
            Box::new(|index| {
                let text = self.open(&paths[index]).map_err(io::Error::other)?;
                Ok(Box::new(BufReader::with_capacity(
                    1 << 16,
                    Counted {
                        text,
                        count: &self.bytes_read,
                    },
                )))
            }),
        );
        files.can_reopen = paths.iter().all(|path| is_regular(path));
        files.names = paths.iter().map(|path| path.display().to_string()).collect();
        let mut error = match read(&mut files) {
            Ok(value) => return Ok(value),
            Err(HistoryError::Io(error)) => match error.downcast::<FileError>() {
                Ok(error) => return Err(error.into()),
                Err(error) => error.into(),
            },
            Err(error) => error,
        };
        let path = files.locate(&mut error).unwrap_or_else(|| match paths.len() {
            1 => files.names[0].clone(),
            count => format!("{} and {} more", files.names[0], count - 1),
        });
        Err(LoadError::History {
            path,
            error: Box::new(error),
        }
        .into())
    }

    fn open(&self, path: &Path) -> Result<Box<dyn BufRead>, FileError> {
        if let Some(Some(kept)) = self.pipes.borrow().get(path) {
            return Ok(Box::new(Cursor::new(Rc::clone(kept))));
        }
        let mut text = Input::new(self.open_bytes(path)?, path)?
            .require(&[Kind::History])?
            .into_text();
        if is_regular(path) {
            return Ok(text);
        }
        let mut head = Vec::new();
        text.by_ref()
            .take(PIPE_BYTES_MAX)
            .read_to_end(&mut head)
            .map_err(|error| FileError::unreadable(path, error))?;
        let head: Rc<[u8]> = head.into();
        let is_whole = (head.len() as u64) < PIPE_BYTES_MAX;
        self.pipes
            .borrow_mut()
            .insert(path.to_owned(), is_whole.then(|| Rc::clone(&head)));
        // A terminal would wait for a second end of its input.
        Ok(if is_whole {
            Box::new(Cursor::new(head))
        } else {
            Box::new(Cursor::new(head).chain(text))
        })
    }

    fn open_bytes(&self, path: &Path) -> Result<Box<dyn Read + Send>, FileError> {
        if path == Path::new("-") {
            // The shell may have redirected a file here.
            originals::note_input(Path::new("/dev/stdin"));
            return Ok(Box::new(io::stdin()));
        }
        let file = open_file(path)?;
        let size = file.metadata().map_or(0, |metadata| metadata.len());
        if size < LARGE_HISTORY || self.is_trial {
            return Ok(Box::new(file));
        }
        if let Some(bar) = progress::reading(self.global, size) {
            return Ok(Box::new(bar.with_finish(ProgressFinish::AndClear).wrap_read(file)));
        }
        self.notice(&format!("{}: reading {} MiB", path.display(), size >> 20));
        Ok(Box::new(file))
    }
}

/// Returns whether `path` is a file that gives the same text each time it is opened.
fn is_regular(path: &Path) -> bool {
    path != Path::new("-") && path.is_file()
}

struct Counted<'c> {
    text: Box<dyn BufRead>,
    count: &'c Cell<u64>,
}

impl Read for Counted<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.text.read(buffer)?;
        self.count.set(self.count.get() + length as u64);
        Ok(length)
    }
}
