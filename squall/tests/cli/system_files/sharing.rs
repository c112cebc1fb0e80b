//! What Squall writes may be shared, so it lacks the values of `env` and `files`.

use super::processes::script;
use super::{HEAD, Lab, SERVER};
use crate::command;
use serde_json::Value;
use std::fs;
use std::path::Path;

/// Each value has `made` or `m4de` in it. No process shows that of `UNUSED`.
const SECRETS: &str = r#"
env.DB_PASSWORD = "made up, too"
env.UPSTREAM = "postgres://app:made-url@db.internal/orders"
env.UNUSED = "made"
env.SESSION = "made-up-session-{node}"
files."tls.key" = "made-up-key"
files."app.conf" = "port 7000\nrequirepass made-conf\n"
files."chain.pem" = "-----BEGIN KEY-----\nm4deQ7xk2Lp9Zr3Vb8Ns5Tw1/Hy6Jd0F\n-----END KEY-----\n"
"#;
const SHOW: &str = "echo $DB_PASSWORD $UPSTREAM $SESSION; cat tls.key app.conf chain.pem; test -e \"$DB_PASSWORD\"";

#[track_caller]
fn assert_no_secret(name: &str, text: &str) {
    let values = ["made up,", "made-u", "made-c", "m4deQ7x", "UNUSED"];
    for value in values {
        let line = text.lines().find(|line| line.contains(value));
        assert_eq!(line, None, "{name} has `{value}`");
    }
}

fn assert_no_secret_below(folder: &Path) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            assert_no_secret_below(&path);
        } else if !path.ends_with("system.toml") && !path.ends_with("store") {
            let text = String::from_utf8_lossy(&fs::read(&path).unwrap()).into_owned();
            assert_no_secret(&path.display().to_string(), &text);
        }
    }
}

