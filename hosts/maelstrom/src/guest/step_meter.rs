//! Measures how long a child has had to end a step, so that a busy machine does not make a correct node look stuck.

use squall_base::clock::cpu_time_of;
use std::time::Duration;

/// Steps that end sooner never look at `/proc`, which would cost more than most steps do.
const UNEXAMINED: Duration = Duration::from_millis(50);

/// The wall time of one step, less the time in which the child waited for a processor.
pub(super) struct StepMeter {
    child: u32,
    waited: Duration,
    /// The child's total wait for a processor when this step first looked at it.
    queued_before: Option<Duration>,
}

impl StepMeter {
    pub(super) fn new(child: u32) -> Self {
        Self {
            child,
            waited: Duration::ZERO,
            queued_before: None,
        }
    }

    /// Adds wall time in which Squall waited for the child, and returns how long the child has had so far.
    pub(super) fn add(&mut self, slice: Duration) -> Duration {
        self.waited += slice;
        if self.waited < UNEXAMINED {
            return self.waited;
        }
        // Where the OS does not tell, all time counts.
        let Some(queued) = read_time_queued(self.child) else {
            return self.waited;
        };
        self.discount(queued)
    }

    fn discount(&mut self, queued: Duration) -> Duration {
        let before = *self.queued_before.get_or_insert(queued);
        self.waited.saturating_sub(queued.saturating_sub(before))
    }
}

/// Returns how long the main thread of a process has been ready to run without a processor.
fn read_time_queued(process: u32) -> Option<Duration> {
    read_scheduler_time(process, 1)
}

/// Returns the processor time of a process. That of all threads comes in ticks, which a short life may not fill.
pub(super) fn read_time_worked(process: u32) -> Option<Duration> {
    cpu_time_of(process).max(read_scheduler_time(process, 0))
}

fn read_scheduler_time(process: u32, field: usize) -> Option<Duration> {
    let statistics = std::fs::read_to_string(format!("/proc/{process}/schedstat")).ok()?;
    let nanoseconds = statistics.split(' ').nth(field)?.parse().ok()?;
    Some(Duration::from_nanos(nanoseconds))
}

/// Tells a step that computes from one that is blocked, by the processor time of all the child's threads.
#[derive(Default)]
pub(super) struct WorkMeter {
    /// The processor time of this step.
    pub worked: Duration,
    /// The wall time since the child last used a processor. Where the OS does not tell, all time counts.
    pub idle: Duration,
    /// The child's total at the last look.
    total: Option<Duration>,
}

impl WorkMeter {
    /// Adds wall time in which Squall waited for the child.
    pub(super) fn add(&mut self, child: u32, slice: Duration) {
        self.idle += slice;
        if self.idle >= UNEXAMINED
            && let Some(total) = cpu_time_of(child)
            && let Some(before) = self.total.replace(total)
            && total > before
        {
            self.worked += total.saturating_sub(before);
            self.idle = Duration::ZERO;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_this_steps_wait_for_a_processor_is_left_out() {
        let mut meter = StepMeter::new(0);
        meter.waited = Duration::from_secs(1);
        assert_eq!(meter.discount(Duration::from_secs(30)), Duration::from_secs(1));
        meter.waited = Duration::from_secs(11);
        assert_eq!(meter.discount(Duration::from_secs(38)), Duration::from_secs(3));
    }
}
