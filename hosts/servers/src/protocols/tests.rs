//! Each answer arrives byte by byte, so that one which is taken too early shows.

use super::*;
use serde_json::{Value, json};

const URLS: [&str; 3] = ["http://n0", "redis://n0", "postgres://n0"];
const HTTP: usize = 0;
const REDIS: usize = 1;
const POSTGRES: usize = 2;

fn request(send: &str) -> Request {
    Request {
        send: send.to_owned(),
        ..Request::default()
    }
}

fn list(answers: &[&str]) -> Answers {
    Answers(answers.iter().map(|it| (*it).to_owned()).collect())
}

/// Returns what is sent for a request with the values of `body`, and its exchange.
fn send(protocol: usize, request: &'static Request, body: &Value) -> (String, Box<dyn Exchange>) {
    let filling = Filling {
        body,
        values: &["id", "delta"],
        fill_names: &str::to_owned,
    };
    let url = Url::parse(URLS[protocol]).unwrap();
    let mut exchange = begin(request, &filling, &url, None, Session::Open).unwrap();
    let Step::Send(bytes) = exchange.advance(&mut Input::default()) else {
        panic!("a request comes first");
    };
    (String::from_utf8_lossy(&bytes).into_owned(), exchange)
}

/// Sums up what an operation such as `g-set add` makes of an answer, after which the server closes the connection.
fn judge(protocol: usize, operation: &str, request: Request, answer: impl AsRef<[u8]>) -> String {
    let (workload, name) = operation.split_once(' ').unwrap();
    let operation = list_operations(workload).unwrap().iter().find(|it| it.name == name);
    let request = Box::leak(Box::new(request));
    let (_, mut exchange) = send(protocol, request, &Value::Null);
    let mut input = Input::default();
    for byte in answer.as_ref().iter().map(Some).chain([None]) {
        input.bytes.extend(byte);
        input.has_ended = byte.is_none();
        let Step::Done(answer) = exchange.advance(&mut input) else {
            continue;
        };
        return match answer.judge(request, operation.unwrap()) {
            Judgement::Unreadable(_) => "unreadable".to_owned(),
            Judgement::Reply { redirect: Some(to), .. } => format!("follow {:?} {}", to.server, to.path),
            Judgement::Reply { body, .. } if body["type"] == "error" => format!("error {}", body["code"]),
            Judgement::Reply { body, .. } => body
                .get("value")
                .or(body.get("id"))
                .map_or("ok".to_owned(), Value::to_string),
        };
    }
    "cut short".to_owned()
}

