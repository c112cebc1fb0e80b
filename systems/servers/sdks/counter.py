"""Counts to 20, and asserts with Antithesis's SDK that it stays below its argument."""

import sys
import time

from antithesis import lifecycle
from antithesis.assertions import always, reachable, sometimes

limit = int(sys.argv[1])
lifecycle.setup_complete({})
for count in range(20):
    time.sleep(0.1)
    always(count < limit, "stays below the limit", {"count": count})
    sometimes(count == 7, "gets to 7", {})
    sometimes(count == 70, "gets to 70", {})
reachable("is done", {})
time.sleep(86_400)
