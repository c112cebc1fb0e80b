//! A name in braces that looks misspelt gets a warning. The braces that a program needs get none.

use super::{Lab, assert_ends};
use serde_json::{Value, json};

const TEST: &str = "[[test]]\nname = 'any'\nphase = 'end'\ncommand = 'true {snapshots}'\n";

/// Returns the warnings for a server with these further arguments and keys. Its keys begin in line 8.
fn list_warnings(arguments: &str, keys: &str) -> Vec<String> {
    let command = json!(format!("sh -c 'exec sleep 999' {arguments}"));
    let server = format!("[[process]]\nname = 'app'\nready = ''\ncommand = {command}\n{keys}\n");
    let run =
        Lab::new(&format!("system.choices = 'snapshots=7'\n{server}{TEST}")).squall("run calm --seed 0 --format json");
    assert_ends(&run, 0, &[]);
    let result: Value = serde_json::from_str(&run.out).unwrap();
    let mut warnings: Vec<String> = serde_json::from_value(result["warnings"].clone()).unwrap();
    warnings.retain(|warning| !warning.starts_with("no client or test reached a server"));
    warnings
}

#[test]
fn a_name_that_nothing_replaces_gets_a_warning_with_the_right_one() {
    let keys = r#"env = { PEER = "{adress}", KEY = "secret" }
files."a.conf" = "host = {host}"
files."b.conf" = "id = {nmber}\ncount = {snapshot}"
files."c.py" = "addr = '{addr}'\nprint(addr)""#;
    let warnings = list_warnings("--listen {ip}:80 --data /data/{node_id}", keys);
    let expected = [
        (7, "ip", "address"),
        (7, "node_id", "number"),
        (8, "adress", "address"),
        (9, "host", "node"),
        (10, "nmber", "number"),
        (10, "snapshot", "snapshots"),
        (11, "addr", "address"),
    ];
    assert_eq!(warnings.len(), expected.len(), "{warnings:#?}");
    for (warning, (line, name, meant)) in warnings.iter().zip(expected) {
        let parts = [
            format!("system.toml:{line}:"),
            format!("replaces {{{name}}}"),
            format!("mean {{{meant}}}?"),
        ];
        assert!(parts.iter().all(|part| warning.contains(part)), "{warning}");
        assert!(!warning.contains("secret"), "{warning}");
    }
}

#[test]
fn the_braces_of_a_program_get_no_warning() {
    let keys = r#"env = { JSON = '{"id": 1, "host": {}}', TEMPLATE = "{{.host}} {{id}} %{ip} {mode}" }
files."a.sh" = "echo ${host} ${id}; jq '{id}' x; awk '{print}' y; xargs -I{ip} ping {ip}"
files."b.py" = """
@app.get("/user/{id}")
def get(ip): return f"{hostname}:{ip}" + "{addr}".format(addr=1)
"""
files."c.js" = "const {host} = options; send({id})"
files."d.yaml" = "/users/{id}: get""#;
    let warnings = list_warnings(r#"python3 -c 'host = 1; print(f"{host}")'"#, keys);
    assert!(warnings.is_empty(), "{warnings:#?}");
}

#[test]
fn the_warning_comes_even_if_the_server_does_not_start() {
    let lab = Lab::new("[[process]]\nname = 'app'\ncommand = 'sleep {id}'\n");
    assert_ends(&lab.run_calm(), 3, &["did you mean {number}?"]);
}
