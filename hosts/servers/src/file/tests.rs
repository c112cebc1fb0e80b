//! A mistake in the file gets its line and a remedy, and the declared keys are those of the schema.

use super::{File, Phase, json_schema, read};
use crate::settings::KNOWN;
use serde_json::json;
use std::os::unix::fs::PermissionsExt;

const HEAD: &str = "schema = \"squall-system/1\"\nname = \"store\"\n";
/// After [`HEAD`], it has the lines 3 to 5.
pub(crate) const SERVER: &str = "[[process]]\nname = \"store\"\ncommand = \"true\"\n";
const CLIENT: &str = "[system]\nworkload = \"g-set\"\n[client]\ncommand = \"true\"\n";
const TEST: &str = "[[test]]\nname = 'a'\ncommand = 'true'\n";

/// Reads a file that has `text` after its schema and its name.
pub(crate) fn read_valid(text: &str) -> File {
    read("system.toml", &format!("{HEAD}{text}")).unwrap_or_else(|error| panic!("{error}"))
}

#[track_caller]
fn assert_refused(path: &str, text: &str, line: usize, advice: &str) {
    let error = read(path, text).err().unwrap_or_else(|| panic!("accepted:\n{text}"));
    assert!(error.starts_with(&format!("{path}:{line}:")), "{error}");
    assert!(error.contains(advice), "no `{advice}` in:\n{error}");
}

#[test]
fn a_mistake_in_the_text_has_its_place_and_a_remedy() {
    let with_command = |command: &str| SERVER.replace("true", command);
    let after_server = |rest: &str| format!("{SERVER}{rest}\n");
    for (text, line, advice) in [
        (after_server("redy = 'x'"), 6, "did you mean `ready`?"),
        (after_server("xyz = 'x'"), 6, "its keys are name, command, image,"),
        (after_server("ready = '('"), 6, "within single quotes"),
        (after_server("ready = 7"), 6, "ready = \""),
        (after_server("supervised = 'yes'"), 6, "must be true or false"),
        (after_server("dependency = 'db'"), 6, "dependency = true"),
        (after_server("upgrade = ''"), 6, "`upgrade` is empty"),
        (after_server("upgrade = 'no-such-program'"), 6, "install"),
        (after_server("upgrade = 'true {nod}'"), 6, "{nod} in `upgrade`"),
        (after_server("nodes = ['n1']"), 6, "raise `cluster.nodes`"),
        (after_server("nodes = []"), 6, "must be a list of nodes"),
        (after_server("env = { A = [] }"), 6, "A = \"value\""),
        (after_server("env = { A = \"\\u0000\" }"), 6, "must be a text"),
        (after_server("files.a.conf = 'x'"), 6, "in quotes"),
        (after_server("files.'/proc/x' = 'x'"), 6, "outside /dev"),
        (after_server("situations = { 'a b' = 'x' }"), 6, "cannot be a name"),
        (after_server("situations.quorum-lost = 'x'"), 6, "of its own"),
        (after_server("situations.phantom-write = 'x'"), 6, "of its own"),
        (after_server("situations.a = 7"), 6, "or a table such as { function ="),
        (after_server("situations.a = {}"), 6, "lacks `function`"),
        (
            after_server("situations.a.funtion = 'f'"),
            6,
            "did you mean `function`?",
        ),
        (after_server("situations.a.function = ['f']"), 6, "must be a text"),
        (after_server("situations.a.function = ' '"), 6, "of one function"),
        (
            after_server("situations.a.function = 'f'\n[system]\nholds = false"),
            6,
            "remove `holds = false`",
        ),
        (after_server("ready = 'x"), 6, ""),
        (after_server(SERVER), 7, "other names"),
        (after_server("[[fault]]\nkind = 'crash'"), 6, "scenario file"),
        (after_server("[cluster]\nnodes = [3, 5]"), 7, "one number from 1 to 64"),
        (after_server("[cluster]\nspares = 1"), 7, "cannot set `cluster.spares`"),
        (after_server(TEST), 6, "such as phase = \"faults\""),
        (
            after_server(&format!("{TEST}phase = 'later'")),
            9,
            "write \"setup\", \"faults\" or \"end\"",
        ),
        (
            after_server(&format!("{TEST}phase = 'end'\ncopies = 2")),
            10,
            "change `phase`",
        ),
        (
            after_server(&format!("{TEST}phase = 'faults'\ncopies = 0")),
            10,
            "from 1 to 64",
        ),
        (SERVER.replace("[[process]]", "[process]"), 3, "in double brackets"),
        (SERVER.replace("store", "9 lives"), 4, "cannot be a name"),
        (SERVER.repeat(65), 3 + 64 * 3, "keep at most 64"),
        (with_command("no-such-program"), 5, "install"),
        (with_command("true {nod}"), 5, "did you mean {node}?"),
        (with_command("true 'open"), 5, "quot"),
        (
            CLIENT.replace("workload", "worklaod") + SERVER,
            4,
            "did you mean `workload`?",
        ),
    ] {
        assert_refused("system.toml", &format!("{HEAD}{text}"), line, advice);
    }
}

