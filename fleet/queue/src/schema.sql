-- The same statements serve PostgreSQL and SQLite. A change here needs a new `VERSION` in database.rs.

CREATE TABLE squall_schema (version BIGINT NOT NULL);

CREATE TABLE squall_sweeps (
    id        TEXT PRIMARY KEY,
    position  BIGINT NOT NULL, -- the order of the latest submissions
    build     TEXT NOT NULL,
    revision  TEXT NOT NULL,
    title     TEXT NOT NULL,
    plan      TEXT NOT NULL,
    shards    BIGINT NOT NULL,
    max_fail  BIGINT NOT NULL,
    priority  BIGINT NOT NULL,
    state     TEXT NOT NULL,
    submitted TEXT NOT NULL
);

CREATE TABLE squall_shards (
    sweep       TEXT NOT NULL REFERENCES squall_sweeps (id),
    shard       BIGINT NOT NULL,
    host        TEXT NOT NULL,
    is_complete BOOLEAN NOT NULL,
    runs        BIGINT NOT NULL,
    failed      BIGINT NOT NULL,
    journal     BYTEA NOT NULL,
    PRIMARY KEY (sweep, shard)
);

-- One run for each signature that a sweep has shown.
CREATE TABLE squall_findings (
    sweep     TEXT NOT NULL REFERENCES squall_sweeps (id),
    signature TEXT NOT NULL,
    message   TEXT NOT NULL,
    replay    TEXT NOT NULL,
    record    TEXT NOT NULL,
    PRIMARY KEY (sweep, signature)
);

-- One row for each signature and commit, with the sweep that showed it first.
CREATE TABLE squall_failures (
    signature TEXT NOT NULL,
    revision  TEXT NOT NULL,
    sweep     TEXT NOT NULL REFERENCES squall_sweeps (id),
    PRIMARY KEY (signature, revision)
);
