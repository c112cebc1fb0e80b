"""The job that books a payment, with and without its mistake. A job may be queued more than once."""

import time

import store
from redis.client import Pipeline

db = store.connect()


def send_receipt(payment: str) -> None:
    """Stands in for the call to a mail service."""
    time.sleep(0.5)
    print(f"sent the receipt for {payment}", flush=True)


def book(payment: str, account: str, amount: int) -> None:
    """If the worker dies while it sends the receipt, the next job adds the amount again."""
    if db.sismember("booked", payment):
        return
    db.hincrby("balances", account, amount)
    send_receipt(payment)
    db.sadd("booked", payment)


def book_once(payment: str, account: str, amount: int) -> None:
    """Adds the amount and marks the payment in one transaction. At worst, a receipt is sent twice."""

    def attempt(transaction: Pipeline) -> None:
        if transaction.sismember("booked", payment):
            return
        send_receipt(payment)
        transaction.multi()
        transaction.hincrby("balances", account, amount)
        transaction.sadd("booked", payment)

    db.transaction(attempt, "booked")
