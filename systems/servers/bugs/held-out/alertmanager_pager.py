"""A webhook for Alertmanager. It saves the names of the alerts that come to /page, and answers with all of them."""

import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

PAGES = Path("/pages")


class Pager(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        try:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if self.path == "/page":
                for alert in json.loads(body)["alerts"]:
                    (PAGES / alert["labels"]["alertname"]).touch()
            answer = json.dumps([page.name for page in PAGES.iterdir()]).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)
        except (OSError, ValueError) as error:
            self.log_error("the request is cut short: %r", error)


PAGES.mkdir(exist_ok=True)
ThreadingHTTPServer(("", 8000), Pager).serve_forever()
