"""Sends two alerts in turn, as two groups of Prometheus's rules do. Only the one that inhibits may be paged."""

import json
import sys
import time
from datetime import UTC, datetime, timedelta

from steps import Notes, main, request


def send(notes: Notes, name: str) -> None:
    alerts = [{"labels": {"alertname": name}, "startsAt": notes["start"], "endsAt": notes["end"]}]
    request("n0", 9093, "/api/v2/alerts", json.dumps(alerts), {"Content-Type": "application/json"})
    time.sleep(0.5)


def check(_: Notes) -> None:
    paged = request("n1", 8000, "/list") or []
    if "ServiceDown" in paged:
        sys.exit("an inhibited alert was paged")
    if "HostDown" not in paged:
        raise ConnectionError("the other alert was not paged")


def begin(notes: Notes) -> None:
    now = datetime.now(UTC)
    notes.update(start=(now - timedelta(hours=1)).isoformat(), end=(now + timedelta(days=365)).isoformat(), sent=0)
    send(notes, "HostDown")
    check(notes)


def resend(notes: Notes) -> None:
    # The groups keep their turns, whether or not the last alert has arrived.
    notes["sent"] += 1
    send(notes, ["HostDown", "ServiceDown"][notes["sent"] % 2])
    check(notes)


main({"resend": resend}, {"begin": begin, "check": check})
