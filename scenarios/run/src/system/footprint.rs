//! What a node's settings promise about the size of its log and its disk.

/// The bounds that a node must meet once the cluster is at rest. The default promises nothing.
///
/// ```
/// # extern crate squall_run as squall;
/// use squall::system::Footprint;
///
/// let (applied, first, snapshot_every) = (1_040, 1_000, 100);
/// let promised = Footprint::default().limit_log(applied - first, snapshot_every).limit_disk(1 << 20);
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Footprint {
    /// The entries that the log has, and the most that it may have.
    log: Option<(u64, u64)>,
    disk: Option<u64>,
}

impl Footprint {
    /// Says that the log has `entries` entries, and promises that it will have at most `most`.
    #[must_use]
    pub fn limit_log(self, entries: u64, most: u64) -> Self {
        let log = Some((entries, most));
        Self { log, ..self }
    }

    /// Promises that the node's files will take at most `bytes` together. The engine measures them.
    #[must_use]
    pub fn limit_disk(self, bytes: u64) -> Self {
        let disk = Some(bytes);
        Self { disk, ..self }
    }

    /// Returns what is too large on a node with `stored` bytes on its disk, and the words for it.
    pub(crate) fn find_excess(&self, stored: u64) -> Option<(&'static str, String)> {
        let promise = |most| format!("where its settings promise at most {most}");
        if let Some((entries, most)) = self.log.filter(|(entries, most)| entries > most) {
            return Some(("log", format!("has a log of length {entries}, {}", promise(most))));
        }
        let most = self.disk.filter(|most| stored > *most)?;
        Some(("disk", format!("keeps {stored} bytes on its disk, {}", promise(most))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bound_may_be_reached_and_not_exceeded() {
        let find = |footprint: Footprint, stored| footprint.find_excess(stored).map(|(place, _)| place);
        assert_eq!(find(Footprint::default(), u64::MAX), None);
        let promised = Footprint::default().limit_disk(100);
        assert_eq!(find(promised.limit_log(5, 5), 100), None);
        assert_eq!(find(promised.limit_log(6, 5), 100), Some("log"));
        assert_eq!(find(promised.limit_log(5, 5), 101), Some("disk"));
    }
}
