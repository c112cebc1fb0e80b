"""Tests of etcd's revisions, of its authentication, and that its members agree."""

import json
import random
import sys
import time
from base64 import b64encode
from http.client import HTTPException
from typing import Any

from steps import Notes, main, request

NODES = ["n0", "n1", "n2"]
PORT = 2379
ROOT = {"name": "root", "password": "root"}

tokens: dict[str, str] = {}


def encode(text: str) -> str:
    return b64encode(text.encode()).decode()


def draw_key() -> str:
    return encode(f"key{random.randrange(4)}")


def call(notes: Notes, node: str, path: str, **body: object) -> Any:
    headers = {}
    if notes.get("has_users"):
        # A restart ends a token, so it is kept only after an answer.
        token = tokens.pop(node, None) or request(node, PORT, "/v3/auth/authenticate", json.dumps(ROOT))["token"]
        headers["Authorization"] = token
    answer = request(node, PORT, f"/v3/{path}", json.dumps(body), headers)
    tokens[node] = headers.get("Authorization", "")
    return answer


def note_revision(notes: Notes, answer: Any) -> None:
    revision = int(answer["header"]["revision"])
    if revision < notes.get("revision", 0):
        sys.exit(f"the revision has gone back from {notes['revision']} to {revision}")
    notes["revision"] = revision


def check_revision(notes: Notes) -> None:
    note_revision(notes, call(notes, "n0", "kv/range", key=draw_key()))


def change_and_compact(notes: Notes) -> None:
    check_revision(notes)
    for _ in range(random.randint(1, 10)):
        note_revision(notes, call(notes, "n0", random.choice(["kv/put", "kv/deleterange"]), key=draw_key()))
        time.sleep(random.uniform(0, 0.05))
    call(notes, "n0", "kv/compaction", revision=notes["revision"])
    time.sleep(random.uniform(0, 0.3))


def enable_users(notes: Notes) -> None:
    call(notes, "n0", "auth/user/add", **ROOT, options={"no_password": False})
    call(notes, "n0", "auth/role/add", name="root")
    call(notes, "n0", "auth/role/add", name="reader")
    call(notes, "n0", "auth/user/grant", user="root", role="root")
    call(notes, "n0", "auth/enable")
    notes["has_users"] = True


def write_or_grant(notes: Notes) -> None:
    node = random.choice(NODES)
    if random.randrange(4):
        call(notes, node, "kv/put", key=draw_key(), value=encode(str(time.monotonic())))
    else:
        call(notes, node, "auth/role/grant", name="reader", perm={"key": draw_key(), "permType": "READ"})
    time.sleep(random.uniform(0, 0.2))


def compare_members(notes: Notes) -> None:
    """A write may still be under way, so a difference is only a reason to ask again."""
    answers = []
    for node in NODES:
        try:
            answers.append(call(notes, node, "kv/range", key=encode("\0"), range_end=encode("\0")))
        except OSError as error:
            raise HTTPException(f"{node} does not answer") from error
    if any(answer.get("kvs") != answers[0].get("kvs") for answer in answers):
        raise HTTPException(f"the members differ, at {[answer['header']['revision'] for answer in answers]}")


main(
    {"compact": change_and_compact, "grant": write_or_grant},
    {"revision": check_revision, "enable": enable_users, "compare": compare_members},
)
