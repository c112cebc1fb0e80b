//! Notes the volumes that a process under test writes and that no disk fault reaches, so that no pass hides them.

use crate::file::{Process, Volumes};
use simulator::{Domain, Endpoint, Exposure, FaultClass};
use squall_linux::FileOperation;
use squall_run::run::activity::{Activity, Basis};
use std::collections::BTreeSet;

/// The names of those that have been written, in the boot or since.
#[derive(Clone, Default)]
pub(crate) struct WrittenVolumes(BTreeSet<String>);

impl WrittenVolumes {
    pub(crate) fn count(&self, faults: &Exposure, counts: &mut Activity) {
        let is_of_disk = |class: &FaultClass| class.domain() == Domain::Disk || *class == FaultClass::Crash;
        let has_disk_fault = FaultClass::ALL
            .into_iter()
            .filter(is_of_disk)
            .any(|it| faults.count(it) > 0);
        for name in &self.0 {
            Basis::SparedVolume.count(counts, name, has_disk_fault);
        }
    }

    /// Takes an operation of a process on the machine `at`.
    pub(crate) fn note(
        &mut self,
        volumes: &Volumes,
        process: &Process,
        at: Endpoint,
        operation: FileOperation<'_>,
        path: &str,
    ) {
        let is_change = !matches!(
            operation,
            FileOperation::Open | FileOperation::Read | FileOperation::Sync
        );
        if is_change
            && !process.is_dependency
            && let Some(name) = volumes.find_shared(&process.command.mounts, at, path)
            // Python keeps a cache in the folder of its code. That is no data.
            && !path.contains("/__pycache__")
        {
            self.0.insert(name.to_owned());
        }
    }
}
