//! The lines of Antithesis's SDKs. `systems/servers/sdks/test` has the real SDKs write them.

use super::Lab;
use super::processes::script;
use serde_json::json;
use std::process::Command;

fn assertion(kind: &str, id: &str, hit: bool, condition: bool) -> String {
    let fields = json!({
        "assert_type": kind, "id": id, "message": id, "hit": hit, "condition": condition, "must_hit": true,
        "location": {"file": "app.go", "begin_line": 12}, "details": {"stock": -1},
    });
    let line = json!({"antithesis_assert": fields});
    format!("echo '{line}' >>$ANTITHESIS_SDK_LOCAL_OUTPUT\n")
}

fn open_lab(assertions: &[String]) -> Lab {
    Lab::new(&script(&format!("sleep 1\n{}sleep 999", assertions.concat())))
}

#[test]
fn a_false_always_fails_with_its_place_and_details() {
    let lab = open_lab(&[assertion("always", "stock is left", true, false)]);
    lab.run_calm()
        .assert_ends(100, &["assertion/", "stock is left", "app.go:12", r#"{"stock":-1}"#]);
}

#[test]
fn a_sweep_lists_the_assertions_that_no_run_has_reached() {
    let lab = open_lab(&[
        assertion("always", "holds", true, true),
        assertion("sometimes", "never true", true, false),
        assertion("always", "only announced", false, false),
    ]);
    let swept = lab.squall("sweep calm --seeds 0..2");
    swept.assert_ends(0, &["1 of 3 reached", "never true", "only announced"]);
}

const HEAD: &str = r#"{"antithesis_assert":{"assert_type":"always","condition":false,"details":"#;
const TAIL: &str = r#","hit":true,"id":"no debt","must_hit":true}}"#;

/// Returns a lab whose server writes these bytes, and never ends.
fn write_bytes(bytes: &[u8]) -> Lab {
    let lab = Lab::new(&script(
        "sleep 1; cat \"{here}/lines\" >>$ANTITHESIS_SDK_LOCAL_OUTPUT; sleep 999",
    ));
    std::fs::write(lab.0.join("lines"), bytes).unwrap();
    lab
}

#[test]
fn a_false_assertion_fails_whatever_its_details_hold() {
    let deep = format!("{}1{}", "[".repeat(5_000), "]".repeat(5_000));
    let long = format!("\"{}\"", "long ".repeat(100_000));
    let cases: [(&[u8], &str); 8] = [
        (
            br#"{"condition":true,"a":[NaN,-nan,-Infinity,1e999]}"#,
            r#"["NaN","-nan","-Infinity","1e999"]"#,
        ),
        (br#""\udce9 \ud83d\ude00 \x""#, r"\\udce9 😀 \\x"),
        (b"\"caf\xe9\"", "caf\u{fffd}"),
        (b"\"a\x01\tb\"", r"a\u0001\tb"),
        (deep.as_bytes(), "details: [[[["),
        (long.as_bytes(), "long long"),
        (br#""an " unescaped quote""#, "its line is no valid JSON"),
        (b"{1 2 3", "its line is no valid JSON"),
    ];
    for (details, shown) in cases {
        let lab = write_bytes(&[HEAD.as_bytes(), details, TAIL.as_bytes(), b"\n"].concat());
        lab.run_calm().assert_ends(100, &["assertion/no debt", shown]);
    }
}

#[test]
fn an_assertion_needs_no_line_of_its_own() {
    let holds = format!("{HEAD}1{TAIL}").replace("false", "true");
    for text in [format!("{holds} {HEAD}1{TAIL}\n"), format!("{HEAD}1{TAIL}")] {
        write_bytes(text.as_bytes())
            .run_calm()
            .assert_ends(100, &["assertion/no debt"]);
    }
}

#[test]
fn a_line_that_cannot_be_read_is_reported() {
    let run = write_bytes(b"{\"antithesis_assert\":{\"id\":\"no debt\",\"condi\n").run_calm();
    assert!(
        run.words().contains("a line of \"no debt\" that cannot be read"),
        "{run:?}"
    );
}

/// Runs a server that writes `line` to the file at `path` with these statements, and never ends.
fn assert_is_not_buffered(compiler: &str, source: &str, header: &str, statements: &str) {
    let lab = Lab::new("[[process]]\nname = 'app'\nready = ''\ncommand = '{here}/app'\n");
    let line = format!("{HEAD}1{TAIL}\n");
    let code = format!(
        "#include <{header}>\n#include <stdlib.h>\n#include <unistd.h>\nint main() {{\n\
         const char *path = getenv(\"ANTITHESIS_SDK_LOCAL_OUTPUT\"), *line = {line:?};\n\
         sleep(1); {statements}; pause(); }}"
    );
    lab.write(source, &code);
    let built = Command::new(compiler)
        .args(["-O2", "-o", "app", source])
        .current_dir(&lab.0)
        .status();
    assert!(built.expect("the compiler is installed").success());
    lab.run_calm().assert_ends(100, &["assertion/no debt"]);
}

#[test]
fn an_assertion_that_stdio_never_flushes_arrives() {
    assert_is_not_buffered("cc", "app.c", "stdio.h", "fputs(line, fopen(path, \"w\"))");
}

#[test]
#[ignore = "needs a C++ compiler"]
fn an_assertion_that_a_cpp_stream_never_flushes_arrives() {
    for statements in [
        "std::ofstream out(path); out << line",
        "auto out = new std::fstream; out->open(path, std::ios::app); *out << line",
    ] {
        assert_is_not_buffered("c++", "app.cc", "fstream", statements);
    }
}
