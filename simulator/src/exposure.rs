//! Exposure: how often each class of fault actually had an effect.
//!
//! A fault that never fires makes tests pass for no reason, so each class counts *effects*, not attempts. A partition,
//! for example, counts the messages it blocked rather than the times it was set up. Protocol-specific situations are
//! left to the harness.

/// The part of a node that a fault hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Domain {
    /// Its links and messages.
    Network,
    /// Its processes.
    Process,
    /// Its disk.
    Disk,
    /// Its clock.
    Clock,
}

/// Defines each class from its domain, its variant, its name in reports and scenarios, and a one-line description.
macro_rules! classes {
    ($($domain:ident $class:ident $name:literal $about:literal;)+) => {
        /// A class of faults.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[non_exhaustive]
        pub enum FaultClass {
            $(#[doc = concat!("`", $name, "`: ", $about, ".")] $class,)+
        }

        impl FaultClass {
            /// All classes, in the order of their counters.
            pub const ALL: [Self; [$($name),+].len()] = [$(Self::$class),+];

            /// Returns the name used in reports and scenarios.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$class => $name,)+
                }
            }

            /// Returns a one-line description of what the class counts.
            pub const fn about(self) -> &'static str {
                match self {
                    $(Self::$class => $about,)+
                }
            }

            /// Returns the part of a node on which the effects show.
            pub const fn domain(self) -> Domain {
                [$(Domain::$domain),+][self as usize]
            }
        }
    };
}

classes! {
    Network Loss "loss" "messages lost on the way";
    Network Duplicate "duplicate" "second copies of a message delivered";
    Network Reorder "reorder" "messages delivered after a later one on the same link";
    Network DelayTail "delay-tail" "messages delayed by the long tail of the latency";
    Network Partition "partition" "messages stopped by a cut in both directions";
    Network OneWayPartition "one-way-partition" "messages stopped by a cut in one direction";
    Network IsolatePrimary "isolate-primary" "messages stopped by a cut around the primary";
    Network FarLatency "far-latency" "messages that drew a high latency on a bimodal or long-tailed link";
    Network SlowLink "slow-link" "messages sent along a slow link";
    Network HugeDelay "huge-delay" "messages delayed greatly while others overtook them";
    Network Bandwidth "bandwidth" "messages queued on a congested link";
    Network Overflow "overflow" "messages dropped because the queue of a link was full";
    Network Clog "clog" "messages that waited for a clogged link";
    Network Hold "hold" "chosen messages that were held and released later";
    Network Replay "replay" "old messages delivered again";
    Network Corrupt "corrupt" "damaged frames that the receiver refused";
    Process Crash "crash" "processes killed";
    Process Restart "restart" "processes started again";
    Process Pause "pause" "events that waited for a paused node";
    Disk LostWrite "lost-write" "unsynced writes lost at a crash or when their sync failed";
    Disk TornWrite "torn-write" "unsynced writes torn at a crash or when their sync failed";
    Disk KeptWrite "kept-write" "unsynced writes that survived a crash or a failed sync";
    Disk ReorderedWrite "reordered-write" "unsynced writes kept, whole or torn, though an earlier one was not";
    Disk SlowSync "slow-sync" "syncs delayed by the long tail of the disk";
    Disk DiskStall "disk-stall" "syncs delayed by a stalled disk";
    Disk SyncError "sync-error" "syncs that failed with an I/O error";
    Disk DiskFull "disk-full" "syncs that failed for lack of space, or writes to a program's files that found none";
    Disk LyingSync "lying-sync" "writes lost or torn after a sync had reported them durable";
    Disk BitRot "bit-rot" "places where durable bits flipped";
    Disk UnreadableSector "unreadable-sector" "durable sectors that became unreadable";
    Disk MisdirectedWrite "misdirected-write" "writes that landed on other durable bytes";
    Clock ClockOffset "clock-offset" "timers fired on a clock that started ahead";
    Clock ClockDrift "clock-drift" "timers fired on a drifting clock";
    Clock ClockStep "clock-step" "clock steps that changed a reading";
    Clock ClockFreeze "clock-freeze" "clocks frozen while a timer was set";
    Clock ClockLeap "clock-leap" "clocks that jumped to the true reading after a freeze";
    Disk DiskCrash "disk-crash" "processes killed between two disk operations, or in the middle of one";
    Disk CutWrite "cut-write" "writes cut short when the process was killed";
    Process CrashLoop "crash-loop" "processes killed again soon after they had started";
    Disk Wipe "wipe" "disks wiped while they held durable data";
    Process Upgrade "upgrade" "processes started with the settings of another version";
    Process SlowApply "slow-apply" "delayed tasks of a process, such as applying committed entries";
    Network ImpairedLink "impaired-link"
        "messages lost, delayed or dropped because their link was impaired for a while";
    Process Call "call" "calls of real programs that have got an error, a kill, a hold or a lost or late message";
}

