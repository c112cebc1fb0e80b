"""Ships each order in the stream of those that are paid."""

import time

from common import MISTAKE, OUTAGES, PAID, Database, Shutdown, broker
from redis import ResponseError

GROUP = "shipping"

database = Database()


def join_group() -> None:
    try:
        broker.xgroup_create(PAID, GROUP, id="0", mkstream=True)
    except ResponseError as error:
        if "BUSYGROUP" not in str(error):
            raise


def ship(start: str) -> None:
    """With the start "0" it ships what was delivered and never acknowledged, and with ">" what is new."""
    for _, messages in broker.xreadgroup(GROUP, "worker", {PAID: start}, block=2000):
        for receipt, fields in messages:
            # The mistake: once a message is acknowledged, nothing brings it back if the next step fails.
            if MISTAKE == "early-ack":
                broker.xack(PAID, GROUP, receipt)
            database.execute("INSERT INTO shipments VALUES (%s) ON CONFLICT DO NOTHING", fields["order"])
            if MISTAKE != "early-ack":
                broker.xack(PAID, GROUP, receipt)


shutdown = Shutdown()
has_joined = False
while not shutdown.is_requested:
    try:
        if not has_joined:
            join_group()
            has_joined = True
        ship("0")
        ship(">")
    except OUTAGES as error:
        print(f"try again: {error}", flush=True)
        time.sleep(1)
