"""The far end of a bridge. Unlike Mosquitto, it stores a message before it confirms it. Port 7000 lists them all."""

from pathlib import Path
from socketserver import StreamRequestHandler, ThreadingTCPServer
from threading import Thread

MESSAGES = Path("/messages")
CONNECT = 1
PUBLISH = 3
PINGREQ = 12


class Bridge(StreamRequestHandler):
    def handle(self) -> None:
        # No packet here is so long that its length needs a second byte.
        while len(header := self.rfile.read(2)) == 2 and len(body := self.rfile.read(header[1])) == header[1]:
            kind = header[0] >> 4
            if kind == CONNECT:
                self.wfile.write(b"\x20\x02\0\0")
            elif kind == PINGREQ:
                self.wfile.write(b"\xd0\0")
            elif kind == PUBLISH:
                after_topic = body[2 + body[1] :]
                with MESSAGES.open("ab") as file:
                    file.write(after_topic[2:] + b"\n")
                self.wfile.write(b"\x40\x02" + after_topic[:2])


class Listing(StreamRequestHandler):
    def handle(self) -> None:
        self.wfile.write(MESSAGES.read_bytes())


MESSAGES.touch()
ThreadingTCPServer.allow_reuse_address = True
Thread(target=ThreadingTCPServer(("", 7000), Listing).serve_forever, daemon=True).start()
ThreadingTCPServer(("", 1883), Bridge).serve_forever()
