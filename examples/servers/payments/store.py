"""The connection to Redis, which holds both the accounts and the queue."""

import redis

SCHEMA = 2


def connect(timeout: float = 2) -> redis.Redis:
    return redis.Redis("redis", socket_timeout=timeout, socket_connect_timeout=2)


def is_migrated(db: redis.Redis) -> bool:
    return bool(db.get("schema") == str(SCHEMA).encode())