fn http(status: u16, body: &str) -> String {
    format!("HTTP/1.1 {status} X\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}

#[test]
fn only_a_whole_answer_of_2xx_is_a_result_of_http() {
    let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n1\r\n1;a=b\r\n7\r\n";
    let interim = format!("HTTP/1.1 103 Early Hints\r\n\r\n{}", http(200, "17"));
    for (operation, answer, expected) in [
        ("lin-kv read", http(200, "17\n"), "17"),
        ("lin-kv read", http(200, "\"17\""), "17"),
        ("lin-kv read", http(200, "null"), "null"),
        ("lin-kv read", interim, "17"),
        ("lin-kv read", format!("{chunked}0\r\nA: b\r\n\r\n"), "17"),
        ("lin-kv read", chunked.to_owned(), "cut short"),
        ("lin-kv read", http(200, "17").replace("17", "1"), "cut short"),
        ("lin-kv read", "HTTP/1.0 200 OK\r\n\r\n17".to_owned(), "17"),
        ("lin-kv read", http(200, ""), "unreadable"),
        ("lin-kv read", http(200, "{\"value\": 17}"), "unreadable"),
        ("lin-kv read", http(404, ""), "unreadable"),
        ("lin-kv read", "-ERR unknown command\r\n".to_owned(), "error 13"),
        ("lin-kv write", http(204, ""), "ok"),
        ("lin-kv write", http(200, "false"), "unreadable"),
        ("lin-kv write", http(400, ""), "error 13"),
        ("lin-kv write", http(503, ""), "error 13"),
        ("lin-kv cas", http(200, "false"), "unreadable"),
        ("g-set read", http(200, "1\n2\n"), "[1,2]"),
        ("g-set read", http(200, "7"), "[7]"),
        ("g-set read", http(200, ""), "[]"),
        ("g-set read", "HTTP/1.0 200 OK\r\n\r\n[1, 2".to_owned(), "error 13"),
    ] {
        assert_eq!(judge(HTTP, operation, request("GET /"), &answer), expected, "{answer}");
    }
}

#[test]
fn the_lists_give_whole_answers_their_meaning() {
    for (operation, answer, expected) in [
        ("lin-kv read", http(404, "gone"), "null"),
        ("g-set read", http(404, "gone"), "[]"),
        ("g-counter read", http(404, ""), "0"),
        ("lin-kv read", http(200, "404"), "404"),
        ("lin-kv cas", http(404, ""), "error 20"),
        ("lin-kv cas", http(200, "1"), "error 22"),
        ("lin-kv cas", http(200, "10"), "ok"),
        ("lin-kv write", http(409, "{\"error\":\n\"not leader\"}"), "error 11"),
        ("lin-kv write", http(409, "not leaders"), "error 13"),
        ("lin-kv write", http(409, "not leader!").replace('!', ""), "cut short"),
    ] {
        let request = Request {
            missing: list(&["404"]),
            mismatch: list(if operation == "lin-kv cas" { &["200 1"] } else { &[] }),
            refused: list(&["409 *not leader"]),
            ..request("GET /")
        };
        assert_eq!(judge(HTTP, operation, request, &answer), expected, "{answer}");
    }
}

#[test]
fn a_pointer_picks_values_and_never_takes_nothing_for_a_missing_key() {
    let body = r#"{"a": [{"id": "MTc=", "n": 1}, {"id": "NA==", "n": 2}], "none": null}"#;
    for (operation, pointer, expected) in [
        ("lin-kv read", "/a/1/n", "2"),
        ("lin-kv read", "/a/0/id", "17"),
        ("lin-kv read", "/none", "null"),
        ("lin-kv read", "/b", "unreadable"),
        ("g-set read", "/a/*/n", "[1,2]"),
        ("g-set read", "/a/*/id", "[17,4]"),
        ("g-set read", "/a/*/m", "unreadable"),
        ("g-set read", "/a", "unreadable"),
    ] {
        let request = Request {
            pointer: Some(pointer.to_owned()),
            is_base64: pointer.ends_with("id"),
            ..request("GET /")
        };
        assert_eq!(judge(HTTP, operation, request, http(200, body)), expected, "{pointer}");
    }
}

#[test]
fn a_write_follows_only_a_redirect_that_is_a_refusal() {
    let answer = "HTTP/1.1 307 X\r\nLocation: http://n1:81/b?c\r\nContent-Length: 0\r\n\r\n";
    let follows = "follow Some((\"n1\", 81)) /b?c";
    assert_eq!(judge(HTTP, "g-set read", request("GET /"), answer), follows);
    assert_eq!(judge(HTTP, "g-set add", request("PUT /"), answer), "error 13");
    let listing = Request {
        refused: list(&["307"]),
        ..request("PUT /")
    };
    assert_eq!(judge(HTTP, "g-set add", listing, answer), follows);
}

#[test]
fn an_error_of_redis_is_a_refusal_only_if_it_comes_before_the_command() {
    for (operation, command, answer, expected) in [
        ("g-set add", "SADD", ":0\r\n", "ok"),
        ("g-set add", "SADD", "-READONLY replica\r\n", "error 11"),
        ("g-set add", "EVAL", "-READONLY replica\r\n", "error 13"),
        ("g-set add", "SADD", "-ERR anything\r\n", "error 13"),
        ("g-set add", "SADD", "-MOVED 7 n1:80\r\n", "follow Some((\"n1\", 80)) "),
        ("g-set read", "SMEMBERS", "*2\r\n$1\r\n1\r\n$2\r\n17\r\n", "[1,17]"),
        ("g-set read", "SMEMBERS", "*2\r\n$1\r\n1\r\n", "cut short"),
        ("g-set read", "SMEMBERS", &"*1\r\n".repeat(100_000), "unreadable"),
        ("g-set read", "SMEMBERS", "*0\r\n", "[]"),
        ("g-set read", "SMEMBERS", "*x\r\n", "error 13"),
        ("g-set read", "SMEMBERS", "*9223372036854775807\r\n:1\r\n", "cut short"),
        ("lin-kv read", "GET", "*-1\r\n", "null"),
        ("g-set read", "SCARD", ":2\r\n", "unreadable"),
        ("g-counter read", "GET", "$-1\r\n", "0"),
        ("lin-kv read", "GET", "$-1\r\n", "null"),
        ("lin-kv write", "SET", "$-1\r\n", "unreadable"),
        ("lin-kv cas", "EVAL", ":0\r\n", "unreadable"),
    ] {
        assert_eq!(judge(REDIS, operation, request(command), answer), expected, "{command}");
    }
}

/// Encodes messages of PostgreSQL, each given as its letter and its text.
fn postgres(messages: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (letter, text) in messages.split(',').map(|message| message.split_at(1)) {
        let body: Vec<u8> = match (letter, text.split_once(' ')) {
            ("T", _) => vec![0, 0],
            // The result of a function that has none.
            ("D", _) if text == "-" => vec![0, 1, 0, 0, 0, 0],
            ("D", _) if text.is_empty() => vec![0, 1, 255, 255, 255, 255],
            ("D", _) => [&[0, 1, 0, 0, 0, text.len() as u8], text.as_bytes()].concat(),
            ("E", Some((severity, code))) => format!("V{severity}\0C{code}\0Mwhy\0\0").into(),
            ("C", _) => format!("{text}\0").into(),
            _ => text.into(),
        };
        bytes.extend([letter.as_bytes(), &(body.len() as u32 + 4).to_be_bytes(), &body].concat());
    }
    bytes
}

#[test]
fn only_a_committed_statement_is_a_result_of_postgres() {
    for (operation, answer, expected) in [
        ("g-set add", "CINSERT 0 1,ZI", "ok"),
        ("g-set add", "CINSERT 0 0,ZI", "ok"),
        ("g-set add", "CINSERT 0 1", "cut short"),
        ("g-set add", "CBEGIN,CINSERT 0 1,ZT", "unreadable"),
        ("g-set add", "CBEGIN,CINSERT 0 1,EERROR 40001,ZI", "error 11"),
        ("g-set add", "CBEGIN,CINSERT 0 1,EERROR 58030,ZI", "error 13"),
        ("g-set add", "CINSERT 0 1,CCOMMIT,EERROR 40001,ZI", "error 13"),
        ("g-set add", "EFATAL 40001", "error 13"),
        ("g-counter add", "CUPDATE 0,ZI", "unreadable"),
        ("lin-kv write", "CINSERT 0 0,ZI", "unreadable"),
        ("lin-kv write", "CUPDATE 1,CINSERT 0 0,ZI", "ok"),
        ("lin-kv read", "T,CSELECT 0,ZI", "null"),
        ("lin-kv read", "CBEGIN,T,D17,CSELECT 1,CCOMMIT,ZI", "17"),
        ("lin-kv read", "T,D1,D2,CSELECT 2,ZI", "unreadable"),
        ("g-counter read", "T,D,CSELECT 1,ZI", "0"),
        ("g-set read", "T,D1,D2,CSELECT 2,ZI", "[1,2]"),
        ("g-set read", "T,D1,EERROR XX001,ZI", "error 13"),
    ] {
        let judged = judge(POSTGRES, operation, request("SQL"), postgres(answer));
        assert_eq!(judged, expected, "{answer}");
    }
    let in_procedure = judge(POSTGRES, "g-set add", request("CALL f()"), postgres("EERROR 40001,ZI"));
    assert_eq!(in_procedure, "error 13");
}

#[test]
fn a_value_stays_data_wherever_it_stands() {
    let values = json!({ "id": "a' \"&{delta}", "delta": -3 });
    for (protocol, text, body, expected) in [
        (
            REDIS,
            "SADD 'a b' x{id}",
            None,
            "$3\r\na b\r\n$13\r\nxa' \"&{delta}\r\n",
        ),
        (POSTGRES, "f({id}, 1-{delta})", None, "f('a'' \"&{delta}', 1-(-3))"),
        (POSTGRES, "-- it's\nf('x{id}')", None, "f('xa'' \"&{delta}')"),
        (
            HTTP,
            "GET /a b/{id}",
            None,
            "GET /a%20b/a%27%20%22%26%7Bdelta%7D HTTP/1.1",
        ),
        (HTTP, "PUT /", Some("a={id}"), "\r\n\r\na=a%27%20%22%26%7Bdelta%7D"),
        (HTTP, "PUT /", Some(r#"[{id}, {delta}]"#), r#"["a' \"&{delta}", -3]"#),
        (HTTP, "PUT /", Some(r#"{"\"": "x{id}"}"#), r#": "xa' \"&{delta}"}"#),
    ] {
        let request = Request {
            body: body.map(str::to_owned),
            ..request(text)
        };
        let (sent, _) = send(protocol, Box::leak(Box::new(request)), &values);
        assert!(sent.contains(expected), "{sent}");
    }
}

#[test]
fn a_later_statement_hides_no_failed_comparison() {
    for (mismatch, answer, expected) in [
        (&["UPDATE 0"][..], "CUPDATE 0,T,D-,CSELECT 1,ZI", "error 22"),
        (&["UPDATE 0"], "CUPDATE 1,T,D-,CSELECT 1,ZI", "ok"),
        (&["UPDATE 0"], "CUPDATE 0,CINSERT 0 1,ZI", "error 22"),
        (&["UPDATE 0"], "CDELETE 0,CUPDATE 1,CINSERT 0 1,ZI", "ok"),
        (&["f"], "T,Df,CSELECT 1,CINSERT 0 1,ZI", "error 22"),
        (&["0"], "T,D0,CSELECT 1,T,D-,CSELECT 1,ZI", "error 22"),
        (&[], "CUPDATE 0,CINSERT 0 1,ZI", "unreadable"),
    ] {
        let request = Request {
            mismatch: list(mismatch),
            ..request("SQL")
        };
        assert_eq!(
            judge(POSTGRES, "lin-kv cas", request, postgres(answer)),
            expected,
            "{answer}"
        );
    }
    let futile = postgres("CUPDATE 0,T,D-,CSELECT 1,ZI");
    assert_eq!(judge(POSTGRES, "g-counter add", request("SQL"), futile), "unreadable");
}

#[test]
fn a_procedure_is_found_beside_comments() {
    for (sql, expected) in [
        ("/* c */ CALL p()", "error 13"),
        ("SELECT 1;/* a /* b; */ */do/**/$$ $$", "error 13"),
        ("-- c\r\nCALL\"p\"()", "error 13"),
        ("/* c */ SELECT call_me()", "error 11"),
    ] {
        assert_eq!(
            judge(POSTGRES, "g-set add", request(sql), postgres("EERROR 40001,ZI")),
            expected,
            "{sql}"
        );
    }
}

#[test]
fn long_and_binary_identifiers_stay_as_they_are() {
    let generate = "unique-ids generate";
    for id in [
        "340282366920938463463374607431768211455",
        "1700000000.123456789012",
        "17",
    ] {
        let request = Request {
            pointer: Some("/id".to_owned()),
            ..request("POST /")
        };
        let answer = http(200, &format!("{{\"id\":{id}}}"));
        assert_eq!(judge(HTTP, generate, request, answer), format!("\"{id}\""));
    }
    assert_eq!(
        judge(REDIS, generate, request("GET"), b"$3\r\na\xfe\xff\r\n"),
        r#""a\\xfe\\xff""#
    );
    assert_eq!(
        judge(HTTP, generate, request("POST /"), b"HTTP/1.0 200 OK\r\n\r\n\xfe"),
        r#""\\xfe""#
    );
}
