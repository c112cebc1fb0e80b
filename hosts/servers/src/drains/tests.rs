use super::*;

/// Returns what is unanswered after a talk, in which `>` begins what the server reads, and `<` what it writes.
fn talk(turns: &[&str], piece: usize) -> Vec<String> {
    let mut protocol = Protocol::default();
    for turn in turns {
        for bytes in turn.as_bytes()[1..].chunks(piece) {
            protocol.note(if turn.starts_with('>') {
                Traffic::Read(bytes)
            } else {
                Traffic::Written(bytes)
            });
        }
    }
    protocol.list_unanswered().map(str::to_owned).collect()
}

#[test]
fn a_request_of_http_is_open_from_its_last_byte_to_the_last_byte_of_its_response() {
    const GET: &str = ">GET /a/17?b HTTP/1.1\r\n\r\n";
    const POST: &str = ">POST /a HTTP/1.1\r\nContent-Length: 2\r\n\r\n";
    const CHUNKED: &str = "<HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n";
    const OK: &str = "<HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n";
    let talks: [(&[&str], &[&str]); 16] = [
        (&[">GET /a HTTP/1.1\r\n"], &[]),
        (&[GET], &["GET /a/#"]),
        (&[POST, ">x"], &[]),
        (&[POST, ">xy"], &["POST /a"]),
        (&[POST, "<HTTP/1.1 100 Continue\r\n\r\n", ">xy"], &["POST /a"]),
        (&[POST, OK, "<no", ">xy"], &[]),
        (&[GET, OK, "<o"], &["GET /a/#"]),
        (&[GET, OK, "<ok"], &[]),
        (&[GET, POST, ">xy", OK, "<ok"], &["POST /a"]),
        (&[GET, CHUNKED], &["GET /a/#"]),
        (&[GET, CHUNKED, "<0\r\nSum: 1\r\n\r\n", GET], &["GET /a/#"]),
        (&[">HEAD / HTTP/1.1\r\n\r\n", OK], &[]),
        (&[GET, "<HTTP/1.1 204 No Content\r\n\r\n", GET], &["GET /a/#"]),
        (&[GET, "<HTTP/1.0 200 OK\r\n\r\nuntil the close"], &["GET /a/#"]),
        (&[GET, "<HTTP/1.1 101 Switching\r\n\r\n", GET], &[]),
        (
            &[
                GET,
                "<HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n",
            ],
            &[],
        ),
    ];
    for (turns, expected) in talks {
        for piece in [1, 7, usize::MAX] {
            assert_eq!(talk(turns, piece), expected, "{turns:?} in pieces of {piece}");
        }
    }
}

#[test]
fn a_command_of_redis_or_postgres_is_open_from_its_last_byte_to_the_last_byte_of_its_reply() {
    const INCR: &str = ">*2\r\n$4\r\nINCR\r\n$1\r\na\r\n";
    const KEYS: &str = ">*2\r\n$4\r\nKEYS\r\n$1\r\n*\r\n";
    const COMMIT: &str = ">Q\0\0\0\x0bCOMMIT\0";
    const PARSE: &str = ">P\0\0\0\x0e\0COMMIT\0\0\0";
    let talks: [(&[&str], &[&str]); 16] = [
        (&[INCR], &["INCR"]),
        (&[INCR, "<:1\r\n"], &[]),
        (&[INCR, KEYS, "<:1\r\n"], &["KEYS"]),
        (&[KEYS, "<*2\r\n$2\r\n\r\n\r\n$1\r\n"], &["KEYS"]),
        (&[KEYS, "<*2\r\n$2\r\n\r\n\r\n$-1\r\n"], &[]),
        (&[INCR, "<>1\r\n+push\r\n"], &["INCR"]),
        (&[">*2\r\n$4\r\nINCR\r\n$9\r\na"], &[]),
        (&[">*3\r\n$6\r\nCLIENT\r\n$5\r\nREPLY\r\n$3\r\nOFF\r\n", INCR], &[]),
        (&[COMMIT, "<C\0\0\0\x0bCOMMIT\0"], &["COMMIT"]),
        (&[COMMIT, COMMIT, "<C\0\0\0\x0bCOMMIT\0Z\0\0\0\x05I"], &["COMMIT"]),
        (&[COMMIT, "<Z\0\0\0\x05I", ">X\0\0\0\x04"], &[]),
        (&[COMMIT, "<E\0\0\0\x0bSFATAL\0"], &[]),
        (&[">Q\0\0\0\x1bCOMMIT"], &[]),
        (&[PARSE], &[]),
        (&[PARSE, ">S\0\0\0\x04"], &["COMMIT"]),
        (&[">PUB subject 2\r\nhi\r\n"], &[]),
    ];
    for (turns, expected) in talks {
        for piece in [2, 7, usize::MAX] {
            assert_eq!(talk(turns, piece), expected, "{turns:?} in pieces of {piece}");
        }
    }
}
