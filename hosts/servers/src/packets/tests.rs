use super::http::read_headers;
use super::{STANDARD, read, secrets};
use base64::Engine as _;

/// Returns a message of PostgreSQL's protocol.
fn frame(letter: u8, body: &[u8]) -> Vec<u8> {
    [&[letter], &(body.len() as u32 + 4).to_be_bytes()[..], body].concat()
}

/// Returns bytes that look encrypted.
fn make_noise(seed: u64, length: usize) -> Vec<u8> {
    let mut state = seed;
    let mut bytes = Vec::new();
    for _ in 0..length {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        bytes.push((state >> 56) as u8);
    }
    bytes
}

#[test]
fn each_line_of_a_text_is_a_message() {
    assert_eq!(read("PUT käse\r\nGET  b\n\n".as_bytes()), "PUT käse\nGET b");
    assert_eq!(read(&"PUT kä".as_bytes()[..6]), "PUT k");
    assert_eq!(read(b"+OK\r\nMSG orders 1 2\r\nhi\r\n"), "+OK\nMSG orders 1 2\nhi");
    assert_eq!(read(b"set cart 0 0 3\r\n\x80\x04\x01\r\n"), "set cart 0 0 3 …");
}

#[test]
fn http_has_its_first_line_and_its_body() {
    let request = b"POST /orders/7 HTTP/1.1\r\nAuthorization: Basic eDp5\r\n\r\n{\n \"item\": 3}";
    assert_eq!(read(request), "POST /orders/7 { \"item\": 3}");
    assert_eq!(read(&request[..30]), "POST /orders/7");
    let chunked = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\njo\r\n3\r\nb-1\r\n0\r\n\r\n";
    assert_eq!(read(chunked), "200 OK job-1");
    assert_eq!(read(b"HTTP/1.1 200 OK\r\n\r\n\x1f\x8b\x08\x00"), "200 OK …");
}

#[test]
fn headers_are_kept_without_their_credentials() {
    let secret = [
        "Authorization: Basic eDp5",
        "Cookie: id=7",
        "PRIVATE-TOKEN: abc",
        "Ocp-Apim-Subscription-Key: 12345",
        "Stripe-Signature: t=1,v1=ab",
        "X-User: eyJhbGciOi.e30.x",
    ];
    let plain = ["Idempotency-Key: key-7", "X-Fencing-Token: 33", "Accept: */*"];
    let lines = [&secret[..], &plain].concat().join("\r\n");
    let request = format!("POST /a HTTP/1.1\r\n{lines}\r\nReferer: http://h/?token=s3cr3t\r\n\r\nBody: no");
    let masked = secret.map(|line| format!("{}: <credential>", line.split_once(':').unwrap().0));
    let last = ["Referer: http://h/?token=<credential>".to_owned()];
    let expected = [&masked[..], &plain.map(str::to_owned), &last].concat();
    assert_eq!(read_headers(request.as_bytes()), expected);
    assert_eq!(
        read_headers(b"HTTP/1.1 200 OK\r\nETag: 1\r\nSet-Cookie: cut"),
        ["ETag: 1"]
    );
    assert!(read_headers(b"PUT job\r\nName: value\r\n\r\n").is_empty());
}

#[test]
fn the_later_chunks_of_a_body_have_no_sizes_and_numbers_are_no_chunks() {
    assert_eq!(read(b"a\r\n{\"id\": 7}\n\r\n2\r\nok\r\n"), "{\"id\": 7}\nok");
    assert_eq!(read(b"0\r\n\r\n"), "(end of the body)");
    assert_eq!(read(b"1\r\n2\r\n"), "1\n2");
    assert_eq!(read(b"add\r\nmilk\r\n"), "add\nmilk");
}

