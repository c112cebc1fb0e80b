//! Everything that the other tools can write, and what an import does with it.
//!
//! The lists follow the sources of Jepsen, Elle, Maelstrom, Porcupine and etcd's robustness tests as of August 2026.

use checker::history::{History, ReadOptions};

/// Returns the operations of a file and what was left out or not read, or else its refusal.
fn import(text: &str, options: &ReadOptions) -> String {
    let history = match History::read_as(text.as_bytes(), options) {
        Ok((history, _)) => history,
        Err(error) => return format!("refused: {error}"),
    };
    let mut parts: Vec<String> = history.ids().map(|id| history.describe(id)).collect();
    let import = history.import();
    parts.extend(import.leaves_out().then(|| format!("left out: {import}")));
    parts.extend(import.notes.iter().map(ToString::to_string));
    parts.extend((!import.final_reads.is_empty()).then(|| "final".to_owned()));
    parts.join("; ")
}

/// Requires each file to import as stated. A `…` in the statement stands for any text.
fn require<'a>(rows: impl IntoIterator<Item = (String, &'a str)>) {
    let mut wrong = Vec::new();
    for (text, expected) in rows {
        let found = import(&text, &ReadOptions::default());
        let mut pieces = expected.split('…');
        let first = pieces.next().and_then(|first| found.strip_prefix(first));
        let rest = pieces.fold(first, |rest, piece| match piece {
            "" => rest.map(|_| ""),
            _ => Some(rest?.split_once(piece)?.1),
        });
        if rest != Some("") {
            wrong.push(format!("{text}\n  is: {found}\n  expected: {expected}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// An operation of Jepsen, with its value at invocation and at completion, and further fields.
fn events(f: &str, asked: &str, told: &str, more: &str) -> String {
    let event = |kind, value| format!("{{:process 0, :type :{kind}, :f :{f}, :value {value}{more}}}\n");
    event("invoke", asked) + &event("ok", told)
}

#[test]
fn the_operations_of_jepsen_elle_and_maelstrom() {
    let rows = [
        // jepsen.checker: sets, counters, queues and identifiers. Maelstrom: g-set, the counters, unique-ids.
        ("add", "1", "1", "add 1"),
        ("read", "nil", "#{2 1}", "read -> [1, 2]"),
        ("read", "nil", "nil", "left out: 1 read of nil"),
        ("enqueue", "1", "1", "enqueue 1"),
        ("dequeue", "nil", "1", "dequeue -> 1"),
        ("drain", "nil", "[1]", "dequeue -> 1; dequeue -> null"),
        ("generate", "nil", "[\"n1\" 7]", "generate -> [\"n1\", 7]"),
        // Knossos's models.
        ("write", "1", "1", "write 1"),
        ("cas", "[1 2]", "[1 2]", "cas 1 -> 2: ok"),
        ("acquire", "nil", "nil", "acquire: ok"),
        ("release", "nil", "nil", "release null: ok"),
        (
            "txn",
            "[[:read :x nil] [:write :y 2]]",
            "[[:read :x 0] [:write :y 2]]",
            "txn [[\"r\", \"x\"], [\"w\", \"y\", 2]] -> [0]",
        ),
        // jepsen.tests.linearizable-register, and Maelstrom's lin-kv.
        ("read", "[3 nil]", "[3 1]", "read 3 -> 1; keys: in the values…"),
        (
            "cas",
            "[3 [1 2]]",
            "[3 [1 2]]",
            "cas 3 1 -> 2: ok; keys: in the values…",
        ),
        // jepsen.tests.bank.
        (
            "transfer",
            "{:from 0, :to 1, :amount 5}",
            "{:from 0, :to 1, :amount 5}",
            "transfer [0, 1, 5]: ok",
        ),
        ("read", "nil", "{1 5, 0 95}", "read -> [[0, 95], [1, 5]]"),
        // jepsen.tests.adya: no model takes this as an insertion into a priority queue.
        ("insert", "[1 [nil 2]]", "[1 [nil 2]]", "insert [1, [null, 2]]"),
        // jepsen.tests.causal and Maelstrom's echo have checkers that no model matches.
        ("read-init", "nil", "0", "refused: …`--op OPERATION=read-init`…"),
        ("echo", "\"hi\"", "{:echo \"hi\"}", "refused: …`--ignore-op echo`…"),
        // jepsen.tests.long-fork.
        ("read", "[[:r 1 nil]]", "[[:r 1 1]]", "txn [[\"r\", 1]] -> [1]"),
        ("write", "[[:w 1 1]]", "[[:w 1 1]]", "txn [[\"w\", 1, 1]] -> []"),
        // Elle's list-append and rw-register, and Maelstrom's transactions.
        (
            "txn",
            "[[:append 1 2] [:r 1]]",
            "[[:append 1 2] [:r 1 [2]]]",
            "txn [[\"append\", 1, 2], [\"r\", 1]] -> [[2]]",
        ),
        (
            "txn",
            "[[:append 1 2] [:r 1 nil]]",
            "[[:append 1 2] [:r 1 #{2 3}]]",
            "refused: …returns a set…",
        ),
        // Elle's closed predicates.
        (
            "init",
            "[[:insert 1 2]]",
            "[[:insert 1 2]]",
            "refused: …`:init` is not an operation…",
        ),
        (
            "txn",
            "[[:insert 1 2]]",
            "[[:insert 1 2]]",
            "refused: …a transaction is a vector of…",
        ),
        (
            "txn",
            "[[:delete 1]]",
            "[[:delete 1]]",
            "refused: …a transaction is a vector of…",
        ),
        (
            "txn",
            "[[:rp :true nil]]",
            "[[:rp :true {1 2}]]",
            "refused: …a transaction is a vector of…",
        ),
        // Maelstrom's broadcast.
        ("broadcast", "7", "7", "add 7"),
        // jepsen.tests.kafka, and Maelstrom's kafka.
        (
            "send",
            "[[:send \"1\" 5]]",
            "[[:send \"1\" [0 5]]]",
            "txn [[\"send\", 1, 5]] -> [0]",
        ),
        (
            "poll",
            "[[:poll]]",
            "[[:poll {1 [[0 5]]}]]",
            "txn [[\"poll\"]] -> [[[1, [[0, 5]]]]]",
        ),
        (
            "txn",
            "[[:poll] [:send 1 5]]",
            "[[:poll {}] [:send 1 [nil 5]]]",
            "txn [[\"poll\"], [\"send\", 1, 5]] -> [[], null]",
        ),
        ("assign", "[1 2]", "[1 2]", "txn [[\"assign\", [1, 2]]] -> [null]"),
        ("subscribe", "[1]", "[1]", "txn [[\"subscribe\", [1]]] -> [null]"),
        ("crash", "nil", "nil", "txn [[\"crash\"]] -> [null]"),
        (
            "debug-topic-partitions",
            "[1]",
            "{1 {}}",
            "left out: 1 request not about the current state",
        ),
    ];
    require(rows.map(|(f, asked, told, expected)| (events(f, asked, told, ""), expected)));
}

#[test]
fn the_fields_of_their_events() {
    let rows = [
        (":index 3, :time 5", "assign"),
        (":node \"n1\", :debug {}, :poll-ms 1000", "assign"),
        (":error :timeout", "refused: …`--ignore-field error`"),
        (":exception {:cause \"x\"}", "refused: …`--ignore-field exception`"),
        (":final? true", "assign; final"),
        (":seek-to-beginning? true", "seek"),
        (":rebalance-log []", "assign; unknown fields: `rebalance-log`; not read"),
        (
            ":rebalance-log [{:keys [1]}]",
            "assign; unknown fields: `rebalance-log`; not read",
        ),
        // jepsen.tests.causal.
        (
            ":position 3, :link :init",
            "assign; unknown fields: `position`, `link`; not read",
        ),
    ];
    let expected = rows.map(|(_, expected)| match expected {
        "seek" => "txn [[\"assign\", [1]]] -> [\"seek-to-beginning\"]".to_owned(),
        _ => expected.replace("assign", "txn [[\"assign\", [1]]] -> [null]"),
    });
    let files = rows.map(|(more, _)| events("assign", "[1]", "[1]", &format!(", {more}")));
    require(files.into_iter().zip(expected.iter().map(String::as_str)));
}

#[test]
fn the_types_of_their_events_and_the_lines_of_their_logs() {
    let ended = |kind: &str| events("write", "1", "1", "").replace(":ok", kind);
    let logged = |before: &str| format!("{before}0\t:invoke\t:write\t1\n{before}0\t:ok\t:write\t1\n");
    require([
        (ended(":fail"), "left out: 1 failed operation"),
        (ended(":info"), "write 1 (outcome unknown)"),
        // Generators have these types, but Jepsen keeps them out of a history.
        (ended(":sleep"), "refused: …`:type` is one of…"),
        (ended(":log"), "refused: …`:type` is one of…"),
        (
            "{:process :nemesis, :type :info, :f :kill, :value [\"n1\"]}".to_owned(),
            "left out: 1 nemesis event",
        ),
        (logged(""), "write 1"),
        (
            logged("2026-12-01 10:00:00,002{GMT}\tINFO\t[jepsen worker 0] jepsen.print: "),
            "write 1",
        ),
        (
            logged("2024-12-01 10:00:00,002{GMT}\tINFO\t[jepsen worker 0] jepsen.util: "),
            "write 1",
        ),
        (logged("INFO\t[jepsen worker 0] jepsen.print: "), "write 1"),
        (
            logged("INFO [2026-12-01 10:00:00,002] jepsen worker 0 - jepsen.print "),
            "write 1",
        ),
        (logged("INFO  jepsen.util - "), "write 1; format: an old log…"),
        (
            logged("INFO\t[jepsen worker 0] jepsen.renamed: "),
            "refused: …its logger is `jepsen.renamed`…",
        ),
        // With `--logging-json`.
        (
            r#"{"logger_name":"jepsen.print","message":"0\t:invoke\t:write\t1"}"#.to_owned(),
            "refused: …`logger_name`…",
        ),
    ]);
}

/// Porcupine's operations, one after another. Each is its input and its output.
fn operations(calls: &[(&str, &str)]) -> String {
    let record = |(index, (input, output)): (usize, &(&str, &str))| {
        let (call, end) = (10 * index + 1, 10 * index + 5);
        format!(r#"{{"ClientId":0,"Input":{input},"Call":{call},"Output":{output},"Return":{end},"Metadata":null}}"#)
    };
    calls.iter().enumerate().map(record).collect()
}

#[test]
fn the_operations_of_porcupine() {
    let (put, get) = (
        r#"{"Op":"put","Key":"k","Value":"a"}"#,
        r#"{"Op":"get","Key":"k","Value":""}"#,
    );
    let one = |input: &str, output: &str| operations(&[(input, output)]);
    let coded = |code: &str| one(&put.replace("\"put\"", code), "{}");
    require([
        (
            coded("1"),
            r#"write "k" "a"; codes: 1 is write, as in Porcupine's own tests…"#,
        ),
        (coded("2"), r#"append "k" "a"; codes: 2 is append…"#),
        (coded("0"), "refused: …the operation `0` is given a value…"),
        (one(get, r#"{"Value":"a"}"#), r#"read "k" -> "a""#),
        (one(get, r#""a""#), r#"read "k" -> "a""#),
        (one(get, r#"{"Result":"a"}"#), "refused: …`--ignore-field Result`…"),
        (
            one(get, r#"{"Value":1.5}"#),
            "refused: …`Value` is a string or an integer",
        ),
        (one(get, r#"{"Value":"","Err":"ErrNoKey"}"#), r#"read "k" -> """#),
        (one(put, "null"), r#"write "k" "a""#),
        (one(put, "false"), "refused: …the `Output` of a put…"),
        (one(put, r#"{"Err":"ErrVersion"}"#), "left out: 1 failed operation"),
        (one(put, r#"{"Err":"ErrMaybe"}"#), r#"write "k" "a" (outcome unknown)"#),
        (
            one(put, r#"{"Version":2,"Err":"OK"}"#),
            r#"write "k" "a"; not checked: versions"#,
        ),
        (
            one(put, "{}").replace(":5,", ":9223372036854775807,"),
            r#"write "k" "a" (outcome unknown)"#,
        ),
        (
            one(r#"{"Op":"append","Key":"k","Value":"b"}"#, "{}"),
            r#"append "k" "b""#,
        ),
        // The register of Porcupine's README, and its events.
        (one(r#"{"Op":false,"Value":100}"#, "0"), "refused: …`Output` of a put…"),
        (
            r#"{"ClientId":0,"Kind":false,"Value":{"Op":0},"Id":0}"#.to_owned(),
            "refused: …Porcupine's events…",
        ),
    ]);
}

fn txn(conditions: &str, on_success: &str, on_failure: &str) -> String {
    let txn = format!(
        r#""Conditions":[{conditions}],"OperationsOnSuccess":[{on_success}],"OperationsOnFailure":[{on_failure}]"#
    );
    format!(r#"{{"Type":"txn","Txn":{{{txn}}}}}"#)
}

fn put(key: &str, value: &str, lease: u8) -> String {
    format!(r#"{{"Type":"put-operation","Put":{{"Key":"{key}","Value":{{"Value":"{value}"}},"LeaseID":{lease}}}}}"#)
}

fn done(result: &str, revision: u8) -> String {
    format!(r#"{{"Txn":{{"Failure":false,"Results":[{result}]}},"Revision":{revision},"member-id":"a1","Error":""}}"#)
}

fn range(options: &str) -> String {
    format!(r#"{{"Type":"range","Range":{{{options}}}}}"#)
}

fn found(entries: &str, count: u8) -> String {
    format!(r#"{{"Range":{{"KVs":[{entries}],"Count":{count}}},"Revision":2}}"#)
}

#[test]
fn the_requests_of_etcd() {
    const ERROR: &str = r#"{"Error":"timed out"}"#;
    const DELETE: &str = r#"{"Type":"delete-operation","Delete":{"Key":"a"}}"#;
    const ENTRY: &str = r#"{"Key":"a","Value":{"Value":"x"},"ModRevision":2,"Version":1}"#;
    const KEY_ONLY: &str = r#"{"Key":"a","Value":{},"ModRevision":2,"Version":1}"#;
    const REVOKE: &str = r#"{"Type":"leaseRevoke","LeaseRevoke":{"LeaseID":7}}"#;
    const REVOKED: &str = r#"{"LeaseRevoke":{},"Revision":9}"#;
    const OTHER: &str = "…left out: 1 request not about the current state…";
    // Each request follows a put of "x" to "a", with the lease 7, at revision 2.
    let after =
        |calls: &[(&str, &str)]| operations(&[&[(&*txn("", &put("a", "x", 7), ""), &*done("{}", 2))], calls].concat());
    let one = |input: &str, output: &str| after(&[(input, output)]);
    let (put_y, if_revision) = (put("a", "y", 0), r#"{"Key":"a","ExpectedRevision":2}"#);
    let refused = r#"{"Txn":{"Failure":true,"Results":[]},"Revision":2}"#;
    let long = "a value of twenty bytes or more";
    let hashed = r#"{"Key":"a","Value":{"Hash":HASH},"ModRevision":3}"#;
    let hash = long.bytes().fold(0x811c_9dc5_u32, |hash, byte| {
        (hash ^ u32::from(byte)).wrapping_mul(16_777_619)
    });
    require([
        (
            one(&range(r#""Start":"a""#), &found(ENTRY, 1)),
            r#"…; read "a" -> "x"; not checked: etcd's revisions…"#,
        ),
        (
            one(&range(r#""Start":"a","End":"c""#), &found("", 0)),
            r#"…; txn [["r", "a"]] -> [null];…"#,
        ),
        (
            one(&range(r#""Start":"a","End":"\u0000""#), &found(ENTRY, 1)),
            r#"…; txn [["r", "a"]] -> ["x"];…"#,
        ),
        (
            one(
                &range(r#""Start":"a","End":"c","Limit":1"#),
                &found(&ENTRY.replace("\"a\"", "\"b\""), 2),
            ),
            r#"… -> [null, "x"];…"#,
        ),
        (
            one(&range(r#""Start":"a","KeysOnly":true"#), &found(KEY_ONLY, 1)),
            r#"…; read "a" -> "x";…"#,
        ),
        (
            one(
                &range(r#""Start":"a","KeysOnly":true"#),
                &found(&KEY_ONLY.replace('2', "5"), 1),
            ),
            "…does not show: 1",
        ),
        (one(&range(r#""Start":"a","Revision":1"#), &found("", 0)), OTHER),
        (one(&range(r#""Start":"a""#), ERROR), OTHER),
        (
            one(&range(r#""Start":"a""#), r#"{"Revision":2}"#),
            "refused: …has a `Range`",
        ),
        (
            one(&range(r#""Start":"a","CountOnly":true"#), &found("", 1)),
            "refused: …`--ignore-field CountOnly`…",
        ),
        (
            one(&range(r#""Start":"a","CountOnly":false"#), &found(ENTRY, 1)),
            "…unknown fields: `CountOnly`; not read",
        ),
        (
            one(&txn(if_revision, &put_y, ""), &done("{}", 3)),
            r#"…; cas "a" "x" -> "y": ok;…"#,
        ),
        (
            one(&txn(if_revision, &put_y, ""), refused),
            r#"…; cas "a" "x" -> "y": refused;…"#,
        ),
        (
            one(&txn(r#"{"Key":"a","ExpectedVersion":1}"#, &put_y, ""), &done("{}", 3)),
            r#"…; write "a" "y";…show: 1"#,
        ),
        (
            one(&txn(if_revision, &put_y, DELETE), ERROR),
            r#"…-> "y" (outcome unknown); write "a" null (outcome unknown);…"#,
        ),
        (
            one(&txn("", &put_y, ""), r#"{"Persisted":true,"PersistedRevision":3}"#),
            r#"…"y" (outcome unknown);…"#,
        ),
        (
            one(&txn("", DELETE, ""), &done(r#"{"Deleted":1}"#, 3)),
            r#"…; write "a" null;…"#,
        ),
        (
            one(&txn("", DELETE, ""), &done(r#"{"Deleted":0}"#, 2)),
            r#"…; read "a" -> null;…"#,
        ),
        (
            after(&[
                (&txn("", &put("a", long, 0), ""), &done("{}", 3)),
                (
                    &range(r#""Start":"a""#),
                    &found(&hashed.replace("HASH", &hash.to_string()), 1),
                ),
            ]),
            r#"…; write "a" "hash …"; read "a" -> "hash …"#,
        ),
        (
            one(
                r#"{"Type":"leaseGrant","LeaseGrant":{"LeaseID":7}}"#,
                r#"{"LeaseGrant":{"LeaseID":0}}"#,
            ),
            OTHER,
        ),
        (one(REVOKE, REVOKED), r#"write "a" "x"; write "a" null;…"#),
        (
            one(REVOKE, ERROR),
            r#"write "a" "x"; write "a" null (outcome unknown);…"#,
        ),
        (one(&REVOKE.replace('7', "8"), REVOKED), OTHER),
        // A later put takes the key off its lease, or may have.
        (
            after(&[(&txn("", &put_y, ""), &done("{}", 3)), (REVOKE, REVOKED)]),
            OTHER,
        ),
        (
            after(&[(&txn("", &put_y, ""), ERROR), (REVOKE, REVOKED)]),
            r#"…; write "a" null (outcome unknown);…show: 1"#,
        ),
        (
            one(
                r#"{"Type":"defragment","Defragment":{}}"#,
                r#"{"Defragment":{},"Revision":-1}"#,
            ),
            OTHER,
        ),
        (
            one(
                r#"{"Type":"compact","Compact":{"Revision":9}}"#,
                r#"{"ClientError":"future revision"}"#,
            ),
            OTHER,
        ),
    ]);
}

#[test]
fn the_lines_of_plume() {
    let text = "w(1,10,0,0)\nr(2,0,1,1)\nw(2,20,0,0)\nw(1,11,1,-1)\nr(1,10,1,1)\n";
    assert!(import(text, &ReadOptions::default()).contains("has no real time"));
    let mut options = ReadOptions::default();
    options.needs_real_time = false;
    let expected =
        r#"txn [["w", 1, 10], ["w", 2, 20]] -> []; txn [["r", 2], ["r", 1]] -> [null, 10]; left out: 1 failed"#;
    assert!(
        import(text, &options).starts_with(expected),
        "{}",
        import(text, &options)
    );
    assert!(import(&format!("{text}x(1,2,3,4)"), &options).contains("at line 6"));
}
