"""Usage: persist_queue_spool.py ADDRESS. Keeps a queue of uploads in files, and answers `put NAME` and `get`."""

import sys

from line_service import serve
from persistqueue import Empty, Queue

# A chunk has 100 items by default.
queue = Queue("spool", chunksize=10, tempdir=".")


def answer(request: str) -> str:
    try:
        if request.startswith("put "):
            queue.put({"name": request.removeprefix("put "), "folder": "/incoming/camera", "attempts": 0})
            return "ok"
        upload = queue.get(block=False)
        queue.task_done()
    except Empty:
        return "ok"
    except OSError as error:
        # The queue in memory may now differ from its files, so the supervisor has to start the service afresh.
        sys.exit(f"the disk has failed: {error}")
    return f"ok {upload['name']}"


serve(sys.argv[1], answer)
