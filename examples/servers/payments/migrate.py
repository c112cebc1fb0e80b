"""Brings the data up to the current schema. It must run before the web service and the worker start."""

import store

db = store.connect()
if not store.is_migrated(db):
    db.pipeline().hsetnx("balances", "alice", 0).set("schema", store.SCHEMA).execute()
