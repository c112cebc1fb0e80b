use super::known::{self, KnownSecrets};
use super::{SentCredentials, declared, mask};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// Masks a text with the secrets of a `[client]` that has these keys.
fn mask_with(keys: &str, text: &str) -> String {
    let mut secrets = KnownSecrets::default();
    declared::add_all(&format!("[client]\n{keys}"), &mut secrets);
    known::mask_start(&[&secrets], text, text.len()).into_owned()
}

/// Masks a text after a connection has sent these packets.
fn mask_after(packets: &[&[u8]], text: &str) -> String {
    let mut sent = SentCredentials::default();
    let mut offset = 0;
    for packet in packets {
        sent.read(7, offset, packet);
        offset += packet.len() as u64;
    }
    known::mask_start(&[&sent.known], text, text.len()).into_owned()
}

#[test]
fn a_password_is_found_wherever_a_command_has_it() {
    let commands = [
        "redis-server --requirepass swordfish --port 7000",
        "redis-server --user app on >swordfish +@all",
        "app --db-password=swordfish",
        "java -Ddb.password=swordfish App",
        "app -token swordfish",
        "app --url postgres://app:swordfish@db/orders",
        "app --dsn 'app:swordfish@tcp(db:3306)/app'",
        "psql 'host=db password=swordfish'",
        "env PGPASSWORD=swordfish psql",
        "/usr/bin/redis-cli -h n0 -a swordfish ping",
        "mysql -uroot -pswordfish",
        "curl -u ann:swordfish n0",
        "curl -H 'Authorization: Bearer swordfish' n0",
        "sh -c 'until redis-cli -a swordfish; do sleep 1; done'",
    ];
    for command in commands {
        let masked = mask_with(&format!("command = \"{command}\""), "with swordfish.");
        assert_eq!(masked, "with <command.secret>.", "{command}");
    }
    assert_eq!(mask_with("upgrade = 'v2 x7Kq2Lp9Zr'", "x7Kq2Lp9Zr"), "<upgrade.secret>");
}

#[test]
fn the_ordinary_words_of_a_command_are_shown() {
    let commands = [
        "java -cp /usr/share/java/gson.jar org.apache.zookeeper.server.quorum.QuorumPeerMain",
        "psql --no-password orders --key order-17",
        "etcd --initial-cluster n0=http://n0:2380,n1=http://n1:2380 --key-file /etc/ssl/server.key",
        "sh -c 'cp -a backup/data restored; mkdir -p restored; app --password $DB_PASSWORD --max-token 100000'",
        "python3.11 -m http.server --bind 0.0.0.0 test_s3_v2_api.py",
    ];
    for command in commands {
        assert_eq!(mask_with(&format!("command = \"{command}\""), command), command);
    }
}

#[test]
fn a_password_may_begin_with_digits_but_is_not_the_name_of_a_process() {
    assert_eq!(mask_with("env.DB_PW = '482913xy'", "482913xy"), "<env.DB_PW>");
    assert_eq!(
        mask_with("name = 'postgres'\nenv.DB_PW = 'postgres'", "postgres"),
        "postgres"
    );
}

#[test]
fn a_password_with_spaces_and_each_cookie_are_learnt_whole() {
    let login = b"*2\r\n$4\r\nAUTH\r\n$14\r\nred sword fish\r\n";
    assert_eq!(mask_after(&[login], "red sword fish"), "<credential>");
    let request = b"GET / HTTP/1.1\r\nCookie: sid=4f9a77c1; theme=midnight\r\n\r\n";
    assert_eq!(mask_after(&[request], "4f9a77c1 midnight"), "<credential> midnight");
}

#[test]
fn a_secret_is_found_in_base64_whatever_precedes_it() {
    for user in ["a:", "ab:", "abc:"] {
        let masked = mask_with("env.DB_PW = 'swordfish'", &STANDARD.encode(format!("{user}swordfish")));
        let (before, after) = masked.split_once("<env.DB_PW>").unwrap();
        // At most one letter on each side has some bits of the secret.
        assert!(before.len() <= (user.len() * 8).div_ceil(6), "{masked}");
        assert!(after.trim_end_matches('=').len() <= 1, "{masked}");
    }
}

