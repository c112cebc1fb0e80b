"""What the API and the worker share: their connections, and the request to stop."""

import os
import signal
from typing import Any

import psycopg2
import redis

MISTAKE = os.environ["MISTAKE"]
# The stream of the orders that are paid.
PAID = "paid"
# What a call raises if its peer is down or cut off.
OUTAGES = (psycopg2.OperationalError, psycopg2.InterfaceError, redis.ConnectionError, redis.TimeoutError, OSError)

broker = redis.Redis.from_url(os.environ["BROKER_URL"], socket_timeout=3, decode_responses=True)


class Database:
    """One connection, which is opened again when it breaks."""

    def __init__(self) -> None:
        self.connection: Any = None

    def execute(self, statement: str, *arguments: str) -> list[Any]:
        """Runs a statement as one transaction."""
        if not self.connection or self.connection.closed:
            # Without the probes, a call would wait for hours for a machine that has lost power.
            probes = {"keepalives_idle": 2, "keepalives_interval": 1, "tcp_user_timeout": 4000}
            self.connection = psycopg2.connect(os.environ["DATABASE_URL"], connect_timeout=2, **probes)
            self.connection.autocommit = True
        with self.connection.cursor() as cursor:
            cursor.execute(statement, arguments)
            return list(cursor.fetchall()) if cursor.description else []


class Shutdown:
    """Notes SIGTERM, so that a loop can finish its work first."""

    def __init__(self) -> None:
        self.is_requested = False
        signal.signal(signal.SIGTERM, self.request)

    def request(self, *_: object) -> None:
        self.is_requested = True
