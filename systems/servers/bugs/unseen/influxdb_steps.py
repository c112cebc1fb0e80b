"""Writes and drops series of InfluxDB. It must keep those that were written, and none that were dropped."""

import random
import sys
import time
from http.client import HTTPException
from typing import Any
from urllib.parse import quote

from steps import Notes, main, request

PORT = 8086


def query(text: str) -> Any:
    answer = request("n0", PORT, f"/query?db=test&q={quote(text)}")
    if not answer or "error" in answer or "error" in answer["results"][0]:
        raise HTTPException(answer)
    return answer["results"][0].get("series", [])


def write(notes: Notes) -> None:
    number = notes["last"] = notes["last"] + 1
    request("n0", PORT, "/write?db=test", f"cpu,host={number} load={number}i")
    notes["written"].append(number)


def create(notes: Notes) -> None:
    query("CREATE DATABASE test")
    notes.update(last=0, written=[], dropped=[])
    write(notes)


def check(notes: Notes) -> None:
    found = {load for series in query("SELECT load FROM cpu") for _, load in series["values"]}
    if back := found & set(notes["dropped"]):
        sys.exit(f"a dropped series is back: {min(back)}")
    if lost := set(notes["written"]) - found:
        sys.exit(f"a written series is lost: {min(lost)}")


def change(notes: Notes) -> None:
    # Some pauses are long enough for the cache to count as cold.
    time.sleep(random.expovariate(1.5))
    check(notes)
    if notes["written"] and random.randrange(5) < 2:
        number = notes["written"].pop(random.randrange(len(notes["written"])))
        query(f"DROP SERIES FROM cpu WHERE host = '{number}'")
        notes["dropped"].append(number)
    else:
        write(notes)


main({"change": change}, {"create": create, "check": check})
