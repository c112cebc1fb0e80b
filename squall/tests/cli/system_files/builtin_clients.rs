//! The built-in clients and the observers of effects, against `unsteady.c` and against the real servers.

use super::Lab;

const WEB: &str = "[[process]]\nname = 'web'\ncommand = '{here}/unsteady'\nhosts = ['web.example']\n";
const KEYS: &str = r#"
[system]
workload = "lin-kv"
durable = false
[client]
url = "http://me:tiger-lily@web.example:8080"
requests.read = { send = "GET /get/{key}", pointer = "/value", missing = [404] }
requests.write = { send = "PUT /put/{key}/{value}", refused = [307] }
requests.cas = { send = "PUT /cas/{key}/{from}/{to}", mismatch = [412] }
"#;
const COUNTER: &str = r#"
[system]
workload = "pn-counter"
[client]
url = "http://{node}:8080"
requests.read = { send = "GET /get/0", pointer = "/value", missing = [404] }
requests.add = { send = "PUT /add/0/{delta}", refused = [307] }
"#;

fn start_web(client: &str) -> Lab {
    let lab = Lab::new(&format!("{WEB}{client}"));
    lab.compile("unsteady", &[]);
    lab
}

#[test]
fn late_cut_and_failed_answers_are_no_violation_but_a_forgotten_write_is() {
    let lab = start_web("");
    for client in [KEYS, COUNTER] {
        lab.describe(&format!("{WEB}{client}"));
        lab.squall_unsaved("sweep calm pauses --seeds 0..2 -j1")
            .assert_ends(0, &["PASS"]);
    }
    lab.describe(&format!("{}{KEYS}", WEB.replace("/unsteady", "/unsteady forgets")));
    lab.squall_unsaved("sweep calm -j1 --shrink off")
        .assert_ends(100, &["linearizab"]);
}

#[test]
fn calls_strikes_the_requests_and_a_trace_shows_them_without_the_password() {
    let lab = start_web(KEYS);
    let run = lab.squall("run calls --seed 0 --trace trace.jsonl");
    run.assert_ends(0, &["PASS"]);
    let trace = lab.read("trace.jsonl");
    for part in [
        "\"text\":\"GET /get/",
        "client is refused once",
        "`PUT /put/#/#` from client to web is lost",
    ] {
        assert!(trace.contains(part), "{part}");
    }
    assert!(!trace.contains("tiger-lily"));
}

#[test]
fn a_mistake_that_shows_only_in_a_run_has_its_place_and_blames_no_server() {
    let lab = start_web("");
    for (right, wrong, parts) in [
        (
            "\"/value\"",
            "\"/valeu\"",
            ["system.toml:13:", "`pointer` finds nothing"],
        ),
        (", missing = [404]", "", ["system.toml:13:", "add missing = [404]"]),
        (
            "PUT /put",
            "PUT /putt",
            ["system.toml:14:", "`write` has never had a result"],
        ),
        (
            "@web.example",
            "@localhost",
            ["system.toml:12:", "cannot use localhost"],
        ),
        (":8080", ":8081", ["system.toml:12:", "listened on port 8081 of n0"]),
    ] {
        lab.describe(&format!("{WEB}{}", KEYS.replace(right, wrong)));
        let run = lab.run_calm();
        run.assert_ends(98, &parts);
        assert!(run.words().contains("not-exercised/request") && !run.words().contains("tiger-lily"));
    }
}

#[test]
fn an_observer_that_fails_is_never_taken_for_an_empty_list() {
    let lab = start_web("");
    let client = "[system]\nworkload = 'effects'\n[client]\nurl = 'http://web:8080'\nrequests.do = 'PUT /put/0/1?{id}'";
    for (observer, code, words) in [
        ("command = 'true'", 100, "effect/sent/missing"),
        ("command = 'false'", 98, "system.toml:15:"),
        ("command = 'sleep 100'", 98, "has not ended within"),
        ("command = 'echo LOADING the data'", 98, "which is no identifier"),
        (
            "command = \"sh -c 'no-such-tool | cat'\"",
            98,
            "has not found a program",
        ),
        ("url = 'http://web:8080'\nrequest = 'GET /all'", 98, "system.toml:16:"),
        (
            "url = 'http://web:8081'\nrequest = 'GET /all'",
            98,
            "correct the port or the host",
        ),
    ] {
        lab.describe(&format!(
            "{WEB}{client}\n[[effect]]\nname = 'sent'\nwithin = '1s'\n{observer}"
        ));
        lab.squall("run calm --seed 0 --set time.chaos=300ms")
            .assert_ends(code, &[words]);
    }
}

const REDIS: &str = r#"
[[process]]
name = "redis"
command = "redis-server --requirepass tiger@lily"
[client]
url = "redis://:tiger%40lily@redis/2"
"#;