#[test]
fn no_output_has_a_secret_even_if_the_server_prints_it() {
    let lab = Lab::new(&(script(&format!("sleep 1; {SHOW}; exit 3")) + SECRETS));
    let swept = lab.squall("sweep calm --seeds 0..1 --out found --shrink first --junit report.xml");
    let masked = [
        "<env.DB_PASSWORD> postgres://app:<env.UPSTREAM>@db.internal/orders <env.SESSION>n0",
        "<files.tls.key>port 7000 requirepass <files.app.conf> -----BEGIN KEY----- <files.chain.pem> -----END",
    ];
    swept.assert_ends(100, &masked);
    let night = lab.squall("campaign run night calm --runs 1 --format json");
    let mut with_calls = command();
    with_calls.env("SQUALL_CALLS", "all");
    let line = "run calm --seed 0 --trace calls.jsonl --capsule run.capsule.json --format json --system system.toml";
    let run = lab.call_with(with_calls, line);
    assert!(lab.read("calls.jsonl").contains(r#"\"<env.DB_PASSWORD>\""#));
    for called in [swept, night, run] {
        called.assert_ends(100, &[]);
        assert_no_secret("the output", &(called.out + &called.err));
    }
    assert_no_secret_below(&lab.0);
}

#[test]
fn a_boot_that_fails_shows_no_secret() {
    let lab = Lab::new(&(script(&format!("{SHOW}; exit 3")).replace("ready = ''", "ready = 'never'") + SECRETS));
    let called = lab.run_calm();
    assert!(called.err.contains("<env.DB_PASSWORD>"), "{called:?}");
    assert_no_secret("the error", &called.err);
}

#[test]
fn a_secret_in_a_packet_is_masked_also_where_the_packet_is_cut() {
    let send = "echo $(printf %095d 0)$TOKEN >/dev/tcp/n0/7000; sleep 1";
    let test = format!(
        "[[test]]\nname = 'login'\nphase = 'end'\n\
        command = '''bash -c '{send}' '''\nenv.TOKEN = 'made-up-token'\n"
    );
    let lab = Lab::new(&format!("{SERVER}{test}"));
    lab.squall("run calm --seed 0 --trace trace.jsonl");
    assert!(lab.read("trace.jsonl").contains("000<env.TOKEN>"));
    assert_no_secret_below(&lab.0);
}

#[test]
fn ordinary_values_are_shown() {
    let values = [
        ("DATA", "/var/lib/app2/data"),
        ("TLS_KEY", "/etc/ssl/app.key"),
        ("USE_AUTH", "false"),
        ("PEERS", "n0:2380,n1:2380"),
        ("HOST", "db-1.internal.example"),
        ("URL", "http://n0:2379/v3/health"),
        ("MODE", "production"),
        ("LEVEL", "read_committed"),
        ("RUST_LOG", "app=debug,raft=info"),
        ("JAVA_OPTS", "-Xmx512m -XX:+UseSerialGC"),
        ("LIMIT", "10000000000"),
        ("LANG", "en_US.UTF-8"),
    ];
    let env: String = values.map(|(name, value)| format!("env.{name} = '{value}'\n")).concat();
    let echo = values.map(|(name, _)| format!("${name}")).join(" ");
    let lab = Lab::new(&(script(&format!("sleep 1\necho {echo}\necho wrong password supplied\nexit 3")) + &env));
    let shown = values.map(|(_, value)| value).join(" ");
    lab.run_calm().assert_ends(100, &[&shown, "wrong password supplied"]);
}

#[test]
fn the_text_in_a_trace_of_a_release_stays_out_of_its_page_and_its_export_warns() {
    let lab = Lab::new(&script("sleep 1; exit 3"));
    lab.squall("run calm --seed 0 --trace new.jsonl");
    let text = "schema = 'squall-system/1', env.PASSWORD = 'made-up-password'";
    lab.write(
        "old.jsonl",
        &lab.read("new.jsonl").replace("squall-system/1 blake3:", text),
    );
    lab.call("view old.jsonl -o page.html").assert_ends(0, &[]);
    assert_no_secret("the page", &lab.read("page.html"));
    lab.call("export old.jsonl --to jsonl")
        .assert_ends(0, &["check it before you share it"]);
    assert!(!lab.call("export new.jsonl --to jsonl").err.contains("share"));
}

#[test]
fn a_changed_secret_is_noticed_also_in_a_capsule_that_has_the_text() {
    let text = script("sleep 1; exit 3") + SECRETS;
    let lab = Lab::new(&text);
    lab.squall("run calm --seed 0 --capsule new.capsule.json");
    // Release be3b190 wrote the text where the hash is now.
    let mut capsule: Value = serde_json::from_str(&lab.read("new.capsule.json")).unwrap();
    for place in ["/scenario", "/source/scenario"] {
        let toml = capsule.pointer_mut(place).unwrap();
        let mut lines = toml.as_str().unwrap().lines();
        let hash = lines
            .find(|line| line.starts_with("file = \"squall-system/1 blake3:"))
            .unwrap();
        let whole = format!("file = {}", Value::from(format!("{HEAD}{text}")));
        *toml = toml.as_str().unwrap().replace(hash, &whole).into();
    }
    lab.write("old.capsule.json", &capsule.to_string());

    let replay = |name: &str| lab.squall(&format!("replay {name}.capsule.json --trace {name}.jsonl"));
    for name in ["new", "old"] {
        let called = replay(name);
        assert!(
            called.code == Some(0) && !called.err.contains("has changed"),
            "{called:?}"
        );
        assert_no_secret(name, &lab.read(&format!("{name}.jsonl")));
    }
    lab.describe(&text.replace("made-up-key", "another-key"));
    for name in ["new", "old"] {
        replay(name).assert_ends(0, &["system.toml has changed since this was recorded"]);
    }
}

#[test]
fn a_password_in_a_command_reaches_no_report_and_no_name() {
    let program = script("sleep 1; echo \"cannot log in with $2\"; exit 3");
    let lab = Lab::new(&program.replacen("'./app'", "'./app --password made-up-pw'", 1));
    let swept = lab.squall("sweep calm --seeds 0..1 --out found --junit report.xml --step-summary summary.md");
    swept.assert_ends(100, &["cannot log in with <command.secret>"]);
    assert_no_secret("the output", &(swept.out + &swept.err));
    assert_no_secret_below(&lab.0);
}

#[test]
fn an_error_in_a_command_does_not_quote_its_password() {
    for command in ["no-such-program --requirepass made-up-pw", "false -token made-up-pw"] {
        let called = Lab::new(&format!("[[process]]\nname = 'db'\ncommand = '{command}'\n")).run_calm();
        called.assert_ends(3, &[]);
        assert_no_secret("the error", &(called.out + &called.err));
    }
}

#[test]
fn a_password_that_only_the_client_knows_is_masked_once_it_has_logged_in() {
    let login = "sh -c 'exec bash {here}/login.sh'";
    let lab = Lab::new(&format!(
        "{SERVER}[[test]]\nname = 'login'\nphase = 'end'\ncommand = \"{login}\"\n"
    ));
    let send = r"printf '*2\r\n$4\r\nAUTH\r\n$10\r\n%s\r\n' $word >/dev/tcp/n0/7000";
    lab.write(
        "login.sh",
        &format!("word=made-up-pw; {send}; sleep 1; echo FAIL with $word; exit 1"),
    );
    let swept = lab.squall("sweep calm --seeds 0..1 --out found --junit found/report.xml");
    swept.assert_ends(100, &["FAIL with <credential>", "test/login/exit/fail-with-credential"]);
    assert_no_secret("the output", &(swept.out + &swept.err));
    assert_no_secret_below(&lab.0.join("found"));
}