#[test]
fn an_impossible_order_is_refused_at_an_after() {
    let process = |name: &str, after: &str| format!("[[process]]\nname = '{name}'\ncommand = 'true'\n{after}\n");
    let test = |name: &str, phase: &str, after: &str| {
        format!("[[test]]\nname = '{name}'\ncommand = 'true'\nphase = '{phase}'\n{after}\n")
    };
    let app = |after: &str| process("app", &format!("after = {after}"));
    let migrate = |after: &str| test("migrate", "setup", after);
    for (text, line, advice) in [
        (app("'db'"), 6, "must be a list of names"),
        (app("['app']"), 6, "a cycle: app waits for app"),
        (app("['migrat']") + &migrate(""), 6, "did you mean \"migrate\"?"),
        (app("['xyz']") + &migrate(""), 6, "tests of `setup`: app, migrate"),
        (app("['audit']") + &test("audit", "end", ""), 6, "phase = \"setup\""),
        (
            app("[]") + &test("audit", "end", "after = []"),
            11,
            "only a test of the phase",
        ),
        (
            app("['migrate']") + &process("migrate", "") + &migrate(""),
            6,
            "both a process and a test",
        ),
        (
            app("['db']") + &process("db", "after = ['app']"),
            6,
            "app waits for db, which waits for app",
        ),
        (
            app("['migrate']") + &migrate(""),
            6,
            "without `after`, the test migrate waits for all processes",
        ),
        (
            app("[]") + &migrate("after = ['seed']") + &test("seed", "setup", ""),
            11,
            "the test migrate waits for the test seed, which waits for the test migrate",
        ),
    ] {
        assert_refused("system.toml", &format!("{HEAD}{text}"), line, advice);
    }
}

#[test]
fn a_file_of_another_format_is_named_as_such_whatever_keys_it_has() {
    for (schema, advice) in [
        ("'squall-scenario/1'", "this is a scenario"),
        ("'squall-system/2'", "this version reads"),
        ("1", "schema = \"squall-system/1\""),
    ] {
        assert_refused("system.toml", &format!("schema = {schema}\nother = 1\n"), 1, advice);
    }
}

#[test]
fn each_declared_phase_is_read() {
    let phases = &json_schema(&KNOWN)["properties"]["test"]["items"]["properties"]["phase"]["enum"];
    let read_phase = |phase| read_valid(&format!("{SERVER}{TEST}phase = {phase}")).tests[0].phase;
    let phases: Vec<Phase> = phases.as_array().unwrap().iter().map(read_phase).collect();
    assert_eq!(phases, [Phase::Setup, Phase::Faults, Phase::End]);
}

#[test]
fn the_line_ends_of_windows_do_not_reach_a_script() {
    let file = read_valid(&format!("{SERVER}files.start = '''\n#!/bin/sh\nsleep 9\n'''\n").replace('\n', "\r\n"));
    assert_eq!(file.processes[0].command.files[0].1, "#!/bin/sh\nsleep 9\n");
}

const FLAWED_SCRIPTS: [(&str, &str); 8] = [
    ("  #!/bin/bash\n", "remove the spaces"),
    ("\n#!/bin/bash\n", "empty lines"),
    ("\u{feff}#!/bin/bash\n", "byte order mark"),
    ("import time\n", "begin it with a line such as #!/bin/sh"),
    ("#!/bin/sh\r\n", "not with CRLF"),
    ("#!\n", "names no interpreter"),
    ("#!/bin/no-such-shell\n", "the interpreter \"/bin/no-such-shell\""),
    ("#!/usr/bin/env no-such-shell\n", "the interpreter \"no-such-shell\""),
];

