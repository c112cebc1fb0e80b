"""Usage: shop_test.py stock | buy CUSTOMER | audit

The tests of the shop. They keep the confirmed orders in a file of the machine that they share.
"""

import json
import sys
import time
from http.client import HTTPException
from pathlib import Path
from typing import Any
from urllib.request import Request, urlopen

STOCK = 40
RECEIPTS = Path("/tmp/receipts")


def call(method: str, path: str, host: str = "shop") -> Any:
    """Returns None if the outcome is unknown."""
    try:
        with urlopen(Request(f"http://{host}:8080{path}", method=method), timeout=1) as response:
            return json.load(response)
    except (OSError, HTTPException, ValueError):
        return None


def stock() -> None:
    assert call("PUT", f"/stock/{STOCK}") is not None
    RECEIPTS.touch()


def buy(customer: int) -> None:
    for number in range(25):
        order = f"{customer}-{number}"
        if call("POST", f"/orders/{order}", host=f"n{number % 2}"):
            with RECEIPTS.open("a") as receipts:
                print(order, file=receipts)
        time.sleep(0.3)


def audit() -> None:
    while not (rows := call("GET", "/")):
        time.sleep(1)
    [(left, orders)] = rows
    lost = sorted(set(RECEIPTS.read_text().split()) - set(orders))
    assert not lost, f"these orders were confirmed, and are gone: {lost}"
    assert left + len(orders) == STOCK, f"{len(orders)} were sold, and {left} are left"


match sys.argv[1:]:
    case ["stock"]:
        stock()
    case ["buy", customer]:
        buy(int(customer))
    case ["audit"]:
        audit()
    case _:
        sys.exit(__doc__)
