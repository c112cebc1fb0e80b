//! Tokio's `FileTimes`, which an older Tokio lacks.

#![expect(clippy::disallowed_types, reason = "as in Tokio")]

#[cfg(target_vendor = "apple")]
use std::os::darwin::fs::FileTimesExt;
#[cfg(windows)]
use std::os::windows::fs::FileTimesExt;
use std::time::SystemTime;

#[derive(Clone, Debug, Default)]
#[must_use = "give it to `File::set_times`"]
pub struct FileTimes(pub(super) std::fs::FileTimes);

impl FileTimes {
    pub fn new() -> Self {
        Self::default()
    }

    pub fn set_accessed(self, time: SystemTime) -> Self {
        Self(self.0.set_accessed(time))
    }

    pub fn set_modified(self, time: SystemTime) -> Self {
        Self(self.0.set_modified(time))
    }

    #[cfg(any(windows, target_vendor = "apple"))]
    pub fn set_created(self, time: SystemTime) -> Self {
        Self(self.0.set_created(time))
    }
}
