"""Usage: httplib2_shop.py ADDRESS CATALOG. Looks up items in the catalog, with one `Http` object for all requests."""

import sys
from http.client import HTTPException

import httplib2
from line_service import serve

http = httplib2.Http(timeout=1)


def look_up(item: str) -> str:
    try:
        response, content = http.request(f"http://{sys.argv[2]}:8000/items/{item}")
    except (OSError, HTTPException, httplib2.HttpLib2Error) as error:
        print(f"item {item}: {error!r}", flush=True)
        return f"the catalog is away: {error!r}"
    return f"ok {content.decode()}" if response.status == 200 else f"the catalog answers {response.status}"


serve(sys.argv[1], look_up)
