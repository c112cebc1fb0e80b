//! The devices in `/dev`, and a node's own output.

use super::{Vfs, sdk_file};
use crate::host::{Destination, End, Limit};
use crate::job::{Channel, JobId};
use crate::outcome::{Effect, Outcome, require};
use rustix::io::Errno;
use squall_tracer::Tracee;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Device {
    /// The standard output and error that a node starts with. It seems to be a pipe that is never full.
    Output,
    /// The same for a job, or the file of its assertions.
    OfJob(JobId, Channel),
    Null,
    Zero,
    Full,
    Random,
}

impl Device {
    pub(super) const NAMES: [(&str, Self); 5] = [
        ("full", Self::Full),
        ("null", Self::Null),
        ("random", Self::Random),
        ("urandom", Self::Random),
        ("zero", Self::Zero),
    ];

    pub(super) fn path(self) -> &'static str {
        match self {
            Self::OfJob(_, Channel::Assertions) => "/dev/antithesis/sdk.jsonl",
            Self::Output | Self::OfJob(..) => "pipe:[1]",
            Self::Null => "/dev/null",
            Self::Zero => "/dev/zero",
            Self::Full => "/dev/full",
            Self::Random => "/dev/urandom",
        }
    }

    /// Returns its minor number. The major one is 1.
    pub(super) fn minor(self) -> Option<u32> {
        match self {
            Self::OfJob(_, Channel::Assertions) => Some(11),
            Self::Output | Self::OfJob(..) => None,
            Self::Null => Some(3),
            Self::Zero => Some(5),
            Self::Full => Some(7),
            Self::Random => Some(9),
        }
    }

    pub(crate) fn seems_pipe(self) -> bool {
        self.minor().is_none()
    }

    /// The C library flushes each line that it writes to a terminal: see `sdk_file`.
    pub(crate) fn seems_terminal(self) -> bool {
        matches!(self, Self::OfJob(_, Channel::Assertions))
    }

    /// Returns whether programs take the device for a regular file, which they can sync and truncate. Antithesis's SDKs
    /// report nothing if they cannot empty theirs.
    pub(crate) fn stands_for_file(self) -> bool {
        matches!(self, Self::OfJob(_, Channel::Assertions))
    }

    /// Returns whether `epoll` can watch the device. Linux allows that only where a driver has a way to wait.
    pub(crate) fn is_pollable(self) -> bool {
        self.seems_pipe() || self == Self::Random
    }

    /// Does what the device needs of a thread that opens it.
    pub(crate) fn prepare_opener(self, opener: &Tracee) {
        if self.seems_terminal() {
            sdk_file::unbuffer_stream(opener);
        }
    }

    pub(super) fn inode(self) -> u64 {
        let number = match self {
            Self::Output | Self::OfJob(_, Channel::Output) => 0,
            Self::Null => 1,
            Self::Zero => 2,
            Self::Full => 3,
            Self::Random => 4,
            Self::OfJob(_, Channel::Errors) => 5,
            Self::OfJob(_, Channel::Assertions) => 6,
        };
        u64::MAX - number
    }
}

impl Vfs<'_> {
    pub(crate) fn read_device(&mut self, device: Device, len: usize) -> Vec<u8> {
        match device {
            Device::Null | Device::Output | Device::OfJob(..) => Vec::new(),
            Device::Zero | Device::Full => vec![0; len],
            Device::Random => self.kernel.draw_bytes(len),
        }
    }

    pub(crate) fn write_device(&mut self, device: Device, bytes: &[u8]) -> Outcome<()> {
        let writer = self.kernel.threads[self.thread].pid;
        match device {
            Device::Output => {
                self.host
                    .take_output(self.kernel.describe_process(writer), Destination::Console, bytes);
                self.effect.raise_to(Effect::Printing);
            }
            Device::OfJob(job, channel) => {
                if let Some(limit) = self.kernel.files.printed.add(bytes, self.kernel.clock.now()) {
                    let name = self.kernel.processes[writer].name();
                    let why = format!(
                        "its processes have printed more than {limit}, and the last was \"{name}\". Look for a loop, \
                         or have them log less"
                    );
                    return Err(End::Exceeded(Limit::Output, why).into());
                }
                if self.kernel.write_for_job(job, channel, bytes, writer, self.host) {
                    self.effect.raise_to(Effect::Printing);
                }
            }
            // full(4): each write fails with `ENOSPC`. The other devices discard the bytes.
            _ => return require(device != Device::Full, Errno::NOSPC),
        }
        Ok(())
    }
}
