"""A linearizable register for each key, by the algorithm of Attiya, Bar-Noy and Dolev (ABD), that survives crashes.

    squall sweep --program 'python3 register.py [broken]' -w lin-kv --set system.cas=false --set system.durable=true

An operation asks a majority for the newest version, and then stores a version on a majority. There is no consensus,
and so no `cas`: `Node` refuses that with code 10, like any request without a method.
"""

import base64
import json
import sys
import zlib
from collections.abc import Callable

from lockstep import Json, Node, serve

BROKEN = sys.argv[1:] == ["broken"]
FILE = "versions"
TIMEOUT_SECONDS = 1.0
TIMED_OUT, NO_SUCH_KEY = 0, 20

# A counter and a value's JSON text. Writes with the same counter were concurrent, so their texts may break the tie.
Version = tuple[int, str]
MISSING: Version = (0, "")


class Register(Node):
    def __init__(self, name: str, seed: int) -> None:
        super().__init__(name, seed)
        self.versions: dict[str, Version] = {}  # only what is durable
        self.is_recovered = False

    # What clients ask.

    def on_read(self, request: Json) -> None:
        def answer(version: Version) -> None:
            if version == MISSING:
                self.reply(request, type="error", code=NO_SUCH_KEY)
            else:
                self.reply(request, value=json.loads(version[1]))

        def write_back(found: list[Version]) -> None:
            newest = max(found)
            if min(found) == newest:
                answer(newest)
            else:
                # So far only a minority may have this version, and a later read could miss it.
                self.ask_majority(request, {"type": "store", "version": newest}, lambda _: answer(newest))

        self.ask_majority(request, {"type": "query"}, write_back)

    def on_write(self, request: Json) -> None:
        def store(found: list[Version]) -> None:
            version = (max(found)[0] + 1, json.dumps(request["body"]["value"]))
            self.log(f"writing {version} after {found}")
            self.ask_majority(request, {"type": "store", "version": version}, lambda _: self.reply(request))

        self.ask_majority(request, {"type": "query"}, store)

    def ask_majority(self, request: Json, body: Json, then: Callable[[list[Version]], None]) -> None:
        """Asks all nodes about the key of a client's request, and goes on with the versions of the first majority."""
        key = json.dumps(request["body"]["key"])
        found: list[Version] = []
        if BROKEN:
            # BUG: the node also asks itself below, and so counts twice.
            found.append(self.versions.get(key, MISSING))
        timer = self.set_timer(TIMEOUT_SECONDS, lambda: self.reply(request, type="error", code=TIMED_OUT))

        def count(reply: Json) -> None:
            found.append(tuple(reply["version"]))
            if len(found) > len(self.nodes) // 2 and self.cancel_timer(timer):
                then(found)

        for node in self.nodes:
            self.call(node, {**body, "key": key}, count)

    # What nodes ask. One that is still recovering stays silent.

    def on_query(self, request: Json) -> None:
        if self.is_recovered:
            self.reply(request, version=self.versions.get(request["body"]["key"], MISSING))

    def on_store(self, request: Json) -> None:
        key, version = request["body"]["key"], tuple(request["body"]["version"])
        if self.is_recovered and version > self.versions.get(key, MISSING):
            self.save({key: version}, lambda: self.on_query(request))
        else:
            self.on_query(request)

    # The file: lines of a checksum and some keys' versions.

    def on_init(self, request: Json) -> None:
        def recover(reply: Json) -> None:
            for line in base64.b64decode(reply.get("data", "")).split(b"\n"):
                checksum, _, text = line.partition(b" ")
                # A damaged line was never synced, and so never answered for.
                if checksum == b"%08x" % zlib.crc32(text):
                    self.merge(json.loads(text))
            # What was read may be only in the page cache, and the file's name may be new.
            self.save(self.versions, lambda: self.ask_disk({"type": "sync"}, finish))

        def finish(_: Json) -> None:
            self.log(f"recovered {self.versions}")
            self.is_recovered = True
            self.reply(request)

        self.ask_disk({"type": "read", "file": FILE}, recover)

    def save(self, versions: dict[str, Version], then: Callable[[], None]) -> None:
        def finish(_: Json) -> None:
            self.merge(versions)
            then()

        text = json.dumps(versions).encode()
        # The first line feed parts this line from a torn one before it.
        data = base64.b64encode(b"\n%08x %s\n" % (zlib.crc32(text), text)).decode()
        self.ask_disk({"type": "write", "file": FILE, "data": data}, lambda _: None)
        self.ask_disk({"type": "sync", "file": FILE}, finish)

    def merge(self, versions: dict[str, Version]) -> None:
        for key, (counter, text) in versions.items():
            self.versions[key] = max(self.versions.get(key, MISSING), (counter, text))

    def ask_disk(self, body: Json, then: Callable[[Json], None]) -> None:
        def check(reply: Json) -> None:
            # After a failed sync, a later one may succeed without the writes between them. So stop, and be restarted.
            if reply["type"] == "error" and reply["code"] != NO_SUCH_KEY:
                sys.exit(f"{body['type']}: {reply['text']}")
            then(reply)

        self.call("disk", body, check)


if __name__ == "__main__":
    if sys.argv[1:] and not BROKEN:
        sys.exit("usage: register.py [broken]")
    serve(Register)
