"""Runs the jobs of the queue. It exits if Redis is away, and relies on its supervisor."""

import sys

import redis
import rq
import store


class Worker(rq.SimpleWorker):  # type: ignore[misc]
    # After an outage of Redis, RQ would otherwise sleep for up to a minute.
    max_connection_wait_time = 2

    def subscribe(self) -> None:
        """Takes no remote commands. In RQ 1.13, their thread dies when Redis closes its connection."""


try:
    # RQ waits for a job 15 s less than `default_worker_ttl`, which must be within the timeout of the socket.
    db = store.connect(timeout=10)
    if not store.is_migrated(db):
        sys.exit("the schema is out of date: run migrate.py")
    Worker(["default"], connection=db, default_worker_ttl=20).work()
except redis.RedisError as error:
    sys.exit(f"lost Redis: {error}")
except rq.worker.StopRequested:
    # RQ 1.13 raises this for SIGTERM, and does not catch it while it is already signing off.
    pass
