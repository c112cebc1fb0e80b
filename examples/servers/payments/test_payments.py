"""An ordinary integration test. It plays the payment provider, and knows nothing of Squall."""

import time
from http.client import HTTPException
from urllib.request import urlopen

PAYMENTS = 12


def call(path: str, form: bytes | None = None) -> str:
    """Repeats a request until it gets the status 200."""
    while True:
        try:
            with urlopen(f"http://web:5000/{path}", form, timeout=3) as response:
                if response.status == 200:
                    return str(response.read().decode())
        except (OSError, HTTPException):
            pass
        time.sleep(1)


def test_each_payment_is_booked_once() -> None:
    for number in range(PAYMENTS):
        call(f"payments/{number}", b"account=alice&amount=10")
    assert int(call("balances/alice")) == 10 * PAYMENTS
