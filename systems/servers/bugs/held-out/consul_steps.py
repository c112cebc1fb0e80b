"""Adds auth methods to Consul. A consistent read must list each one that was confirmed."""

import json
import random
import sys
import time
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from typing import Any

from steps import TIMEOUT, Notes, main

NODES = ["n0", "n1", "n2"]
# Consul only parses these. Nobody logs in, so it never calls the host.
KUBERNETES = {
    "Host": "https://n0:6443",
    "ServiceAccountJWT": "eyJhbGciOiJSUzI1NiJ9.e30.dGVzdA",
    "CACert": """-----BEGIN CERTIFICATE-----
MIIBdTCCARugAwIBAgIUUsvXiaIxcXc/hgmqDGleFYcbrKQwCgYIKoZIzj0EAwIw
DzENMAsGA1UEAwwEdGVzdDAgFw0yNzAxMDUyMTIxMDlaGA8yMTI2MTIxMjIxMjEw
OVowDzENMAsGA1UEAwwEdGVzdDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABF0x
s/jtJ5O2AG3QJFtmV4k5ufWvssB/iJr7Ocyltk2bABfyNbh672gOeD1vGf4V7QCW
rszzvZ2jaFFYf1J8eKGjUzBRMB0GA1UdDgQWBBSANj38veiU9A8l+HTLGjtI3yVo
yzAfBgNVHSMEGDAWgBSANj38veiU9A8l+HTLGjtI3yVoyzAPBgNVHRMBAf8EBTAD
AQH/MAoGCCqGSM49BAMCA0gAMEUCIQC/usW0d6TB9TIRIPUUf1q1Bjv2QDiKjybW
+ED94yQ9nwIgOQLdY4SDmyZ8ZGx2j4Xb5STpjy/IbGCS1izvSh32BtA=
-----END CERTIFICATE-----""",
}


def request(method: str, path: str, body: Any = None) -> Any:
    with closing(HTTPConnection(random.choice(NODES), 8500, timeout=TIMEOUT)) as connection:
        connection.request(method, f"/v1/acl/{path}", body and json.dumps(body), {"X-Consul-Token": "test"})
        response = connection.getresponse()
        text = response.read()
    if response.status != 200:
        raise HTTPException(text)
    try:
        return json.loads(text)
    except ValueError as error:
        raise HTTPException(f"the answer is cut short: {text!r}") from error


def check(notes: Notes) -> None:
    found = {method["Name"] for method in request("GET", "auth-methods?consistent")}
    if lost := set(notes["added"]) - found:
        sys.exit(f"an auth method is lost: {min(lost)}")


def begin(notes: Notes) -> None:
    notes.update(last=0, added=[])
    check(notes)


def add(notes: Notes) -> None:
    time.sleep(random.expovariate(3))
    notes["last"] += 1
    name = f"m{notes['last']}"
    request("PUT", "auth-method", {"Name": name, "Type": "kubernetes", "Config": KUBERNETES})
    notes["added"].append(name)
    check(notes)


main({"add": add}, {"begin": begin, "check": check})
