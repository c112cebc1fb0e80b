//! The connection to a debugger. The protocol can read all memory of a process, so only the user can open its socket.

use gdbstub::conn::Connection;
use std::ffi::OsString;
use std::fs::{self, Permissions};
use std::io::{self, BufRead, BufReader, BufWriter, ErrorKind, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::process::{Child, Command};
use std::time::Duration;
use tempfile::TempDir;

/// How often a GDB that has not connected yet is looked at.
const POLL: Duration = Duration::from_millis(10);
/// What GDB sends for the user's Ctrl-C.
const INTERRUPT: u8 = 3;

const SETTINGS: [&str; 4] = [
    // The replay names each file by its real path.
    "set sysroot /",
    // A call would change the run. GDB's own refusal says more than an error of the protocol.
    "set may-call-functions off",
    // `gdbstub` calls each process 1, and GDB would look into the real machine's `/proc/1`.
    "set remote multiprocess-feature-packet off",
    "set remotetimeout 600",
];

/// Makes a folder in `parent` that only the user can enter.
pub(super) fn make_private_folder(parent: &Path) -> io::Result<TempDir> {
    let mut builder = tempfile::Builder::new();
    let private = Permissions::from_mode(0o700);
    builder.prefix(".squall").permissions(private).tempdir_in(parent)
}

/// Listens at a path at which nothing may be yet.
pub(super) fn listen(path: &Path) -> io::Result<UnixListener> {
    // A socket gets its mode from the umask. So it is made out of reach, and gets its name when it is private.
    let parent = path.parent().filter(|it| !it.as_os_str().is_empty());
    let folder = make_private_folder(parent.unwrap_or(Path::new(".")))?;
    let hidden = folder.path().join("s");
    // The address of a socket has about 100 bytes, which the path of the folder may exceed.
    let opened = fs::File::open(folder.path())?;
    let short = format!("/proc/self/fd/{}/s", std::os::fd::AsRawFd::as_raw_fd(&opened));
    let listener = UnixListener::bind(short)?;
    fs::set_permissions(&hidden, Permissions::from_mode(0o600))?;
    fs::hard_link(&hidden, path)?;
    Ok(listener)
}

/// Starts GDB on the user's terminal.
pub(super) fn start_gdb(executable: &Path, socket: &Path, arguments: &[OsString]) -> io::Result<Child> {
    let mut gdb = Command::new("gdb");
    gdb.arg("-q");
    for setting in SETTINGS {
        gdb.args(["-iex", setting]);
    }
    let mut connect = OsString::from("target remote ");
    connect.push(socket);
    gdb.arg("-se").arg(executable).arg("-ex").arg(connect);
    gdb.args(arguments).spawn()
}

/// Waits for GDB's connection. Returns `None` if it has exited without one, as it does for a wrong argument.
pub(super) fn accept_from(gdb: &mut Child, listener: &UnixListener) -> io::Result<Option<UnixStream>> {
    listener.set_nonblocking(true)?;
    while gdb.try_wait()?.is_none() {
        match listener.accept() {
            Ok((stream, _)) => return Ok(Some(stream)),
            Err(error) if error.kind() == ErrorKind::WouldBlock => std::thread::park_timeout(POLL),
            Err(error) => return Err(error),
        }
    }
    Ok(None)
}

/// A connection with buffers, since `gdbstub` reads and writes single bytes.
pub(super) struct Wire {
    reader: BufReader<UnixStream>,
    writer: BufWriter<UnixStream>,
}

impl Wire {
    pub(super) fn new(stream: UnixStream) -> io::Result<Self> {
        Ok(Self {
            reader: BufReader::new(stream.try_clone()?),
            writer: BufWriter::new(stream),
        })
    }

    /// Waits for a byte. Returns `None` if the debugger is gone.
    pub(super) fn receive(&mut self) -> Option<u8> {
        self.writer.flush().ok()?;
        let byte = *self.reader.fill_buf().ok()?.first()?;
        self.reader.consume(1);
        Some(byte)
    }

    /// Answers `vKill`. `gdbstub` does not, and GDB would report a broken connection.
    pub(super) fn confirm(&mut self) {
        _ = self.writer.write_all(b"$OK#9a").and_then(|()| self.writer.flush());
    }

    /// Returns whether the debugger wants a running process to stop, or is gone. It does not wait.
    pub(super) fn is_interrupted(&mut self) -> bool {
        _ = self.writer.flush();
        _ = self.reader.get_ref().set_nonblocking(true);
        let next = self.reader.fill_buf().map(|bytes| bytes.first().copied());
        _ = self.reader.get_ref().set_nonblocking(false);
        if matches!(next, Ok(Some(INTERRUPT))) {
            self.reader.consume(1);
        }
        matches!(next, Ok(None | Some(INTERRUPT)))
    }
}

impl Connection for Wire {
    type Error = io::Error;

    fn write(&mut self, byte: u8) -> io::Result<()> {
        self.writer.write_all(&[byte])
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer.flush()
    }
}