#[test]
fn short_base64_is_decoded_only_beside_other_base64() {
    let shown = read(br#"{"key": "Mg==", "value": "MjAw", "name": "test"}"#);
    assert_eq!(shown, r#"{"key": base64("2"), "value": base64("200"), "name": "test"}"#);
    assert_eq!(read(br#"{"value": "MjAw"}"#), r#"{"value": "MjAw"}"#);
}

#[test]
fn base64_is_decoded_where_it_holds_text() {
    let shown = read(br#"{"key": "b3JkZXIvNw==", "name": "Jonathan", "id":"AAECAw=="}"#);
    assert_eq!(
        shown,
        r#"{"key": base64("order/7"), "name": "Jonathan", "id":"AAECAw=="}"#
    );
}

#[test]
fn redis_has_a_line_for_each_command_and_no_binary_value() {
    let commands = b"*1\r\n$5\r\nMULTI\r\n*4\r\n$4\r\nHSET\r\n$3\r\n$ab\r\n$4\r\n\x80\r\n\x01\r\n$0\r\n\r\n";
    assert_eq!(read(commands), "MULTI\nHSET $ab … \"\"");
    assert_eq!(read(&commands[..29]), "MULTI\nHSET …");
    let replies = b"+OK\r\n:1\r\n$-1\r\n*0\r\n-READONLY no\r\n*2\r\n*1\r\n:2\r\n_\r\n";
    assert_eq!(read(replies), "OK\n1\n(nil)\n(empty)\n(error) READONLY no\n[2] (nil)");
}

#[test]
fn postgresql_has_queries_parameters_rows_and_errors_and_no_password() {
    assert_eq!(read(&frame(b'Q', b"SELECT *\n  FROM jobs\0")), "SELECT * FROM jobs");
    let extended = [
        frame(b'P', b"\0UPDATE jobs SET name = $1 WHERE id = $2\0\0\0"),
        frame(b'B', b"\0\0\0\0\0\x02\0\0\0\x03ann\0\0\0\x04\0\0\x01\x01\0\0"),
        frame(b'D', b"P\0"),
        frame(b'E', b"\0\0\0\0\0"),
        frame(b'S', b""),
    ];
    let shown = "UPDATE jobs SET name = $1 WHERE id = $2\n$1 = ann, $2 = 257";
    assert_eq!(read(&extended.concat()), shown);
    let result = [
        frame(b'D', b"\0\x02\0\0\0\x017\xff\xff\xff\xff"),
        frame(b'C', b"SELECT 1\0"),
        frame(b'E', b"SERROR\0C40001\0Mcould not serialize\0\0"),
        frame(b'Z', b"I"),
    ];
    assert_eq!(
        read(&result.concat()),
        "(7, NULL)\nSELECT 1\nERROR: could not serialize"
    );
    assert_eq!(read(&frame(b'p', b"open sesame\0")), "");
}

#[test]
fn a_binary_protocol_shows_its_strings_and_noise_shows_next_to_nothing() {
    assert_eq!(read(b"\0\0\0\0\x10\n\x06lock/7\x12\x05owner"), "lock/7 … owner");
    let readable = (0..1_000).filter(|seed| !read(&make_noise(*seed, 64)).is_empty());
    assert!(readable.count() < 5);
}

#[test]
fn any_part_of_any_packet_is_a_bounded_text() {
    let huge_counts = b"*9223372036854775807\r\n%9223372036854775807\r\n$9223372036854775807\r\nx".to_vec();
    let huge_chunk = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\nx".to_vec();
    let mut packets = vec![
        huge_counts,
        huge_chunk,
        b"*1\r\n".repeat(500),
        "ä\n".repeat(900).into_bytes(),
    ];
    packets.extend(b"QPBDCENA".map(|letter| frame(letter, &make_noise(letter.into(), 60))));
    for packet in packets {
        for end in 0..=packet.len() {
            let text = read(&packet[..end]);
            assert!(text.len() < 2_010 && !text.contains(|it: char| it.is_control() && it != '\n'));
        }
    }
}

#[test]
fn a_secret_is_masked_before_it_is_taken_apart() {
    secrets::learn("[client.env]\nA_PASSWORD = 'Tr0ub  4dor'\nB_PASSWORD = 'hunter2-ä-secret9'");
    assert_eq!(read(b"SET job-7 Tr0ub  4dor\r\n"), "SET job-7 <env.A_PASSWORD>");
    let encoded = format!("{{\"value\":\"{}\"}}", STANDARD.encode("Tr0ub  4dor"));
    assert_eq!(read(encoded.as_bytes()), "{\"value\":\"<env.A_PASSWORD>I=\"}");
    assert_eq!(read("\x01\x02hunter2-ä-secret9\x03".as_bytes()), "<env.B_PASSWORD>");
}

#[test]
fn no_login_shows_its_credentials_however_short() {
    let cases: [(&[u8], &str); 8] = [
        (b"*2\r\n$4\r\nAUTH\r\n$3\r\na b\r\n*1\r\n$4\r\nPING\r\n", "AUTH #\nPING"),
        (b"auth abc\r\n", "auth #"),
        (b"HELLO 3 AUTH ann abc\r\n", "HELLO 3 AUTH #"),
        (b"ACL SETUSER ann on >abc\r\n", "ACL SETUSER ann on >#"),
        (b"*2\r\n$11\r\nrequirepass\r\n$3\r\nabc\r\n", "requirepass #"),
        (b"Host: n0\r\nCookie: id=abc\r\n\r\n", "Host: n0\nCookie: #"),
        (
            b"CONNECT {\"user\":\"ann\",\"pass\":\"abc\"}\r\n",
            "CONNECT {\"user\":\"ann\",\"pass\":\"#\"}",
        ),
        (
            &frame(b'Q', b"CREATE ROLE ann PASSWORD 'abc'\0"),
            "CREATE ROLE ann PASSWORD '#'",
        ),
    ];
    for (packet, shown) in cases {
        assert_eq!(read(packet), shown.replace('#', "<credential>"));
    }
}

#[test]
fn a_push_of_redis_is_marked() {
    assert_eq!(read(b">2\r\n+message\r\n+hello\r\n"), "(push) message hello");
}

#[test]
fn no_header_shows_a_credential_wherever_its_packet_begins() {
    let starts: [&[u8]; 7] = [
        b"",
        b"GET / HTTP/1.1\r\n",
        b"GET / HTTP/1.1\r\n\r\nGET /second HTTP/1.1\r\n",
        b"PUT / HTTP/1.1\r\nContent-Length: 2\r\n\r\nhiGET /second HTTP/1.1\r\n",
        b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n",
        b"end of a body GET /second HTTP/1.1\r\n",
        b"\x01\x02GET /second HTTP/1.1\r\n",
    ];
    for start in starts {
        for name in [
            "X-Session-Id",
            "set-cookie",
            "X-Geofence-Key",
            "X-Access-Signature",
            "x-access",
            "Tenant",
        ] {
            let packet = [start, name.as_bytes(), b": made-up\r\nHost: n0\r\n\r\n"].concat();
            let shown = format!("{} {:?}", read(&packet), read_headers(&packet));
            assert!(shown.contains("Host: n0") && !shown.contains("made-up"), "{shown}");
        }
    }
    assert_eq!(read(b"Error: no job\r\nsession:12\r\n"), "Error: no job\nsession:12");
}

#[test]
fn each_message_of_http_in_a_packet_has_its_own_line() {
    let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n";
    let packet = format!("HTTP/1.1 100 Continue\r\n\r\n{chunked}HTTP/1.1 404 No\r\n\r\nb");
    assert_eq!(read(packet.as_bytes()), "100 Continue\n200 OK a\n404 No b");
}

#[test]
fn an_unknown_header_shows_only_an_identifier_or_that_it_differs() {
    let show = |header: &str| read_headers(format!("GET / HTTP/1.1\r\n{header}\r\n\r\n").as_bytes()).concat();
    for plain in [
        "X-Order-Id: 9f3c2a7be1",
        "Job: job-17",
        "X-Order: sq02n00017x",
        "X-Attempt: 2",
        "Stripe-Idempotency-Key: 9f3c2a7be1",
    ] {
        assert_eq!(show(plain), plain);
    }
    assert!(show("X-Mode: first").starts_with("X-Mode: <hidden "));
    assert_ne!(show("X-Mode: first"), show("X-Mode: second"));
}

/// Sends these parts of a stream to end `to` of a connection, and then each again. Returns what a trace has of them.
fn trace_parts(parts: &[&[u8]], to: usize) -> Vec<String> {
    use squall_net::packet::{Body, Link, Packet, Segment, Signal};
    secrets::restore_sent(secrets::SentCredentials::default());
    let link = std::sync::Arc::new(Link {
        id: 7,
        addresses: [([10, 0, 0, 1], 80).into(); 2],
        intakes: Default::default(),
        slots: Default::default(),
        is_accepted: true.into(),
        first_to_leave: std::sync::OnceLock::new(),
    });
    let mut shown = Vec::new();
    for is_repeated in [false, true] {
        let mut offset = 0;
        for part in parts {
            let signal = Signal::Data(Segment {
                offset,
                bytes: (*part).into(),
                is_last: false,
                is_repeated,
            });
            offset += part.len() as u64;
            let link = std::sync::Arc::clone(&link);
            let mut packet = Packet {
                body: Body::Tcp { link, to, signal },
                describe: super::describe,
            };
            super::prepare(&mut packet);
            shown.push(serde_json::to_string(&packet).unwrap());
        }
    }
    shown
}

#[test]
fn no_part_of_an_unknown_header_is_shown_wherever_its_head_is_cut() {
    for (first_line, to) in [("POST /pay HTTP/1.1", 1), ("HTTP/1.1 200 OK", 0)] {
        let message = format!("{first_line}\r\ntenant: QZQZQZQZ\r\nContent-Length: 8\r\nX-Shop: ZQZQ\r\n\r\norder-17");
        let message = message.as_bytes();
        let body = message.len() - "order-17".len();
        for first in 1..body {
            for second in first + 1..=body {
                let parts = [&message[..first], &message[first..second], &message[second..]];
                let shown = trace_parts(&parts, to);
                assert!(!shown.concat().contains(['Q', 'Z']), "{first} {second}: {shown:?}");
                assert!(shown[2].contains("order-17"), "{first} {second}: {shown:?}");
            }
        }
    }
}

#[test]
fn the_whole_headers_of_a_second_packet_are_shown_and_other_protocols_stay_as_they_are() {
    let shown = trace_parts(
        &[
            b"GET / HTTP/1.1\r\nX-Shop: a",
            b"bc\r\nIdempotency-Key: order-17\r\n\r\n",
        ],
        1,
    );
    assert!(shown[1].contains(r#""…\nIdempotency-Key: order-17""#), "{shown:?}");
    for first in [
        "SET grade H",
        "log GET / HTTP/1.1 ok",
        "GET / HTTP/1.1\r\nHost: a\r\n\r\n",
    ] {
        let shown = trace_parts(&[first.as_bytes(), b"GET order-17\0\0\r\n"], 1);
        assert!(shown[1].contains("GET order-17"), "{shown:?}");
    }
}
