"""A mock of the payment provider. POST /v1/charges?order=ID charges, and GET /v1/charges lists what was charged."""

import json
import zlib
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, HTTPServer

# The order of each charge, by its idempotency key.
charges: dict[str, str] = {}


class Provider(BaseHTTPRequestHandler):
    timeout = 1

    def do_POST(self) -> None:
        order = self.path.removeprefix("/v1/charges?order=")
        # One card in eight is declined.
        if zlib.crc32(order.encode()) % 8 == 0:
            self.answer(HTTPStatus.PAYMENT_REQUIRED, "declined")
        else:
            self.answer(HTTPStatus.OK, charges.setdefault(self.headers["Idempotency-Key"], order))

    def do_GET(self) -> None:
        self.answer(HTTPStatus.OK, list(charges.values()))

    def answer(self, status: HTTPStatus, value: object) -> None:
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


HTTPServer(("", 80), Provider).serve_forever()