impl FaultClass {
    /// Looks up a class by name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|class| class.name() == name)
    }
}

/// One counter for each class of faults, and one for the faults that were skipped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exposure {
    counts: [u64; FaultClass::ALL.len()],
    skipped: u64,
    undetected: u64,
    /// The clients' requests that were stalled, or overtaken by later ones. Each also counts in its class.
    pub late_requests: u64,
    /// The second copies of clients' requests that were delivered. Each also counts in its class.
    pub duplicated_requests: u64,
}

impl Default for Exposure {
    fn default() -> Self {
        Self {
            counts: [0; FaultClass::ALL.len()],
            skipped: 0,
            undetected: 0,
            late_requests: 0,
            duplicated_requests: 0,
        }
    }
}

impl Exposure {
    /// Rebuilds an exposure from saved counts.
    pub fn of(counts: impl IntoIterator<Item = (FaultClass, u64)>, skipped: u64, undetected: u64) -> Self {
        let mut exposure = Self {
            skipped,
            undetected,
            ..Self::default()
        };
        for (class, count) in counts {
            exposure.counts[class as usize] = count;
        }
        exposure
    }

    /// Returns how often faults of this class had an effect.
    pub fn count(&self, class: FaultClass) -> u64 {
        self.counts[class as usize]
    }

    /// Returns the number of planned faults that were skipped, because they had no target or too many nodes were down.
    pub fn skipped(&self) -> u64 {
        self.skipped
    }

    /// Returns the number of corrupted frames that receivers accepted, which indicates a bug in the protocol's codec.
    pub fn undetected(&self) -> u64 {
        self.undetected
    }

    /// Returns whether no fault fired.
    pub fn is_zero(&self) -> bool {
        self.counts.iter().all(|count| *count == 0)
    }

    /// Every class with its count, in the order of [`FaultClass::ALL`].
    pub fn iter(&self) -> impl Iterator<Item = (FaultClass, u64)> + '_ {
        FaultClass::ALL.into_iter().map(|class| (class, self.count(class)))
    }

    /// Caps each count at one. Summed over runs, the result is the number of runs in which each class fired.
    #[must_use]
    pub fn present(&self) -> Self {
        Self {
            counts: self.counts.map(|count| count.min(1)),
            skipped: self.skipped.min(1),
            undetected: self.undetected.min(1),
            ..Self::default()
        }
    }

    /// Adds the counts of another run.
    pub fn merge(&mut self, other: &Self) {
        for (count, more) in self.counts.iter_mut().zip(other.counts) {
            *count = count.saturating_add(more);
        }
        self.skipped = self.skipped.saturating_add(other.skipped);
        self.undetected = self.undetected.saturating_add(other.undetected);
        self.late_requests = self.late_requests.saturating_add(other.late_requests);
        self.duplicated_requests = self.duplicated_requests.saturating_add(other.duplicated_requests);
    }

    #[inline]
    #[doc(hidden)]
    pub fn add(&mut self, class: FaultClass) {
        self.counts[class as usize] += 1;
    }

    #[inline]
    pub(crate) fn add_many(&mut self, class: FaultClass, count: u32) {
        self.counts[class as usize] += u64::from(count);
    }

    pub(crate) fn add_undetected(&mut self) {
        self.undetected += 1;
    }

    pub(crate) fn add_skipped(&mut self) {
        self.skipped += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_lie_in_the_order_of_all_and_names_are_unique() {
        for (index, class) in FaultClass::ALL.into_iter().enumerate() {
            assert_eq!(class as usize, index);
            assert_eq!(FaultClass::from_name(class.name()), Some(class));
            assert!(!class.about().is_empty());
        }
        assert_eq!(FaultClass::from_name("earthquake"), None);
    }

    #[test]
    fn merging_adds_class_by_class() {
        let (mut one, mut two) = (Exposure::default(), Exposure::default());
        one.add(FaultClass::Loss);
        two.add(FaultClass::Loss);
        two.add(FaultClass::SlowSync);
        two.add_skipped();
        one.merge(&two);
        assert_eq!(
            (
                one.count(FaultClass::Loss),
                one.count(FaultClass::SlowSync),
                one.skipped()
            ),
            (2, 1, 1)
        );
        assert_eq!(one.iter().map(|(_, count)| count).sum::<u64>(), 3);
    }
}
