//! The devices in `/dev`, and a node's own output.

use crate::host::{Destination, Host};
use crate::job::{Channel, JobId};
use crate::kernel::Kernel;
use crate::outcome::{Outcome, require};
use rustix::io::Errno;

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

impl Kernel {
    pub(crate) fn read_device(&mut self, device: Device, len: usize) -> Vec<u8> {
        match device {
            Device::Null | Device::Output | Device::OfJob(..) => Vec::new(),
            Device::Zero | Device::Full => vec![0; len],
            Device::Random => self.draw_bytes(len),
        }
    }

    /// Takes one write of the process `writer`.
    pub(crate) fn write_device(
        &mut self,
        device: Device,
        bytes: &[u8],
        writer: crate::process::Pid,
        host: &mut dyn Host,
    ) -> Outcome<()> {
        match device {
            Device::Output => {
                host.take_output(self.describe_process(writer), Destination::Console, bytes);
                self.has_printed = true;
            }
            Device::OfJob(job, channel) => self.write_for_job(job, channel, bytes, writer, host),
            _ => return require(device != Device::Full, Errno::NOSPC),
        }
        Ok(())
    }
}
