"""Takes the notices of a payment provider, which repeats each until it gets the status 200."""

import os

import redis
import rq
import store
from flask import Flask, request

app = Flask(__name__)
db = store.connect()
queue = rq.Queue(connection=db)


def take_payment(payment: str) -> tuple[str, int]:
    if db.sismember("booked", payment):
        return "booked", 200
    # A job can get lost with its worker, so it is queued again, but not for every notice.
    if db.set(f"queued:{payment}", "", nx=True, ex=3):
        queue.enqueue(os.environ["JOB"], payment, request.form["account"], int(request.form["amount"]))
    return "queued", 202


def show_balance(account: str) -> bytes:
    return bytes(db.hget("balances", account))


app.add_url_rule("/payments/<payment>", view_func=take_payment, methods=["POST"])
app.add_url_rule("/balances/<account>", view_func=show_balance)
app.register_error_handler(redis.RedisError, lambda error: (str(error), 503))
