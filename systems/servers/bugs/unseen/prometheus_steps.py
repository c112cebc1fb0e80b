"""Asks Prometheus for the samples that its rule records."""

import time
from http.client import HTTPException

from steps import Notes, main, request


def query(_notes: Notes) -> None:
    time.sleep(0.5)
    if not request("n0", 9090, "/api/v1/query?query=count_over_time(beat[5s])")["data"]["result"]:
        raise HTTPException("there is no new sample")


main({"query": query}, {"check": query})