#[test]
fn a_script_in_files_that_cannot_start_is_a_mistake() {
    let server = SERVER.replace("true", "./start.sh");
    for (script, remedy) in FLAWED_SCRIPTS {
        let text = format!("{HEAD}{server}files.other = ''\nfiles.'start.sh' = {}\n", json!(script));
        assert_refused("system.toml", &text, 7, remedy);
    }
}

#[test]
fn a_real_script_that_cannot_start_is_a_mistake() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("system.toml");
    let path = path.to_str().unwrap();
    let script = folder.path().join("start.py");
    let text = format!("{HEAD}{}", SERVER.replace("true", "{here}/start.py"));
    std::fs::write(&script, "#!/bin/sh\n").unwrap();
    assert_refused(path, &text, 5, "chmod +x");
    std::fs::set_permissions(&script, PermissionsExt::from_mode(0o755)).unwrap();
    for (flawed, remedy) in FLAWED_SCRIPTS {
        std::fs::write(&script, flawed).unwrap();
        assert_refused(path, &text, 5, remedy);
    }
}

/// Returns the warnings for a server with these further arguments and keys. Its keys begin in line 8.
fn list_warnings(arguments: &str, keys: &str) -> Vec<String> {
    let command = json!(format!("sh -c 'exec sleep 999' {arguments}"));
    let server = format!("[[process]]\nname = 'app'\nready = ''\ncommand = {command}\n{keys}\n");
    let file = read_valid(&format!("system.choices = 'snapshots=7'\n{server}"));
    file.list_stray_names()
        .into_iter()
        .map(|(_, warning)| warning)
        .collect()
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
fn the_schema_has_the_files_own_keys_and_those_of_a_scenario_that_it_may_set() {
    let schema = json_schema(&KNOWN);
    let find = |path: &str| schema.pointer(&format!("/properties/{}", path.replace('.', "/properties/")));
    for path in [
        "process/items.ready",
        "client.env",
        "system.workload",
        "system.cores",
        "workload.mix.read",
    ] {
        assert!(find(path).is_some_and(|key| key["description"].is_string()), "{path}");
    }
    for path in [
        "fault",
        "swarm",
        "system.name",
        "system.file",
        "system.images",
        "cluster.spares",
        "client.ready",
    ] {
        assert_eq!(find(path), None, "{path}");
    }
    for path in ["process/items", "test/items", "client", "cluster", "system", "expect"] {
        assert_eq!(find(path).unwrap()["additionalProperties"], false, "{path}");
    }
    assert_eq!(find("test/items").unwrap()["required"], json!(["name", "phase"]));
    let alternatives = json!([{ "required": ["command"] }, { "required": ["image"] }]);
    assert_eq!(find("test/items").unwrap()["anyOf"], alternatives);
    // A scenario may have a list here, and its default is 3.
    assert_eq!(find("cluster.nodes").unwrap()["type"], "integer");
    assert!(!find("cluster.election").unwrap().to_string().contains("default"));
}

/// All that follows from a system file follows from the values that its reader has collected.
#[test]
fn every_key_is_read_from_an_override_as_from_the_file() {
    use squall_scenario::scenario::keys;
    let paths: Vec<String> = keys(&KNOWN).into_iter().map(|key| key.path).collect();
    let mut compared = 0;
    for path in paths.iter().filter(|path| path.split('.').count() == 2) {
        // Only the reader of scenarios looks at the types, so one value does for all.
        let in_file = read("system.toml", &format!("{HEAD}{path} = 2\n{SERVER}"));
        assert_eq!(super::can_override(path), in_file.is_ok(), "{path}");
        let Ok(in_file) = in_file else { continue };
        let overrides = [(path.clone(), "2".to_owned())];
        let overridden = super::read_with("system.toml", &format!("{HEAD}{SERVER}"), &overrides).unwrap();
        assert_eq!(
            (overridden.nodes, &overridden.defaults),
            (in_file.nodes, &in_file.defaults)
        );
        compared += 1;
    }
    assert!(compared > 70, "{compared}");
}