#[test]
#[ignore = "needs redis-server"]
fn each_workload_runs_on_redis() {
    let cas = r#"cas.send = """EVAL "if redis.call('GET', KEYS[1]) == ARGV[1] then
        return redis.call('SET', KEYS[1], ARGV[2]) end" 1 {key} {from} {to}""""#;
    let of_keys = "read = 'GET {key}'\nwrite = 'SET {key} {value}'";
    let of_counter = "add = 'INCRBY sum {delta}'\nread = 'GET sum'";
    let of_effects = "do = 'RPUSH ids {id}'\n[[effect]]\nname = 'pushed'\nwithin = '1s'\n\
                      command = 'redis-cli -h redis -a tiger@lily -n 2 LRANGE ids 0 -1'";
    let lab = Lab::new("");
    for (workload, requests) in [
        ("lin-kv", of_keys),
        ("lin-kv", &format!("{of_keys}\n{cas}\ncas.mismatch = ['(nil)']")),
        ("g-set", "add = 'SADD set {element}'\nread = 'SMEMBERS set'"),
        ("broadcast", "broadcast = 'SADD set {message}'\nread = 'SMEMBERS set'"),
        ("g-counter", of_counter),
        ("pn-counter", of_counter),
        ("unique-ids", "generate = 'INCR id'"),
        ("echo", "echo = 'ECHO {echo}'"),
        ("effects", of_effects),
    ] {
        lab.describe(&format!(
            "system.workload = '{workload}'{REDIS}[client.requests]\n{requests}"
        ));
        lab.squall("run calm --seed 0 --trace trace.jsonl")
            .assert_ends(0, &["(0 of unknown outcome)"]);
        assert!(!lab.read("trace.jsonl").contains("lily"));
    }
    let wrong = REDIS.replace("%40", "-");
    lab.describe(&format!(
        "system.workload = 'unique-ids'{wrong}requests.generate = 'INCR id'"
    ));
    lab.run_calm()
        .assert_ends(98, &["WRONGPASS", "check the user, the password"]);
}

#[test]
#[ignore = "needs etcd-server"]
fn the_keys_of_etcd_are_linearizable_over_its_gateway() {
    let lab = Lab::new(
        r#"
system.workload = "lin-kv"
[[process]]
name = "etcd"
command = "etcd --listen-client-urls http://{address}:2379 --advertise-client-urls http://{node}:2379"
ready = "ready to serve client requests"
[client]
url = "http://{node}:2379/v3/kv"
requests.write = { send = "POST /put", body = '{"key": {key}, "value": {value}}', base64 = true }
[client.requests.read]
send = "POST /range"
body = '{"key": {key}}'
base64 = true
pointer = "/kvs/0/value"
missing = ["200 (nothing)"]
[client.requests.cas]
send = "POST /txn"
body = """{"compare": [{"key": {key}, "target": "VALUE", "value": {from}}],
           "success": [{"requestPut": {"key": {key}, "value": {to}}}]}"""
base64 = true
pointer = "/succeeded"
mismatch = ["200 (nothing)"]
"#,
    );
    lab.run_calm().assert_ends(0, &["(0 of unknown outcome)"]);
}

/// Each user logs in by another method. At the commit, one order in ten fails, and one in ten ends its connection.
const POSTGRESQL: &str = r##"
system.workload = "effects"
[[process]]
name = "db"
command = "/bin/sh /start.sh {address}"
ready = "ready to accept connections"
files."start.sh" = """
PATH=$(echo /usr/lib/postgresql/*/bin):$PATH
initdb --pgdata data --username postgres --auth trust --no-sync
postgres --single -D data -F -j postgres <setup.sql
printf 'host all %s all %s\\n' a scram-sha-256 b md5 c password >data/pg_hba.conf
exec postgres -D data -h "$1" -k /tmp
"""
files."setup.sql" = """
CREATE USER a SUPERUSER PASSWORD 'tiger lily';
SET password_encryption = 'md5';
CREATE USER b SUPERUSER PASSWORD 'water-lily';
CREATE USER c SUPERUSER PASSWORD 'calla-lily';
CREATE TABLE orders (id text PRIMARY KEY, number serial);
CREATE FUNCTION disturb() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    IF new.number % 10 = 3 THEN RAISE serialization_failure; END IF;
    IF new.number % 10 = 7 THEN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(1); END IF;
    RETURN NULL; END $$;
CREATE CONSTRAINT TRIGGER disturb AFTER INSERT ON orders INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION disturb();
"""
[client]
url = "postgres://a:tiger%20lily@db/postgres"
requests.do = "BEGIN; INSERT INTO orders VALUES ({id}) ON CONFLICT DO NOTHING; COMMIT"
[[effect]]
name = "by-md5"
url = "postgres://b:water-lily@db/postgres"
request = "SELECT id FROM orders"
within = "1s"
[[effect]]
name = "by-password"
url = "postgres://c:calla-lily@db/postgres"
request = "SELECT id FROM orders"
within = "1s"
"##;

#[test]
#[ignore = "needs postgresql"]
fn postgresql_takes_each_kind_of_password_and_its_errors_at_a_commit_are_no_success() {
    let lab = Lab::new(POSTGRESQL);
    lab.squall("run calm --seed 0 --set time.chaos=1s --trace trace.jsonl")
        .assert_ends(0, &["PASS"]);
    let trace = lab.read("trace.jsonl");
    assert!(trace.contains("error 11: 40001") && trace.contains("error 13: 57P01"));
    assert!(!trace.contains("lily\\u0000") && !trace.contains("calla-lily"));
}
