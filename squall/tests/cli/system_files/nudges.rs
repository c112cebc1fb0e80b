//! Code that reads the clock again and again sees its work take a little time.

use super::preloads::{describe_python, list_results};

const READS_THE_CLOCK: &str = "\
import os, time
def read_often():
    os.write(1, b'work renews the nudges\\n')
    return [time.monotonic_ns() for _ in range(1000)]
times = read_often() + read_often()
print('got', times == sorted(times), len(set(times)), times[-1] - times[0])
";

#[test]
#[ignore = "needs python3"]
fn the_kernel_goes_on_from_the_nudges_that_a_process_has_made_itself() {
    assert_eq!(list_results(&describe_python(READS_THE_CLOCK)), ["True 129 128000"; 3]);
}
