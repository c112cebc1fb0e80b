"""Runs scripts that outlast the time limit of Redis, which then answers its other clients in between."""

import random
import time

import redis
from steps import TIMEOUT, Notes, main

SCRIPT = """
local function now()
    local time = redis.call('TIME')
    return time[1] * 1000 + time[2] / 1000
end
local deadline = now() + ARGV[1]
while now() < deadline do
    -- Redis looks at its limit only once in 100,000 instructions.
    for step = 1, 2000 do end
end
"""

server = redis.Redis("n0", socket_timeout=TIMEOUT)


def run_script(_notes: Notes) -> None:
    server.execute_command("EVAL", SCRIPT, 0, random.randint(2, 8))
    time.sleep(random.uniform(0, 0.5))


main({"script": run_script}, {}, redis.RedisError)
