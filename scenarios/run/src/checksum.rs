//! The hash of the records and log entries that nodes write.

use twox_hash::XxHash3_64;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Beyond this length, XXH3 works on whole vectors.
const SHORT_BYTES_MAX: usize = 240;

/// Returns the XXH3 of `bytes`. Both libraries give the same result, but only `twox-hash` picks the processor's widest
/// vectors at run time.
pub(crate) fn hash_bytes(bytes: &[u8], seed: u64) -> u64 {
    if bytes.len() <= SHORT_BYTES_MAX {
        xxh3_64_with_seed(bytes, seed)
    } else {
        XxHash3_64::oneshot_with_seed(seed, bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_inputs_have_the_hash_that_stored_runs_expect() {
        let bytes: Vec<u8> = (0..=250).cycle().take(5_000).collect();
        for length in [241, 256, 1_023, 1_024, 1_025, 5_000] {
            for seed in [0, 1, u64::MAX] {
                assert_eq!(
                    hash_bytes(&bytes[..length], seed),
                    xxh3_64_with_seed(&bytes[..length], seed)
                );
            }
        }
    }
}
