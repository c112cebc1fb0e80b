"""PUT /orders/ID charges an order, and hands it to the worker. A caller repeats it until it gets 200 or 402."""

import os
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, HTTPServer

from common import MISTAKE, OUTAGES, PAID, Database, Shutdown, broker

database = Database()


def charge(order: str) -> bool:
    """Returns whether the provider has accepted the payment."""
    # The mistake: with a new key for each attempt, the provider cannot tell a repetition from a new charge.
    key = os.urandom(8).hex() if MISTAKE == "fresh-key" else order
    with closing(HTTPConnection("api.pay.example", timeout=2)) as provider:
        provider.request("POST", f"/v1/charges?order={order}", headers={"Idempotency-Key": key})
        status = provider.getresponse().status
    if status not in (HTTPStatus.OK, HTTPStatus.PAYMENT_REQUIRED):
        raise HTTPException(f"the provider has answered {status}")
    return status == HTTPStatus.OK


def place(order: str) -> HTTPStatus:
    # The update changes nothing. It lets a repetition read the state.
    take = "INSERT INTO orders VALUES (%s) ON CONFLICT (id) DO UPDATE SET id = orders.id RETURNING state"
    [(state,)] = database.execute(take, order)
    if state == "new":
        state = "paid" if charge(order) else "declined"
        database.execute("UPDATE orders SET state = %s WHERE id = %s", state, order)
    if state == "declined":
        return HTTPStatus.PAYMENT_REQUIRED
    broker.xadd(PAID, {"order": order})
    return HTTPStatus.OK


class Api(BaseHTTPRequestHandler):
    timeout = 2

    def do_PUT(self) -> None:
        try:
            status = place(self.path.removeprefix("/orders/"))
        except (*OUTAGES, HTTPException) as error:
            self.log_message("try again: %s", error)
            status = HTTPStatus.SERVICE_UNAVAILABLE
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()


shutdown = Shutdown()
with HTTPServer(("", 8000), Api) as server:
    server.timeout = 1
    while not shutdown.is_requested:
        server.handle_request()