#[test]
fn a_credential_is_masked_by_its_place() {
    let cases = [
        ("Authorization: Basic YTpi", "Authorization: Basic %"),
        ("{'Authorization': 'Bearer abc'}", "{'Authorization': 'Bearer %'}"),
        (
            r#"{"name":"root","password":"a \" b"}"#,
            r#"{"name":"root","password":"%"}"#,
        ),
        (r#"{\"api_key\": \"abc\"}"#, r#"{\"api_key\": \"%\"}"#),
        (r#"{"password": "cut sho"#, r#"{"password": "%"#),
        ("GET /v1/kv?token=a1&x=2", "GET /v1/kv?token=%&x=2"),
        ("user=ann&password=1234", "user=ann&password=%"),
        (">>> 'requirepass abc7 # prod'", ">>> 'requirepass % # prod'"),
        ("Redis(password='abc')", "Redis(password='%')"),
        ("amqp://guest:abc@broker/", "amqp://guest:%@broker/"),
        ("ALTER ROLE app PASSWORD 'it''s'", "ALTER ROLE app PASSWORD '%'"),
    ];
    for (text, expected) in cases {
        let masked = mask(text);
        assert_eq!(masked, expected.replace('%', "<credential>"));
        assert_eq!(mask(&masked), masked);
    }
}

#[test]
fn prose_and_counts_are_no_credentials() {
    let texts = [
        "auth failed for ann",
        "wrong password: expected another.",
        "pass=3 fail=1",
        r#"{"token": "17", "key": "order-7", "idempotency_key": "a1", "password": null}"#,
        "PWD=/data",
    ];
    for text in texts {
        assert_eq!(mask(text), text);
    }
}

#[test]
fn a_password_that_was_sent_is_masked_afterwards() {
    let logins: [&[u8]; 6] = [
        b"*2\r\n$4\r\nAUTH\r\n$9\r\nswordfish\r\n",
        b"*1\r\n$4\r\nPING\r\n*5\r\n$5\r\nhello\r\n$1\r\n3\r\n$4\r\nauth\r\n$7\r\ndefault\r\n$9\r\nswordfish\r\n",
        b"GET / HTTP/1.1\r\nAuthorization: Basic YW5uOnN3b3JkZmlzaA==\r\n\r\n",
        b"GET / HTTP/1.1\r\nX-Api-Key: swordfish\r\n\r\n",
        b"POST /login HTTP/1.1\r\n\r\n{\"password\": \"swordfish\"}",
        b"p\0\0\0\x0eswordfish\0",
    ];
    for login in logins {
        assert_eq!(mask_after(&[login], "default swordfish"), "default <credential>");
    }
}

#[test]
fn a_login_that_is_cut_anywhere_shows_little_of_its_password() {
    let login = b"*2\r\n$4\r\nAUTH\r\n$18\r\nswordfish-marlin-7\r\n";
    for cut in 1..login.len() {
        let (first, second) = login.split_at(cut);
        let shown = mask_after(&[first, second], str::from_utf8(second).unwrap());
        assert!(!shown.contains("rlin-7"), "{shown}");
    }
}

#[test]
fn a_password_is_found_in_a_health_check_an_upgrade_and_a_header() {
    for (keys, mask) in [
        (
            "health = \"sh -xc 'redis-cli -e -a swordfish ping'\"",
            "<health.secret>",
        ),
        (
            "upgrade = { command = 'v2 --requirepass swordfish' }",
            "<command.secret>",
        ),
        ("requests.read.headers.X-Tenant = 'swordfish'", "<headers.X-Tenant>"),
        ("request.headers.Cookie = 'a=1; sid=swordfish'", "<headers.Cookie>"),
        ("request.headers.User-Agent = 'swordfish'", "swordfish"),
        ("requests.do.headers.X-Order = 'swordfish{id}'", "swordfish"),
    ] {
        assert_eq!(mask_with(keys, "swordfish"), mask, "{keys}");
    }
}

#[test]
fn a_head_that_is_cut_anywhere_gives_its_credential_and_not_its_key_of_idempotency() {
    let padding = "a".repeat(130);
    let head =
        format!("GET / HTTP/1.1\r\nIdempotency-Key: order-17\r\nVia: {padding}\r\nX-Session-Id: swordfish\r\n\r\n");
    for cut in 1..head.len() {
        let packets: [&[u8]; 2] = head.as_bytes().split_at(cut).into();
        assert_eq!(
            mask_after(&packets, "order-17 swordfish"),
            "order-17 <credential>",
            "{cut}"
        );
    }
}
