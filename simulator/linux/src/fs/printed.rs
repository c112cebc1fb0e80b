//! How much the jobs of a node may print. Printing takes no simulated time, so a loop that prints would otherwise keep
//! a run busy for hours.

use crate::clock::KernelTime;
use std::time::Duration;

struct Limit {
    most: usize,
    period: Duration,
    /// How much one write uses up.
    measure: fn(&[u8]) -> usize,
    words: &'static str,
}

const LIMITS: [Limit; 3] = [
    Limit {
        most: 256 << 20,
        period: Duration::from_secs(10),
        measure: <[u8]>::len,
        words: "256 MiB within 10 simulated seconds",
    },
    Limit {
        most: 500_000,
        period: Duration::from_secs(10),
        measure: count_line_feeds,
        words: "500,000 lines within 10 simulated seconds",
    },
    // Each write stops the process, which takes far more real time than a line does.
    Limit {
        most: 100_000,
        period: Duration::from_secs(1),
        measure: |_| 1,
        words: "100,000 times within a simulated second",
    },
];

fn count_line_feeds(bytes: &[u8]) -> usize {
    bytes.iter().filter(|byte| **byte == b'\n').count()
}

/// What has been used of each of the [`LIMITS`].
#[derive(Clone, Copy, Default)]
pub(super) struct Printed([Usage; LIMITS.len()]);

#[derive(Clone, Copy, Default)]
struct Usage {
    /// A period begins with the first write after the previous one.
    period_ends: Option<KernelTime>,
    used: usize,
}

impl Printed {
    /// Counts one write. Returns the limit that it exceeds, in words.
    pub(super) fn add(&mut self, bytes: &[u8], now: KernelTime) -> Option<&'static str> {
        for (usage, limit) in self.0.iter_mut().zip(&LIMITS) {
            if usage.period_ends.is_none_or(|end| end <= now) {
                usage.period_ends = Some(now + limit.period);
                usage.used = 0;
            }
            usage.used += (limit.measure)(bytes);
            if usage.used > limit.most {
                return Some(limit.words);
            }
        }
        None
    }
}
